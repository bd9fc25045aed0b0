package plan

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// besideStaticRoom returns a cluster with one full machine of four pods, and a static node with room for a number of them.
func besideStaticRoom(room int64) ([]capacity.Offering, *Cluster) {
	need := cpuNeedOf(1, 4)
	need.Pending = 0
	offering := capacity.Offering{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 4000},
		Domains: []capacity.Domain{{Name: "a", Available: 10}}}
	machine := Machine{ID: "m", Offering: "cpu", Domain: "a", State: MachineActive, Settled: true, Cost: 1, Allocatable: offering.Allocatable,
		Assignment: Assignment{Pods: map[string]int32{need.ID: 4}}}
	return []capacity.Offering{offering}, &Cluster{
		Needs: []podneeds.Need{need}, Machines: []Machine{machine}, Consolidate: true,
		PodsByNode: map[string]map[string]int32{"m": {need.ID: 4}},
		StaticRoom: []podneeds.StaticNode{{ID: "node/s", Free: capacity.Resources{corev1.ResourceCPU: 1000 * room, corev1.ResourcePods: 10}}},
	}
}

func TestAFullMachineGoesOnlyIfItsPodsMayUseStaticRoom(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*Cluster)
		goes   bool
	}{
		"they fit":                   {func(*Cluster) {}, true},
		"the node takes three pods":  {func(c *Cluster) { c.StaticRoom[0].Free[corev1.ResourcePods] = 3 }, false},
		"the node refuses them":      {func(c *Cluster) { c.StaticRoom[0].Refuses = []string{c.Needs[0].ID} }, false},
		"the machine may not use it": {func(c *Cluster) { c.Machines[0].NoStaticRoom = true }, false},
		"there is no survey":         {func(c *Cluster) { c.PodsByNode = nil }, false},
		"the manager sends no room":  {func(c *Cluster) { c.StaticRoom = nil }, false},
	} {
		offerings, c := besideStaticRoom(4)
		tc.change(c)
		p := Make(offerings, c)
		if goes := slices.Equal(surplusOf(p), []string{"m"}); goes != tc.goes || len(p.Launches) > 0 || len(p.Assignments) != 1 {
			t.Errorf("%s: reclaims %v, launches %v, allotments %v; want the machine to go: %t", name, p.Reclaims, p.Launches, p.Assignments, tc.goes)
		}
	}
}

func TestAPendingPodGetsAMachineInSpiteOfStaticRoom(t *testing.T) {
	offerings, c := besideStaticRoom(8)
	c.Needs[0].Count++
	c.Needs[0].Pending++
	if p := Make(offerings, c); len(p.Launches) != 1 || len(p.Reclaims) > 0 {
		t.Errorf("launches %v, reclaims %v; want only one launch", p.Launches, p.Reclaims)
	}
}

func TestADrainGoesOnOnlyWhileTheStaticRoomLasts(t *testing.T) {
	for name, tc := range map[string]struct {
		change  func(*Cluster)
		returns int32
	}{
		"nothing changes":         {func(*Cluster) {}, 0},
		"the memory is lost":      {func(c *Cluster) { c.Memory = Memory{} }, 0},
		"another pod takes room":  {func(c *Cluster) { c.StaticRoom[0].Free[corev1.ResourceCPU] = 3000 }, 1},
		"the static node is gone": {func(c *Cluster) { c.StaticRoom = nil }, 4},
	} {
		offerings, c := besideStaticRoom(4)
		first := Make(offerings, c)
		c.Machines[0].State = MachineReclaiming
		c.Machines[0].Assignment = first.Assignments["m"]
		c.Memory = first.Memory
		tc.change(c)
		p := Make(offerings, c)
		if got := p.Assignments["m"].Pods[c.Needs[0].ID]; got != tc.returns || len(p.Launches) > 0 {
			t.Errorf("%s: %d pods return to the machine, launches %v; want %d and no launch", name, got, p.Launches, tc.returns)
		}
		if tc.returns == 0 && !p.NeedsPodsByNode {
			t.Errorf("%s: the plan asks for no survey, without which the next one would end the drain", name)
		}
	}
}

func TestAPreferredNodeAffinityKeepsAMachineNeitherForStaticRoomNorForRoomOnMachines(t *testing.T) {
	for name, change := range map[string]func(*Cluster){
		"a static node has room": func(*Cluster) {},
		"a machine has room": func(c *Cluster) {
			c.StaticRoom = nil
			c.Needs[0].Count++
			pods := map[string]int32{c.Needs[0].ID: 1}
			c.PodsByNode["other"] = pods
			c.Machines = append(c.Machines, Machine{ID: "other", Offering: "large", Domain: "a", State: MachineActive, Settled: true, Cost: 1,
				Allocatable: capacity.Resources{corev1.ResourceCPU: 5000}, Assignment: Assignment{Pods: pods}})
		},
	} {
		offerings, c := besideStaticRoom(4)
		c.PreferenceShare = 0.05
		c.Search = &SearchOptions{EvictionPrice: new(0.0)}
		c.Needs[0].Profile.Preferences = [][]capacity.Requirement{{{Key: "disk", Operator: capacity.OperatorIn, Values: []string{"ssd"}}}}
		c.Machines[0].Labels = map[string]string{"disk": "ssd"}
		change(c)
		if got := surplusOf(Make(offerings, c)); !slices.Equal(got, []string{"m"}) {
			t.Errorf("%s: %v go, want the preferred machine", name, got)
		}
	}
}
