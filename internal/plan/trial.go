package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// kube-scheduler cannot be asked which nodes would do. Trying one pool after the other would break the guarantee of docs/scheduling.md. A trial
// preempts no machine of another cluster, unless such pods already run in its pool and none has failed. A trial may wait for kube-scheduler's
// periodic retry, up to five minutes, if the rejecting plugin calls a new node useless. If an older node seemed to have room first, the guarantee
// needs a launch time of one and a half times policy.settleTime.

// A search for a pool goes in rounds. The pending pods get places on new nodes of the least doubtful pool, as usual. Beside these,
// nodes without planned pods are launched in pools with other traits. The scheduler uses whichever it accepts, and the rest is
// reclaimed. All these nodes are trials. The first round has room for all pods in each pool, as far as the budget
// allows, and later rounds have one node.

const (
	// maxTrialPools bounds the pools of a round for pods that have to be in the same domains.
	maxTrialPools = 8
	// maxSpareTrials bounds the trials without planned pods in a cluster.
	maxSpareTrials = 64
	// spareTrialCores is the fixed part of their budget. It is a number of the cheapest cores, as prices have no fixed unit.
	spareTrialCores = 1024
)

// markTrials marks the added nodes for pods with a search. If nothing is left to try for some pods, it reports the setback for a pause.
func (p *planner) markTrials() {
	for _, d := range p.Demands {
		s := &p.TallyOf(d).Setbacks
		if s.Paused > 0 && p.Missing(d) > 0 {
			p.reasons[d.Index].why = whyPaused(s, d)
		}
		if s.Need == nil || d.Pending == 0 {
			continue
		}
		for _, h := range p.AddedHosts() {
			if h.PodsOf(d) > 0 && !h.Claimed() {
				model.Assign(p.Placement, &h.Trial, append(h.Trial, d))
			}
		}
		if p.Missing(d) == 0 || slices.ContainsFunc(p.Hosts, func(h *model.Host) bool { return h.Awaits(d) }) {
			continue
		}
		for _, b := range s.Pools {
			if b.Closed {
				p.reasons[d.Index].why = whyPaused(s, d)
				if !s.Need.Closed {
					p.plan.Setbacks = append(p.plan.Setbacks, p.addSetback(d, Setback{Need: d.ID, Closed: true}))
				}
				break
			}
		}
	}
}

// round is the part of a round for pods of a demand that have to be in the same domains.
type round struct {
	*model.Placement
	demand *model.Demand
	within model.Where
	// hosts are the added nodes with the pods.
	hosts []*model.Host
	pods  int32
	// spare has the room that is left on the trials without planned pods, if the scheduler accepts them. All rounds share it.
	spare map[*model.Host]model.Vector
}

// addSpareTrials adds the trials without planned pods. They get the stock and the limits that all other nodes have left.
func (p *planner) addSpareTrials() {
	var rounds []*round
	left := p.spareTrialBudget()
	spare := map[*model.Host]model.Vector{}
	for _, h := range p.Hosts {
		for _, d := range h.Trial {
			if s := &p.TallyOf(d).Setbacks; !h.Added() || d.Unit.Gang() || len(s.Pools) == 0 || s.Paused >= d.Pending || s.Doubt(h.Pool) == model.DoubtNone {
				continue
			}
			w := pinned(d, h)
			i := slices.IndexFunc(rounds, func(r *round) bool { return r.demand == d && slices.Equal(r.within.Labels, w.Labels) })
			if i < 0 {
				i = len(rounds)
				rounds = append(rounds, &round{Placement: p.Placement, demand: d, within: w, spare: spare})
			}
			r := rounds[i]
			r.hosts = append(r.hosts, h)
			r.pods += h.PodsOf(d)
		}
	}
	for i, r := range rounds {
		r.extend(mathutil.CeilDiv(max(left.nodes, 0), int32(len(rounds)-i)), &left)
	}
}

// trialBudget is what is left for trials without planned pods.
type trialBudget struct {
	nodes int32
	cost  float64
}

// spareTrialBudget returns what the existing trials leave of the cluster's budget. That budget does not grow with the number of pending pods. It
// pays for spareTrialCores, and for one node in each pool of a round at the price of the dearest trial with planned pods.
func (p *planner) spareTrialBudget() trialBudget {
	left := trialBudget{nodes: maxSpareTrials, cost: spareTrialCores * p.CorePrice}
	dearest := 0.0
	for _, h := range p.Hosts {
		switch {
		case len(h.Trial) == 0:
		case h.Pods > 0:
			dearest = max(dearest, h.Cost)
		default:
			left.nodes--
			left.cost -= h.Cost
		}
	}
	left.cost += maxTrialPools * dearest
	return left
}

// pinned returns the domains of h that the known rules for d may depend on.
func pinned(d *model.Demand, h *model.Host) (w model.Where) {
	for _, key := range d.DomainKeys {
		if !slices.Contains(d.Soft, key) || slices.ContainsFunc(d.Spreads, func(s *model.Spread) bool { return s.Key == key }) {
			w = w.With(key, h.Shape.Labels[key])
		}
	}
	return w
}

// candidate is a pool for a trial, with the number of its nodes that have room for all pods of the round.
type candidate struct {
	*model.Pool
	traits []model.Label
	nodes  int32
	// shared is a trial of an earlier round that also has that room; nil if there is none.
	shared *model.Host
}

// extend adds up to most nodes in pools with the traits that the round lacks, and pays for them from the budget. Traits that many pools have come
// first, such as a zone or a capacity type, and so do pools in which few and cheap nodes have room for the pods.
func (r *round) extend(most int32, left *trialBudget) {
	candidates, lacking := r.candidates()
	s := &r.TallyOf(r.demand).Setbacks
	for range maxTrialPools - 1 {
		best := candidate{}
		gain := 0.0
		for _, c := range candidates {
			sum := 0
			for _, trait := range c.traits {
				sum += lacking[trait]
			}
			g := float64(sum) / (float64(c.nodes)*float64(c.nodes)*c.Cost + mathutil.Tiny)
			better := best.Pool == nil || cmp.Or(podneeds.CompareBools(s.Dear(best.Pool), s.Dear(c.Pool)),
				podneeds.CompareBools(c.shared != nil, best.shared != nil), cmp.Compare(g, gain)) > 0
			affordable := most > 0 && c.Cost <= left.cost
			if sum > 0 && better && (c.shared != nil || (affordable && r.Launchable(c.Pool) > 0)) {
				best = c
				gain = g
			}
		}
		if best.Pool == nil {
			break
		}
		for _, trait := range best.traits {
			delete(lacking, trait)
		}
		if best.shared != nil {
			r.try(best.shared)
			continue
		}
		n := min(best.nodes, r.Launchable(best.Pool))
		// Half of the budget stays for the other pools.
		if !s.First || n > most || float64(n)*best.Cost > left.cost/2 {
			n = 1
		}
		for range n {
			h := r.Add(best.Pool)
			r.spare[h] = slices.Clone(h.Free)
			r.try(h)
		}
		most -= n
		left.nodes -= n
		left.cost -= float64(n) * best.Cost
	}
}

// try makes a host a trial of the round.
func (r *round) try(h *model.Host) {
	model.Assign(r.Placement, &h.Trial, append(h.Trial, r.demand))
	model.Take(r.spare[h], r.demand, r.pods)
}

// sharedTrials returns a trial of each pool that has room for all pods of the round. Pods with rules may keep others off their node, so they
// share none.
func (r *round) sharedTrials() map[*model.Pool]*model.Host {
	shared := map[*model.Pool]*model.Host{}
	for _, h := range r.AddedHosts() {
		free, isSpare := r.spare[h]
		if isSpare && !r.demand.Ruled() && !h.Trial[0].Ruled() && !slices.Contains(h.Trial, r.demand) && model.FitCount(free, r.demand) >= r.pods {
			shared[h.Pool] = h
		}
	}
	return shared
}

// candidates returns the pools that were not tried yet, and how many of them have each trait that the round lacks.
func (r *round) candidates() (candidates []candidate, lacking map[model.Label]int) {
	d := r.demand
	s := &r.TallyOf(r.demand).Setbacks
	lacking = map[model.Label]int{}
	shared := r.sharedTrials()
	for pl := range r.LaunchablePools(model.Load{Demand: d}) {
		per := r.RoomOnNew(pl.Shape, d, model.ForEmptyNode)
		if b := s.Pools[pl.PoolName]; b != nil {
			per = min(per, b.Pods)
		}
		if per <= 0 || pl.Occupied != nil || !r.within.Allows(pl.Shape) {
			continue
		}
		c := candidate{Pool: pl, traits: pl.Traits(), nodes: mathutil.CeilDiv(r.pods, per), shared: shared[pl]}
		if d.HostSpread != nil {
			c.nodes = max(c.nodes, int32(len(r.hosts)))
		}
		candidates = append(candidates, c)
		for _, trait := range c.traits {
			// In the first round, a trait of a failed pool is not worth room for all pods. Later it may help together with others.
			if !s.First || !s.Suspect[trait] {
				lacking[trait]++
			}
		}
	}
	// A trait counts as tried only if it has room for all pods.
	for _, trait := range r.hosts[0].Pool.Traits() {
		if !slices.ContainsFunc(r.hosts, func(h *model.Host) bool { return !slices.Contains(h.Pool.Traits(), trait) }) {
			delete(lacking, trait)
		}
	}
	return candidates, lacking
}

// whyPaused returns the reason for a verdict while the search pauses.
func whyPaused(s *model.Setbacks, d *model.Demand) string {
	var tried []string
	for _, at := range slices.SortedFunc(maps.Keys(s.Pools), model.PoolName.Compare) {
		if s.Failed(at) {
			tried = append(tried, at.OfferingName+" in "+at.Domain)
		}
	}
	return fmt.Sprintf("%d pod(s) stay pending although there was room for them on %s", d.Pending, cmp.Or(firstFew(tried, " "), "new nodes"))
}
