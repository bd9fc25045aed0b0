package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func TestTheFeedHasWhatTheLimitsLeave(t *testing.T) {
	const gpu = "nvidia.com/gpu"
	inZoneA := []capacity.Requirement{oneOf(corev1.LabelTopologyZone, "a")}
	for name, c := range map[string]struct {
		policy []configv1alpha1.Limit
		quota  *podneeds.Quota
		pool   capacity.Resources
		// dearZone doubles the prices in zone b.
		dearZone bool
		// want has the count and the limits, as left/perNode+exempt, of the two offerings, when a machine of the large one runs.
		want string
	}{
		"no limit":           {want: "large 19 [] small 20 []"},
		"another cluster":    {policy: []configv1alpha1.Limit{{Cluster: "west", Machines: 1}}, want: "large 19 [] small 20 []"},
		"a launch rate":      {policy: []configv1alpha1.Limit{{LaunchesPerMinute: 1}}, want: "large 19 [] small 20 []"},
		"one offering":       {policy: []configv1alpha1.Limit{{Offering: "large", Machines: 3}}, want: "large 2 [2/1] small 20 []"},
		"all machines":       {policy: []configv1alpha1.Limit{{Machines: 3}}, want: "large 2 [2/1] small 2 [2/1]"},
		"the tightest first": {policy: []configv1alpha1.Limit{{Machines: 4, CostPerHour: 20}}, want: "large 1 [12/8 3/1] small 3 [3/1 12/1]"},
		"a NodePool":         {pool: capacity.Resources{gpu: 12}, want: "large 0 [4/8] small 4 [4/1]"},
		"a CapacityQuota":    {quota: &podneeds.Quota{Limits: capacity.Resources{gpu: 24}}, want: "large 2 [16/8] small 16 [16/1]"},
		"a quota of one zone": {quota: &podneeds.Quota{Requirements: inZoneA, Limits: capacity.Resources{gpu: 16}},
			want: "large 11 [8/8+10 varies] small 18 [8/1+10 varies]"},
		"a quota of no zone": {quota: &podneeds.Quota{Requirements: []capacity.Requirement{oneOf(corev1.LabelTopologyZone, "c")},
			Limits: capacity.Resources{gpu: 16}}, want: "large 19 [] small 20 []"},
		"a quota for a label that is chosen": {quota: &podneeds.Quota{Requirements: []capacity.Requirement{oneOf("team", "red")},
			Limits: capacity.Resources{gpu: 16}}, want: "large 19 [16/8+19 varies] small 20 [16/1+20 varies]"},
		"the same limit twice": {policy: []configv1alpha1.Limit{{Machines: 3}, {Cluster: "east", Machines: 3}}, want: "large 2 [2/1] small 2 [2/1]"},
		"a zone costs more":    {policy: []configv1alpha1.Limit{{CostPerHour: 24}}, dearZone: true, want: "large 2 [16/8 varies] small 13 [16/1 varies]"},
		"an unreadable quota":  {quota: &podneeds.Quota{Problem: "unreadable"}, want: "large 0 [0/1] small 0 [0/1]"},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.Limits = c.policy
			e := newEngine(policy)
			group := &provider.NodeGroup{Name: "NodePool gpus", Limits: c.pool}
			offerings := []provider.Offering{offeringInTwoZones("large", 8, group), offeringInTwoZones("small", 1, group)}
			for i := range offerings {
				offerings[i].Choices = []capacity.Requirement{oneOf("team", "red", "blue")}
				if c.dearZone {
					offerings[i].Domains[1].Cost = 2 * offerings[i].Cost
				}
			}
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
				got = append(got, fmt.Sprint(row.Name, " ", row.AvailableCount, " ", limitTexts(row.Limits)))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("the feed has %v, want %s", got, c.want)
			}
		})
	}
}

func limitTexts(rows []*fleetpb.OfferingLimit) (texts []string) {
	for _, l := range rows {
		text := fmt.Sprint(l.Left, "/", l.PerNode)
		if l.Exempt > 0 {
			text += fmt.Sprint("+", l.Exempt)
		}
		if l.Varies {
			text += " varies"
		}
		texts = append(texts, text)
	}
	return texts
}

func TestExemptNodesDoNotRevealASharedStock(t *testing.T) {
	limit := plan.Limit{Unit: plan.UnitMachines, Requirements: []capacity.Requirement{oneOf(corev1.LabelTopologyZone, "a")}}
	o := offeringInTwoZones("large", 8, nil)
	for stock := int32(16); stock < 20; stock++ {
		r := newRowLimits([]plan.Limit{limit})
		r.allowed(&o, o.Domains, func(*capacity.Domain) int32 { return stock })
		if exempt := r.rows(true)[0].Exempt; exempt != 19 {
			t.Errorf("a stock of %d is shown as at most %d, want 19", stock, exempt)
		}
	}
}

func TestADispatcherSeesWhichPoolsShareALimit(t *testing.T) {
	policy := testPolicy()
	policy.Limits = []configv1alpha1.Limit{{Machines: 5}}
	e := newEngine(policy)
	group := &provider.NodeGroup{Name: "NodePool gpus", Limits: capacity.Resources{"nvidia.com/gpu": 80}}
	e.SetOfferings(epoch, []provider.Offering{offeringInTwoZones("large", 8, group), offeringInTwoZones("small", 1, group)})
	inZoneA := podneeds.Quota{Requirements: []capacity.Requirement{oneOf(corev1.LabelTopologyZone, "a")}, Limits: capacity.Resources{"nvidia.com/gpu": 18}}
	e.send(epoch, &rollups.RollUp{Cluster: "east", Quotas: []podneeds.Quota{inZoneA}})
	e.send(epoch, &rollups.RollUp{Cluster: "west"})
	err := e.Dispatch().Reserve(epoch, &rollups.Reservation{
		Key: rollups.ReservationKey{Dispatcher: "hub", ID: "job"}, Cluster: "east", TTL: time.Minute,
		Machines: map[inventory.Pool]int32{{Offering: "large", Domain: "a"}: 2},
	})
	if err != nil {
		t.Fatal(err)
	}
	for cluster, want := range map[string][]string{
		"east": {
			"large a: 0 [3/1 2/8 64/8] of 2 [5/1 18/8 80/8]", "large b: 3 [3/1 64/8] of 5 [5/1 80/8]",
			"small a: 2 [3/1 2/1 64/1] of 5 [5/1 18/1 80/1]", "small b: 3 [3/1 64/1] of 5 [5/1 80/1]",
		},
		"west": {
			"large a: 5 [5/1 80/8] of 5 [5/1 80/8]", "large b: 5 [5/1 80/8] of 5 [5/1 80/8]",
			"small a: 5 [5/1 80/1] of 5 [5/1 80/1]", "small b: 5 [5/1 80/1] of 5 [5/1 80/1]",
		},
	} {
		var got []string
		for _, p := range e.Dispatch().Describe(epoch, "hub", cluster).Pools {
			got = append(got, fmt.Sprintf("%s %s: %d %v of %d %v", p.Offering, p.Domain, p.Available, limitTexts(p.Limits), p.Total, limitTexts(p.TotalLimits)))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the pools %q, want %q", cluster, got, want)
		}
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
