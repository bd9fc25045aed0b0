package admission

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/shares"
)

func acceptsFewer(minimum int32) func(*kueue.Workload) {
	return func(wl *kueue.Workload) { wl.Spec.PodSets[0].MinCount = &minimum }
}

func TestAPartlyAdmittedJobKeepsNoRoomForItsFinishedPods(t *testing.T) {
	sweep := changed(reservedFor("gang", 3, 0), acceptsFewer(2))
	l, pods := running(t, sweep)
	sweep = l.workload("gang")
	l.update(sweep, func() { sweep.Spec.PodSets[0].Count = 6 })
	l.remove(pods[0])
	l.remove(pods[1])
	l.changeStatus("gang", func(s *kueue.WorkloadStatus) { s.ReclaimablePods = []kueue.ReclaimablePod{{Name: "main", Count: 2}} })
	l.submit(reservedFor("next", 2, 0))
	l.expect("next", kueue.CheckStateReady, "Ready nodes have room for 2 pods")
}

func TestAJobThatAcceptsFewerPodsWaitsOnlyForItsMinimum(t *testing.T) {
	for name, c := range map[string]struct {
		w     *kueue.Workload
		stock int32
		state kueue.CheckState
		says  string
	}{
		"the stock has the minimum": {reservedFor("w", 5, 0), 2, kueue.CheckStateReady, "2 × gpu-h100"},
		"the stock has less":        {reservedFor("w", 5, 0), 1, kueue.CheckStatePending, "needs 2 × 8 nvidia.com/gpu"},
		"a gang needs all":          {podGroup("w", 5), 2, kueue.CheckStatePending, "needs 5 × 8 nvidia.com/gpu"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, c.stock)
			l.submit(changed(c.w, acceptsFewer(2)))
			l.expect("w", c.state, c.says)
		})
	}
}

func TestAQuotaThatFollowsTheStockGetsAMinuteToShrinkTheJob(t *testing.T) {
	queue := &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "q", Annotations: map[string]string{shares.AnnotationFollows: "true"}}}
	l := newTimeline(t, defaultSpec, exact, 3, queue)
	l.submit(changed(reservedFor("w", 5, 0), acceptsFewer(2)))
	l.expect("w", kueue.CheckStatePending, "needs 5 × 8 nvidia.com/gpu")
	l.after(time.Minute)
	l.expect("w", kueue.CheckStateReady, "2 × gpu-h100")
}

func TestOnAnUnknownStockOnlyTheMinimumIsLaunchedFirst(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6)
	l.submit(changed(reservedFor("w", 5, 0), acceptsFewer(2)))
	l.is("w", assess.ReasonProvisioning, 2, keepsQuota)
	l.acknowledge()
	l.ready(2)
	l.pass()
	l.expect("w", kueue.CheckStateReady, "2 nodes are Ready")
}

func TestThePodsBeyondTheMinimumKeepTheirMachinesFromLaterJobs(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 6)
	l.create(changed(reservedFor("a-sweep", 5, 0), acceptsFewer(2)), reservedFor("b-pair", 2, 0), reservedFor("c-single", 1, 0))
	for range 2 {
		l.pass()
		l.expect("a-sweep", kueue.CheckStateReady, "")
		l.expect("b-pair", kueue.CheckStatePending, "other workloads have reserved")
		l.expect("c-single", kueue.CheckStateReady, "")
	}
}

func TestAJobWithAffinityToItsOwnPodsWaitsOnlyForItsMinimum(t *testing.T) {
	for second, want := range map[string]kueue.CheckState{"a": kueue.CheckStateReady, "b": kueue.CheckStatePending} {
		l := newTimeline(t, defaultSpec, exact, 0)
		l.ready(1, "zone", "a")
		l.ready(1, "zone", second)
		l.submit(changed(smallPodsOf("Job", acceptsFewer(2)), requesting("nvidia.com/gpu", "8"), func(wl *kueue.Workload) {
			terms := []corev1.PodAffinityTerm{{TopologyKey: "zone", LabelSelector: selecting("job-name", "train")}}
			podSpec(wl).Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}}
		}))
		l.expect("w", want, "")
	}
}

func TestTheClassWaitsOnlyForTheMinimum(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*kueue.Workload)
		requests int
		want     metav1.ConditionStatus
	}{
		"a sweep":               {func(*kueue.Workload) {}, 2, metav1.ConditionTrue},
		"Kueue places all pods": {awaitsTopology, 5, metav1.ConditionFalse},
	} {
		t.Run(name, func(t *testing.T) {
			r, pr, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 5, MinCount: new(int32(2))})
			r.change(t, wl, func() { c.change(wl) })
			r.addNodes(t, "r", 0, 4)
			r.pass(t)
			if requests := len(r.acknowledge(t)); requests != c.requests {
				t.Errorf("it has %d requests, want %d", requests, c.requests)
			}
			r.expectProvisioned(t, pr, c.want)
		})
	}
}

func TestThePodsBeyondTheMinimumOfARequestKeepTheirNodesFromLaterJobs(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0, changed(reservedFor("sweep", 4, 0), ofClass, acceptsFewer(2)))
	l.ready(5)
	booked := nodefit.PodSet{Count: 2, Profile: podneeds.ProfileOfPod(gpuPod("8").Obj())}
	l.class = classOf(func() *recordingClass {
		holding := nodefit.ReservedRoom{PodSets: []nodefit.PodSet{booked}, Nodes: []string{"n1", "n2"}}
		return &recordingClass{booked: []booking.Booked{{Workload: l.workload("sweep"), ReservedRoom: holding}}}
	})
	l.submit(reservedFor("pair", 2, 0))
	l.expect("pair", kueue.CheckStatePending, "")

	// Pods that have a node need no second one.
	l.admit("sweep")
	for _, node := range []string{"n3", "n4"} {
		l.create(builders.Pod("sweep", node).Requests("nvidia.com/gpu", "8").Annotation(kueue.WorkloadAnnotation, "sweep").Node(node).Obj())
	}
	l.submit(reservedFor("single", 1, 0))
	l.expect("single", kueue.CheckStateReady, "")
}
