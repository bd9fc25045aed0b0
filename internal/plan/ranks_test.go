package plan

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const capacityType = "karpenter.sh/capacity-type"

// kindOffering returns an offering with 4 cores in the zones a and b. Its name is the value of the label kind, and its capacity type.
func kindOffering(kind string, cost float64, stock int32) capacity.Offering {
	o := capacity.Offering{Name: kind, Cost: cost, Allocatable: capacity.Resources{corev1.ResourceCPU: 4000},
		Labels: map[string]string{"kind": kind, capacityType: kind}}
	for _, zone := range []string{"a", "b"} {
		o.Domains = append(o.Domains, capacity.Domain{Name: zone, Available: stock, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
	}
	return o
}

func labelIs(key, value string) corev1.NodeSelectorRequirement {
	return builders.NodeExpr(key, corev1.NodeSelectorOpIn, value)
}

func oneCorePod() *builders.PodBuilder {
	return builders.Pod("ns", "p").Label("app", "p").Requests("cpu", "1")
}

func needOfPods(pod *builders.PodBuilder, count int32) podneeds.Need {
	profile := podneeds.ProfileOfPod(pod.Obj())
	return podneeds.Need{ID: profile.ID(), Profile: profile, Count: count, Pending: count}
}

// podsByOffering counts the pods of a need on the new nodes.
func podsByOffering(p *Plan, need string) map[string]int32 {
	pods := map[string]int32{}
	for _, l := range p.Launches {
		if n := l.Assignment.Pods[need]; n > 0 {
			pods[l.Offering] += n
		}
	}
	return pods
}

// waysToRankOnNeedFirst each return a pod that ranks the first offering above the second, which is spot.
var waysToRankOnNeedFirst = map[string]func(spot *capacity.Offering) *builders.PodBuilder{
	"a soft taint": func(spot *capacity.Offering) *builders.PodBuilder {
		spot.Taints = []corev1.Taint{{Key: "spot", Effect: corev1.TaintEffectPreferNoSchedule}}
		return oneCorePod()
	},
	"the order of terms": func(*capacity.Offering) *builders.PodBuilder {
		return oneCorePod().NodeAffinity(labelIs("kind", "on-demand")).NodeAffinity(labelIs(capacityType, "spot"))
	},
	"a preference for on-demand": func(*capacity.Offering) *builders.PodBuilder {
		return oneCorePod().PrefersNodes(1, labelIs(capacityType, "on-demand"))
	},
	"a preference against spot": func(*capacity.Offering) *builders.PodBuilder {
		return oneCorePod().PrefersNodes(1, builders.NodeExpr(capacityType, corev1.NodeSelectorOpNotIn, "spot"))
	},
}

func TestTheHighestRankWithStockIsLaunchedAtAnyPrice(t *testing.T) {
	all := map[string]int32{"on-demand": 4}
	group := func(key string) func(*Cluster, []capacity.Offering) {
		return func(c *Cluster, _ []capacity.Offering) {
			c.Needs[0].Profile.Group = &podneeds.Group{Name: "ns/g", TopologyKey: key}
		}
	}
	spread := func(c *Cluster, _ []capacity.Offering) {
		c.Needs[0].Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	}
	// Its pods come first, and each leaves a gap for two of the others.
	beside := func(c *Cluster, _ []capacity.Offering) {
		c.Needs = append(c.Needs, needOfPods(oneCorePod().Requests("cpu", "2").HostPort(80).Tolerates("spot", ""), 4))
	}
	for _, test := range []struct {
		rule   string
		change func(*Cluster, []capacity.Offering)
		want   map[string]int32
	}{
		{"pods by themselves", func(*Cluster, []capacity.Offering) {}, all},
		{"the rank comes before the weight", func(_ *Cluster, o []capacity.Offering) { o[1].Weight = 100 }, all},
		{"a group in one domain", group(capacityType), all},
		{"a group on one node", group(corev1.LabelHostname), all},
		{"a spread", spread, all},
		{"new spot nodes have gaps", beside, all},
		{"new spot nodes have gaps for a spread", func(c *Cluster, o []capacity.Offering) { spread(c, o); beside(c, o) }, all},
		{"sold out", func(_ *Cluster, o []capacity.Offering) { o[0] = kindOffering("on-demand", 10, 0) }, map[string]int32{"spot": 4}},
		{"too little stock", func(c *Cluster, o []capacity.Offering) {
			o[0] = kindOffering("on-demand", 10, 1)
			c.Needs[0].Count = 20
			c.Needs[0].Pending = 20
		}, map[string]int32{"on-demand": 8, "spot": 12}},
		{"a spread needs a zone that is sold out", func(c *Cluster, o []capacity.Offering) {
			spread(c, o)
			o[0].Domains[1].Available = 0
		}, map[string]int32{"on-demand": 2, "spot": 2}},
		{"too small", func(_ *Cluster, o []capacity.Offering) { o[0].Allocatable[corev1.ResourceCPU] = 500 }, map[string]int32{"spot": 4}},
		{"launches fail", func(c *Cluster, _ []capacity.Offering) {
			c.Failing = map[string]map[string]int{"on-demand": {"a": 1, "b": 1}}
		}, map[string]int32{"spot": 4}},
		{"another cluster would lose a machine", func(c *Cluster, o []capacity.Offering) {
			o[0] = kindOffering("on-demand", 10, 0)
			c.Occupied = []Occupied{{Offering: "on-demand", Domain: "a", Priority: -1, Machines: 5}}
		}, map[string]int32{"spot": 4}},
	} {
		for way, pod := range waysToRankOnNeedFirst {
			for _, ignoresPlans := range []bool{false, true} {
				offerings := []capacity.Offering{kindOffering("on-demand", 10, 100), kindOffering("spot", 1, 100)}
				c := &Cluster{ID: "c", Needs: []podneeds.Need{needOfPods(pod(&offerings[1]), 4)}, PreferenceShare: 0.05, IgnoresPlans: ignoresPlans}
				test.change(c, offerings)
				if got := podsByOffering(new(Make(offerings, c)), c.Needs[0].ID); !maps.Equal(got, test.want) {
					t.Errorf("%s, with %s, IgnoresPlans %t: got %v, want %v", test.rule, way, ignoresPlans, got, test.want)
				}
			}
		}
	}
}

func TestWhichWishOfAPodComesFirst(t *testing.T) {
	onNeed := labelIs(capacityType, "on-demand")
	spot := labelIs(capacityType, "spot")
	for _, test := range []struct {
		rule    string
		pod     *builders.PodBuilder
		tainted string
		want    string
	}{
		{"a tolerated soft taint does not count", oneCorePod().Tolerates("soft", corev1.TaintEffectPreferNoSchedule), "spot", "spot"},
		{"a soft taint comes before a preference", oneCorePod().PrefersNodes(100, onNeed), "on-demand", "spot"},
		{"a preference for on-demand comes before the terms", oneCorePod().NodeAffinity(spot).NodeAffinity(onNeed).PrefersNodes(1, onNeed), "", "on-demand"},
		{"spot is the first term", oneCorePod().NodeAffinity(spot).NodeAffinity(onNeed), "", "spot"},
		{"spot weighs more than on-demand", oneCorePod().PrefersNodes(100, spot).PrefersNodes(50, onNeed), "", "spot"},
		{"on-demand is the second preference", oneCorePod().PrefersNodes(100, labelIs("disk", "tape")).PrefersNodes(50, onNeed), "", "on-demand"},
	} {
		offerings := []capacity.Offering{kindOffering("on-demand", 10, 100), kindOffering("spot", 1, 100)}
		for i := range offerings {
			if offerings[i].Name == test.tainted {
				offerings[i].Taints = []corev1.Taint{{Key: "soft", Effect: corev1.TaintEffectPreferNoSchedule}}
			}
		}
		need := needOfPods(test.pod, 4)
		if got := podsByOffering(new(Make(offerings, &Cluster{ID: "c", Needs: []podneeds.Need{need}})), need.ID); got[test.want] != 4 {
			t.Errorf("%s: got %v, want %s", test.rule, got, test.want)
		}
	}
}

func TestPreferencesCountByTheirWeightsWithinTheShare(t *testing.T) {
	pod := oneCorePod().PrefersNodes(80, labelIs("kind", "gen5")).PrefersNodes(100, labelIs("kind", "gen6"))
	for _, test := range []struct {
		rule       string
		gen6, gen5 capacity.Offering // gen4 costs 1
		gen4Weight int32
		want       map[string]int32
	}{
		{"the heaviest", kindOffering("gen6", 1.04, 9), kindOffering("gen5", 1, 9), 0, map[string]int32{"gen6": 16}},
		{"the heaviest is sold out", kindOffering("gen6", 1, 0), kindOffering("gen5", 1.05, 9), 0, map[string]int32{"gen5": 16}},
		{"the heaviest runs out", kindOffering("gen6", 1.04, 1), kindOffering("gen5", 1.02, 9), 0, map[string]int32{"gen6": 8, "gen5": 8}},
		{"shares do not add up", kindOffering("gen6", 1.08, 9), kindOffering("gen5", 1.04, 9), 0, map[string]int32{"gen5": 16}},
		{"both are too dear", kindOffering("gen6", 1.06, 9), kindOffering("gen5", 1.06, 9), 0, map[string]int32{"gen4": 16}},
		{"a preference comes before the weight", kindOffering("gen6", 1.04, 9), kindOffering("gen5", 1, 9), 10, map[string]int32{"gen6": 16}},
	} {
		gen4 := kindOffering("gen4", 1, 9)
		gen4.Weight = test.gen4Weight
		need := needOfPods(pod, 16)
		made := Make([]capacity.Offering{gen4, test.gen5, test.gen6}, &Cluster{ID: "c", Needs: []podneeds.Need{need}, PreferenceShare: 0.05})
		if got := podsByOffering(&made, need.ID); !maps.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", test.rule, got, test.want)
		}
	}
}

func TestAPreferenceThatOrdinaryNodesMeetGetsNoBareMetal(t *testing.T) {
	metal := kindOffering("gen6", 0.5, 9)
	metal.Name = "metal"
	metal.Specialization = 1
	need := needOfPods(oneCorePod().PrefersNodes(1, labelIs("kind", "gen6")), 4)
	offerings := []capacity.Offering{kindOffering("gen4", 1, 9), kindOffering("gen6", 2, 9), metal}
	made := Make(offerings, &Cluster{ID: "c", Needs: []podneeds.Need{need}, PreferenceShare: 0.05})
	if got := podsByOffering(&made, need.ID); got["gen4"] != 4 {
		t.Errorf("got %v, want gen4", got)
	}
}

// runOn adds a settled machine with pods of the first need.
func runOn(c *Cluster, id string, o *capacity.Offering, pods int32) {
	running := map[string]int32{c.Needs[0].ID: pods}
	c.PodsByNode[id] = running
	c.Needs[0].Count += pods
	c.Machines = append(c.Machines, Machine{ID: id, Offering: o.Name, Domain: "a", State: MachineActive, Settled: true, Cost: o.Cost,
		Labels: o.Labels, Taints: o.Taints, Allocatable: o.Allocatable, Assignment: Assignment{Pods: running}})
}

func TestASavingLowersNoRank(t *testing.T) {
	for _, test := range []struct {
		rule         string
		onNeed, spot []int32 // the pods of each machine
		stock        int32
		leave        int
	}{
		{rule: "a new spot node is cheaper", onNeed: []int32{4, 4}, stock: 9},
		{rule: "on-demand is sold out", onNeed: []int32{4, 1}},
		{rule: "the pod on spot moves up", onNeed: []int32{3}, spot: []int32{1}, stock: 9, leave: 1},
		{rule: "machines of both ranks have room", onNeed: []int32{1, 2}, spot: []int32{3}, stock: 9, leave: 1},
		{rule: "spot machines still share their pods", spot: []int32{1, 2}, stock: 9, leave: 1},
	} {
		for way, pod := range waysToRankOnNeedFirst {
			offerings := []capacity.Offering{kindOffering("on-demand", 10, test.stock), kindOffering("spot", 1, 9)}
			c := &Cluster{ID: "c", Needs: []podneeds.Need{needOfPods(pod(&offerings[1]), 0)}, Consolidate: true,
				Search: &SearchOptions{Merge: true, EvictionPrice: new(0.0)}, PodsByNode: map[string]map[string]int32{}}
			onSpot := int32(0)
			for i, pods := range test.onNeed {
				runOn(c, "on-demand-"+string(rune('0'+i)), &offerings[0], pods)
			}
			for i, pods := range test.spot {
				runOn(c, "spot-"+string(rune('0'+i)), &offerings[1], pods)
				onSpot += pods
			}
			made := Make(offerings, c)
			leave := 0
			for _, m := range c.Machines {
				if made.Assignments[m.ID].Leaving {
					leave++
				}
				if m.Offering == "spot" {
					onSpot -= made.Assignments[m.ID].Pods[c.Needs[0].ID]
				}
			}
			if leave != test.leave || len(made.Launches) > 0 || onSpot < 0 {
				t.Errorf("%s, with %s: %d machines leave, want %d; %d pods move to spot; launches: %v", test.rule, way, leave, test.leave, -onSpot, made.Launches)
			}
		}
	}
}

func TestFreeRoomOfALowerRankIsOnlyForPendingPods(t *testing.T) {
	for way, pod := range waysToRankOnNeedFirst {
		for _, pending := range []bool{true, false} {
			offerings := []capacity.Offering{kindOffering("on-demand", 10, 9), kindOffering("spot", 1, 9)}
			other := needOfPods(oneCorePod().Requests("cpu", "2").Tolerates("spot", ""), 0)
			need := needOfPods(pod(&offerings[1]), 2)
			c := &Cluster{ID: "c", Needs: []podneeds.Need{other, need}, PodsByNode: map[string]map[string]int32{}}
			runOn(c, "spot", &offerings[1], 1)
			want := map[string]int32{}
			if !pending {
				c.Needs[1].Pending = 0
				c.Replaced = []Machine{{ID: "expired", Labels: offerings[0].Labels}}
				c.PodsByNode["expired"] = map[string]int32{need.ID: 2}
				want["on-demand"] = 2
			}
			if got := podsByOffering(new(Make(offerings, c)), need.ID); !maps.Equal(got, want) {
				t.Errorf("%s, pending %t: new nodes get %v, want %v", way, pending, got, want)
			}
		}
	}
}
