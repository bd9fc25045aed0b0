package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlconfig "sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	ctrlhandler "sigs.k8s.io/controller-runtime/pkg/handler"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/members"
)

// elect gives a manager the operator's own leader election.
func (w *world) elect(o *ctrl.Options) {
	o.LeaderElection = true
	o.LeaderElectionID = "operator"
	o.LeaderElectionNamespace = w.Namespace
	o.LeaderElectionReleaseOnCancel = true
}

// startOldReplica runs the operator without the library.
func (w *world) startOldReplica(calls *journal) (old *participant) {
	options := ctrl.Options{
		Scheme: members.Scheme(), Metrics: metricsserver.Options{BindAddress: "0"}, Logger: logr.Discard(),
		Controller:    ctrlconfig.Controller{SkipNameValidation: ptr.To(true), UsePriorityQueue: ptr.To(false)},
		LeaseDuration: ptr.To(time.Hour), RenewDeadline: ptr.To(time.Hour / 2), RetryPeriod: ptr.To(10 * time.Millisecond),
	}
	w.elect(&options)
	mgr, err := ctrl.NewManager(w.config, options)
	w.must(err)
	old = &participant{world: w, name: "old", mgr: mgr}
	w.must(ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(old.noting(calls, "parents")))
	old.stop = w.run(mgr)
	return old
}

// hasMember reports whether any process has created the Lease of a member.
func (w *world) hasMember() bool {
	var leases coordinationv1.LeaseList
	w.must(w.Client.List(w.T.Context(), &leases, client.InNamespace(w.Namespace), client.HasLabels{lbv1alpha1.LabelWatchGroup}))
	return len(leases.Items) > 0
}

func (p *participant) ready() {
	p.T.Helper()
	eventually(p.T, p.name+" is ready", func() error { return p.group.Ready(nil) })
}

// The new replicas are ready, so that the rollout goes on and ends the old one.
func TestNoMemberJoinsWhileAnOldReplicaLeads(t *testing.T) {
	for name, oneLine := range map[string]bool{"NewManager": true, "builder": false} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.oneLine = oneLine
			w.options = w.elect
			var calls journal
			w.build = func(p *participant) error { return p.control(controller.Options{}, p.noting(&calls, "parents")) }
			old := w.startOldReplica(&calls)
			<-old.mgr.Elected()
			a := w.join("a", nil)
			b := w.join("b", nil)
			a.ready()
			b.ready()
			w.users(1, 1)
			calls.await(t, "on old: p0")
			if got := calls.count("p0"); got != 1 || w.hasMember() {
				t.Errorf("beside the old replica: calls %q, a member has joined: %t", calls.matching(), w.hasMember())
			}
			old.stop()
			w.shared(a, b)
			w.create(&corev1.ConfigMap{}, "of-b", w.firstOf("b"), nil)
			calls.await(t, "on b: of-b")
		})
	}
}

// The old replica asks for the Lease twenty times as often as the members do.
func TestAnOldReplicaDoesNotBecomeTheLeaderOfMembers(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.options = w.elect
	a := w.join("a", nil)
	w.shared(a)
	b := w.join("b", nil)
	w.shared(a, b)
	old := w.startOldReplica(&journal{})
	a.stop()
	select {
	case <-b.mgr.Elected():
	case <-old.mgr.Elected():
		t.Error("the old replica leads beside a member")
	}
}

// The replicas keep their indexes and event handlers, and do not restart.
func TestAPlainLeaderJoinsWhenItsGroupAppears(t *testing.T) {
	w := newOperatorWorld(t, nil)
	createGroup := w.Delete()
	var calls, events journal
	running := make(chan struct{})
	cancelled := make(chan struct{})
	finish := make(chan struct{})
	w.build = func(p *participant) error {
		informer, err := p.mgr.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{})
		if err != nil {
			return err
		}
		_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) {
			events.add(fmt.Sprintf("%s: %s.", p.name, obj.(client.Object).GetName()))
		}})
		slow := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			if req.Name == "slow" && calls.count("slow") == 0 {
				close(running)
				<-ctx.Done()
				close(cancelled)
				<-finish
			}
			return p.noting(&calls, "parents").Reconcile(ctx, req)
		})
		return errors.Join(err, indexWanted(p), buildParents(p), p.control(controller.Options{}, slow))
	}
	const n = 20
	w.users(n, 1)
	a := w.join("a", nil)
	w.reconciled(n, 1)
	b := w.join("b", nil)
	b.ready()
	w.create(&corev1.ConfigMap{}, "slow", 0, nil)
	<-running
	if got := calls.matching("on b"); len(got) > 0 {
		t.Errorf("a replica that does not lead has reconciled without a group: %q", got)
	}

	createGroup()
	<-cancelled
	logged.await(t, "waiting until the leader has joined")
	if w.hasMember() {
		t.Error("a member has joined during a reconcile of the plain leader")
	}
	close(finish)
	w.shared(a, b)
	w.users(n, 2)
	w.reconciled(n, 2)
	for _, p := range []*participant{a, b} {
		w.create(&corev1.ConfigMap{}, "of-"+p.name, w.firstOf(p.name), nil)
		calls.await(t, "on "+p.name+": of-"+p.name)
		events.await(t, "a: of-"+p.name)
		events.await(t, "b: of-"+p.name)
		if names, err := p.names(t.Context(), client.MatchingFields{"wanted": "2"}); err != nil || len(names) != n {
			t.Errorf("%s lists %d objects by its index, %v; want %d", p.name, len(names), err, n)
		}
	}
	if got := calls.matching("on a: of-b"); len(got) > 0 {
		t.Errorf("the leader still reconciles all objects: %q", got)
	}
}

// This is the way back. A deleted group stays until its members have stopped.
func TestNoReplicaLeadsAloneWhileADeletedGroupStays(t *testing.T) {
	w := newOperatorWorld(t, nil)
	var calls journal
	w.build = func(p *participant) error { return p.control(controller.Options{}, p.noting(&calls, "parents")) }
	group := &lbv1alpha1.WatchGroup{ObjectMeta: w.named(members.Name)}
	setFinalizers := func(finalizers ...string) {
		before := group.DeepCopy()
		group.Finalizers = finalizers
		w.must(w.Client.Patch(t.Context(), group, client.MergeFrom(before)))
	}
	setFinalizers("example.com/members")
	w.must(w.Client.Delete(t.Context(), group))
	w.users(1, 1)
	a := w.join("a", nil)
	a.ready()
	<-a.mgr.Elected()
	w.must(a.mgr.GetClient().Get(t.Context(), client.ObjectKey{Namespace: w.Namespace, Name: "p0"}, &corev1.ConfigMap{}))
	if a.group.Owns("p0") || calls.count("p0") > 0 {
		t.Error("the leader works beside the members of a deleted group")
	}
	setFinalizers()
	calls.await(t, "on a: p0")
}

// After a long outage of the API server, an old replica can win the election.
func TestAMemberStopsIfAnOldReplicaLeads(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.options = w.elect
	w.failures = &journal{}
	a := w.join("a", nil)
	w.shared(a)
	b := w.join("b", nil)
	w.shared(a, b)
	a.gate.Close()
	oldHolder := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"holderIdentity":"old"}}`))
	w.must(w.Client.Patch(t.Context(), &coordinationv1.Lease{ObjectMeta: w.named("operator")}, oldHolder))
	w.failures.await(t, "a replica that is not sharded has become the leader")
	if holder := w.Holder("b"); holder != "" {
		t.Errorf("the member has not left: its Lease is held by %q", holder)
	}
}

// The next release of the operator has no channel any more, so its controller is sharded. The old leader still reconciles all objects.
func TestAControllerWaitsForMembersThatRunItInAnotherRole(t *testing.T) {
	w := newOperatorWorld(t, nil)
	var calls journal
	w.build = func(p *participant) error {
		b := ctrl.NewControllerManagedBy(p.mgr).For(&corev1.ConfigMap{})
		if p.name == "earlier" {
			b.WatchesRawSource(source.Channel(make(chan event.GenericEvent), &ctrlhandler.EnqueueRequestForObject{}))
		}
		return b.Complete(p.noting(&calls, "parents"))
	}
	earlier := w.join("earlier", nil)
	w.users(1, 1)
	calls.await(t, "on earlier: p0")
	w.shared(earlier, w.join("later", nil))
	logged.await(t, "later", "runs it in another role")
	w.create(&corev1.ConfigMap{}, "of-later", w.firstOf("later"), nil)
	calls.await(t, "on earlier: of-later")
	if got := calls.matching("on later"); len(got) > 0 {
		t.Errorf("both roles are active: %q", got)
	}
	earlier.stop()
	calls.await(t, "on later: of-later")
}

// A handler may count objects. It must neither count one twice, nor miss a deletion.
func TestAHandlerMissesNothingWhenTheGroupAppears(t *testing.T) {
	w := newOperatorWorld(t, nil)
	createGroup := w.Delete()
	w.cache.DefaultNamespaces = map[string]cache.Config{w.Namespace: {}}
	watches := w.valveFor(false)
	var events journal
	w.build = func(p *participant) error {
		informer, err := p.mgr.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{})
		if err != nil {
			return err
		}
		note := func(verb string) func(any) {
			return func(obj any) {
				key, _ := toolscache.DeletionHandlingMetaNamespaceKeyFunc(obj)
				events.add(verb + " " + path.Base(key))
			}
		}
		_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: note("add"), DeleteFunc: note("delete")})
		return err
	}
	w.must(w.Client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: w.named("stays")}))
	goes := &corev1.ConfigMap{ObjectMeta: w.named("goes")}
	w.must(w.Client.Create(t.Context(), goes))
	a := w.join("a", nil)
	events.await(t, "add stays")
	events.await(t, "add goes")
	open := watches.close(t)
	w.must(w.Client.Delete(t.Context(), goes))
	createGroup()
	w.shared(a)
	open()
	events.await(t, "delete goes")
	if got := events.matching(); len(got) != 3 {
		t.Errorf("events %q, want three", got)
	}
}
