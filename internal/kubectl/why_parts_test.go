package kubectl

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// largeCluster has a further page for each list of one page. It records the objects of workloadKinds that the other lists return.
type largeCluster struct {
	*testCluster
	mu   sync.Mutex
	read []string
}

func (c *largeCluster) reader() (client.Reader, error) { return c, nil }

func (c *largeCluster) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if err := c.testCluster.List(ctx, list, opts...); err != nil || newWorkloadList(kindOf(list)) == nil {
		return err
	}
	var options client.ListOptions
	options.ApplyOptions(opts)
	if options.Limit > 0 {
		list.SetContinue("more")
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	items, err := meta.ExtractList(list)
	for _, item := range items {
		c.read = append(c.read, client.ObjectKeyFromObject(item.(client.Object)).String())
	}
	return err
}

func TestWhyReadsOnlyWhatItsAnswerNeeds(t *testing.T) {
	elsewhere := func(object string) string { return strings.ReplaceAll(object, "shop", "other") }
	pending := func(name, spec, status string) string {
		pod, _, _ := strings.Cut(yamlPod(name, "", "ReplicaSet", "", spec), "status: {")
		return pod + "status: {phase: Pending, " + status + "}"
	}
	const unschedulable = `conditions: [{type: PodScheduled, status: "False", reason: Unschedulable}]`
	c := clusterOf(t, yamlMachine("a"), yamlMachine("b"), yamlMachine("empty"), yamlNode("static", ""),
		yamlPod("runs", "a", "ReplicaSet", "", ""), pending("waits", "", unschedulable), pending("preempts", "", unschedulable+", nominatedNodeName: a"),
		pending("misnamed", "schedulerName: typo", ""),
		elsewhere(yamlPod("on-a", "a", "ReplicaSet", "", "")), elsewhere(yamlPod("on-b", "b", "ReplicaSet", "", "")))
	for question, want := range map[string]string{
		"runs":        "",
		"waits":       "",
		"preempts":    "other/on-a",
		"misnamed":    "other/on-a other/on-b",
		"node/static": "",
		"node/empty":  "",
		"node/a":      "other/on-a other/on-b",
	} {
		large := &largeCluster{testCluster: c}
		wantLines(t, runIn(large, "why", question, "-n=shop"), "not error")
		others := slices.DeleteFunc(large.read, func(key string) bool { return strings.HasPrefix(key, "shop/") })
		if got := strings.Join(slices.Compact(slices.Sorted(slices.Values(others))), " "); got != want {
			t.Errorf("why %s has read %q of other namespaces, want %q", question, got, want)
		}
	}
}

// yamlRequestedPod returns a pending pod and its request.
func yamlRequestedPod(namespace, name string) string {
	pod, _, _ := strings.Cut(yamlPod(name, "", "ReplicaSet", "", ""), "status: {")
	owner := fmt.Sprintf("namespace: shop, ownerReferences: [{apiVersion: v1, kind: Pod, name: %s, uid: %[1]s}]", name)
	request := yamlObject("fleet.lucy.sh/v1alpha1", "CapacityRequest", owner, "spec: {resources: {requests: {cpu: '1'}}}\nstatus: {phase: Acknowledged}")
	return strings.ReplaceAll(join(pod+"status: {phase: Pending}", request), "shop", namespace)
}

func TestWhyReadsTheRequestOfACapacityFoundOnlyIfItMayEndAShortfall(t *testing.T) {
	verdict := func(namespace, request, reason, at string) string {
		return yamlObject("v1", "Event", "namespace: "+namespace+", name: verdict", fmt.Sprintf(
			"involvedObject: {kind: CapacityRequest, namespace: %s, name: %s}\nreason: %s\nmessage: no stock left\nlastTimestamp: %q", namespace, request, reason, at))
	}
	objects := join(yamlRequestedPod("other", "first"), yamlRequestedPod("shop", "second"), verdict("other", "first", "CapacityFound", "2026-01-01T00:01:00Z"))
	large := &largeCluster{testCluster: clusterOf(t, objects)}
	wantLines(t, runIn(large, "why", "second", "-n=shop"), "has 1 pod", "not no stock left")
	if slices.Contains(large.read, "other/first") {
		t.Error("without a shortfall, why has read the request of another namespace")
	}
	large = &largeCluster{testCluster: clusterOf(t, objects, verdict("shop", "second", "CapacityShort", "2026-01-01T00:00:00Z"))}
	wantLines(t, runIn(large, "why", "second", "-n=shop"), "has 1 pod", "not no stock left")
}

func TestWhyFindsTheVerdictOnARequestOfAnotherNamespace(t *testing.T) {
	event := yamlObject("v1", "Event", "namespace: other, name: short",
		"involvedObject: {kind: CapacityRequest, namespace: other, name: first}\nreason: CapacityShort\nmessage: no stock left")
	c := clusterOf(t, yamlRequestedPod("other", "first"), yamlRequestedPod("shop", "second"), event)
	wantLines(t, runIn(c, "why", "second", "-n=shop"), "no stock left", "has 2 pods", "not These numbers")
	wantLines(t, runIn(&largeCluster{testCluster: c}, "why", "second", "-n=shop"), "no stock left", "has 1 pod", "Pods of other namespaces may be missing")
}
