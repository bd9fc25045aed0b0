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

// Offering is the part of an AvailableCapacity that decisions depend on. It may also be a summary of several offerings.
type Offering struct {
	Name         string
	Template     podneeds.Template
	Count        int32
	Availability fleetv1alpha1.Availability
	Cost         float64
	Atomic       bool
	// ProvisioningTime is the usual time from a request to a Ready node; 0: unknown.
	ProvisioningTime time.Duration
	// ObservedAt is when the autoscaler last confirmed the offering; zero: never.
	ObservedAt time.Time
	// CreatedAt is when the AvailableCapacity was created.
	CreatedAt time.Time
	// Daemons are the DaemonSets on each node.
	Daemons []fit.Daemon

	// Stock says what Count means; empty: it is exact.
	Stock fleetv1alpha1.Stock
	// Limits bound the nodes of all offerings that have one of the same name.
	Limits []fleetv1alpha1.OfferingLimit
	// atMost is the result of maxCount after Subtract; nil before.
	atMost *int32
	empty  *fit.Node
	// classes is nil if devices are only counted. Otherwise hasNode reports whether a node of the offering exists or is on its way.
	classes *allocation.Classes
	hasNode func() bool
}

// OfferingOf reads an AvailableCapacity.
func OfferingOf(ac *fleetv1alpha1.AvailableCapacity, daemons []fit.Daemon) Offering {
	return Offering{
		Name: ac.Name, Template: podneeds.TemplateOf(ac), Count: ac.Spec.AvailableCount,
		Availability: ac.Spec.Availability, Cost: ac.Spec.Cost, Atomic: ac.Spec.SupportsAtomicProvisioning,
		CreatedAt: ac.CreationTimestamp.Time, Daemons: daemons, Stock: ac.Spec.Stock, Limits: ac.Spec.Limits,
		ProvisioningTime: ptr.Deref(ac.Spec.EstimatedProvisioningTime, metav1.Duration{}).Duration,
		ObservedAt:       ptr.Deref(ac.Status.ObservedTime, metav1.Time{}).Time,
	}
}

// Subtract lowers the count by the launches that it does not include.
func (o *Offering) Subtract(launches int32) {
	o.atMost = new(max(o.maxCount()-launches, 0))
	o.Count = max(o.Count-launches, 0)
	o.Limits = limits.After(o.Limits, launches)
	if o.maxCount() == 0 {
		o.Availability = fleetv1alpha1.AvailabilityNone
	}
}

// maxCount returns how many machines there may be. A rounded count is only a lower bound.
func (o *Offering) maxCount() int32 {
	switch {
	case o.atMost != nil:
		return *o.atMost
	case o.Stock == fleetv1alpha1.StockRounded:
		return podneeds.BeforeRounding(o.Count)
	}
	return o.Count
}

// Node returns an empty node of the offering, for pods that match the template.
func (o *Offering) Node() *fit.Node {
	if o.empty == nil {
		n := fit.Cluster{Daemons: o.Daemons}.New(o.Name, wellknown.AddAliases(o.Template.Labels), o.Template.Taints, o.Template.Room())
		n.Devices = dra.Offered(o.classes, &o.Template)
		n.Taints = nil
		o.empty = &n
	}
	return o.empty
}

// Fresh reports whether the offering was confirmed recently.
func (o *Offering) Fresh(now time.Time, staleAfter time.Duration) bool {
	return checks.Fresh(o.ObservedAt, now, staleAfter)
}

// availabilityOrder lists availabilities, best first.
var availabilityOrder = []fleetv1alpha1.Availability{
	fleetv1alpha1.AvailabilityHigh, fleetv1alpha1.AvailabilityMedium, fleetv1alpha1.AvailabilityLow,
	fleetv1alpha1.AvailabilityNone,
}

// reaches reports whether the availability is at least the threshold.
func reaches(a, threshold fleetv1alpha1.Availability) bool {
	i := slices.Index(availabilityOrder, a)
	return i >= 0 && i <= slices.Index(availabilityOrder, threshold)
}

// Observe is ledger.Ledger.Observe for objects.
func Observe(l *ledger.Ledger, offerings []Offering, upcoming []fleetv1alpha1.UpcomingNode) (gone bool) {
	counts := ledger.Stock{}
	for i := range offerings {
		counts[offerings[i].Name] = offerings[i].Count
	}
	offeringOf := make(map[string]string, len(upcoming))
	for i := range upcoming {
		u := &upcoming[i]
		offeringOf[u.Name] = ""
		if j := slices.IndexFunc(offerings, func(o Offering) bool { return !o.Template.Summary && o.Template.Yields(u.Spec.Labels) }); j >= 0 {
			offeringOf[u.Name] = offerings[j].Name
		}
	}
	return l.Observe(counts, offeringOf)
}
