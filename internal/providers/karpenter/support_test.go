package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

func defaultTypes() *instanceTypes {
	config := &configv1alpha1.KarpenterProvider{NodePools: &configv1alpha1.KarpenterNodePools{VMMemoryOverheadPercent: new(0.075)}}
	return &instanceTypes{watches: &watches{claims: &claims{config: config}}, last: map[configv1alpha1.NodeClassReference]*classTypes{}}
}

// checkedPool returns a NodePool in a region with m5.large, g4dn.xlarge and the unknown g99.xlarge.
func checkedPool(t *testing.T, requirement, classFields string) *poolState {
	var metrics strings.Builder
	for _, name := range []string{"m5.large", "g4dn.xlarge", "g99.xlarge"} {
		for metric, value := range map[string]int{"cpu_cores": 4, "memory_bytes": 1 << 34, "offering_available": 1, "offering_price_estimate": 1} {
			fmt.Fprintf(&metrics, "karpenter_cloudprovider_instance_type_%s{instance_type=%q,capacity_type=\"on-demand\",zone=\"a\"} %d\n", metric, name, value)
		}
	}
	market, err := ec2.ReadMetrics(strings.NewReader(metrics.String()))
	must(t, err)
	class := object(t, `{metadata: {name: c}, spec: {%s}, status: {conditions: [{type: Ready, status: "True"}]}}`, classFields)
	s := &poolState{types: defaultTypes().onAWS(ec2.Assume(class, []string{"a"}), market)}
	s.parsed, err = nodepool.Parse(object(t, `{metadata: {name: p}, spec: {template: {metadata: {labels: {team: a}},
		spec: {nodeClassRef: {group: %[1]s, kind: EC2NodeClass, name: c}, requirements: [{key: %[1]s/instance-%[2]s}]}}}}`, groupAWS, requirement))
	must(t, err)
	s.setOfferings(s.parsed, s.types)
	s.checkOfferings(nil)
	return s
}

const ordinary = "category, operator: In, values: [m]"

func expectText(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestANodePoolThatAllowsAnUnknownAcceleratorIsNotSupported(t *testing.T) {
	for requirement, want := range map[string]string{
		ordinary:                                           "",
		"category, operator: In, values: [g]":              "[g99]",
		"family, operator: NotIn, values: [g99]":           "",
		"gpu-manufacturer, operator: In, values: [nvidia]": "[g99]",
		`gpu-memory, operator: Gt, values: ["9"]`:          "[g99]",
		"gpu-name, operator: In, values: [t4]":             "",
		"gpu-name, operator: In, values: [t4, z1]":         "[g99]",
		"gpu-count, operator: DoesNotExist":                "",
		"accelerator-count, operator: Exists":              "",
	} {
		expectText(t, requirement, checkedPool(t, requirement, "").support.reason(), want)
	}
}

func TestAnExpressionInANodeClassIsNotSupported(t *testing.T) {
	for fields, want := range map[string]string{
		"maxPods: 30":                       "",
		`maxPods: "vcpus * 8"`:              `spec.kubelet.maxPods: "vcpus * 8"`,
		`kubeReserved: {cpu: "vcpus * 10"}`: `spec.kubelet.kubeReserved[cpu]: "vcpus * 10"`,
	} {
		expectText(t, fields, checkedPool(t, ordinary, "kubelet: {"+fields+"}").support.reason(), want)
	}
}

func TestThePodsOfAnUnsupportedNodeClassAreLeftToKarpenter(t *testing.T) {
	for fields, want := range map[string]string{
		"enclaveOptions: {enabled: false}": "",
		"enclaveOptions: {enabled: true}":  "spec.enclaveOptions.enabled: true",
		`kubelet: {maxPods: "vcpus * 8"}`:  "spec.kubelet.maxPods",
	} {
		s := checkedPool(t, ordinary, fields)
		s.object = object(t, "{metadata: {name: p}}")
		s.wanted = true
		s.update(noon, census{}, working, s.support.reason())
		expectText(t, fields, s.kept, want)
		ofKarpenter := slices.ContainsFunc(s.offered(), func(o provider.Offering) bool { return o.LaunchedBy != "" })
		if s.taken != (want == "") || !ofKarpenter {
			t.Errorf("%s: taken over: %v; has offerings of Karpenter: %v", fields, s.taken, ofKarpenter)
		}
	}
}

func TestOverlaysCountOnlyWhereTheyApply(t *testing.T) {
	const labelFamily = groupAWS + "/instance-family"
	const gpus, price = `capacity: {nvidia.com/gpu: 4}`, `price: "0.1"`
	for _, c := range []struct{ key, value, change, valid, reason, note string }{
		{labelNodePool, "p", gpus, "True", "spec.capacity", ""},
		{"team", "a", gpus, "Unknown", "spec.capacity", ""},
		{corev1.LabelTopologyZone, "a", gpus, "True", "spec.capacity", ""},
		{labelNodePool, "p", gpus, "False", "", ""},
		{labelNodePool, "other", gpus, "True", "", ""},
		{labelFamily, "g4dn", gpus, "True", "", ""},
		{labelFamily, "m5", price, "True", "", ""},
		{labelNodePool, "p", price, "True", "", "one price for all"},
		{"team", "other", price, "True", "", "one price for all"},
	} {
		s := checkedPool(t, ordinary, "")
		s.checkOfferings(byName{"o": object(t, `{metadata: {name: o}, spec: {requirements: [{key: %s, operator: In, values: [%s]}], %s},
			status: {conditions: [{type: ValidationSucceeded, status: %q}]}}`, c.key, c.value, c.change, c.valid)})
		expectText(t, fmt.Sprint(c), s.support.reason(), c.reason)
		expectText(t, fmt.Sprint(c), strings.Join(s.support.notes, ""), c.note)
	}
}

func TestThePlacementStrategyOutlastsTheLastNode(t *testing.T) {
	for shown, want := range map[strategy]string{unknownStrategy: "until a node shows", withoutPartitions: "", withPartitions: "does not choose partitions"} {
		s := checkedPool(t, ordinary, "placementGroupSelector: {name: g}")
		s.checkPlacement(shown)
		s.checkPlacement(unknownStrategy)
		expectText(t, fmt.Sprint(shown), s.support.reason(), want)
	}
}

func TestANodeIsOverdueAfterKarpentersToleration(t *testing.T) {
	for _, c := range []struct {
		kind, status, veto string
		minutes            time.Duration
		want               string
	}{
		{"AcceleratedHardwareReady", "False", "", 10, ""},
		{"AcceleratedHardwareReady", "False", "", 11, "Node a"},
		{"AcceleratedHardwareReady", "False", "true", 11, ""},
		{"AcceleratedHardwareReady", "True", "", 40, ""},
		{"KernelReady", "False", "", 11, ""},
		{"MemoryPressure", "False", "", 40, ""},
		{"KernelReady", "False", "", 60, ""},
	} {
		node := object(t, `{kind: Node, metadata: {labels: {%s: p}, annotations: {karpenter.sh/do-not-repair: %q}},
			status: {conditions: [{type: %s, status: %q, lastTransitionTime: %q}]}}`, labelNodePool, c.veto, c.kind, c.status, noon.Format(time.RFC3339))
		_, err := shrink(node)
		must(t, err)
		now := noon.Add(c.minutes * time.Minute)
		expectText(t, "with too many unhealthy Nodes", overdueRepairs(byName{"a": node, "b": node}, nil, now)["p"], "")

		s := stateOf(t, "spot", 9, 0)
		s.wanted = true
		must(t, block(s.object, noon))
		passes := &takeover{kind: &pooled{claims: &claims{clock: clocktesting.NewFakeClock(now)}}, types: &instanceTypes{prices: &prices{}}}
		passes.types.prices.nodeRepair.Store(true)
		passes.decide(map[string]*poolState{"p": s}, nil, byName{"a": node})
		expectText(t, fmt.Sprint(c), s.fallback.Reason, c.want)
	}
}

func TestTheFallbackForARepairWaitsForTheBudgets(t *testing.T) {
	parsed, err := nodepool.Parse(object(t, `{spec: {template: {spec: {nodeClassRef: {group: g, kind: K, name: c}}},
		disruption: {budgets: [{nodes: "0", reasons: [Unhealthy], schedule: "0 12 * * *", duration: 2h}]}}}`))
	must(t, err)
	pools := map[string]*poolState{"p": {poolView: poolView{parsed: parsed}}}
	all := byName{"a": object(t, `{metadata: {labels: {%s: p}}, status: {conditions: [{type: KernelReady, status: "False", lastTransitionTime: %q}]}}`,
		labelNodePool, noon.Format(time.RFC3339))}
	for _, step := range []struct {
		minutes time.Duration
		want    string
	}{{40, ""}, {119, ""}, {121, "Node a"}, {180, ""}} {
		now := noon.Add(step.minutes * time.Minute)
		expectText(t, now.String(), overdueRepairs(all, followRepairBudgets(pools, now), now)["p"], step.want)
	}
}

func TestAProtectedOrRebootingNodeIsNotRepaired(t *testing.T) {
	for _, c := range []struct{ annotation, rebooting, want string }{
		{"false", "False", ""},
		{"true", "False", annotationDoNotRepair},
		{"", "True", "rebooting"},
	} {
		k := &pooled{claims: &claims{clock: clocktesting.NewFakeClock(noon)}}
		k.current.Store(&inventory{})
		k.pools.Store(&map[string]poolView{"p": {taken: true}})
		k.nodes.Store(&byName{"a": object(t, "{metadata: {annotations: {%s: %q}}}", annotationDoNotRepair, c.annotation)})
		instance := provider.Instance{NodeName: "a"}
		k.Describe(object(t, "{metadata: {labels: {%s: p}, annotations: {%s: h}}, status: {conditions: [{type: Rebooting, status: %q}]}}",
			labelNodePool, annotationPoolHash, c.rebooting), &instance)
		expectText(t, fmt.Sprint(c), instance.NoRepair, c.want)
	}
}

func TestDriftStallsOnlyWhileNoNodeIsReplaced(t *testing.T) {
	var d drift
	for i, step := range [][2]string{{"", ""}, {"a b", ""}, {"b c", ""}, {"b c d", "node/b"}, {"c d", ""}, {"", ""}} {
		now := noon.Add(time.Duration(i) * stalledAfter)
		d.update(now, strings.Fields(step[0]))
		expectText(t, step[0], d.stall(now), step[1])
	}
}

func TestAStockOutIsNoRefusal(t *testing.T) {
	const (
		ofEC2       = "insufficient capacity, with fleet error(s), InsufficientInstanceCapacity"
		ofKarpenter = "insufficient capacity, all requested instance types were unavailable during launch"
	)
	var o outcomes
	for _, step := range []struct {
		minute        time.Duration
		message, want string
	}{{0, ofKarpenter, ""}, {3, ofEC2, ""}, {5, ofKarpenter, ""}, {9, ofKarpenter, "unavailable"}, {60, ofKarpenter, ""}, {61, "Unauthorized", "Unauthorized"}} {
		o.attempts.Store("m", attempt{pool: "p"})
		o.follow(noon.Add(step.minute*time.Minute), provider.Event{Type: provider.LaunchFailed, Ref: provider.Ref{ID: "m"}, Message: step.message})
		expectText(t, fmt.Sprint(step), o.take()["p"].refusal, step.want)
	}
}

func TestAFullReservationIsNoRefusal(t *testing.T) {
	const full = "insufficient capacity, all requested instance types were unavailable during launch"
	var o outcomes
	for i, step := range [][2]string{{full, ""}, {full, ""}, {full, ""}, {"Unauthorized", "Unauthorized"}} {
		o.attempts.Store("m", attempt{pool: "p", reserved: true})
		o.follow(noon.Add(time.Duration(i)*unclearFor), provider.Event{Type: provider.LaunchFailed, Ref: provider.Ref{ID: "m"}, Message: step[0]})
		expectText(t, fmt.Sprint("launch ", i), o.take()["p"].refusal, step[1])
	}
}

func TestAHandoverThatDoesNotEndFallsBack(t *testing.T) {
	s := stateOf(t, "spot", 9, 0)
	s.wanted = true
	must(t, block(s.object, noon))
	for passed := time.Duration(0); passed <= 70*time.Second; passed += 10 * time.Second {
		s.update(noon.Add(passed), census{unadopted: true}, working, "")
		if lifts := s.action == nodepoollease.Lift; lifts != (passed > time.Minute) {
			t.Errorf("after %s, the action is %v", passed, s.action)
		}
	}
}

func TestTheDefaultTenancyIsNotSent(t *testing.T) {
	k, err := onAWS(t, "name: one, instanceType: a")
	must(t, err)
	request := provider.Request{Labels: map[string]string{labelTenancy: "default"}}
	spec := map[string]any{}
	must(t, k.create(t.Context(), request, k.config.NodeClass, metav1.ObjectMeta{Name: "m", Labels: map[string]string{}}, spec))
	if got := fmt.Sprint(spec["requirements"]); strings.Contains(got, labelTenancy) {
		t.Errorf("the requirements are %s", got)
	}
}

func TestNoPodIsMovedWhileKarpenterLaunches(t *testing.T) {
	s := stateOf(t, "spot", 9, 0)
	s.taken = true
	for _, active := range []bool{false, true} {
		s.supply.active = active
		paused := slices.ContainsFunc(s.appendOwn(nil)[0].NodeGroup.Budgets, func(b provider.Budget) bool {
			return b.Nodes.String() == "0" && slices.Contains(b.Causes, capacity.RemovalReplaced)
		})
		if paused == active {
			t.Errorf("active %v: paused %v", active, paused)
		}
	}
}
