package incremental

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// Result is what a plan has decided besides its placement.
type Result struct {
	// Planned returns all planned pods of a machine.
	Planned func(machine string) map[string]int32
	// Taints is in the order of the input's machines.
	Taints []Taint
}

// Remember returns the memory of the plan for the selection.
func (s *Selection) Remember(p *model.Placement, result Result) *Memory {
	next := &Memory{environment: environmentOf(p.Problem, s.in.Daemons), slots: map[string]slot{}, machines: make([]*record, len(p.Machines)),
		taints: result.Taints}
	if !s.Complete() {
		next.slots = maps.Clone(s.last.slots)
		next.needs = slices.Clone(s.needs)
	}
	slots := next.addNeeds(p, s)
	for _, node := range p.NewNodes() {
		for _, count := range node.PodCounts {
			next.needs[slots[count.Need.Index]] = needRecord{}
		}
	}
	for _, node := range p.Nodes[:len(p.Machines)] {
		m := node.Machine
		if s.same[m.Index] && node.Unchanged.Pods > 0 && len(m.Planned)+len(m.RunningToPlan)+len(node.PodCounts) == 0 {
			next.machines[m.Index] = s.records[m.Index]
			continue
		}
		r := &record{Machine: s.in.Machines[m.Index], podCounts: s.unchangedPodCounts(m.Index)}
		r.Stays = node.Active() && !node.Leaving
		r.Planned = result.Planned(m.ID)
		next.addPodCounts(r, node, slots)
		next.machines[m.Index] = r
	}
	return next
}

// addNeeds records each need as unchanged if all of its pods run and have a place. It returns the slots of all needs, by Need.Index.
func (m *Memory) addNeeds(p *model.Placement, s *Selection) []slot {
	slots := make([]slot, len(p.Needs))
	for i := range slices.Backward(s.in.Needs) {
		n := &s.in.Needs[i]
		need := p.ByID[n.ID]
		if need == nil {
			continue
		}
		at := m.slotOf(n.ID)
		slots[need.Index] = at
		if need.Pending+need.Headroom == 0 && p.Unplaced(need) == 0 {
			m.needs[at] = needRecord{Need: n, footprint: new(need.Footprint), hasRules: need.AffectedByRules()}
		}
	}
	return slots
}

// slotOf returns the slot of a need, and adds one if it has none.
func (m *Memory) slotOf(id string) slot {
	at, known := m.slots[id]
	if !known {
		at = slot(len(m.needs))
		m.slots[id] = at
		m.needs = append(m.needs, needRecord{})
	}
	return at
}

func (s *Selection) unchangedPodCounts(machine int) []podCount {
	last := s.records[machine]
	if last == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(last.podCounts), func(l podCount) bool { return s.needs[l.slot].Need == nil })
}

// addPodCounts adds the pods of a node to its record. It records a need as changed if its pods there do not run as planned, or have to leave.
func (m *Memory) addPodCounts(r *record, node *model.Node, slots []slot) {
	running := node.Machine.RunningToPlan
	unplanned := len(running)
	if _, fixed := running[""]; fixed {
		unplanned--
	}
	runsAsPlanned := node.RunsAsPlanned()
	r.podCounts = slices.Grow(r.podCounts, len(node.PodCounts))
	for _, count := range node.PodCounts {
		at := slots[count.Need.Index]
		r.podCounts = append(r.podCounts, podCount{slot: at, pods: count.Pods})
		pods := count.Pods
		runs := true
		if !runsAsPlanned {
			pods, runs = running[count.Need.ID]
		}
		if runs {
			unplanned--
		}
		if !r.Stays || (r.RunningKnown && pods != count.Pods) {
			m.needs[at] = needRecord{}
		}
	}
	if unplanned == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(running)) {
		if id != "" && r.Planned[id] == 0 {
			at := m.slotOf(id)
			r.podCounts = append(r.podCounts, podCount{slot: at})
			m.needs[at] = needRecord{}
		}
	}
}
