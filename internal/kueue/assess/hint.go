package assess

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/dra"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/limits"
)

// Hint is the part of an AvailableCapacity that decisions depend on.
type Hint struct {
	Name         string
	Template     podneeds.Template
	Count        int32
	Availability fleetv1alpha1.Availability
	Cost         float64
	Atomic       bool
	// Ready is the usual time from a request to a Ready node; 0: unknown.
	Ready time.Duration
	// Observed is when the autoscaler last confirmed the hint; zero: never.
	Observed time.Time
	// Created is when the AvailableCapacity was created.
	Created time.Time
	// Daemons are the DaemonSets on each node.
	Daemons []fit.Daemon

	// Stock says what Count means; empty: it is exact.
	Stock fleetv1alpha1.Stock
	// Limits bound the nodes of all hints that have one of the same name.
	Limits []fleetv1alpha1.OfferingLimit
	// atMost is the result of most after Subtract; nil before.
	atMost *int32
	empty  *fit.Node
	// classes is nil if devices are only counted. Otherwise hasNode reports whether a node of the hint exists or is on its way.
	classes *allocation.Classes
	hasNode func() bool
}

// HintOf reads an AvailableCapacity.
func HintOf(ac *fleetv1alpha1.AvailableCapacity, daemons []fit.Daemon) Hint {
	return Hint{
		Name: ac.Name, Template: podneeds.TemplateOf(ac), Count: ac.Spec.AvailableCount,
		Availability: ac.Spec.Availability, Cost: ac.Spec.Cost, Atomic: ac.Spec.SupportsAtomicProvisioning,
		Created: ac.CreationTimestamp.Time, Daemons: daemons, Stock: ac.Spec.Stock, Limits: ac.Spec.Limits,
		Ready:    ptr.Deref(ac.Spec.EstimatedProvisioningTime, metav1.Duration{}).Duration,
		Observed: ptr.Deref(ac.Status.ObservedTime, metav1.Time{}).Time,
	}
}

// Subtract lowers the count by the launches that it does not include.
func (h *Hint) Subtract(launches int32) {
	h.atMost = new(max(h.most()-launches, 0))
	h.Count = max(h.Count-launches, 0)
	h.Limits = limits.After(h.Limits, launches)
	if h.most() == 0 {
		h.Availability = fleetv1alpha1.AvailabilityNone
	}
}

// most returns how many machines there may be. A rounded count is only the least.
func (h *Hint) most() int32 {
	switch {
	case h.atMost != nil:
		return *h.atMost
	case h.Stock == fleetv1alpha1.StockRounded:
		return podneeds.BeforeRounding(h.Count)
	}
	return h.Count
}

// Node returns an empty node of the hint, for pods that match the template.
func (h *Hint) Node() *fit.Node {
	if h.empty == nil {
		n := fit.Cluster{Daemons: h.Daemons}.New(h.Name, wellknown.AddAliases(h.Template.Labels), h.Template.Taints, h.Template.Room())
		n.Devices = dra.Offered(h.classes, &h.Template)
		n.Taints = nil
		h.empty = &n
	}
	return h.empty
}

// Fresh reports whether the hint was confirmed recently.
func (h *Hint) Fresh(now time.Time, staleAfter time.Duration) bool {
	return checks.Fresh(h.Observed, now, staleAfter)
}

// confidence lists availabilities, best first.
var confidence = []fleetv1alpha1.Availability{
	fleetv1alpha1.AvailabilityHigh, fleetv1alpha1.AvailabilityMedium, fleetv1alpha1.AvailabilityLow,
	fleetv1alpha1.AvailabilityNone,
}

// reaches reports whether the availability is at least the threshold.
func reaches(a, threshold fleetv1alpha1.Availability) bool {
	i := slices.Index(confidence, a)
	return i >= 0 && i <= slices.Index(confidence, threshold)
}

// Observe is ledger.Ledger.Observe for objects.
func Observe(l *ledger.Ledger, hints []Hint, upcoming []fleetv1alpha1.UpcomingNode) (gone bool) {
	counts := ledger.Stock{}
	for i := range hints {
		counts[hints[i].Name] = hints[i].Count
	}
	hintOf := make(map[string]string, len(upcoming))
	for i := range upcoming {
		u := &upcoming[i]
		hintOf[u.Name] = ""
		if j := slices.IndexFunc(hints, func(h Hint) bool { return !h.Template.Summary && h.Template.Yields(u.Spec.Labels) }); j >= 0 {
			hintOf[u.Name] = hints[j].Name
		}
	}
	return l.Observe(counts, hintOf)
}
