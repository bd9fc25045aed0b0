package admission

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
)

// limited returns an offering whose count is what a limit of machines leaves, which it shares with all such offerings.
func limited(name string, gpus string, cost float64, left int32) *fleetv1alpha1.AvailableCapacity {
	h := offering(name, left, "kind", name)
	h.Spec.Resources["nvidia.com/gpu"] = resource.MustParse(gpus)
	h.Spec.Cost = cost
	h.Spec.Limits = []fleetv1alpha1.OfferingLimit{{Name: "machines 2", Left: float64(left), PerNode: 1}}
	return h
}

func TestOfferingsThatShareALimitAreNotAddedUp(t *testing.T) {
	for name, c := range map[string]struct {
		second *fleetv1alpha1.AvailableCapacity
		pods   int32
		state  kueue.CheckState
		says   string
	}{
		"within the limit":            {limited("b", "8", 2, 2), 2, kueue.CheckStateReady, "2 × a"},
		"beyond the limit":            {limited("b", "8", 2, 2), 3, kueue.CheckStatePending, "launched for only 2 pods (limit: machines 2)"},
		"only larger nodes suffice":   {limited("b", "16", 2, 2), 4, kueue.CheckStateReady, "2 × b"},
		"one count is newer and less": {limited("b", "8", 2, 1), 2, kueue.CheckStatePending, "launched for only 1 pod"},
		"the other has no limit":      {offering("b", 2, "kind", "b"), 4, kueue.CheckStateReady, "2 × a, 2 × b"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newMemoryPass(t, append(theCheck(defaultSpec, 0)[:3], limited("a", "8", 1, 2), c.second, reservedFor("w", c.pods, 0))...)
			d.pass()
			d.expect("w", c.state, c.says)
		})
	}
}

func TestTheMessageNamesTheLimitOfEachOffering(t *testing.T) {
	cheap := limited("a", "8", 1, 2)
	cheap.Spec.AvailableCount = 1
	cheap.Spec.Limits = append(cheap.Spec.Limits, fleetv1alpha1.OfferingLimit{Name: "machines 1 of offering a", Left: 1, PerNode: 1})
	d := newMemoryPass(t, append(theCheck(defaultSpec, 0)[:3], cheap, limited("b", "8", 2, 2), reservedFor("w", 3, 0))...)
	d.pass()
	d.expect("w", kueue.CheckStatePending, "only 2 pods (limit: machines 1 of offering a, and machines 2)")
}

func TestAReservationOfOneOfferingUsesTheLimitOfAnother(t *testing.T) {
	on := func(kind string) func(*kueue.Workload) {
		return func(wl *kueue.Workload) { podSpec(wl).NodeSelector = map[string]string{"kind": kind} }
	}
	d := newMemoryPass(t, append(theCheck(defaultSpec, 0)[:3], limited("a", "8", 1, 2), limited("b", "8", 1, 2))...)
	d.create(changed(reservedFor("first", 1, 0), on("a")), changed(reservedFor("second", 2, 0), on("b")), changed(reservedFor("third", 1, 0), on("b")))
	for range 2 {
		d.pass()
		d.expect("first", kueue.CheckStateReady, "1 × a")
		d.expect("second", kueue.CheckStatePending, "(limit: machines 2)")
		d.expect("third", kueue.CheckStateReady, "1 × b")
	}
}

// A reservation is for stock, so it does not lift a limit.
func TestADispatchedWorkloadLaunchesNothingBeyondASharedLimit(t *testing.T) {
	l := &fleetOverTime{memoryPass: newMemoryPass(t, append(theCheck(defaultSpec, 0)[:3], limited("a", "8", 1, 2), limited("b", "8", 1, 2))...)}
	l.submit(changed(reservedFor("w", 3, 0), annotated(fleetv1alpha1.AnnotationDispatchedFlavors, "gpu")))
	l.is("w", assess.ReasonCapacityShort, 0, keepsQuota)
}

// inOneZone returns an offering whose limit of machines counts only one of its zones. The other zones have a stock of exempt machines.
func inOneZone(name string, left, exempt int32) *fleetv1alpha1.AvailableCapacity {
	h := limited(name, "8", 2, left)
	h.Spec.AvailableCount += exempt
	h.Spec.Limits[0].Exempt = exempt
	h.Spec.Limits[0].Varies = true
	return h
}

func TestALimitForSomeZonesIsSharedAndItsNodesAreLaunchedFirst(t *testing.T) {
	const launchesFirst = "launched first, as the counts do not show how much they use of a limit (machines 2)"
	for name, c := range map[string]struct {
		first *fleetv1alpha1.AvailableCapacity
		pods  int32
		state kueue.CheckState
		says  string
	}{
		"a launch of the other could use it": {limited("a", "8", 1, 2), 2, kueue.CheckStatePending, launchesFirst},
		"with the other zone":                {limited("a", "8", 1, 2), 3, kueue.CheckStatePending, launchesFirst},
		"beyond both":                        {limited("a", "8", 1, 2), 4, kueue.CheckStatePending, "launched for only 3 pods (limit: machines 2)"},
		"each has another zone":              {inOneZone("a", 2, 1), 4, kueue.CheckStatePending, launchesFirst},
		"beyond all zones":                   {inOneZone("a", 2, 1), 5, kueue.CheckStatePending, "launched for only 4 pods (limit: machines 2)"},
		"an offering without it suffices":    {offering("a", 2, "kind", "a"), 2, kueue.CheckStateReady, "2 × a"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newMemoryPass(t, append(theCheck(defaultSpec, 0)[:3], c.first, inOneZone("b", 2, 1), reservedFor("w", c.pods, 0))...)
			d.pass()
			d.expect("w", c.state, c.says)
		})
	}
}
