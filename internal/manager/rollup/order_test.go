package rollup

import (
	"io"
	"net/http"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// heldWatch delays the events of one resource on their way to the manager, until release is called.
type heldWatch struct {
	path string
	gate sync.RWMutex
}

func (h *heldWatch) wrap(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(req *http.Request) (*http.Response, error) {
		res, err := next.RoundTrip(req)
		if err == nil && req.URL.Path == h.path && req.URL.Query().Has("watch") {
			res.Body = heldBody{res.Body, &h.gate}
		}
		return res, err
	})
}

func (h *heldWatch) hold(t *testing.T) (release func()) {
	h.gate.Lock()
	release = sync.OnceFunc(h.gate.Unlock)
	t.Cleanup(release)
	return release
}

type heldBody struct {
	io.ReadCloser
	gate *sync.RWMutex
}

func (b heldBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.gate.RLock()
	defer b.gate.RUnlock()
	return n, err
}

// Pods and Nodes have separate watches, so a binding can arrive first. A smaller demand would make the autoscaler remove the machine.
func TestTheDemandDoesNotFallIfABindingArrivesBeforeItsNode(t *testing.T) {
	c := api(t)
	pod := builders.Pod("default", "web").Requests("cpu", "3").Obj()
	create(t, c, pod, builders.Node("old").Provisioned().Obj())
	create(t, c, builders.CapacityRequest("default", "web").For(pod).Requests("cpu", "3").Obj())
	nodes := &heldWatch{path: "/api/v1/nodes"}
	autoscaler, conn := newFakeAutoscaler(t)
	startManagerAs(t, conn, testConfig(), func(config *rest.Config, _ *ctrl.Options) { config.Wrap(nodes.wrap) })
	// awaitRollup returns the needs of a roll-up, by their cores, once holds is true for them.
	awaitRollup := func(what string, holds func(needs map[string]*fleetpb.CapacityNeed) bool) (needs map[string]*fleetpb.CapacityNeed) {
		eventually(t, func() error {
			needs = map[string]*fleetpb.CapacityNeed{}
			for _, need := range autoscaler.lastRollup().GetNeeds() {
				needs[need.Resources["cpu"]] = need
			}
			return is(holds(needs), "no roll-up has %s: %v", what, needs)
		})
		return needs
	}
	awaitRollup("the pending pod", func(needs map[string]*fleetpb.CapacityNeed) bool { return needs["3"].GetPending() == 1 })

	release := nodes.hold(t)
	create(t, c, builders.Node("new").Provisioned().Obj())
	binding := &corev1.Binding{Target: corev1.ObjectReference{Kind: "Node", Name: "new"}}
	if err := c.SubResource("binding").Create(t.Context(), pod, binding); err != nil {
		t.Fatal(err)
	}
	// The events of pods arrive in order, so a roll-up with this pod was made after the binding.
	create(t, c, builders.Pod("default", "later").Requests("cpu", "1").Node("old").Obj())
	needs := awaitRollup("the later pod", func(needs map[string]*fleetpb.CapacityNeed) bool { return needs["1"] != nil })
	if got := needs["3"].GetCount(); got != 1 {
		t.Errorf("before the Node is known, the roll-up has %d of the pods, want 1", got)
	}
	release()
	awaitRollup("the running pod", func(needs map[string]*fleetpb.CapacityNeed) bool {
		return needs["3"].GetCount() == 1 && needs["3"].GetPending() == 0
	})
}
