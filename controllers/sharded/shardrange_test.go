package sharded_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
)

func byNamespace(s *lbv1alpha1.WatchGroupSpec) {
	s.Selector = lbv1alpha1.SelectorShardRange
	s.ShardKey = lbv1alpha1.ShardKeyNamespace
}

func byUID(s *lbv1alpha1.WatchGroupSpec) {
	byNamespace(s)
	s.ShardKey = lbv1alpha1.ShardKeyUID
	s.Resources = s.Resources[:1]
}

// spread adds namespaces for parents, in many Virtual Nodes.
func (w *world) spread(n int) *world {
	w.T.Helper()
	w.spaces = nil
	for range n {
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "parents-"}}
		if err := w.Client.Create(w.T.Context(), ns); err != nil {
			w.T.Fatal(err)
		}
		w.spaces = append(w.spaces, ns.Name)
	}
	return w
}

// buildNoter adds a controller of parents without children. It writes the observed generation to each.
func buildNoter(p *participant) error {
	r := &parentReconciler{p.mgr.GetClient(), p}
	return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).WithOptions(controller.Options{MaxConcurrentReconciles: 4}).
		Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			var parent corev1.ConfigMap
			if err := r.Get(ctx, req.NamespacedName, &parent); err != nil {
				return reconcile.Result{}, client.IgnoreNotFound(err)
			}
			return reconcile.Result{}, r.note(ctx, &parent)
		}))
}

// unfiltered waits until the slices of all members report whether the API server sends objects that were not
// selected.
func (w *world) unfiltered(want bool, members ...*participant) {
	w.T.Helper()
	eventually(w.T, fmt.Sprintf("unfiltered: %t", want), func() error {
		for _, p := range members {
			if got := w.Slice(p.name).Status.Unfiltered; want != (len(got) == len(w.Spec.Resources)) || (!want && len(got) > 0) {
				return fmt.Errorf("%s reports %v", p.name, got)
			}
		}
		return nil
	})
}

// selected checks that members have selected by range, consistently, and never by label.
func (w *world) selected(members ...*participant) {
	w.T.Helper()
	for _, p := range members {
		lists := 0
		for _, q := range p.gate.Queries() {
			if q.Get("labelSelector") != "" || !strings.HasPrefix(q.Get("shardSelector"), "shardRange(object.metadata.") {
				w.T.Errorf("%s selects by %v", p.name, q)
			}
			if q.Get("watch") == "" {
				lists++
				if q.Get("resourceVersion") != "" {
					w.T.Errorf("%s lists at resourceVersion %q", p.name, q.Get("resourceVersion"))
				}
			}
		}
		if lists == 0 {
			w.T.Errorf("%s has not listed", p.name)
		}
	}
}

// The same as with labels; and with shardKey Namespace during restarts of the API server that disable and enable its
// filter.
func TestShardRangeMembersComeAndGo(t *testing.T) {
	server := members.Own(t, "ShardedListAndWatch=true")
	for name, tc := range map[string]struct {
		change func(*lbv1alpha1.WatchGroupSpec)
		spaces int
		turned bool
		build  func(*participant) error
	}{
		"Namespace": {byNamespace, 40, true, buildParents},
		"UID":       {byUID, 1, false, buildNoter},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldOn(t, server, func(s *lbv1alpha1.WatchGroupSpec) {
				members.LeasesFor(4 * time.Second)(s)
				tc.change(s)
			}).spread(tc.spaces)
			w.build = tc.build
			const n = 80
			w.users(n, 1)
			a := w.join("a", nil)
			w.shared(a)
			w.reconciled(n, 1)
			w.unfiltered(false, a)

			stop := w.writing(n, 2)
			b := w.join("b", nil)
			crashing := w.join("c", func(o *sharded.Options) { o.LeaveTimeout = -1 })
			w.shared(a, b, crashing)
			w.selected(a, b, crashing)
			crashing.stop()
			w.shared(a, b)

			turn := func(on bool) {
				if tc.turned {
					if err := server.RestartAPIServer(t.Context(), fmt.Sprint("--feature-gates=ShardedListAndWatch=", on)); err != nil {
						t.Fatal(err)
					}
				}
			}
			turn(false)
			w.shared(a, b)
			w.unfiltered(tc.turned, a, b)
			d := w.join("d", nil)
			w.shared(a, b, d)
			b.stop() // leaves
			w.shared(a, d)
			w.unfiltered(tc.turned, a, d)
			turn(true)
			w.shared(a, d)
			w.unfiltered(false, a, d)
			stop()
			w.shared(a, d)
			w.finish(n)
		})
	}
}

// An API server without support for shard selectors sends all objects. Members drop those of others, and report it.
func TestShardRangeOnAServerThatDoesNotFilter(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), byNamespace).spread(20)
	const n = 40
	w.users(n, 1)
	other := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "other"}}
	if err := w.Client.Create(t.Context(), other); err != nil {
		t.Fatal(err)
	}
	a := w.join("a", nil)
	w.shared(a)
	w.unfiltered(true, a) // one member selects everything, so only the probe can detect it
	b := w.join("b", nil)
	w.shared(a, b)
	w.unfiltered(true, a, b)
	w.users(n, 2)
	w.reconciled(n, 2)
	w.shared(a, b)
	w.check()
}

// After a restart of the API server, the probe may be too early, and the watch that follows it just late enough.
func TestAFailedProbeIsRepeatedDuringTheWatch(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), byNamespace)
	w.users(1, 1)
	// A probe shows nothing for a resource without objects.
	if err := w.Client.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "other"}}); err != nil {
		t.Fatal(err)
	}
	a := w.join("a", nil)
	w.shared(a)
	w.unfiltered(true, a)
	isProbe := func(r *http.Request) bool { return r.URL.Query().Get("limit") == "1" }
	a.gate.Fail(func(r *http.Request) *http.Response { // like a server that filters
		if !isProbe(r) {
			return nil
		}
		answer := members.Status(r, http.StatusOK, "")
		answer.Body = io.NopCloser(strings.NewReader("{}"))
		return answer
	})
	endWatchesUntil := func(what string, done func() bool) {
		eventually(t, what, func() error {
			if done() {
				return nil
			}
			a.gate.EndWatches()
			return errors.New("not yet")
		})
	}
	endWatchesUntil("the server seems to filter", func() bool { return len(w.Slice("a").Status.Unfiltered) == 0 })

	var mu sync.Mutex
	refused := map[string]bool{}
	started := map[string]bool{} // by path
	a.gate.Fail(func(r *http.Request) *http.Response {
		mu.Lock()
		defer mu.Unlock()
		path := r.URL.Path
		if r.URL.Query().Get("watch") != "" {
			started[path] = refused[path]
		}
		if !isProbe(r) || started[path] {
			return nil
		}
		refused[path] = true
		return members.Status(r, http.StatusServiceUnavailable, string(metav1.StatusReasonServiceUnavailable))
	})
	endWatchesUntil("each resource has had a failed probe", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(refused) == len(w.Spec.Resources)
	})
	w.unfiltered(true, a)
}

// The selector that a list reports is compared with the requested one. Otherwise objects could be missing.
func TestAListWithAnotherSelectorIsRefused(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), byNamespace)
	w.build = buildNothing
	w.users(3, 1)
	var mu sync.Mutex
	refused := 0
	a := w.join("a", nil)
	w.shared(a)
	a.gate.Fail(func(r *http.Request) *http.Response {
		mu.Lock()
		defer mu.Unlock()
		refused++
		if refused > 4 {
			return nil
		}
		if r.URL.Query().Get("watch") != "" {
			return members.Status(r, http.StatusGone, string(metav1.StatusReasonExpired))
		}
		list := corev1.ConfigMapList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMapList"},
			ListMeta: metav1.ListMeta{ResourceVersion: "1000000", ShardInfo: &metav1.ShardInfo{Selector: "another"}}}
		text, err := json.Marshal(list)
		if err != nil {
			t.Error(err)
		}
		answer := members.Status(r, http.StatusOK, "")
		answer.Body = io.NopCloser(bytes.NewReader(text))
		return answer
	})
	a.gate.EndWatches()
	eventually(t, "faults are over", func() error {
		mu.Lock()
		defer mu.Unlock()
		if refused <= 4 {
			return fmt.Errorf("%d requests", refused)
		}
		return nil
	})
	w.shared(a)
}

// With shardKey UID, an object that is deleted and created again is in another Virtual Node. The owner of the first
// object does not see the second.
func TestAReconcileDoesNotSeeANewObjectWithTheSameName(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), byUID)
	object := func() *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "p"}}
	}
	began := make(chan types.UID)
	replaced := make(chan struct{})
	result := make(chan error, 1)
	var once sync.Once
	seen := make(chan types.UID, 100)
	w.build = reconciling(func(ctx context.Context, p *participant, req reconcile.Request) (err error) {
		if req.Name != "p" {
			return nil
		}
		first := object()
		if err := p.mgr.GetClient().Get(ctx, req.NamespacedName, first); err != nil {
			return client.IgnoreNotFound(err)
		}
		seen <- first.UID
		once.Do(func() {
			began <- first.UID
			<-replaced
			err = p.mgr.GetClient().Get(ctx, req.NamespacedName, object())
			result <- err
		})
		return err
	})
	a := w.join("a", nil)
	w.shared(a)
	if err := w.Client.Create(t.Context(), object()); err != nil {
		t.Fatal(err)
	}
	first := <-began
	second := object()
	for second.UID == "" || w.vnOf(second) == w.vnOf(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{UID: first}}) {
		second = object()
		if err := errors.Join(w.Client.Delete(t.Context(), object()), w.Client.Create(t.Context(), second)); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the second is cached", func() error { return a.caches(parents, w.Slice("a").Owned) })
	close(replaced)
	if err := <-result; !errors.Is(err, sharded.ErrNotOwned) {
		t.Errorf("a reconcile of the first object reads the second: %v, want ErrNotOwned", err)
	}
	for uid := range seen { // and the second is reconciled by itself
		if uid == second.UID {
			return
		}
	}
}

// A write for a deleted object does not change a new one with the same name.
func TestWritesDoNotReachAnotherObject(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), byUID)
	w.build = buildNoter
	c := w.Client
	a := w.join("a", nil)
	w.shared(a)
	make1 := func() *corev1.ConfigMap {
		o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "p"}}
		if err := c.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		return o
	}
	first := make1()
	if err := c.Delete(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	second := make1()
	changed := first.DeepCopy()
	changed.Data = map[string]string{"by": "the old owner"}
	raw := func(t types.PatchType, text string) client.Patch { return client.RawPatch(t, []byte(text)) }
	member := a.mgr.GetClient()
	for name, write := range map[string]func(*corev1.ConfigMap) error{
		"update":      func(o *corev1.ConfigMap) error { o.ResourceVersion = ""; return member.Update(t.Context(), o) },
		"merge patch": func(o *corev1.ConfigMap) error { return member.Patch(t.Context(), o, client.MergeFrom(first)) },
		"other merge": func(o *corev1.ConfigMap) error {
			return member.Patch(t.Context(), o, raw(types.MergePatchType, `{"metadata":null}`))
		},
		"strategic": func(o *corev1.ConfigMap) error { return member.Patch(t.Context(), o, client.StrategicMergeFrom(first)) },
		"JSON patch": func(o *corev1.ConfigMap) error {
			return member.Patch(t.Context(), o, raw(types.JSONPatchType, `[{"op":"add","path":"/data","value":{"a":"b"}}]`))
		},
		"delete":       func(o *corev1.ConfigMap) error { return member.Delete(t.Context(), o) },
		"delete as of": func(o *corev1.ConfigMap) error { return member.Delete(t.Context(), o, client.Preconditions{}) },
	} {
		err := write(changed.DeepCopy())
		if !apierrors.IsConflict(err) && !apierrors.IsInvalid(err) {
			t.Errorf("%s of the first object, where the second is: %v, want it refused", name, err)
		}
	}
	var now corev1.ConfigMap
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(second), &now); err != nil {
		t.Fatal(err)
	}
	if now.UID != second.UID || len(now.Data) != 0 {
		t.Errorf("the second object has been changed: %v", now.Data)
	}
	// Writes of the second succeed.
	patched := second.DeepCopy()
	patched.Data = map[string]string{"by": "its owner"}
	if err := member.Patch(t.Context(), patched, client.MergeFrom(second)); err != nil {
		t.Error(err)
	}
	if err := member.Delete(t.Context(), second); err != nil {
		t.Error(err)
	}
}

// If the namespace determines the Virtual Node, writes outside of a reconcile are possible.
func TestNamespacesAreEnoughForWrites(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), byNamespace).spread(12)
	w.build = buildNothing
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	for _, space := range w.spaces {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: space, Name: "x"}}
		for _, p := range []*participant{a, b} {
			owns := w.Slice(p.name).Owned.Has(w.vnOf(secret))
			c := p.mgr.GetClient()
			for verb, err := range map[string]error{
				"create":        c.Create(t.Context(), secret.DeepCopy()),
				"delete all of": c.DeleteAllOf(t.Context(), &corev1.Secret{}, client.InNamespace(space)),
			} {
				if owns != (err == nil) || (!owns && !errors.Is(err, sharded.ErrNotOwned)) {
					t.Errorf("%s, owner %t, %s: %v", p.name, owns, verb, err)
				}
			}
		}
	}
}

func TestWrongCombinationsAreRefused(t *testing.T) {
	open := func(change func(*lbv1alpha1.WatchGroupSpec)) error {
		w := newWorldOn(t, members.Shared(t), change)
		g := sharded.New(sharded.Options{WatchGroup: members.Name, Namespace: w.Namespace, Member: "a"})
		_, err := g.NewCache(rest.CopyConfig(w.Server.Config), cache.Options{Scheme: members.Scheme()})
		return err
	}
	err := open(func(s *lbv1alpha1.WatchGroupSpec) {
		byNamespace(s)
		s.Resources = slices.Clone(s.Resources)
		s.Resources[1].Resource = "nodes"
	})
	if want := `spec.resources[1]: "nodes" is cluster-scoped`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v: does not have %q", err, want)
	}
}

// With shardKey UID, a parent and its child can belong to different members. The parent's member needs the child's events.
func TestOwnsWorksWithShardKeyUID(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) {
		byUID(s)
		s.Resources = []lbv1alpha1.Resource{{Resource: "configmaps"}}
	})
	var calls journal
	w.build = func(p *participant) error {
		ignoresOwnEvents := builder.WithPredicates(predicate.NewPredicateFuncs(func(client.Object) bool { return false }))
		return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}, ignoresOwnEvents).Owns(&corev1.ConfigMap{}).Complete(reconcile.Func(
			func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
				calls.add(req.Name + ".")
				return reconcile.Result{}, nil
			}))
	}
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	for i := range 10 {
		parent := w.create(&corev1.ConfigMap{}, fmt.Sprint("parent-", i), 0, nil)
		w.shared(a, b)
		w.create(&corev1.ConfigMap{}, fmt.Sprint("child-", i), 0, parent)
		calls.await(t, parent.GetName()+".")
	}
}
