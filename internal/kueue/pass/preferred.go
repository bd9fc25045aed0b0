package pass

import (
	"slices"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
)

// tryPreferred decides whether the request of a workload asks for the domain that its pods prefer. Once that has failed, it does not until the
// next request. The failure says nothing about a launch in several domains, so it also lets the launch start again.
func (it *waiter) tryPreferred(c *cluster, a *assess.Result, world assess.World) bool {
	h := it.history
	requests := c.Requests[it.w.Key]
	hasGivenUp := h.domains == anyDomains || (len(requests) > 0 && !booking.AskForPreferred(requests))
	if hasGivenUp || !slices.ContainsFunc(it.object.Spec.PodSets, prefersDomain) {
		return false
	}
	switch {
	case a.Outlook == assess.RoomOnNodes && !it.awaitsDomain(c, world):
		h.domains = anyDomains
	case a.LacksCapacity() && (a.Launch == assess.Declined || len(it.launch.failed) > 0):
		h.domains = anyDomains
		h.progressAt = world.Now
		*a = it.assessIn(world)
	}
	return h.domains == oneDomain
}

func prefersDomain(set kueue.PodSet) bool {
	return set.TopologyRequest != nil && set.TopologyRequest.Preferred != nil
}

// awaitsDomain reports whether a workload that has room in some domains is about to get it in one: nodes are on their way for it, or its
// launch has only just moved.
func (it *waiter) awaitsDomain(c *cluster, world assess.World) bool {
	launched, _ := upcomingOf(c, []*item{it.item})
	upcoming := int32(len(nodesOf(c, launched)))
	stalledFor := it.history.recordProgress(progress{upcoming: upcoming, requests: written}, true, world.Now)
	return it.launch.exists() && (upcoming > 0 || stalledFor < settle)
}
