package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/event"
	ctrlhandler "sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
)

// accepted waits until the coordinator has accepted the group.
func (w *world) accepted() {
	w.T.Helper()
	eventually(w.T, "the group is accepted", func() error {
		var group lbv1alpha1.WatchGroup
		err := w.Client.Get(w.T.Context(), client.ObjectKey{Namespace: w.Namespace, Name: members.Name}, &group)
		if err == nil && len(group.Status.Conditions) == 0 {
			return errors.New("it has no condition")
		}
		return err
	})
}

// must fails the test if a request has failed.
func (w *world) must(err error) {
	w.T.Helper()
	if err != nil {
		w.T.Fatal(err)
	}
}

func (w *world) named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: w.Namespace, Name: name}
}

// indexWanted adds the index "wanted" of parents.
func indexWanted(p *participant) error {
	return p.mgr.GetFieldIndexer().IndexField(context.Background(), &corev1.ConfigMap{}, "wanted", func(o client.Object) []string {
		return []string{o.(*corev1.ConfigMap).Data[wanted]}
	})
}

// names lists parents with a member's client, and returns their sorted names.
func (p *participant) names(ctx context.Context, opts ...client.ListOption) ([]string, error) {
	var list corev1.ConfigMapList
	err := p.mgr.GetClient().List(ctx, &list, append(opts, client.InNamespace(p.Namespace))...)
	var names []string
	for _, item := range list.Items {
		names = append(names, item.Name)
	}
	slices.Sort(names)
	return names, err
}

// A valve holds back the events of some watches.
type valve struct {
	selects func(*http.Request) bool
	closed  sync.RWMutex
}

// valveFor puts a valve into the watches of parents of all members that join later: into those for their own objects, or for all objects.
func (w *world) valveFor(ownObjects bool) *valve {
	return w.valveOn(func(r *http.Request) bool {
		q := r.URL.Query()
		return q.Has("watch") && strings.HasSuffix(r.URL.Path, "/configmaps") && q.Has("labelSelector") == ownObjects
	})
}

// valveOn puts a valve into the responses to some requests.
func (w *world) valveOn(selects func(*http.Request) bool) *valve {
	v := &valve{selects: selects}
	w.config = rest.CopyConfig(w.config)
	w.config.Wrap(func(next http.RoundTripper) http.RoundTripper { return valveTransport{next, v} })
	return v
}

// close holds events back until the returned function is called, or the test ends.
func (v *valve) close(t *testing.T) (open func()) {
	v.closed.Lock()
	open = sync.OnceFunc(v.closed.Unlock)
	t.Cleanup(open)
	return open
}

type valveTransport struct {
	next  http.RoundTripper
	valve *valve
}

func (v valveTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := v.next.RoundTrip(r)
	if err == nil && v.valve.selects(r) {
		response.Body = valveBody{response.Body, v.valve}
	}
	return response, err
}

type valveBody struct {
	io.ReadCloser
	valve *valve
}

func (b valveBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.valve.closed.RLock()
	defer b.valve.closed.RUnlock()
	return n, err
}

// Two parents share each database. A finalizer drops the database unless a list by an index finds another user.
func TestAFinalizerFindsTheUsersOfOtherMembers(t *testing.T) {
	w := newWorld(t)
	var dropped journal
	w.build = func(p *participant) error {
		return errors.Join(indexWanted(p), reconciling(func(ctx context.Context, p *participant, req reconcile.Request) error {
			var parent corev1.ConfigMap
			if err := p.mgr.GetClient().Get(ctx, req.NamespacedName, &parent); err != nil || parent.DeletionTimestamp == nil {
				return client.IgnoreNotFound(err)
			}
			users, err := p.names(ctx, client.MatchingFields{"wanted": parent.Data[wanted]})
			if err != nil {
				return err
			}
			if slices.Equal(users, []string{req.Name}) {
				dropped.add(parent.Data[wanted])
			}
			parent.Finalizers = nil
			return client.IgnoreNotFound(p.mgr.GetClient().Update(ctx, &parent))
		})(p))
	}
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	for database, otherUser := range map[string]sharding.VirtualNode{"same-member": w.firstOf(a.name), "other-member": w.firstOf(b.name), "unused": -1} {
		data := map[string]string{wanted: database}
		if otherUser >= 0 {
			w.create(&corev1.ConfigMap{Data: data}, "user-of-"+database, otherUser, nil)
		}
		leaving := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Finalizers: []string{"example.com/database"}}, Data: data}
		w.must(w.Client.Delete(t.Context(), w.create(leaving, database, w.firstOf(a.name), nil)))
		eventually(t, "the finalizer has run", func() error {
			if err := w.Client.Get(t.Context(), client.ObjectKeyFromObject(leaving), leaving); !apierrors.IsNotFound(err) {
				return fmt.Errorf("get: %w", err)
			}
			return nil
		})
	}
	if got := dropped.matching(); !slices.Equal(slices.Compact(got), []string{"unused"}) {
		t.Errorf("the databases %q are dropped, want only the unused one", got)
	}
}

// Each kind of watch reports the changes of a Secret that has no label, or belongs to another member, to the parents on all members.
func TestParentsFollowASharedSecret(t *testing.T) {
	w := newWorld(t)
	var seen journal
	inThisTest := predicate.NewPredicateFuncs(func(o client.Object) bool { return o.GetNamespace() == w.Namespace })
	asUnstructured := &unstructured.Unstructured{}
	asUnstructured.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Secret"))
	watches := map[string]func(*participant, *sharded.Builder, ctrlhandler.EventHandler){
		"typed": func(_ *participant, b *sharded.Builder, h ctrlhandler.EventHandler) {
			b.Watches(&corev1.Secret{}, h, builder.WithPredicates(predicate.ResourceVersionChangedPredicate{}))
		},
		"metadata": func(_ *participant, b *sharded.Builder, h ctrlhandler.EventHandler) {
			b.WatchesMetadata(&corev1.Secret{}, h)
		},
		"unstructured": func(_ *participant, b *sharded.Builder, h ctrlhandler.EventHandler) { b.Watches(asUnstructured, h) },
		"raw": func(p *participant, b *sharded.Builder, h ctrlhandler.EventHandler) {
			b.WatchesRawSource(source.Kind[client.Object](p.mgr.GetCache(), &corev1.Secret{}, h))
		},
		"every-owner": func(_ *participant, b *sharded.Builder, _ ctrlhandler.EventHandler) {
			b.Owns(&corev1.Secret{}, builder.MatchEveryOwner, builder.OnlyMetadata)
		},
	}
	w.build = func(p *participant) error {
		toParents := ctrlhandler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) (requests []reconcile.Request) {
			names, _ := p.names(ctx, client.MatchingFields{"wanted": "1"}) // fails only when the member stops
			for _, name := range names {
				requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: w.Namespace, Name: name}})
			}
			return requests
		})
		errs := []error{indexWanted(p)}
		for how, watch := range watches {
			b := sharded.ControllerManagedBy(p.mgr).Named(how).For(&corev1.ConfigMap{}).WithEventFilter(inThisTest)
			watch(p, b, toParents)
			errs = append(errs, b.Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				var secrets corev1.SecretList
				err := p.mgr.GetClient().List(ctx, &secrets, client.InNamespace(w.Namespace))
				for _, secret := range secrets.Items {
					seen.add(fmt.Sprintf("%s: %s sees %s at %s.", how, req.Name, secret.Name, secret.Annotations[observed]))
				}
				return reconcile.Result{}, err
			})))
		}
		return errors.Join(errs...)
	}
	w.shared(w.join("a", nil), w.join("b", nil))
	unlabelled := &corev1.Secret{ObjectMeta: w.named("unlabelled")}
	ofA := &corev1.Secret{ObjectMeta: w.named("secret-of-a")}
	ofA.Labels = labelsOf(w.firstOf("a"))
	for _, member := range []string{"a", "b"} {
		parent := w.create(parentWithData(), "parent-of-"+member, w.firstOf(member), nil)
		w.must(controllerutil.SetOwnerReference(parent, unlabelled, members.Scheme()))
		w.must(controllerutil.SetOwnerReference(parent, ofA, members.Scheme()))
	}
	for _, secret := range []*corev1.Secret{unlabelled, ofA} {
		w.must(w.Client.Create(t.Context(), secret))
		for _, password := range []string{"old", "new"} {
			w.annotate(secret, observed, password)
			for how := range watches {
				for _, parent := range []string{"parent-of-a", "parent-of-b"} {
					seen.await(t, fmt.Sprintf("%s: %s sees %s at %s.", how, parent, secret.Name, password))
				}
			}
		}
	}
}

// A watchMethod is Builder.Watches or Builder.WatchesOwn.
type watchMethod func(*sharded.Builder, client.Object, ctrlhandler.EventHandler, ...builder.WatchesOption) *sharded.Builder

// watchingParents builds a controller whose second watch of parents writes its events into a journal.
func watchingParents(events *journal, watch watchMethod) func(*participant) error {
	return func(p *participant) error {
		note := func(verb string, o client.Object) {
			events.add(fmt.Sprintf("%s: %s %s %s.", p.name, verb, o.GetName(), o.GetAnnotations()[observed]))
		}
		type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]
		return watch(sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}), &corev1.ConfigMap{}, ctrlhandler.Funcs{
			CreateFunc: func(_ context.Context, e event.CreateEvent, _ queue) { note("create", e.Object) },
			UpdateFunc: func(_ context.Context, e event.UpdateEvent, _ queue) { note("update", e.ObjectNew) },
			DeleteFunc: func(_ context.Context, e event.DeleteEvent, _ queue) { note("delete", e.Object) },
		}).Complete(reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil }))
	}
}

// awaitEvents waits until the handlers of these members have got all earlier events.
func (w *world) awaitEvents(events *journal, mark string, names ...string) {
	w.must(w.Client.Create(w.T.Context(), &corev1.ConfigMap{ObjectMeta: w.named(mark)}))
	for _, member := range names {
		events.await(w.T.(*testing.T), member+": create "+mark)
	}
}

// A handler may count events, as controllers with expectations do.
func TestAHandlerGetsEachChangeOnce(t *testing.T) {
	w := newWorld(t)
	var events journal
	w.build = watchingParents(&events, (*sharded.Builder).Watches)
	w.shared(w.join("a", nil), w.join("b", nil))
	w.awaitEvents(&events, "first", "a", "b")
	parent := w.create(&corev1.ConfigMap{}, "parent", w.firstOf("a"), nil)
	w.annotate(parent, observed, "1")
	w.must(w.Client.Delete(t.Context(), parent))
	w.awaitEvents(&events, "last", "a", "b")
	for _, member := range []string{"a", "b"} {
		for _, change := range []string{"create parent .", "update parent 1.", "delete parent 1."} {
			if n := events.count(member + ": " + change); n != 1 {
				t.Errorf("%s got %q %d times", member, change, n)
			}
		}
	}
}

// A handler may keep the last state of each object. Here the member's own watch is ahead, and the object is labelled late.
func TestAHandlerGetsTheChangesOfAnObjectInTheirOrder(t *testing.T) {
	w := newWorld(t)
	var events journal
	w.build = watchingParents(&events, (*sharded.Builder).Watches)
	fullWatch := w.valveFor(false)
	a := w.join("a", nil)
	w.shared(a)
	w.awaitEvents(&events, "first", "a")
	open := fullWatch.close(t)
	parent := &corev1.ConfigMap{ObjectMeta: w.named("parent")}
	w.must(w.Client.Create(t.Context(), parent))
	parent.Labels = labelsOf(0)
	w.must(w.Client.Update(t.Context(), parent))
	w.annotate(parent, observed, "1")
	w.shared(a)
	w.must(w.Client.Delete(t.Context(), parent))
	w.shared(a)
	open()
	w.awaitEvents(&events, "last", "a")
	want := []string{"a: create parent .", "a: update parent .", "a: update parent 1.", "a: delete parent 1."}
	if got := events.matching(" parent "); !slices.Equal(got, want) {
		t.Errorf("events %q, want %q", got, want)
	}
}

// The member has dropped the requests from the earlier events.
func TestAHandlerIsCalledAgainForTheObjectsOfATakeover(t *testing.T) {
	w := newWorld(t)
	var events journal
	w.build = watchingParents(&events, (*sharded.Builder).Watches)
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	w.create(&corev1.ConfigMap{}, "stays", w.firstOf("a"), nil)
	w.create(&corev1.ConfigMap{}, "moves", w.firstOf("b"), nil)
	w.awaitEvents(&events, "first", "a")
	b.stop()
	w.shared(a)
	w.awaitEvents(&events, "last", "a")
	for name, want := range map[string]int{"stays": 1, "moves": 2} {
		if got := events.count("a: create " + name); got != want {
			t.Errorf("%d Create events of %q, want %d", got, name, want)
		}
	}
}

// The member's own watch is behind. A list must not combine its old objects with newer ones of other members.
func TestNoReadIsOlderThanAnEvent(t *testing.T) {
	w := newWorld(t)
	var events journal
	w.build = func(p *participant) error {
		return errors.Join(indexWanted(p), watchingParents(&events, (*sharded.Builder).Watches)(p))
	}
	ownWatch := w.valveFor(true)
	a := w.join("a", nil)
	w.shared(a)
	parent := w.create(&corev1.ConfigMap{}, "parent", 0, nil).(*corev1.ConfigMap)
	w.shared(a)
	open := ownWatch.close(t)
	parent.Data = map[string]string{wanted: "1"}
	w.must(w.Client.Update(t.Context(), parent))
	events.await(t, "update parent")

	var read corev1.ConfigMap
	if err := a.mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(parent), &read); err != nil || read.Data[wanted] != "1" {
		t.Errorf("got %v, %v", read.Data, err)
	}
	changed := client.MatchingFields{"wanted": "1"}
	if names, err := a.names(t.Context(), changed); err != nil || len(names) != 1 {
		t.Errorf("listed %v, %v", names, err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if names, err := a.names(ended, changed, sharded.OwnObjects); !errors.Is(err, sharded.ErrBlocked) {
		t.Errorf("listed the own objects %v, %v; want ErrBlocked", names, err)
	}
	open()
	if names, err := a.names(t.Context(), changed, sharded.OwnObjects); err != nil || len(names) != 1 {
		t.Errorf("listed the own objects %v, %v", names, err)
	}
}

// Operators do this so that they never hold the data of all Secrets.
func TestAListOfMetadataByAnIndexCachesNoObjects(t *testing.T) {
	w := newWorld(t)
	secret := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}}
	w.build = func(p *participant) error {
		return p.mgr.GetFieldIndexer().IndexField(t.Context(), secret, "name", func(o client.Object) []string { return []string{o.GetName()} })
	}
	w.must(w.Client.Create(t.Context(), &corev1.Secret{ObjectMeta: w.named("found")}))
	a := w.join("only-metadata", nil)
	w.shared(a)
	list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "SecretList"}}
	eventually(t, "the Secret is listed", func() error {
		err := a.mgr.GetClient().List(t.Context(), list, client.InNamespace(w.Namespace), client.MatchingFields{"name": "found"})
		if err != nil || len(list.Items) != 1 {
			return errors.Join(err, fmt.Errorf("%d objects", len(list.Items)))
		}
		return nil
	})
	if got := logged.matching(a.name, "watching all objects"); len(got) != 1 || !strings.Contains(got[0], `"keeping"="index"`) {
		t.Errorf("logged %q", got)
	}
}

// For, Owns, WatchesOwn and lists with OwnObjects make a member cache nothing else.
func TestOwnObjectsNeedsNoCacheOfTheWholeKind(t *testing.T) {
	w := newWorld(t)
	var events journal
	w.build = func(p *participant) error {
		return errors.Join(buildParents(p), watchingParents(&events, (*sharded.Builder).WatchesOwn)(p))
	}
	a := w.join("frugal-a", nil)
	w.shared(a, w.join("frugal-b", nil))
	w.create(&corev1.ConfigMap{}, "other", w.firstOf("frugal-b"), nil)
	w.create(&corev1.ConfigMap{}, "own", w.firstOf(a.name), nil)
	events.await(t, "frugal-a: create own")
	if names, err := a.names(t.Context(), sharded.OwnObjects); err != nil || !slices.Equal(names, []string{"own"}) {
		t.Errorf("listed %v, %v", names, err)
	}
	if events.count("frugal-a: create other") > 0 || logged.count("frugal-a", "watching all objects") > 0 {
		t.Error("the member has got an object of another member")
	}
	if names, err := a.names(t.Context()); err != nil || !slices.Equal(names, []string{"other", "own"}) {
		t.Errorf("without the option, listed %v, %v", names, err)
	}
	logged.await(t, "frugal-a", "watching all objects")
}

func TestAListHasAllObjectsInEachForm(t *testing.T) {
	w := newWorld(t)
	w.build = indexWanted
	a := w.join("a", nil)
	w.shared(a, w.join("b", nil))
	w.must(w.Client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: w.named("unlabelled"), Data: map[string]string{wanted: "1"}}))
	w.create(parentWithData(), "other", w.firstOf("b"), nil)
	w.create(parentWithData(), "own", w.firstOf("a"), nil)
	eventually(t, "a has its object", func() error { return a.caches(parents, w.Slice("a").Owned) })
	for _, list := range []client.ObjectList{&corev1.ConfigMapList{}, &metav1.PartialObjectMetadataList{}, &unstructured.UnstructuredList{}} {
		for _, test := range []struct {
			option client.ListOption
			want   int
		}{
			{client.MatchingLabels{}, 3},
			{client.MatchingFields{"wanted": "1"}, 3},
			{client.MatchingFields{"wanted": "2"}, 0},
			{client.HasLabels{sharding.LabelVirtualNode}, 0},
			{client.Limit(1), 1},
		} {
			list.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
			err := a.mgr.GetCache().List(t.Context(), list, client.InNamespace(w.Namespace), test.option)
			if n := meta.LenList(list); err != nil || n != test.want {
				t.Errorf("%T with %v: %d objects, %v; want %d", list, test.option, n, err, test.want)
			}
		}
	}
	if _, err := a.names(t.Context(), client.MatchingFields{"unknown": "1"}); err == nil || !strings.Contains(err.Error(), "field:unknown") {
		t.Errorf("a list by a field without an index: %v", err)
	}
}

// With one replica, a reconcile that sees a change of a kind also sees all earlier ones.
func TestAListIsAsFreshAsWhatTheMemberHasSeen(t *testing.T) {
	for name, seeLater := range map[string]func(*world, *participant){
		"in its cache": func(w *world, a *participant) {
			w.create(&corev1.ConfigMap{}, "later", 0, nil)
			w.shared(a)
		},
		"by a Get from the API server": func(w *world, a *participant) {
			later := &corev1.ConfigMap{ObjectMeta: w.named("later")}
			w.must(w.Client.Create(w.T.Context(), later))
			w.must(a.mgr.GetClient().Get(w.T.Context(), client.ObjectKeyFromObject(later), later))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.build = buildNothing
			fullWatch := w.valveFor(false)
			a := w.join("a", nil)
			w.shared(a)
			_, err := a.names(t.Context())
			w.must(err)
			open := fullWatch.close(t)
			w.must(w.Client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: w.named("earlier")}))
			seeLater(w, a)
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			if names, err := a.names(ended); !errors.Is(err, sharded.ErrBlocked) {
				t.Errorf("listed %v, %v; want ErrBlocked", names, err)
			}
			open()
			if names, err := a.names(t.Context()); err != nil || !slices.Equal(names, []string{"earlier", "later"}) {
				t.Errorf("listed %v, %v", names, err)
			}
		})
	}
}

func TestAListHasAnObjectThatIsOnItsWayIntoTheMembersCache(t *testing.T) {
	w := newWorld(t)
	var events journal
	w.build = watchingParents(&events, (*sharded.Builder).Watches)
	ownWatch := w.valveFor(true)
	a := w.join("a", nil)
	w.shared(a)
	parent := &corev1.ConfigMap{ObjectMeta: w.named("parent")}
	w.must(w.Client.Create(t.Context(), parent))
	events.await(t, "create parent")
	ownWatch.close(t)
	parent.Labels = labelsOf(0)
	w.must(w.Client.Update(t.Context(), parent))
	events.await(t, "update parent")
	if names, err := a.names(t.Context()); err != nil || !slices.Equal(names, []string{"parent"}) {
		t.Errorf("listed %v, %v", names, err)
	}
}

// The cache of the whole kind takes no part in handoffs, so it can be behind the previous owner.
func TestAListLacksAnObjectThatWasDeletedBeforeTheHandoff(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	fullWatch := w.valveFor(false)
	a := w.join("a", nil)
	w.shared(a)
	w.Stop()
	f := &follower{participant: a}
	all := sharding.Span(0, members.VirtualNodes)
	settled := func() { eventually(t, "the slice is settled", f.isSettled) }
	w.Write("a", func(s *sharding.Slice) {
		s.Owned = nil
		s.Grants = nil
	})
	settled()
	parent := w.create(&corev1.ConfigMap{}, "parent", 0, nil)
	if names, err := a.names(t.Context()); err != nil || len(names) != 1 {
		t.Fatalf("listed %v, %v", names, err)
	}
	open := fullWatch.close(t)
	w.must(w.Client.Delete(t.Context(), parent))
	f.grant(all, nil)
	settled()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if names, err := a.names(ended); !errors.Is(err, sharded.ErrBlocked) {
		t.Errorf("listed %v, %v; want ErrBlocked", names, err)
	}
	open()
	if names, err := a.names(t.Context()); err != nil || len(names) != 0 {
		t.Errorf("listed %v, %v", names, err)
	}
}

func (f *follower) isSettled() error {
	if s := f.Slice(f.name); s.Status.Epoch != s.Epoch || s.Status.Settled != s.Epoch {
		return fmt.Errorf("status %+v", s.Status)
	}
	return nil
}

// A handler may ask for an object so that the reconciler creates it, or use a fixed key for work that belongs to no object.
func TestOneMemberReconcilesARequestForAnObjectThatDoesNotExist(t *testing.T) {
	w := newWorld(t)
	var calls journal
	missing := []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: w.Namespace, Name: "missing"}}, {}}
	w.build = func(p *participant) error {
		enqueue := ctrlhandler.EnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []reconcile.Request {
			if o.GetNamespace() != w.Namespace {
				return nil
			}
			return append(slices.Clone(missing), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(o)})
		})
		return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).Watches(&corev1.Secret{}, enqueue).Complete(reconcile.Func(
			func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
				calls.add(fmt.Sprintf("%s: %q", p.name, req.Name))
				return reconcile.Result{}, nil
			}))
	}
	w.shared(w.join("a", nil), w.join("b", nil))
	w.must(w.Client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: w.named("takes-no-part")}))
	w.must(w.Client.Create(t.Context(), &corev1.Secret{ObjectMeta: w.named("takes-no-part")}))
	for _, member := range []string{"a", "b"} { // their queues keep the order
		w.create(&corev1.ConfigMap{}, "last-of-"+member, w.firstOf(member), nil)
		calls.await(t, "last-of-"+member)
	}
	for _, name := range []string{`"missing"`, `""`} {
		calls.await(t, name)
		if calls.count("a: "+name) > 0 && calls.count("b: "+name) > 0 {
			t.Errorf("both members have reconciled %s", name)
		}
	}
	if calls.count("takes-no-part") > 0 {
		t.Error("an object without a label was reconciled")
	}
}

func TestDeleteAllOfDeletesWhatOneReplicaWould(t *testing.T) {
	w := newWorld(t)
	inNamespace := client.InNamespace(w.Namespace)
	rawSelector := &client.DeleteAllOfOptions{ListOptions: client.ListOptions{Raw: &metav1.ListOptions{LabelSelector: "app=none"}}}
	all := []string{"other-member", "same-member", "same-virtual-node", "unlabelled"}
	tests := []struct {
		name    string
		options []client.DeleteAllOfOption
		result  string
		left    []string
	}{
		{"raw-selector", []client.DeleteAllOfOption{inNamespace, rawSelector}, "ok true", all},
		{"no-namespace", []client.DeleteAllOfOption{client.MatchingFields{"metadata.name": "unlabelled"}}, "ok false", all},
		{"this-member", []client.DeleteAllOfOption{inNamespace, client.MatchingFieldsSelector{
			Selector: fields.OneTermNotEqualSelector("metadata.name", "other-member"),
		}}, "ok true", []string{"other-member"}},
		{"all-members", []client.DeleteAllOfOption{inNamespace}, "ok true", nil},
	}
	var results journal
	w.build = reconciling(func(ctx context.Context, p *participant, req reconcile.Request) error {
		for _, test := range tests {
			if test.name == req.Name {
				err := p.mgr.GetClient().DeleteAllOf(ctx, &corev1.Secret{}, test.options...)
				results.add(fmt.Sprintf("%s: ok %t", req.Name, err == nil))
			}
		}
		return nil
	})
	w.shared(w.join("a", nil), w.join("b", nil))
	w.must(w.Client.Create(t.Context(), &corev1.Secret{ObjectMeta: w.named("unlabelled")}))
	w.create(&corev1.Secret{}, "same-virtual-node", w.firstOf("a"), nil)
	w.create(&corev1.Secret{}, "same-member", w.Slice("a").Owned.Minus(sharding.SetOf(w.firstOf("a")))[0].First, nil)
	w.create(&corev1.Secret{}, "other-member", w.firstOf("b"), nil)
	for _, test := range tests {
		w.create(&corev1.ConfigMap{}, test.name, w.firstOf("a"), nil)
		results.await(t, test.name+": "+test.result)
		var secrets corev1.SecretList
		w.must(w.Client.List(t.Context(), &secrets, inNamespace))
		var left []string
		for _, secret := range secrets.Items {
			left = append(left, secret.Name)
		}
		if !slices.Equal(left, test.left) {
			t.Errorf("%s: %v are left, want %v", test.name, left, test.left)
		}
	}
}

// Such a controller works for all members, so OwnObjects and WatchesOwn do not limit it.
func TestAControllerThatIsNotShardedGetsAllObjectsOfTheGroup(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a, w.join("b", nil))
	var calls journal
	w.must(sharded.ControllerManagedBy(a.mgr).Named("report").WatchesOwn(&corev1.ConfigMap{}, &ctrlhandler.EnqueueRequestForObject{}).Complete(
		reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			names, err := a.names(ctx, sharded.OwnObjects)
			calls.add(fmt.Sprintf("%s is listed: %t", req.Name, slices.Contains(names, req.Name)))
			return reconcile.Result{}, err
		})))
	for _, member := range []string{"a", "b"} {
		w.create(&corev1.ConfigMap{}, "of-"+member, w.firstOf(member), nil)
		calls.await(t, "of-"+member+" is listed: true")
	}
}

// The controller writes the objects of all members there.
func TestTheBuilderRunsAKindWithOptInOwnedOnTheLeader(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) { s.Resources[0].OptIn = lbv1alpha1.OptInOwned })
	w.options = w.elect
	w.shared(w.join("a", nil), w.join("b", nil))
	w.users(9, 1)
	w.must(w.Client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: w.named("unlabelled"), Data: map[string]string{wanted: "1"}}))
	w.reconciled(10, 1)
}

func TestWithoutALeaderTheBuilderRefusesAKindWithOptInOwned(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) { s.Resources[0].OptIn = lbv1alpha1.OptInOwned })
	w.build = buildNothing
	err := buildParents(w.join("a", nil))
	if err == nil || !strings.Contains(err.Error(), `controller of configmaps`) || !strings.Contains(err.Error(), `optIn "Owned"`) {
		t.Errorf("%v, want an error that names the resource and its optIn", err)
	}
}
