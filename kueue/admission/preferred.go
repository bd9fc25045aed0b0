package admission

import (
	"slices"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
)

// tryPreferred decides whether the request of a workload asks for the domain that its pods prefer. Once that has failed, it does not until the
// next request. The failure says nothing about a launch in several domains, so it also lets the launch start again.
func (it *waiter) tryPreferred(c *cluster, a *assessment, world World) bool {
	h := it.history
	requests := c.Requests[it.w.Key]
	if h.scattered || len(requests) > 0 && !booking.AskForPreferred(requests) || !slices.ContainsFunc(it.object.Spec.PodSets, prefersDomain) {
		return false
	}
	switch {
	case a.outlook == roomOnNodes:
		h.scattered = !it.awaitsDomain(c, world)
	case a.outlook == noCapacity && (a.declined || len(it.launch.failed) > 0):
		h.scattered = true
		h.moved = world.Now
		*a = it.assess(world)
	}
	return !h.scattered
}

func prefersDomain(set kueue.PodSet) bool {
	return set.TopologyRequest != nil && set.TopologyRequest.Preferred != nil
}

// awaitsDomain reports whether a workload that has room in some domains is about to get it in one: nodes are on their way for it, or its
// launch has only just moved.
func (it *waiter) awaitsDomain(c *cluster, world World) bool {
	launched, _ := upcomingOf(c, []*item{it.item})
	upcoming := int32(len(nodesOf(c, launched)))
	still := it.history.advance(progress{upcoming: upcoming}, true, world.Now)
	return it.launch.exists && (upcoming > 0 || still < settle)
}
