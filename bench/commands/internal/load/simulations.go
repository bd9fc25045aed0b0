package load

import (
	"fmt"
	"math"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/workloads"
	"github.com/drover-sh/drover/internal/simulate"
)

// Manifests returns Deployments.
func Manifests(seed uint64, services int) *metav1.List {
	random := workloads.NewRandom(seed)
	list := &metav1.List{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "List"}}
	for i := range services {
		list.Items = append(list.Items, runtime.RawExtension{Object: newSmallService(random, i)})
	}
	return list
}

// Scenario returns services of which a fifth gets a new size in each hour.
func Scenario(seed uint64, services, days int) (*simulate.Scenario, error) {
	hours := 24 * days
	random := workloads.NewRandom(seed)
	builder := workloads.Builder{Cluster: simulate.Cluster{ID: "main"}, Length: time.Duration(hours) * time.Hour}
	for i := range services {
		service := newSmallService(random, i)
		changes := workloads.NewRandom(random.Uint64()) // so that the length of a scenario does not change its services
		replicas := []int{int(*service.Spec.Replicas)}
		for hour := 1; hour < hours; hour++ {
			next := replicas[hour-1]
			if changes.IntN(5) == 0 {
				next = max(2, int(math.Round(float64(replicas[0])*(0.5+changes.Float64()))))
			}
			replicas = append(replicas, next)
		}
		builder.Deployment(service.Name, service.Spec.Template, replicas, time.Hour, time.Duration(i%60)*time.Minute)
	}
	scenario, err := builder.Scenario()
	if err != nil {
		return nil, err
	}
	for _, cores := range []int{4, 8, 16, 32} {
		scenario.Offerings = append(scenario.Offerings, offeringWith(cores))
	}
	return scenario, nil
}

func offeringWith(cores int) configv1alpha1.Offering {
	offering := configv1alpha1.Offering{Name: fmt.Sprint("c", cores), Cost: 0.048 * float64(cores),
		Allocatable: map[string]string{"cpu": fmt.Sprint(cores), "memory": fmt.Sprint(4*cores, "Gi"), "pods": "110"}}
	for _, zone := range zones {
		domain := configv1alpha1.OfferingDomain{Name: zone, Stock: 5000, Labels: map[string]string{corev1.LabelTopologyZone: zone}}
		offering.Domains = append(offering.Domains, domain)
	}
	return offering
}
