package incremental

import (
	"iter"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Input is a cluster. Nothing in it may be modified later, as the next Memory refers to it.
type Input struct {
	Needs    []podneeds.Need
	Daemons  []podneeds.Daemon
	Machines []Machine
	// Named are the IDs of needs that have to be planned in any case.
	Named []string
}

// Selection divides the needs of an input into those that rest, and those that are planned.
type Selection struct {
	in   Input
	last *Memory
	// needs is Memory.needs for the input.
	needs []need
	// records has the last record of each machine of the input; nil if it has none. same is set if nothing about it has changed.
	records []*record
	same    []bool
	// taints is Memory.taints for the input.
	taints []Taint
}

// Select compares an input with the last plan.
func (m *Memory) Select(in Input) *Selection {
	s := &Selection{in: in, last: m, needs: make([]need, len(m.needs)), records: make([]*record, len(in.Machines)), same: make([]bool, len(in.Machines)),
		taints: make([]Taint, len(in.Machines))}
	if len(m.needs) == 0 {
		return s
	}
	s.compareNeeds()
	s.compareMachines()
	for _, id := range in.Named {
		s.wake(id)
	}
	s.wakeRelated()
	return s
}

// compareNeeds lets the needs rest that have rested and are unchanged.
func (s *Selection) compareNeeds() {
	for i := range slices.Backward(s.in.Needs) { // of two needs with one ID, the first counts
		n := &s.in.Needs[i]
		at, known := s.last.slots[n.ID]
		if !known {
			continue
		}
		s.needs[at] = need{}
		if last := s.last.needs[at]; last.Need == n || (last.Need != nil && reflect.DeepEqual(last.Need, n)) {
			s.needs[at] = need{Need: n, footprint: last.footprint, ruled: last.ruled}
		}
	}
}

// compareMachines wakes the needs whose pods or machines have changed.
func (s *Selection) compareMachines() {
	f := finder{records: s.last.machines}
	found := make([]bool, len(s.last.machines))
	for i := range s.in.Machines {
		m := &s.in.Machines[i]
		at, known := f.find(m.ID)
		if !known {
			s.wakeChanged(nil, m.Planned)
			s.wakeChanged(nil, m.Running)
			continue
		}
		last := s.last.machines[at]
		found[at] = true
		s.taints[i] = s.last.taints[at]
		sameNode := m.Stays && last.Stays && m.sameNode(&last.Machine)
		if !sameNode {
			s.wakeAll(last)
		}
		samePlan := s.wakeChanged(last.Planned, m.Planned)
		samePods := s.wakeChanged(last.Running, m.Running)
		s.records[i] = last
		s.same[i] = sameNode && samePlan && samePods
		if s.same[i] && !m.sharesMaps(&last.Machine) {
			s.records[i] = &record{Machine: *m, loads: last.loads} // so that the next comparison is fast, and the old maps are freed
		}
	}
	for at, r := range s.last.machines {
		if !found[at] {
			s.wakeAll(r)
		}
	}
}

// finder finds records by ID. It needs no map while it is asked in their order, as it usually is.
type finder struct {
	records []*record
	next    int
	byID    map[string]int
}

func (f *finder) find(id string) (at int, known bool) {
	at = f.next
	known = f.next < len(f.records) && f.records[f.next].ID == id
	if !known {
		at, known = f.index()[id]
	}
	if known {
		f.next = at + 1
	}
	return at, known
}

func (f *finder) index() map[string]int {
	if f.byID == nil {
		f.byID = make(map[string]int, len(f.records))
		for at, r := range f.records {
			f.byID[r.ID] = at
		}
	}
	return f.byID
}

// wakeChanged wakes the needs whose numbers differ, and reports whether there are none.
func (s *Selection) wakeChanged(last, next map[string]int32) (same bool) {
	if maputil.Equal(last, next) {
		return true
	}
	for _, pods := range []map[string]int32{last, next} {
		for id := range pods {
			if last[id] != next[id] {
				s.wake(id)
			}
		}
	}
	return false
}

func (s *Selection) wakeAll(r *record) {
	for _, l := range r.loads {
		s.needs[l.slot] = need{}
	}
}

func (s *Selection) wake(id string) {
	if at, known := s.last.slots[id]; known {
		s.needs[at] = need{}
	}
}

func (s *Selection) rests(id string) bool {
	at, known := s.last.slots[id]
	return known && s.needs[at].Need != nil
}

// relation is a set or a group. The rules of a need count only the pods of needs with which it has a relation in common.
type relation struct{ set, group string }

func relationsOf(n *podneeds.Need) iter.Seq[relation] {
	return func(yield func(relation) bool) {
		more := n.Profile.Group == nil || yield(relation{group: n.Profile.Group.Name})
		inSet := func(name string) { more = more && yield(relation{set: name}) }
		for _, m := range n.Sets {
			inSet(m.Set)
		}
		for _, c := range n.Profile.Spread {
			if c.Set != "" && c.WhenUnsatisfiable != corev1.ScheduleAnyway {
				inSet(c.Set)
			}
		}
		for _, a := range n.Profile.AntiAffinity {
			inSet(a.Set)
		}
		for _, t := range n.Profile.Joins {
			inSet(t.Set)
		}
		for _, t := range n.Profile.Avoids {
			inSet(t.Set)
		}
	}
}

// wakeRelated wakes the needs that have a relation in common with one that is planned, until there are no more.
func (s *Selection) wakeRelated() {
	planned := map[relation]bool{}
	enter := func(n *podneeds.Need) {
		for r := range relationsOf(n) {
			planned[r] = true
		}
	}
	related := func(n *podneeds.Need) bool {
		for r := range relationsOf(n) {
			if planned[r] {
				return true
			}
		}
		return false
	}
	for n := range s.planned() {
		enter(n)
	}
	for before := 0; len(planned) > before; {
		before = len(planned)
		for at, n := range s.needs {
			if n.Need != nil && related(n.Need) {
				enter(n.Need)
				s.needs[at] = need{}
			}
		}
	}
}

func (s *Selection) planned() iter.Seq[*podneeds.Need] {
	return func(yield func(*podneeds.Need) bool) {
		for i := range s.in.Needs {
			if n := &s.in.Needs[i]; !s.rests(n.ID) && !yield(n) {
				return
			}
		}
	}
}

// Complete reports whether no need rests.
func (s *Selection) Complete() bool {
	return !slices.ContainsFunc(s.needs, func(n need) bool { return n.Need != nil })
}

// Planned returns the needs that do not rest.
func (s *Selection) Planned() (needs []podneeds.Need) {
	if s.Complete() {
		return s.in.Needs
	}
	for n := range s.planned() {
		needs = append(needs, *n)
	}
	return needs
}

// Resting returns the needs that rest.
func (s *Selection) Resting() iter.Seq[*podneeds.Need] {
	return func(yield func(*podneeds.Need) bool) {
		for _, n := range s.needs {
			if n.Need != nil && !yield(n.Need) {
				return
			}
		}
	}
}

// Apply adds the resting pods to the machines of a problem that has the planned needs as its demands. It returns false if the problem has
// another setting than the last one, so that no need may rest.
func (s *Selection) Apply(p *model.Problem) bool {
	if s.Complete() {
		return true
	}
	setting := settingOf(p, s.in.Daemons)
	if !setting.equal(&s.last.setting) {
		return false
	}
	p.Ruled = p.Ruled || slices.ContainsFunc(s.needs, func(n need) bool { return n.ruled })
	for i := range p.Machines {
		s.describe(&p.Machines[i])
	}
	for _, n := range s.needs {
		if n.Need != nil && len(p.Growth) > 0 {
			p.RestingNeeds = append(p.RestingNeeds, model.RestingNeed{Need: n.Need, Footprint: n.footprint})
		}
	}
	return true
}

func (s *Selection) describe(n *model.Node) {
	m := n.Machine
	last := s.records[m.Index]
	if last == nil {
		return
	}
	onlyResting := s.same[m.Index]
	for _, l := range last.loads {
		if resting := &s.needs[l.slot]; resting.Need != nil {
			n.AddResting(resting.footprint, l.pods)
		} else {
			onlyResting = false
		}
	}
	if onlyResting {
		m.Planned = nil
		m.RunningDemands = nil
		return
	}
	m.Planned = s.withoutResting(m.Planned)
	m.RunningDemands = s.withoutResting(m.Running)
}

func (s *Selection) withoutResting(pods map[string]int32) map[string]int32 {
	out := map[string]int32{}
	for id, n := range pods {
		if !s.rests(id) {
			out[id] = n
		}
	}
	return out
}

// LastTaint returns what the last plan has decided about the machine with an index.
func (s *Selection) LastTaint(machine int) Taint { return s.taints[machine] }
