package backfill

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/waiting"
)

func limitsOf(wl *kueue.Workload) corev1.ResourceList {
	return wl.Spec.PodSets[0].Template.Spec.Containers[0].Resources.Limits
}

func (w *world) limit(namespace string, item corev1.LimitRangeItem) {
	item.Type = corev1.LimitTypeContainer
	w.limitRanges = map[string][]corev1.LimitRange{namespace: {{Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{item}}}}}
}

// refuse writes what Kueue writes to a head that it does not admit.
func (w *world) refuse(name, message string) {
	w.try(name)
	w.set(name, kueue.WorkloadQuotaReserved, metav1.ConditionFalse, message)
}

func (w *world) expectSetAside(name string, want bool) {
	w.Helper()
	if got := waiting.IsSetAside(w.get(name)); got != want {
		w.Fatalf("%s is set aside: got %t, want %t", name, got, want)
	}
}

func TestWhatKueueAddsToTheRequestsCounts(t *testing.T) {
	// Two GPUs are free.
	for name, grow := range map[string]func(w *world, wl *kueue.Workload, to int64){
		"overhead": func(w *world, wl *kueue.Workload, to int64) {
			wl.Spec.PodSets[0].Template.Spec.RuntimeClassName = new("sandbox")
			w.overheads = map[string]corev1.ResourceList{"sandbox": {gpu: gpus(to - 1)}}
		},
		"a default in a namespace without a sample": func(w *world, wl *kueue.Workload, to int64) {
			wl.Namespace = "new"
			clear(limitsOf(wl))
			w.localQueues = append(w.localQueues, *w.localQueues[0].DeepCopy())
			w.localQueues[1].Namespace = "new"
			w.limit("new", corev1.LimitRangeItem{Default: corev1.ResourceList{gpu: gpus(to)}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := blockedWorld(t)
			grow(w, w.add("short", 1, time.Minute), 3)
			w.add("last", 2, 3*time.Hour)
			w.pass(0)
			w.expectMoved()
			w.expectStart("last", "TimeLimits", "it starts by 2030-01-01T02:01:38Z")

			w = blockedWorld(t)
			grow(w, w.add("short", 1, time.Minute), 2)
			w.pass(0)
			w.expectMoved("short")
		})
	}
}

func TestAWorkloadOutsideALimitRangeIsNotMoved(t *testing.T) {
	w := blockedWorld(t)
	w.limit("team", corev1.LimitRangeItem{Max: corev1.ResourceList{gpu: gpus(1)}})
	limitsOf(w.add("short", 1, time.Minute))[gpu] = gpus(2)
	w.pass(0)
	w.expectMoved()
	w.expectStart("short", "NeverFits", "outside a LimitRange")
}

func TestAResourceThatKueueIgnoresDoesNotPreventAMove(t *testing.T) {
	w := blockedWorld(t)
	limitsOf(w.get("first"))[corev1.ResourceCPU] = gpus(1)
	limitsOf(w.add("short", 1, time.Minute))[corev1.ResourceCPU] = gpus(1)
	w.pass(0)
	w.expectMoved("short")
}

func TestAHeadThatKueueRefusesBlocksNobody(t *testing.T) {
	const noFlavor = "couldn't assign flavors to pod set main: "
	for message, isSetAside := range map[string]bool{
		"resources didn't satisfy LimitRange constraints: spec.podSets[0]": true,
		noFlavor + `Flavor "f" does not support TopologyAwareScheduling`:   true,
		// Kueue may be down, or wait for something else.
		noFlavor + "insufficient unused quota for nvidia.com/gpu in flavor f, 2 more needed": false,
		"Workload no longer fits after processing another workload":                          false,
		"waiting for all admitted workloads to be in PodsReady condition":                    false,
	} {
		t.Run(message, func(t *testing.T) {
			w := blockedWorld(t)
			w.end("first")
			w.refuse("gang", message)
			w.add("next", 1, time.Hour)
			w.pass(0)
			w.pass(time.Minute)
			w.expectSetAside("gang", isSetAside)
		})
	}
}

func TestAGangKeepsItsReservationUntilItsTopologyIsEmpty(t *testing.T) {
	const noRack = `couldn't assign flavors to pod set main: topology "racks" allows to fit only 4 out of 6 pod(s)`
	w := newWorld(t, 8)
	w.flavors["f"].Spec.TopologyName = new(kueue.TopologyReference("racks"))
	w.nodes = map[string]int{"f": 8}
	w.add("first", 2, time.Hour)
	w.admit("first")
	w.add("gang", 6, time.Hour)
	w.refuse("gang", noRack)
	w.add("next", 4, time.Hour)
	w.add("last", 8, time.Hour)
	w.pass(0)
	w.pass(time.Minute)
	w.end("first")
	w.pass(0)
	w.expectSetAside("gang", false)
	w.pass(admissionTimeout + time.Second)
	w.expectSetAside("gang", true)

	// A new attempt does not empty the flavor again.
	w.admit("next")
	w.pass(setAsideDuration - time.Minute)
	w.expectSetAside("gang", false)
	w.try("gang")
	w.pass(0)
	w.expectSetAside("gang", true)

	w.nodes["f"] += 2
	w.pass(0)
	w.pass(time.Minute)
	w.expectSetAside("gang", false)
}

func TestKueueMeasuresASetAsideWorkloadAgain(t *testing.T) {
	w := blockedWorld(t)
	w.get("gang").Status.ResourceRequests[0].Resources[gpu] = gpus(40) // by a LimitRange that has been corrected since
	w.add("next", 3, time.Hour)
	w.pass(0)
	w.pass(time.Minute)
	w.expectSetAside("gang", true)
	w.pass(2 * time.Minute)
	w.pass(time.Minute)
	w.expectSetAside("gang", false)
	w.try("gang")
	w.pass(0)
	w.expectStart("gang", "TimeLimits", "it starts by 2030-01-01T01:00:32Z")
}
