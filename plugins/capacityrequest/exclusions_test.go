package capacityrequest

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	fwk "k8s.io/kube-scheduler/framework"
	tf "k8s.io/kubernetes/pkg/scheduler/testing/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// closedZones is a Filter plugin that rejects the nodes of some zones.
type closedZones map[string]bool

func (closedZones) Name() string { return "ClosedZones" }
func (c closedZones) Filter(_ context.Context, _ fwk.CycleState, _ *corev1.Pod, info fwk.NodeInfo) *fwk.Status {
	if c[info.Node().Labels[corev1.LabelTopologyZone]] {
		return fwk.NewStatus(fwk.Unschedulable, "the zone is closed")
	}
	return nil
}

func TestRequestsHaveTheExclusionsOfTheFilters(t *testing.T) {
	in := func(zone string) []podneeds.Exclusion {
		return []podneeds.Exclusion{{Requirements: []capacity.Requirement{{Key: corev1.LabelTopologyZone, Operator: capacity.OperatorIn, Values: []string{zone}}}}}
	}
	offered := []*fleetv1alpha1.AvailableCapacity{
		builders.AvailableCapacity("cpu", 9).Resources("cpu", "8").Requires(corev1.LabelTopologyZone, capacity.OperatorIn, "a", "b").Obj()}
	for _, c := range []struct {
		name     string
		closed   closedZones
		offered  []*fleetv1alpha1.AvailableCapacity
		exists   bool // the requests, with the exclusions had
		had      []podneeds.Exclusion
		then     closedZones // replaces closed before the first pod fails again
		want     []podneeds.Exclusion
		warnings []string
	}{
		{name: "a new request", closed: closedZones{"a": true}, offered: offered, want: in("a")},
		{name: "the back-stop was first", closed: closedZones{"a": true}, offered: offered, exists: true, want: in("a")},
		{name: "the zone is open again", closed: closedZones{}, offered: offered, exists: true, had: in("a")},
		{name: "the offerings are unknown after a restart", closed: closedZones{"a": true}, exists: true, had: in("a"), want: in("a")},
		{name: "the answer changes", closed: closedZones{"a": true}, offered: offered, then: closedZones{"a": false, "b": true}, want: in("b")},
		{name: "all zones are closed", closed: closedZones{"a": true, "b": true}, offered: offered, exists: true, had: in("a"),
			warnings: []string{"p: NewNodesRejected", "q: NewNodesRejected"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			nodes := []*corev1.Node{node("full").Obj()}
			pods := []*corev1.Pod{pendingPod("p").Obj(), pendingPod("q").Obj()}
			api := newMemory()
			for _, pod := range pods {
				if profile := podneeds.ProfileOfPod(pod); c.exists {
					profile.Exclusions = c.had
					api.requests[demand.Name(pod.Name, pod.UID)] = demand.RequestFor(pod, profile)
				}
			}
			r := newRig(t, rigOptions{nodes: nodes, pods: pods, templates: c.offered, api: api, first: []tf.RegisterPluginFunc{
				tf.RegisterFilterPlugin("ClosedZones", func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) { return c.closed, nil })}})
			r.plugin.start(t.Context())
			for _, pod := range pods {
				r.fail(t, pod, on(nodes, noCPU()))
			}
			if c.then != nil {
				api.await(t, len(pods))
				maps.Copy(c.closed, c.then)
				r.plugin.exclusions.filterRunner.OfferingsChanged()
				r.fail(t, pods[0], on(nodes, noCPU()))
			}
			if err := r.plugin.Close(); err != nil { // drains
				t.Fatal(err)
			}
			for _, pod := range pods {
				got := podneeds.ProfileOfRequest(&api.requests[demand.Name(pod.Name, pod.UID)].Spec).Exclusions
				if diff := cmp.Diff(c.want, got, cmpopts.EquateEmpty()); diff != "" {
					t.Errorf("exclusions of %s (-want +got):\n%s", pod.Name, diff)
				}
			}
			if diff := cmp.Diff(c.warnings, sorted(api.warnings), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
		})
	}
}

// await waits until there are n requests.
func (m *memory) await(t *testing.T, n int) {
	t.Helper()
	if err := wait.PollUntilContextCancel(t.Context(), time.Millisecond, true, func(context.Context) (bool, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		return len(m.requests) == n, nil
	}); err != nil {
		t.Fatal(err)
	}
}
