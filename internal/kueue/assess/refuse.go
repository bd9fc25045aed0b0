package assess

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/inflight"
)

// refuse returns an assessment if the set can get no nodes, whatever the counts are. That is so if the offerings are stale, if none matches, if
// a pod is too large for any node, or if no offering has its devices. It is also so if the configuration rejects a gang whose nodes no offering
// provides at once.
func (p *placer) refuse(set *PodSet) (a Result, refused bool) {
	s := p.stock
	if s.world.FixedNodes {
		return p.refuseOnFixedNodes(set), true
	}
	matching := s.matching(set)
	fresh := s.fresh(matching)
	switch {
	case len(fresh) == 0 && (len(matching) > 0 || len(s.fresh(s.offerings)) == 0):
		return Result{Reason: ReasonHintsStale, Text: NeedsText(set) + "the autoscaler has not confirmed its stock" + s.lastConfirmedText(matching)}, true
	case len(fresh) == 0:
		demanded := describe.Requirements(set.Profile.Requirements)
		return Result{Reason: ReasonNoOffering, Text: NeedsText(set) + p.roomText(set, "no offering matches"+demanded)}, true
	}
	if proof := tooLarge(set, matching, fresh, s.world); proof != "" {
		return Result{Reason: ReasonPodTooLarge, Text: proof, Outlook: Never}, true
	}
	if !slices.ContainsFunc(fresh, func(o *Offering) bool { return !o.lacksDevices(set) }) {
		return Result{Reason: ReasonNoDevices, Text: NeedsText(set) + p.roomText(set, "no matching offering has the devices for a pod")}, true
	}
	if slices.ContainsFunc(fresh, func(o *Offering) bool { return s.permits(set, o) }) {
		return a, false
	}
	a = Result{Reason: ReasonNotAtomic, Text: fmt.Sprintf("needs %s at the same time; %s", requestText(set), notAtomicText)}
	if s.world.offeringsComplete() {
		a.Outlook = Never
	}
	return a, true
}

const notAtomicText = "no matching offering supports atomic provisioning"

// permits reports whether the configuration lets the set have nodes of the offering.
func (s *stock) permits(set *PodSet, o *Offering) bool {
	return s.w.Config.AtomicProvisioning != fleetv1alpha1.AtomicReject || s.providesAtOnce(set, o)
}

// providesAtOnce reports whether the offering provides all nodes of the set at once, or the pods do not need that.
func (s *stock) providesAtOnce(set *PodSet, o *Offering) bool {
	if !set.Gang() || o.Atomic || s.w.Config.AtomicProvisioning == fleetv1alpha1.AtomicWaive {
		return true
	}
	return onOneNode(set, o)
}

func onOneNode(set *PodSet, o *Offering) bool {
	pods, _ := o.Node().Fits(set.OnOffering())
	return pods >= set.Count
}

// ListChanged returns when an offering was last created or deleted. More changes may follow: no position shows that a provider or another writer
// has finished.
func (w *World) ListChanged() time.Time {
	last := w.OfferingDeletedAt
	for i := range w.Offerings {
		last = timeutil.Latest(last, w.Offerings[i].CreatedAt)
	}
	return last
}

// RejectsFrom returns when the list of offerings is old enough for a rejection. That is final, so it needs twice the usual time.
func (w *World) RejectsFrom() time.Time { return w.ListChanged().Add(2 * inflight.Settle) }

func (w *World) offeringsComplete() bool { return !w.Incomplete && !w.RejectsFrom().After(w.Now) }

// tooLarge returns a message if a pod of the set can never run in its flavor, and otherwise an empty string. This is certain
// only if every matching offering is fresh and the offerings are complete.
func tooLarge(set *PodSet, matching, fresh []*Offering, world World) string {
	if len(matching) != len(fresh) || !world.offeringsComplete() {
		return ""
	}
	own := certainRequests(set, fresh)
	var largest *Offering
	var most capacity.Resources
	name, amount := describe.Dominant(own)
	for _, o := range fresh {
		room := o.Node().Free
		if own.Fits(room) {
			return ""
		}
		if largest == nil || room[name] > most[name] {
			largest = o
			most = room
		}
	}
	for _, n := range world.Nodes {
		if set.Profile.MatchesLabels(n.Labels) && mayCarry(&n, own) {
			return ""
		}
	}
	if lacking := own.Lacking(most); len(lacking) > 0 && !slices.Contains(lacking, name) {
		name = lacking[0]
		amount = own[name]
	}
	if most[name] == 0 && describe.IsDevice(name) {
		return "" // the nodes with such devices may be missing for the moment
	}
	return fmt.Sprintf("can never run in flavor %s: a pod of set %s requests %s, and the largest offering, %s, has %s",
		set.Flavor, set.Name, describe.Quantity(name, amount), largest.Name, describe.Quantity(name, most[name]))
}

// mayCarry reports whether a node has the resources, or may get them. While a driver starts, its node has none of its devices. Only an
// offering says how many there will be.
func mayCarry(n *podneeds.Template, requests capacity.Resources) bool {
	return !slices.ContainsFunc(requests.Lacking(n.Allocatable), func(name corev1.ResourceName) bool {
		return !describe.IsDevice(name) || n.Allocatable[name] > 0 || podneeds.IsManaged(n.Labels)
	})
}
