package karpenter

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Selection selects the offerings of a catalogue.
type Selection struct {
	// InstanceTypes has to match the whole name; nil: all.
	InstanceTypes *regexp.Regexp
	// CapacityTypes, such as on-demand and spot, and Zones; empty: all.
	CapacityTypes, Zones []string
}

// instanceType is the common form of both sources.
type instanceType struct {
	allocatable corev1.ResourceList
	labels      map[string]string
	sold        []sale
}

type sale struct {
	capacityType, zone string
	price              float64
}

// unknownStock is the limit of each domain, as Karpenter does not report a stock.
const unknownStock = 1000

// FromMetrics returns the offerings in Karpenter's metrics, which only its AWS provider has. They have no devices, and their
// allocatable resources are estimated: the autoscaler learns the real ones from the first nodes.
func FromMetrics(metrics io.Reader, selection Selection) ([]configv1alpha1.Offering, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(metrics)
	if err != nil {
		return nil, fmt.Errorf("reading Karpenter's metrics: %w", err)
	}
	each := func(name string, f func(labels map[string]string, value float64)) {
		for _, m := range families["karpenter_cloudprovider_instance_type_"+name].GetMetric() {
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			f(labels, cmp.Or(m.GetGauge().GetValue(), m.GetUntyped().GetValue()))
		}
	}
	types := map[string]*instanceType{}
	each("cpu_cores", func(labels map[string]string, cores float64) {
		t := &instanceType{allocatable: corev1.ResourceList{corev1.ResourceCPU: leftOfCores(cores)}}
		name := labels["instance_type"]
		if arm.MatchString(name) {
			t.labels = map[string]string{corev1.LabelArchStable: "arm64"}
		}
		types[name] = t
	})
	each("memory_bytes", func(labels map[string]string, bytes float64) {
		if t := types[labels["instance_type"]]; t != nil {
			t.allocatable[corev1.ResourceMemory] = leftOfMemory(bytes)
		}
	})
	available := map[string]bool{}
	key := func(labels map[string]string) string {
		return labels["instance_type"] + " " + labels["capacity_type"] + " " + labels["zone"]
	}
	each("offering_available", func(labels map[string]string, value float64) { available[key(labels)] = value == 1 })
	each("offering_price_estimate", func(labels map[string]string, price float64) {
		if t := types[labels["instance_type"]]; t != nil && available[key(labels)] {
			t.sold = append(t.sold, sale{labels["capacity_type"], labels["zone"], price})
		}
	})
	if len(types) == 0 {
		return nil, errors.New("reading Karpenter's metrics: no karpenter_cloudprovider_instance_type_cpu_cores: its cloud provider does not have them, or " +
			"there is no NodePool")
	}
	return offerings(types, selection)
}

// arm matches the names of AWS's arm64 instance types, as the metrics do not have the architecture: they have a g after the generation.
var arm = regexp.MustCompile(`^(a1|[a-z]+\d+g[a-z]*|p6e-gb\d+)\.`)

// leftOfCores estimates the allocatable CPU: 6% of the first core are reserved, 1% of the second, and less of the others.
func leftOfCores(cores float64) resource.Quantity {
	taken := 60.0
	for core, share := range []float64{10, 5, 5} {
		if cores > float64(core+1) {
			taken += share
		}
	}
	taken += 2.5 * max(cores-4, 0)
	return *resource.NewMilliQuantity(int64(cores*1000-taken), resource.DecimalSI)
}

// leftOfMemory estimates the allocatable memory: the hypervisor takes 7.5%. 255Mi and 11Mi for each pod are reserved, and
// 100Mi are the eviction threshold.
func leftOfMemory(bytes float64) resource.Quantity {
	const mi, pods = 1 << 20, 110
	return *resource.NewQuantity(int64(bytes*0.925-(255+11*pods+100)*mi)/mi*mi, resource.BinarySI)
}

// kwokReserved is what Karpenter's kwok cloud provider subtracts from the resources of each instance type.
var kwokReserved = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("10Mi")}

// InstanceType is an instance type in the file format of Karpenter's kwok cloud provider.
type InstanceType struct {
	Name             string
	Architecture     string
	OperatingSystems []string
	// Resources of the Node.
	Resources corev1.ResourceList
	Offerings []struct {
		Price        float64
		Available    bool
		Requirements []corev1.NodeSelectorRequirement
	}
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

// ReadInstanceTypes reads a JSON file of instance types.
func ReadInstanceTypes(data []byte) (types []InstanceType, err error) {
	if err := json.Unmarshal(data, &types); err != nil {
		return nil, fmt.Errorf("reading instance types: %w", err)
	}
	for i, t := range types {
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
func FromInstanceTypes(data []byte, selection Selection) ([]configv1alpha1.Offering, error) {
	file, err := ReadInstanceTypes(data)
	if err != nil {
		return nil, err
	}
	types := map[string]*instanceType{}
	for _, entry := range file {
		if !slices.Contains(entry.OperatingSystems, string(corev1.Linux)) {
			continue
		}
		t := &instanceType{allocatable: entry.Resources, labels: map[string]string{corev1.LabelArchStable: entry.Architecture}}
		for i, o := range entry.Offerings {
			if capacityType, zone := entry.Sold(i); o.Available {
				t.sold = append(t.sold, sale{capacityType, zone, o.Price})
			}
		}
		types[entry.Name] = t
	}
	return offerings(types, selection)
}

// offerings returns one offering for each instance type and capacity type, with the highest price of all zones.
func offerings(types map[string]*instanceType, selection Selection) (out []configv1alpha1.Offering, err error) {
	allowed := func(list []string, value string) bool { return len(list) == 0 || slices.Contains(list, value) }
	for _, name := range slices.Sorted(maps.Keys(types)) {
		t := types[name]
		if r := selection.InstanceTypes; r != nil && r.FindString(name) != name {
			continue
		}
		slices.SortFunc(t.sold, func(a, b sale) int {
			return cmp.Or(cmp.Compare(a.capacityType, b.capacityType), cmp.Compare(a.zone, b.zone))
		})
		for _, s := range t.sold {
			if s.price <= 0 || !allowed(selection.CapacityTypes, s.capacityType) || !allowed(selection.Zones, s.zone) {
				continue // reserved capacity has no price
			}
			id := offeringName(name, s.capacityType)
			if len(out) == 0 || out[len(out)-1].Name != id {
				o := configv1alpha1.Offering{Name: id, InstanceType: name, Labels: map[string]string{labelCapacityType: s.capacityType},
					Allocatable: map[string]string{}, StockUnknown: true}
				maps.Copy(o.Labels, t.labels)
				for resource, amount := range t.allocatable {
					o.Allocatable[string(resource)] = amount.String()
				}
				out = append(out, o)
			}
			o := &out[len(out)-1]
			o.Cost = max(o.Cost, s.price)
			o.Domains = append(o.Domains, configv1alpha1.OfferingDomain{Name: s.zone, Stock: unknownStock})
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("none of %d instance types is selected and available", len(types))
	}
	return out, nil
}

var notInNames = regexp.MustCompile(`[^a-z0-9-]+`)

func offeringName(instanceType, capacityType string) string {
	name := notInNames.ReplaceAllString(strings.ToLower(instanceType+"-"+capacityType), "-")
	return strings.Trim(name[:min(len(name), validation.DNS1123LabelMaxLength)], "-")
}
