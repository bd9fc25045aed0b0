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
	// AlwaysPlanned are the IDs of needs that have to be planned even if they are unchanged.
	AlwaysPlanned []string
}

// Selection divides the needs of an input into those that are unchanged, and those that have to be planned.
type Selection struct {
	in   Input
	last *Memory
	// needs is Memory.needs for the input.
	needs []needRecord
	// records has the last record of each machine of the input; nil if it has none. same is set if nothing about it has changed.
	records []*record
	same    []bool
	// taints is Memory.taints for the input.
	taints []Taint
}

// Select compares an input with the last plan.
func (m *Memory) Select(in Input) *Selection {
	s := &Selection{in: in, last: m, needs: make([]needRecord, len(m.needs)), records: make([]*record, len(in.Machines)), same: make([]bool, len(in.Machines)),
		taints: make([]Taint, len(in.Machines))}
	if len(m.needs) == 0 {
		return s
	}
	s.compareNeeds()
	s.compareMachines()
	for _, id := range in.AlwaysPlanned {
		s.markChanged(id)
	}
	s.markRelated()
	return s
}

// compareNeeds selects the needs that were unchanged after the last plan, and are still equal.
func (s *Selection) compareNeeds() {
	for i := range slices.Backward(s.in.Needs) { // of two needs with one ID, the first counts
		n := &s.in.Needs[i]
		at, known := s.last.slots[n.ID]
		if !known {
			continue
		}
		s.needs[at] = needRecord{}
		if last := s.last.needs[at]; last.Need == n || (last.Need != nil && reflect.DeepEqual(last.Need, n)) {
			s.needs[at] = needRecord{Need: n, footprint: last.footprint, hasRules: last.hasRules}
		}
	}
}

// compareMachines marks a need as changed if its pods or its machines have changed.
func (s *Selection) compareMachines() {
	f := finder{records: s.last.machines}
	found := make([]bool, len(s.last.machines))
	for i := range s.in.Machines {
		m := &s.in.Machines[i]
		at, known := f.find(m.ID)
		if !known {
			s.markDifferences(nil, m.Planned)
			s.markDifferences(nil, m.Running)
			continue
		}
		last := s.last.machines[at]
		found[at] = true
		s.taints[i] = s.last.taints[at]
		sameNode := m.Stays && last.Stays && m.sameNode(&last.Machine)
		if !sameNode {
			s.markAllChanged(last)
		}
		samePlan := s.markDifferences(last.Planned, m.Planned)
		samePods := s.markDifferences(last.Running, m.Running)
		s.records[i] = last
		s.same[i] = sameNode && samePlan && samePods
		if s.same[i] && !m.sharesMaps(&last.Machine) {
			s.records[i] = &record{Machine: *m, podCounts: last.podCounts} // so that the next comparison is fast, and the old maps are freed
		}
	}
	for at, r := range s.last.machines {
		if !found[at] {
			s.markAllChanged(r)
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

// markDifferences marks a need as changed if its pods differ between the two maps. It reports whether the maps are equal.
func (s *Selection) markDifferences(last, next map[string]int32) (same bool) {
	if maputil.Equal(last, next) {
		return true
	}
	for _, pods := range []map[string]int32{last, next} {
		for id := range pods {
			if last[id] != next[id] {
				s.markChanged(id)
			}
		}
	}
	return false
}

func (s *Selection) markAllChanged(r *record) {
	for _, l := range r.podCounts {
		s.needs[l.slot] = needRecord{}
	}
}

func (s *Selection) markChanged(id string) {
	if at, known := s.last.slots[id]; known {
		s.needs[at] = needRecord{}
	}
}

func (s *Selection) isUnchanged(id string) bool {
	at, known := s.last.slots[id]
	return known && s.needs[at].Need != nil
}

// relation is a set or a group. The rules of a need count only the pods of needs that share a relation with it.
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

// markRelated marks a need as changed if it shares a relation with a changed need. It repeats that until it finds no more.
func (s *Selection) markRelated() {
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
				s.needs[at] = needRecord{}
			}
		}
	}
}

func (s *Selection) planned() iter.Seq[*podneeds.Need] {
	return func(yield func(*podneeds.Need) bool) {
		for i := range s.in.Needs {
			if n := &s.in.Needs[i]; !s.isUnchanged(n.ID) && !yield(n) {
				return
			}
		}
	}
}

// Complete reports whether all needs have to be planned.
func (s *Selection) Complete() bool {
	return !slices.ContainsFunc(s.needs, func(n needRecord) bool { return n.Need != nil })
}

// Planned returns the needs that have to be planned.
func (s *Selection) Planned() (needs []podneeds.Need) {
	if s.Complete() {
		return s.in.Needs
	}
	for n := range s.planned() {
		needs = append(needs, *n)
	}
	return needs
}

// Unchanged returns the needs that the plan leaves out.
func (s *Selection) Unchanged() iter.Seq[*podneeds.Need] {
	return func(yield func(*podneeds.Need) bool) {
		for _, n := range s.needs {
			if n.Need != nil && !yield(n.Need) {
				return
			}
		}
	}
}

// Apply adds the pods of the unchanged needs to the machines of a problem that has only the other needs. It returns false if the problem's
// environment differs from the last one. All needs then have to be planned.
func (s *Selection) Apply(p *model.Problem) bool {
	if s.Complete() {
		return true
	}
	current := environmentOf(p, s.in.Daemons)
	if !current.equal(&s.last.environment) {
		return false
	}
	p.HasRules = p.HasRules || slices.ContainsFunc(s.needs, func(n needRecord) bool { return n.hasRules })
	for i := range p.Machines {
		s.addUnchangedPods(&p.Machines[i])
	}
	for _, n := range s.needs {
		if n.Need != nil && len(p.Growth) > 0 {
			p.UnchangedNeeds = append(p.UnchangedNeeds, model.UnchangedNeed{Need: n.Need, Footprint: n.footprint})
		}
	}
	return true
}

func (s *Selection) addUnchangedPods(n *model.NodeSpec) {
	m := n.Machine
	last := s.records[m.Index]
	if last == nil {
		return
	}
	onlyUnchanged := s.same[m.Index]
	for _, l := range last.podCounts {
		if unchanged := &s.needs[l.slot]; unchanged.Need != nil {
			n.AddUnchanged(unchanged.footprint, l.pods)
		} else {
			onlyUnchanged = false
		}
	}
	if onlyUnchanged {
		m.Planned = nil
		m.RunningToPlan = nil
		return
	}
	m.Planned = s.withoutUnchanged(m.Planned)
	m.RunningToPlan = s.withoutUnchanged(m.Running)
}

func (s *Selection) withoutUnchanged(pods map[string]int32) map[string]int32 {
	out := map[string]int32{}
	for id, n := range pods {
		if !s.isUnchanged(id) {
			out[id] = n
		}
	}
	return out
}

// LastTaint returns what the last plan has decided about the machine with an index.
func (s *Selection) LastTaint(machine int) Taint { return s.taints[machine] }
