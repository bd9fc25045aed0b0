package load

import (
	"fmt"
	"math"
	"slices"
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
		list.Items = append(list.Items, runtime.RawExtension{Object: newService(random, i, newSmallSize(random))})
	}
	return list
}

// Scenario returns services of which a fifth gets a new size in each hour. They are repeated a number of times, so that the pods, the cores,
// the rules and the changes are all in proportion. Each copy has its own memory request, so that it is a need of its own.
func Scenario(seed uint64, services, times, days int) (*simulate.Scenario, error) {
	hours := 24 * days
	random := workloads.NewRandom(seed)
	originals := make([]scalingService, services)
	for i := range originals {
		originals[i] = newScalingService(random, hours)
	}
	builder := workloads.Builder{Cluster: simulate.Cluster{ID: "main"}, Length: time.Duration(hours) * time.Hour}
	for i, s := range slices.Repeat(originals, times) {
		if i >= services {
			s.memory = newMemory(random, s.size)
		}
		service := newDeployment(i, s.size, s.memory, s.rule)
		builder.Deployment(service.Name, service.Spec.Template, s.replicas, time.Hour, time.Duration(i%60)*time.Minute)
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

// scalingService is a service with its replicas in each hour.
type scalingService struct {
	size     serviceSize
	memory   int
	rule     rule
	replicas []int
}

func newScalingService(random workloads.Random, hours int) scalingService {
	s := scalingService{size: newSmallSize(random)}
	s.memory = newMemory(random, s.size)
	s.rule = newRule(random)
	changes := workloads.NewRandom(random.Uint64()) // so that the length of a scenario does not change its services
	s.replicas = []int{s.size.replicas}
	for hour := 1; hour < hours; hour++ {
		next := s.replicas[hour-1]
		if changes.IntN(5) == 0 {
			next = max(2, int(math.Round(float64(s.size.replicas)*(0.5+changes.Float64()))))
		}
		s.replicas = append(s.replicas, next)
	}
	return s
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
