package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

const twoGPUOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu-2
  allocatable: {cpu: "96", nvidia.com/gpu: "2"}
  cost: 4
  domains: [{name: a, stock: 10}]
  devices: [{driver: gpu.nvidia.com, devices: [{name: gpu-0}, {name: gpu-1}]}]
`

func TestDeviceTaintRules(t *testing.T) {
	install(t, filepath.Join(env.root, "manifests/chart/kwok-devices"))
	install(t, "testdata/device-classes.yaml")
	startFleet(t, fleetOptions{offerings: twoGPUOfferings, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.ConsolidationDelay = &metav1.Duration{Duration: time.Second}
		c.Policy.CollapseHold = &metav1.Duration{Duration: time.Second}
	}})
	ns := namespace(t, "device-taints")
	seen := record(t)
	gpu := claim(t, ns, "gpu", "gpu.nvidia.com")

	// A rule for the driver would taint a new node, too.
	ofDriver := taintDevices(t, "driver", "driver: gpu.nvidia.com", "NoSchedule")
	replicas(t, ns, "first", 1, gpu)
	waiting := pod(t, ns, "waiting", gpu)
	expectParts(t, []string{"why", "pod/waiting", "-n", ns}, "a DeviceTaintRule without a pool")
	seen.expectNodes(t, 0)
	remove(t, waiting)
	remove(t, ofDriver)
	broken := waitRunning(t, ns, "first", 1)[0].Spec.NodeName

	// The free GPU of a tainted node serves only a claim with a toleration.
	ofNode := taintDevices(t, "node", "pool: "+broken+"-0000", "NoSchedule")
	tolerant := pod(t, ns, "tolerant", tolerantClaim(t, ns))
	waitRunning(t, ns, "tolerant", 1)
	seen.expectNodes(t, 1)
	remove(t, tolerant)
	replicas(t, ns, "second", 2, gpu)
	healthy := waitRunning(t, ns, "second", 2)[0].Spec.NodeName
	seen.expectNodes(t, 2)
	expectParts(t, []string{"why", "node/" + healthy}, "At the moment, pod "+ns+"/second")

	// With NoExecute, Kubernetes deletes the first pod. Its successor gets a new node, and the tainted one goes.
	if out, err := kubectl(t.Context(), "patch", "devicetaintrule", ofNode.GetName(), "--type=merge", "-p", `{"spec":{"taint":{"effect":"NoExecute"}}}`); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	eventually(t, "the tainted node is removed", func(ctx context.Context) (bool, string) {
		var nodes corev1.NodeList
		failure := list(ctx, &nodes, client.MatchingFields{"metadata.name": broken})
		return failure == "" && len(nodes.Items) == 0, failure
	})
	waitRunning(t, ns, "first", 1)
	seen.expectNodes(t, 3)
	readAudit(t)
	if n := audited.evicted[ns]; n > 0 {
		t.Errorf("Drover has evicted %d pods", n)
	}
}

func TestDeviceTaintRulesWithKueue(t *testing.T) {
	k := startKueue(t, "kueue-device-taints")
	ofDriver := []resourcev1.DeviceSelector{{CEL: &resourcev1.CELDeviceSelector{Expression: `device.driver == "gpu.nvidia.com"`}}}
	k.createForTest(&resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: deviceClass}, Spec: resourcev1.DeviceClassSpec{Selectors: ofDriver}})
	rule := taintDevices(t, "one", "pool: static-gpus-0000", "NoSchedule")
	node := staticNode(t, "static-gpus", "cpu", "8")
	if out, err := kubectl(t.Context(), "label", "node", node.Name, corev1.LabelInstanceTypeStable+"=gpu"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	pools, err := devices.Parse(fourH100s)
	if err != nil {
		t.Fatal(err)
	}
	publish(t, pools, []corev1.Node{*node})
	k.hint("gpu", 0)
	k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "64", "gpu")
	gpu := claim(t, k.ns, "gpu", deviceClass)
	k.job("four", 4, "0", func(j *batchv1.Job) {
		gpu(&j.Spec.Template.Spec)
		j.Spec.Template.Spec.Containers[0].Resources = corev1.ResourceRequirements{}
	})
	k.untilMessage("four", "nodes have room for 3 pods")
	remove(t, rule)
	k.untilAdmitted("four")
}

// taintDevices creates a DeviceTaintRule until the test ends, in the version that the API server prefers.
func taintDevices(t *testing.T, name, selector, effect string) client.Object {
	t.Helper()
	mapping, err := env.client.RESTMapper().RESTMapping(schema.GroupKind{Group: resourcev1.GroupName, Kind: "DeviceTaintRule"})
	if err != nil {
		t.Fatal(err)
	}
	rule := &unstructured.Unstructured{}
	text := fmt.Appendf(nil, "{metadata: {name: %s}, spec: {deviceSelector: {%s}, taint: {key: broken, effect: %s}}}", name, selector, effect)
	if err := yaml.Unmarshal(text, &rule.Object); err != nil {
		t.Fatal(err)
	}
	rule.SetGroupVersionKind(mapping.GroupVersionKind)
	create(t, rule)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := client.IgnoreNotFound(env.client.Delete(ctx, rule)); err != nil {
			t.Error(err)
		}
	})
	return rule
}

// tolerantClaim is like claim, for a GPU with any taints.
func tolerantClaim(t *testing.T, ns string) podOption {
	t.Helper()
	template := &resourcev1.ResourceClaimTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "tolerant"}}
	template.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "gpu", Exactly: &resourcev1.ExactDeviceRequest{
		DeviceClassName: "gpu.nvidia.com", Tolerations: []resourcev1.DeviceToleration{{Operator: resourcev1.DeviceTolerationOpExists}}}}}
	create(t, template)
	return func(s *corev1.PodSpec) {
		s.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimTemplateName: &template.Name}}
	}
}
