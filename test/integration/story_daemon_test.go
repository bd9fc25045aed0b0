package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A DaemonSet that cannot preempt is added to a node that is full with the pods of another namespace. Its event names a label. When its namespace
// has that label, two nodes replace the full one, and both run the DaemonSet.
func addedDaemonSetStory(t *testing.T, _ *fleet) {
	const label = "fleet.lucy.sh/trusted-daemonsets"
	ns := namespace(t, "added-daemon")
	shop := namespace(t, "added-daemon-shop")
	seen := record(t)
	web := replicas(t, shop, "web", 4, requests("cpu", "4"))
	full := waitRunning(t, shop, "web", 4)[0].Spec.NodeName
	daemon := daemonSet(t, ns, "agent", requests("cpu", "1"), priorityClass(""))

	eventually(t, "the DaemonSet's pod has an event about the replacement", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods, client.InNamespace(ns), client.MatchingLabels{"app": "agent"})
		var notes []string
		for i := range pods.Items {
			notes = append(notes, warnings(ctx, &pods.Items[i])...)
		}
		want := "node " + full + " has no room for this pod of a DaemonSet (Insufficient cpu). Drover replaces the node"
		return len(notes) == 1 && strings.HasPrefix(notes[0], want) && strings.Contains(notes[0], label+"=true"), fmt.Sprint(notes, failure)
	})
	seen.expectNodes(t, 1)

	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"labels":{%q:"true"}}}`, label))
	if err := env.client.Patch(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: ns}}, patch); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the full node is replaced", func(ctx context.Context) (bool, string) {
		found, failure := nodes(ctx)
		names := valuesOf(found, corev1.LabelHostname)
		return len(names) == 2 && names[full] == 0, fmt.Sprint(names, failure)
	})
	waitRunning(t, ns, "agent", 2)
	waitRunning(t, shop, "web", 4)
	seen.expectNodes(t, 3)

	remove(t, web)
	waitQuiet(t)
	remove(t, daemon)
}
