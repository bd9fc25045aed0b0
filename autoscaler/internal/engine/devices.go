package engine

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/devices"
	"github.com/drover-sh/drover/internal/devices/amounts"
)

const (
	// templateLife is how long a learned template stays after the last node of its type. Drivers and their configuration change.
	templateLife = 7 * 24 * time.Hour
	// maxLearnedTemplates bounds the different templates that a cluster teaches, and maxLearnedTypes the types that have one.
	maxLearnedTemplates, maxLearnedTypes = 64, 1024
)

// learnedDevices is what the Nodes of a device type have shown. Fields with capital letters are stored.
type learnedDevices struct {
	// Template is an ID; empty if no Node had devices.
	Template string `json:"template,omitempty"`
	// TriedAt is when a node had been Ready for driverTime without the devices for which it was launched.
	TriedAt time.Time `json:"triedAt,omitzero"`
	// changedAt is when Template last changed. seenAt is when the type last had a node, or the last restart.
	changedAt, seenAt time.Time
}

// deviceTemplates knows the devices of a cluster's machines and offerings, and what the cluster's allocator says about them.
type deviceTemplates struct {
	*scope
	demand   *demand
	machines *machines
	// learned is by device type, and templates by ID.
	learned   map[string]learnedDevices
	templates map[string]*fleetpb.DeviceTemplate
	// supplies has the last answer for each template of an offering. A manager that has just started has no feed, and sends none.
	supplies map[string]*fleetpb.DeviceSupply
}

// unused reports whether no offering has a template.
func (s *deviceTemplates) unused() bool {
	return len(s.templates) == 0 && !s.stock.index.describesDevices
}

// of returns the template of the offering with this index; nil if its devices are unknown.
func (s *deviceTemplates) of(index int) *fleetpb.DeviceTemplate {
	h := s.stock.deviceHardware()
	return cmp.Or(h.described[index], s.templates[s.learned[h.types[index]].Template])
}

// largest returns the ID of the template with the most devices among offerings; empty if they have none.
func (s *deviceTemplates) largest(indexes ...int) string {
	if s.unused() {
		return ""
	}
	var most *fleetpb.DeviceTemplate
	for _, i := range indexes {
		if t := s.of(i); t.GetDevices() > most.GetDevices() {
			most = t
		}
	}
	return most.GetId()
}

// rows returns the templates of the offerings that the cluster may use.
func (s *deviceTemplates) rows() []*fleetpb.DeviceTemplate {
	if s.unused() {
		return nil
	}
	byID := map[string]*fleetpb.DeviceTemplate{}
	for i := range s.stock.offerings {
		if t := s.of(i); t != nil && mayUse(&s.stock.offerings[i], s.id) {
			byID[t.GetId()] = t
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *fleetpb.DeviceTemplate) int { return cmp.Compare(a.GetId(), b.GetId()) })
}

// update learns from the last roll-up, and forgets what is old.
func (s *deviceTemplates) update(now time.Time) {
	reported := s.demand.last.devices
	if reported != nil && len(reported.byMachine) > 0 {
		s.learn(now, reported)
	}
	s.expire(now)
	last := s.supplies
	if s.supplies = nil; reported == nil {
		return
	}
	for _, t := range s.rows() {
		put(&s.supplies, t.GetId(), cmp.Or(reported.byTemplate[t.GetId()], last[t.GetId()]))
	}
}

// learn takes the template of each device type from its newest machines.
func (s *deviceTemplates) learn(now time.Time, reported *clusterDevices) {
	h, shown := s.stock.deviceHardware(), map[string][]*fleetpb.DeviceTemplate{}
	newestFirst := func(a, b *machine) int { return b.RequestedAt.Compare(a.RequestedAt) }
	for _, m := range slices.SortedStableFunc(slices.Values(s.machines.sorted()), newestFirst) {
		i, offered := s.stock.index.positions[m.Offering]
		t := reported.byMachine[m.ID].GetTemplate()
		if !offered || t == nil || !m.up() || h.described[i] != nil {
			continue
		}
		if len(t.GetPools()) == 0 {
			t = s.templates[t.GetId()]
		}
		if t != nil && len(shown[h.types[i]]) < requiredNodes && !s.lacksListed(m) {
			shown[h.types[i]] = append(shown[h.types[i]], t)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(shown)) {
		s.teach(now, kind, shown[kind])
	}
}

// lacksListed reports whether a Node has fewer devices than the other nodes of its offering are expected to have. It may be broken.
func (s *deviceTemplates) lacksListed(m *machine) bool {
	corrected := s.machines.corrections.byOffering[m.Offering].Allocatable
	for name, listed := range m.Allocatable {
		if has := m.Learned[name]; isDevice(name) && has > 0 && has < cmp.Or(corrected[name], listed) {
			return true
		}
	}
	return false
}

// teach updates the template of a type. Fewer devices than before count only if requiredNodes have them, as one node may be broken, or
// wait for a driver.
func (s *deviceTemplates) teach(now time.Time, kind string, newest []*fleetpb.DeviceTemplate) {
	entry, known := s.learned[kind]
	t := slices.MaxFunc(newest, func(a, b *fleetpb.DeviceTemplate) int { return cmp.Compare(a.GetDevices(), b.GetDevices()) })
	doubtful := t.GetDevices() < s.templates[entry.Template].GetDevices() && len(newest) < requiredNodes
	full := s.templates[t.GetId()] == nil && len(s.templates) >= maxLearnedTemplates || !known && len(s.learned) >= maxLearnedTypes
	if t.GetId() != entry.Template && !doubtful && !full {
		entry, known = learnedDevices{Template: t.GetId(), changedAt: now}, true
		put(&s.templates, t.GetId(), t)
		s.changed()
	}
	if known {
		entry.seenAt = now
		put(&s.learned, kind, entry)
	}
}

// expire removes the types without a node for templateLife, and the templates that no type has.
func (s *deviceTemplates) expire(now time.Time) {
	used := map[string]bool{}
	for kind, entry := range s.learned {
		if now.Sub(entry.seenAt) < templateLife {
			used[entry.Template] = true
			continue
		}
		delete(s.learned, kind)
		s.changed()
	}
	maps.DeleteFunc(s.templates, func(id string, _ *fleetpb.DeviceTemplate) bool { return !used[id] })
}

// offered returns the answer for an offering; nil if there is none.
func (s *deviceTemplates) offered(name string) *fleetpb.DeviceSupply {
	i, found := s.stock.index.positions[name]
	if !found || len(s.supplies) == 0 {
		return nil
	}
	return s.supplies[s.of(i).GetId()]
}

// supplyOf returns the answer for a machine. Its drivers start one after the other, so a new one counts with the devices of its offering.
func (s *deviceTemplates) supplyOf(now time.Time, m *machine) *fleetpb.DeviceSupply {
	reported := s.demand.last.devices
	if reported == nil {
		return nil
	}
	own, expected := reported.byMachine[m.ID], s.offered(m.Offering)
	if own == expected || reported.undescribed.Has(m.ID) {
		return expected
	}
	if expected != nil && (!m.up() || s.before(now, m.readyAt.Add(s.policy.SettleTime))) {
		return expected
	}
	return own
}

// describe replaces the claims in the planner's input by amounts.
func (s *deviceTemplates) describe(now time.Time, in *plan.Cluster) {
	// Claims wait for the cluster's answer to a new template. It comes with the next roll-up.
	unanswered := sync.OnceValue(func() *fleetpb.DeviceSupply { return amounts.None(in.Needs) })
	amounts.Apply(in, s.stock.remaining(), amounts.Supplies{
		Offering: func(name string) *fleetpb.DeviceSupply {
			if len(s.supplies) > 0 && s.offered(name) == nil && s.of(s.stock.index.positions[name]) != nil {
				return unanswered()
			}
			return s.offered(name)
		},
		Machine: func(id string) *fleetpb.DeviceSupply { return s.supplyOf(now, s.machines.byID[id]) },
	})
}

// explain rewrites the reasons that name these amounts.
func (s *deviceTemplates) explain(verdicts []plan.Verdict) {
	for i := range verdicts {
		v := &verdicts[i]
		if n := s.demand.needs[v.NeedID]; n != nil && v.Reason != "" {
			v.Reason = amounts.Explain(v.Reason, &n.Profile, s.demand.last.Message.GetDevices().GetSupplies())
		}
	}
}

// boundNeeds returns the needs for the lower bound of the price. It adds up what offerings list, so it leaves out the devices of
// pods that may share one.
func (s *deviceTemplates) boundNeeds() []capacity.Need {
	if s.demand.last.devices == nil {
		return s.demand.last.Needs
	}
	needs := slices.Clone(s.demand.last.Needs)
	for i := range needs {
		p := &needs[i].Profile
		p.Resources = p.Resources.Clone()
		maps.DeleteFunc(p.Resources, func(name corev1.ResourceName, _ int64) bool {
			_, ofClass := s.demand.last.devices.classes[name]
			return ofClass && (p.Devices != nil && p.Devices.Selective || s.exceedsListed(name))
		})
	}
	return needs
}

// exceedsListed reports whether a node serves more claims for a class than its offering lists devices.
func (s *deviceTemplates) exceedsListed(name corev1.ResourceName) bool {
	return len(s.supplies) > 0 && slices.ContainsFunc(s.stock.offerings, func(o provider.Offering) bool {
		return s.offered(o.Name).GetAmounts()[string(name)] > o.Allocatable[name]
	})
}

// record returns copies of what is stored.
func (s *deviceTemplates) record() (learned map[string]learnedDevices, templates []*devices.Template) {
	for kind, entry := range s.learned {
		put(&learned, kind, learnedDevices{Template: entry.Template, TriedAt: entry.TriedAt})
	}
	for _, id := range slices.Sorted(maps.Keys(s.templates)) {
		templates = append(templates, &devices.Template{ID: id, Packed: s.templates[id].GetPools(), Devices: s.templates[id].GetDevices()})
	}
	return learned, templates
}

func (s *deviceTemplates) restore(now time.Time, learned map[string]learnedDevices, templates []*devices.Template) {
	s.learned, s.templates = nil, nil
	for kind, entry := range learned {
		put(&s.learned, kind, learnedDevices{Template: entry.Template, TriedAt: notAfter(now, entry.TriedAt), seenAt: now})
	}
	for _, t := range templates {
		put(&s.templates, t.ID, templateRow(t))
	}
}
