package engine

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// quietCluster is an engine with the cluster east, which has one pod on each machine. It counts the plans of that cluster.
type quietCluster struct {
	*Engine
	now   time.Time
	plans int
}

func offering(name string, cost float64, available int32) provider.Offering {
	return provider.Offering{Offering: capacity.Offering{Name: name, Cost: cost, Allocatable: capacity.Resources{"cpu": 4000, "pods": 10},
		Domains: []capacity.Domain{{Name: "a", Available: available}}}}
}

func needOf(pods, pending int32) []podneeds.Need {
	return []podneeds.Need{{ID: "web", Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 3000}}, Count: pods, Pending: pending}}
}

func newQuietCluster(offerings []provider.Offering) *quietCluster {
	q := &quietCluster{Engine: newEngine(testPolicy()), now: epoch}
	q.Planner = func(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
		for _, c := range clusters {
			if c.ID == "east" {
				q.plans++
			}
		}
		return plan.Fleet(offerings, clusters)
	}
	q.SetOfferings(q.now, offerings)
	return q
}

// start launches a machine for each pod of a cluster, and binds the pods.
func (q *quietCluster) start(cluster string, pods int32) {
	q.send(q.now, &rollups.RollUp{Cluster: cluster, Needs: needOf(pods, pods)})
	q.Pass(q.now)
	survey := map[string]map[string]int32{}
	for id := range q.clusters[cluster].machines.ByID {
		q.Report(q.now, cluster, []rollups.Observation{{ID: id, State: rollups.ObservedReady}})
		survey[id] = map[string]int32{"web": 1}
	}
	q.send(q.now, &rollups.RollUp{Cluster: cluster, Needs: needOf(pods, 0), Standing: survey})
}

// run lets time pass, and returns the number of plans. The clusters in reporting repeat their roll-ups.
func (q *quietCluster) run(d time.Duration, reporting ...string) (plans int) {
	q.plans = 0
	for end := q.now.Add(d); q.now.Before(end); q.now = q.now.Add(10 * time.Second) {
		for _, id := range reporting {
			q.Seen(q.now, id, 0)
		}
		if !q.PassDue().After(q.now) {
			q.Pass(q.now)
		}
	}
	return q.plans
}

func TestAnUnchangedClusterIsNotPlannedAgain(t *testing.T) {
	for _, nodes := range []int32{3, 250, largeClusterSize} {
		q := newQuietCluster([]provider.Offering{offering("dear", 1, 2000)})
		q.start("east", nodes)
		q.run(2*time.Hour, "east")
		if plans := q.run(3*time.Hour, "east"); plans > 0 || len(q.clusters["east"].machines.ByID) != int(nodes) {
			t.Errorf("%d nodes: %d plans, and %d machines", nodes, plans, len(q.clusters["east"].machines.ByID))
		}
	}
}

func TestAnUnchangedClusterFallsSilent(t *testing.T) {
	q := newQuietCluster([]provider.Offering{offering("dear", 1, 10)})
	q.start("east", 3)
	q.run(time.Hour, "east")
	q.run(q.Policy().SilentAfter + 10*time.Second)
	if !q.clusters["east"].demand.Silent {
		t.Error("the cluster is not silent")
	}
}

// Nothing wakes the cluster when another one frees stock.
func TestAnUnchangedClusterGetsCheaperMachinesThatBecomeFree(t *testing.T) {
	q := newQuietCluster([]provider.Offering{offering("cheap", 0.1, 3), offering("dear", 1, 10)})
	q.start("west", 3)
	q.start("east", 3)
	q.run(time.Hour, "east", "west")
	if plans := q.run(time.Hour, "east", "west"); plans > 0 {
		t.Fatalf("%d plans before the change", plans)
	}
	q.RemoveCluster(q.now, "west")
	q.run(replanPeriod+time.Minute, "east")
	if machines := len(q.clusters["east"].machines.ByID); machines <= 3 {
		t.Errorf("%d machines, so none was launched for the saving", machines)
	}
}

// After a restart, savings are expected to last only briefly.
func TestAnUnchangedClusterMakesASavingOnceThatPays(t *testing.T) {
	q := newQuietCluster([]provider.Offering{offering("dear", 1, 10)})
	policy := testPolicy()
	policy.EvictionPrice = new(1.0)
	q.SetPolicy(q.now, policy)
	q.start("east", 3)
	q.clusters["east"].horizon.returnedAt = q.now
	q.SetOfferings(q.now, []provider.Offering{offering("cheap", 0.5, 10), offering("dear", 1, 10)})
	q.run(time.Hour, "east")
	before := len(q.clusters["east"].machines.ByID)
	q.run(3*time.Hour, "east")
	if after := len(q.clusters["east"].machines.ByID); before != 3 || after <= 3 {
		t.Errorf("%d machines after an hour, and %d after four, want the launch in between", before, after)
	}
}
