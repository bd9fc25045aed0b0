package engine

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestTheFeedHasWhatTheLimitsLeave(t *testing.T) {
	const gpu = "nvidia.com/gpu"
	inZoneA := []capacity.Requirement{oneOf(corev1.LabelTopologyZone, "a")}
	for name, c := range map[string]struct {
		policy []configv1alpha1.Limit
		quota  *podneeds.Quota
		pool   capacity.Resources
		// want has the count and the limits of the two offerings, when a machine of the large one runs.
		want string
	}{
		"no limit":            {want: "large 19 [] small 20 []"},
		"another cluster":     {policy: []configv1alpha1.Limit{{Cluster: "west", Machines: 1}}, want: "large 19 [] small 20 []"},
		"a launch rate":       {policy: []configv1alpha1.Limit{{LaunchesPerMinute: 1}}, want: "large 19 [] small 20 []"},
		"one offering":        {policy: []configv1alpha1.Limit{{Offering: "large", Machines: 3}}, want: "large 2 [2/1] small 20 []"},
		"all machines":        {policy: []configv1alpha1.Limit{{Machines: 3}}, want: "large 2 [2/1] small 2 [2/1]"},
		"the tightest first":  {policy: []configv1alpha1.Limit{{Machines: 4, CostPerHour: 20}}, want: "large 1 [12/8 3/1] small 3 [3/1 12/1]"},
		"a NodePool":          {pool: capacity.Resources{gpu: 12}, want: "large 0 [4/8] small 4 [4/1]"},
		"a CapacityQuota":     {quota: &podneeds.Quota{Limits: capacity.Resources{gpu: 24}}, want: "large 2 [16/8] small 16 [16/1]"},
		"a quota of one zone": {quota: &podneeds.Quota{Requirements: inZoneA, Limits: capacity.Resources{gpu: 16}}, want: "large 11 [] small 18 []"},
		"an unreadable quota": {quota: &podneeds.Quota{Problem: "unreadable"}, want: "large 0 [0/1] small 0 [0/1]"},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.Limits = c.policy
			e := newEngine(policy)
			group := &provider.NodeGroup{Name: "NodePool gpus", Limits: c.pool}
			offerings := []provider.Offering{offeringInTwoZones("large", 8, group), offeringInTwoZones("small", 1, group)}
			e.SetOfferings(epoch, offerings)
			running := &machine.Machine{State: machine.Active, Request: provider.Request{Ref: provider.Ref{ID: "m"}, Offering: "large", Domain: "a"}}
			running.Allocatable = offerings[0].Allocatable
			running.Cost = offerings[0].Cost
			running.Labels = offerings[0].Domains[0].Labels
			e.cluster("east", epoch).machines.Add(running)
			if c.quota != nil {
				e.send(epoch, &rollups.RollUp{Cluster: "east", Quotas: []podneeds.Quota{*c.quota}})
			}
			var got []string
			for _, row := range e.Feed(epoch, "east").Offerings {
				var limits []string
				for _, l := range row.Limits {
					limits = append(limits, fmt.Sprint(l.Left, "/", l.PerNode))
				}
				got = append(got, fmt.Sprint(row.Name, " ", row.AvailableCount, " ", limits))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("the feed has %v, want %s", got, c.want)
			}
		})
	}
}

// offeringInTwoZones has ten machines in each zone. A GPU costs 1.
func offeringInTwoZones(name string, gpus int64, group *provider.NodeGroup) provider.Offering {
	o := provider.Offering{NodeGroup: group}
	o.Name = name
	o.Cost = float64(gpus)
	o.Allocatable = capacity.Resources{"nvidia.com/gpu": gpus}
	for _, zone := range []string{"a", "b"} {
		o.Domains = append(o.Domains, capacity.Domain{Name: zone, Available: 10, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
	}
	return o
}

func TestAChangedLimitIsPublished(t *testing.T) {
	limited := testPolicy()
	limited.Limits = []configv1alpha1.Limit{{Machines: 1}}
	quotas := []podneeds.Quota{{Limits: capacity.Resources{"cpu": 1}}}
	for name, change := range map[string]func(*Engine){
		"of the policy":   func(e *Engine) { e.SetPolicy(epoch, limited) },
		"a CapacityQuota": func(e *Engine) { e.send(epoch, &rollups.RollUp{Cluster: "east", Quotas: quotas}) },
	} {
		e := newEngine(testPolicy())
		e.send(epoch, &rollups.RollUp{Cluster: "east"})
		e.clusters["east"].Pending.PublishesFeed = false
		change(e)
		if !e.clusters["east"].Pending.PublishesFeed {
			t.Errorf("a limit %s has changed, and no feed is published", name)
		}
	}
}
