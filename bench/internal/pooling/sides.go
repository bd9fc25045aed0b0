package pooling

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/simulate"
)

const (
	machines = 32
	share    = 8
	// price is that of a machine for an hour, prepaid or not. The planner knows prepaid machines by tokenPrice.
	price      = 30
	tokenPrice = 1e-5
)

// Side is a way to divide the machines. Drover's autoscaler launches and reclaims them on all sides.
type Side string

const (
	// Split gives each cluster its own 8 machines.
	Split Side = "fixed split"
	// FirstCome hides the stock, as if each cluster had its own autoscaler. The first launch after a machine has become free gets it.
	// A cluster tries again at most a minute after a refusal.
	FirstCome Side = "first come"
	// Shares hands out free machines by priority, and then to clusters below their guaranteed 8.
	Shares Side = "shares"
	// Preemption also takes machines that other clusters use.
	Preemption Side = "shares, preemption"
)

// Variant has the conditions that are the same for all sides.
type Variant struct {
	// SchedulerPreempts lets a pod that finds no node preempt one in its own cluster. Otherwise it only comes first in the queue.
	SchedulerPreempts bool
	// OnDemand makes the 32 machines prepaid, and adds on-demand machines for the rest.
	OnDemand bool
}

func scenario(jobs []Job, side Side, variant Variant) (*simulate.Scenario, error) {
	s := simulate.Scenario{
		Until:     metav1.Duration{Duration: 2 * day},
		Policy:    side.policy(),
		Offerings: side.offerings(price),
		Nodes:     []simulate.NodeBehaviour{{Launch: metav1.Duration{Duration: 90 * time.Second}, Register: metav1.Duration{Duration: 30 * time.Second}}},
	}
	if variant.OnDemand {
		s.Offerings = append(side.offerings(tokenPrice), offering("on-demand", price, 1000))
	}
	for _, id := range clusters {
		s.Clusters = append(s.Clusters, simulate.Cluster{ID: id})
	}
	for _, job := range jobs {
		s.Events = append(s.Events, job.event())
	}
	slices.SortStableFunc(s.Events, func(a, b simulate.Event) int { return cmp.Compare(a.At.Duration, b.At.Duration) })
	// Only Parse sets the defaults and validates.
	file, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("encoding the scenario: %w", err)
	}
	return simulate.Parse(file)
}

func (s Side) policy() (policy configv1alpha1.PolicyConfig) {
	switch s {
	case FirstCome:
		policy.LaunchBackoffMax = &metav1.Duration{Duration: time.Minute}
	case Shares, Preemption:
		policy.Preemption = s == Preemption
		for _, id := range clusters {
			policy.Shares = append(policy.Shares, configv1alpha1.Share{Cluster: id, Guaranteed: share})
		}
	}
	return policy
}

func (s Side) offerings(cost float64) (all []configv1alpha1.Offering) {
	switch s {
	case Split:
		for _, id := range clusters {
			own := offering("reserved-"+id, cost, share)
			own.Clusters = []string{id}
			all = append(all, own)
		}
	case FirstCome:
		hidden := offering("reserved", cost, 0)
		hidden.StockUnknown = true
		hidden.Domains[0].HiddenStock = new(int32(machines))
		all = append(all, hidden)
	case Shares, Preemption:
		all = append(all, offering("reserved", cost, machines))
	}
	return all
}

func offering(name string, cost float64, stock int32) configv1alpha1.Offering {
	return configv1alpha1.Offering{
		Name: name, Cost: cost, Domains: []configv1alpha1.OfferingDomain{{Name: "zone", Stock: stock}},
		Allocatable: map[string]string{"cpu": "96", "memory": "900Gi", gpu: "8"},
	}
}
