package engine

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// domainOf returns a domain of an offering by its name. It is empty if there is none.
func domainOf(o *capacity.Offering, name string) capacity.Domain {
	if i := slices.IndexFunc(o.Domains, func(d capacity.Domain) bool { return d.Name == name }); i >= 0 {
		return o.Domains[i]
	}
	return capacity.Domain{}
}

// costIn returns the price of a node in a domain.
func costIn(o *capacity.Offering, domain string) float64 {
	if cost := domainOf(o, domain).Cost; cost > 0 {
		return cost
	}
	return o.Cost
}

// labelsIn returns a copy of the labels of a new node in a domain.
func labelsIn(o *capacity.Offering, domain string) map[string]string {
	labels := make(map[string]string, len(o.Labels))
	maps.Copy(labels, o.Labels)
	maps.Copy(labels, domainOf(o, domain).Labels)
	return labels
}

// capacityOf returns an amount of a node before the system's share is subtracted.
func capacityOf(o *provider.Offering, name corev1.ResourceName) int64 {
	if amount, stated := o.Capacity[name]; stated {
		return amount
	}
	return o.Allocatable[name]
}

// withoutUnrequested returns the resources without those that a node of o gets only on request, unless they are requested.
func withoutUnrequested(all capacity.Resources, o *provider.Offering, requested func(corev1.ResourceName) bool) capacity.Resources {
	for _, name := range o.OnRequest {
		if !requested(name) {
			all = maps.Clone(all)
			delete(all, name)
		}
	}
	return all
}

// mayUse reports whether an offering is for a cluster.
func mayUse(o *provider.Offering, cluster string) bool {
	return len(o.Clusters) == 0 || slices.Contains(o.Clusters, cluster)
}

func zoneIn(o *capacity.Offering, d capacity.Domain) string {
	return cmp.Or(d.Labels[corev1.LabelTopologyZone], o.Labels[corev1.LabelTopologyZone])
}

func hasLabel(labels map[string]string, key, value string) bool {
	own, has := labels[key]
	return has && own == value
}
