package kubectl

import (
	"encoding/json"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/base/terminal"
)

// tenantText is in fields that the API server does not check. The objects have TEXT in its place.
const tenantText = "größe\x1b[31m\r\n  remedy\tforged\u009b\u202e"

const tenantObjects = `apiVersion: fleet.lucy.sh/v1alpha1
kind: AvailableCapacity
metadata: {namespace: fleet-system, name: small}
---
apiVersion: v1
kind: Node
metadata:
  name: node
  labels: {fleet.lucy.sh/provisioned: node, node.kubernetes.io/instance-type: m5.2xlarge}
spec: {providerID: "aws:///us-east-1/i-1"}
status: {allocatable: {cpu: "8", memory: 30Gi, pods: "58"}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: other-scheduler, uid: a}
spec: {schedulerName: TEXT, containers: [{name: c}]}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: bound, uid: b, ownerReferences: [{apiVersion: example.com/v1, kind: TEXT, name: TEXT, uid: "1", controller: true}]}
spec: {nodeName: node, containers: [{name: c, resources: {requests: {cpu: "1"}}}]}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: large, uid: c, ownerReferences: [{apiVersion: example.com/v1, kind: Thing, name: TEXT, uid: "2", controller: true}]}
spec: {containers: [{name: c, resources: {requests: {cpu: "1000"}}}]}
status: {conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: TEXT}]}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: Workload
metadata: {namespace: shop, name: queued, ownerReferences: [{apiVersion: example.com/v1, kind: Thing, name: TEXT, uid: "3", controller: true}]}
spec: {queueName: TEXT}
status: {conditions: [{type: QuotaReserved, status: "False", reason: Pending, message: TEXT}]}`

func clusterWithText(t *testing.T, text string) *testCluster {
	t.Helper()
	quoted, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{}
	c.Reader = readerOf(t, c.decode(t, strings.ReplaceAll(tenantObjects, "TEXT", string(terminal.JSON(quoted)))))
	return c
}

func TestATenantsTextCannotControlTheTerminal(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	escaped := string(terminal.Sprintf("%s", tenantText))
	hostile := clusterWithText(t, tenantText)
	harmless := clusterWithText(t, escaped)
	for _, command := range []string{"why other-scheduler -n shop", "why large -n shop", "why node/node", "status", "plan", "queue -A"} {
		t.Run(command, func(t *testing.T) {
			args := strings.Fields(command)
			// Both have the same lines and columns. A message that quotes the harmless text doubles its backslashes.
			want := strings.ReplaceAll(harmless.run(args...), `\\`, `\`)
			if got := hostile.run(args...); got != want || !strings.Contains(got, escaped) {
				t.Errorf("got:\n%q\nwant this, with the escaped text:\n%q", got, want)
			}
			for _, format := range formats {
				out := hostile.run(append(args, "-o", format)...)
				var value any
				if err := yaml.Unmarshal([]byte(out), &value); err != nil {
					t.Fatal(err)
				}
				if !terminal.IsSafe(strings.ReplaceAll(out, "\n", "")) || !hasString(value, tenantText) {
					t.Errorf("%s is not safe, or lacks the value: %q", format, out)
				}
			}
		})
	}
}

// hasString reports whether a string of a decoded document contains part.
func hasString(value any, part string) (found bool) {
	switch value := value.(type) {
	case string:
		return strings.Contains(value, part)
	case []any:
		for _, item := range value {
			found = found || hasString(item, part)
		}
	case map[string]any:
		for _, item := range value {
			found = found || hasString(item, part)
		}
	}
	return found
}

func TestCompletionLeavesOutNamesWithControlCharacters(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	out := clusterWithText(t, tenantText).run("__complete", "why", "-n", "shop", "")
	if !strings.Contains(out, "large\n") || strings.Contains(out, "forged") {
		t.Errorf("got %q, want the pods, and not their owner", out)
	}
}
