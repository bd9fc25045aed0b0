package sharded_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
)

// pollers stands for what each member keeps for an object, such as a goroutine.
type pollers struct {
	mu      sync.Mutex
	running map[string]bool // by "member/object"
	lost    journal
	// during is called in each reconcile. It may be nil.
	during func(reconcile.Request)
}

func (ps *pollers) set(p *participant, req reconcile.Request, runs bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.running == nil {
		ps.running = make(map[string]bool)
	}
	delete(ps.running, p.name+"/"+req.Name)
	if runs {
		ps.running[p.name+"/"+req.Name] = true
	}
}

// build adds a controller that starts a poller for each parent, and ends it when the parent is deleted or lost.
func (ps *pollers) build(p *participant) error {
	return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).WithOptions(controller.Options{MaxConcurrentReconciles: 2}).
		OnLost(func(_ context.Context, req reconcile.Request) {
			ps.set(p, req, false)
			ps.lost.add(p.name + "/" + req.Name + ".")
		}).
		Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			err := p.mgr.GetClient().Get(ctx, req.NamespacedName, &corev1.ConfigMap{})
			if ps.during != nil {
				ps.during(req)
			}
			ps.set(p, req, !apierrors.IsNotFound(err))
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}))
}

// runOnOwners waits until exactly the owner of each parent, among these members, has a poller for it.
func (ps *pollers) runOnOwners(w *world, names ...string) {
	w.T.Helper()
	eventually(w.T, "only owners poll", func() error {
		var all corev1.ConfigMapList
		if err := w.Client.List(context.Background(), &all, client.InNamespace(w.Namespace)); err != nil {
			return err
		}
		want := make(map[string]bool)
		for _, member := range names {
			owned := w.Slice(member).Owned
			for i := range all.Items {
				if owned.Has(w.vnOf(&all.Items[i])) {
					want[member+"/"+all.Items[i].Name] = true
				}
			}
		}
		ps.mu.Lock()
		defer ps.mu.Unlock()
		if !maps.Equal(ps.running, want) {
			return fmt.Errorf("%v run, want %v", ps.running, want)
		}
		return nil
	})
}

func TestAMemberReportsTheObjectsThatItLoses(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), members.LeasesFor(4*time.Second))
	var ps pollers
	w.build = ps.build
	w.users(20, 1)
	a := w.join("a", nil)
	w.shared(a)
	ps.runOnOwners(w, "a")
	w.must(w.Client.Delete(t.Context(), &corev1.ConfigMap{ObjectMeta: w.metaOf("p0")}))
	ps.runOnOwners(w, "a")

	b := w.join("b", nil)
	w.shared(a, b)
	ps.runOnOwners(w, "a", "b")

	b.gate.Close() // it loses its Lease
	w.shared(a)
	ps.runOnOwners(w, "a")
	b.gate.Open()
	w.shared(a, b)
	ps.runOnOwners(w, "a", "b")
	if ps.lost.count("/p0.") > 0 {
		t.Error("an object was reported as lost after the reconcile of its deletion")
	}
}

func TestAMemberReportsAnObjectThatAnotherMemberAdopts(t *testing.T) {
	w := newWorld(t)
	var ps pollers
	w.build = ps.build
	w.permit("configmaps")
	w.shared(w.join("a", nil), w.join("b", nil))
	adopted := w.create(&corev1.ConfigMap{}, "adopted", w.firstOf("a"), nil)
	w.create(&corev1.ConfigMap{}, "stays", w.firstOf("a"), nil)
	ps.runOnOwners(w, "a", "b")
	w.annotate(adopted, sharding.AnnotationTransferTo, w.requestFor(w.firstOf("b")))
	w.restsIn(adopted, w.firstOf("b"))
	ps.runOnOwners(w, "a", "b")
	if all := ps.lost.count(); all != 1 || ps.lost.count("a/adopted.") != 1 {
		t.Errorf("%d losses were reported, want only that of the adopted object", all)
	}
}

// The old owner never gets NotFound for such an object.
func TestAMemberReportsAnObjectThatIsCreatedAgainOnAnotherMember(t *testing.T) {
	w := newWorld(t)
	var ps pollers
	w.build = ps.build
	ownWatch := w.valveFor(true)
	w.shared(w.join("a", nil), w.join("b", nil))
	first := w.create(&corev1.ConfigMap{}, "parent", w.firstOf("a"), nil)
	ps.runOnOwners(w, "a", "b")
	open := ownWatch.close(t)
	w.must(w.Client.Delete(t.Context(), first))
	w.create(&corev1.ConfigMap{}, "parent", w.firstOf("b"), nil)
	open()
	ps.runOnOwners(w, "a", "b")
}

// Otherwise the reconcile would start the poller again after the report.
func TestALossIsReportedAfterTheRunningReconcile(t *testing.T) {
	w := newWorld(t)
	began := make(chan struct{})
	proceed := make(chan struct{})
	ps := pollers{during: func(req reconcile.Request) {
		if req.Name == "slow" {
			close(began)
			<-proceed
		}
	}}
	w.build = ps.build
	w.shared(w.join("a", nil))
	w.create(&corev1.ConfigMap{}, "quick", 0, nil)
	ps.runOnOwners(w, "a")
	w.create(&corev1.ConfigMap{}, "slow", 0, nil)
	<-began
	w.Stop()
	w.Write("a", func(s *sharding.Slice) {
		s.Owned = nil
		s.Grants = nil
	})
	ps.lost.await(t, "a/quick.")
	close(proceed)
	ps.lost.await(t, "a/slow.")
	ps.runOnOwners(w, "a")
}

func TestOnLostIsRefusedWithKeys(t *testing.T) {
	w := newWorld(t)
	w.build = func(p *participant) error {
		err := sharded.ControllerManagedBy(p.mgr).For(&corev1.Pod{}).ByKey(sharded.Keys{}).
			OnLost(func(context.Context, reconcile.Request) {}).Complete(&parentReconciler{})
		if err == nil || !strings.Contains(err.Error(), "Keys.Lost") {
			t.Errorf("%v, want an error that names Keys.Lost", err)
		}
		return nil
	}
	w.shared(w.join("a", nil))
}
