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

// guessesDevices reports whether only a launch can show that nodes of the offering have the devices of the set.
func (o *Offering) guessesDevices(set *PodSet) bool { return dra.Guessed(o.Node(), &set.Profile) }

// lacksDevices reports whether no node of the offering has the devices for a pod of the set.
func (o *Offering) lacksDevices(set *PodSet) bool {
	n := o.Node()
	return !dra.Serves(n, &set.Profile) || slices.ContainsFunc(n.Counted(&set.Profile).Lacking(n.Free), o.classes.Provide)
}

// WithClaims returns the pod sets of the workload that have claims.
func (w *Workload) WithClaims() []nodefit.PodSet {
	return w.ForRoom(slices.DeleteFunc(w.ConcernedSets(), func(set *PodSet) bool { return set.Profile.Devices == nil }))
}

// guessesDevices reports whether pods were placed on a node whose devices are a guess.
func guessesDevices(placed []nodefit.Placement) bool {
	return slices.ContainsFunc(nodefit.Shares(placed), func(s nodefit.Share) bool { return dra.Guessed(s.Node, &s.Pod.Profile) })
}

// certainRequests returns the requests that can prove that a pod is too large for the offerings. It leaves out ResourceClaims, as their counts
// are estimates. It also leaves out the devices of which a node may have more than its offering lists.
func certainRequests(set *PodSet, offerings []*Offering) capacity.Resources {
	direct := podneeds.Profile{Resources: set.OwnRequests.Clone()}
	if claims := set.Profile.Devices; claims != nil {
		direct.Resources = set.OwnRequests.Sub(claims.Counts)
	}
	requests := direct.Resources.Clone()
	maps.DeleteFunc(requests, func(name corev1.ResourceName, _ int64) bool {
		return slices.ContainsFunc(offerings, func(o *Offering) bool { return o.mayExceed(name, &direct) })
	})
	return requests
}

// mayExceed reports whether a node of the offering may give a pod more of a resource than the offering lists.
func (o *Offering) mayExceed(name corev1.ResourceName, p *podneeds.Profile) bool {
	if !o.classes.Provide(name) {
		return false
	}
	if o.classes.MayTaintNewNodes() { // the rule may be deleted
		return true
	}
	n := o.Node()
	return n.Free[name] == 0 || (dra.Serves(n, p) && n.Counted(p)[name] == 0)
}

// hasNode reports whether a node of the offering exists or is on its way.
func hasNode(c *booking.Cluster, o *Offering) bool {
	if o.Template.Summary {
		return false // an offering with a node has an AvailableCapacity of its own
	}
	coming := func(u fleetv1alpha1.UpcomingNode) bool {
		return u.Status.Phase != fleetv1alpha1.UpcomingNodeFailed && o.Template.Yields(u.Spec.Labels)
	}
	exists := func(n *corev1.Node) bool { return podneeds.IsManaged(n.Labels) && o.Template.Yields(n.Labels) }
	return slices.ContainsFunc(c.Upcoming, coming) || slices.ContainsFunc(c.Nodes(), exists)
}

// AwaitedDevices returns an offering whose first node will show whether it has the devices that the workload lacks; nil if there is none. The
// autoscaler launches no other node until the driver on that node has published its devices.
func (a *Result) AwaitedDevices() *Offering {
	for _, o := range a.Offerings {
		if o.hasNode != nil && slices.ContainsFunc(a.Lacking, o.guessesDevices) && o.hasNode() {
			return o
		}
	}
	return nil
}

// OfferingIn is OfferingOf with the DaemonSets and DeviceClasses of a cluster.
func OfferingIn(c *booking.Cluster, ac *fleetv1alpha1.AvailableCapacity) Offering {
	o := OfferingOf(ac, c.Daemons)
	o.classes = c.Classes()
	if o.classes != nil {
		o.hasNode = sync.OnceValue(func() bool { return hasNode(c, &o) })
	}
	return o
}
