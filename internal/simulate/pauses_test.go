package simulate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const (
	// pauseCosts is harm: a pause of the scheduler has caused machines that got no pod.
	pauseCosts = "PAUSE"
	// trialsCost is harm: the machines that got no pod cost more than trials may.
	trialsCost = "TRIALS"
)

var pauses = property{name: "pauses", generate: randomBurst, judge: judgePauses}

// TestAPauseOfTheSchedulerSpendsNoMoneyInVain compares each cluster with the same one without its pauses. It adds up the hourly prices of the
// machines that get no pod. It is harm if a pause adds more than one machine's price to that sum, or if the sum exceeds what trials may cost.
func TestAPauseOfTheSchedulerSpendsNoMoneyInVain(t *testing.T) {
	t.Parallel()
	pauses.check(t, 32)
}

// randomBurst returns the scenario file of a cluster whose scheduler pauses about when the nodes for a burst become usable. Meanwhile the
// nodes of an earlier workload may be removed. In some clusters, the cheapest offering rejects a workload.
func randomBurst(seed uint64) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 9))} //nolint:gosec // the clusters have to be reproducible
	const burstAt = 300
	boot := 40 + g.IntN(200)
	usable := pick(g.Rand, 0, 20)
	g.line("seed: %d\nuntil: 40m\nofferings:", seed)
	for _, t := range instanceTypes {
		g.line("- {name: %s, allocatable: {cpu: '%d', memory: %dGi%s}, cost: %v, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}",
			t.name, t.cores, t.gib, gpus(t.gpus), t.dollarsPerHour)
	}
	behaviour := fmt.Sprintf("launch: 10s, register: %ds, usable: %ds", boot-10, usable)
	if g.chance(50) && usable > 0 {
		behaviour += ", startupTaints: [{key: starting, effect: NoSchedule}]"
	}
	g.line("nodes: [{offering: '', %s}%s]", behaviour, g.maybe(25, ", {offering: g4dn-2xlarge, %s, rejects: {app: w0}}", behaviour))
	g.line("clusters: [{id: c, scheduler: %s, pods: {bind: 200ms}}]\nevents:", []string{schedulerStock, schedulerDrover}[seed%2])
	create := func(second int, name string, replicas int, spec string) {
		g.line("- {at: %ds, cluster: c, create: {name: %s, replicas: %d, template: {metadata: {labels: {app: %[2]s}}, spec: {%[4]s}}}}", second, name, replicas, spec)
	}
	pods := 4 + g.IntN(12)
	create(burstAt, "w0", pods, "containers: [{name: c, resources: {limits: {cpu: '4', nvidia.com/gpu: '1'}}}]")
	for i := range g.IntN(3) {
		replicas := 1 + g.IntN(15)
		pods += replicas
		create(burstAt, fmt.Sprint("w", i+1), replicas, containersOf(pick(g.Rand, 1000, 3000, 7000)))
	}
	if g.chance(40) {
		create(0, "earlier", 1+g.IntN(3), "nodeSelector: {node.kubernetes.io/instance-type: m6a-xlarge}, "+containersOf(3500))
		g.line("- {at: %ds, cluster: c, delete: {name: earlier}}", burstAt+boot-g.IntN(40))
	}
	// The first pod is bound about a second after the nodes are usable.
	g.line("- {at: %dms, cluster: c, stallScheduler: %s}", 1000*(burstAt+boot+usable)-2000+g.IntN(3000+200*pods), pick(g.Rand, "31s", "45s", "3m", "8m"))
	return g.String()
}

// priceSums are sums of the hourly prices of machines. They do not depend on how long a pause lasts.
type priceSums struct{ used, unused, dearest float64 }

func pricesIn(ctx context.Context, scenario *Scenario) (sums priceSums, result *Result, err error) {
	l := newLaunchLog()
	result, err = runWith(ctx, scenario, l.watch())
	if err != nil {
		return priceSums{}, nil, err
	}
	costs := map[string]float64{}
	for _, o := range scenario.Offerings {
		costs[o.Name] = o.Cost
		sums.dearest = max(sums.dearest, o.Cost)
	}
	for _, d := range result.Timeline {
		id, isLaunch := strings.CutSuffix(d.What, ": Launched")
		if !isLaunch {
			continue
		}
		cost := costs[id[:strings.LastIndex(id, "-")]]
		if l.used[id] {
			sums.used += cost
		} else {
			sums.unused += cost
		}
	}
	return sums, result, nil
}

func judgePauses(ctx context.Context, scenario *Scenario) (verdict, error) {
	calm := *scenario
	calm.Events = slices.DeleteFunc(slices.Clone(scenario.Events), func(e Event) bool { return e.StallScheduler != nil })
	usual, _, err := pricesIn(ctx, &calm)
	if err != nil {
		return verdict{}, err
	}
	paused, result, err := pricesIn(ctx, scenario)
	if err != nil {
		return verdict{}, err
	}
	if paused.used == 0 {
		return verdict{}, fmt.Errorf("no machine got a pod in %d launches", result.Launches)
	}
	findings := harmIn(result)
	if result.Pending > 0 {
		findings = append(findings, finding{podWaits, fmt.Sprintf("%d pods are pending at the end", result.Pending)})
	}
	// After a pause, the scheduler may pack the pods differently, and leave a node empty.
	if paused.unused > usual.unused+paused.dearest {
		findings = append(findings, finding{pauseCosts, fmt.Sprintf("machines for %.2f an hour got no pod, and for %.2f without the pause", paused.unused, usual.unused)})
	}
	// The rejecting offering fails once in each zone. The budget for further trials is about 40 for the cores, and eight machines.
	if most := 2*paused.used + 40 + 8*paused.dearest; paused.unused > most {
		findings = append(findings, finding{trialsCost, fmt.Sprintf("machines for %.2f an hour got no pod, and %.2f may", paused.unused, most)})
	}
	return verdict{findings: findings, figures: result.Figures}, nil
}
