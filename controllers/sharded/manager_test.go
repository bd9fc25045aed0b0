package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	ctrlhandler "sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
)

// newOperatorWorld returns a world whose members know nothing about sharding but NewManager. change may be nil.
func newOperatorWorld(t *testing.T, change func(*lbv1alpha1.WatchGroupSpec)) *world {
	w := newWorldOn(t, members.Shared(t), change)
	w.oneLine = true
	return w
}

// noting returns a reconciler that writes the requests of this test into a journal.
func (p *participant) noting(calls *journal, controllerName string) reconcile.Reconciler {
	return reconcile.Func(func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		if req.Namespace == p.Namespace {
			calls.add(fmt.Sprintf("%s on %s: %s.", controllerName, p.name, req.Name))
		}
		return reconcile.Result{}, nil
	})
}

// The operator has leader election off. No controller that cannot be sharded may run on two members, or miss an object.
func TestAControllerThatCannotBeShardedRunsOnTheLeader(t *testing.T) {
	w := newOperatorWorld(t, func(s *lbv1alpha1.WatchGroupSpec) { s.Resources[1].OptIn = lbv1alpha1.OptInOwned })
	var calls journal
	type name string
	toParent := ctrlhandler.EnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []reconcile.Request {
		return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(o)}}
	})
	w.build = func(p *participant) error {
		named := func(name string) *builder.Builder { return ctrl.NewControllerManagedBy(p.mgr).Named(name) }
		toName := ctrlhandler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []name {
			return []name{name(client.ObjectKeyFromObject(o).String())}
		})
		noteName := reconcile.TypedFunc[name](func(ctx context.Context, n name) (reconcile.Result, error) {
			namespace, object, _ := strings.Cut(string(n), "/")
			return p.noting(&calls, "typed").Reconcile(ctx, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: namespace, Name: object}})
		})
		return errors.Join(
			named("sharded").For(&corev1.ConfigMap{}).Complete(p.noting(&calls, "sharded")),
			named("outside").For(&corev1.ServiceAccount{}).Complete(p.noting(&calls, "outside")),
			named("owned").For(&corev1.Secret{}).Complete(p.noting(&calls, "owned")),
			named("mapped").Watches(&corev1.ConfigMap{}, toParent).Complete(p.noting(&calls, "mapped")),
			named("channel").For(&corev1.ConfigMap{}).WatchesRawSource(source.Channel(make(chan event.GenericEvent), toParent)).
				Complete(p.noting(&calls, "channel")),
			builder.TypedControllerManagedBy[name](p.mgr).Named("typed").Watches(&corev1.ConfigMap{}, toName).Complete(noteName),
			named("everywhere").For(&corev1.ConfigMap{}).WithOptions(controller.Options{NeedLeaderElection: ptr.To(false)}).
				Complete(p.noting(&calls, "everywhere")),
		)
	}
	leader := w.join("a", nil)
	w.shared(leader)
	w.shared(leader, w.join("b", nil))
	w.must(w.Client.Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: w.named("of-b")}))
	w.must(w.Client.Create(t.Context(), &corev1.Secret{ObjectMeta: w.named("of-b")}))
	w.create(&corev1.ConfigMap{}, "of-b", w.firstOf("b"), nil)
	for _, call := range []string{"sharded on b", "everywhere on a", "everywhere on b"} {
		calls.await(t, call+": of-b.")
	}
	for controllerName, reason := range map[string]string{
		"outside": "ServiceAccount is not in WatchGroup", "owned": "optIn Owned", "mapped": "no For", "channel": "source.channel", "typed": "requests",
	} {
		calls.await(t, controllerName+" on a: of-b.")
		if got := calls.matching(controllerName + " on b"); len(got) > 0 {
			t.Errorf("a member that does not lead has reconciled %q", got)
		}
		logged.await(t, "controller runs on the leader", `"`+controllerName+`"`, reason)
	}
	if got := calls.matching("sharded on a: of-b"); len(got) > 0 {
		t.Errorf("the leader has reconciled an object of another member: %q", got)
	}
}

// For and Owns make a member watch only its own objects, also if the controller is built after the start, or without the builder.
func TestForAndOwnsWatchOnlyOwnObjects(t *testing.T) {
	w := newOperatorWorld(t, nil)
	var calls journal
	w.build = func(p *participant) error {
		c, err := controller.New("by-hand", p.mgr, controller.Options{Reconciler: p.noting(&calls, "by-hand")})
		if err != nil {
			return err
		}
		return c.Watch(source.Kind(p.mgr.GetCache(), &corev1.ConfigMap{}, &ctrlhandler.TypedEnqueueRequestForObject[*corev1.ConfigMap]{}))
	}
	a := w.join("lean-a", nil)
	w.shared(a)
	b := w.join("lean-b", nil)
	w.shared(a, b)
	for _, p := range []*participant{b, a} { // the leader is last
		w.must(p.control(controller.Options{}, p.noting(&calls, "late"), &corev1.Secret{}))
		w.create(&corev1.ConfigMap{}, "of-"+p.name, w.firstOf(p.name), nil)
		calls.await(t, "by-hand on "+p.name+": of-"+p.name)
		calls.await(t, "late on "+p.name+": of-"+p.name)
	}
	if got := logged.matching("lean-", "watching all objects"); len(got) > 0 {
		t.Errorf("logged %q", got)
	}
}

// An unchanged operator does not mark these writes.
func TestWritesOutsideOfAReconcileReachAllObjects(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a, w.join("b", nil))
	c := a.mgr.GetClient()
	w.must(c.Create(context.Background(), &corev1.ConfigMap{ObjectMeta: w.named("defaults")}))
	for _, member := range []string{"a", "b"} {
		key := client.ObjectKeyFromObject(w.create(&corev1.ConfigMap{}, "of-"+member, w.firstOf(member), nil))
		var parent corev1.ConfigMap
		w.must(c.Get(context.Background(), key, &parent))
		parent.Data = map[string]string{wanted: "1"}
		w.must(c.Update(context.Background(), &parent))
		w.restsIn(&parent, w.firstOf(member))
	}
}

// Ten parents add a key to the child of the first. With a resourceVersion or without, all keys arrive.
func TestParentsWriteAChildOfAnotherMember(t *testing.T) {
	for name, write := range map[string]func(context.Context, client.Client, *corev1.Secret, *corev1.Secret) error{
		"update": func(ctx context.Context, c client.Client, _, changed *corev1.Secret) error {
			return c.Update(ctx, changed)
		},
		"patch": func(ctx context.Context, c client.Client, before, changed *corev1.Secret) error {
			return c.Patch(ctx, changed, client.MergeFrom(before))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newOperatorWorld(t, nil)
			key := client.ObjectKey{Namespace: w.Namespace, Name: "shared"}
			w.build = reconciling(func(ctx context.Context, p *participant, req reconcile.Request) error {
				var before corev1.Secret
				if err := p.mgr.GetClient().Get(ctx, key, &before); err != nil || req.Namespace != w.Namespace {
					return err
				}
				changed := before.DeepCopy()
				changed.Data[req.Name] = []byte("here")
				return write(ctx, p.mgr.GetClient(), &before, changed)
			})
			w.shared(w.join("a", nil), w.join("b", nil))
			first := w.create(&corev1.ConfigMap{}, "first", w.firstOf("a"), nil)
			shared := w.create(&corev1.Secret{Data: map[string][]byte{"first": []byte("here")}}, key.Name, w.firstOf("a"), first).(*corev1.Secret)
			for i := range 9 {
				w.create(&corev1.ConfigMap{}, fmt.Sprint("p", i), w.firstOf("b"), nil)
			}
			eventually(t, "all keys have arrived", func() error {
				if err := w.Client.Get(t.Context(), key, shared); err != nil || len(shared.Data) == 10 {
					return err
				}
				return fmt.Errorf("%d keys", len(shared.Data))
			})
			w.restsIn(shared, w.firstOf("a"))
		})
	}
}

func TestNewManagerTakesItsGroupFromTheEnvironment(t *testing.T) {
	w := newOperatorWorld(t, nil)
	options := ctrl.Options{Scheme: members.Scheme(), Metrics: metricsserver.Options{BindAddress: "0"}}
	t.Setenv("POD_NAMESPACE", w.Namespace)
	t.Setenv("POD_NAME", "from-the-pod")
	t.Setenv("DROVER_WATCH_GROUP", "")
	plain, err := sharded.NewManager(w.config, options)
	w.must(err)
	if plain.GetConfig() != w.config {
		t.Error("without a group, the manager is not the one of controller-runtime")
	}
	t.Setenv("DROVER_WATCH_GROUP", members.Name)
	mgr, err := sharded.NewManager(w.config, options)
	w.must(err)
	stop := w.run(mgr)
	w.Shared("from-the-pod")
	stop()
	if holder := w.Holder("from-the-pod"); holder != "" {
		t.Errorf("the member has not left: its Lease is held by %q", holder)
	}
}

// run starts a manager. stop returns when it has stopped.
func (w *world) run(mgr manager.Manager) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := mgr.Start(ctx); err != nil {
			w.T.Error(err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	w.T.Cleanup(stop)
	return stop
}

func TestNewManagerNamesWhatItCannotUse(t *testing.T) {
	w := newOperatorWorld(t, nil)
	withoutRights := rest.CopyConfig(w.config)
	withoutRights.Impersonate = rest.ImpersonationConfig{UserName: "nobody", Groups: []string{"system:authenticated"}}
	for want, test := range map[string]struct {
		config   *rest.Config
		newCache cache.NewCacheFunc
		group    string
	}{
		"Options.NewCache":         {config: w.config, newCache: cache.New, group: members.Name},
		"drover-watchgroup-member": {config: withoutRights, group: members.Name},
		`WatchGroup: "Not_A_Name"`: {config: w.config, group: "Not_A_Name"},
	} {
		g := sharded.New(sharded.Options{WatchGroup: test.group, Namespace: w.Namespace, Member: "a"})
		_, err := g.NewManager(test.config, ctrl.Options{NewCache: test.newCache, Metrics: metricsserver.Options{BindAddress: "0"}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
}

// countingClient is a wrapper such as operators use for tracing.
type countingClient struct {
	client.Client
	calls *journal
}

func (c countingClient) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	c.calls.add("create " + obj.GetName())
	return c.Client.Create(ctx, obj, opts...)
}

func TestTheOperatorsOwnNewClientIsUsed(t *testing.T) {
	w := newOperatorWorld(t, nil)
	var calls journal
	w.options = func(o *ctrl.Options) {
		o.NewClient = func(config *rest.Config, opts client.Options) (client.Client, error) {
			inner, err := client.New(config, opts)
			return countingClient{Client: inner, calls: &calls}, err
		}
	}
	w.users(1, 1)
	w.join("a", nil)
	w.reconciled(1, 1)
	if got := calls.matching(); !slices.Contains(got, "create p0") {
		t.Errorf("the operator's client has seen %q", got)
	}
}

// An operator may start a goroutine with the context of a reconcile.
func TestTheContextOfAReconcileLastsAsLongAsTheSession(t *testing.T) {
	w := newOperatorWorld(t, nil)
	contexts := make(chan context.Context, 100)
	w.build = reconciling(func(ctx context.Context, _ *participant, req reconcile.Request) error {
		if req.Namespace == w.Namespace {
			contexts <- ctx
		}
		return nil
	})
	w.users(2, 1)
	w.join("a", nil)
	first := <-contexts
	second := <-contexts // the controller has one worker, so the first reconcile has ended
	if err := first.Err(); err != nil {
		t.Errorf("the context has ended with its reconcile: %v", err)
	}
	if controller.ReconcileIDFromContext(first) == controller.ReconcileIDFromContext(second) {
		t.Error("two reconciles have the same values")
	}
	w.Stop()
	w.must(w.Client.Delete(t.Context(), &lbv1alpha1.VirtualNodeSlice{ObjectMeta: w.named(lbv1alpha1.MemberName(members.Name, "a"))}))
	<-first.Done()
	if cause := context.Cause(first); !errors.Is(cause, sharded.ErrFenced) {
		t.Errorf("the context has ended with %v, want ErrFenced", cause)
	}
}

// A program may add a controller only on the leader, or on each replica whenever that is ready. The leader cannot tell which.
func TestAControllerThatOnlyTheLeaderHasGetsAllObjects(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	b := w.join("b", nil)
	w.shared(a, b)
	var calls journal
	w.must(a.control(controller.Options{}, a.noting(&calls, "late")))
	w.create(&corev1.ConfigMap{}, "first-of-b", w.firstOf("b"), nil)
	calls.await(t, "on a: first-of-b")

	w.must(b.control(controller.Options{}, b.noting(&calls, "late")))
	calls.await(t, "on b: first-of-b")
	for _, member := range []string{"b", "a"} {
		w.create(&corev1.ConfigMap{}, "second-of-"+member, w.firstOf(member), nil)
		calls.await(t, "on "+member+": second-of-"+member)
	}
	if got := calls.matching("on a: second-of-b"); len(got) > 0 {
		t.Errorf("the leader still reconciles all objects: %q", got)
	}
}
