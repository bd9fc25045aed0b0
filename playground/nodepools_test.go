package playground

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/polling"
)

// The stock is ample, so only the limit of the NodePool bounds the queue.
func TestKueueCountsTheLimitOfANodePool(t *testing.T) {
	p := startForTest(t, Options{Provider: "karpenter", Kueue: true, KubeScheduler: true, nodePools: true})
	run := func(args ...string) {
		t.Helper()
		_, err := p.kubectl(t.Context(), args...)
		must(t, err)
	}
	await := func(what string, holds func(*Snapshot) bool) (w *Snapshot) {
		t.Helper()
		poller.Until(t, what, func(ctx context.Context) error {
			w = &Snapshot{}
			if err := p.read(ctx, metav1.NamespaceDefault, w); err != nil {
				return err
			}
			return polling.Expect(holds(w), fmt.Sprintf("%d nodes, %d offerings, pods %v, checks %q", len(w.Nodes), len(w.Available), podsOfJobs(w), checkMessages(w)))
		})
		return w
	}
	runs := func(job string, pods int) func(*Snapshot) bool {
		return func(w *Snapshot) bool { return podsOfJobs(w)[job+" Running"] == pods }
	}
	must(t, listInstanceTypes(p))
	run("apply", "-f", "playground/testdata/kueue-nodepool.yaml")
	await("Drover has taken the NodePool over", func(w *Snapshot) bool { return len(w.Available) >= 2 })

	must(t, p.client.Create(t.Context(), queuedJob("too-large", 5, "")))
	w := await("the check names the limit", func(w *Snapshot) bool {
		return strings.Contains(checkMessages(w), "only 4 pods (limit: nvidia.com/gpu 32 of NodePool gpus)")
	})
	if len(w.Pods)+len(w.Nodes)+len(w.Upcoming) > 0 {
		t.Fatalf("a job that cannot run has %d pods, %d nodes and %d launches", len(w.Pods), len(w.Nodes), len(w.Upcoming))
	}
	run("delete", "job", "too-large")

	must(t, p.client.Create(t.Context(), queuedJob("low", 4, "")))
	await("low runs on all nodes that the limit allows", runs("low", 4))
	must(t, p.client.Create(t.Context(), queuedJob("later", 2, "")))
	await("later waits at the limit", func(w *Snapshot) bool {
		return strings.Contains(checkMessages(w), "no machine is left to launch (limit: nvidia.com/gpu 32 of NodePool gpus)")
	})

	run("annotate", "clusterqueue", "training", "fleet.lucy.sh/quota-follows-stock=true")
	run("wait", "clusterqueue/training", "--timeout="+stepTimeout.String(), "--for=jsonpath={.spec.resourceGroups[0].flavors[0].resources[0].nominalQuota}=32")
	must(t, p.client.Create(t.Context(), queuedJob("urgent", 4, "urgent")))
	w = await("urgent runs", runs("urgent", 4))
	if preemptionsOf(w, "low") != 1 || len(w.Nodes) != 4 || podsOfJobs(w)["later Pending"]+podsOfJobs(w)["later Running"] > 0 {
		events, err := p.kubectl(t.Context(), "get", "events", "--field-selector=involvedObject.kind=Workload", "--sort-by=.metadata.resourceVersion")
		t.Errorf("low was preempted %d times, and there are %d nodes and the pods %v; want once, 4 nodes, and no pod of later\n%s%v",
			preemptionsOf(w, "low"), len(w.Nodes), podsOfJobs(w), events, err)
	}
}

// listInstanceTypes writes the offerings as instance types for NodePools, which have zones and no racks.
func listInstanceTypes(p *Playground) error {
	list, err := p.provider.readOfferings()
	if err != nil {
		return err
	}
	for i := range list.Offerings {
		o := &list.Offerings[i]
		o.Taints = nil
		o.Atomic = false
		o.Labels = map[string]string{"karpenter.sh/capacity-type": "on-demand"}
		var zones []configv1alpha1.OfferingDomain
		for _, d := range o.Domains {
			zone := d.Labels[corev1.LabelTopologyZone]
			if !slices.ContainsFunc(zones, func(other configv1alpha1.OfferingDomain) bool { return other.Name == zone }) {
				zones = append(zones, configv1alpha1.OfferingDomain{Name: zone, Stock: 100, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
			}
		}
		o.Domains = zones
	}
	return p.provider.writeOfferings(list)
}

// queuedJob returns a Job of default-scheduler whose pods need a node each. priority is a WorkloadPriorityClass, or empty.
func queuedJob(name string, pods int32, priority string) *batchv1.Job {
	labels := map[string]string{"kueue.x-k8s.io/queue-name": "training"}
	if priority != "" {
		labels["kueue.x-k8s.io/priority-class"] = priority
	}
	gpus := corev1.ResourceRequirements{Limits: corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("8")}}
	return &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, Labels: labels}, Spec: batchv1.JobSpec{
		Suspend: new(true), Parallelism: new(pods), Completions: new(pods),
		Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever, TerminationGracePeriodSeconds: new(int64(1)),
			Containers: []corev1.Container{{Name: "main", Image: "any", Resources: gpus}},
		}},
	}}
}

// podsOfJobs counts pods by keys such as "low Running".
func podsOfJobs(w *Snapshot) map[string]int {
	counts := map[string]int{}
	for _, pod := range w.Pods {
		counts[fmt.Sprint(pod.Labels[batchv1.JobNameLabel], " ", pod.Status.Phase)]++
	}
	return counts
}

func checkMessages(w *Snapshot) (text string) {
	for _, wl := range w.Workloads {
		for _, check := range wl.Status.AdmissionChecks {
			if check.State == kueue.CheckStatePending {
				text += check.Message + "\n"
			}
		}
	}
	return text
}
