package integration

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	providergrpc "github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// expectOnlyInSystem fails the test if an event outside of Drover's namespace has the text.
func expectOnlyInSystem(t *testing.T, text string) {
	t.Helper()
	var events corev1.EventList
	if failure := list(t.Context(), &events); failure != "" {
		t.Fatal(failure)
	}
	for _, e := range events.Items {
		if e.Namespace != system && strings.Contains(e.Message, text) {
			t.Errorf("the event %s in namespace %s says: %s", e.Reason, e.Namespace, e.Message)
		}
	}
}

func TestWithoutAProviderStatusAndWhyNameTheNextStep(t *testing.T) {
	f := startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Provider = configv1alpha1.ProviderConfig{None: &configv1alpha1.NoProvider{OfferingsFile: c.Provider.KWOK.OfferingsFile}}
	}})
	ns := namespace(t, "no-provider")
	staticNode(t, "small", "cpu", "1")
	pod(t, ns, "web", requests("cpu", "2"))
	steps := []string{"it has no provider", "docs/providers.md", "kwok.enabled=true"}
	expectParts(t, []string{"why", "web", "-n", ns}, append(steps, "With a provider, it would launch these nodes: 1 of cpu-16")...)
	expectParts(t, []string{"status"}, append(steps, "The autoscaler reports that it has no provider")...)
	var upcoming fleetv1alpha1.UpcomingNodeList
	if failure := list(t.Context(), &upcoming); failure != "" || len(upcoming.Items) > 0 {
		t.Errorf("there are %d UpcomingNodes, want none: %s", len(upcoming.Items), failure)
	}
	staticNode(t, "large", "cpu", "4")
	eventually(t, "the pod is bound to a node that the user has added", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods)
		return slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return p.Namespace == ns && p.Spec.NodeName == "large" }), failure
	})

	t.Run("an ignored file shows until it is valid", func(t *testing.T) {
		const ignored = "it ignores its changed offerings file"
		f.setOfferings(t, strings.Replace(defaultOfferings, "gpu-8", "H100", 1))
		expectParts(t, []string{"status"}, ignored, "H100")
		f.waitAutoscalerMetric(`drover_autoscaler_file_ignored{file="offerings"}`, 1)
		f.setOfferings(t, defaultOfferings)
		awaitOutput(t, []string{"status"}, " no ignored file", func(got string) bool { return !strings.Contains(got, ignored) })
	})
}

// tracedList is a provider whose script to list the machines fails, and prints a token.
type tracedList struct{ provider.Interface }

const madeUpToken = "MADE-UP-TOKEN"

func (tracedList) List(context.Context, string) ([]provider.Instance, error) {
	return nil, errors.New("./list: exit status 1: + false --header 'Authorization: Bearer " + madeUpToken + "'")
}

func TestAProvidersTextStaysInDroversNamespace(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	providergrpc.Register(server, tracedList{Interface: fake.NewCloud(clock.RealClock{}).Provider()})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		remote := &configv1alpha1.GRPCProvider{Address: listener.Addr().String(), TLS: configv1alpha1.ClientTLS{Insecure: true}}
		c.Provider = configv1alpha1.ProviderConfig{GRPC: remote}
	}})
	ns := namespace(t, "provider-text")
	staticNode(t, "small", "cpu", "1")
	pod(t, ns, "web", requests("cpu", "2"))
	expectParts(t, []string{"why", "web", "-n", ns}, "the provider cannot list the machines: "+providerevent.Withheld, madeUpToken)
	expectParts(t, []string{"status"}, madeUpToken)
	expectOnlyInSystem(t, madeUpToken)
}
