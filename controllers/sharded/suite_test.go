package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlconfig "sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

func TestMain(m *testing.M) {
	log.SetLogger(funcr.New(func(_, line string) { logged.add(line) }, funcr.Options{}))
	klog.SetLogger(logr.Discard()) // leader election
	members.Main(m)
}

// In these tests, the parents are ConfigMaps, and their children are Secrets with the same name.
const (
	parents  = sharding.Resource("configmaps")
	children = sharding.Resource("secrets")

	wanted   = "generation" // of a parent, copied to its child
	observed = "example.com/observed"
)

var eventually = members.Eventually

// A world is a WatchGroup, with members that run a controller, and users.
type world struct {
	*members.Group
	build  func(*participant) error // adds the controllers of a member
	cache  cache.Options
	spaces []string // the namespaces of the parents
	// oneLine is true if the members use NewManager and the builder of controller-runtime.
	oneLine bool
	// options changes the manager's options of all members. It may be nil.
	options func(*ctrl.Options)
	// failures has the errors with which managers stop. If it is nil, they fail the test.
	failures *journal
	// config is the user of all members.
	config *rest.Config
}

func newWorld(t *testing.T) *world { return newWorldOn(t, members.Shared(t), nil) }

func newWorldOn(t *testing.T, s *members.Server, change func(*lbv1alpha1.WatchGroupSpec)) *world {
	logged.reset()
	g := members.New(t, s, change)
	w := &world{Group: g, build: buildParents, spaces: []string{g.Namespace}, oneLine: strings.HasPrefix(t.Name(), "TestWithNewManager/"), config: s.Config}
	w.accepted()
	t.Cleanup(func() {
		for _, space := range w.spaces {
			for _, obj := range []client.Object{&corev1.ConfigMap{}, &corev1.Secret{}} {
				if err := w.Client.DeleteAllOf(context.Background(), obj, client.InNamespace(space)); err != nil {
					t.Error(err)
				}
			}
		}
	})
	return w
}

// A participant is a member with a manager.
type participant struct {
	*world
	name  string
	group *sharded.Group
	mgr   ctrl.Manager
	gate  members.Gate
	stop  func()
}

func (w *world) join(name string, change func(*sharded.Options)) *participant {
	w.T.Helper()
	p := &participant{world: w, name: name}
	o := sharded.Options{WatchGroup: members.Name, Namespace: w.Namespace, Member: name, LeaveTimeout: 4 * time.Second, Record: w.Tape.Add}
	if change != nil {
		change(&o)
	}
	p.group = sharded.New(o)
	config := rest.CopyConfig(w.config)
	config.Wrap(p.gate.Wrap)
	options := ctrl.Options{
		Scheme: members.Scheme(), Metrics: metricsserver.Options{BindAddress: "0"},
		// The priority queue of controller-runtime v0.24 may deadlock when it is shut down.
		Controller:              ctrlconfig.Controller{SkipNameValidation: ptr.To(true), UsePriorityQueue: ptr.To(false)},
		Cache:                   w.cache,
		Logger:                  logr.Discard(),
		GracefulShutdownTimeout: ptr.To(2 * members.Patience),
		// A leader that loses its Lease stops. That must not happen on a slow machine, or while a test cuts the network.
		LeaseDuration: ptr.To(time.Hour), RenewDeadline: ptr.To(time.Hour / 2), RetryPeriod: ptr.To(200 * time.Millisecond),
	}
	if w.options != nil {
		w.options(&options)
	}
	var err error
	if w.oneLine {
		p.mgr, err = p.group.NewManager(config, options)
	} else {
		options.NewCache = p.group.NewCache
		options.NewClient = p.group.NewClient
		p.mgr, err = ctrl.NewManager(config, options)
	}
	if err != nil {
		w.T.Fatal(err)
	}
	if err := w.build(p); err != nil {
		w.T.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	if !w.oneLine {
		ctx = p.group.LeaveOn(ctx)
	}
	var running sync.WaitGroup
	running.Go(func() {
		err := p.mgr.Start(ctx)
		if err != nil && w.failures != nil {
			w.failures.add(err.Error())
		} else if err != nil {
			w.T.Errorf("member %s: %v", name, err)
		}
	})
	p.stop = func() { p.gate.Open(); cancel(); running.Wait() }
	w.T.Cleanup(p.stop)
	return p
}

func buildNothing(*participant) error { return nil }

// buildParents adds the controller of parents and children.
func buildParents(p *participant) error {
	return p.control(controller.Options{MaxConcurrentReconciles: 4}, &parentReconciler{p.mgr.GetClient(), p}, &corev1.Secret{})
}

// control adds a controller of parents, with the builder that the world's members use.
func (p *participant) control(options controller.Options, r reconcile.Reconciler, owned ...client.Object) error {
	plain := ctrl.NewControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).WithOptions(options)
	explicit := sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).WithOptions(options)
	for _, obj := range owned {
		plain.Owns(obj)
		explicit.Owns(obj)
	}
	if p.oneLine {
		return plain.Complete(r)
	}
	return explicit.Complete(r)
}

// A parentReconciler is an ordinary reconciler: it creates and updates a child for every parent, and then writes the
// observed generation to the parent. It records its writes.
type parentReconciler struct {
	client.Client
	*participant
}

func (r *parentReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	var parent corev1.ConfigMap
	if err := r.Get(ctx, req.NamespacedName, &parent); err != nil {
		return reconcile.Result{}, r.orphan(ctx, req, err)
	}
	if parent.Data[wanted] == "" {
		return reconcile.Result{}, nil // the API server's own
	}
	var child corev1.Secret
	switch err := r.findChild(ctx, req, &child); {
	case apierrors.IsNotFound(err):
		child = corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: req.Namespace, Name: req.Name, Labels: r.labelsOfChild(req.Name)},
			StringData: map[string]string{wanted: parent.Data[wanted]}}
		if err := controllerutil.SetControllerReference(&parent, &child, r.Scheme()); err != nil {
			return reconcile.Result{}, err
		}
		if err := r.Create(ctx, &child); err != nil {
			return reconcile.Result{}, err
		}
		r.wrote(ctx, children, &child, false)
	case err != nil:
		return reconcile.Result{}, err
	case string(child.Data[wanted]) != parent.Data[wanted]:
		before := child.DeepCopy()
		child.Data = map[string][]byte{wanted: []byte(parent.Data[wanted])}
		if err := r.Patch(ctx, &child, client.MergeFrom(before)); err != nil {
			return reconcile.Result{}, err
		}
		r.wrote(ctx, children, &child, false)
	}
	return reconcile.Result{}, r.note(ctx, &parent)
}

// labelsOfChild returns the labels of a child, with those that the webhook would add.
func (w *world) labelsOfChild(parent string) map[string]string {
	return labels.Merge(w.metaOf(parent).Labels, map[string]string{"parent": parent})
}

// findChild is a Get. With NewManager it is a List, so that the history has the reads that use the index.
func (r *parentReconciler) findChild(ctx context.Context, req reconcile.Request, child *corev1.Secret) error {
	if !r.oneLine {
		return r.Get(ctx, req.NamespacedName, child)
	}
	var found corev1.SecretList
	if err := r.List(ctx, &found, client.InNamespace(req.Namespace), client.MatchingLabels{"parent": req.Name}); err != nil {
		return err
	}
	if len(found.Items) == 0 {
		return apierrors.NewNotFound(corev1.Resource("secrets"), req.Name)
	}
	*child = found.Items[0]
	return nil
}

// note writes the observed generation to a parent.
func (r *parentReconciler) note(ctx context.Context, parent *corev1.ConfigMap) error {
	if parent.Annotations[observed] == parent.Data[wanted] {
		return nil
	}
	before := parent.DeepCopy()
	metav1.SetMetaDataAnnotation(&parent.ObjectMeta, observed, parent.Data[wanted])
	if err := r.Patch(ctx, parent, client.MergeFrom(before)); err != nil {
		return client.IgnoreNotFound(err)
	}
	r.wrote(ctx, parents, parent, false)
	return nil
}

// orphan deletes the child of a parent that does not exist.
func (r *parentReconciler) orphan(ctx context.Context, req reconcile.Request, err error) error {
	if !apierrors.IsNotFound(err) {
		return err
	}
	var child corev1.Secret
	if err := r.Get(ctx, req.NamespacedName, &child); err != nil {
		return client.IgnoreNotFound(err)
	}
	if err := r.Delete(ctx, &child); err != nil {
		return client.IgnoreNotFound(err)
	}
	r.wrote(ctx, children, &child, true)
	return nil
}

func (r *parentReconciler) wrote(ctx context.Context, res sharding.Resource, obj client.Object, deleted bool) {
	obj = obj.DeepCopyObject().(client.Object)
	obj.SetLabels(r.metaOf(obj.GetName()).Labels) // the client has hidden them
	r.Tape.Add(history.Record{Kind: history.Wrote, Actor: history.Reconciler, Member: r.name, Session: sharded.SessionOf(ctx), VN: r.vnOf(obj), Resource: r.watchOf(res, obj.GetNamespace()),
		Object: key(obj), Version: sharding.Version(obj.GetResourceVersion()), Deleted: deleted})
}

func key(obj client.Object) string { return client.ObjectKeyFromObject(obj).String() }

// watchOf returns the name under which members record the objects of a resource in a namespace.
func (w *world) watchOf(r sharding.Resource, namespace string) sharding.Resource {
	if len(w.cache.DefaultNamespaces) == 0 {
		return r
	}
	return r + "/" + sharding.Resource(namespace)
}

// vnOf returns the Virtual Node of an object.
func (w *world) vnOf(obj client.Object) sharding.VirtualNode {
	ranges := sharding.HashRanges{V: members.VirtualNodes, Key: sharding.ShardKey(w.Spec.ShardKey)}
	switch w.Spec.ShardKey {
	case lbv1alpha1.ShardKeyNamespace:
		return ranges.Of(obj.GetNamespace())
	case lbv1alpha1.ShardKeyUID:
		return ranges.Of(string(obj.GetUID()))
	}
	vn, err := sharding.ParseVirtualNode(obj.GetLabels()[sharding.LabelVirtualNode], members.VirtualNodes)
	if err != nil {
		return -1
	}
	return vn
}

// vnOfName returns the Virtual Node of a parent with this name.
func (w *world) vnOfName(name string) sharding.VirtualNode {
	return w.vnOf(&corev1.ConfigMap{ObjectMeta: w.metaOf(name)})
}

// labelsFor returns the labels that the webhook sets on an object.
func (w *world) labelsFor(name string) map[string]string {
	vn := sharding.VirtualNodeOf(sharding.ObjectRef{Kind: "ConfigMap", Namespace: w.Namespace, Name: name}.Key(), members.VirtualNodes)
	return labelsOf(vn)
}

func labelsOf(vn sharding.VirtualNode) map[string]string {
	return map[string]string{sharding.LabelVirtualNode: vn.LabelValue(), sharding.LabelBucket: vn.LabelValue()}
}

// metaOf returns the metadata of a parent. With labels all are in one namespace.
func (w *world) metaOf(name string) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Namespace: w.spaces[crc32.ChecksumIEEE([]byte(name))%uint32(len(w.spaces))], Name: name}
	if w.Spec.ShardKey == "" {
		m.Labels = w.labelsFor(name)
	}
	return m
}

// user writes a parent. Nothing else is recorded meanwhile, so that the order of the records is exact.
func (w *world) user(name string, generation int) error {
	w.Tape.Lock()
	defer w.Tape.Unlock()
	parent := &corev1.ConfigMap{ObjectMeta: w.metaOf(name)}
	before := parent.DeepCopy()
	parent.Data = map[string]string{wanted: strconv.Itoa(generation)}
	err := w.Client.Patch(context.Background(), parent, client.MergeFrom(before))
	if apierrors.IsNotFound(err) {
		err = w.Client.Create(context.Background(), parent)
	}
	if err == nil {
		w.Tape.Append(history.Record{Kind: history.Wrote, Actor: history.User, VN: w.vnOf(parent), Resource: w.watchOf(parents, parent.Namespace), Object: key(parent),
			Version: sharding.Version(parent.ResourceVersion)})
	}
	return err
}

func (w *world) users(n, generation int) {
	w.T.Helper()
	for i := range n {
		if err := w.user(fmt.Sprintf("p%d", i), generation); err != nil {
			w.T.Error(err)
		}
	}
}

// writing writes parents until the returned function is called.
func (w *world) writing(n, generation int) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; membership.Sleep(ctx, 10*time.Millisecond); i++ {
			_ = w.user(fmt.Sprintf("p%d", i%n), generation) // the API server may be restarting
		}
	})
	return func() { cancel(); writer.Wait() }
}

// reconciled waits until n parents have been observed at the generation, and have one child each, if they have any.
func (w *world) reconciled(n, generation int) {
	w.T.Helper()
	eventually(w.T, "every parent reconciled", func() error {
		var all corev1.ConfigMapList
		var secrets corev1.SecretList
		if err := errors.Join(w.Client.List(context.Background(), &all), w.Client.List(context.Background(), &secrets)); err != nil {
			return err
		}
		want := strconv.Itoa(generation)
		seen := 0
		owned := 0
		for _, p := range all.Items {
			if slices.Contains(w.spaces, p.Namespace) && p.Annotations[observed] == want {
				seen++
			}
		}
		for _, c := range secrets.Items {
			if slices.Contains(w.spaces, c.Namespace) {
				owned++
				if string(c.Data[wanted]) != want {
					return fmt.Errorf("child %s is at %s, want %s", c.Name, c.Data[wanted], want)
				}
			}
		}
		if seen != n || (len(w.Spec.Resources) > 1 && owned != n) {
			return fmt.Errorf("%d parents at %s and %d children, want %d", seen, want, owned, n)
		}
		return nil
	})
}

// finish writes n parents for the last time, and checks what has happened once they are reconciled.
func (w *world) finish(n int) {
	w.T.Helper()
	w.users(n, 3)
	w.reconciled(n, 3)
	w.check()
}

// shared waits until the members are ready and own everything in equal shares, and each caches what it owns.
func (w *world) shared(members ...*participant) {
	w.T.Helper()
	var names []string
	for _, p := range members {
		names = append(names, p.name)
		// After a restart of the API server, the slice may belong to an ended session.
		eventually(w.T, p.name+" is ready", func() error { return p.group.Serves() })
	}
	w.Shared(names...)
	for _, p := range members {
		eventually(w.T, "cache of "+p.name, func() error { return p.caches(parents, w.Slice(p.name).Owned) })
	}
}

// caches returns an error unless a member's cache has exactly the objects of the given Virtual Nodes.
func (p *participant) caches(r sharding.Resource, vns sharding.Set) error {
	var list client.ObjectList = &corev1.ConfigMapList{}
	if r == children {
		list = &corev1.SecretList{}
	}
	if err := p.Client.List(context.Background(), list); err != nil {
		return err
	}
	var want []string
	for _, obj := range items(list) {
		if slices.Contains(p.spaces, obj.GetNamespace()) && vns.Has(p.vnOf(obj)) {
			want = append(want, key(obj)+"@"+obj.GetResourceVersion())
		}
	}
	p.group.RecordSnapshots()
	var have []string
	records := p.Tape.All()
	for _, space := range p.spaces {
		for _, rec := range slices.Backward(records) {
			if rec.Kind == history.Snapshot && rec.Member == p.name && rec.Resource == p.watchOf(r, space) {
				for _, o := range rec.Objects {
					if strings.HasPrefix(o, space+"/") {
						have = append(have, o)
					}
				}
				break
			}
		}
	}
	slices.Sort(want)
	slices.Sort(have)
	if !slices.Equal(want, have) {
		return fmt.Errorf("the cache has %v, want %v", have, want)
	}
	return nil
}

func items(list client.ObjectList) (objs []client.Object) {
	switch l := list.(type) {
	case *corev1.ConfigMapList:
		for i := range l.Items {
			objs = append(objs, &l.Items[i])
		}
	case *corev1.SecretList:
		for i := range l.Items {
			objs = append(objs, &l.Items[i])
		}
	}
	return objs
}

// check checks I1 to I7. It ignores snapshots that were taken while Virtual Nodes moved.
func (w *world) check() {
	w.T.Helper()
	records := slices.DeleteFunc(w.Tape.All(), func(r history.Record) bool { return r.Kind == history.Snapshot })
	var roots []sharding.Resource
	for _, space := range w.spaces {
		roots = append(roots, w.watchOf(parents, space))
	}
	violations := history.Check(records, history.Options{Compare: membership.Compare, Roots: roots})
	for i, v := range violations {
		if i < 10 {
			w.T.Error(v)
		}
	}
}
