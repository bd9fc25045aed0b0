package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlhandler "sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/sharding"
)

// Without events, each object is reconciled once per period.
func TestObjectsAreResynced(t *testing.T) {
	w := newWorld(t)
	var mu sync.Mutex
	seen := make(map[string]int)
	count := reconcile.Func(func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		mu.Lock()
		defer mu.Unlock()
		seen[req.Name]++
		return reconcile.Result{}, nil
	})
	w.build = func(p *participant) error {
		filter := predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetName() != "p10" })
		return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).WithEventFilter(filter).Complete(count)
	}
	w.users(11, 1)
	w.cache.SyncPeriod = ptr.To(4 * time.Second)
	w.join("a", nil)
	eventually(t, "every object is reconciled three times", func() error {
		mu.Lock()
		defer mu.Unlock()
		if seen["p10"] > 0 {
			t.Fatal("p10 is reconciled, although the predicate excludes it")
		}
		for i := range 10 {
			if n := seen[fmt.Sprintf("p%d", i)]; n < 3 {
				return fmt.Errorf("p%d: %d", i, n)
			}
		}
		return nil
	})
}

func TestHandlersOfAControllerThatIsNotShardedListAllObjects(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	w.users(20, 1)
	a := w.join("a", nil)
	w.shared(a, w.join("b", nil))
	listed := make(chan int, 1)
	list := ctrlhandler.EnqueueRequestsFromMapFunc(func(ctx context.Context, namespace client.Object) []reconcile.Request {
		if namespace.GetName() == w.Namespace {
			var all corev1.ConfigMapList
			if err := a.mgr.GetClient().List(ctx, &all, client.InNamespace(w.Namespace)); err != nil {
				t.Error(err)
			}
			listed <- len(all.Items)
		}
		return nil
	})
	if err := sharded.ControllerManagedBy(a.mgr).Named("other").Watches(&corev1.Namespace{}, list).Complete(&parentReconciler{}); err != nil {
		t.Fatal(err)
	}
	if n := <-listed; n != 20 {
		t.Errorf("listed %d objects, want 20", n)
	}
}

func TestTransformsApplyToLiveListsAndDeletions(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	w.cache.DefaultTransform = func(obj any) (any, error) {
		obj.(metav1.Object).SetManagedFields(nil)
		return obj, nil
	}
	w.users(1, 1)
	a := w.join("a", nil)
	w.shared(a)
	informer, err := a.mgr.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{})
	if err != nil {
		t.Fatal(err)
	}
	deleted := make(chan any, 1)
	if _, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{DeleteFunc: func(obj any) { deleted <- obj }}); err != nil {
		t.Fatal(err)
	}
	var list corev1.ConfigMapList
	if err := a.mgr.GetClient().List(t.Context(), &list, client.InNamespace(w.Namespace)); err != nil {
		t.Fatal(err)
	}
	if err := w.Client.Delete(t.Context(), &list.Items[0]); err != nil {
		t.Fatal(err)
	}
	for name, obj := range map[string]any{"listed": &list.Items[0], "deleted": <-deleted} {
		if obj.(metav1.Object).GetManagedFields() != nil {
			t.Errorf("the %s object was not transformed", name)
		}
	}
}

func TestAnObjectWithANewLabelStaysWhenItsOldVirtualNodeMoves(t *testing.T) {
	f := follow(t)
	f.write(parents, "p0", 0, false)
	f.grant(sharding.Span(0, 2), nil)
	f.settled()
	if err := f.Client.Update(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: f.Namespace, Name: "p0", Labels: labelsOf(1)}}); err != nil {
		t.Fatal(err)
	}
	f.settled()
	f.drain(sharding.SetOf(0))
	f.settled()
}

// Outside of a reconcile, DeleteAllOf is refused if it could delete objects of other members. The API server ignores the labels of its argument.
func TestDeleteAllOfNeedsAReconcile(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	like := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Labels: labelsOf(1)}}
	if err := a.mgr.GetClient().DeleteAllOf(t.Context(), like, client.InNamespace(w.Namespace)); !errors.Is(err, sharded.ErrNotOwned) {
		t.Errorf("%v, want ErrNotOwned", err)
	}
}
