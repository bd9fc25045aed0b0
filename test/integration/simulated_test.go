package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

func TestASimulatedNodeTakesOnlyPodsThatAskForIt(t *testing.T) {
	startFleet(t, fleetOptions{offerings: shippedOfferings(t), kubeScheduler: true})
	ns := namespace(t, "simulated")
	ofKubeScheduler := func(s *corev1.PodSpec) { s.SchedulerName = corev1.DefaultSchedulerName }
	pod(t, ns, "asks", requests("cpu", "16"), tolerateSimulated)
	waitRunning(t, ns, "asks", 1)

	// The simulated node is the only one, and has room for both.
	for _, p := range []*corev1.Pod{pod(t, ns, "shop", requests("cpu", "1"), ofKubeScheduler), pod(t, ns, "web", requests("cpu", "1"))} {
		eventually(t, "the taint keeps "+p.Name+" off the node", func(ctx context.Context) (bool, string) {
			out, err := kubectl(ctx, "get", "pod", "-n", ns, p.Name, "-o", "jsonpath={.spec.nodeName}{.status.conditions[*].message}")
			return strings.Contains(out, "untolerated taint"), fmt.Sprint(out, err)
		})
	}
}

// The autoscaler has the rights and the policy of the chart.
func TestASimulatedNodeOfAReleaseGetsTheTaint(t *testing.T) {
	n := created(t, provisioned("untainted"))
	startFleet(t, fleetOptions{offerings: shippedOfferings(t), without: []string{"manager", "scheduler"}})
	eventually(t, "the Node has the taint", func(ctx context.Context) (bool, string) {
		var nodes corev1.NodeList
		failure := list(ctx, &nodes)
		tainted := func(other corev1.Node) bool {
			return other.UID == n.UID && slices.ContainsFunc(other.Spec.Taints, simulated.IsTaint)
		}
		return slices.ContainsFunc(nodes.Items, tainted), fmt.Sprint(nodes.Items, failure)
	})
}

func TestALaunchInFlightGetsTheTaintOfItsOffering(t *testing.T) {
	const offerings = `{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [
  {name: small, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: zone-a, stock: 2}], taints: [%s]}]}`
	f := startFleet(t, fleetOptions{offerings: fmt.Sprintf(offerings, "")})
	ns := namespace(t, "in-flight")
	allowNodes := refuseNodes(t)
	pod(t, ns, "asks", requests("cpu", "12"), tolerateSimulated)
	launch := waitLaunchInFlight(t)

	f.write("offerings.yaml", fmt.Sprintf(offerings, `{key: drover.sh/simulated, value: "true", effect: NoSchedule}`))
	f.kill("autoscaler")
	allowNodes()
	waitRunning(t, ns, "asks", 1)
	if node := waitNodes(t, 1)[0]; node.Name != launch.Name || !slices.ContainsFunc(node.Spec.Taints, simulated.IsTaint) {
		t.Errorf("the node %s has the taints %v, want %s with the taint of simulated nodes", node.Name, node.Spec.Taints, launch.Name)
	}
}

func TestKWOKSaysWhyItLaunchesNothingBesideRealNodes(t *testing.T) {
	node := staticNode(t, "real", "cpu", "1")
	must(t, "label", "node", node.Name, fleetv1alpha1.LabelProvisioned+"="+node.Name)
	startFleet(t, fleetOptions{})
	ns := namespace(t, "beside-real-nodes")
	pod(t, ns, "web", requests("cpu", "12"))
	for _, command := range [][]string{{"status"}, {"why", "-n", ns, "pod/web"}} {
		expectParts(t, command, "another provider has Nodes there, such as real")
	}
	if nodes := must(t, "get", "nodes", "-l", fleetv1alpha1.LabelProvisioned, "-o", "name"); strings.TrimSpace(nodes) != "node/real" {
		t.Errorf("the providers' nodes are %q, want only the real one", nodes)
	}
}
