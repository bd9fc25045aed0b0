package aws

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/harness/machines"
)

// withReservations is the field with which a node class selects all reservations.
const withReservations = "capacityReservationSelectorTerms: [{tags: {karpenter.sh/discovery: bench}}]"

func TestReservations(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.changeEC2(func(e *machines.EC2) {
		e.Reservations = []machines.Reservation{{ID: "cr-1", Type: "m5.xlarge", Zone: zoneC, Count: 2}, {ID: "cr-2", Type: "c6g.large", Zone: zoneB, Count: 1},
			{ID: "cr-3", Type: "t3.large", Zone: zoneA, Count: 1, BlockEnd: time.Now().Add(24 * time.Hour)}}
	})
	b.apply(nodeClass("default", withReservations))
	runPoolCases(b, []poolCase{
		{"a reservation is used first", "first", "reserved, spot, on-demand", "m5.large, m5.xlarge", reservationFirst},
		{"a full reservation is renewed", "full", "reserved", "c6g.large", reservationRenewal},
		{"the pods of a Capacity Block get another node before it ends", "block", "reserved, on-demand", "t3.large", endOfABlock},
	})
}

func reservationFirst(b *bench, pool string) {
	b.deploy(3, alone(pool))
	var got []string
	for _, l := range b.awaitLaunches(pool, 3) {
		got = append(got, l.Type+" "+l.CapacityType)
	}
	slices.Sort(got)
	if want := []string{"m5.large spot", "m5.xlarge reserved", "m5.xlarge reserved"}; !slices.Equal(got, want) {
		b.t.Errorf("got %q, want %q", got, want)
	}
}

// endOfABlock ends a block in 55 minutes. Karpenter would drain its node only in 15.
func endOfABlock(b *bench, pool string) {
	b.deploy(1, alone(pool))
	old := b.awaitLaunches(pool, 1)[0]
	b.check(unless(old.Reservation == "cr-3", "the pod is on %s", old))
	b.changeEC2(func(e *machines.EC2) { e.Reservations[2].BlockEnd = time.Now().Add(55 * time.Minute) })
	b.awaitTermination(old)
	if l := b.awaitLaunches(pool, 1)[0]; l.CapacityType != "on-demand" || !l.From.Before(b.launchOf(old.Node).Until) {
		b.t.Errorf("the pod is on %s, want an instance on demand that was launched before the old one ended", l)
	}
}

func reservationRenewal(b *bench, pool string) {
	b.deploy(1, alone(pool))
	old := b.awaitLaunches(pool, 1)[0]
	others := slices.DeleteFunc(b.instances(), func(l machines.Launch) bool { return l.Instance == old.Instance })
	b.changeEC2(func(e *machines.EC2) { e.Images = map[string]int{"arm64": 1} })
	b.awaitTermination(old)
	if l := b.awaitLaunches(pool, 1)[0]; l.Reservation != old.Reservation || l.Terminated {
		b.t.Errorf("the pod is on %s, want a new instance in %s", l, old.Reservation)
	}
	for _, l := range others {
		if b.launchOf(l.Node).Terminated {
			b.t.Errorf("a new image for another architecture has replaced %s", l)
		}
	}
}

func TestRefusalsAndMaintenance(t *testing.T) {
	t.Parallel()
	runPoolCases(newBench(t), []poolCase{
		{"throttling is no stock-out", "throttled", "on-demand", "t4g.small, t4g.medium", throttling},
		{"another zone is used after a stock-out", "scarce", "on-demand", "m5.xlarge", stockOut},
		{"on-demand is used beyond the quota for spot", "quota", "spot, on-demand", "m5.large, t3.large, m7i-flex.large", spotQuota},
		{"a protected pod outlasts the notice of a maintenance", "training", "on-demand", "c6g.large, t4g.small", maintenance},
		{"on-demand is used without the role for spot", "roleless", "spot, on-demand", "t4g.medium, t4g.xlarge", noSpotRole},
	})
}

// Karpenter keeps a NodePool in one zone, and the pods fit both NodePools.
func TestAPartialTakeover(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	instanceType := in(corev1.LabelInstanceTypeStable, "m5.large")
	b.apply(nodePool("taken", "default", instanceType), nodePool("kept", "default", instanceType, in(corev1.LabelTopologyZone, zoneA)))
	b.install()
	b.takeOver("taken")
	b.deploy(3, app("apart", "cpu", "1").PodAntiAffinity(corev1.LabelTopologyZone, "app", "apart"))
	b.awaitRunning("apart", 3)
	if len(b.instances()) != 3 || len(b.claims("kept")) != 1 {
		t.Fatalf("got %v, want one instance from Karpenter and two from Drover", b.instances())
	}

	b.deploy(3, app("web", "cpu", "100m").HostPort(80))
	all := b.awaitLaunches("web", 3)
	b.kubectl("delete", "deployment", "apart", "--cascade=foreground")
	old := all[slices.IndexFunc(all, func(l machines.Launch) bool { return b.node(l.Node).Labels[poolLabel] == "taken" })]
	b.notify(machines.Maintenance, old)
	b.awaitTermination(old)
	b.awaitRunning("web", 3)
	if len(b.launches()) != 4 || len(b.claims("kept")) != 2 {
		t.Errorf("got %v, want that only Karpenter replaces the drained node", b.launches())
	}
}

func throttling(b *bench, pool string) {
	before := len(b.launches())
	b.changeEC2(func(e *machines.EC2) { e.Throttled = true })
	b.deploy(1, alone(pool))
	b.eventually("EC2 has refused three requests", func() error { return unless(len(b.launches()) >= before+3, "it has %v", b.launches()) })
	b.changeEC2(func(e *machines.EC2) { e.Throttled = false })
	launched := b.awaitLaunches(pool, 1)[0]
	for _, l := range b.launches()[before:] {
		if launched.Type != "t4g.small" || !slices.Equal(l.Overrides, launched.Overrides) {
			b.t.Errorf("got %s, want that all requests are for t4g.small in one zone", l)
		}
	}
}

func stockOut(b *bench, pool string) {
	b.changeEC2(func(e *machines.EC2) {
		e.Stock = map[string]int{}
		for zone, stock := range map[string]int{zoneA: 1, zoneB: 0, zoneC: 2} {
			e.Stock[machines.Pool{Type: "m5.xlarge", Zone: zone, CapacityType: "on-demand"}.String()] = stock
		}
	})
	before := len(b.launches())
	b.deploy(3, alone(pool))
	b.awaitRunning(pool, 3)
	for _, l := range b.launches()[before:] {
		if l.Terminated {
			b.t.Errorf("a refusal of another instance has ended %s", l)
		}
	}
}

func spotQuota(b *bench, pool string) {
	b.changeEC2(func(e *machines.EC2) { e.Quota = map[string]int{"spot": 2} })
	before := len(b.launches())
	b.deploy(2, alone(pool))
	if all := b.awaitLaunches(pool, 2); all[0].CapacityType == all[1].CapacityType {
		b.t.Errorf("got %v, want spot and on-demand", all)
	}
	// The quota is that of the region. The success of the other launch may cause one more attempt.
	if refused := slices.DeleteFunc(b.launches()[before:], func(l machines.Launch) bool { return l.Error == "" }); len(refused) > 2 {
		b.t.Errorf("the quota was tried pool by pool: %v", refused)
	}
}

// noSpotRole has to be the last case with spot on its cluster, as spot is then refused for three minutes.
func noSpotRole(b *bench, pool string) {
	b.changeEC2(func(e *machines.EC2) {
		e.Quota = nil
		e.NoSpotRole = true
	})
	refusals := func() int {
		return len(strings.Fields(b.kubectl("get", "events", "--field-selector=reason=InsufficientCapacityError", "-o=name")))
	}
	before := refusals()
	b.deploy(1, alone(pool))
	if l := b.awaitLaunches(pool, 1)[0]; l.CapacityType != "on-demand" || refusals() > before+1 {
		b.t.Errorf("got %s after %d refusals, want an instance on demand after one", l, refusals()-before)
	}
}

func maintenance(b *bench, pool string) {
	b.deploy(1, alone(pool).NodeSelector(corev1.LabelInstanceTypeStable, "c6g.large").Annotation("karpenter.sh/do-not-disrupt", "true"))
	protected := b.awaitRunning(pool, 1)[0]
	old := b.launchOf(protected.Spec.NodeName)
	b.deploy(1, app("neighbour", "cpu", "100m").NodeSelector(poolLabel, pool))
	b.awaitRunning("neighbour", 1)

	b.notify(machines.Maintenance, old)
	b.eventually("the other pod has left the node", func() error {
		return unless(slices.ContainsFunc(b.running("neighbour"), func(p corev1.Pod) bool { return p.Spec.NodeName != old.Node }), "it runs on no other")
	})
	if pods := b.running(pool); len(pods) != 1 || pods[0].UID != protected.UID {
		b.t.Fatalf("the protected pod %s was evicted", protected.Name)
	}
	if l := b.awaitLaunches("neighbour", 1)[0]; l.Type != "t4g.small" || len(b.claims(pool)) != 2 {
		b.t.Errorf("got %v, want no new instance for the protected pod", b.instances())
	}
	if deadline := b.kubectl("get", "nodeclaim", old.NodeClaim, `-o=jsonpath={.metadata.annotations.karpenter\.sh/nodeclaim-termination-timestamp}`); deadline != "" {
		b.t.Errorf("Karpenter will delete the protected pod at %s", deadline)
	}
	b.kubectl("delete", "deployment", pool)
	b.awaitTermination(old)
}
