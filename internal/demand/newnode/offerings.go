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

// Offerings sorts offerings by whether they can provide a node in time. An offering that is only out of stock is in neither list.
type Offerings struct {
	// Timely offerings are in stock and start in time, or have a machine on its way that does.
	Timely []podneeds.Template
	// Slow offerings take too long to start.
	Slow []podneeds.Template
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
		switch {
		case isLaunchable || m.hasMachineBy(now.Add(length), template):
			offerings.Timely = append(offerings.Timely, template)
		case isSlow:
			offerings.Slow = append(offerings.Slow, template)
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

// hasMachineBy reports whether a machine of the offering is expected by the deadline. It may have been the last one in stock, and have room
// for further pods.
func (m Market) hasMachineBy(deadline time.Time, offering podneeds.Template) bool {
	return slices.ContainsFunc(m.Upcoming, func(node *fleetv1alpha1.UpcomingNode) bool {
		expected := node.Status.EstimatedReadyTime
		isLate := expected != nil && expected.After(deadline)
		return node.Status.Phase != fleetv1alpha1.UpcomingNodeFailed && !isLate && offering.Yields(node.Spec.Labels)
	})
}

// maxExcluded is the most offerings that one exclusion of a CapacityRequest may name.
const maxExcluded = 1024

// Exclusions returns what keeps the autoscaler from choosing a slow offering for a pod because it is cheaper.
func (o Offerings) Exclusions(profile podneeds.Profile) []fleetv1alpha1.Exclusion {
	var names []string
	for _, template := range o.Slow {
		if template.Admits(profile) && len(profile.Resources.Lacking(template.Room())) == 0 {
			names = append(names, template.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []fleetv1alpha1.Exclusion{{Offerings: names[:min(len(names), maxExcluded)]}}
}
