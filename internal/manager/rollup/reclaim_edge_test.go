package rollup

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// report returns the last report of a machine with a state.
func (s *fakeAutoscaler) report(machine, state string) *fleetpb.MachineObservation {
	s.mu.Lock()
	defer s.mu.Unlock()
	var last *fleetpb.MachineObservation
	for _, o := range s.reports {
		if o.Id == machine && o.State == state {
			last = o
		}
	}
	return last
}

// underReclaim returns a node that is being drained for a reclaim.
func underReclaim(i int, instruction string) *corev1.Node {
	n := managed(i)
	n.Spec.Unschedulable = true
	n.Annotations = map[string]string{"fleet.lucy.sh/cordoned-by-reclaim": instruction}
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: fleetv1alpha1.TaintReclaiming, Value: instruction,
		Effect: corev1.TaintEffectNoSchedule})
	return n
}

// If an unmovable pod was bound while its node was chosen, no pod is evicted and the node is uncordoned.
func TestAnUnmovablePodAbortsTheDrain(t *testing.T) {
	for _, test := range []struct {
		name string
		pod  *corev1.Pod
		want string
	}{
		{"bare", builders.Pod("default", "bare").Requests("cpu", "1").Node("node-00").Obj(), "default/bare has no controller"},
		{"marked", replica("marked", "node-00").Annotation(eviction.AnnotationDoNotDisrupt, "true").Obj(), "default/marked carries"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := api(t)
			create(t, c, underReclaim(0, "r-1"), replica("a", "node-00").Obj(), test.pod)
			autoscaler, conn := newFakeAutoscaler(t)
			mgr := startManager(t, conn, testConfig())
			autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
			wantReported(t, autoscaler, "m-00", fleetclient.Kept)
			eventually(t, func() error { got := marked(t, c); return is(len(got) == 0, "still under reclaim: %v", got) })
			if kept := autoscaler.report("m-00", fleetclient.Kept); kept.ReclaimId != "r-1" || !strings.Contains(kept.Message, test.want) {
				t.Errorf("the report is %v, want one that says %q", kept, test.want)
			}
			if n := mgr.writes.of("/eviction"); n != 0 {
				t.Errorf("%d evictions", n)
			}
		})
	}
}

// If the node of a candidate was deleted while there was no leader, the candidate is reported as kept, so that the autoscaler chooses
// another one.
func TestACandidateWithoutANodeIsReportedAsKept(t *testing.T) {
	c := api(t)
	create(t, c, managed(1))
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{
		Terminating: []string{"m-02"}, Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-03", "Launched")},
		Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-00", "m-01", "m-02", "m-03"}, Count: 2}},
	})
	wantReported(t, autoscaler, "m-00", fleetclient.Kept)
	if o := autoscaler.report("m-00", fleetclient.Kept); o.ReclaimId != "r-1" || !strings.Contains(o.Message, "no node") {
		t.Errorf("the report is %v", o)
	}
	// The autoscaler replaces the candidate.
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-01"}, Count: 1}}})
	wantReported(t, autoscaler, "m-01", fleetclient.Drained)
	for _, id := range []string{"m-02", "m-03"} {
		if got := autoscaler.reported(id); len(got) > 0 {
			t.Errorf("%s, which is on its way out or in, was reported %v", id, got)
		}
	}
}

// The manager has restarted, and does not know that it reported the node as drained. As the machine is terminating, the node stays cordoned
// although a pending pod fits on no other.
func TestTheNodeOfATerminatingMachineStaysCordoned(t *testing.T) {
	c := api(t)
	create(t, c, underReclaim(0, "r-0"), replica("large", "").Requests("cpu", "2").Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Terminating: []string{"m-00"},
		Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-07"}, Count: 1}}})
	wantReported(t, autoscaler, "m-07", fleetclient.Kept) // it has no node; in that pass, pending pods were checked before
	if got := marked(t, c); len(got) != 1 {
		t.Errorf("under reclaim are %v, want the node of the machine that ends", got)
	}
}

// If another cluster gets a node, its pod is evicted although it fits on no other, unless the pod's priority is too high.
func TestANodeForAnotherClusterIsDrainedThoughItsPodsFitNowhere(t *testing.T) {
	c := api(t)
	high := replica("high", "node-01").Obj()
	high.Spec.PriorityClassName = "system-cluster-critical"
	create(t, c, managed(0), managed(1), replica("low", "node-00").Obj(), high,
		replica("large", "node-00").Requests("cpu", "3").Obj(), replica("large-too", "node-01").Requests("cpu", "3").Obj())
	kubelet(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(2), Count: 2, Below: ptr.To[int32](1)}}})
	wantReported(t, autoscaler, "m-00", fleetclient.Drained)
	wantReported(t, autoscaler, "m-01", fleetclient.Kept)
	if got, want := podNames(t, c), "high large-too"; got != want {
		t.Errorf("pods are %q, want %q", got, want)
	}
}

// No metric of the manager's own counts failed writes of nodes, so that of controller-runtime has to.
func TestAFailedStepOfADrainCountsAsAReconcileError(t *testing.T) {
	c := api(t)
	create(t, c, managed(0))
	failures := func() (sum float64) {
		families, err := ctrlmetrics.Registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, family := range families {
			for _, m := range family.GetMetric() {
				if family.GetName() == "controller_runtime_reconcile_errors_total" && m.GetLabel()[0].GetValue() == "cordon" {
					sum += m.GetCounter().GetValue()
				}
			}
		}
		return sum
	}
	autoscaler, conn := newFakeAutoscaler(t)
	before := failures()
	mgr := startManager(t, conn, testConfig())
	patches := 0
	mgr.writes.mu.Lock()
	mgr.writes.fail = func(r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/nodes/node-00") {
			return false
		}
		patches++
		return patches <= 2
	}
	mgr.writes.mu.Unlock()
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
	wantReported(t, autoscaler, "m-00", fleetclient.Drained)
	mgr.stop()
	if got := failures() - before; got != 2 {
		t.Errorf("%v errors are counted, want the 2 failed cordons", got)
	}
}

// The step has already decided to cordon the first node when it fails. If the state machine waited for that cordon, it would drain no node again.
func TestDrainsGoOnAfterAStepHasFailed(t *testing.T) {
	for name, fail := range map[string]func() error{
		"with an error": func() error { return errors.New("the test fails a read") },
		"with a panic":  func() error { panic("the test fails a read") }, // controller-runtime recovers from it
	} {
		t.Run(name, func(t *testing.T) {
			c := api(t)
			create(t, c, managed(0), managed(1))
			var failed atomic.Bool
			list := func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
				by := new(client.ListOptions).ApplyOptions(opts).FieldSelector
				if by != nil && by.String() == operator.IndexPodNode+"=node-01" && !failed.Swap(true) {
					return fail()
				}
				return c.List(ctx, list, opts...)
			}
			autoscaler, conn := newFakeAutoscaler(t)
			startManagerAs(t, conn, testConfig(), func(_ *rest.Config, o *ctrl.Options) {
				o.NewClient = func(config *rest.Config, options client.Options) (client.Client, error) {
					c, err := client.NewWithWatch(config, options)
					return interceptor.NewClient(c, interceptor.Funcs{List: list}), err
				}
			})
			autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{
				{Id: "r-0", Candidates: []string{"m-00"}, Count: 1}, {Id: "r-1", Candidates: []string{"m-01"}, Count: 1}}})
			wantReported(t, autoscaler, "m-00", fleetclient.Drained)
			wantReported(t, autoscaler, "m-01", fleetclient.Drained)
			if !failed.Load() {
				t.Error("no read has failed")
			}
		})
	}
}
