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
	next := &Memory{setting: settingOf(p.Problem, s.in.Daemons), slots: map[string]slot{}, machines: make([]*record, len(p.Machines)),
		taints: result.Taints}
	if !s.Complete() {
		next.slots = maps.Clone(s.last.slots)
		next.needs = slices.Clone(s.needs)
	}
	slots := next.addDemands(p, s)
	for _, h := range p.AddedHosts() {
		for _, l := range h.Loads {
			next.needs[slots[l.Demand.Index]] = need{}
		}
	}
	for _, h := range p.Hosts[:len(p.Machines)] {
		m := h.Machine
		if s.same[m.Index] && h.Resting.Pods > 0 && len(m.Planned)+len(m.RunningDemands)+len(h.Loads) == 0 {
			next.machines[m.Index] = s.records[m.Index]
			continue
		}
		r := &record{Machine: s.in.Machines[m.Index], loads: s.restingLoads(m.Index)}
		r.Stays = h.Active() && !h.Leaving
		r.Planned = result.Planned(m.ID)
		next.addLoads(r, h, slots)
		next.machines[m.Index] = r
	}
	return next
}

// addDemands lets each demand rest that has as many places as running pods. It returns their slots, by Demand.Index.
func (m *Memory) addDemands(p *model.Placement, s *Selection) []slot {
	slots := make([]slot, len(p.Demands))
	for i := range slices.Backward(s.in.Needs) {
		n := &s.in.Needs[i]
		d := p.ByID[n.ID]
		if d == nil {
			continue
		}
		at := m.slotOf(n.ID)
		slots[d.Index] = at
		if d.Pending+d.Headroom == 0 && p.Missing(d) == 0 {
			m.needs[at] = need{Need: n, footprint: new(d.Footprint), ruled: d.HasRules()}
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
		m.needs = append(m.needs, need{})
	}
	return at
}

func (s *Selection) restingLoads(machine int) []load {
	last := s.records[machine]
	if last == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(last.loads), func(l load) bool { return s.needs[l.slot].Need == nil })
}

// addLoads adds the demands of a host to its record. Those whose pods do not run as planned, or may not stay, do not rest.
func (m *Memory) addLoads(r *record, h *model.Host, slots []slot) {
	running := h.Machine.RunningDemands
	unplanned := len(running)
	if _, fixed := running[""]; fixed {
		unplanned--
	}
	asSurveyed := h.MatchesSurvey()
	r.loads = slices.Grow(r.loads, len(h.Loads))
	for _, l := range h.Loads {
		at := slots[l.Demand.Index]
		r.loads = append(r.loads, load{slot: at, pods: l.Pods})
		pods := l.Pods
		runs := true
		if !asSurveyed {
			pods, runs = running[l.Demand.ID]
		}
		if runs {
			unplanned--
		}
		if !r.Stays || (r.Surveyed && pods != l.Pods) {
			m.needs[at] = need{}
		}
	}
	if unplanned == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(running)) {
		if id != "" && r.Planned[id] == 0 {
			at := m.slotOf(id)
			r.loads = append(r.loads, load{slot: at})
			m.needs[at] = need{}
		}
	}
}
