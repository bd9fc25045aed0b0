package day

import (
	"fmt"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

var families = []struct {
	name         string
	gibPerCore   int
	pricePerCore float64
}{
	{name: "c", gibPerCore: 2, pricePerCore: 0.03825},
	{name: "m", gibPerCore: 4, pricePerCore: 0.0432},
	{name: "r", gibPerCore: 8, pricePerCore: 0.0567},
}

var sizes = []struct{ cores, allocatableMilliCores, pods int }{
	{cores: 2, allocatableMilliCores: 1930, pods: 29},
	{cores: 4, allocatableMilliCores: 3920, pods: 58},
	{cores: 8, allocatableMilliCores: 7910, pods: 58},
	{cores: 16, allocatableMilliCores: 15890, pods: 234},
	{cores: 32, allocatableMilliCores: 31850, pods: 234},
	{cores: 64, allocatableMilliCores: 63770, pods: 737},
}

func offerings() []configv1alpha1.Offering {
	const stock = 1000
	var all []configv1alpha1.Offering
	for _, family := range families {
		for _, size := range sizes {
			all = append(all, configv1alpha1.Offering{
				Name:    fmt.Sprintf("%s-%d", family.name, size.cores),
				Cost:    family.pricePerCore * float64(size.cores),
				Domains: []configv1alpha1.OfferingDomain{{Name: "a", Stock: stock}, {Name: "b", Stock: stock}, {Name: "c", Stock: stock}},
				Allocatable: map[string]string{
					"cpu":    fmt.Sprint(size.allocatableMilliCores, "m"),
					"memory": fmt.Sprint(allocatableMiB(size.cores*family.gibPerCore, size.pods), "Mi"),
					"pods":   fmt.Sprint(size.pods),
				},
			})
		}
	}
	return all
}

// allocatableMiB subtracts the overhead of the virtual machine and the kubelet's reserve, as on EKS.
func allocatableMiB(gib, pods int) int {
	capacity := int(float64(gib) * 1024 * 0.925)
	reserved := 355 + 11*pods
	return capacity - reserved
}
