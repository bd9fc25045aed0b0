package nodetemplate

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	// driverTime is how long a Ready node is kept for the devices that it was launched to show.
	driverTime = 15 * time.Minute
	// otherDriverTime replaces it when the node has shown some of these devices.
	otherDriverTime = 2 * time.Minute
	// learningPause is how long after that no node with the same model of devices is launched to learn them.
	learningPause = 24 * time.Hour
	// unknownPrefix and the ID of a need are the resource that the headroom for it requests.
	unknownPrefix = "~unknown/"
	// maxLearning bounds the needs for which devices are learned at a time.
	maxLearning = 32
	// smallShare: if pods use at most this share of a node's devices, the types below this share of its price are learned.
	smallShare = 0.5
)

// DeviceLearner gets one node of an offering with unknown devices, for claims that no known offering serves, or only a large one. It asks the planner for headroom that
// only such a node has, so stock, limits and prices apply as to any launch.
type DeviceLearner struct {
	*scope.Scope
	demand    *rollups.Demand
	machines  *machine.Index
	templates *DeviceTemplates
	// short has the needs with claims that were short in the last plan, and how many offerings served each.
	short map[string]int
	// asked are the needs with headroom in the plan in progress.
	asked sets.Set[string]
}

// NewDeviceLearner returns the part that gets nodes for the templates to learn from.
func NewDeviceLearner(t *DeviceTemplates) *DeviceLearner {
	return &DeviceLearner{Scope: t.Scope, demand: t.demand, machines: t.machines, templates: t}
}

// learnedFor returns the need for which headroom learns devices; empty for other IDs.
func learnedFor(id string) string {
	if need, learns := strings.CutPrefix(id, devices.LearnPrefix); learns {
		return need
	}
	return ""
}

// Learns reports whether the last plan keeps a machine to learn its devices.
func Learns(m *machine.Machine) bool {
	for id := range m.Assignment.Pods {
		if learnedFor(id) != "" {
			return true
		}
	}
	return false
}

// Describe adds the headroom to the planner's input.
func (s *DeviceLearner) Describe(now time.Time, in *plan.Cluster) {
	s.asked = nil
	if s.demand.Last.Devices == nil || len(in.Needs) == 0 {
		return
	}
	// If a further offering serves a need, this plan shows whether it is still short.
	maps.DeleteFunc(s.short, func(id string, served int) bool {
		return s.demand.Needs[id] == nil || s.serving(s.demand.Needs[id]) > served
	})
	prices := s.pricesWorthPaying(now)
	for id := range s.short {
		maputil.Put(&prices, id, math.Inf(1))
	}
	if len(prices) == 0 {
		return
	}
	s.giveUp(now)
	in.Needs = slices.Clip(in.Needs)
	in.Allocatable = maps.Clone(in.Allocatable)
	for _, id := range slices.Sorted(maps.Keys(prices)) {
		n := s.demand.Needs[id]
		candidates := s.candidates(now, n)
		maps.DeleteFunc(candidates, func(name string, _ sets.Empty) bool { return s.Offering(name).Cost >= prices[id] })
		if len(candidates) > 0 && len(s.asked) < maxLearning {
			s.ask(in, n, candidates)
		}
	}
}

// serving counts the offerings that are known to serve the claims of a need.
func (s *DeviceLearner) serving(n *podneeds.Need) (count int) {
	for i := range s.Stock.Offerings {
		if s.templates.offered(s.Stock.Offerings[i].Name).GetAmounts()[n.Profile.Devices.ID] > 0 {
			count++
		}
	}
	return count
}

// pricesWorthPaying returns, by need, the price below which an unknown type is worth a launch although the need has nodes. These are
// nodes that have long had few pods with devices, so that a smaller type might replace them.
func (s *DeviceLearner) pricesWorthPaying(now time.Time) (prices map[string]float64) {
	for _, m := range s.machines.Sorted() {
		amounts := s.demand.Last.Devices.ByMachine[m.ID].GetAmounts()
		if len(amounts) == 0 || m.State != machine.Active {
			continue
		}
		var needs []string
		var used float64
		for _, id := range slices.Sorted(maps.Keys(m.Assignment.Pods)) {
			if n := s.demand.Needs[id]; n != nil && n.Profile.Devices != nil && amounts[n.Profile.Devices.ID] > 0 {
				needs = append(needs, id)
				used += float64(m.Assignment.Pods[id]) / float64(amounts[n.Profile.Devices.ID])
			}
		}
		if len(needs) == 0 || used > smallShare || s.RequeueIfBefore(now, m.Since.Add(driverTime)) {
			continue
		}
		for _, id := range needs {
			maputil.Put(&prices, id, max(prices[id], m.Cost*smallShare))
		}
	}
	return prices
}

// ask adds the headroom for a need, and gives the candidates and their machines a resource for it.
func (s *DeviceLearner) ask(in *plan.Cluster, n *podneeds.Need, candidates sets.Set[string]) {
	p := &n.Profile
	resource := capacity.Resources{corev1.ResourceName(unknownPrefix + n.ID): 1}
	plain := slices.DeleteFunc(slices.Clone(p.Requirements), func(r capacity.Requirement) bool { return r.Operator == capacity.OperatorSame })
	in.Needs = append(in.Needs, podneeds.Need{ID: devices.LearnPrefix + n.ID, Count: 1, Headroom: 1, Profile: podneeds.Profile{
		Requirements: plain, Alternatives: p.Alternatives, Tolerations: p.Tolerations, Exclusions: p.Exclusions, Priority: p.Priority, Resources: resource}})
	for name := range candidates {
		size := in.Allocatable[name]
		if size == nil {
			size = s.Offering(name).Allocatable
		}
		maputil.Put(&in.Allocatable, name, size.Add(resource))
	}
	for i := range in.Machines {
		if m := &in.Machines[i]; candidates.Has(m.Offering) && len(m.Allocatable) > 0 && s.mayShowMore(m, p.Devices) {
			m.Allocatable = m.Allocatable.Add(resource)
		}
	}
	maputil.Put(&s.asked, n.ID, sets.Empty{})
}

// deviceEstimate is what is known about the devices of an offering for some claims.
type deviceEstimate int

const (
	// decided: there is nothing to learn from a node of this offering.
	decided deviceEstimate = iota
	// refuted is decided, also for the other offerings with its model.
	refuted
	unknown
)

// candidates returns the offerings that may have devices for a need, and of which it is not known yet whether they do.
func (s *DeviceLearner) candidates(now time.Time, n *podneeds.Need) sets.Set[string] {
	if slices.Contains(s.templates.taintedClaims(), n.Profile.Devices.ID) {
		return nil
	}
	models := s.Stock.DeviceHardware().Models
	rest := n.Profile
	rest.Resources = rest.Resources.Sub(rest.Devices.Counts)
	open := map[string]string{} // open has the model of each offering
	refutedModels := sets.New[string]()
	for i := range s.Stock.Offerings {
		o := &s.Stock.Offerings[i]
		switch estimate := s.estimateFor(now, i, n.Profile.Devices); {
		case estimate == refuted:
			refutedModels.Insert(models[i])
		case estimate == unknown && inventory.MayTake(o, &rest):
			open[o.Name] = models[i]
		}
	}
	maps.DeleteFunc(open, func(_, model string) bool { return refutedModels.Has(model) })
	return sets.KeySet(open)
}

func (s *DeviceLearner) estimateFor(now time.Time, index int, claims *podneeds.DeviceClaims) deviceEstimate {
	o := &s.Stock.Offerings[index]
	h := s.Stock.DeviceHardware()
	if h.Described[index] != nil || !inventory.MayUse(o, s.ID) || devices.Guess(claims.Counts, o.Allocatable, s.demand.Last.Devices.Classes) == 0 {
		return decided
	}
	entry := s.templates.learned[h.Types[index]]
	supply := s.templates.offered(o.Name)
	amount, answered := supply.GetAmounts()[claims.ID]
	counted := !answered && !claims.Selective && claims.Counts.Fits(o.Allocatable)
	switch {
	case amount > 0 || counted: // the planner can use it
		return decided
	case answered && s.RequeueIfBefore(now, entry.changedAt.Add(s.Policy.SettleTime)): // the driver may publish more
		return unknown
	case answered && hasTooFew(supply, claims):
		return decided
	case answered, s.RequeueIfBefore(now, entry.TriedAt.Add(learningPause)):
		return refuted
	}
	return unknown
}

// mayShowMore reports whether a machine can still show something about claims. It cannot if its own devices have an answer, and the
// template of its type is only provisional.
func (s *DeviceLearner) mayShowMore(m *plan.Machine, claims *podneeds.DeviceClaims) bool {
	if s.templates.offered(m.Offering) == nil { // it has not taught its devices yet
		return true
	}
	_, own := s.demand.Last.Devices.ByMachine[m.ID].GetAmounts()[claims.ID]
	_, ofType := s.templates.offered(m.Offering).GetAmounts()[claims.ID]
	return !own || ofType
}

// hasTooFew reports whether a node has devices of one of the claims' classes, but fewer than they count. A larger node may serve them.
func hasTooFew(supply *fleetpb.DeviceSupply, claims *podneeds.DeviceClaims) bool {
	for name, count := range claims.Counts {
		if has := supply.GetAmounts()[string(name)]; has > 0 && has < count {
			return true
		}
	}
	return false
}

// giveUp records the types whose machines have not shown devices for their needs in time.
func (s *DeviceLearner) giveUp(now time.Time) {
	for _, m := range s.machines.Sorted() {
		i, offered := s.Stock.Index.Positions[m.Offering]
		if !offered || m.State != machine.Active {
			continue
		}
		kind := s.Stock.DeviceHardware().Types[i]
		entry := s.templates.learned[kind]
		if wait := s.driverWait(m); wait == 0 || s.RequeueIfBefore(now, timeutil.Latest(m.Since, entry.changedAt).Add(wait)) {
			continue
		}
		entry.TriedAt = now
		entry.SeenAt = now
		entry.Offering = m.Offering
		entry.Version = m.Template
		maputil.Put(&s.templates.learned, kind, entry)
		s.ScheduleSave()
		s.Remark(m, "its Node has no devices of the classes that it was launched for")
	}
}

// driverWait returns how long a machine waits for drivers; 0 unless it learns devices for claims that have no answer yet.
func (s *DeviceLearner) driverWait(m *machine.Machine) (wait time.Duration) {
	amounts := s.templates.offered(m.Offering).GetAmounts()
	for id := range m.Assignment.Pods {
		n := s.demand.Needs[learnedFor(id)]
		if n == nil || n.Profile.Devices == nil {
			continue
		}
		if _, answered := amounts[n.Profile.Devices.ID]; answered {
			continue
		}
		own := driverTime
		for name := range n.Profile.Devices.Counts {
			if amounts[string(name)] > 0 {
				own = otherDriverTime
			}
		}
		wait = max(wait, own)
	}
	return wait
}
