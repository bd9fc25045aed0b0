package comparison

import (
	"fmt"
	"math/rand/v2"

	corev1 "k8s.io/api/core/v1"
)

// Region returns a catalogue of the size of a cloud's region: 90 families in 10 sizes, a tenth of them with GPUs. A node has 30 labels.
// The prices are made up. Spot costs 30% to 60% of the price on demand, and differs by type and zone.
func Region() Catalogue {
	c := Catalogue{Name: "900 types"}
	random := rand.New(rand.NewPCG(1, 1))
	for family := range 90 {
		memory := []int64{2, 4, 8, 2, 4, 8, 16}[family%7] // GiB for each core
		core := (0.033 + 0.0038*float64(memory)) * (0.85 + 0.6*random.Float64())
		spot := 0.3 + 0.2*random.Float64()
		for _, cores := range []int64{2, 4, 8, 16, 32, 48, 64, 96, 128, 192} {
			gpus := int64(0)
			if family%10 == 9 {
				gpus = min(1+cores/13, 8)
			}
			t := instanceType(fmt.Sprintf("f%d-%d", family, cores), cores, memory, gpus, core*float64(cores)+0.8*float64(gpus), 0)
			t.SpotPrices = map[string]float64{}
			t.Labels = map[string]string{corev1.LabelInstanceTypeStable: t.Name}
			for _, zone := range t.Zones {
				t.SpotPrices[zone] = t.Price * (spot + 0.1*random.Float64())
				t.SpotPrice = max(t.SpotPrice, t.SpotPrices[zone])
			}
			for i := range 27 {
				t.Labels[fmt.Sprint("example.com/trait-", i)] = fmt.Sprint([]int64{int64(family), cores, memory}[i%3])
			}
			c.Types = append(c.Types, t)
		}
	}
	return c
}

// RegionMixes returns two sets of 5,000 pods: in the 12 Shapes, and in 250 services, a fifth of which do not run on spot nodes.
func RegionMixes() []Mix {
	daemons := []corev1.ResourceList{requests("100m", "200Mi"), requests("50m", "100Mi")}
	shapes := Mix{Name: "12 sizes", Daemons: daemons}
	services := Mix{Name: "250 services", Daemons: daemons}
	for i, n := range Counts(5000) {
		shapes.Pods = append(shapes.Pods, Pods{Name: Shapes[i].Name, Count: n, Requests: Shapes[i].Requests})
	}
	random := rand.New(rand.NewPCG(2, 2))
	for i := range 250 {
		cpu := fmt.Sprint(50*(1+random.IntN(40)), "m")
		memory := fmt.Sprint(128*(1+random.IntN(48)), "Mi")
		services.Pods = append(services.Pods, Pods{Name: fmt.Sprint("service-", i), Count: 20, Requests: requests(cpu, memory), OnDemand: i%5 == 0})
	}
	return []Mix{shapes, services}
}
