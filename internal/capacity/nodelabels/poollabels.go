package nodelabels

import (
	"iter"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// hasPool reports whether labels include those that every NodePool adds.
func hasPool(labels map[string]string) bool {
	return labels[fleetv1alpha1.LabelProvisioned] != "" && NodePoolOf(labels) != ""
}

func namesZone(key string) bool {
	return wellknown.Standard(key) == corev1.LabelTopologyZone || key == "topology.k8s.aws/zone-id"
}

// Compactor makes the offerings of one NodePool compact. The zero value is ready.
type Compactor struct {
	// domains has each map of labels that a domain has got.
	domains []map[string]string
	// added and merged are buffers.
	added, merged map[string]string
}

// Compact replaces the labels of an offering by ofType, whose keys they have to include. It moves the difference to the domains, and
// modifies their list. It changes nothing if Expand could not undo it, as for domains that are not zones.
func (c *Compactor) Compact(o *capacity.Offering, ofType map[string]string) {
	if c.added == nil {
		c.added = map[string]string{}
		c.merged = map[string]string{}
	}
	clear(c.added)
	for key, value := range o.Labels {
		if own, has := ofType[key]; has && own == value {
			continue
		}
		if namesZone(key) {
			return
		}
		c.added[key] = value
	}
	if !hasPool(c.added) || len(o.Domains) == 0 || slices.ContainsFunc(o.Domains, moreThanZone) {
		return
	}
	o.Labels = ofType
	for i, d := range o.Domains {
		o.Domains[i].Labels = c.withAdded(d.Labels)
	}
}

func moreThanZone(d capacity.Domain) bool {
	for key := range d.Labels {
		if !namesZone(key) {
			return true
		}
	}
	return false
}

// withAdded returns the labels of a zone together with the added ones. Equal results are the same map.
func (c *Compactor) withAdded(zone map[string]string) map[string]string {
	clear(c.merged)
	maps.Copy(c.merged, c.added)
	maps.Copy(c.merged, zone)
	for _, known := range c.domains {
		if maps.Equal(known, c.merged) {
			return known
		}
	}
	labels := maps.Clone(c.merged)
	c.domains = append(c.domains, labels)
	return labels
}

func isCompact(o *capacity.Offering) bool { return len(o.Domains) > 0 && hasPool(o.Domains[0].Labels) }

// Expand undoes Compact, and returns any other offering as it is. It does not modify the maps and domains.
func Expand(o capacity.Offering) capacity.Offering {
	if !isCompact(&o) {
		return o
	}
	o.Labels = maps.Collect(All(&o))
	o.Domains = slices.Clone(o.Domains)
	for i, d := range o.Domains {
		o.Domains[i].Labels = maps.Collect(OfDomain(d))
	}
	return o
}

// Source returns the map in which to look up a label of the expanded offering.
func Source(o *capacity.Offering, key string) map[string]string {
	if len(o.Domains) > 0 {
		labels := o.Domains[0].Labels
		if _, has := labels[key]; has && hasPool(labels) && !namesZone(key) {
			return labels
		}
	}
	return o.Labels
}

// All returns the labels of the expanded offering.
func All(o *capacity.Offering) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		var first map[string]string
		if isCompact(o) {
			first = o.Domains[0].Labels
		}
		for key, value := range first {
			if !namesZone(key) && !yield(key, value) {
				return
			}
		}
		for key, value := range o.Labels {
			if _, overridden := first[key]; overridden && !namesZone(key) {
				continue
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

// OfDomain returns the labels that a domain has in the expanded offering.
func OfDomain(d capacity.Domain) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		compact := hasPool(d.Labels)
		for key, value := range d.Labels {
			if compact && !namesZone(key) {
				continue
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

// NodePoolOf returns the name of the NodePool of Karpenter that the labels name; empty if there is none.
func NodePoolOf(labels map[string]string) string { return labels["karpenter.sh/nodepool"] }
