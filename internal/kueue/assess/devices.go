package assess

import (
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/dra"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file has the rules for devices of DRA drivers. A guess about them can start a launch, but it never admits or rejects a workload.

// guesses reports whether only a launch can show that nodes of the hint have the devices of the set.
func (h *Hint) guesses(set *PodSet) bool { return dra.Guessed(h.Node(), &set.Profile) }

// lacksDevices reports whether no node of the hint has the devices for a pod of the set.
func (h *Hint) lacksDevices(set *PodSet) bool {
	n := h.Node()
	return !dra.Serves(n, &set.Profile) || slices.ContainsFunc(n.Counted(&set.Profile).Lacking(n.Free), h.classes.Provide)
}

// WithClaims returns the pod sets of the workload that have claims.
func (w *Workload) WithClaims() []nodefit.PodSet {
	return w.ForRoom(slices.DeleteFunc(w.Concerned(), func(set *PodSet) bool { return set.Profile.Devices == nil }))
}

// guessesDevices reports whether pods were placed on a node whose devices are a guess.
func guessesDevices(placed []nodefit.Placement) bool {
	return slices.ContainsFunc(nodefit.Shares(placed), func(s nodefit.Share) bool { return dra.Guessed(s.Node, &s.Pod.Profile) })
}

// provable returns the requests for which the resources of the hints can prove that a pod is too large. It leaves out claims, as their counts
// are estimates, and the devices of a class that a hint does not list or that its template has.
func provable(set *PodSet, hints []*Hint) capacity.Resources {
	direct := podneeds.Profile{Resources: set.Own.Clone()}
	if claims := set.Profile.Devices; claims != nil {
		direct.Resources = set.Own.Sub(claims.Counts)
	}
	requests := direct.Resources.Clone()
	maps.DeleteFunc(requests, func(name corev1.ResourceName, _ int64) bool {
		return slices.ContainsFunc(hints, func(h *Hint) bool { return h.mayExceed(name, &direct) })
	})
	return requests
}

// mayExceed reports whether a node of the hint may give a pod more of a resource than the hint lists.
func (h *Hint) mayExceed(name corev1.ResourceName, p *podneeds.Profile) bool {
	if !h.classes.Provide(name) {
		return false
	}
	if h.classes.MayTaintNewNodes() { // the rule may be deleted
		return true
	}
	n := h.Node()
	return n.Free[name] == 0 || (dra.Serves(n, p) && n.Counted(p)[name] == 0)
}

// hasNode reports whether a node of the hint exists or is on its way.
func hasNode(c *booking.Cluster, h *Hint) bool {
	if h.Template.Summary {
		return false // an offering with a node has a hint of its own
	}
	coming := func(u fleetv1alpha1.UpcomingNode) bool {
		return u.Status.Phase != fleetv1alpha1.UpcomingNodeFailed && h.Template.Yields(u.Spec.Labels)
	}
	exists := func(n *corev1.Node) bool { return podneeds.IsManaged(n.Labels) && h.Template.Yields(n.Labels) }
	return slices.ContainsFunc(c.Upcoming, coming) || slices.ContainsFunc(c.Nodes(), exists)
}

// Learning returns a hint whose first node is to show whether it has the devices that the workload lacks; nil if there is none. The
// autoscaler launches no other node until the driver of that one has published them.
func (a *Result) Learning() *Hint {
	for _, h := range a.Hints {
		if h.hasNode != nil && slices.ContainsFunc(a.Lacking, h.guesses) && h.hasNode() {
			return h
		}
	}
	return nil
}

// HintIn is HintOf with the DaemonSets and DeviceClasses of a cluster.
func HintIn(c *booking.Cluster, ac *fleetv1alpha1.AvailableCapacity) Hint {
	h := HintOf(ac, c.Daemons)
	h.classes = c.Classes()
	if h.classes != nil {
		h.hasNode = sync.OnceValue(func() bool { return hasNode(c, &h) })
	}
	return h
}
