package newnode

import (
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// maxSilence is the age of an AvailableCapacity at which the autoscaler or the manager must be away. They confirm it about every minute.
const maxSilence = 2 * time.Minute

// Market is what a cluster knows about the nodes that it can get.
type Market struct {
	// Offered and Templates describe the same offerings. An offering without a template is ignored.
	Offered   []*fleetv1alpha1.AvailableCapacity
	Templates []podneeds.Template
	Upcoming  []*fleetv1alpha1.UpcomingNode
}

// Offerings sorts offerings by whether they can provide a node in time. An offering that is only out of stock is in no list.
type Offerings struct {
	// Timely offerings are in stock and start in time, or have a machine on its way that does.
	Timely []podneeds.Template
	// launchable are the timely offerings that need no machine on its way.
	launchable []podneeds.Template
	// slow offerings take too long to start. Some of them may be timely, too.
	slow []podneeds.Template
}

// Within returns the offerings for a wait of this length. A start time that is unknown counts as short enough.
//
// AvailableCapacity does not show in which zone the stock is, or who else asks for it. Only the autoscaler's answer does: see Refuse.
func (m Market) Within(length time.Duration, now time.Time) Offerings {
	specs := map[string]*fleetv1alpha1.AvailableCapacitySpec{}
	for _, offered := range m.Offered {
		if isServed(offered, now) {
			specs[offered.Name] = &offered.Spec
		}
	}
	var offerings Offerings
	for _, template := range m.Templates {
		spec := specs[template.Name]
		if spec == nil {
			continue
		}
		isSlow := spec.EstimatedProvisioningTime != nil && spec.EstimatedProvisioningTime.Duration > length
		isLaunchable := isInStock(spec) && !isSlow
		if isLaunchable {
			offerings.launchable = append(offerings.launchable, template)
		}
		if isSlow {
			offerings.slow = append(offerings.slow, template)
		}
		if isLaunchable || m.expectsMachine(template, length, now) {
			offerings.Timely = append(offerings.Timely, template)
		}
	}
	return offerings
}

// isServed reports whether an autoscaler is there that launches nodes.
func isServed(offered *fleetv1alpha1.AvailableCapacity, now time.Time) bool {
	observed := offered.Status.ObservedTime
	isStale := observed != nil && now.Sub(observed.Time) > maxSilence
	return !isStale && !offered.Spec.DryRun
}

// isInStock is also true of an unknown stock, whose count is what the cluster's limits leave.
func isInStock(spec *fleetv1alpha1.AvailableCapacitySpec) bool {
	return spec.AvailableCount > 0 && spec.Availability != fleetv1alpha1.AvailabilityNone
}

// expectsMachine reports whether a machine of the offering is expected within the wait. It may have been the last one in stock, and have room
// for further pods. A machine that is overdue by more than a whole wait is no longer expected.
func (m Market) expectsMachine(offering podneeds.Template, length time.Duration, now time.Time) bool {
	return slices.ContainsFunc(m.Upcoming, func(node *fleetv1alpha1.UpcomingNode) bool {
		expected := node.Status.EstimatedReadyTime
		isDue := expected == nil || expected.Sub(now).Abs() <= length
		return isDue && node.Status.Phase != fleetv1alpha1.UpcomingNodeFailed && offering.Yields(node.Spec.Labels)
	})
}

// maxSlowOfferings is the most that a CapacityRequest may name.
const maxSlowOfferings = 1024

// TooSlowFor returns the names of the slow offerings that the autoscaler might choose for a pod because they are cheaper. canUse reports
// whether one of some offerings could help the pod.
//
// A slow offering with a machine on its way is left out only if nothing else can be there in time. That machine may have no room for the pod.
// The autoscaler then plans another one, and Refuse ends the wait.
func (o Offerings) TooSlowFor(profile podneeds.Profile, canUse func([]podneeds.Template) bool) []string {
	canLaunchInTime := canUse(o.launchable)
	var names []string
	for _, template := range o.slow {
		fits := template.Admits(profile) && len(profile.Resources.Lacking(template.Room())) == 0
		if fits && (canLaunchInTime || !o.isTimely(template.Name)) {
			names = append(names, template.Name)
		}
	}
	slices.Sort(names)
	return names[:min(len(names), maxSlowOfferings)]
}

func (o Offerings) isTimely(name string) bool {
	return slices.ContainsFunc(o.Timely, func(template podneeds.Template) bool { return template.Name == name })
}
