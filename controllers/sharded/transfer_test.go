package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	metav1apply "k8s.io/client-go/applyconfigurations/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// permit sets the resources that may be transferred, as the coordinator does.
func (w *world) permit(resources ...string) {
	w.T.Helper()
	group := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: members.Name}}
	before := group.DeepCopy()
	group.Status.TransferableResources = resources
	if err := w.Client.Status().Patch(w.T.Context(), group, client.MergeFrom(before)); err != nil {
		w.T.Fatal(err)
	}
}

// firstOf returns a Virtual Node of a member.
func (w *world) firstOf(member string) sharding.VirtualNode { return w.Slice(member).Owned[0].First }

// create creates an object in a Virtual Node. parent may be nil.
func (w *world) create(obj client.Object, name string, vn sharding.VirtualNode, parent client.Object) client.Object {
	w.T.Helper()
	obj.SetNamespace(w.Namespace)
	obj.SetName(name)
	obj.SetLabels(labelsOf(vn))
	if parent != nil {
		if err := controllerutil.SetControllerReference(parent, obj, members.Scheme()); err != nil {
			w.T.Fatal(err)
		}
	}
	if err := w.Client.Create(w.T.Context(), obj); err != nil {
		w.T.Fatal(err)
	}
	return obj
}

func (w *world) requestFor(vn sharding.VirtualNode) string {
	return fmt.Sprintf("%s/%s/%d", w.Namespace, members.Name, vn)
}

func (w *world) annotate(obj client.Object, name, value string) {
	w.T.Helper()
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, name, value)
	if err := w.Client.Patch(w.T.Context(), obj, client.RawPatch(types.MergePatchType, patch)); err != nil {
		w.T.Fatal(err)
	}
}

// restsIn waits until an object is in a Virtual Node and has no request, and updates obj.
func (w *world) restsIn(obj client.Object, vn sharding.VirtualNode) {
	w.T.Helper()
	eventually(w.T, fmt.Sprintf("%s rests in Virtual Node %d", obj.GetName(), vn), func() error {
		obj.SetAnnotations(nil)
		if err := w.Client.Get(w.T.Context(), client.ObjectKeyFromObject(obj), obj); err != nil {
			return err
		}
		request := obj.GetAnnotations()[sharding.AnnotationTransferTo]
		if w.vnOf(obj) != vn || obj.GetLabels()[sharding.LabelBucket] != vn.LabelValue() || request != "" {
			return fmt.Errorf("labels %v, request %q", obj.GetLabels(), request)
		}
		return nil
	})
}

// An adopter makes the Secret with a parent's name its child, with the parent's data.
type adopter func(context.Context, client.Client, *corev1.ConfigMap) error

func adoptBy(write func(context.Context, client.Client, client.Object, controllerutil.MutateFn) (controllerutil.OperationResult, error)) adopter {
	return func(ctx context.Context, c client.Client, parent *corev1.ConfigMap) error {
		child := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: parent.Namespace, Name: parent.Name}}
		_, err := write(ctx, c, child, func() error {
			child.Data = map[string][]byte{wanted: []byte(parent.Data[wanted])}
			child.OwnerReferences = nil
			return controllerutil.SetControllerReference(parent, child, c.Scheme())
		})
		return err
	}
}

func adoptByApply(ctx context.Context, c client.Client, parent *corev1.ConfigMap) error {
	owner := metav1apply.OwnerReference().WithAPIVersion("v1").WithKind("ConfigMap").WithName(parent.Name).WithUID(parent.UID).WithController(true)
	child := corev1apply.Secret(parent.Name, parent.Namespace).WithOwnerReferences(owner).WithData(map[string][]byte{wanted: []byte(parent.Data[wanted])})
	return c.Apply(ctx, child, client.FieldOwner("test"), client.ForceOwnership)
}

// adopting builds a controller whose parents adopt their children. It reports the result of each attempt.
func adopting(adopt adopter, report func(error)) func(*participant) error {
	return func(p *participant) error {
		c := p.mgr.GetClient()
		return p.control(controller.Options{}, reconcile.Func(
			func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				var parent corev1.ConfigMap
				if err := c.Get(ctx, req.NamespacedName, &parent); err != nil || parent.Data[wanted] == "" {
					return reconcile.Result{}, client.IgnoreNotFound(err)
				}
				err := adopt(ctx, c, &parent)
				report(err)
				return reconcile.Result{}, err
			}), &corev1.Secret{})
	}
}

// offer returns a function that sends a result if the channel has room.
func offer(results chan<- error) func(error) {
	return func(err error) {
		select {
		case results <- err:
		default:
		}
	}
}

func parentWithData() *corev1.ConfigMap {
	return &corev1.ConfigMap{Data: map[string]string{wanted: "1"}}
}

// adopted waits until a child has its parent's data.
func (w *world) adopted(child, parent client.Object) {
	w.T.Helper()
	eventually(w.T, child.GetName()+" is adopted", func() error {
		var now corev1.Secret
		if err := w.Client.Get(w.T.Context(), client.ObjectKeyFromObject(child), &now); err != nil {
			return err
		}
		if !metav1.IsControlledBy(&now, parent) || string(now.Data[wanted]) != "1" {
			return fmt.Errorf("owners %v, data %s", now.OwnerReferences, now.Data)
		}
		return nil
	})
}

func TestAnAdoptedChildComesToTheMemberOfItsParent(t *testing.T) {
	for name, adopt := range map[string]adopter{
		"update": adoptBy(controllerutil.CreateOrUpdate), "patch": adoptBy(controllerutil.CreateOrPatch), "apply": adoptByApply,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.permit("secrets")
			w.build = adopting(adopt, func(error) {})
			all := []*participant{w.join("a", nil), w.join("b", nil), w.join("c", nil)}
			w.shared(all...)
			for _, from := range all {
				for _, to := range all {
					name := from.name + "-to-" + to.name
					child := w.create(&corev1.Secret{}, name, w.firstOf(from.name)+1, nil)
					parent := w.create(parentWithData(), name, w.firstOf(to.name), nil)
					w.adopted(child, parent)
					w.restsIn(child, w.vnOf(parent))

					// The parent's member gets the events of the child.
					erase := client.RawPatch(types.MergePatchType, []byte(`{"data":null}`))
					if err := w.Client.Patch(t.Context(), child, erase); err != nil {
						t.Fatal(err)
					}
					w.adopted(child, parent)
				}
			}
			for _, p := range all {
				eventually(t, "cache of "+p.name, func() error { return p.caches(children, w.Slice(p.name).Owned) })
			}
		})
	}
}

func TestAChildThatCannotBeTransferredIsNotWritten(t *testing.T) {
	for name, tc := range map[string]struct {
		permitted      []string
		hashKey, owned bool
		reason         string
	}{
		"another group has the resource": {permitted: []string{"configmaps"}, reason: `lacks "secrets"`},
		"it has a hash key":              {permitted: []string{"secrets"}, hashKey: true, reason: sharding.AnnotationHashKey},
		"it has another controller":      {permitted: []string{"secrets"}, owned: true, reason: "its controller is ConfigMap other"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.permit(tc.permitted...)
			results := make(chan error, 1)
			w.build = adopting(adoptBy(controllerutil.CreateOrUpdate), offer(results))
			w.shared(w.join("a", nil), w.join("b", nil))
			var other client.Object
			if tc.owned {
				other = w.create(&corev1.ConfigMap{}, "other", w.firstOf("b"), nil)
			}
			child := w.create(&corev1.Secret{}, "p", w.firstOf("b"), other)
			if tc.hashKey {
				w.annotate(child, sharding.AnnotationHashKey, "mine")
			}
			version := child.GetResourceVersion()
			w.create(parentWithData(), "p", w.firstOf("a"), nil)
			if err := <-results; !errors.Is(err, sharded.ErrNotOwned) || !strings.Contains(err.Error(), tc.reason) {
				t.Errorf("the adoption ended with %v, want ErrNotOwned and %q", err, tc.reason)
			}
			w.restsIn(child, w.firstOf("b"))
			if child.GetResourceVersion() != version {
				t.Errorf("the child was written: %v", child)
			}
		})
	}
}

// This is how a single member adopts with a coordinator that does not know transfers.
func TestAMemberAdoptsItsOwnObjectsWithoutATransfer(t *testing.T) {
	w := newWorld(t)
	w.build = adopting(adoptBy(controllerutil.CreateOrUpdate), func(error) {})
	w.shared(w.join("a", nil))
	child := w.create(&corev1.Secret{}, "p", 1, nil)
	w.adopted(child, w.create(parentWithData(), "p", 2, nil))
	w.restsIn(child, 1)
}

func TestAChildFollowsAParentThatAnotherClientHasSet(t *testing.T) {
	w := newWorld(t)
	w.permit("secrets")
	w.build = buildNothing
	parent := w.create(&corev1.ConfigMap{}, "p", 0, nil)
	before := w.create(&corev1.Secret{}, "before-the-start", members.VirtualNodes-1, parent)
	w.shared(w.join("a", nil), w.join("b", nil))
	w.restsIn(before, 0)
	for _, member := range []string{"a", "b"} {
		w.restsIn(w.create(&corev1.Secret{}, "of-"+member, w.firstOf(member)+1, parent), 0)
	}
}

func TestTheNextOwnerCarriesOutARequest(t *testing.T) {
	w := newWorld(t)
	w.permit("secrets")
	w.build = buildNothing
	child := w.create(&corev1.Secret{}, "s", 1, nil)
	w.annotate(child, sharding.AnnotationTransferTo, w.requestFor(2))
	w.join("a", nil)
	w.restsIn(child, 2)
}

func TestARequestThatCannotBeCarriedOutIsCancelled(t *testing.T) {
	w := newWorld(t)
	w.permit("configmaps")
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	withChild := w.create(&corev1.ConfigMap{}, "with-a-child-that-stays", 1, nil)
	w.create(&corev1.Secret{}, "child", 1, withChild)
	for obj, request := range map[client.Object]string{
		w.create(&corev1.ConfigMap{}, "no-number", 1, nil):              w.Namespace + "/" + members.Name + "/x",
		w.create(&corev1.ConfigMap{}, "too-high", 1, nil):               w.requestFor(members.VirtualNodes),
		w.create(&corev1.ConfigMap{}, "another-group", 1, nil):          w.Namespace + "/other/2",
		w.create(&corev1.ConfigMap{}, "has-arrived", 1, nil):            w.requestFor(1),
		w.create(&corev1.ConfigMap{}, "away-from-parent", 1, withChild): w.requestFor(3),
		w.create(&corev1.Secret{}, "not-permitted", 1, nil):             w.requestFor(2),
		withChild: w.requestFor(2),
	} {
		w.annotate(obj, sharding.AnnotationTransferTo, request)
		w.restsIn(obj, 1)
	}

	a.gate.Fail(func(r *http.Request) *http.Response { return members.Status(r, http.StatusForbidden, "Forbidden") })
	forbidden := w.create(&corev1.ConfigMap{}, "forbidden", 1, nil)
	w.annotate(forbidden, sharding.AnnotationTransferTo, w.requestFor(2))
	w.restsIn(forbidden, 1)
}

// The next reconcile of an object has to find its children, and must not overlap with the last one.
func TestAnObjectLeavesAfterItsReconcileAndItsChildren(t *testing.T) {
	w := newWorld(t)
	w.permit("configmaps", "secrets")
	running := make(chan struct{})
	finish := make(chan struct{})
	finished := make(chan error, 1)
	arrived := make(chan error, 1)
	var reconciles atomic.Int32
	w.build = func(p *participant) error {
		c := p.mgr.GetClient()
		return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).WithOptions(controller.Options{MaxConcurrentReconciles: 2}).Complete(
			reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				var obj corev1.ConfigMap
				if err := c.Get(ctx, req.NamespacedName, &obj); err != nil || req.Name != "slow" {
					return reconcile.Result{}, nil
				}
				if p.name == "b" {
					var found corev1.SecretList
					err := c.List(ctx, &found, client.InNamespace(w.Namespace))
					if err == nil && len(found.Items) != 1 {
						err = fmt.Errorf("%d children", len(found.Items))
					}
					offer(arrived)(err)
					return reconcile.Result{}, nil
				}
				if reconciles.Add(1) > 1 {
					return reconcile.Result{}, nil
				}
				close(running)
				select {
				case <-finish:
				case <-ctx.Done():
				}
				finished <- c.Patch(ctx, &obj, client.RawPatch(types.MergePatchType, []byte(`{"data":{"last":"write"}}`)))
				return reconcile.Result{}, nil
			}))
	}
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	from := w.firstOf("a")
	to := w.firstOf("b")
	slow := w.create(&corev1.ConfigMap{}, "slow", from, nil)
	child := w.create(&corev1.Secret{}, "child", from, slow)
	grandchild := w.create(&corev1.ConfigMap{}, "grandchild", from, child)
	<-running
	w.annotate(slow, sharding.AnnotationTransferTo, w.requestFor(to))

	// Later requests are carried out meanwhile.
	for i := range 5 {
		idle := w.create(&corev1.ConfigMap{}, fmt.Sprint("idle-", i), from, nil)
		w.annotate(idle, sharding.AnnotationTransferTo, w.requestFor(to))
		w.restsIn(idle, to)
	}
	w.restsIn(child, from)
	if err := a.mgr.GetClient().Delete(t.Context(), slow); !errors.Is(err, sharded.ErrNotOwned) {
		t.Errorf("another write of the object in transit ended with %v, want ErrNotOwned", err)
	}
	close(finish)
	if err := <-finished; err != nil {
		t.Errorf("the last write of the reconcile ended with %v", err)
	}
	if err := <-arrived; err != nil {
		t.Errorf("the first reconcile of the new owner: %v", err)
	}
	var versions []sharding.Version
	for _, obj := range []client.Object{grandchild, child, slow} {
		w.restsIn(obj, to)
		versions = append(versions, sharding.Version(obj.GetResourceVersion()))
	}
	inOrder := slices.IsSortedFunc(versions, func(a, b sharding.Version) int {
		n, _ := membership.Compare(a, b)
		return n
	})
	if !inOrder {
		t.Errorf("grandchild, child and parent have arrived at the versions %v", versions)
	}
	if n := reconciles.Load(); n != 1 {
		t.Errorf("the old owner has reconciled the object %d times, want once", n)
	}
}

func TestTheOldOwnerCannotWriteAnObjectThatHasLeft(t *testing.T) {
	w := newWorld(t)
	w.permit("secrets")
	w.build = buildNothing
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	obj := w.create(&corev1.Secret{}, "s", w.firstOf("a"), nil)
	stale := obj.DeepCopyObject().(client.Object)
	w.annotate(obj, sharding.AnnotationTransferTo, w.requestFor(w.firstOf("b")))
	w.restsIn(obj, w.firstOf("b"))
	eventually(t, "cache of a", func() error { return a.caches(children, w.Slice("a").Owned) })
	c := a.mgr.GetClient()
	for verb, err := range map[string]error{
		"patch":  c.Patch(t.Context(), stale, client.RawPatch(types.MergePatchType, []byte(`{"stringData":{"late":"write"}}`))),
		"delete": c.Delete(t.Context(), stale),
	} {
		if !errors.Is(err, sharded.ErrNotOwned) {
			t.Errorf("%s of an old copy ended with %v, want ErrNotOwned", verb, err)
		}
	}
}

// failLists keeps objects in transit: their owner cannot list their children.
func failLists(r *http.Request) *http.Response {
	if r.Method != http.MethodGet || r.URL.Query().Has("watch") {
		return nil
	}
	return members.Status(r, http.StatusServiceUnavailable, "ServiceUnavailable")
}

// The API server lists the objects, and then deletes each without looking at its labels again.
func TestDeleteAllOfIsRefusedWhileAnObjectLeaves(t *testing.T) {
	w := newWorld(t)
	w.permit("secrets")
	results := make(chan error, 1)
	w.build = func(p *participant) error {
		return sharded.ControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).Complete(reconcile.Func(
			func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				if req.Namespace == w.Namespace {
					offer(results)(p.mgr.GetClient().DeleteAllOf(ctx, &corev1.Secret{}, client.InNamespace(w.Namespace)))
				}
				return reconcile.Result{}, nil
			}))
	}
	a := w.join("a", nil)
	w.shared(a)
	a.gate.Fail(failLists)
	obj := w.create(&corev1.Secret{}, "s", 1, nil)
	w.annotate(obj, sharding.AnnotationTransferTo, w.requestFor(2))
	eventually(t, "cache", func() error { return a.caches(children, w.Slice("a").Owned) })
	w.create(&corev1.ConfigMap{}, "p", 1, nil)
	if err := <-results; !errors.Is(err, sharded.ErrNotOwned) {
		t.Errorf("DeleteAllOf ended with %v, want ErrNotOwned", err)
	}
	a.gate.Fail(nil)
	w.restsIn(obj, 2)
}

func TestTheDeletionOfAnObjectInTransitIsReported(t *testing.T) {
	f := follow(t)
	f.permit("secrets")
	obj := f.create(&corev1.Secret{}, "s", 0, nil)
	f.grant(sharding.SetOf(0), nil)
	f.settled()
	f.gate.Fail(failLists)
	f.annotate(obj, sharding.AnnotationTransferTo, f.requestFor(2))
	f.write(children, "s", 0, true)
	eventually(t, "the handler is called", func() error {
		if calls := f.handlers[children].all(); !slices.Contains(calls, "delete s") {
			return fmt.Errorf("calls %v", calls)
		}
		return nil
	})
}

func TestOneOfTwoParentsGetsTheChild(t *testing.T) {
	w := newWorld(t)
	w.permit("secrets")
	w.build = adopting(func(ctx context.Context, c client.Client, parent *corev1.ConfigMap) error {
		child := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: parent.Namespace, Name: parent.Data[wanted]}}
		_, err := controllerutil.CreateOrUpdate(ctx, c, child, func() error { return controllerutil.SetControllerReference(parent, child, c.Scheme()) })
		return err
	}, func(error) {})
	w.shared(w.join("a", nil), w.join("b", nil))
	for i := range 10 {
		child := w.create(&corev1.Secret{}, fmt.Sprint("s", i), w.firstOf("a")+1, nil)
		for _, member := range []string{"a", "b"} {
			w.create(&corev1.ConfigMap{Data: map[string]string{wanted: child.GetName()}}, child.GetName()+"-"+member, w.firstOf(member), nil)
		}
		eventually(t, "a parent has adopted "+child.GetName(), func() error {
			if err := w.Client.Get(t.Context(), client.ObjectKeyFromObject(child), child); err != nil || metav1.GetControllerOf(child) != nil {
				return err
			}
			return errors.New("it has no controller")
		})
		_, winner, _ := strings.Cut(metav1.GetControllerOf(child).Name, "-")
		w.restsIn(child, w.firstOf(winner))
	}
}

func TestACancelledTransferDoesNotBlockALaterAdoption(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) { s.Lease.RequestTimeout.Duration = 3 * time.Second })
	w.permit("secrets")
	results := make(chan error, 1)
	w.build = adopting(adoptBy(controllerutil.CreateOrUpdate), offer(results))
	b := w.join("b", nil)
	w.shared(w.join("a", nil), b)
	b.gate.Fail(failLists)
	child := w.create(&corev1.Secret{}, "p", w.firstOf("b"), nil)
	parent := w.create(parentWithData(), "p", w.firstOf("a"), nil)
	eventually(t, "the transfer is requested", func() error {
		err := w.Client.Get(t.Context(), client.ObjectKeyFromObject(child), child)
		if err == nil && child.GetAnnotations()[sharding.AnnotationTransferTo] == "" {
			return errors.New("no request")
		}
		return err
	})
	w.annotate(child, sharding.AnnotationTransferTo, "")
	if err := <-results; !errors.Is(err, sharded.ErrNotOwned) {
		t.Errorf("the first attempt ended with %v, want ErrNotOwned", err)
	}
	b.gate.Fail(nil)
	w.adopted(child, parent)
}

// The author of an apply does not know whether it adopts, so the apply is sent even if the child stays.
func TestAnApplyAdoptsAChildWhoseOwnerCancelsTheTransfer(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), func(s *lbv1alpha1.WatchGroupSpec) { s.Lease.RequestTimeout.Duration = 3 * time.Second })
	w.permit("secrets")
	w.build = adopting(adoptByApply, func(error) {})
	w.shared(w.join("a", nil), w.join("b", nil))
	child := w.create(&corev1.Secret{}, "p", w.firstOf("b"), nil)
	w.create(&corev1.ConfigMap{}, "stays", w.firstOf("b"), child)
	w.adopted(child, w.create(parentWithData(), "p", w.firstOf("a"), nil))
	w.restsIn(child, w.firstOf("b"))
}

// The watch reports a transfer as a deletion, or as a change if it selects more than the member owns, as it may with buckets.
func TestAnObjectThatHasLeftIsNotCachedAndNotReportedAsDeleted(t *testing.T) {
	for name, selector := range map[string]string{"exact watch": " in (0)", "wider watch": " in (0,1)"} {
		t.Run(name, func(t *testing.T) {
			f := follow(t)
			f.permit("secrets")
			obj := f.create(&corev1.Secret{}, "s", 0, nil)
			f.gate.Fail(func(r *http.Request) *http.Response {
				if query := r.URL.Query(); query.Has("watch") {
					query.Set("labelSelector", sharding.LabelVirtualNode+selector)
					r.URL.RawQuery = query.Encode()
				}
				return nil
			})
			f.gate.EndWatches()
			f.grant(sharding.SetOf(0), nil)
			f.settled()
			f.annotate(obj, sharding.AnnotationTransferTo, f.requestFor(1))
			eventually(t, "the object has left", func() error {
				if err := f.Client.Get(t.Context(), client.ObjectKeyFromObject(obj), obj); err != nil || f.vnOf(obj) == 1 {
					return err
				}
				return fmt.Errorf("labels %v", obj.GetLabels())
			})
			f.write(children, "later", 0, false)
			f.settled()
			if calls := f.handlers[children].all(); slices.Contains(calls, "delete s") {
				t.Errorf("the handler was called for a deletion: %v", calls)
			}
		})
	}
}
