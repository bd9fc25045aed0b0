package inventory

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// DomainOf returns a domain of an offering by its name. It is empty if there is none.
func DomainOf(o *capacity.Offering, name string) capacity.Domain {
	if i := slices.IndexFunc(o.Domains, func(d capacity.Domain) bool { return d.Name == name }); i >= 0 {
		return o.Domains[i]
	}
	return capacity.Domain{}
}

// CostIn returns the price of a node in a domain.
func CostIn(o *capacity.Offering, domain string) float64 {
	if cost := DomainOf(o, domain).Cost; cost > 0 {
		return cost
	}
	return o.Cost
}

// LabelsIn returns a copy of the labels of a new node in a domain.
func LabelsIn(o *capacity.Offering, domain string) map[string]string {
	labels := make(map[string]string, len(o.Labels))
	maps.Copy(labels, o.Labels)
	maps.Copy(labels, DomainOf(o, domain).Labels)
	return labels
}

// CapacityOf returns an amount of a node before the system's share is subtracted.
func CapacityOf(o *provider.Offering, name corev1.ResourceName) int64 {
	if amount, stated := o.Capacity[name]; stated {
		return amount
	}
	return o.Allocatable[name]
}

// WithoutUnrequested returns the resources without those that a node of o gets only on request, unless they are requested.
func WithoutUnrequested(all capacity.Resources, o *provider.Offering, requested func(corev1.ResourceName) bool) capacity.Resources {
	for _, name := range o.OnRequest {
		if !requested(name) {
			all = maps.Clone(all)
			delete(all, name)
		}
	}
	return all
}

// MayUse reports whether an offering is for a cluster.
func MayUse(o *provider.Offering, cluster string) bool {
	return len(o.Clusters) == 0 || slices.Contains(o.Clusters, cluster)
}

// ZoneIn returns the zone of a domain; empty if it has none.
func ZoneIn(o *capacity.Offering, d capacity.Domain) string {
	return cmp.Or(d.Labels[corev1.LabelTopologyZone], o.Labels[corev1.LabelTopologyZone])
}

// HasLabel reports whether a label exists and has the value, which may be empty.
func HasLabel(labels map[string]string, key, value string) bool {
	own, has := labels[key]
	return has && own == value
}
