package kubectl

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The functions in this file return objects in YAML. Their arguments meta and spec are further fields.

func yamlObject(apiVersion, kind, meta, rest string) string {
	return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {%s}\n%s", apiVersion, kind, meta, rest)
}

// yamlPool is the NodePool p, with its class.
func yamlPool(meta, spec string) string {
	return yamlObject("karpenter.sh/v1", "NodePool", "name: p, "+meta, `spec: {template: {spec: {
  nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default},
  requirements: [{key: karpenter.k8s.aws/instance-family, operator: In, values: [m5]}]}}, `+spec+"}\n---\n") +
		yamlObject("karpenter.k8s.aws/v1", "EC2NodeClass", "name: default",
			"spec: {amiFamily: AL2023}\nstatus: {subnets: [{zone: us-east-1a, zoneID: use1-az1}], amis: [{id: ami-1}]}")
}

// yamlNode is a node of NodePool p with 16 cores.
func yamlNode(name, meta string) string {
	return yamlObject("v1", "Node", fmt.Sprintf(`name: %q, labels: {kubernetes.io/hostname: %[1]q, karpenter.sh/nodepool: p,
  node.kubernetes.io/instance-type: m5.4xlarge, kubernetes.io/arch: amd64, topology.kubernetes.io/zone: us-east-1a}, %s`, name, meta),
		`status: {capacity: {cpu: "16"}, allocatable: {cpu: "15", memory: 58Gi, pods: "110"}, conditions: [{type: Ready, status: "True"}]}`)
}

// yamlPod is a Ready pod with one core. With the owner ReplicaSet, it belongs to the Deployment w.
func yamlPod(name, node, owner, meta, spec string) string {
	if owner != "" {
		meta = fmt.Sprintf("ownerReferences: [{apiVersion: apps/v1, kind: %s, name: w-h, uid: w, controller: true}], %s", owner, meta)
	}
	return yamlObject("v1", "Pod", fmt.Sprintf("namespace: shop, name: %q, uid: %[1]q, labels: {app: w, pod-template-hash: h}, %s", name, meta),
		fmt.Sprintf(`spec: {nodeName: %q, containers: [{name: c, resources: {requests: {cpu: "1", memory: 1Gi}}}], %s}
status: {phase: Running, startTime: "2026-01-01T11:00:00Z", conditions: [{type: Ready, status: "True"}]}`, node, spec))
}

// yamlBudget selects all pods, and allows no eviction now.
func yamlBudget(name, spec string, desired int) string {
	return yamlObject("policy/v1", "PodDisruptionBudget", "namespace: shop, name: "+name,
		fmt.Sprintf("spec: {selector: {}, %s}\nstatus: {expectedPods: 1, desiredHealthy: %d}", spec, desired))
}

// yamlSystemPod is a pod on node a, with the namespace kube-system.
func yamlSystemPod(labels string) string {
	return strings.Replace(yamlPod("dns", "a", "ReplicaSet", "", ""), "shop", "kube-system", 1) + "\n---\n" +
		yamlObject("v1", "Namespace", "name: kube-system, labels: {"+labels+"}", "")
}

const (
	doNotDisrupt   = `annotations: {karpenter.sh/do-not-disrupt: "true"}`
	takenOver      = `annotations: {karpenter.sh/do-not-disrupt: "true", fleet.lucy.sh/taken-over: "true"}`
	notSafeToEvict = `annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict: "false"}`
)

func clusterOf(t *testing.T, objects ...string) *testCluster {
	t.Helper()
	c := &testCluster{refuses: map[string]error{}}
	c.Reader = readerOf(t, c.decode(t, strings.Join(objects, "\n---\n")))
	return c
}

func (c *testCluster) forbid(kind string) {
	c.refuses[kind] = apierrors.NewForbidden(schema.GroupResource{Resource: kind}, "", nil)
}

func (c *testCluster) plan(t *testing.T, args ...string) (p Plan) {
	t.Helper()
	out := c.run(append([]string{"plan", "--prices=aws", "-o=json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &p); err != nil {
		t.Fatal(out)
	}
	return p
}

// poolFile returns a flag for a file with the text.
func poolFile(t *testing.T, text string) string {
	t.Helper()
	path := t.TempDir() + "/pools.yaml"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "--filename=" + path
}
