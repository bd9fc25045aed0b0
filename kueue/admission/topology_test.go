package admission

import (
	"fmt"
	"testing"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// withTopology returns a workload with a pod set of each count, all with the request.
func withTopology(request *kueue.PodSetTopologyRequest, counts ...int32) *kueue.Workload {
	wl := reservedFor("w", 0, 0)
	set := wl.Spec.PodSets[0]
	assignment := wl.Status.Admission.PodSetAssignments[0]
	wl.Spec.PodSets = nil
	wl.Status.Admission.PodSetAssignments = nil
	for i, count := range counts {
		set.Name = kueue.PodSetReference(fmt.Sprint("set-", i))
		set.Count = count
		set.TopologyRequest = request
		assignment.Name = set.Name
		assignment.Count = &count
		wl.Spec.PodSets = append(wl.Spec.PodSets, set)
		wl.Status.Admission.PodSetAssignments = append(wl.Status.Admission.PodSetAssignments, assignment)
	}
	return wl
}

// addRack adds Ready nodes with the numbers from and up to in a rack of zone a.
func (d *memoryPass) addRack(rack string, from, to int) {
	d.t.Helper()
	for i := from; i < to; i++ {
		n := h100(fmt.Sprint(rack, "-", i))
		n.Labels["zone"] = "a"
		n.Labels["rack"] = rack
		d.create(n)
	}
}

func TestReadyNodesCountOnlyInTheRightDomains(t *testing.T) {
	for name, wl := range map[string]*kueue.Workload{
		"a leader and its workers": withTopology(&kueue.PodSetTopologyRequest{Required: new("rack"), PodSetGroupName: new("g")}, 1, 3),
		"slices":                   withTopology(&kueue.PodSetTopologyRequest{PodSetSliceRequiredTopology: new("rack"), PodSetSliceSize: new(int32(2))}, 4),
	} {
		for _, config := range []fleetv1alpha1.CapacityCheckConfigSpec{{}, provisionMode} {
			t.Run(fmt.Sprint(name, " ", config.Mode), func(t *testing.T) {
				d := newMemoryPass(t, append(theCheck(config, 0), wl.DeepCopy())...)
				d.addRack("r1", 0, 3)
				d.addRack("r2", 0, 1)
				d.pass()
				d.acknowledge()
				d.pass()
				d.expect("w", kueue.CheckStatePending, "needs ")
				d.addRack("r1", 3, 4)
				d.pass()
				d.acknowledge()
				d.pass()
				d.expect("w", kueue.CheckStateReady, "room")
			})
		}
	}
}

func TestSlicesInAZoneWithUnsuitableRacksAreRequestedSingly(t *testing.T) {
	request := &kueue.PodSetTopologyRequest{Required: new("zone"), PodSetSliceRequiredTopology: new("rack"), PodSetSliceSize: new(int32(2))}
	d := newMemoryPass(t, append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 8), withTopology(request, 4))...)
	expect := func(key string, groups int) {
		t.Helper()
		d.pass()
		names := map[string]bool{}
		for _, cr := range d.requests() {
			names[cr.Spec.Group.Name] = true
			if cr.Spec.Group.TopologyKey != key {
				t.Errorf("request %s has the group %+v, expected the key %s", cr.Name, cr.Spec.Group, key)
			}
		}
		if len(names) != groups || len(d.requests()) != 4 {
			t.Fatalf("%d requests in the groups %v, expected 4 in %d: %s", len(d.requests()), names, groups, d.workload("w").Status.AdmissionChecks[0].Message)
		}
	}
	expect("zone", 1)
	d.addRack("r1", 0, 3)
	d.addRack("r2", 0, 1)
	expect("rack", 2)
	d.addRack("r2", 1, 2)
	d.acknowledge()
	d.pass()
	d.expect("w", kueue.CheckStateReady, "4 nodes are Ready")
}
