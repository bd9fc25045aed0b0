package admission

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// replica returns the workload of one small pod in the namespace ns, which is spread over the zones with the other replicas.
func replica(name string) *kueue.Workload {
	wl := changed(reservedFor(name, 1, 0), requesting(corev1.ResourceCPU, "1"), spreadBy("zone", 1))
	wl.Namespace = "ns"
	wl.Spec.PodSets[0].Template.Labels = map[string]string{"job-name": "train"}
	return wl
}

func TestReplicasThatHavePassedCountForTheSpreadOfTheNext(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0)
	l.ready(1, "zone", "a")
	l.ready(1, "zone", "b")
	full := builders.Pod("other", "full").Requests("cpu", "96").Node("n2").Obj()
	l.create(full, replica("x"), replica("y"), replica("z"))
	expect := func(want int) {
		t.Helper()
		l.pass()
		var list kueue.WorkloadList
		if err := l.client.List(t.Context(), &list); err != nil {
			t.Fatal(err)
		}
		passed := 0
		for _, wl := range list.Items {
			if wl.Status.AdmissionChecks[0].State == kueue.CheckStateReady {
				passed++
			}
		}
		if passed != want {
			t.Fatalf("%d replicas have passed, want %d", passed, want)
		}
	}
	expect(1)
	expect(1)
	l.remove(full)
	expect(3)
}

func TestABookedReplicaCountsForTheSpreadOfTheNext(t *testing.T) {
	r, first, wl := requestOf(t, replica("x"))
	r.add(t, builders.Node("a").Label("zone", "a").Allocatable("cpu", "96", "pods", "110").Ready().Obj())
	r.add(t, builders.Node("b").Label("zone", "b").Allocatable("cpu", "500m", "pods", "110").Ready().Obj())
	r.pass(t)
	r.expectProvisioned(t, first, metav1.ConditionTrue)

	next := &kueue.Workload{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "next", UID: "next"}, Spec: wl.Spec}
	r.add(t, next)
	r.change(t, next, func() { next.Status = wl.Status })
	template := &corev1.PodTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "ppt-second-main"}, Template: wl.Spec.PodSets[0].Template}
	second := provisioningRequest("second", 1)
	second.Spec.PodSets[0].PodTemplateRef.Name = template.Name
	second.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(next, kueue.SchemeGroupVersion.WithKind("Workload"))}
	r.add(t, template)
	r.add(t, second)
	r.pass(t)
	r.expectProvisioned(t, second, metav1.ConditionFalse)
}

func TestThePodSetsOfAJobCountForEachOthersSpread(t *testing.T) {
	for nodes, want := range map[int]kueue.CheckState{1: kueue.CheckStatePending, 2: kueue.CheckStateReady} {
		l := newTimeline(t, defaultSpec, exact, 0)
		l.apiReader = l.client
		l.ready(nodes)
		wl := changed(withTopology(nil, 1, 1), requesting(corev1.ResourceCPU, "1"), spreadBy(corev1.LabelHostname, 2))
		podSpec(wl).TopologySpreadConstraints[0].LabelSelector = selecting("jobset.sigs.k8s.io/jobset-name", "train")
		wl.Spec.PodSets[1].Template = wl.Spec.PodSets[0].Template
		wl.OwnerReferences = []metav1.OwnerReference{{Kind: "JobSet", Name: "train", Controller: new(true)}}
		l.submit(wl)
		l.expect("w", want, "")
	}
}

func TestNodesThatTakeNoPodsCountForASpread(t *testing.T) {
	cordon := func(n *corev1.Node) {
		n.Spec.Unschedulable = true
		n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}}
	}
	for name, c := range map[string]struct {
		change func(*corev1.Node)
		taints corev1.NodeInclusionPolicy
		want   kueue.CheckState
	}{
		"cordoned":           {cordon, corev1.NodeInclusionPolicyIgnore, kueue.CheckStatePending},
		"not Ready":          {func(n *corev1.Node) { n.Status.Conditions = nil }, corev1.NodeInclusionPolicyIgnore, kueue.CheckStatePending},
		"taints are honored": {cordon, corev1.NodeInclusionPolicyHonor, kueue.CheckStateReady},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 0)
			l.ready(1, "zone", "a")
			other := l.nextNode([]string{"zone", "b"})
			c.change(other)
			l.create(other)
			wl := smallPodsOf("Job", spreadBy("zone", 1))
			podSpec(wl).TopologySpreadConstraints[0].NodeTaintsPolicy = &c.taints
			l.submit(wl)
			l.expect("w", c.want, "")
		})
	}
}

func TestBackfillStartsNoJobWhoseSpreadNeedsTheBusyNodes(t *testing.T) {
	s := newSite(t, 4, kueue.BestEffortFIFO)
	s.submit("ended", 2, 8, 0)
	s.submit("running", 2, 8, time.Hour)
	s.submit("gang", 4, 8, 0)
	s.after(5 * time.Minute)
	s.end("ended")
	s.after(0)
	wl := changed(smallPodsOf("Job", spreadBy(corev1.LabelHostname, 1)), requesting("nvidia.com/gpu", "4"))
	wl.CreationTimestamp.Time = s.clock.Now()
	wl.Status.Conditions[0].LastTransitionTime.Time = s.clock.Now()
	wl.Spec.MaximumExecutionTimeSeconds = new(int32(60))
	s.create(wl)
	s.pass()
	s.expect("w", kueue.CheckStatePending, "")
}
