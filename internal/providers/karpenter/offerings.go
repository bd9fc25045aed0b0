package karpenter

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// Selection selects the offerings of a catalogue.
type Selection struct {
	// InstanceTypes has to match the whole name; nil: all.
	InstanceTypes *regexp.Regexp
	// CapacityTypes, such as on-demand and spot, and Zones; empty: all.
	CapacityTypes, Zones []string
	// NodeClass is the EC2NodeClass of the nodes, for FromMetrics; nil: Linux with default settings.
	NodeClass *unstructured.Unstructured
	// Note is called with each field or instance type that FromMetrics cannot honour. It may be nil.
	Note func(string)
}

func (s *Selection) has(instanceType, capacityType, zone string) bool {
	allowed := func(list []string, value string) bool { return len(list) == 0 || slices.Contains(list, value) }
	return allowed(s.CapacityTypes, capacityType) && allowed(s.Zones, zone) &&
		(s.InstanceTypes == nil || s.InstanceTypes.FindString(instanceType) == instanceType)
}

// unknownStock is the limit of each domain, as Karpenter does not report a stock.
const unknownStock = 1000

// kwokReserved is what Karpenter's kwok cloud provider subtracts from the resources of each instance type.
var kwokReserved = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("10Mi")}

// InstanceType is an instance type in the file format of Karpenter's kwok cloud provider.
type InstanceType struct {
	Name             string
	Architecture     string
	OperatingSystems []string
	// Resources of the Node.
	Resources kwokResources
	Offerings []struct {
		Price        float64
		Available    bool
		Requirements []corev1.NodeSelectorRequirement
		// These fields of Karpenter's offerings are not read.
		ReservationCapacity, CapacityOverride, OverheadOverride json.RawMessage `json:",omitempty"`
	}
}

// kwokResources is a ResourceList that refuses quantities above the limits of package decoding.
type kwokResources corev1.ResourceList

// UnmarshalJSON implements json.Unmarshaler.
func (r *kwokResources) UnmarshalJSON(data []byte) error {
	if err := decoding.Strict(data, (*corev1.ResourceList)(r)); err != nil {
		return fmt.Errorf("resources: %w", err)
	}
	return nil
}

// Sold returns the capacity type and the zone of an offering.
func (t *InstanceType) Sold(offering int) (capacityType, zone string) {
	for _, r := range t.Offerings[offering].Requirements {
		switch r.Key {
		case labelCapacityType:
			capacityType = strings.Join(r.Values, ",")
		case corev1.LabelTopologyZone:
			zone = strings.Join(r.Values, ",")
		}
	}
	return capacityType, zone
}

// ReadInstanceTypes reads a JSON file of instance types. As in Karpenter, the case of a field's name does not matter.
func ReadInstanceTypes(data []byte) (types []InstanceType, err error) {
	text, err := decoding.Text(data)
	if err != nil {
		return nil, fmt.Errorf("reading instance types: %w", err)
	}
	var items []json.RawMessage
	if err := json.Unmarshal(text, &items); err != nil {
		return nil, fmt.Errorf("reading instance types: %w", err)
	}
	types = make([]InstanceType, len(items))
	for i, item := range items {
		t := &types[i]
		decoder := json.NewDecoder(bytes.NewReader(item))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(t); err != nil {
			return nil, fmt.Errorf("reading instance types: [%d] %q: %w", i, t.Name, err)
		}
		if t.Resources == nil {
			return nil, fmt.Errorf("reading instance types: [%d].resources: %q has none", i, t.Name)
		}
		for name, quantity := range kwokReserved {
			left := t.Resources[name]
			left.Sub(quantity)
			t.Resources[name] = left
		}
	}
	return types, nil
}

// FromInstanceTypes returns the offerings in a JSON file of instance types.
func FromInstanceTypes(data []byte, selection Selection) (out []configv1alpha1.Offering, err error) {
	types, err := ReadInstanceTypes(data)
	if err != nil {
		return nil, err
	}
	types = slices.DeleteFunc(types, func(t InstanceType) bool { return !slices.Contains(t.OperatingSystems, string(corev1.Linux)) })
	slices.SortStableFunc(types, func(a, b InstanceType) int { return cmp.Compare(a.Name, b.Name) })
	for i := range types {
		out = append(out, types[i].selected(&selection)...)
	}
	return checked(out, len(types))
}

// selected returns one offering for each capacity type, with the highest price of its zones.
func (t *InstanceType) selected(selection *Selection) (out []configv1alpha1.Offering) {
	prices := map[string]map[string]float64{} // by capacity type and zone
	for i, o := range t.Offerings {
		if capacityType, zone := t.Sold(i); o.Available && o.Price > 0 && selection.has(t.Name, capacityType, zone) {
			if prices[capacityType] == nil {
				prices[capacityType] = map[string]float64{}
			}
			prices[capacityType][zone] = o.Price
		}
	}
	for _, capacityType := range slices.Sorted(maps.Keys(prices)) {
		o := configv1alpha1.Offering{Name: ec2.Name(t.Name, capacityType), InstanceType: t.Name, Allocatable: map[string]string{}, StockUnknown: true,
			Labels: map[string]string{labelCapacityType: capacityType, corev1.LabelArchStable: t.Architecture}}
		for name, amount := range t.Resources {
			if amount.Sign() > 0 {
				o.Allocatable[string(name)] = amount.String()
			}
		}
		for _, zone := range slices.Sorted(maps.Keys(prices[capacityType])) {
			o.Cost = max(o.Cost, prices[capacityType][zone])
			o.Domains = append(o.Domains, configv1alpha1.OfferingDomain{Name: zone, Stock: unknownStock})
		}
		out = append(out, o)
	}
	return out
}

// checked returns the offerings that were selected from so many instance types, if the autoscaler would start with them.
func checked(offerings []configv1alpha1.Offering, types int) ([]configv1alpha1.Offering, error) {
	if len(offerings) == 0 {
		return nil, fmt.Errorf("none of %d instance types is selected and available", types)
	}
	list := (&configv1alpha1.OfferingList{Offerings: offerings}).DeepCopy()
	list.Default()
	if errs := list.Validate(); len(errs) > 0 {
		return nil, fmt.Errorf("the offerings would be invalid: %w", errs[0])
	}
	return offerings, nil
}
