package victims

import (
	"cmp"
	"slices"
	"sort"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// alternatives limits the sets of victims that are compared. Each costs several placements of the preemptor.
const alternatives = 4

// Nodes answers the questions about the room of one preemptor.
type Nodes interface {
	// InTheWay reports whether the preemptor has room without the pods of the workloads. If so, it returns the workloads that run on the nodes
	// of that room.
	InTheWay(evicted []*kueue.Workload) (onItsNodes []*kueue.Workload, fits bool)
	// Neighbours returns how many pods share the fullest node of a workload.
	Neighbours(*kueue.Workload) int
}

// Choose returns victims whose eviction gives the preemptor room, and of which each is needed for that; nil if the policy allows none.
func (p *Policy) Choose(nodes Nodes) (best []*kueue.Workload) {
	left := p.inOrder(nodes)
	for range alternatives {
		found := fewest(left, nodes)
		if len(found) == 0 {
			break
		}
		if p.allows(found) && (best == nil || p.compareHarm(found, best) < 0) {
			best = found
		}
		left = slices.DeleteFunc(left, func(wl *kueue.Workload) bool { return slices.Contains(found, wl) })
	}
	return best
}

// inOrder begins as Kueue does, with other queues and low priorities. Then come the emptiest nodes, and the workloads that have run least.
func (p *Policy) inOrder(nodes Nodes) []*kueue.Workload {
	neighbours := map[*kueue.Workload]int{}
	for _, wl := range p.Candidates {
		neighbours[wl] = nodes.Neighbours(wl)
	}
	return slices.SortedFunc(slices.Values(p.Candidates), func(a, b *kueue.Workload) int {
		return cmp.Or(podneeds.CompareBools(p.isOwn(a), p.isOwn(b)), cmp.Compare(priorityOf(a), priorityOf(b)),
			cmp.Compare(neighbours[a], neighbours[b]), admittedAt(b).Compare(admittedAt(a)), cmp.Compare(a.UID, b.UID))
	})
}

func (p *Policy) isOwn(wl *kueue.Workload) bool { return queueOf(wl) == queueOf(p.preemptor) }

func admittedAt(wl *kueue.Workload) time.Time {
	return apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadAdmitted).LastTransitionTime.Time
}

// fewest takes candidates in their order until the preemptor fits, and then puts back each that it does not need.
func fewest(candidates []*kueue.Workload, nodes Nodes) []*kueue.Workload {
	fits := func(evicted []*kueue.Workload) bool {
		_, fits := nodes.InTheWay(evicted)
		return fits
	}
	if len(candidates) == 0 || !fits(candidates) {
		return nil
	}
	last := sort.Search(len(candidates)-1, func(i int) bool { return fits(candidates[:i+1]) })
	taken := candidates[:last+1]
	victims, _ := nodes.InTheWay(taken)
	if !fits(victims) { // a pod elsewhere matters, as in a spread
		victims = taken
	}
	for i := len(victims) - 1; i >= 0; i-- {
		if others := slices.Delete(slices.Clone(victims), i, i+1); fits(others) {
			victims = others
		}
	}
	return slices.Clone(victims)
}

// compareHarm prefers victims of other queues, then a lower priority, then less quota.
func (p *Policy) compareHarm(a, b []*kueue.Workload) int {
	highest := func(victims []*kueue.Workload) int32 {
		return priorityOf(slices.MaxFunc(victims, func(a, b *kueue.Workload) int { return cmp.Compare(priorityOf(a), priorityOf(b)) }))
	}
	size := func(victims []*kueue.Workload) (sum int64) {
		usage := usageOf(victims...)
		for _, c := range p.contended {
			sum += usage[c]
		}
		return sum
	}
	return cmp.Or(podneeds.CompareBools(slices.ContainsFunc(a, p.isOwn), slices.ContainsFunc(b, p.isOwn)),
		cmp.Compare(highest(a), highest(b)), cmp.Compare(size(a), size(b)))
}
