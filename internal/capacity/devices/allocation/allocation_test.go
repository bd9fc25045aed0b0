package allocation

import (
	"fmt"
	"math"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func fromYAML[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// twoClasses select the same GPUs.
func twoClasses(t *testing.T) *Classes {
	return NewClasses(fromYAML[[]*resourcev1.DeviceClass](t, `
- {metadata: {name: any}, spec: {extendedResourceName: example.com/gpu, selectors: [{cel: {expression: 'device.driver == "gpu.example.com"'}}]}}
- {metadata: {name: large}, spec: {selectors: [{cel: {expression: 'device.attributes["gpu.example.com"].model == "large"'}}]}}`))
}

// gpusOf returns the slices of a node with GPUs that have the same fields, and identifiers of their own.
func gpusOf(t *testing.T, node string, gpus int, fields string) []*resourcev1.ResourceSlice {
	var all []string
	for i := range gpus {
		all = append(all, fmt.Sprintf("{name: gpu-%d, attributes: {model: {string: large}, uuid: {string: GPU-%s-%[1]d}}, %[3]s}", i, node, fields))
	}
	return devices.Slices(fromYAML[[]devices.Pool](t, "[{driver: gpu.example.com, devices: ["+strings.Join(all, ", ")+"]}]"), node)
}

const shareable = "allowMultipleAllocations: true, capacity: {memory: {value: 80Gi}}"

// claiming returns a profile with one request.
func claiming(t *testing.T, exactly string) *podneeds.Profile {
	claim := fromYAML[*resourcev1.ResourceClaim](t, "spec: {devices: {requests: [{name: a, exactly: {"+exactly+"}}]}}")
	return withClaims(devices.EncodeClaims([]*resourcev1.ResourceClaim{claim}))
}

func withClaims(text string) *podneeds.Profile {
	return new(podneeds.ProfileOfRequest(&fleetv1alpha1.CapacityRequestSpec{Devices: &fleetv1alpha1.DeviceClaims{Claims: text, Selective: true}}))
}

func selecting(expression string) string {
	return "deviceClassName: any, selectors: [{cel: {expression: '" + expression + "'}}]"
}

// holding returns a node whose pod has a claim with these results. Without any, the claim is not in the cache.
func holding(t *testing.T, published []*resourcev1.ResourceSlice, results string) fit.Devices {
	claims := func(string, string) (*resourcev1.ResourceClaim, error) {
		if results == "" {
			return nil, fmt.Errorf("not found")
		}
		return fromYAML[*resourcev1.ResourceClaim](t, "status: {allocation: {devices: {results: "+results+"}}}"), nil
	}
	pod := fromYAML[*corev1.Pod](t, "spec: {resourceClaims: [{name: d, resourceClaimName: c}]}")
	return OfNodes(twoClasses(t), claims, func(string) []*resourcev1.ResourceSlice { return published })(&corev1.Node{}, []*corev1.Pod{pod})
}

func TestRoomOnAnExistingNode(t *testing.T) {
	const first = "driver: gpu.example.com, pool: n-0000, device: gpu-0"
	share := "deviceClassName: any, capacity: {requests: {memory: 30Gi}}"
	for _, c := range []struct {
		name, fields, held string
		gpus               int
		pod                *podneeds.Profile
		want               int32
	}{
		{"a device is taken for all classes", "", "[{" + first + "}]", 4, claiming(t, "deviceClassName: large"), 3},
		{"also for containers", "", "[{" + first + "}]", 4, &podneeds.Profile{Resources: capacity.Resources{"example.com/gpu": 2}}, 1},
		{"admin access takes none", "", "[{" + first + ", adminAccess: true}]", 4, claiming(t, "deviceClassName: any"), 4},
		{"all are taken while a claim is unknown", "", "", 4, claiming(t, "deviceClassName: any"), 0},
		{"also shareable ones", shareable, "", 4, claiming(t, share), 0},
		{"shares add up by device", shareable, "[{" + first + ", shareID: s, consumedCapacity: {memory: 60Gi}}]", 2, claiming(t, share), 2},
		{"a taint keeps claims away", "taints: [{key: broken, effect: NoSchedule}]", "[]", 4, claiming(t, "deviceClassName: any"), 0},
		{"unless they tolerate it", "taints: [{key: broken, effect: NoSchedule}]", "[]", 4, claiming(t, "deviceClassName: any, tolerations: [{operator: Exists}]"), 4},
		{"a node without slices serves no claim", "", "[]", 0, claiming(t, "deviceClassName: any"), 0},
		{"but it may have a device plugin", "", "[]", 0, &podneeds.Profile{Resources: capacity.Resources{"example.com/gpu": 2}}, math.MaxInt32},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := holding(t, gpusOf(t, "n", c.gpus, c.fields), c.held).Room(c.pod, math.MaxInt32); got != c.want {
				t.Errorf("room for %d pods, want %d", got, c.want)
			}
		})
	}
}

func TestPodsTakeAndReturnDevicesWithoutChangingTheOriginal(t *testing.T) {
	one := claiming(t, "deviceClassName: large")
	three := claiming(t, "deviceClassName: any, count: 3")
	empty := holding(t, gpusOf(t, "n", 8, ""), "[]")
	used := empty.With(three, 2)
	if got := fmt.Sprint(empty.Room(one, math.MaxInt32), used.Room(one, math.MaxInt32), used.With(three, -1).Room(one, math.MaxInt32), used.With(one, -5).Room(one, math.MaxInt32)); got != "8 2 5 2" {
		t.Errorf("room for %s pods, want 8 2 5 2", got)
	}
}

func TestBadClaimsAreErrors(t *testing.T) {
	const ten = "[0,1,2,3,4,5,6,7,8,9]"
	slow := fmt.Sprintf("%[1]s.all(a, %[1]s.all(b, %[1]s.all(c, %[1]s.all(d, a + b + c + d >= 0))))", ten)
	template, err := devices.Pack(devices.PoolsOf(gpusOf(t, "n", 64, "")))
	if err != nil {
		t.Fatal(err)
	}
	for want, pod := range map[string]*podneeds.Profile{
		"no such key: size":                      claiming(t, selecting(`device.attributes["gpu.example.com"].size == 1`)),
		"the selectors cost more than":           claiming(t, selecting(slow)),
		"either exactly or firstAvailable":       withClaims(`[{"requests": [{"name": "a"}]}]`),
		"selectors[0].cel":                       withClaims(`[{"requests": [{"exactly": {"deviceClassName": "any", "selectors": [{}]}}]}]`),
		`memory: "1e999999999"`:                  withClaims(`[{"requests": [{"exactly": {"capacity": {"requests": {"memory": "1e999999999"}}}}]}]`),
		"more than 32 KiB":                       withClaims(""),
		"has found no devices in 50000 steps":    withClaims(`[{"requests": [{"name": "a", "exactly": {"deviceClassName": "any", "count": 32}}]}, {"requests": [{"name": "a", "exactly": {"deviceClassName": "any", "count": 32}}]}, {"requests": [{"name": "a", "exactly": {"deviceClassName": "any"}}]}]`),
		"devices.claims: unexpected end of JSON": withClaims("["),
	} {
		pods, err := OfOffering(twoClasses(t), template.Packed, nil).Try(pod, 1)
		if pods != 0 || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%d pods and the error %v, want none and %q", pods, err, want)
		}
	}
}

func suppliesOf(t *testing.T, machines map[string]*Hardware, offered []*fleetpb.DeviceTemplate, pods ...*podneeds.Profile) *fleetpb.ClusterDevices {
	var needs []podneeds.Need
	for _, p := range pods {
		needs = append(needs, podneeds.Need{Profile: *p})
	}
	return Supplies(twoClasses(t), needs, offered, Machines{Hardware: machines})
}

func TestNodesWithTheSameHardwareShareASupply(t *testing.T) {
	one := claiming(t, "deviceClassName: large")
	three := claiming(t, "deviceClassName: any, count: 3")
	machines := map[string]*Hardware{"a": HardwareOf(gpusOf(t, "a", 8, "")), "b": HardwareOf(gpusOf(t, "b", 8, "taints: [{key: broken, effect: NoSchedule}]"))}
	all := suppliesOf(t, machines, nil, one, three).GetSupplies()
	if len(all) != 1 || len(all[0].GetMachines()) != 2 || len(all[0].GetTemplate().GetPools()) == 0 || len(all[0].GetLimits()) != 1 {
		t.Fatalf("got %v, want one supply with both machines, their pools and one limit", all)
	}
	amounts := all[0].GetAmounts()
	limit := all[0].GetLimits()[0]
	unit := limit.GetUses()[one.Devices.ID]
	if got := fmt.Sprint(amounts[one.Devices.ID], amounts[three.Devices.ID], limit.GetCapacity()/unit, limit.GetUses()[three.Devices.ID]/unit); got != "8 2 8 3" {
		t.Errorf("the amounts, the capacity and the larger use are %s, want 8 2 8 3", got)
	}
	if again := suppliesOf(t, machines, []*fleetpb.DeviceTemplate{all[0].GetTemplate()}, one).GetSupplies(); len(again) != 1 || again[0].GetTemplate().GetPools() != nil {
		t.Errorf("got %v, want one supply without the pools that the feed has", again)
	}
}

func TestOnlyItsOwnNodeServesAClaimForOneDevice(t *testing.T) {
	named := claiming(t, selecting(`device.attributes["gpu.example.com"].uuid == "GPU-node-b-3"`))
	machines := map[string]*Hardware{"a": HardwareOf(gpusOf(t, "node-a", 8, "")), "b": HardwareOf(gpusOf(t, "node-b", 8, ""))}
	got := map[string]string{}
	for _, s := range suppliesOf(t, machines, nil, named).GetSupplies() {
		got[fmt.Sprint(s.GetMachines())] = fmt.Sprint(s.GetAmounts()[named.Devices.ID])
	}
	if want := "map[[a]:0 [b]:1]"; fmt.Sprint(got) != want {
		t.Errorf("the amounts are %v, want %s", got, want)
	}
}

func TestTheTemplatesOfARollUpAreBounded(t *testing.T) {
	machines := map[string]*Hardware{}
	for i := range maxTemplates + 3 {
		machines[fmt.Sprint("m", i)] = HardwareOf(gpusOf(t, "n", i+1, ""))
	}
	if got := suppliesOf(t, machines, nil); len(got.GetSupplies()) != maxTemplates || len(got.GetUndescribed()) != 3 {
		t.Errorf("%d supplies and the undescribed %v, want %d and 3", len(got.GetSupplies()), got.GetUndescribed(), maxTemplates)
	}
}

func TestTheRequestsOfContainersAreLeftToADevicePlugin(t *testing.T) {
	published := gpusOf(t, "n", 2, "")
	pod := &podneeds.Profile{Resources: capacity.Resources{"example.com/gpu": 1}}
	ofNode := OfNodes(twoClasses(t), nil, func(string) []*resourcev1.ResourceSlice { return published })
	for status, want := range map[string]int{"{}": 1, `{example.com/gpu: "0"}`: 1, `{example.com/gpu: "2"}`: 0} {
		node := devices.AddCounts(fromYAML[*corev1.Node](t, "status: {allocatable: "+status+"}"), Count(published, twoClasses(t)).List())
		if covered := ofNode(node, nil).Covers(pod); len(covered) != want {
			t.Errorf("on a Node with %s, the allocator decides about %v, want %d resources", status, covered, want)
		}
	}
}
