package load

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

var zones = []string{"a", "b", "c"}

// instanceType is the number of an offering. There are four sizes, with three ratios of memory, in six generations.
type instanceType int

const (
	instanceTypes = 72
	// nodeType is that of all nodes at the start: 16 cores and 64 GiB.
	nodeType instanceType = 7
	// stock is that of a type in a zone. It is never short.
	stock = 2_000_000
)

func (t instanceType) name() string      { return fmt.Sprint("t", int(t)) }
func (t instanceType) cores() int64      { return 2 << (t % 4) }
func (t instanceType) gibPerCore() int64 { return 2 << (t / 4 % 3) }

// milliCPU and mib are allocatable.
func (t instanceType) milliCPU() int64 { return 995*t.cores() - 60 }
func (t instanceType) mib() int64      { return 920 * t.cores() * t.gibPerCore() }

func (t instanceType) cost() float64 {
	perCore := 0.034 + 0.0035*float64(t.gibPerCore())
	generation := float64(t / 12)
	return float64(t.cores()) * perCore * (1 + 0.02*generation)
}

// labels returns those of a node in a zone.
func (t instanceType) labels(zone string) map[string]string {
	return map[string]string{corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64", corev1.LabelInstanceTypeStable: t.name(),
		corev1.LabelTopologyZone: zone}
}

// Offerings returns 72 offerings with 2 to 16 cores, each in three zones.
func Offerings() []configv1alpha1.Offering {
	var offerings []configv1alpha1.Offering
	for t := range instanceType(instanceTypes) {
		o := configv1alpha1.Offering{Name: t.name(), InstanceType: t.name(), Cost: t.cost(),
			Allocatable: map[string]string{"cpu": fmt.Sprint(t.milliCPU(), "m"), "memory": fmt.Sprint(t.mib(), "Mi"), "pods": fmt.Sprint(maxPods)}}
		for _, zone := range zones {
			o.Domains = append(o.Domains, configv1alpha1.OfferingDomain{Name: zone, Stock: stock, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
		}
		offerings = append(offerings, o)
	}
	return offerings
}
