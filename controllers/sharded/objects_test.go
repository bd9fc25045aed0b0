package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
)

func TestMembersComeAndGo(t *testing.T) {
	w := newWorld(t)
	const n = 80
	w.users(n, 1)
	a := w.join("a", nil)
	w.shared(a)
	w.reconciled(n, 1)

	stop := w.writing(n, 2)
	b := w.join("b", nil)
	c := w.join("c", nil)
	w.shared(a, b, c)
	b.stop() // leaves
	w.shared(a, c)
	if got := w.Holder("b"); got != "" {
		t.Errorf("the Lease of a member that has left is held by %q", got)
	}
	d := w.join("d", func(o *sharded.Options) { o.LeaveTimeout = -1 })
	w.shared(a, c, d)
	d.stop() // as in a crash
	if got := w.Holder("d"); got == "" {
		t.Error("the Lease of a member that has crashed is free")
	}
	w.Expire("d")
	w.shared(a, c)
	stop()
	w.finish(n)
}

// With LeaveOn, controllers continue until other members have taken over their objects.
func TestControllersStopAfterTheMemberHasLeft(t *testing.T) {
	w := newWorld(t)
	owned := make(chan sharding.Set, 2)
	w.build = func(p *participant) error {
		return p.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			<-ctx.Done()
			owned <- w.Slice(p.name).Owned
			return nil
		}))
	}
	a := w.join("a", func(o *sharded.Options) { o.LeaveTimeout = 0 }) // the default
	b := w.join("b", nil)
	w.shared(a, b)
	a.stop()
	if vns := <-owned; !vns.Empty() {
		t.Errorf("the controllers of a stopped while it owned %s", vns)
	}
}

// A member that cannot reach the API server is replaced, and its reconciles end. It rejoins by itself.
func TestADisconnectedMemberIsReplaced(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), members.LeasesFor(4*time.Second))
	const n = 40
	w.users(n, 1)
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	w.reconciled(n, 1)
	w.must(b.group.Ready(nil))
	stop := w.writing(n, 2)
	b.gate.Close()
	eventually(t, "b is fenced", func() error {
		if err := b.group.Serves(); !errors.Is(err, sharded.ErrFenced) {
			return fmt.Errorf("ready: %w", err)
		}
		return nil
	})
	if err := b.group.Ready(nil); err != nil {
		t.Errorf("a member that was ready is not ready without its Lease, so its webhooks get no requests: %v", err)
	}
	w.shared(a)
	b.gate.Open()
	w.shared(a, b)
	stop()
	w.finish(n)
}

// Without a WatchGroup, or with a nil Group, the manager is an ordinary one.
func TestWithoutAGroupNothingIsSharded(t *testing.T) {
	w := newWorld(t)
	w.users(3, 1)
	for name, g := range map[string]*sharded.Group{"no WatchGroup": sharded.New(sharded.Options{}), "nil": nil} {
		t.Run(name, func(t *testing.T) {
			mgr, err := ctrl.NewManager(rest.CopyConfig(w.Server.Config), ctrl.Options{Scheme: members.Scheme(), NewCache: g.NewCache, NewClient: g.NewClient,
				Metrics: metricsserver.Options{BindAddress: "0"}})
			if err != nil {
				t.Fatal(err)
			}
			seen := make(chan string, 100)
			err = sharded.ControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Named(strings.ReplaceAll(name, " ", "-")).Complete(reconcile.Func(
				func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
					if req.Namespace == w.Namespace {
						seen <- req.Name
					}
					return reconcile.Result{}, nil
				}))
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() {
				if err := mgr.Start(g.LeaveOn(ctx)); err != nil {
					t.Error(err)
				}
			})
			for range 3 {
				<-seen
			}
			if err := g.Ready(nil); err != nil || !g.Owns("x") {
				t.Errorf("not ready or not the owner: %v", err)
			}
			cancel()
			running.Wait()
		})
	}
}

// JobSet, LeaderWorkerSet and Kueue build their controllers once their certificates exist, after
// the manager has started.
func TestControllersAreBuiltAtAnyTime(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	w.users(20, 1)
	a := w.join("a", nil)
	w.shared(a)
	b := w.join("b", nil)
	w.shared(a, b)
	w.must(buildParents(b))
	eventually(t, "b reconciles", func() error {
		if !slices.ContainsFunc(w.Tape.All(), func(r history.Record) bool { return r.Kind == history.Finished }) {
			return errors.New("no record")
		}
		return nil
	})
	w.must(buildParents(a))
	w.reconciled(20, 1)
	w.check()
}

func TestListsAreConsistentAndWatchesContinueFromThem(t *testing.T) {
	w := newWorld(t)
	w.users(5, 1)
	a := w.join("a", nil)
	w.shared(a)
	w.reconciled(5, 1)
	lists := 0
	watches := 0
	for _, q := range a.gate.Queries() {
		version := q.Get("resourceVersion")
		if q.Get("watch") == "" {
			lists++
			if version != "" || q.Get("resourceVersionMatch") != "" {
				t.Errorf("list at resourceVersion %q: it may miss what the previous owner wrote last", version)
			}
			continue
		}
		watches++
		if version == "" || version == "0" || q.Get("allowWatchBookmarks") != "true" {
			t.Errorf("watch from resourceVersion %q, bookmarks %q", version, q.Get("allowWatchBookmarks"))
		}
	}
	if lists < 2 || watches < 2 {
		t.Errorf("%d lists and %d watches, want one of each kind at least", lists, watches)
	}
}

// A write must not succeed after another member has become the owner, even if admission is slow. So the API server
// gets the timeout, too.
func TestWritesCarryTheirTimeout(t *testing.T) {
	w := newWorld(t)
	w.users(3, 1)
	a := w.join("a", nil)
	w.reconciled(3, 1)
	writes := a.gate.Writes()
	if len(writes) == 0 {
		t.Fatal("no write of a controller went through")
	}
	for _, q := range writes {
		if got := q.Get("timeout"); got != w.Policy.RequestTimeout.String() {
			t.Errorf("a write was sent with timeout %q, want %s", got, w.Policy.RequestTimeout)
		}
	}
}

// The owner reconciles a deleted parent, even if only its child exists when the owner starts.
func TestDeletedParentsAreReconciled(t *testing.T) {
	w := newWorld(t)
	w.users(10, 1)
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	w.reconciled(10, 1)
	gone := func(name string) {
		t.Helper()
		eventually(t, "child deleted", func() error {
			if err := w.Client.Get(t.Context(), client.ObjectKey{Namespace: w.Namespace, Name: name}, &corev1.Secret{}); !apierrors.IsNotFound(err) {
				return fmt.Errorf("get: %w", err)
			}
			return nil
		})
	}
	parent := func(name string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: name}}
	}
	if err := w.Client.Delete(t.Context(), parent("p9")); err != nil {
		t.Fatal(err)
	}
	gone("p9")
	a.stop()
	b.stop()
	if err := w.Client.Delete(t.Context(), parent("p8")); err != nil {
		t.Fatal(err)
	}
	w.join("c", nil)
	gone("p8")
}

// An object that is deleted while it is reconciled is reconciled once more.
func TestADeletionDuringAReconcileIsReconciled(t *testing.T) {
	w := newWorld(t)
	deleted := make(chan struct{})
	calls := make(chan string, 100)
	w.build = reconciling(func(ctx context.Context, p *participant, req reconcile.Request) error {
		err := p.mgr.GetClient().Get(ctx, req.NamespacedName, &corev1.ConfigMap{})
		calls <- fmt.Sprintf("%s found=%t", req.Name, err == nil)
		if req.Name == "p0" {
			<-deleted
		}
		return client.IgnoreNotFound(err)
	})
	a := w.join("a", nil)
	w.shared(a)
	wait := func(want string) (before []string) {
		for call := range calls {
			if call == want {
				break
			}
			before = append(before, call)
		}
		return before
	}
	w.users(1, 1)
	wait("p0 found=true")
	if err := w.Client.Delete(t.Context(), &corev1.ConfigMap{ObjectMeta: w.metaOf("p0")}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the deletion is seen", func() error { return a.caches(parents, w.Slice("a").Owned) })
	close(deleted)
	var seen []string
	for _, name := range []string{"p1", "p2"} { // p0 is queued again before p1 is reconciled, and p2 after it
		if err := w.user(name, 1); err != nil {
			t.Fatal(err)
		}
		seen = append(seen, wait(name+" found=true")...)
	}
	if !slices.Contains(seen, "p0 found=false") {
		t.Errorf("calls %q, want one for the deletion of p0", seen)
	}
}

func TestAChildWithoutALabelIsFound(t *testing.T) {
	w := newWorld(t)
	if err := w.user("p0", 2); err != nil {
		t.Fatal(err)
	}
	// It was created while the webhook was down.
	child := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "p0"}, Data: map[string][]byte{wanted: []byte("1")}}
	if err := w.Client.Create(t.Context(), child); err != nil {
		t.Fatal(err)
	}
	w.join("a", nil)
	w.reconciled(1, 2)
	if err := w.Client.Get(t.Context(), client.ObjectKeyFromObject(child), child); err != nil {
		t.Fatal(err)
	}
	if len(child.OwnerReferences) != 0 {
		t.Error("the child was created again, want it found and updated")
	}
	// No watch reports its deletion.
	if err := w.Client.Delete(t.Context(), child); err != nil {
		t.Fatal(err)
	}
	w.reconciled(1, 2)
}

// Outside of a reconcile, as in a webhook, reads return all objects.
func TestReadsOutsideOfAReconcileAreComplete(t *testing.T) {
	w := newWorld(t)
	w.build = func(p *participant) error {
		// Without the index the list would fail, as the API server does not support this field.
		return p.mgr.GetFieldIndexer().IndexField(context.Background(), &corev1.ConfigMap{}, "wanted", func(o client.Object) []string {
			return []string{o.(*corev1.ConfigMap).Data[wanted]}
		})
	}
	w.users(20, 1)
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	for i := range 20 {
		key := client.ObjectKey{Namespace: w.Namespace, Name: fmt.Sprintf("p%d", i)}
		for _, p := range []*participant{a, b} {
			if err := p.mgr.GetClient().Get(t.Context(), key, &corev1.ConfigMap{}); err != nil {
				t.Errorf("%s reads %s: %v", p.name, key.Name, err)
			}
		}
	}
	notHidden, err := labels.Parse("!" + sharding.LabelVirtualNode)
	w.must(err)
	for _, p := range []*participant{a, b} {
		for name, opts := range map[string][]client.ListOption{
			"all": nil, "by field": {client.MatchingFields{"wanted": "1"}}, "by label": {client.MatchingLabelsSelector{Selector: notHidden}},
		} {
			var typed corev1.ConfigMapList
			var meta metav1.PartialObjectMetadataList
			meta.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
			opts = append(opts, client.InNamespace(w.Namespace))
			if err := errors.Join(p.mgr.GetClient().List(t.Context(), &typed, opts...), p.mgr.GetClient().List(t.Context(), &meta, opts...)); err != nil {
				t.Fatal(err)
			}
			if typed.Continue == "" {
				t.Error("a caller that pages would take the list for a complete one")
			}
			if len(typed.Items) != 20 || len(meta.Items) != 20 {
				t.Errorf("%s lists %s: %d objects and the metadata of %d, want all 20", p.name, name, len(typed.Items), len(meta.Items))
			}
		}
		if err := p.mgr.GetClient().Get(t.Context(), client.ObjectKey{Name: w.Namespace}, &corev1.Namespace{}); err != nil {
			t.Errorf("a kind outside of the group: %v", err)
		}
	}
}

// As in the stock cache, handlers and index functions get objects of the requested type. A registration has synced
// when its handler was called for all existing objects.
func TestInformersHaveTheRequestedType(t *testing.T) {
	kind := corev1.SchemeGroupVersion.WithKind("ConfigMap")
	content := &unstructured.Unstructured{}
	metadata := &metav1.PartialObjectMetadata{}
	content.SetGroupVersionKind(kind)
	metadata.SetGroupVersionKind(kind)
	w := newWorld(t)
	w.build = buildNothing
	w.cache.DefaultNamespaces = map[string]cache.Config{w.Namespace: {}} // a complete informer would have the API server's own ConfigMaps
	w.users(3, 1)
	a := w.join("a", nil)
	w.shared(a)
	for _, like := range []client.Object{&corev1.ConfigMap{}, content, metadata} {
		name := fmt.Sprintf("%T", like)
		check := func(obj any) {
			if got := fmt.Sprintf("%T", obj); got != name {
				t.Errorf("called with %s, want %s", got, name)
			}
		}
		if err := a.mgr.GetFieldIndexer().IndexField(t.Context(), like, name, func(o client.Object) []string { check(o); return nil }); err != nil {
			t.Fatal(err)
		}
		informer, err := a.mgr.GetCache().GetInformer(t.Context(), like)
		if err != nil {
			t.Fatal(err)
		}
		calls := make(chan any)
		proceed := make(chan struct{})
		registration, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) { calls <- obj; <-proceed }})
		if err != nil {
			t.Fatal(err)
		}
		for range 3 {
			check(<-calls)
			if registration.HasSynced() {
				t.Errorf("%s: synced during an initial call", name)
			}
			proceed <- struct{}{}
		}
		<-registration.HasSyncedChecker().Done()
		if err := errors.Join(informer.RemoveEventHandler(registration), informer.RemoveEventHandler(registration)); err != nil {
			t.Error(err)
		}
	}
}

// reconciling adds a controller of parents that calls f.
func reconciling(f func(context.Context, *participant, reconcile.Request) error) func(*participant) error {
	return func(p *participant) error {
		return p.control(controller.Options{}, reconcile.Func(
			func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				return reconcile.Result{}, f(ctx, p, req)
			}))
	}
}

// In a reconcile, a list waits until the caches of new Virtual Nodes
// are complete. Reads of other objects do not wait.
func TestReadsWaitForIncompleteCachesOnly(t *testing.T) {
	w := newWorld(t)
	proceed := make(chan struct{})
	held := make(chan struct{})
	results := make(chan error, 1)
	var once sync.Once
	w.build = reconciling(func(ctx context.Context, p *participant, req reconcile.Request) error {
		if req.Name != "p0" {
			return nil
		}
		select {
		case <-proceed:
		default:
			return errors.New("too early")
		}
		once.Do(func() {
			results <- func() error {
				c := p.mgr.GetClient()
				if err := c.Get(ctx, req.NamespacedName, &corev1.ConfigMap{}); err != nil {
					return fmt.Errorf("read of what is kept: %w", err)
				}
				short, cancel := context.WithCancel(ctx)
				cancel()
				if err := c.List(short, &corev1.ConfigMapList{}); !errors.Is(err, sharded.ErrBlocked) {
					return fmt.Errorf("list while Virtual Nodes come: %w", err)
				}
				close(held)
				var list corev1.ConfigMapList
				if err := c.List(ctx, &list, client.InNamespace(w.Namespace)); err != nil || len(list.Items) != 40 {
					return fmt.Errorf("list: %d objects of 40, %w", len(list.Items), err)
				}
				return nil
			}()
		})
		return nil
	})
	w.users(40, 1)
	a := w.join("a", nil)
	w.shared(a)
	w.Stop()
	kept := sharding.SetOf(w.vnOf(&corev1.ConfigMap{ObjectMeta: w.metaOf("p0")}))
	w.Write("a", func(s *sharding.Slice) {
		s.Owned = kept
		s.Grants = nil
	})
	eventually(t, "the rest is forgotten", func() error { return a.caches(parents, kept) })
	all := sharding.Span(0, members.VirtualNodes)
	a.gate.Fail(func(r *http.Request) *http.Response {
		if r.URL.Query().Get("watch") == "" {
			<-held // the response is sent later
		}
		return nil
	})
	w.Write("a", func(s *sharding.Slice) {
		s.Owned = all
		s.Grants = []sharding.Grant{{Epoch: s.Epoch, VNs: all.Minus(kept)}}
	})
	eventually(t, "reads of the rest wait", func() error {
		if s := w.Slice("a"); s.Status.Epoch != s.Epoch {
			return fmt.Errorf("status %+v", s.Status)
		}
		return nil
	})
	close(proceed)
	_ = w.user("p0", 2)
	if err := <-results; err != nil {
		t.Error(err)
	}
}

// A child that was labelled before it had an owner is in another Virtual Node than its parent. Its owner gets the
// events of the child, but does not reconcile the parent, which another member owns.
func TestAChildInAnotherVirtualNodeDoesNotEnqueueItsParent(t *testing.T) {
	w := newWorld(t)
	reconciled := make(chan string, 100)
	w.build = func(p *participant) error {
		return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).Owns(&corev1.Secret{}).Complete(reconcile.Func(
			func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
				if req.Namespace == w.Namespace && p.name == "b" {
					reconciled <- req.Name
				}
				return reconcile.Result{}, nil
			}))
	}
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	w.create(&corev1.Secret{}, "first", w.firstOf("b"), w.create(&corev1.ConfigMap{}, "of-a", w.firstOf("a"), nil))
	// A parent that does not exist has no other owner.
	missing := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "missing", UID: "1"}}
	w.create(&corev1.Secret{}, "second", w.firstOf("b"), missing)
	if name := <-reconciled; name != "missing" {
		t.Errorf("b has reconciled %s", name)
	}
}

// After the member has lost the object or its Lease, lists in a running reconcile fail. They do not return an
// incomplete result.
func TestListsFailOnceTheObjectIsLost(t *testing.T) {
	for name, tc := range map[string]struct {
		lose func(*world)
		want error
	}{
		"the object": {func(w *world) {
			w.Write("a", func(s *sharding.Slice) {
				s.Owned = nil
				s.Grants = nil
			})
		}, sharded.ErrNotOwned},
		"everything": {func(w *world) {
			slice := &lbv1alpha1.VirtualNodeSlice{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: lbv1alpha1.MemberName(members.Name, "a")}}
			if err := w.Client.Delete(t.Context(), slice); err != nil {
				t.Fatal(err)
			}
		}, sharded.ErrFenced},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			began := make(chan struct{})
			lost := make(chan struct{})
			result := make(chan error, 1)
			w.build = reconciling(func(ctx context.Context, p *participant, req reconcile.Request) error {
				if req.Name == "p0" {
					close(began)
					<-lost
					result <- p.mgr.GetClient().List(ctx, &corev1.ConfigMapList{})
				}
				return nil
			})
			w.users(1, 1)
			a := w.join("a", nil)
			<-began
			w.Stop()
			tc.lose(w)
			eventually(t, "caches are empty", func() error { return a.caches(parents, nil) })
			close(lost)
			if err := <-result; !errors.Is(err, tc.want) {
				t.Errorf("list: %v, want %v", err, tc.want)
			}
		})
	}
}

func TestWritesOutsideOfAReconcile(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	c := a.mgr.GetClient()
	unlabelled := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "unlabelled"}}
	if err := c.Create(t.Context(), unlabelled); !errors.Is(err, sharded.ErrNotOwned) {
		t.Errorf("create without a reconcile and without a label: %v, want ErrNotOwned", err)
	}
	if err := c.Create(sharded.Unguarded(t.Context()), unlabelled); err != nil {
		t.Errorf("create by an unguarded context: %v", err)
	}
	labelled := &corev1.ConfigMap{ObjectMeta: w.metaOf("p0")}
	if err := c.Create(t.Context(), labelled); err != nil {
		t.Errorf("create in a Virtual Node that is owned: %v", err)
	}
	if err := c.Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "x"}}); err != nil {
		t.Errorf("create of a kind outside of the group: %v", err)
	}
	b := w.join("b", nil)
	w.shared(a, b)
	for _, p := range []*participant{a, b} {
		before := labelled.DeepCopy()
		labelled.Data = map[string]string{wanted: p.name}
		err := p.mgr.GetClient().Patch(t.Context(), labelled, client.MergeFrom(before))
		if owns := w.Slice(p.name).Owned.Has(w.vnOfName("p0")); owns != (err == nil) || (!owns && !errors.Is(err, sharded.ErrNotOwned)) {
			t.Errorf("%s, owner %t, patches: %v", p.name, owns, err)
		}
	}
}

// Concurrent reads of one cached object without a copy do not change it, also as unstructured content.
func TestReadsWithoutACopyDoNotChangeTheCache(t *testing.T) {
	w := newWorld(t)
	w.users(1, 1)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for range 500 {
				out := &unstructured.Unstructured{}
				out.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMap"))
				err := a.mgr.GetCache().Get(t.Context(), client.ObjectKey{Namespace: w.Namespace, Name: "p0"}, out, client.UnsafeDisableDeepCopy)
				if err != nil || out.GetKind() != "ConfigMap" || out.GetName() != "p0" {
					t.Errorf("%v, %v", out, err)
					return
				}
			}
		})
	}
	readers.Wait()
}

func TestOptionsAreChecked(t *testing.T) {
	g := sharded.New(sharded.Options{WatchGroup: "a.b", Namespace: "ns", Member: "m", MaxLiveReads: -2, Resync: sharded.Resync{Period: 90 * time.Second}})
	_, err := g.NewCache(&rest.Config{}, cache.Options{})
	for _, want := range []string{`WatchGroup: "a.b"`, "MaxLiveReads: -2", "Resync.period: 1m30s"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: does not have %q", err, want)
		}
	}
}
