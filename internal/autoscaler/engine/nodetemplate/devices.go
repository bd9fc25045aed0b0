package nodetemplate

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/plan/amounts"
)

// DeviceTemplates knows the devices of a cluster's machines and offerings, and what the cluster's allocator says about them.
type DeviceTemplates struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *machine.Index
	// learned is by device type, and templates by ID.
	learned   map[string]learnedDevices
	templates map[string]*fleetpb.DeviceTemplate
	// supplies has the last answer for each template of an offering. A manager that has just started has no feed, and sends none.
	supplies map[string]*fleetpb.DeviceSupply
	// provisional has, by type, the answers without their refusals, for templates from a single node that may be broken.
	provisional map[string]*fleetpb.DeviceSupply
	// corrected has, by type, the answers that replace those for a wrong description.
	corrected map[string]*fleetpb.DeviceSupply
	// neverUntainted has the machines that were launched, and have not yet shown their devices without the taints of rules. It is not stored.
	neverUntainted sets.Set[string]
	// ofNewNodes has the results of ofNewNode. Nodes with the same pointer are one kind in a plan.
	ofNewNodes map[*fleetpb.DeviceSupply]*fleetpb.DeviceSupply
}

// NewDeviceTemplates returns the state of a cluster that has learned no devices.
func NewDeviceTemplates(s *scope.Scope, d *rollups.Demand, machines *machine.Index) *DeviceTemplates {
	return &DeviceTemplates{Scope: s, demand: d, machines: machines}
}

// unused reports whether no offering has a template.
func (s *DeviceTemplates) unused() bool {
	return len(s.templates) == 0 && !s.Stock.Index.DescribesDevices
}

// of returns the template of the offering with this index; nil if its devices are unknown.
func (s *DeviceTemplates) of(index int) *fleetpb.DeviceTemplate {
	h := s.Stock.DeviceHardware()
	return cmp.Or(h.Described[index], s.templates[s.learned[h.Types[index]].Template])
}

// Largest returns the ID of the template with the most devices among offerings; empty if they have none. The cluster
// refuses pods by it, so it is no provisional one.
func (s *DeviceTemplates) Largest(indexes ...int) string {
	if s.unused() {
		return ""
	}
	var most *fleetpb.DeviceTemplate
	for _, i := range indexes {
		if t := s.of(i); t.GetDevices() > most.GetDevices() && s.provisional[s.Stock.DeviceHardware().Types[i]] == nil {
			most = t
		}
	}
	return most.GetId()
}

// Rows returns the templates of the offerings that the cluster may use.
func (s *DeviceTemplates) Rows() []*fleetpb.DeviceTemplate {
	if s.unused() {
		return nil
	}
	byID := map[string]*fleetpb.DeviceTemplate{}
	for i := range s.Stock.Offerings {
		if t := s.of(i); t != nil && inventory.MayUse(&s.Stock.Offerings[i], s.ID) {
			byID[t.GetId()] = t
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *fleetpb.DeviceTemplate) int { return cmp.Compare(a.GetId(), b.GetId()) })
}

// Update learns from the last roll-up, and forgets what is old.
func (s *DeviceTemplates) Update(now time.Time) {
	reported := s.demand.Last.Devices
	ofDescribed, ofOthers := s.observedTemplates(now)
	for _, kind := range slices.Sorted(maps.Keys(ofOthers)) {
		s.teach(now, kind, ofOthers[kind])
	}
	last := s.supplies
	s.supplies = nil
	if reported != nil {
		for _, t := range s.Rows() {
			maputil.Put(&s.supplies, t.GetId(), cmp.Or(reported.ByTemplate[t.GetId()], last[t.GetId()]))
		}
	}
	s.review(now)
	s.correct(ofDescribed)
	s.followTaints()
}

// offered returns the answer for a new node of an offering, without DeviceTaintRules; nil if there is none.
func (s *DeviceTemplates) offered(name string) *fleetpb.DeviceSupply {
	i, found := s.Stock.Index.Positions[name]
	if !found || len(s.supplies) == 0 {
		return nil
	}
	kind := s.Stock.DeviceHardware().Types[i]
	return cmp.Or(s.corrected[kind], s.provisional[kind], s.supplies[s.of(i).GetId()])
}

// supply returns the answer that plans count on for a machine.
//
// A node that may be broken, or whose drivers may still start, does not make a plan refuse a claim:
//
//   - If nodes contradict a description, their amounts count, but not their refusals (corrected).
//   - The same holds for a template from a single node with fewer devices than its offering lists (provisional).
//   - While pods wait for a machine, it also counts with what its offering promises. If they then stay pending, the planner records a
//     scheduling back-off. Otherwise it would launch one such machine after the other.
//   - So does a machine that has had taints from its start, as the next one may get them, too. A later taint counts at once.
func (s *DeviceTemplates) supply(m *machine.Machine) *fleetpb.DeviceSupply {
	reported := s.demand.Last.Devices
	if reported == nil {
		return nil
	}
	expected := s.ofNewNode(m.Offering)
	own := reported.ByMachine[m.ID]
	tainted := reported.Tainted[m.ID]
	switch {
	case tainted != nil && s.neverUntainted.Has(m.ID):
		return amounts.Most(tainted, expected)
	case tainted != nil:
		return tainted
	case own == expected, reported.Undescribed.Has(m.ID):
		return s.offered(m.Offering)
	case own == nil && s.unreported(m):
		return amounts.Most(nil, expected)
	case !m.Up(), len(m.Trial) > 0, s.demand.NeedOf(m.Assignment.Pods, func(n *podneeds.Need) bool { return n.Pending > 0 }) != nil:
		return amounts.Most(own, expected)
	}
	return own
}

// unreported reports whether the last roll-up may be older than the report that the machine is Ready, which the manager sends first.
func (s *DeviceTemplates) unreported(m *machine.Machine) bool {
	return s.Contact.HeardAt.Before(m.ReadyAt.Add(machine.ReportPeriod))
}

// Describe replaces the claims in the planner's input by amounts.
func (s *DeviceTemplates) Describe(in *plan.Cluster) {
	// Claims wait for the cluster's answer to a new template. It comes with the next roll-up.
	unanswered := sync.OnceValue(func() *fleetpb.DeviceSupply { return amounts.None(in.Needs) })
	amounts.Apply(in, s.Stock.Remaining(), amounts.Supplies{
		Offering: func(name string) *fleetpb.DeviceSupply {
			if len(s.supplies) > 0 && s.offered(name) == nil && s.of(s.Stock.Index.Positions[name]) != nil {
				return unanswered()
			}
			return s.ofNewNode(name)
		},
		Machine: func(id string) *fleetpb.DeviceSupply { return s.supply(s.machines.ByID[id]) },
	})
}

// Explain rewrites the reasons that name these amounts.
func (s *DeviceTemplates) Explain(verdicts []plan.Verdict) {
	for i := range verdicts {
		v := &verdicts[i]
		n := s.demand.Needs[v.NeedID]
		if n == nil || v.Reason == "" {
			continue
		}
		p := &n.Profile
		plain := amounts.Explain(v.Reason, p, s.demand.Last.Message.GetDevices().GetSupplies())
		if taints := amounts.ExplainTaints(p, s.demand.Last.Message.GetDevices()); taints != "" && v.Short > 0 {
			v.Reason = plain + taints
			continue
		}
		if plain == v.Reason {
			continue
		}
		untolerated := func(o *provider.Offering) (string, *corev1.Taint) {
			return o.Name, podneeds.FirstUntolerated(p.Tolerations, o.Taints)
		}
		v.Reason = plain + devices.TaintedMatch("the pods do", s.Stock.Offerings, untolerated, func(o *provider.Offering) bool {
			return p.Devices != nil && inventory.MayUse(o, s.ID) && s.offered(o.Name).GetAmounts()[p.Devices.ID] > 0
		})
	}
}

// BoundNeeds returns the needs for the lower bound of the price. It adds up what offerings list, so it leaves out the devices of
// pods that may share one.
func (s *DeviceTemplates) BoundNeeds() []podneeds.Need {
	if s.demand.Last.Devices == nil {
		return s.demand.Last.Needs
	}
	needs := slices.Clone(s.demand.Last.Needs)
	for i := range needs {
		p := &needs[i].Profile
		p.Resources = p.Resources.Clone()
		maps.DeleteFunc(p.Resources, func(name corev1.ResourceName, _ int64) bool {
			_, ofClass := s.demand.Last.Devices.Classes[name]
			return ofClass && ((p.Devices != nil && p.Devices.Selective) || s.exceedsListed(name))
		})
	}
	return needs
}

// exceedsListed reports whether a node serves more claims for a class than its offering lists devices.
func (s *DeviceTemplates) exceedsListed(name corev1.ResourceName) bool {
	return len(s.supplies) > 0 && slices.ContainsFunc(s.Stock.Offerings, func(o provider.Offering) bool {
		return s.offered(o.Name).GetAmounts()[string(name)] > o.Allocatable[name]
	})
}
