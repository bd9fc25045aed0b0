package plan_test

import (
	"fmt"
	"hash/fnv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

func cpuOffering(name string, cpu int64, cost float64, stock ...int32) capacity.Offering {
	o := capacity.Offering{
		Name: name, Labels: map[string]string{}, Cost: cost, Allocatable: capacity.Resources{corev1.ResourceCPU: cpu * 1000},
	}
	for i, n := range stock {
		zone := string(rune('a' + i))
		o.Domains = append(o.Domains, capacity.Domain{
			Name: zone, Available: n, Labels: map[string]string{corev1.LabelTopologyZone: zone, "rack": "r-" + zone},
		})
	}
	return o
}

func cpuNeed(id string, cpu int64) capacity.Need {
	return capacity.Need{ID: id, Profile: capacity.Profile{Resources: capacity.Resources{corev1.ResourceCPU: cpu * 1000}}}
}

func simFleet(offering capacity.Offering, needs ...capacity.Need) *fleet {
	return &fleet{offerings: []capacity.Offering{offering}, clusters: []plan.Cluster{{ID: "main", Needs: needs}}}
}

func runFor(t *testing.T, w *world, ticks int) {
	t.Helper()
	if err := w.run(ticks); err != nil {
		t.Fatalf("tick %d: %v", w.tick, err)
	}
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// Case 1: pods that are bound at once, without ever being unschedulable, are no surplus. 200 plans, no reclaim.
func TestSimPhantomSurplus(t *testing.T) {
	w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 100), cpuNeed("web", 1)), 1)
	w.create("web", 16)
	runFor(t, w, 10)
	w.create("web", 84)
	runFor(t, w, 200)
	want(t, "pending", w.pending(), 0)
	want(t, "reclaims", w.reclaims, 0)
	want(t, "launches", w.launched, 7)
}

// Case 3: for any mix of pods, launches and reclaims stop.
func TestSimAttribution(t *testing.T) {
	w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 100, 100), cpuNeed("s", 1), cpuNeed("m", 3), cpuNeed("l", 7)), 3)
	w.create("s", 40)
	w.create("m", 20)
	w.create("l", 11)
	runFor(t, w, 300)
	want(t, "pending", w.pending(), 0)
	if w.lastAct > 100 {
		t.Errorf("the last action was at tick %d", w.lastAct)
	}
}

// Case 5: an impossible gang causes no churn while other pods come and go. When a rack is large enough, the gang runs.
func TestSimImpossibleGang(t *testing.T) {
	gang := cpuNeed("train", 16)
	gang.Profile.Group = &capacity.Group{Name: "train", MinCount: 64, TopologyKey: "rack"}
	gang.Profile.Priority = 100
	f := simFleet(cpuOffering("gpu", 16, 30, 40, 52), gang)
	for i := range 20 {
		c := f.cluster(fmt.Sprintf("other-%02d", i))
		c.Needs = []capacity.Need{cpuNeed("web", 8)}
		c.Needs[0].Count = int32(i % 3)
	}
	w := newWorld(f, 5)
	w.create("train", 64)
	for i := range 100 {
		runFor(t, w, 1)
		others := 0
		for _, l := range w.plan.Launches {
			if l.Cluster == "main" {
				t.Fatalf("tick %d: launch for a gang that cannot be met", i)
			}
			others++
		}
		if i > 0 && others > 0 {
			t.Fatalf("tick %d: churn in the other clusters", i)
		}
	}
	for _, v := range w.plan.Verdicts {
		if v.Cluster == "main" {
			want(t, "short", v.Short, 64)
			want(t, "reason", v.Reason, "needs 64 nodes in one rack; the largest has 48 (offering gpu, r-b)")
		}
	}
	w.domain("gpu", "b").Available += 30
	runFor(t, w, 20)
	want(t, "pending", w.pending(), 0)
	want(t, "launches", w.launched, 64+13)
}

// Case 6: a slow or lost launch gives exactly one node for each need.
func TestSimSlowCreates(t *testing.T) {
	for _, latency := range []int{0, 30, 60} {
		w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 10), cpuNeed("web", 16)), 6)
		w.latency, w.deadline = latency, 100
		w.create("web", 3)
		runFor(t, w, 100)
		want(t, fmt.Sprintf("launches at latency %d", latency), w.launched, 3)
		want(t, "pending", w.pending(), 0)
	}
}

// Case 7: a node that never joins stops counting at its deadline, and is replaced once.
func TestSimNeverJoins(t *testing.T) {
	w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 10), cpuNeed("web", 16)), 7)
	w.lost[2] = true
	w.create("web", 3)
	runFor(t, w, 100)
	want(t, "pending", w.pending(), 0)
	want(t, "launches", w.launched, 4)
	want(t, "machines", len(w.site().Machines), 3)
}

// Case 11: with half of the stock, half of the nodes are launched. Later plans launch nothing until there is stock.
func TestSimStockOut(t *testing.T) {
	w := newWorld(simFleet(cpuOffering("gpu", 16, 30, 32), cpuNeed("train", 16)), 11)
	w.create("train", 64)
	runFor(t, w, 100)
	want(t, "launches", w.launched, 32)
	want(t, "pending", w.pending(), 32)
	if w.lastAct > 3 {
		t.Errorf("the last action was at tick %d", w.lastAct)
	}
	w.domain("gpu", "a").Available = 100
	runFor(t, w, 100)
	want(t, "launches", w.launched, 64)
	want(t, "pending", w.pending(), 0)
	want(t, "reclaims", w.reclaims, 0)
}

// Case 12: when training ends, exactly its nodes are given back, and no other pod moves.
func TestSimWithdrawal(t *testing.T) {
	train := cpuNeed("train", 16)
	train.Profile.Tolerations = []corev1.Toleration{{Key: "gpu", Operator: corev1.TolerationOpExists}}
	train.Profile.Requirements = []capacity.Requirement{{Key: "gpu", Operator: capacity.OperatorExists}}
	f := simFleet(cpuOffering("cpu", 16, 1, 20), train, cpuNeed("batch", 16))
	gpu := cpuOffering("gpu", 16, 30, 100)
	gpu.Labels["gpu"] = "yes"
	gpu.Taints = []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}
	f.offerings = append(f.offerings, gpu)
	w := newWorld(f, 12)
	w.create("train", 64)
	w.create("batch", 10)
	runFor(t, w, 20)
	want(t, "pending", w.pending(), 0)
	w.delete("train", 64)
	runFor(t, w, 30)
	want(t, "reclaims", w.reclaims, 64)
	want(t, "evicted", w.evicted, 0)
	want(t, "launches", w.launched, 74)
	for _, m := range w.site().Machines {
		want(t, "offering left", m.Offering, "cpu")
	}
}

// Case 19: pods on static nodes are no demand. A node launched for a pod that then found room there is given back.
func TestSimStaticNodes(t *testing.T) {
	w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 10), cpuNeed("web", 1)), 19)
	for i := range 10 {
		w.static[fmt.Sprintf("static-%d", i)] = capacity.Resources{corev1.ResourceCPU: 10_000}
	}
	w.create("web", 100)
	runFor(t, w, 50)
	want(t, "launches for pods on static nodes", w.launched, 0)

	w.create("web", 1)
	runFor(t, w, 1)
	want(t, "launches", w.launched, 1)
	// Room becomes free before the node is Ready: the pod is bound there, and the launch is cancelled.
	w.pods[0], w.pods = w.pods[len(w.pods)-1], w.pods[:len(w.pods)-1]
	runFor(t, w, 50)
	want(t, "machines", len(w.site().Machines), 0)
	want(t, "launches", w.launched, 1)
	want(t, "pending", w.pending(), 0)
}

// A pod that fits on no node, for a reason that the planner does not know, causes only a few launches, and the verdict
// explains it. When the pod is deleted, the nodes are given back.
func TestSimUnschedulablePodCausesFewLaunches(t *testing.T) {
	w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 100), cpuNeed("web", 4), cpuNeed("odd", 4)), 20)
	w.refuses = func(p *simPod, _ *plan.Machine) bool { return p.need == "odd" }
	w.create("web", 10)
	w.create("odd", 1)
	runFor(t, w, 300)
	if w.launched > 3+4 {
		t.Errorf("%d launches for a pod that nothing helps", w.launched)
	}
	if w.tick-w.lastAct < 200 {
		t.Errorf("still acting at tick %d of %d", w.lastAct, w.tick)
	}
	for _, v := range w.plan.Verdicts {
		if v.NeedID == "odd" {
			want(t, "reason", v.Reason, "1 pod(s) stay pending although there was room for them on cpu-16 in a")
		}
	}
	w.delete("odd", 1)
	runFor(t, w, 50)
	want(t, "machines", len(w.site().Machines), 3)
}

// A consolidation begins in the plan that launches the same offering for pending pods.
func TestSimConsolidationBesideLaunches(t *testing.T) {
	w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 100), cpuNeed("whole", 16), cpuNeed("web", 6), cpuNeed("batch", 10)), 1)
	for range 4 { // each node gets one pod of each
		w.create("web", 1)
		w.create("batch", 1)
		runFor(t, w, 20)
	}
	want(t, "machines", len(w.site().Machines), 4)

	w.delete("batch", 4)
	w.create("whole", 1)
	runFor(t, w, 1)
	want(t, "launches of the plan", len(w.plan.Launches), 1)
	want(t, "reclaims of the plan", len(w.plan.Reclaims), 1)
	runFor(t, w, 100)
	want(t, "pending", w.pending(), 0)
	want(t, "machines", len(w.site().Machines), 3)
}

// TestSimFragmentation: the scheduler fills nodes in another order than planned, so some pods stay pending although there is
// enough room in total. Nodes are added for them, all pods run in the end, and launches and reclaims stop.
func TestSimFragmentation(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.SampledFrom([][]int64{{10, 6}, {10, 6, 1}, {9, 7, 5, 3}, {16, 6, 5}, {8, 4, 2, 1}}).Draw(t, "sizes")
		var needs []capacity.Need
		for _, cpu := range sizes {
			needs = append(needs, cpuNeed(fmt.Sprintf("cpu-%02d", cpu), cpu))
		}
		w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 1000, 1000), needs...), rapid.Int64().Draw(t, "seed"))
		w.settle = rapid.IntRange(1, 4).Draw(t, "settle")
		w.latency = rapid.IntRange(0, 5).Draw(t, "latency")
		w.site().IgnoresPlans = rapid.Bool().Draw(t, "ignoresPlans")
		used := int64(0)
		for range rapid.IntRange(1, 4).Draw(t, "phases") {
			for _, n := range needs {
				switch rapid.IntRange(0, 2).Draw(t, "change") {
				case 0:
					w.create(n.ID, rapid.IntRange(0, 20).Draw(t, "created"))
				case 1:
					w.delete(n.ID, rapid.IntRange(0, 20).Draw(t, "deleted"))
				}
			}
			if err := w.run(300); err != nil {
				t.Fatalf("tick %d: %v", w.tick, err)
			}
			if n := w.pending(); n > 0 {
				t.Fatalf("%d pods still pending:\n%s", n, describe(w.fleet, w.plan))
			}
			if w.tick-w.lastMove < 50 {
				t.Fatalf("launches or drains at tick %d of %d:\n%s", w.lastMove, w.tick, w.story())
			}
		}
		for _, p := range w.pods {
			used += w.profile(p.need).Resources[corev1.ResourceCPU]
		}
		if machines := int64(len(w.site().Machines)); machines*16_000 > 2*used+32_000 {
			t.Fatalf("%d machines for %dm CPU", machines, used)
		}
	})
}

// A consolidation finds a place for the pods for which the same plan has added a machine.
func TestSimAConsolidationLeavesNoEmptyLaunch(t *testing.T) {
	needs := []capacity.Need{cpuNeed("cpu-09", 9), cpuNeed("cpu-07", 7), cpuNeed("cpu-05", 5), cpuNeed("cpu-03", 3)}
	w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 1000, 1000), needs...), 300)
	w.settle, w.latency, w.site().IgnoresPlans = 3, 2, true
	w.delete("cpu-09", 0) // each deletion draws random numbers
	w.create("cpu-07", 8)
	w.delete("cpu-05", 0)
	w.delete("cpu-03", 1)
	if err := w.run(300); err != nil {
		t.Fatal(err)
	}
	w.delete("cpu-07", 3)
	w.create("cpu-03", 9)
	if err := w.run(300); err != nil {
		t.Fatal(err)
	}
}

// TestSimIgnoredPlan: if the scheduler does not read plans, few pods need a second round of launches, as the machines of the
// first one are of one offering.
func TestSimIgnoredPlan(t *testing.T) {
	const gib = int64(1) << 30
	pods := []struct {
		id          string
		cpu, memory int64
		count       int
	}{{"small", 1, 2, 1200}, {"middle", 2, 8, 300}, {"build", 15, 28, 40}, {"database", 4, 60, 40}}
	var needs []capacity.Need
	for _, p := range pods {
		n := cpuNeed(p.id, p.cpu)
		n.Profile.Resources[corev1.ResourceMemory] = p.memory * gib
		needs = append(needs, n)
	}
	f := simFleet(cpuOffering("tiny", 1, 1, 100), needs...)
	for _, memory := range []int64{2, 4, 8} {
		for _, cpu := range []int64{16, 32, 64, 128} {
			o := cpuOffering(fmt.Sprintf("cpu-%d-memory-%d", cpu, cpu*memory), cpu, float64(cpu*(25+memory))/1000, 100, 100)
			o.Allocatable[corev1.ResourceMemory] = cpu * memory * gib
			f.offerings = append(f.offerings, o)
		}
	}
	w := newWorld(f, 1)
	w.spreads, w.site().IgnoresPlans = true, true
	for _, p := range pods {
		w.create(p.id, p.count)
	}
	runFor(t, w, 1)
	first := w.launched
	runFor(t, w, w.latency)
	if n := w.pending(); n > 16 {
		t.Errorf("%d pods fit on no machine", n)
	}
	runFor(t, w, 50)
	want(t, "pending", w.pending(), 0)
	if w.launched > first+first/5 {
		t.Errorf("%d launches after the first %d", w.launched-first, first)
	}
}

// TestSimUnknownRules: if some nodes reject pods for reasons that neither the planner nor the operator knows, the number of
// machines stays limited.
func TestSimUnknownRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		needs := []capacity.Need{cpuNeed("a", 7), cpuNeed("b", 4), cpuNeed("c", 1)}
		w := newWorld(simFleet(cpuOffering("cpu-16", 16, 1, 1000), needs...), rapid.Int64().Draw(t, "seed"))
		picky := rapid.IntRange(2, 6).Draw(t, "picky")
		w.refuses = func(p *simPod, m *plan.Machine) bool {
			h := fnv.New32a()
			h.Write([]byte(p.need + m.ID))
			return int(h.Sum32()/7)%picky == 0
		}
		for _, n := range needs {
			w.create(n.ID, rapid.IntRange(0, 30).Draw(t, "created"))
		}
		for range 3 {
			for range 200 {
				if err := w.step(); err != nil {
					t.Fatalf("tick %d: %v", w.tick, err)
				}
				cpu := int64(0)
				for _, p := range w.pods {
					cpu += w.profile(p.need).Resources[corev1.ResourceCPU]
				}
				if n := int64(len(w.site().Machines)); n > 3*cpu/16_000+10 {
					t.Fatalf("tick %d: %d machines for %dm CPU:\n%s", w.tick, n, cpu, w.story())
				}
			}
			w.delete("b", rapid.IntRange(0, 10).Draw(t, "deleted"))
		}
	})
}
