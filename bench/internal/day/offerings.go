package day

import (
	"fmt"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

var families = []struct {
	name         string
	gibPerCore   int
	pricePerCore float64
}{{"c", 2, 0.03825}, {"m", 4, 0.0432}, {"r", 8, 0.0567}}

var sizes = []struct{ cores, allocatableMilliCores, pods int }{
	{2, 1930, 29}, {4, 3920, 58}, {8, 7910, 58}, {16, 15890, 234}, {32, 31850, 234}, {64, 63770, 737},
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
