package admission

import (
	"regexp"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/common/expfmt"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func TestTheGaugesCountEachWaitingWorkloadOnce(t *testing.T) {
	objects := append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 0), &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "team"}})
	add := func(wl *kueue.Workload, clusterQueue kueue.ClusterQueueReference) *kueue.Workload {
		wl.Spec.QueueName = "queue"
		local := &kueue.LocalQueue{ObjectMeta: metav1.ObjectMeta{Namespace: wl.Namespace, Name: "queue"}, Spec: kueue.LocalQueueSpec{ClusterQueue: clusterQueue}}
		objects = append(objects, []client.Object{wl, local}...)
		return wl
	}
	withoutQuota := func(name string, age time.Duration) *kueue.Workload {
		wl := reservedFor(name, 1, 0)
		wl.Status = kueue.WorkloadStatus{}
		wl.CreationTimestamp.Time = now.Add(-age)
		return wl
	}
	add(reservedFor("at-check", 1, 0), "team")
	add(reservedFor("timed-out", 1, time.Hour), "team")
	add(withoutQuota("queued", time.Minute), "team")
	add(withoutQuota("misspelled", time.Hour), "taem")
	add(withoutQuota("stopped", 9*time.Hour), "team").Spec.Active = new(false)
	add(withoutQuota("variant", 9*time.Hour), "team").OwnerReferences = []metav1.OwnerReference{{Kind: "Workload", Name: "queued", Controller: new(true)}}
	add(withoutQuota("preempted", 9*time.Hour), "team").Status.Conditions = []metav1.Condition{
		{Type: kueue.WorkloadAdmitted, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(now.Add(-2 * time.Minute))}}
	d := newMemoryPass(t, objects...)
	d.backlog.Cache = d.client
	d.backlog.Clock = d.clock
	if got := testutil.CollectAndCount(&d.backlog); got != 0 {
		t.Errorf("a replica that has run no pass has %d series", got)
	}

	d.pass()
	text, err := testutil.CollectAndFormat(&d.backlog, expfmt.TypeTextPlain, "drover_kueue_backlog_workloads", "drover_kueue_longest_wait_seconds")
	if err != nil {
		t.Fatal(err)
	}
	const want = `drover_kueue_backlog_workloads{cluster_queue="",state="AtCheck"} 0
drover_kueue_backlog_workloads{cluster_queue="",state="BackOff"} 0
drover_kueue_backlog_workloads{cluster_queue="",state="Queued"} 1
drover_kueue_backlog_workloads{cluster_queue="team",state="AtCheck"} 1
drover_kueue_backlog_workloads{cluster_queue="team",state="BackOff"} 1
drover_kueue_backlog_workloads{cluster_queue="team",state="Queued"} 2
drover_kueue_longest_wait_seconds{cluster_queue=""} 3600
drover_kueue_longest_wait_seconds{cluster_queue="team"} 120
`
	if got := regexp.MustCompile(`#.*\n`).ReplaceAllString(string(text), ""); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}
