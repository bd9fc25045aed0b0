package allocation

import (
	"fmt"
	"math"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func withRule(t *testing.T, selector, effect string) *Classes {
	return twoClasses(t).WithRules(fromYAML[[]*TaintRule](t, "[{spec: {deviceSelector: "+selector+", taint: {key: broken, effect: "+effect+"}}}]"))
}

func packed(t *testing.T, pools []devices.Pool) []byte {
	t.Helper()
	template, err := devices.Pack(pools)
	if err != nil {
		t.Fatal(err)
	}
	return template.Packed
}

func TestRulesTaintExistingAndNewNodes(t *testing.T) {
	published := gpusOf(t, "n", 4, "")
	learned := packed(t, devices.PoolsOf(published))
	described := packed(t, fromYAML[[]devices.Pool](t, "[{driver: gpu.example.com, count: 4, devices: [{name: gpu}]}]"))
	for _, c := range []struct {
		selector, effect, tolerations string
		existing, launched            int32
	}{
		{"{}", "NoSchedule", "", 0, 0},
		{"null", "NoSchedule", "", 4, 4},
		{"{}", "NoExecute", "", 0, 0},
		{"{}", "None", "", 4, 4},
		{"{}", "Future", "", 4, 4},
		{"{}", "NoSchedule", "{key: broken}", 4, 4},
		{"{}", "NoSchedule", "{key: other, operator: Exists}", 0, 0},
		{"{}", "NoExecute", "{key: broken, effect: NoSchedule}", 0, 0},
		{"{driver: gpu.example.com}", "NoSchedule", "", 0, 0},
		{"{driver: nic.example.com}", "NoSchedule", "", 4, 4},
		{"{pool: n-0000}", "NoSchedule", "", 0, 4},
		{"{pool: new-0000}", "NoSchedule", "", 4, 4},
		{"{pool: n-0000, device: gpu-1}", "NoSchedule", "", 3, 4},
		{"{device: gpu-1}", "NoSchedule", "", 3, 3},
	} {
		classes := withRule(t, c.selector, c.effect)
		pod := claiming(t, "deviceClassName: any, tolerations: ["+c.tolerations+"]")
		node := OfNodes(classes, nil, func(string) []*resourcev1.ResourceSlice { return published })(&corev1.Node{}, nil)
		if got := node.Room(pod, math.MaxInt32); got != c.existing {
			t.Errorf("%+v: the node has room for %d", c, got)
		}
		for name, template := range map[string][]byte{"learned": learned, "described": described} {
			if got := OfOffering(classes, template, nil).Room(pod, math.MaxInt32); got != c.launched {
				t.Errorf("%+v: a new node with %s devices has room for %d", c, name, got)
			}
		}
		if got := OfOffering(classes, nil, capacity.Resources{"example.com/gpu": 4}).Room(pod, 1); got != min(c.launched, 1) {
			t.Errorf("%+v: a new node with unknown devices has room for %d of 1", c, got)
		}
	}
}

func TestARuleForTheNameOfASingleDeviceTaintsNoNewNode(t *testing.T) {
	for _, name := range []string{"gpu-5f3a9c01", "node-a-gpu"} {
		published := gpusOf(t, "node-a", 1, "")
		published[0].Spec.Devices[0].Name = name
		launched := OfOffering(withRule(t, "{device: "+name+"}", "NoSchedule"), packed(t, devices.PoolsOf(published)), nil)
		if launched.Room(claiming(t, "deviceClassName: any"), 1) != 1 {
			t.Errorf("a rule for %s leaves no room on a new node", name)
		}
	}
}

func TestARollUpHasTheAnswersWithAndWithoutTaints(t *testing.T) {
	const first = "driver: gpu.example.com, pool: a-0000, device: gpu-0"
	pod := claiming(t, "deviceClassName: any")
	for _, c := range []struct {
		name, effect, held string
		want               int64
	}{
		{"a free device does not count", "NoSchedule", "", 3},
		{"one that a pod keeps does", "NoSchedule", first, 4},
		{"but not if the pod is evicted", "NoExecute", first, 3},
		{"or tolerates the taint", "NoSchedule", first + ", tolerations: [{key: broken}]", 3},
		{"or has admin access", "NoSchedule", first + ", adminAccess: true", 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			machines := Machines{Hardware: map[string]*Hardware{"a": HardwareOf(gpusOf(t, "a", 4, "")), "b": HardwareOf(gpusOf(t, "b", 4, ""))},
				Claims: fromYAML[[]*resourcev1.ResourceClaim](t, "[{status: {allocation: {devices: {results: [{"+c.held+"}]}}}}]")}
			all := Supplies(withRule(t, "{pool: a-0000, device: gpu-0}", c.effect), []podneeds.Need{{Profile: *pod}}, nil, machines).GetSupplies()
			if len(all) != 1 || all[0].GetAmounts()[pod.Devices.ID] != 4 || all[0].GetTaintedNewNode() != nil {
				t.Fatalf("got %v, want one supply for 4 pods, also on a new node", all)
			}
			byMachine := map[string]*fleetpb.DeviceSupply{}
			for _, supply := range slices.Concat(all, all[0].GetTaintedMachines()) {
				for _, machine := range supply.GetMachines() {
					byMachine[machine] = supply
				}
			}
			limit := byMachine["a"].GetLimits()[0]
			got := fmt.Sprint(byMachine["a"].GetAmounts()[pod.Devices.ID], limit.GetCapacity()/limit.GetUses()[pod.Devices.ID], byMachine["b"].GetAmounts()[pod.Devices.ID])
			if want := fmt.Sprint(c.want, c.want, 4); got != want {
				t.Errorf("the amount and the limit of a, and the amount of b are %s, want %s", got, want)
			}
		})
	}
}

func TestRulesDoNotTaintTheResourceOfADevicePlugin(t *testing.T) {
	needs := []podneeds.Need{{Profile: podneeds.Profile{Resources: capacity.Resources{"example.com/gpu": 1}}}}
	for status, want := range map[string]int{"{}": 1, `{example.com/gpu: "2"}`: 0} {
		machines := Machines{Hardware: map[string]*Hardware{"a": HardwareOf(gpusOf(t, "a", 2, ""))},
			Nodes: map[string]*corev1.Node{"a": fromYAML[*corev1.Node](t, "status: {allocatable: "+status+"}")}}
		supply := Supplies(withRule(t, "{}", "NoSchedule"), needs, nil, machines).GetSupplies()[0]
		if got := supply.GetTaintedMachines()[0].GetTaintedUnits(); len(got) != want {
			t.Errorf("on a Node with %s, the tainted units are %v, want %d", status, got, want)
		}
	}
}
