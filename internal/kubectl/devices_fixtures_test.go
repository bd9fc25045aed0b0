package kubectl

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/read"
)

// The functions in this file return objects in YAML.

const (
	isGPU  = `{cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "gpu"'}}`
	isMIG  = `{cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "mig"'}}`
	isH100 = `{cel: {expression: 'device.attributes["gpu.nvidia.com"].productName == "H100"'}}`

	// These are the fields of a claim's request.
	anyGPU       = "deviceClassName: gpu.nvidia.com"
	classH100    = "deviceClassName: h100"
	selectedH100 = anyGPU + ", selectors: [" + isH100 + "]"
	tenGi        = anyGPU + ", capacity: {requests: {memory: 10Gi}}"
	brokenCEL    = anyGPU + `, selectors: [{cel: {expression: 'device.attributes["gpu.nvidia.com"].missing == 1'}}]`

	shareable = "allowMultipleAllocations: true, capacity: {memory: {value: 80Gi}}"
)

func ofProfile(profile string) string {
	return `deviceClassName: mig.nvidia.com, selectors: [{cel: {expression: 'device.attributes["gpu.nvidia.com"].profile == "` + profile + `"'}}]`
}

func join(objects ...string) string { return strings.Join(objects, "\n---\n") }

func yamlClasses() string {
	class := func(name, spec string) string {
		return yamlObject("resource.k8s.io/v1", "DeviceClass", "name: "+name, "spec: {"+spec+"}")
	}
	return join(class("gpu.nvidia.com", "extendedResourceName: nvidia.com/gpu, selectors: ["+isGPU+"]"),
		class("h100", "selectors: ["+isGPU+", "+isH100+"]"), class("mig.nvidia.com", "selectors: ["+isMIG+"]"))
}

// gpus returns the fields of a pool, with the devices gpu-0 and so on. fields are further fields of each.
func gpus(model string, n int, fields string) string {
	var list []string
	for i := range n {
		list = append(list, fmt.Sprintf("{name: gpu-%d, attributes: {type: {string: gpu}, productName: {string: %s}}, %s}", i, model, fields))
	}
	return "driver: gpu.nvidia.com, devices: [" + strings.Join(list, ", ") + "]"
}

// partitions returns the fields of a pool: a GPU with seven small and two large partitions, which overlap.
func partitions() string {
	part := func(name, profile string, slices int) string {
		return fmt.Sprintf(`{name: %s, attributes: {type: {string: mig}, profile: {string: %s}}, `+
			`consumesCounters: [{counterSet: gpu, counters: {slices: {value: "%d"}}}]}`, name, profile, slices)
	}
	list := []string{part("large-0", "3g.40gb", 3), part("large-1", "3g.40gb", 3)}
	for i := range 7 {
		list = append(list, part(fmt.Sprint("small-", i), "1g.10gb", 1))
	}
	return `driver: gpu.nvidia.com, sharedCounters: [{name: gpu, counters: {slices: {value: "7"}}}], devices: [` + strings.Join(list, ", ") + "]"
}

// gpuNode is a machine of Drover with the devices of a pool, which may be empty.
func gpuNode(name, instanceType, meta, pool string) string {
	node := yamlObject("v1", "Node", fmt.Sprintf(`name: %[1]s, labels: {kubernetes.io/hostname: %[1]s, fleet.lucy.sh/machine: %[2]s-%[1]s,
  node.kubernetes.io/instance-type: %[2]s}, creationTimestamp: "2026-01-01T09:00:00Z", %[3]s`, name, instanceType, meta),
		`status: {allocatable: {cpu: "96", memory: 900Gi, pods: "110"}, conditions: [{type: Ready, status: "True"}]}`)
	if pool == "" {
		return node
	}
	return join(node, yamlObject("resource.k8s.io/v1", "ResourceSlice", "name: "+name,
		fmt.Sprintf("spec: {nodeName: %[1]s, pool: {name: %[1]s, generation: 1, resourceSliceCount: 1}, %s}", name, pool)))
}

func yamlClaim(name, request, status string) string {
	return yamlObject("resource.k8s.io/v1", "ResourceClaim", fmt.Sprintf("namespace: shop, name: %[1]q, uid: %[1]q", name),
		fmt.Sprintf("spec: {devices: {requests: [{name: r, exactly: {%s}}]}}\nstatus: {%s}", request, status))
}

func allocated(node, device, pod string) string {
	return fmt.Sprintf(`reservedFor: [{resource: pods, name: %[3]q, uid: %[3]q}], allocation: {
  nodeSelector: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [%[1]s]}]}]},
  devices: {results: [{request: r, driver: gpu.nvidia.com, pool: %[1]s, device: %[2]s}]}}`, node, device, pod)
}

// claimant is a pod with a claim of its own name, from a template. It is pending if the node is empty.
func claimant(name, node string) string {
	pod := yamlPod(name, node, "ReplicaSet", `creationTimestamp: "2026-01-01T11:59:00Z"`, "resourceClaims: [{name: d, resourceClaimTemplateName: t}]")
	status := fmt.Sprintf("status: {resourceClaimStatuses: [{name: d, resourceClaimName: %q}], ", name)
	if node == "" {
		pod, _, _ = strings.Cut(pod, "status: {")
		return pod + status + "phase: Pending}"
	}
	return strings.Replace(pod, "status: {", status, 1)
}

// waitingPods returns pending pods with their claims. Their names are the prefix and a number.
func waitingPods(prefix string, pods int, request string) string {
	var objects []string
	for i := range pods {
		name := fmt.Sprint(prefix, "-", i)
		objects = append(objects, claimant(name, ""), yamlClaim(name, request, ""))
	}
	return join(objects...)
}

// holding returns running pods that have the first devices of a node.
func holding(node string, pods int, request string) string {
	var objects []string
	for i := range pods {
		name := fmt.Sprint(node, "-", i)
		objects = append(objects, claimant(name, node), yamlClaim(name, request, allocated(node, fmt.Sprint("gpu-", i), name)))
	}
	return join(objects...)
}

// gpuType is an entry of a price list. It lists 8 GPUs. An empty pool leaves its devices unknown.
func gpuType(name string, cost float64, pool string) string {
	if pool != "" {
		pool = "devices: [{" + pool + "}]"
	}
	return fmt.Sprintf(`- {name: %[1]s, instanceType: %[1]s, cost: %v, domains: [{name: a, stock: 1}],
   allocatable: {cpu: "96", memory: 900Gi, pods: "110", nvidia.com/gpu: "8"}, %s}`, name, cost, pool)
}

// priceFile returns a flag for a price list with the types, and one without GPUs.
func priceFile(t *testing.T, types ...string) string {
	t.Helper()
	text := `apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: cpu, instanceType: cpu, cost: 1, domains: [{name: a, stock: 1}], allocatable: {cpu: "96", memory: 900Gi, pods: "110"}}
` + strings.Join(types, "\n")
	path := t.TempDir() + "/prices.yaml"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "--prices=" + path
}

// gpuOffering is an AvailableCapacity that lists 8 GPUs for 32 an hour. An empty pool leaves its devices unknown.
func gpuOffering(t *testing.T, name, pool string) string {
	t.Helper()
	var packed []byte
	if pool != "" {
		var pools []devices.Pool
		if err := yaml.Unmarshal([]byte("[{"+pool+"}]"), &pools); err != nil {
			t.Fatal(err)
		}
		template, err := devices.Pack(pools)
		if err != nil {
			t.Fatal(err)
		}
		packed = template.Packed
	}
	return yamlObject("fleet.lucy.sh/v1alpha1", "AvailableCapacity", "namespace: fleet-system, name: "+name, fmt.Sprintf(`spec: {cost: 32,
  resources: {cpu: "96", memory: 900Gi, pods: "110", nvidia.com/gpu: "8"}, availableCount: 5, availability: High, nodeTemplate: {devices: %q}}`,
		base64.StdEncoding.EncodeToString(packed)))
}

// requestOf returns the CapacityRequest of a pod of the function waiting. Its name is set when it is decoded.
func requestOf(t *testing.T, pod, request string) string {
	t.Helper()
	c := clusterOf(t, yamlClasses(), claimant(pod, ""), yamlClaim(pod, request, ""))
	o, err := readObjects(t.Context(), c, coreKinds())
	if err != nil {
		t.Fatal(err)
	}
	found := find[*corev1.Pod](o, "shop", pod)
	made := demand.RequestFor(found, read.Judge(o, "").Profile(found))
	made.APIVersion = "fleet.lucy.sh/v1alpha1"
	made.Kind = "CapacityRequest"
	made.Name = ""
	made.Status.Phase = "Acknowledged"
	text, err := json.Marshal(made)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// wantLines checks that an output has the texts, and no names of the planner's resources. A text after "not " must be absent.
func wantLines(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range append(texts, "not ~") {
		text, absent := strings.CutPrefix(text, "not ")
		if strings.Contains(out, text) == absent {
			t.Errorf("%q: found is %v in\n%s", text, absent, out)
		}
	}
}
