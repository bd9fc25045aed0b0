package rollup

import (
	"net/http"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
)

// withLeaderElection enables leader election with a renew deadline.
func withLeaderElection(renewDeadline time.Duration) func(*rest.Config, *ctrl.Options) {
	return func(_ *rest.Config, o *ctrl.Options) {
		o.LeaderElection = true
		o.LeaderElectionID = "rollup-test"
		o.LeaderElectionNamespace = fleetv1alpha1.SystemNamespace
		o.LeaseDuration = ptr.To(2 * renewDeadline)
		o.RenewDeadline = &renewDeadline
		o.RetryPeriod = ptr.To(100 * time.Millisecond)
	}
}

// expireLease removes the holder of the lease, as if it had expired.
func expireLease(t *testing.T, c client.Client) {
	t.Helper()
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: fleetv1alpha1.SystemNamespace, Name: "rollup-test"}}
	if err := c.Delete(t.Context(), lease); client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
}

// A replica that is not the leader neither calls the autoscaler nor writes. One roll-up of it would start a new session, and the
// autoscaler would ignore the leader from then on.
func TestOnlyTheLeaderSendsAndWrites(t *testing.T) {
	c := api(t)
	expireLease(t, c)
	ofLeader, conn := newFakeAutoscaler(t)
	leader := startManagerAs(t, conn, testConfig(), withLeaderElection(time.Minute))
	eventually(t, func() error { return is(ofLeader.subscribers() == 1, "there is no leader") })

	ofStandby, conn := newFakeAutoscaler(t)
	standby := startManagerAs(t, conn, testConfig(), withLeaderElection(time.Minute))
	create(t, c, managed(0), builders.CapacityRequest("default", "waits").Requests("cpu", "1").Obj())
	// Both replicas have the same period.
	enough := ofLeader.rollupCount() + 6
	eventually(t, func() error { return is(ofLeader.rollupCount() >= enough, "the leader does not repeat its roll-up") })
	if sent, subscribed, writes := ofStandby.rollupCount(), ofStandby.subscribers(), standby.writes.all(); sent+subscribed+writes > 0 {
		t.Fatalf("the other replica has made %d roll-ups, %d subscriptions and %d writes", sent, subscribed, writes)
	}

	leader.stop()
	expireLease(t, c)
	eventually(t, func() error {
		return is(len(ofStandby.lastRollup().GetNeeds()) == 1, "the last roll-up of the next leader is %v", ofStandby.lastRollup())
	})
}

// A manager that cannot renew its lease stops, also during a burst and a drain: it sends nothing and evicts no pods any more. The next
// leader sends the changes and finishes the drain.
func TestAManagerThatLosesItsLeaseStops(t *testing.T) {
	c := api(t)
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "all"}, Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: ptr.To(intstr.FromString("100%")), Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "held"}}}}
	pod := replica("held", "node-00").Label("app", "held").
		Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}).Obj()
	create(t, c, managed(0), managed(1), budget, pod, readyReplica("sibling", "node-01").Obj())
	before := budget.DeepCopy()
	budget.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: budget.Generation, CurrentHealthy: 1, DesiredHealthy: 1, ExpectedPods: 1}
	if err := c.Status().Patch(t.Context(), budget, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-00"}, Count: 1}}})
	expireLease(t, c)
	first := startManagerAs(t, conn, testConfig(), withLeaderElection(5*time.Second))
	eventually(t, func() error {
		return is(autoscaler.rollupCount() > 0 && autoscaler.subscribers() == 1 && autoscaler.hasReported("m-00", fleetclient.Draining) &&
			first.metric("drover_rollup_evictions_total") > 0, "not in the midst of everything yet: %d roll-ups, %d subscribers, %v, %v evictions",
			autoscaler.rollupCount(), autoscaler.subscribers(), autoscaler.reported("m-00"), first.metric("drover_rollup_evictions_total"))
	})
	first.writes.mu.Lock()
	first.writes.fail = func(r *http.Request) bool { return strings.Contains(r.URL.Path, "/leases/") }
	first.writes.mu.Unlock()
	if err := <-first.done; err == nil || !strings.Contains(err.Error(), "leader election lost") {
		t.Fatalf("the manager ended with %v", err)
	}
	first.done = nil
	eventually(t, func() error { return is(autoscaler.subscribers() == 0, "it is still subscribed") })
	// Count requests, not results: an eviction that was in flight may return at any time.
	sent := autoscaler.rollupCount()
	evictions := first.writes.of("/eviction")
	if evictions == 0 {
		t.Fatal("no eviction request was counted")
	}
	create(t, c, builders.CapacityRequest("default", "late").Requests("cpu", "7").Obj())
	if err := c.Delete(t.Context(), budget); err != nil {
		t.Fatal(err)
	}
	kubelet(t, c)
	if got := autoscaler.rollupCount(); got != sent {
		t.Errorf("%d roll-ups after the end", got-sent)
	}

	expireLease(t, c)
	startManagerAs(t, conn, testConfig(), withLeaderElection(time.Minute))
	wantReported(t, autoscaler, "m-00", fleetclient.Drained)
	eventually(t, func() error {
		last := autoscaler.lastRollup()
		for _, n := range last.GetNeeds() {
			if n.Resources["cpu"] == "7" {
				return nil
			}
		}
		return is(false, "the last roll-up is %v", last)
	})
	var cr fleetv1alpha1.CapacityRequest
	eventually(t, func() error {
		if err := c.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "late"}, &cr); err != nil {
			return err
		}
		return is(cr.Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged, "the phase is %q", cr.Status.Phase)
	})
	if got := first.writes.of("/eviction"); got != evictions {
		t.Errorf("the first manager made %v evictions after its end", got-evictions)
	}
}
