package plan

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// complementary returns offerings and needs with much CPU or much memory. The plan first adds nodes of two offerings for
// these pods, and then replaces them by cheaper ones of a third offering. Nine nodes in zone a are full.
func complementary(kinds int, count int32) ([]capacity.Offering, *Cluster) {
	var offerings []capacity.Offering
	for _, o := range []struct {
		name        string
		cpu, memory int64
		cost        float64
	}{{"compute", 16, 16, 10}, {"memory", 4, 64, 10}, {"general", 16, 64, 14}} {
		offering := capacity.Offering{Name: o.name, Cost: o.cost, Allocatable: capacity.Resources{"cpu": o.cpu * 1000, "memory": o.memory << 30}}
		for _, zone := range []string{"a", "b", "c"} {
			offering.Domains = append(offering.Domains, capacity.Domain{Name: zone, Available: 100, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
		}
		offerings = append(offerings, offering)
	}
	c := &Cluster{ID: "c"}
	for i := range kinds {
		request := capacity.Resources{"cpu": 4000 - int64(i), "memory": 1 << 30}
		if i%2 > 0 {
			request = capacity.Resources{"cpu": 500 - int64(i), "memory": 14 << 30}
		}
		c.Needs = append(c.Needs, podneeds.Need{ID: fmt.Sprint(i), Count: count, Pending: count, Profile: podneeds.Profile{Resources: request}})
	}
	for i := range 9 {
		c.Machines = append(c.Machines, Machine{ID: fmt.Sprint("full-", i), Offering: "compute", Domain: "a", State: MachineActive,
			Labels: offerings[0].Domains[0].Labels, Allocatable: capacity.Resources{"cpu": 1}})
	}
	return offerings, c
}

func TestReplacedNodesReturnToTheStock(t *testing.T) {
	offerings, c := complementary(64, 3) // as many demands as one linear program takes
	// The plan adds nodes until there are 200, for one pod.
	c.Needs = append(c.Needs, podneeds.Need{ID: "spread", Count: 1, Pending: 1, Profile: podneeds.Profile{Priority: -1,
		Resources: capacity.Resources{"cpu": 4000}, Spread: []podneeds.Spread{{TopologyKey: model.HostnameKey, MinDomains: 200}}}})
	p := plannerFor(offerings, c)
	p.placeUnits()
	zones := map[string]int{}
	left := int32(0)
	added := int32(0)
	for _, stock := range p.Stock {
		left += stock
	}
	for _, node := range p.Nodes {
		if node.Machine == nil {
			added++
		}
		zones[p.Zones[node.Zone]]++
	}
	if left+added != 900 {
		t.Errorf("%d nodes are added and %d are left, want 900 together", added, left)
	}
	if max(zones["a"], zones["b"], zones["c"])-min(zones["a"], zones["b"], zones["c"]) > 1 {
		t.Errorf("the zones have %v nodes, want as many in each", zones)
	}
}

func TestCheaperNodesKeepASoftSpread(t *testing.T) {
	offerings, c := complementary(2, 24)
	for i := range c.Needs {
		c.Needs[i].Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway}}
	}
	p := plannerFor(offerings, c)
	p.placeUnits()
	for _, need := range p.Needs {
		if pods := p.StateOf(need).Counts[corev1.LabelTopologyZone]; pods["a"] != 8 || pods["b"] != 8 || pods["c"] != 8 {
			t.Errorf("the zones have %v pods, want 8 in each", pods)
		}
	}
}
