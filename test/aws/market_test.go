package aws

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/machines"
)

// poolCase is a test with its own NodePool. Cases on one cluster use different instance types or capacity types.
type poolCase struct {
	name, pool, capacityTypes, instanceTypes string
	test                                     func(b *bench, pool string)
}

// runPoolCases runs the cases one after the other, on one installation.
func runPoolCases(b *bench, cases []poolCase) {
	var names, pools []string
	for _, c := range cases {
		names = append(names, c.pool)
		pools = append(pools, nodePool(c.pool, "default", in(capacityTypeLabel, c.capacityTypes), in(corev1.LabelInstanceTypeStable, c.instanceTypes)))
	}
	b.apply(pools...)
	b.install()
	b.takeOver(names...)
	for _, c := range cases {
		b.run(c.name, func(b *bench) { c.test(b, c.pool) })
	}
}

// alone returns a pod with the name of its NodePool, which shares its node with no other such pod.
func alone(pool string) *builders.PodBuilder {
	return app(pool, "cpu", "1").HostPort(80).NodeSelector(poolLabel, pool)
}

// awaitLaunches waits for the pods of an app, and returns the launch of each one's node.
func (b *bench) awaitLaunches(name string, count int) (out []machines.Launch) {
	b.t.Helper()
	for _, pod := range b.awaitRunning(name, count) {
		out = append(out, b.launchOf(pod.Spec.NodeName))
	}
	return out
}

func (b *bench) awaitTermination(l machines.Launch) {
	b.t.Helper()
	b.eventually(l.Instance+" is terminated", func() error { return unless(b.launchOf(l.Node).Terminated, "it runs") })
}

func (b *bench) notify(kind string, l machines.Launch) {
	b.changeEC2(func(e *machines.EC2) {
		e.Notices = append(e.Notices, machines.Notice{Kind: kind, Instance: l.Instance})
	})
}

func spotPool(instanceType, zone string) string {
	return machines.Pool{Type: instanceType, Zone: zone, CapacityType: "spot"}.String()
}

func TestSpotAndPrices(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.changeEC2(func(e *machines.EC2) {
		e.Prices = map[string]float64{spotPool("t3.large", zoneA): 0.0380, spotPool("m5.large", zoneA): 0.0385}
	})
	runPoolCases(b, []poolCase{
		{"EC2 chooses among the types that hold the pods", "choice", "spot", "t4g.small, t3.large, m5.large, m5.metal", spotAlternatives},
		{"EC2 chooses among the zones that the pods allow", "zones", "spot", "c6g.large", spotZones},
		{"bare metal and accelerators come last", "special", "spot", "m5.xlarge, m5.metal, inf2.xlarge, m6idn.32xlarge", specialHardware},
		{"an interrupted pool is avoided", "interrupted", "spot", "t4g.medium", spotInterruption},
		{"prices follow a new leader", "prices", "on-demand", "t4g.xlarge, m5.xlarge", pricesOfNewLeader},
	})
}

func spotAlternatives(b *bench, pool string) {
	b.changeEC2(func(e *machines.EC2) { e.Stock = map[string]int{spotPool("t3.large", zoneA): 1} })
	before := len(b.launches())
	b.deploy(1, alone(pool).Requests("cpu", "1", "memory", "4Gi").NodeSelector(corev1.LabelTopologyZone, zoneA))
	l := b.awaitLaunches(pool, 1)[0]
	if len(l.Overrides) != 2 || l.Overrides[1].Type != "t3.large" || l.Type != "m5.large" {
		b.t.Fatalf("got %s, want that EC2 prefers m5.large to the scarce t3.large", l)
	}
	// If the plan still had a t3.large, it would launch a node for this pod or for the first.
	b.deploy(1, app("beside", "cpu", "100m").NodeSelector(poolLabel, pool).NodeSelector(corev1.LabelInstanceTypeStable, l.Type))
	b.awaitRunning("beside", 1)
	b.eventually("the autoscaler counts the price of an m5.large", func() error {
		metrics, err := b.kubelet.get("drover-autoscaler", "metrics", "/metrics")
		b.check(err)
		cost := regexp.MustCompile(`drover_autoscaler_cost_per_hour\{.*`).FindString(metrics)
		return unless(strings.HasSuffix(cost, " 0.0385"), "it has %q", cost)
	})
	if all := b.launches()[before:]; len(all) != 1 {
		b.t.Errorf("got the launches %v, want one", all)
	}
}

// spotZones makes the cheapest zone scarce, so that EC2 chooses another one than planned.
func spotZones(b *bench, pool string) {
	b.changeEC2(func(e *machines.EC2) { e.Stock = map[string]int{spotPool("c6g.large", zoneA): 5} })
	before := len(b.launches())
	b.deploy(1, alone(pool))
	l := b.awaitLaunches(pool, 1)[0]
	if len(l.Overrides) != 3 || l.Zone != zoneB {
		b.t.Fatalf("got %s, want that EC2 prefers %s among three zones", l, zoneB)
	}
	// If the plan still had the node in the first zone, it would launch a node for the first of these pods, and none for the second.
	for name, zone := range map[string]string{"same-zone": zoneB, "planned-zone": zoneA} {
		b.deploy(1, app(name, "cpu", "100m").NodeSelector(poolLabel, pool).NodeSelector(corev1.LabelTopologyZone, zone))
		b.awaitRunning(name, 1)
	}
	if all := b.launches()[before:]; len(all) != 2 || len(all[1].Overrides) != 1 {
		b.t.Errorf("got the launches %v, want one more, which offers only %s", all, zoneA)
	}
}

// specialHardware has pods for which inf2.xlarge and m5.metal are the cheapest types.
func specialHardware(b *bench, pool string) {
	for name, cpu := range map[string]string{"small": "3", "large": "80"} {
		b.deploy(1, app(name, "cpu", cpu).HostPort(80).NodeSelector(poolLabel, pool))
		l := b.awaitLaunches(name, 1)[0]
		if slices.ContainsFunc(l.Overrides, func(p machines.Pool) bool { return p.Type == "m5.metal" || p.Type == "inf2.xlarge" }) {
			b.t.Errorf("got %s, want neither bare metal nor an accelerator", l)
		}
	}
	b.deploy(1, app("selecting", "cpu", "1").NodeSelector(poolLabel, pool).NodeSelector(corev1.LabelInstanceTypeStable, "inf2.xlarge"))
	l := b.awaitLaunches("selecting", 1)[0]
	if requests := b.kubectl("get", "nodeclaim", l.NodeClaim, "-o=jsonpath={.spec.resources.requests}"); strings.Contains(requests, "neuron") {
		b.t.Errorf("the NodeClaim requests %s, although its pod requests no device", requests)
	}
}

func spotInterruption(b *bench, pool string) {
	b.deploy(1, alone(pool))
	first := b.awaitLaunches(pool, 1)[0]
	before := len(b.launches())
	b.notify(machines.Interruption, first)
	b.awaitTermination(first)
	b.awaitRunning(pool, 1)
	if all := b.launches()[before:]; len(all) != 1 || slices.Contains(all[0].Overrides, first.Pool) {
		b.t.Errorf("got the launches %v, want one outside %s", all, first.Pool)
	}
	// Karpenter refuses the pool for three minutes, without a call to EC2.
	if refused := b.kubectl("get", "events", "--field-selector=reason=InsufficientCapacityError"); refused != "" {
		b.t.Errorf("the autoscaler has tried the interrupted pool:\n%s", refused)
	}
}

func pricesOfNewLeader(b *bench, pool string) {
	b.deploy(1, alone(pool))
	if l := b.awaitLaunches(pool, 1)[0]; l.Type != "t4g.xlarge" {
		b.t.Fatalf("got %s, want the cheaper t4g.xlarge", l)
	}
	leader, err := b.karpenter.Leader(b.t.Context())
	b.check(err)
	for replica, url := range b.karpenter.Metrics {
		metrics, err := get(url)
		b.check(err)
		if has := strings.Contains(metrics, "offering_price_estimate"); has != (replica == leader) {
			b.t.Fatalf("%s has prices: %t, and the leader is %s", replica, has, leader)
		}
	}
	before := len(b.launches())
	running := len(b.instances())
	b.check(b.karpenter.Kill(leader))
	const price = 0.111
	b.changeEC2(func(e *machines.EC2) { e.Prices["m5.xlarge"] = price })
	b.eventually("an AvailableCapacity has the new price", func() error {
		var costs []any
		for _, c := range b.list("fleet.lucy.sh/v1alpha1", "AvailableCapacity") {
			cost, _, _ := unstructured.NestedFieldNoCopy(c.Object, "spec", "cost")
			costs = append(costs, cost)
		}
		return unless(slices.Contains(costs, any(price)), "they have %v", costs)
	})
	b.kubectl("scale", "deployment", pool, "--replicas=2")
	b.awaitRunning(pool, 2)
	if all := b.launches()[before:]; len(all) != 1 || all[0].Type != "m5.xlarge" {
		b.t.Errorf("got the launches %v, want one of m5.xlarge, which is cheaper now", all)
	}
	if got := len(b.instances()); got != running+1 {
		b.t.Errorf("%d instances run, want the %d of the old leader and one more", got, running)
	}
}
