package plan

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// A plan stores amounts for every node. Users can invent any number of resource names, so those that no node has are left
// out. Verdicts still name them.
func TestResourcesThatNoNodeHasTakeNoMemory(t *testing.T) {
	offerings := []capacity.Offering{{Name: "cpu", Allocatable: capacity.Resources{"cpu": 8000, "pods": 110}, Cost: 1,
		Domains: []capacity.Domain{{Name: "a", Available: 10}}}}
	c := &Cluster{ID: "c"}
	need := func(r capacity.Resources) {
		p := podneeds.Profile{Resources: r}
		c.Needs = append(c.Needs, podneeds.Need{ID: p.ID(), Profile: p, Count: 1})
	}
	need(capacity.Resources{"cpu": 4000})
	for i := range 1000 {
		r := capacity.Resources{"cpu": 1}
		for j := range 14 {
			r[corev1.ResourceName(fmt.Sprintf("example.com/r%d-%02d", i, j))] = 3
		}
		need(r)
	}
	if n := len(newResourceSpace(offerings, c).Names); n != 3 {
		t.Errorf("nodes are compared by %d resources, want 3", n)
	}
	plan := Make(offerings, c)
	if len(plan.Launches) != 1 {
		t.Errorf("%d launches, want 1 for the need that a node can carry", len(plan.Launches))
	}
	short := 0
	for _, v := range plan.Verdicts {
		if v.State == VerdictShort && strings.Contains(v.Reason, "3 of example.com/r") && strings.Contains(v.Reason, "-00") {
			short++
		}
	}
	if short != 1000 {
		t.Errorf("%d verdicts name the first resource that is missing, want 1000", short)
	}
}

// The search for a cheaper plan ends, so that one cluster cannot delay the others. All pods still get nodes.
func TestTheSearchForACheaperPlanIsBounded(t *testing.T) {
	var offerings []capacity.Offering
	for i := range 10 {
		o := capacity.Offering{Name: fmt.Sprint("o", i), Allocatable: capacity.Resources{"cpu": int64(4000 * (1 + i)), "pods": 110}, Cost: float64(1 + i)}
		for j := range 6 {
			o.Domains = append(o.Domains, capacity.Domain{Name: fmt.Sprint("d", j), Available: 10_000})
		}
		offerings = append(offerings, o)
	}
	c := &Cluster{ID: "c"}
	for i := range 2000 {
		p := podneeds.Profile{Resources: capacity.Resources{"cpu": int64(1000 + i)}, AntiAffinity: []podneeds.AntiAffinity{{TopologyKey: model.HostnameKey, Set: "s"}}}
		c.Needs = append(c.Needs, podneeds.Need{ID: p.ID(), Profile: p, Count: 5, Pending: 5})
	}
	p := plannerFor(offerings, c)
	p.Effort = 1000
	p.placeUnits()
	p.packNewNodes()
	if p.Effort > 0 || p.Effort < -10_000_000 {
		t.Errorf("effort left: %d, want it spent and not exceeded by far", p.Effort)
	}
	for _, need := range p.Needs {
		if p.Unplaced(need) > 0 {
			t.Fatalf("%d pods of need %s have no place", p.Unplaced(need), need.ID)
		}
	}
}
