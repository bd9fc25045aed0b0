package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A DaemonSet that cannot preempt is added to a full node. Two nodes replace it, and both run the DaemonSet.
func addedDaemonSetStory(t *testing.T, _ *fleet) {
	ns := namespace(t, "added-daemon")
	seen := record(t)
	web := replicas(t, ns, "web", 4, requests("cpu", "4"))
	full := waitRunning(t, ns, "web", 4)[0].Spec.NodeName
	daemon := daemonSet(t, ns, "agent", requests("cpu", "1"), priorityClass(""))

	eventually(t, "the DaemonSet's pod has an event about the replacement", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods, client.InNamespace(ns), client.MatchingLabels{"app": "agent"})
		var notes []string
		for i := range pods.Items {
			notes = append(notes, warnings(ctx, &pods.Items[i])...)
		}
		want := "node " + full + " has no room for this pod of a DaemonSet (Insufficient cpu). Drover replaces the node"
		return len(notes) == 1 && strings.HasPrefix(notes[0], want), fmt.Sprint(notes, failure)
	})
	eventually(t, "the full node is replaced", func(ctx context.Context) (bool, string) {
		found, failure := nodes(ctx)
		names := valuesOf(found, corev1.LabelHostname)
		return len(names) == 2 && names[full] == 0, fmt.Sprint(names, failure)
	})
	waitRunning(t, ns, "agent", 2)
	waitRunning(t, ns, "web", 4)
	seen.expectNodes(t, 3)

	remove(t, web)
	waitQuiet(t)
	remove(t, daemon)
}
