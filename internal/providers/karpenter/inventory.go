package karpenter

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// inventory is the offerings at one moment. It is not modified once it is stored.
type inventory struct {
	offerings []provider.Offering
	// byName and byFamily have the offerings that Drover launches.
	byName   map[string]*provider.Offering
	byFamily map[string][]*provider.Offering
	// unready is why a node class cannot be used, by its name.
	unready map[string]string
	// templates are those in the offerings file, by offering.
	templates map[string]string
}

// launch identifies the offering of a NodeClaim that was launched. family is its NodePool, or else the value of Interchangeable.
type launch struct{ family, instanceType, capacityType, reservation string }

func launchOf(family string, labels map[string]string) launch {
	return launch{
		family:       family,
		instanceType: labels[corev1.LabelInstanceTypeStable],
		capacityType: cmp.Or(labels[labelCapacityType], "on-demand"),
		reservation:  labels[labelReservation],
	}
}

func newInventory(offerings []provider.Offering, family func(*provider.Offering) string) *inventory {
	v := &inventory{offerings: offerings, byName: map[string]*provider.Offering{}, byFamily: map[string][]*provider.Offering{}}
	for i := range offerings {
		o := &offerings[i]
		if o.LaunchedBy != "" {
			continue
		}
		name := family(o)
		v.byName[o.Name] = o
		v.byFamily[name] = append(v.byFamily[name], o)
	}
	return v
}

// offeringOf returns the last offering that fits a launch; nil if there is none.
func (v *inventory) offeringOf(l launch) *provider.Offering {
	for _, o := range slices.Backward(v.byFamily[l.family]) {
		if o.Labels[corev1.LabelInstanceTypeStable] == l.instanceType && launchOf(l.family, o.Labels) == l {
			return o
		}
	}
	return nil
}

// labelsIn returns the labels of an offering's nodes in a domain.
func labelsIn(o *provider.Offering, domain string) map[string]string {
	labels := maps.Clone(o.Labels)
	for _, d := range o.Domains {
		if d.Name == domain {
			maps.Copy(labels, d.Labels)
		}
	}
	return labels
}

// takeOn changes an instance to the offering and the zone that its NodeClaim has. The cloud may have chosen others than planned, and a machine
// becomes on-demand when its reservation ends.
func (v *inventory) takeOn(family string, claim *unstructured.Unstructured, instance *provider.Instance) {
	labels := claim.GetLabels()
	launched := launchOf(family, labels)
	zone := labels[corev1.LabelTopologyZone]
	plannedZone := instance.Labels[corev1.LabelTopologyZone]
	moved := zone != "" && plannedZone != "" && zone != plannedZone
	o := v.byName[instance.Offering]
	switch {
	case o == nil || launched != launchOf(family, instance.Labels):
		o = v.offeringOf(launched)
	case !moved:
		return
	}
	if moved {
		instance.Domain = domainIn(o, zone)
	}
	if o == nil {
		return
	}
	allocatable := o.Allocatable.Clone()
	for _, name := range o.OnRequest {
		if instance.Allocatable[name] == 0 {
			delete(allocatable, name)
		}
	}
	instance.Offering = o.Name
	instance.Allocatable = allocatable
	instance.Labels = labelsIn(o, instance.Domain)
	maps.Copy(instance.Labels, labels)
}

// domainIn returns the domain of an offering in a zone. If the offering is nil or no longer has that zone, it returns the zone's name.
func domainIn(o *provider.Offering, zone string) string {
	if o == nil {
		return zone
	}
	for _, d := range o.Domains {
		if d.Labels[corev1.LabelTopologyZone] == zone {
			return d.Name
		}
	}
	return zone
}
