package bindings

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

// probeRig is a leader, and an API server that passes its probes on.
type probeRig struct {
	*testing.T
	client *fake.Clientset
	leader *server
	// loaded is the scope that the API server uses. It follows the stored one after each sync.
	loaded       scope
	dropsPackets bool
}

func newProbeRig(t *testing.T) *probeRig {
	r := &probeRig{T: t, client: fake.NewClientset()}
	r.client.PrependReactor("create", "pods", func(action clienttesting.Action) (bool, runtime.Object, error) {
		binding := action.(clienttesting.CreateAction).GetObject().(*corev1.Binding)
		matches := r.loaded == allBindings || strings.Contains(string(r.loaded), "'"+binding.Name+"'")
		if matches && !r.dropsPackets {
			r.leader.webhook.review(t.Context(), request{Binding: binding, dryRun: true})
		}
		return true, binding, nil
	})
	r.elect()
	return r
}

func (r *probeRig) elect() {
	r.leader = &server{options: Options{bindAddress: "127.0.0.1:0"}, client: r.client, webhook: &webhook{path: "/secret"}}
}

// expectSyncs syncs so many times, and checks each time what is stored, and whether the webhook counts as reachable.
func (r *probeRig) expectSyncs(times int, want scope, reachable bool) {
	r.Helper()
	for i := range times {
		syncErr := r.leader.registerAndProbe(r.Context(), nil)
		stored, err := r.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(r.Context(), ConfigurationName, metav1.GetOptions{})
		if err != nil {
			r.Fatal(err)
		}
		r.loaded = scope(stored.Webhooks[0].MatchConditions[0].Expression)
		if r.loaded != want || (syncErr == nil) != reachable {
			r.Fatalf("sync %d: got the condition %s and the error %v, want %s and reachable: %t", i+1, r.loaded, syncErr, want, reachable)
		}
	}
}

func (r *probeRig) becomeReachable() {
	r.Helper()
	r.dropsPackets = false
	r.loaded = onlyProbe
	r.expectSyncs(1, allBindings, false)
	r.expectSyncs(1, allBindings, true)
}

func TestAnUnreachableWebhookIsRegisteredOnlyForTheProbe(t *testing.T) {
	r := newProbeRig(t)
	r.dropsPackets = true
	r.expectSyncs(2*maxFailedProbes, onlyProbe, false)
	r.becomeReachable()
	r.dropsPackets = true
	r.expectSyncs(maxFailedProbes, allBindings, false)
	r.expectSyncs(2, onlyProbe, false)
	r.becomeReachable()
}

func TestSingleFailedProbesLeaveTheWebhookRegistered(t *testing.T) {
	r := newProbeRig(t)
	r.becomeReachable()
	for range 2 * maxFailedProbes {
		r.dropsPackets = true
		r.expectSyncs(1, allBindings, false)
		r.dropsPackets = false
		r.expectSyncs(1, allBindings, true)
	}
}

func TestANewLeaderGoesOnWithTheLastOnesScope(t *testing.T) {
	r := newProbeRig(t)
	r.becomeReachable()
	r.elect()
	r.dropsPackets = true
	r.expectSyncs(maxFailedProbes, allBindings, false)
	r.expectSyncs(1, onlyProbe, false)
	r.elect()
	r.expectSyncs(1, onlyProbe, false)
}

func TestTheWebhookIsReachableOnlyOnceTheAPIServerCallsItForAllBindings(t *testing.T) {
	r := newProbeRig(t)
	r.becomeReachable()
	r.loaded = onlyProbe
	r.expectSyncs(1, allBindings, false)
}
