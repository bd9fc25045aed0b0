package plan

import (
	"fmt"
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// moverOf returns a mover for machines with 8 cores. Each has pods of 3 and 1 cores, and the number of further pods of 2 cores in its entry.
func moverOf(further ...int32) *mover {
	offerings := []capacity.Offering{{Name: "c8", Cost: 8, Allocatable: capacity.Resources{"cpu": 8000}, Domains: []capacity.Domain{{Name: "a", Available: 9}}}}
	c := &Cluster{ID: "c", Needs: []podneeds.Need{cpuNeedOf(3, 0), cpuNeedOf(2, 0), cpuNeedOf(1, 0)}}
	for i, n := range further {
		pods := map[string]int32{}
		for j, count := range []int32{1, n, 1} {
			pods[c.Needs[j].ID] = count
			c.Needs[j].Count += count
		}
		c.Machines = append(c.Machines, Machine{ID: fmt.Sprint(i), Offering: "c8", Domain: "a", State: MachineActive, Assignment: Assignment{Pods: pods}})
	}
	p := plannerFor(offerings, c)
	p.keepLastPlan()
	return newMover(p.placer, model.NodeSet{}, nil)
}

func vacates(m *mover, from *model.Node, launch bool) bool {
	_, ok := m.vacate(from, launch)
	return ok
}

func TestRoomThatEarlierMovesHaveTakenDoesNotCount(t *testing.T) {
	m := moverOf(0, 0, 0)
	large := m.Needs[0]
	if !m.hasResourcesFor(large, m.Nodes[0]) || !vacates(m, m.Nodes[0], false) {
		t.Fatal("the pods of the first machine have not moved")
	}
	if m.hasResourcesFor(large, m.Nodes[2]) {
		t.Error("the third machine has found room, but only it has any")
	}
	if !m.hasResourcesFor(large, m.Nodes[1]) {
		t.Error("the second machine has not found the room of the third")
	}
}

func TestAMoveIsTriedOnlyIfTheFreeRoomIsEnoughInTotal(t *testing.T) {
	for name, c := range map[string]struct {
		further []int32
		want    bool
	}{
		"6 cores, and 4 are free":         {further: []int32{1, 0}},
		"6 cores, and 4 and 2 are free":   {further: []int32{1, 0, 1}, want: true},
		"6 cores, and 4 and 0 are free":   {further: []int32{1, 0, 2}},
		"4 cores, and exactly 4 are free": {further: []int32{0, 0}, want: true},
	} {
		m := moverOf(c.further...)
		tried := m.mayFitOnOthers(m.Nodes[0])
		if moved := vacates(m, m.Nodes[0], false); tried != c.want || (moved && !tried) {
			t.Errorf("%s: tried is %t and moved is %t, want tried to be %t", name, tried, moved, c.want)
		}
	}
}

func TestASkippedMoveLeavesTheSameOrderOfPodCountsAsAFailedOne(t *testing.T) {
	m := moverOf(1, 1)
	skipped := m.Nodes[0]
	tried := m.Nodes[1]
	if m.hasResourcesFor(m.Needs[0], skipped) || vacates(m, skipped, false) || vacates(m, tried, true) {
		t.Fatal("a machine has room for the largest pod, or was vacated")
	}
	if !slices.EqualFunc(skipped.PodCounts, tried.PodCounts, func(a, b model.PodCount) bool { return a.Need == b.Need }) {
		t.Error("the loads of the two machines have different orders")
	}
}
