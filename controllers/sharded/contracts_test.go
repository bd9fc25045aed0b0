package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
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
	w.join("a", func(o *sharded.Options) { o.Resync = sharded.Resync{Period: 4 * time.Second, Slice: time.Second} })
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

// Such a controller would run on the leader, and get only the events of the leader's objects.
func TestAControllerThatIsNotShardedCannotWatchTheGroup(t *testing.T) {
	w := newWorld(t)
	w.completeReads = false
	w.build = func(p *participant) error {
		pods := func() *sharded.Builder { return sharded.ControllerManagedBy(p.mgr).For(&corev1.Pod{}) }
		r := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })
		enqueue := &ctrlhandler.EnqueueRequestForObject{}
		for name, b := range map[string]*sharded.Builder{
			"Owns":            pods().Owns(&corev1.Secret{}),
			"WatchesMetadata": pods().WatchesMetadata(&corev1.Secret{}, enqueue),
			"ByKey":           pods().Owns(&corev1.Secret{}).ByKey(sharded.Keys{}),
			"without For":     sharded.ControllerManagedBy(p.mgr).Named("other").Watches(&corev1.Secret{}, enqueue),
		} {
			if err := b.Complete(r); err == nil || !strings.Contains(err.Error(), "watches secrets") {
				t.Errorf("%s: %v, want an error that names secrets", name, err)
			}
		}
		return pods().Owns(&corev1.Service{}).Complete(r)
	}
	w.shared(w.join("a", nil))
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

// DeleteAllOf is refused if it could delete objects of other members. The API server ignores the labels of its argument.
func TestDeleteAllOfNeedsAVirtualNode(t *testing.T) {
	w := newWorld(t)
	deleteAll := func(ctx context.Context, p *participant, labels map[string]string) error {
		return p.mgr.GetClient().DeleteAllOf(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Labels: labels}}, client.InNamespace(w.Namespace))
	}
	byKey := make(chan error, 1)
	var once sync.Once
	w.build = func(p *participant) error {
		return sharded.ControllerManagedBy(p.mgr).For(&corev1.ServiceAccount{}).ByKey(sharded.Keys{
			Of: reconcile.Request.String,
			List: func(context.Context) ([]reconcile.Request, error) {
				return []reconcile.Request{{NamespacedName: client.ObjectKey{Name: "key"}}}, nil
			},
		}).Complete(reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			once.Do(func() { byKey <- deleteAll(ctx, p, nil) })
			return reconcile.Result{}, nil
		}))
	}
	a := w.join("a", nil)
	w.shared(a)
	for where, err := range map[string]error{
		"in a reconcile by key":  <-byKey,
		"outside of a reconcile": deleteAll(t.Context(), a, map[string]string{sharding.LabelVirtualNode: sharding.VirtualNode(1).LabelValue()}),
	} {
		if !errors.Is(err, sharded.ErrNotOwned) {
			t.Errorf("%s: %v, want ErrNotOwned", where, err)
		}
	}
}
