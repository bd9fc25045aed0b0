package simulate

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

const (
	scaleDownSeeds = 2
	// closeToBound is a ratio of the price to its lower bound. Two runs in five end above it, by chance (40 runs with 500 to 5,000 pods).
	closeToBound = 1.15
	// mostDear is how many runs may end above it. At least one run of each size has to end below it.
	mostDear = 2
	// farFromBound fails in any run. The worst of those 40 runs ends at 1.54.
	farFromBound = 1.7

	scaleDownAt  = 3 * time.Minute
	scaledDownAt = scaleDownAt + 5*time.Minute
	// settledAt leaves time for a second saving, as the scheduler spreads evicted pods, and can take the room of a later drain.
	settledAt     = scaledDownAt + time.Minute
	scaleDownBoot = 5 * time.Second
)

// scaleDownSizes are the numbers of pods that TestScaleDown starts with.
var scaleDownSizes = []int{500, 2000, 5000}

// Most pods are deleted at random, so that hardly any machine becomes empty. After five minutes, the price is close to the lower
// bound in most runs. In all runs, each pod has moved at most once, and was pending at most for the start of a node. After six minutes,
// nothing is launched, reclaimed or evicted for an hour.
func TestScaleDown(t *testing.T) {
	t.Parallel()
	allDear := 0
	for _, pods := range scaleDownSizes {
		dear := 0
		for seed := range scaleDownSeeds {
			t.Run(fmt.Sprintf("%d pods, seed %d", pods, seed), func(t *testing.T) {
				ratio := checkScaleDown(t, manySizes(pods, seed))
				if ratio > farFromBound {
					t.Errorf("the machines cost %.2f times the bound, want at most %v", ratio, farFromBound)
				}
				dear += count(ratio > closeToBound)
			})
		}
		if dear == scaleDownSeeds {
			t.Errorf("with %d pods, no run ends close to the bound", pods)
		}
		allDear += dear
	}
	if allDear > mostDear {
		t.Errorf("%d runs do not end close to the bound, want at most %d", allDear, mostDear)
	}
}

// In these runs, evicted pods take the room that was planned for the second replica of a service, or are evicted while another pod is
// steered. The saving ends in time all the same, and no pod moves twice.
func TestScaleDownAfterLostRoom(t *testing.T) {
	t.Parallel()
	for _, seed := range []int{5, 6, 8, 13} {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			if ratio := checkScaleDown(t, manySizes(500, seed)); ratio > farFromBound {
				t.Errorf("the machines cost %.2f times the bound, want at most %v", ratio, farFromBound)
			}
		})
	}
}

// checkScaleDown checks one run, and returns the ratio of its price to the bound.
func checkScaleDown(t *testing.T, file string) float64 {
	isSuccessor := func(p *pod) bool { return p.created.Sub(epoch) >= scaleDownAt }
	var movedAgain int
	var longestWait time.Duration
	moves := watch{
		evicted: func(p *pod) { movedAgain += count(isSuccessor(p)) },
		bound: func(p *pod) {
			if p.since.Sub(epoch) >= scaleDownAt {
				longestWait = max(longestWait, p.since.Sub(p.created))
			}
		},
	}
	var after, settled Figures
	deletion := atTime(scaleDownAt, func(c *cluster) { deleteAtRandom(c, 0.7) })
	scaledDown := atTime(scaledDownAt, func(c *cluster) { after = figuresNow(c) })
	settling := atTime(settledAt, func(c *cluster) { settled = figuresNow(c) })
	end := runHarmless(t, file, deletion, moves, scaledDown, settling)
	ratio := after.CostPerHour / after.BoundPerHour
	t.Logf("%d nodes cost %.3f times the bound, after %d evictions", after.Nodes, ratio, after.Evictions)
	if movedAgain > 0 {
		t.Errorf("%d pods were evicted again", movedAgain)
	}
	if after.Pending > 0 || longestWait > scaleDownBoot {
		t.Errorf("%d pods are pending, and the longest wait was %s", after.Pending, longestWait)
	}
	if actionsIn(end.Figures) != actionsIn(settled) {
		t.Errorf("with constant demand, %d machines were launched, %d reclaimed, and %d pods evicted", end.Launches-settled.Launches,
			end.Reclaims-settled.Reclaims, end.Evictions-settled.Evictions)
	}
	return ratio
}

// deleteAtRandom deletes a share of all pods for good. A scale event would prefer the pods of some nodes.
func deleteAtRandom(c *cluster, share float64) {
	var pods []*pod
	for _, name := range slices.Sorted(maps.Keys(c.workloads.byName)) {
		pods = append(pods, c.workloads.byName[name].pods...)
	}
	c.random.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
	for _, p := range pods[:int(share*float64(len(pods)))] {
		c.workloads.scale(p.workload.Name, p.workload.Replicas-1)
		c.deletePod(p)
	}
}

// manySizes returns a scenario with many small pods and a few large ones, and with 36 instance types in three zones.
func manySizes(pods, seed int) string {
	const corePrice, gigabytePrice = 0.025, 0.001
	var g generator
	g.line("seed: %d", seed)
	g.line("until: %s", settledAt+time.Hour)
	g.line("nodes: [{offering: '', register: %s}]", scaleDownBoot)
	g.line("clusters: [{id: c, scheduler: drover}]")
	g.line("offerings:")
	for _, perCore := range []int{2, 4, 8} {
		for _, cores := range []int{1, 2, 4, 8, 16, 32, 48, 64, 96, 128, 192, 256} {
			gibibytes := cores * perCore
			cost := float64(cores)*corePrice + float64(gibibytes)*(1<<30)/1e9*gigabytePrice
			g.line("- {name: cpu-%d-memory-%d, cost: %v, allocatable: {cpu: %dm, memory: %dMi, pods: '%d'},",
				cores, gibibytes, cost, cores*1000-100, gibibytes*1024-10, min(16*cores, 1024))
			g.line("  domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}")
		}
	}
	g.line("events:")
	for i, size := range []struct {
		cpu, memory string
		of500       int
	}{
		{"100m", "200Mi", 96}, {"250m", "512Mi", 85}, {"500m", "1Gi", 70}, {"500m", "2Gi", 60}, {"1", "2Gi", 50}, {"1", "4Gi", 45},
		{"2", "4Gi", 30}, {"2", "8Gi", 20}, {"4", "8Gi", 16}, {"4", "16Gi", 10}, {"4", "60Gi", 9}, {"15", "28Gi", 9},
	} {
		g.line("- {cluster: c, create: {name: w%d, replicas: %d, template: {spec: {", i, size.of500*pods/500)
		g.line("  containers: [{name: c, resources: {requests: {cpu: '%s', memory: %s}}}]}}}}", size.cpu, size.memory)
	}
	return g.String()
}
