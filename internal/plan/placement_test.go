package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// The plan has one pod of ten cores and one of six on each of two nodes of 16 cores.
func TestThePlanFollowsPodsThatRunElsewhere(t *testing.T) {
	ten := cpuNeedOf(10, 2)
	six := cpuNeedOf(6, 2)
	for _, test := range []struct {
		rule       string
		podsByNode []map[string]int32
		follow     bool
		launches   int
	}{
		{rule: "the pod whose place is taken gets a node", follow: true, launches: 1,
			podsByNode: []map[string]int32{{six.ID: 2}, {ten.ID: 1}}},
		{rule: "as long as the scheduler follows the plan, its pods are expected there", launches: 0,
			podsByNode: []map[string]int32{{six.ID: 2}, {ten.ID: 1}}},
		{rule: "pending pods keep places that are free", follow: true, launches: 0,
			podsByNode: []map[string]int32{{six.ID: 1}, {ten.ID: 1}}},
		{rule: "they take the places that others left", follow: true, launches: 0,
			podsByNode: []map[string]int32{{ten.ID: 1}, {}}},
		{rule: "nothing is launched before it is known what stands where", follow: true, launches: 0},
	} {
		t.Run(test.rule, func(t *testing.T) {
			c := Cluster{ID: "main", FollowRunningPods: test.follow}
			stand := map[string]int32{}
			for i := range 2 {
				id := fmt.Sprint("m", i)
				c.Machines = append(c.Machines, Machine{ID: id, Offering: "node", Domain: "a", State: MachineActive, Cost: 1,
					Allocatable: capacity.Resources{corev1.ResourceCPU: 16000}, Assignment: Assignment{Pods: map[string]int32{ten.ID: 1, six.ID: 1}}})
				if test.podsByNode != nil {
					if c.PodsByNode == nil {
						c.PodsByNode = map[string]map[string]int32{}
					}
					c.PodsByNode[id] = test.podsByNode[i]
					for need, n := range test.podsByNode[i] {
						stand[need] += n
					}
				}
			}
			for _, need := range []podneeds.Need{ten, six} {
				need.Pending = need.Count - stand[need.ID]
				c.Needs = append(c.Needs, need)
			}
			plan := Make([]capacity.Offering{{Name: "node", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 16000},
				Domains: []capacity.Domain{{Name: "a", Available: 10}}}}, &c)
			if len(plan.Launches) != test.launches || !plan.NeedsPodsByNode {
				t.Errorf("launches %v, survey %v; expected %d launches and a survey", plan.Launches, plan.NeedsPodsByNode, test.launches)
			}
		})
	}
}

// Ten pods, one on each node, are spread over three zones. Four run in the first zone, where the plan expected at most three.
func TestTheLastPodOfASpreadUsesAFreeNode(t *testing.T) {
	need := cpuNeedOf(10, 10)
	need.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	need.ID = need.Profile.ID()
	need.Pending = 0
	offering := capacity.Offering{Name: "node", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 16000}}
	for _, zone := range []string{"a", "b", "c"} {
		offering.Domains = append(offering.Domains, capacity.Domain{Name: zone, Available: 10,
			Labels: map[string]string{corev1.LabelTopologyZone: zone}})
	}
	machines := func(nodes map[string]int, placed map[string]int) (out []Machine) {
		for _, zone := range []string{"a", "b", "c"} {
			for i := range nodes[zone] {
				m := Machine{ID: fmt.Sprint(zone, i), Offering: "node", Domain: zone, State: MachineActive, Cost: 1,
					Allocatable: offering.Allocatable}
				if i < placed[zone] {
					m.Assignment.Pods = map[string]int32{need.ID: 1}
				}
				out = append(out, m)
			}
		}
		return out
	}
	t.Run("nothing is launched while each pod has a free node", func(t *testing.T) {
		need := need
		need.Pending = 7
		plan := Make([]capacity.Offering{offering}, &Cluster{ID: "main", Needs: []podneeds.Need{need},
			Machines: machines(map[string]int{"a": 4, "b": 3, "c": 3}, map[string]int{"a": 3})})
		if len(plan.Launches) > 0 {
			t.Errorf("launches %v, expected none", plan.Launches)
		}
	})
	t.Run("where the cluster keeps a node that the plan can spare, the plan learns which one is empty", func(t *testing.T) {
		// One node is too small a part of the cluster's cost for a consolidation.
		expensive := capacity.Offering{Name: "dear", Cost: 100, Allocatable: capacity.Resources{"nvidia.com/gpu": 1}, Domains: []capacity.Domain{{Name: "a", Available: 1}}}
		large := podneeds.Need{Count: 1, Profile: podneeds.Profile{Resources: expensive.Allocatable}}
		large.ID = large.Profile.ID()
		c := Cluster{ID: "main", Needs: []podneeds.Need{need, large}, FollowRunningPods: true,
			Machines: append(machines(map[string]int{"a": 4, "b": 4, "c": 3}, map[string]int{"a": 3, "b": 4, "c": 3}),
				Machine{ID: "large", State: MachineActive, Cost: 100, Allocatable: expensive.Allocatable,
					Assignment: Assignment{Pods: map[string]int32{large.ID: 1}}})}
		for i := range c.Machines {
			c.Machines[i].ReclaimRefused = c.Machines[i].Domain == "a"
		}
		plan := Make([]capacity.Offering{offering, expensive}, &c)
		if !plan.NeedsPodsByNode {
			t.Fatal("no survey")
		}
		c.PodsByNode = map[string]map[string]int32{}
		for _, m := range c.Machines {
			c.PodsByNode[m.ID] = map[string]int32{need.ID: 1}
		}
		c.PodsByNode["b2"] = map[string]int32{}
		c.PodsByNode["large"] = map[string]int32{large.ID: 1}
		plan = Make([]capacity.Offering{offering, expensive}, &c)
		if len(plan.Launches) > 0 || len(plan.Reclaims) != 1 || plan.Reclaims[0].Domain != "b" || plan.Reclaims[0].Count != 1 {
			t.Errorf("launches %v, reclaims %+v; expected one of zone b", plan.Launches, plan.Reclaims)
		}
	})
}

// The scheduler counts the domains of all existing nodes, even if no pod of the need can run there.
func TestAHardSpreadCountsAllExistingNodes(t *testing.T) {
	need := cpuNeedOf(1, 12)
	need.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 2, WhenUnsatisfiable: corev1.DoNotSchedule}}
	need.ID = need.Profile.ID()
	zone := func(name string) map[string]string { return map[string]string{corev1.LabelTopologyZone: name} }
	offering := capacity.Offering{Name: "node", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 4000},
		Domains: []capacity.Domain{{Name: "a", Available: 10, Labels: zone("a")}, {Name: "b", Available: 10, Labels: zone("b")}}}
	tainted := Machine{ID: "gpu", State: MachineActive, Labels: zone("c"), Allocatable: capacity.Resources{corev1.ResourceCPU: 64000},
		Taints: []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}}
	for _, test := range []struct {
		rule      string
		machines  []Machine
		elsewhere map[string]int32
		honor     bool
		inFlight  int32
		reason    string
	}{
		{rule: "two zones share the pods", inFlight: 12},
		{rule: "a zone with tainted nodes holds the others down", machines: []Machine{tainted}, inFlight: 4, reason: "c has room for 0 in total"},
		{rule: "unless the pods want it not to", machines: []Machine{tainted}, honor: true, inFlight: 12},
		{rule: "and so does one where only the cluster's own nodes are", elsewhere: map[string]int32{"c": 3}, inFlight: 10, reason: "c has room for 3 in total"},
		{rule: "pods that stand on the cluster's own nodes count", elsewhere: map[string]int32{"a": 6}, inFlight: 12},
	} {
		t.Run(test.rule, func(t *testing.T) {
			need := need
			need.Profile.Spread = slices.Clone(need.Profile.Spread)
			need.Profile.Spread[0].HonorTaints = test.honor
			need.Elsewhere = map[string]map[string]int32{corev1.LabelTopologyZone: test.elsewhere}
			p := Make([]capacity.Offering{offering}, &Cluster{ID: "main", Needs: []podneeds.Need{need}, Machines: test.machines})
			if v := p.Verdicts[0]; v.InFlight != test.inFlight || !strings.Contains(v.Reason, test.reason) {
				t.Errorf("%d in flight, and %q; expected %d and %q", v.InFlight, v.Reason, test.inFlight, test.reason)
			}
		})
	}
}
