package aws

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/harness/machines"
)

// claimingPods is NVIDIA's DeviceClass with further fields, and three pods that claim a T4 each.
const claimingPods = `
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: gpu.nvidia.com}
spec: {selectors: [{cel: {expression: 'device.driver == "gpu.nvidia.com"'}}], %s}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: t4}
spec:
  spec:
    devices:
      requests:
      - name: gpu
        exactly: {deviceClassName: gpu.nvidia.com, selectors: [{cel: {expression: 'device.attributes["gpu.nvidia.com"].productName == "Tesla T4"'}}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: claiming}
spec:
  replicas: 3
  selector: {matchLabels: {app: claiming}}
  template:
    metadata: {labels: {app: claiming}}
    spec:
      resourceClaims: [{name: gpu, resourceClaimTemplateName: t4}]
      containers: [{name: main, image: none, resources: {requests: {cpu: "1"}, claims: [{name: gpu}]}}]`

// publishT4 does the work of the DRA driver on a node.
func (b *bench) publishT4(node string) {
	b.t.Helper()
	b.apply(fmt.Sprintf(`
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: %[1]s}
spec:
  driver: gpu.nvidia.com
  nodeName: %[1]s
  pool: {name: %[1]s, generation: 1, resourceSliceCount: 1}
  devices: [{name: gpu-0, attributes: {productName: {string: Tesla T4}, uuid: {string: GPU-of-%[1]s}}}]`, node))
}

// awaitNodes waits until exactly so many Nodes of NodePools match a selector, and returns their names.
func (b *bench) awaitNodes(selector string, count int) (names []string) {
	b.t.Helper()
	b.eventually(fmt.Sprintf("%d nodes have %s", count, selector), func() error {
		names = strings.Fields(b.kubectl("get", "nodes", "-l", poolLabel+","+selector, "-o=jsonpath={.items[*].metadata.name}"))
		return unless(len(names) == count, "these have it: %v", names)
	})
	return names
}

func TestANodePoolLearnsItsGPUsFromOneNode(t *testing.T) {
	t.Parallel()
	for name, fields := range map[string]string{"a class": "", "a class with an extended resource": "extendedResourceName: nvidia.com/gpu"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const initialized = "karpenter.sh/initialized"
			b := newBench(t, func(e *machines.EC2) { e.NoDevicePlugin = true })
			b.apply(nodePool("gpus", "default", in(corev1.LabelInstanceTypeStable, "m5.large", "g4dn.8xlarge"), in(capacityTypeLabel, "on-demand")))
			b.install()
			b.takeOver("gpus")
			b.awaitEvent("gpus", "Drover launches and removes")
			b.apply(fmt.Sprintf(claimingPods, fields))

			first := b.awaitNodes(initialized, 1)[0]
			if all := b.launches(); len(all) != 1 {
				t.Fatalf("got the launches %v before a node has shown its devices, want one", all)
			}
			b.publishT4(first)
			for _, node := range b.awaitNodes(initialized, 3) {
				b.publishT4(node)
			}
			for _, l := range b.awaitLaunches("claiming", 3) {
				if gpus, reported := b.node(l.Node).Status.Allocatable["nvidia.com/gpu"]; reported {
					t.Errorf("%s reports %s GPUs, as with a device plugin", l.Node, &gpus)
				}
			}
			b.eventually("all machines are Ready", func() error {
				upcoming := b.kubectl("get", "upcomingnodes", "-n", droverNamespace)
				return unless(upcoming == "", "these are not:\n%s", upcoming)
			})
			if all := b.launches(); len(all) != 3 {
				t.Errorf("got the launches %v, want three", all)
			}
		})
	}
}
