package engine

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity/plan"
)

// stockArbiter names the clusters that wait for free machines. Without it, the cluster that is planned first would get all of them: one with
// few needs, or one of the replica that has freed them. Its pools are sources.
type stockArbiter struct {
	fleet        *scope.Shared
	ownClusters  map[string]*cluster
	peerClusters map[string]*peerCluster
	// contended are the pools with free machines for which clusters wait.
	contended map[inventory.Pool]contendedStock
}

// contendedStock is the number of free machines of a pool, and until when the shares of waiting clusters are kept for them.
type contendedStock struct {
	free  int32
	until time.Time
}

// shareHoldTime is how long a cluster has to use its share of machines that have become free. It is enough for two exchanges between replicas
// and a large plan. After it others get the machines, as a want is only an estimate.
const shareHoldTime = 15 * time.Second

// rivals returns the clusters whose shares of the free machines a plan has to leave. Their pools have the names that they have in offered.
func (s *stockArbiter) rivals(now time.Time, offered *inventory.Stock) (out []plan.Rival) {
	last := s.contended
	s.contended = map[inventory.Pool]contendedStock{}
	for _, r := range s.waitingRivals() {
		at := inventory.Pool{Offering: r.Offering, Domain: r.Domain}
		p := contendedStock{free: s.fleet.StockOf(r.ID).Free(at), until: last[at].until}
		if p.free > last[at].free {
			p.until = now.Add(shareHoldTime)
		}
		s.contended[at] = p
		r.Collects = r.AtOnce > 1 && r.Has+r.AtOnce <= min(r.Guaranteed, s.fleet.StockOf(r.ID).Total(at))
		if r.Collects {
			r.Machines = min(r.Machines, r.Guaranteed-r.Has)
		}
		if r.Collects || (r.AtOnce <= p.free && now.Before(p.until)) {
			own := offered.PoolOf(at)
			r.Offering = own.Offering
			r.Domain = own.Domain
			out = append(out, r)
		}
	}
	return out
}

// owedToOthers returns the free machines that no dispatcher may reserve for a cluster: those that other clusters wait for and are guaranteed, or
// have preempted.
func (s *stockArbiter) owedToOthers(cluster string) map[inventory.Pool]int32 {
	type key struct {
		cluster string
		at      inventory.Pool
	}
	each := map[key]int32{}
	out := map[inventory.Pool]int32{}
	for _, r := range s.waitingRivals() {
		k := key{cluster: r.ID, at: inventory.Pool{Offering: r.Offering, Domain: r.Domain}}
		if r.Has+r.AtOnce <= min(r.Guaranteed, s.fleet.StockOf(r.ID).Total(k.at)) {
			each[k] = max(each[k], min(r.Machines, r.Guaranteed-r.Has))
		}
		if c := s.ownClusters[r.ID]; c != nil { // the claims of other replicas are subtracted from the stock already
			each[k] = max(each[k], machinesIn(c.claims.remote, k.at))
		}
	}
	for k, n := range each {
		if k.cluster != cluster {
			out[k.at] += n
		}
	}
	return out
}

// othersWant reports whether another cluster than this one waits for machines of a pool.
func (s *stockArbiter) othersWant(cluster string, at inventory.Pool) bool {
	at = s.fleet.Stock.Source(at)
	inPool := func(w plan.Want) bool { return inventory.Pool{Offering: w.Offering, Domain: w.Domain} == at }
	for id := range s.fleet.PlanQueue.Short {
		if c := s.ownClusters[id]; c != nil && id != cluster && slices.ContainsFunc(c.verdicts.wants, inPool) {
			return true
		}
	}
	for _, f := range s.peerClusters {
		if slices.ContainsFunc(f.Wants, inPool) {
			return true
		}
	}
	return false
}

// wantsBySource names the sources in place of the pools, and adds up the wants for the same one.
func wantsBySource(wants []plan.Want, usage *inventory.Usage) (out []plan.Want) {
	positions := map[plan.Want]int{}
	for _, w := range wants {
		source := usage.Source(inventory.Pool{Offering: w.Offering, Domain: w.Domain})
		w.Offering = source.Offering
		w.Domain = source.Domain
		key := plan.Want{Offering: w.Offering, Domain: w.Domain, Priority: w.Priority}
		if i, known := positions[key]; known {
			out[i].Machines += min(w.Machines, math.MaxInt32-out[i].Machines)
			out[i].AtOnce = min(out[i].AtOnce, w.AtOnce)
			continue
		}
		positions[key] = len(out)
		out = append(out, w)
	}
	return out
}

// waitingRivals returns the wants of all clusters for pools that have free machines.
func (s *stockArbiter) waitingRivals() (out []plan.Rival) {
	add := func(id string, since time.Time, wants []plan.Want, has func(inventory.Pool) int32) {
		for _, w := range wants {
			if at := (inventory.Pool{Offering: w.Offering, Domain: w.Domain}); s.fleet.StockOf(id).Free(at) > 0 {
				share := s.fleet.ShareOf(id)
				out = append(out, plan.Rival{ID: id, Weight: share.Weight, Guaranteed: share.Guaranteed, ShortSince: since, Want: w, Has: has(at)})
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.fleet.PlanQueue.Short)) {
		if c := s.ownClusters[id]; c != nil && c.halted == nil {
			add(id, c.verdicts.shortSince, c.verdicts.wants, c.machines.Staying)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.peerClusters)) {
		f := s.peerClusters[id]
		// What it claims is subtracted from the stock already.
		add(id, f.ShortSince, f.Wants, func(at inventory.Pool) int32 { return f.stayingMachines(at) + machinesIn(f.Claims, at) })
	}
	return out
}
