package admission

import (
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// The check and the class decide in separate passes, about the same nodes. So each pass also has the workloads of the other that launch or
// collect nodes, at their place in the order. It only keeps their nodes for them, and writes nothing about them.

// waitersBeside returns the waiters of a pass, with those of the other pass that may keep nodes. It also returns the waiting workloads of
// both.
func (a *advisor) waitersBeside(c *cluster, q *queue, others []*item, now time.Time) (waiters []*waiter, waiting []*item) {
	own := map[types.UID]bool{}
	for _, it := range q.waiting {
		own[it.w.UID] = true
	}
	histories := map[string]*history{}
	maps.Copy(histories, a.pass.histories)
	maps.Copy(histories, a.histories)
	all := &queue{waiting: slices.Clone(q.waiting), resting: q.resting}
	for _, it := range others {
		if it.beside = true; !own[it.w.UID] { // a workload with both would compete with itself
			all.waiting = append(all.waiting, it)
		}
	}
	return slices.DeleteFunc(waitersOf(c, all.inOrder(), histories, now), func(it *waiter) bool {
		return it.beside && !it.away && !it.launch.exists && !it.history.keeps()
	}), all.waiting
}

// keepBeside takes from the world what a workload of the other pass keeps.
func (it *waiter) keepBeside(world World) {
	it.history = new(*it.history)
	a := it.assess(world)
	it.keep(&a, world)
}

// stuck reports whether the workload has a launch without capacity that keeps its nodes until it ends.
func (it *waiter) stuck(a *assessment) bool {
	return a.outlook == noCapacity && it.launch.exists && !it.standing(a) && it.requests(a)
}

// keep takes from the world what the workload launches or collects, and reports whether that is anything.
func (it *waiter) keep(a *assessment, world World) bool {
	it.pursue(a, world)
	switch {
	case a.reason == reasonCollecting, a.deferred:
	case a.outlook != noCapacity, it.stuck(a):
		a.hold(world)
	default:
		return false
	}
	return true
}
