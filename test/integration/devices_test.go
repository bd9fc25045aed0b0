package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// deviceOfferings has two offerings that describe their GPUs, and one that does not.
const deviceOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: t4
  labels: {gpus: described}
  allocatable: {cpu: "96", nvidia.com/gpu: "4"}
  cost: 4
  domains: [{name: a, stock: 10}]
  devices: [{driver: gpu.nvidia.com, count: 4, devices: [{name: gpu, attributes: {productName: {string: T4}}}]}]
- name: h100
  labels: {gpus: described}
  allocatable: {cpu: "96", nvidia.com/gpu: "4"}
  cost: 30
  domains: [{name: a, stock: 10}]
  devices: ` + fourH100s + `
- name: unknown
  labels: {gpus: unknown}
  allocatable: {cpu: "96", nvidia.com/gpu: "4"}
  cost: 30
  domains: [{name: a, stock: 10}]
`

const (
	fourH100s = `[{"driver": "gpu.nvidia.com", "count": 4, "devices": [{"name": "gpu", "attributes": {"productName": {"string": "H100"}}}]}]`
	isH100    = `device.attributes["gpu.nvidia.com"].productName == "H100"`
)

// TestStoryOfDevices runs pods with ResourceClaims. Each story begins and ends without nodes.
func TestStoryOfDevices(t *testing.T) {
	install(t, filepath.Join(env.root, "manifests/chart/kwok-devices"))
	install(t, "testdata/device-classes.yaml")
	f := startFleet(t, fleetOptions{offerings: deviceOfferings, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.ConsolidationDelay = &metav1.Duration{Duration: time.Second}
		c.Policy.CollapseHold = &metav1.Duration{Duration: time.Second}
	}})
	for _, story := range []struct {
		name string
		play func(*testing.T, *fleet)
	}{
		{"a selector chooses the offering, and an error delays no other pod", selectorStory},
		{"two classes for the same GPUs cause no eviction", overlapStory},
		{"one node teaches the devices, also for after a restart", learningStory},
	} {
		if !t.Run(story.name, func(t *testing.T) { story.play(t, f) }) {
			return
		}
	}
}

func selectorStory(t *testing.T, _ *fleet) {
	ns := namespace(t, "selector")
	seen := record(t)
	wrong := pod(t, ns, "wrong", onGPUs("described"), claim(t, ns, "wrong", "gpu.nvidia.com", `device.attributes["gpu.nvidia.com"].missing == 1`))
	right := replicas(t, ns, "right", 5, onGPUs("described"), claim(t, ns, "right", "gpu.nvidia.com", isH100))
	waitRunning(t, ns, "right", 5)
	eventually(t, "the pod with the error has an event", func(ctx context.Context) (bool, string) {
		var events corev1.EventList
		failure := list(ctx, &events, client.InNamespace(ns), client.MatchingFields{"involvedObject.name": wrong.Name, "reason": "ResourceClaimInvalid"})
		return len(events.Items) > 0 && strings.Contains(events.Items[0].Message, "no such key: missing"), fmt.Sprint(warnings(ctx, wrong), failure)
	})
	if types := valuesOf(waitNodes(t, 2), corev1.LabelInstanceTypeStable); types["h100"] != 2 {
		t.Errorf("the nodes are %v, want 2 of h100", types)
	}
	remove(t, wrong)
	remove(t, right)
	waitQuiet(t)
	waitNoSlices(t)
	seen.expectNodes(t, 2)
}

func overlapStory(t *testing.T, _ *fleet) {
	ns := namespace(t, "overlap")
	seen := record(t)
	onH100s := func(s *corev1.PodSpec) { s.NodeSelector = map[string]string{corev1.LabelInstanceTypeStable: "h100"} }
	first := replicas(t, ns, "any", 4, onH100s, claim(t, ns, "any", "gpu.nvidia.com"))
	second := replicas(t, ns, "h100", 4, onH100s, claim(t, ns, "h100", "h100"))
	waitRunning(t, ns, "any", 4)
	waitRunning(t, ns, "h100", 4)

	// A third node comes and goes. So the autoscaler has looked for nodes to remove while the others were full.
	extra := pod(t, ns, "extra", onH100s, claim(t, ns, "extra", "h100"))
	waitRunning(t, ns, "extra", 1)
	remove(t, extra)
	waitNodes(t, 2)
	readAudit(t)
	if n := audited.evicted[ns]; n > 0 {
		t.Errorf("%d pods were evicted from full nodes", n)
	}
	seen.expectNodes(t, 3)
	remove(t, first)
	remove(t, second)
	waitQuiet(t)
}

func learningStory(t *testing.T, f *fleet) {
	ns := namespace(t, "learning")
	seen := record(t)
	h100 := claim(t, ns, "h100", "gpu.nvidia.com", isH100)
	pools, err := devices.Parse(fourH100s)
	if err != nil {
		t.Fatal(err)
	}
	first := replicas(t, ns, "first", 9, onGPUs("unknown"), h100)
	waitRequestsAcknowledged(t, ns, 9)
	publish(t, pools, waitNodes(t, 1))
	publish(t, pools, waitNodes(t, 3))
	waitRunning(t, ns, "first", 9)
	waitDevicesKnown(t, "unknown")
	remove(t, first)
	waitQuiet(t)

	// The manager writes the object again from what the new process has restored.
	if err := f.running["autoscaler"].Kill(); err != nil {
		t.Fatal(err)
	}
	f.setOfferings(t, strings.ReplaceAll(deviceOfferings, "stock: 10", "stock: 11"))
	f.start("autoscaler")
	waitAvailable(t, "unknown", 11)
	waitDevicesKnown(t, "unknown")
	second := replicas(t, ns, "second", 9, onGPUs("unknown"), h100)
	publish(t, pools, waitNodes(t, 3)) // all come before any has shown its devices
	waitRunning(t, ns, "second", 9)
	seen.expectNodes(t, 6)
	remove(t, second)
	waitQuiet(t)
}

// install applies a file or folder until the test ends.
func install(t *testing.T, path string) {
	t.Helper()
	if out, err := kubectl(t.Context(), "apply", "-f", path); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if out, err := kubectl(ctx, "delete", "-f", path); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
}

func onGPUs(kind string) podOption {
	return func(s *corev1.PodSpec) { s.NodeSelector = map[string]string{"gpus": kind} }
}

// claim creates a ResourceClaimTemplate for one device, and returns the option that uses it.
func claim(t *testing.T, ns, name, class string, selectors ...string) podOption {
	t.Helper()
	request := &resourcev1.ExactDeviceRequest{DeviceClassName: class}
	for _, expression := range selectors {
		request.Selectors = append(request.Selectors, resourcev1.DeviceSelector{CEL: &resourcev1.CELDeviceSelector{Expression: expression}})
	}
	template := &resourcev1.ResourceClaimTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}}
	template.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "gpu", Exactly: request}}
	create(t, template)
	return func(s *corev1.PodSpec) {
		requests("cpu", "1")(s)
		s.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimTemplateName: &name}}
		s.Containers[0].Resources.Claims = []corev1.ResourceClaim{{Name: "gpu"}}
	}
}

// publish does the work of a DRA driver on nodes.
func publish(t *testing.T, pools []devices.Pool, on []corev1.Node) {
	t.Helper()
	for _, n := range on {
		for _, slice := range devices.Slices(pools, n.Name) {
			slice = slice.DeepCopy() // the client decodes the response into it
			slice.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: n.UID}}
			if err := client.IgnoreAlreadyExists(env.client.Create(t.Context(), slice)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func waitRequestsAcknowledged(t *testing.T, ns string, n int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d requests are acknowledged", n), func(ctx context.Context) (bool, string) {
		var all fleetv1alpha1.CapacityRequestList
		failure := list(ctx, &all, client.InNamespace(ns))
		acknowledged := 0
		for _, r := range all.Items {
			if r.Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged {
				acknowledged++
			}
		}
		return acknowledged == n, fmt.Sprintf("%d of %d %s", acknowledged, len(all.Items), failure)
	})
}

func waitDevicesKnown(t *testing.T, offering string) {
	t.Helper()
	eventually(t, "the AvailableCapacity "+offering+" has H100s", func(ctx context.Context) (bool, string) {
		var hint fleetv1alpha1.AvailableCapacity
		if err := env.client.Get(ctx, client.ObjectKey{Namespace: system, Name: offering}, &hint); err != nil {
			return false, err.Error()
		}
		pools, err := devices.Unpack(hint.Spec.NodeTemplate.Devices)
		if err != nil {
			return false, err.Error()
		}
		model := pools[0].Devices[0].Attributes["productName"].StringValue
		return model != nil && *model == "H100", fmt.Sprint(pools)
	})
}

func waitNoSlices(t *testing.T) {
	t.Helper()
	eventually(t, "the ResourceSlices are gone with their nodes", func(ctx context.Context) (bool, string) {
		var all resourcev1.ResourceSliceList
		failure := list(ctx, &all)
		return failure == "" && len(all.Items) == 0, fmt.Sprintf("%d ResourceSlices %s", len(all.Items), failure)
	})
}
