package comparison

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter"
)

// InstanceType is available in every zone, in any number.
type InstanceType struct {
	Name string
	// Allocatable resources of its Node.
	Allocatable corev1.ResourceList
	// Price per hour on demand, and SpotPrice as spot. 0: not available as spot.
	Price, SpotPrice float64
	Zones            []string
	// SpotPrices are by zone, if they differ. SpotPrice is then the highest, and the planner treats the offering like one of a NodePool.
	SpotPrices map[string]float64 `json:",omitempty"`
	// Labels of its Node, besides the zone and the capacity type.
	Labels map[string]string `json:",omitempty"`
}

// ReadInstanceTypes reads the on-demand instance types for linux on amd64 in these zones from a file of Karpenter's kwok
// provider.
func ReadInstanceTypes(data []byte, zones ...string) ([]InstanceType, error) {
	file, err := karpenter.ReadInstanceTypes(data)
	if err != nil {
		return nil, err
	}
	var types []InstanceType
	for _, entry := range file {
		if entry.Architecture != "amd64" || !slices.Contains(entry.OperatingSystems, "linux") {
			continue
		}
		t := InstanceType{Name: entry.Name, Allocatable: corev1.ResourceList(entry.Resources)}
		for i, offering := range entry.Offerings {
			capacityType, zone := entry.Sold(i)
			if capacityType != "on-demand" || !slices.Contains(zones, zone) {
				continue
			}
			if len(t.Zones) > 0 && t.Price != offering.Price {
				return nil, fmt.Errorf("instance type %s: costs %v in zone %s and %v elsewhere; one price is expected",
					t.Name, offering.Price, zone, t.Price)
			}
			t.Price = offering.Price
			t.Zones = append(t.Zones, zone)
		}
		if len(t.Zones) == len(zones) {
			types = append(types, t)
		}
	}
	if len(types) == 0 {
		return nil, fmt.Errorf("reading instance types: none of %d is for linux on amd64, on demand in %v", len(file), zones)
	}
	return types, nil
}

// stock is the number of nodes of each instance type in each zone. It is never reached.
const stock = 100_000

// Offerings returns the instance types as offerings of Drover's kwok provider.
func Offerings(types []InstanceType) []configv1alpha1.Offering {
	var offerings []configv1alpha1.Offering
	for _, t := range types {
		o := configv1alpha1.Offering{Name: t.Name, Allocatable: map[string]string{}, Cost: t.Price}
		for name, quantity := range t.Allocatable {
			o.Allocatable[string(name)] = quantity.String()
		}
		for _, zone := range t.Zones {
			o.Domains = append(o.Domains, configv1alpha1.OfferingDomain{Name: zone, Stock: stock})
		}
		offerings = append(offerings, o)
	}
	return offerings
}

// LowerBound returns a lower bound for the price per hour of nodes with these resources.
func LowerBound(types []InstanceType, need corev1.ResourceList) float64 {
	offerings := make([]capacity.Offering, 0, len(types))
	for _, t := range types {
		offerings = append(offerings, capacity.Offering{Allocatable: capacity.ResourcesOf(t.Allocatable), Cost: t.Price})
	}
	return plan.LowerBound(offerings, capacity.ResourcesOf(need))
}
