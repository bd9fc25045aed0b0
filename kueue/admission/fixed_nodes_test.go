package admission

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// onFixedNodes returns a check with two nodes. Its cluster also has an AvailableCapacity, as after an installation with an autoscaler.
func onFixedNodes(t *testing.T, mode fleetv1alpha1.CapacityCheckMode, objects ...client.Object) *memoryPass {
	t.Helper()
	objects = append(objects, h100("a"), h100("b"))
	d := newMemoryPass(t, append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{Mode: mode}, 9), objects...)...)
	d.cluster.FixedNodes = true
	return d
}

func TestOnFixedNodesTheCheckRequestsNothingAndSaysWhy(t *testing.T) {
	withPod := func(wl *kueue.Workload, change func(*corev1.PodTemplateSpec)) *kueue.Workload {
		change(&wl.Spec.PodSets[0].Template)
		return wl
	}
	leaving := builders.Pod("other", "leaving").Requests("nvidia.com/gpu", "8").Node("a").Obj()
	leaving.Finalizers = []string{"example.com/hold"}
	leaving.DeletionTimestamp = &metav1.Time{Time: now}
	for name, c := range map[string]struct {
		workload *kueue.Workload
		others   []client.Object
		state    kueue.CheckState
		message  string
	}{
		"it fits":          {workload: reservedFor("w", 2, 0), state: kueue.CheckStateReady, message: "room"},
		"too many pods":    {workload: reservedFor("w", 3, 0), state: kueue.CheckStatePending, message: "Ready nodes have room for only 2 pods"},
		"too large a gang": {workload: podGroup("w", 3), state: kueue.CheckStatePending, message: "there are too few nodes, even after"},
		"a pod terminates": {workload: reservedFor("w", 2, 0), others: []client.Object{leaving}, state: kueue.CheckStatePending, message: "terminating pods"},
		"no node matches": {state: kueue.CheckStatePending, message: "no node matches",
			workload: withPod(reservedFor("w", 1, 0), func(pod *corev1.PodTemplateSpec) { pod.Spec.NodeSelector = map[string]string{"pool": "none"} })},
		"too large a pod": {state: kueue.CheckStatePending, message: "requests 16 nvidia.com/gpu, and the largest node has 8 nvidia.com/gpu",
			workload: withPod(reservedFor("w", 1, 0), func(pod *corev1.PodTemplateSpec) {
				gpus := corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("16")}
				pod.Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: gpus, Limits: gpus}
			})},
		"a spread that the nodes do not allow": {state: kueue.CheckStatePending, message: "needs 2 ",
			workload: withPod(reservedFor("w", 2, 0), func(pod *corev1.PodTemplateSpec) {
				pod.Labels = map[string]string{"app": "w"}
				pod.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{TopologyKey: "type", MaxSkew: 1, MinDomains: new(int32(2)),
					WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: &metav1.LabelSelector{MatchLabels: pod.Labels}}}
			})},
	} {
		for _, mode := range []fleetv1alpha1.CapacityCheckMode{fleetv1alpha1.CapacityCheckHint, fleetv1alpha1.CapacityCheckProvision} {
			t.Run(name+", "+string(mode), func(t *testing.T) {
				d := onFixedNodes(t, mode, append(c.others, c.workload.DeepCopy())...)
				d.pass()
				d.expect("w", c.state, c.message)
				if requests := d.requests(); len(requests) > 0 {
					t.Errorf("got %d CapacityRequests, want none", len(requests))
				}
				message := d.workload("w").Status.AdmissionChecks[0].Message
				for _, word := range []string{"autoscaler", "launch", "stock", "offering"} {
					if strings.Contains(message, word) {
						t.Errorf("the message has the word %q: %s", word, message)
					}
				}
			})
		}
	}
}

func TestOnFixedNodesTheCheckIsActiveWithoutAWarning(t *testing.T) {
	d := onFixedNodes(t, fleetv1alpha1.CapacityCheckHint)
	d.pass()
	var check kueue.AdmissionCheck
	if err := d.client.Get(t.Context(), client.ObjectKey{Name: "check"}, &check); err != nil {
		t.Fatal(err)
	}
	active := apimeta.FindStatusCondition(check.Status.Conditions, kueue.AdmissionCheckActive)
	if active.Status != metav1.ConditionTrue || active.Reason != "Active" || !strings.Contains(active.Message, "requests no nodes") {
		t.Errorf("got the condition %+v", active)
	}
}

func TestOnFixedNodesAReservationOutlastsARestart(t *testing.T) {
	d := onFixedNodes(t, fleetv1alpha1.CapacityCheckHint, reservedFor("first", 2, 0))
	d.pass()
	d.admit("first")
	d.reset()
	d.create(reservedFor("second", 1, 0))
	d.pass()
	d.expect("second", kueue.CheckStatePending, "no Ready node has room for a pod")
}
