package integration

import (
	"context"
	"fmt"
	"net"
	"testing"

	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	rpc "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// With minResources, Coscheduling rejects the members until all nodes exist, and it has no event that retries them then.
func TestACoschedulingGangWithMinResourcesRuns(t *testing.T) {
	startFleet(t, fleetOptions{values: "coscheduling.enabled=true", autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.SettleTime = nil // the default: on a slow machine, a shorter time would cause more launches
	}})
	staticNode(t, "static", "cpu", "8")
	ns := namespace(t, "coscheduling")
	seen := record(t)
	mustApply(t, `{apiVersion: scheduling.x-k8s.io/v1alpha1, kind: PodGroup, metadata: {name: train},
		spec: {minMember: 4, minResources: {cpu: "48"}}}`, "-n", ns)
	for i := range 4 {
		create(t, &corev1.Pod{Spec: podSpec(requests("cpu", "12")), ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: fmt.Sprint("train-", i),
			Labels: map[string]string{"app": "train", "scheduling.x-k8s.io/pod-group": "train"}}})
	}
	waitRunning(t, ns, "train", 4)
	seen.expectNodes(t, 4)
}

// The autoscaler has only the method UpdateClusterNeeds, and its nodes lack Drover's label. It keeps the nodes that the roll-up asks for.
func TestAnAutoscalerOfThePaperKeepsItsNodes(t *testing.T) {
	server := &documentsServer{}
	address := serveRollUps(t, server)
	startFleet(t, fleetOptions{without: []string{"autoscaler"}, manager: func(c *configv1alpha1.ManagerConfiguration) {
		c.Autoscaler.Address = address
		c.Autoscaler.TLS = configv1alpha1.ClientTLS{Insecure: true}
	}})
	staticNode(t, "small", "cpu", "1")
	ns := namespace(t, "own-autoscaler")
	train := replicas(t, ns, "train", 4, requests("cpu", "8"))
	server.await(t, 4, 4)

	for i := range 4 {
		staticNode(t, fmt.Sprint("own-", i), "cpu", "8")
	}
	waitRunning(t, ns, "train", 4)
	server.await(t, 4, 0)

	remove(t, train)
	server.await(t, 0, 0)
}

// serveRollUps serves an autoscaler without TLS until the test ends, and returns its address.
func serveRollUps(t *testing.T, server rpc.InfrastructureAutoscalerServer) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	rpc.RegisterInfrastructureAutoscalerServer(s, server)
	served := make(chan error, 1)
	go func() { served <- s.Serve(listener) }()
	t.Cleanup(func() {
		s.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return listener.Addr().String()
}

// await waits for a roll-up with so many pods, of which so many are pending.
func (s *documentsServer) await(t *testing.T, wantCount, wantPending int) {
	t.Helper()
	eventually(t, fmt.Sprintf("a roll-up has %d pods, %d of them pending", wantCount, wantPending), func(context.Context) (bool, string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		var count, pending int
		for _, need := range s.last.GetNeeds() {
			count += int(need.Count)
			pending += int(need.Pending)
		}
		return count == wantCount && pending == wantPending, fmt.Sprintf("%d pods, %d pending", count, pending)
	})
}
