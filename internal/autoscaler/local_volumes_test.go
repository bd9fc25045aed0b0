package autoscaler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

const localClaim = "shop/data"

// keptCluster is the cluster east, with a manager that reports what keeps its Nodes. The manager itself drains any node.
type keptCluster struct {
	*world
	// hosts has the name by which a volume names each machine.
	hosts               map[string]string
	notReady, protected []string
}

func reportKeptNodes(w *world) *keptCluster {
	c := &keptCluster{world: w, hosts: map[string]string{}}
	o := w.operator("east")
	o.surveys = true
	reportNodes(w, func(s *fleetpb.NodeStates) {
		s.NotReady = c.notReady
		s.Kept = &fleetpb.KeptNodes{Protected: c.protected}
		for id, name := range c.hosts {
			host := &fleetpb.VolumeHost{Name: name, Claim: localClaim}
			if o.nodes[id] {
				host.Machine = id
			}
			s.Kept.VolumeHosts = append(s.Kept.VolumeHosts, host)
		}
	})
	return c
}

// run advances the clock, and repeats the reports of the Nodes that are not Ready.
func (c *keptCluster) run(d time.Duration) {
	for range d / time.Minute {
		for _, id := range c.notReady {
			c.report(c.operator("east"), rollups.Observation{ID: id, State: rollups.ObservedRegistered, NodeName: id})
		}
		c.advance(time.Minute)
	}
}

func (c *keptCluster) wantExists(id string, want bool) {
	c.t.Helper()
	if exists := slices.Contains(c.existing(), id); exists != want {
		c.t.Fatalf("%s exists: %t, want %t\n%s", id, exists, want, strings.Join(c.notes, "\n"))
	}
}

func (c *keptCluster) wantKept(want engine.KeptNode) {
	c.t.Helper()
	if got := c.engine().Status("east").KeptNodes; !slices.Equal(got, []engine.KeptNode{want}) {
		c.t.Errorf("the kept nodes are %+v, want %+v", got, want)
	}
}

func (c *keptCluster) deleteNode(id string) {
	o := c.operator("east")
	o.joins = func(machine string) bool { return machine != id }
	delete(o.nodes, id)
	c.report(o, rollups.Observation{ID: id, State: rollups.ObservedGone})
}

func TestAMachineStaysUntilTheClaimOfItsLocalVolumeIsDeleted(t *testing.T) {
	for name, test := range map[string]struct {
		happen func(c *keptCluster, id string)
		state  engine.KeptState
	}{
		"it is empty":          {func(c *keptCluster, _ string) { c.demand("east") }, engine.KeptEmpty},
		"it is not Ready":      {func(c *keptCluster, id string) { c.notReady = []string{id} }, engine.KeptNotReady},
		"its Node was deleted": {(*keptCluster).deleteNode, engine.KeptNotReady},
		"it expires": {func(c *keptCluster, _ string) {
			c.policy.ExpireAfter = 30 * time.Minute
			c.start()
		}, engine.KeptOutdated},
		"its Node was deleted while the autoscaler was down": {func(c *keptCluster, id string) {
			c.start()
			c.deleteNode(id)
		}, engine.KeptNotReady},
	} {
		t.Run(name, func(t *testing.T) {
			c := reportKeptNodes(newWorld(t, testPolicy(), small(10)))
			c.active("east", 2)
			id := c.existing()[0]
			c.hosts[id] = id
			c.run(time.Minute)
			test.happen(c, id)
			c.run(50 * time.Minute)
			c.wantExists(id, true)
			c.wantKept(engine.KeptNode{Name: id, Claim: localClaim, State: test.state})
			clear(c.hosts)
			c.run(15 * time.Minute)
			c.wantExists(id, false)
		})
	}
}

func TestTheHostNameOfADeletedNodeStillKeepsItsMachine(t *testing.T) {
	c := reportKeptNodes(newWorld(t, testPolicy(), small(10)))
	c.active("east", 2)
	id := c.existing()[0]
	c.hosts[id] = "another-name"
	c.run(time.Minute)
	c.deleteNode(id)
	c.run(30 * time.Minute)
	c.wantExists(id, true)
}

func TestTheVolumeOfAnEarlierMachineDoesNotKeepAFailedLaunch(t *testing.T) {
	const id = "small-0000000001"
	c := reportKeptNodes(newWorld(t, testPolicy(), small(10)))
	c.hosts[id] = id
	c.operator("east").joins = func(machine string) bool { return machine != id }
	c.demand("east", cpuNeed(1, 1))
	c.run(time.Minute)
	c.wantExists(id, true)
	c.run(30 * time.Minute)
	c.wantExists(id, false)
}

func TestADelayedTerminationIsTakenBackForALocalVolume(t *testing.T) {
	c := reportKeptNodes(newWorld(t, testPolicy(), small(1)))
	refuses := true
	c.wrap = func(p provider.Interface) provider.Interface { return refusesTerminations{p, &refuses} }
	c.start()
	c.active("east", 1)
	id := c.existing()[0]
	c.demand("east")
	c.run(5 * time.Minute)
	c.want("east", states{machine.Terminating: 1})
	c.hosts[id] = id
	c.send("east")
	refuses = false
	c.run(5 * time.Minute)
	c.want("east", states{machine.Active: 1})
}

func TestADrainIsWithdrawnForALocalVolume(t *testing.T) {
	c := reportKeptNodes(newWorld(t, testPolicy(), small(1)))
	c.active("east", 1)
	id := c.existing()[0]
	c.operator("east").slow = true
	c.demand("east")
	c.run(3 * time.Minute)
	c.want("east", states{machine.Reclaiming: 1})
	c.hosts[id] = id
	c.send("east")
	c.operator("east").slow = false
	c.run(3 * time.Minute)
	c.want("east", states{machine.Active: 1})
}

func TestAGracePeriodDoesNotEndALocalVolume(t *testing.T) {
	w := withGracePeriods(t, new(true))
	kept := &fleetpb.KeptNodes{}
	for id := range w.operator("east").standing {
		kept.VolumeHosts = append(kept.VolumeHosts, &fleetpb.VolumeHost{Name: id, Machine: id, Claim: localClaim})
	}
	reportNodes(w, func(s *fleetpb.NodeStates) { s.Kept = kept })
	w.advance(5 * time.Minute)
	for _, host := range kept.GetVolumeHosts() {
		if state, _, _ := w.machine("east", host.GetMachine()); state != machine.Active {
			t.Errorf("%s is %q, want Active", host.GetMachine(), state)
		}
	}
}

func TestAnotherClusterPreemptsOnlyMachinesWithoutLocalVolumes(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	c := reportKeptNodes(newWorld(t, policy, offering("m", 4, 1, map[string]int32{"a": 2})))
	c.demand("east", nodes(0, 2, false))
	c.run(time.Minute)
	ids := c.existing()
	c.hosts[ids[0]] = ids[0]
	c.send("east")
	c.demand("west", nodes(100, 2, false))
	c.run(5 * time.Minute)
	c.wantExists(ids[0], true)
	c.wantExists(ids[1], false)
}

func TestAnEarlierManagerKeepsTheLocalVolumesOfPodsFromARepair(t *testing.T) {
	c := reportKeptNodes(newWorld(t, testPolicy(), small(10)))
	c.active("east", 2)
	id := c.existing()[0]
	c.operator("east").amend = func(m *fleetpb.ClusterCapacityNeeds) {
		m.Nodes.Kept = nil
		for _, pods := range m.GetStanding() {
			pods.Local = 1
		}
	}
	c.notReady = []string{id}
	c.run(20 * time.Minute)
	c.wantExists(id, true)
}

func TestAProtectedNodeIsNotRepaired(t *testing.T) {
	c := reportKeptNodes(newWorld(t, testPolicy(), small(10)))
	c.active("east", 2)
	id := c.existing()[0]
	c.notReady = []string{id}
	c.protected = []string{id}
	c.run(20 * time.Minute)
	c.wantKept(engine.KeptNode{Name: id, State: engine.KeptNotReady})
	c.protected = nil
	c.run(2 * time.Minute)
	c.wantExists(id, false)
}

func TestAKeptNodeCountsOnlyTowardsTheOutageInWhichItHasFailed(t *testing.T) {
	for name, test := range map[string]struct {
		pause time.Duration
		stays bool
	}{
		"together": {0, true},
		"later":    {20 * time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := reportKeptNodes(newWorld(t, testPolicy(), small(10)))
			c.active("east", 3)
			ids := c.existing()
			c.hosts[ids[0]] = ids[0]
			c.notReady = ids[:1]
			c.run(test.pause)
			c.notReady = ids[:2]
			c.run(15 * time.Minute)
			c.wantExists(ids[1], test.stays)
		})
	}
}

func TestNodesOfAnOutageAreRepairedOneAtATimeAfterReclaimsWereDisabled(t *testing.T) {
	policy := testPolicy()
	policy.MaxReplacements = intstr.FromInt32(2)
	policy.DisableReclaim = true
	c := reportKeptNodes(newWorld(t, policy, small(20)))
	c.active("east", 5)
	ids := c.existing()
	c.notReady = ids[:3]
	c.run(95 * time.Minute)
	c.notReady = ids[:2]
	c.report(c.operator("east"), rollups.Observation{ID: ids[2], State: rollups.ObservedReady})
	c.run(time.Minute)
	c.policy.DisableReclaim = false
	c.start()
	c.run(13 * time.Minute)
	c.wantExists(ids[0], false)
	c.wantExists(ids[1], true)
}
