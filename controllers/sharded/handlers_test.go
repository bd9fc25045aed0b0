package sharded_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// A handler records all calls, and the last version of each object, or "deleted".
type handler struct {
	mu    sync.Mutex
	state map[string]string
	calls []string
}

func (h *handler) OnAdd(obj any, initial bool) {
	h.note(obj.(client.Object), fmt.Sprintf("add initial=%t ", initial))
}
func (h *handler) OnUpdate(_, obj any) { h.note(obj.(client.Object), "update ") }
func (h *handler) OnDelete(obj any) {
	if d, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
		obj = d.Obj
	}
	o := obj.(client.Object).DeepCopyObject().(client.Object)
	o.SetResourceVersion("deleted")
	h.note(o, "delete ")
}

func (h *handler) note(o client.Object, what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state[key(o)] = o.GetResourceVersion()
	h.calls = append(h.calls, what+o.GetName())
}

func (h *handler) all() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.calls)
}

// A follower is a member whose slice the test writes, and whose event handlers record their calls.
type follower struct {
	*participant
	handlers map[sharding.Resource]*handler
	last     map[sharding.Resource]map[sharding.VirtualNode]sharding.Version
}

func follow(t *testing.T) *follower {
	t.Helper()
	w := newWorld(t)
	f := &follower{handlers: make(map[sharding.Resource]*handler), last: map[sharding.Resource]map[sharding.VirtualNode]sharding.Version{parents: {}, children: {}}}
	w.build = func(p *participant) error {
		for r, obj := range map[sharding.Resource]client.Object{parents: &corev1.ConfigMap{}, children: &corev1.Secret{}} {
			informer, err := sharded.OwnInformer(t.Context(), p.mgr.GetCache(), obj)
			if err != nil {
				return err
			}
			f.handlers[r] = &handler{state: make(map[string]string)}
			if _, err := informer.AddEventHandler(f.handlers[r]); err != nil {
				return err
			}
		}
		return nil
	}
	f.participant = w.join("a", nil)
	w.shared(f.participant)
	w.Stop()
	f.set(nil)
	return f
}

// set makes the member the owner of exactly vns, without a grant.
func (f *follower) set(vns sharding.Set) {
	f.Write("a", func(s *sharding.Slice) {
		s.Owned = vns
		s.Grants = slices.DeleteFunc(s.Grants, func(g sharding.Grant) bool { return !vns.Contains(g.VNs) })
	})
	f.settled()
}

// grant grants vns to the member. known has the versions that the previous owner has reported; nil after a crash.
func (f *follower) grant(vns sharding.Set, known *sharding.Versions) {
	f.Write("a", func(s *sharding.Slice) {
		s.Owned = s.Owned.Union(vns)
		s.Grants = append(s.Grants, sharding.Grant{Epoch: s.Epoch, VNs: vns, Known: known})
		s.Incoming = less(s.Incoming, vns)
	})
}

func (f *follower) prefetch(vns sharding.Set) {
	f.Write("a", func(s *sharding.Slice) { s.Incoming = append(s.Incoming, sharding.Order{Epoch: s.Epoch, VNs: vns}) })
}

func (f *follower) withdraw(vns sharding.Set) {
	f.Write("a", func(s *sharding.Slice) { s.Incoming = less(s.Incoming, vns) })
}

func less(orders []sharding.Order, vns sharding.Set) (rest []sharding.Order) {
	for _, o := range orders {
		o.VNs = o.VNs.Minus(vns)
		if !o.VNs.Empty() {
			rest = append(rest, o)
		}
	}
	return rest
}

func vnsOf(orders []sharding.Order) (vns sharding.Set) {
	for _, o := range orders {
		vns = vns.Union(o.VNs)
	}
	return vns
}

// drain drains vns, and removes them from the member after it has released them.
func (f *follower) drain(vns sharding.Set) {
	f.T.Helper()
	f.Write("a", func(s *sharding.Slice) {
		s.Owned = s.Owned.Minus(vns)
		s.Draining = append(s.Draining, sharding.Order{Epoch: s.Epoch, VNs: vns})
		for i := range s.Grants {
			s.Grants[i].VNs = s.Grants[i].VNs.Minus(vns)
		}
	})
	eventually(f.T, "released", func() error {
		s := f.Slice("a")
		if !s.Owned.Contains(s.Held()) {
			return fmt.Errorf("holds %s", s.Held())
		}
		return nil
	})
	f.Write("a", func(s *sharding.Slice) { s.Draining = nil })
}

// write writes an object of a resource in a Virtual Node, or deletes it.
func (f *follower) write(r sharding.Resource, name string, vn sharding.VirtualNode, remove bool) {
	f.T.Helper()
	m := metav1.ObjectMeta{Namespace: f.Namespace, Name: name, Labels: labelsOf(vn)}
	var obj client.Object = &corev1.ConfigMap{ObjectMeta: m}
	if r == children {
		obj = &corev1.Secret{ObjectMeta: m}
	}
	if remove {
		_ = f.Client.Delete(context.Background(), obj)
		return
	}
	before := obj.DeepCopyObject().(client.Object)
	obj.SetAnnotations(map[string]string{"n": fmt.Sprint(rand.Int())})
	err := f.Client.Patch(context.Background(), obj, client.MergeFrom(before))
	if apierrors.IsNotFound(err) {
		err = f.Client.Create(context.Background(), obj)
	}
	if err != nil {
		f.T.Fatal(err)
	}
	f.last[r][vn] = sharding.Version(obj.GetResourceVersion())
}

// known returns the versions that an owner of vns reports if it made all writes.
func (f *follower) known(vns sharding.Set) *sharding.Versions {
	known := sharding.Versions{parents: "1", children: "1"}
	for r, versions := range f.last {
		for vn, v := range versions {
			if len(v) > len(known[r]) || (len(v) == len(known[r]) && v > known[r]) {
				if vns.Has(vn) {
					known[r] = v
				}
			}
		}
	}
	return &known
}

// settled waits until the caches have exactly the objects that are owned or incoming, and the handlers were called
// for all owned ones.
func (f *follower) settled() {
	f.T.Helper()
	eventually(f.T, "settled", func() error {
		s := f.Slice("a")
		if s.Status.Settled != s.Epoch {
			return fmt.Errorf("settled %d of %d", s.Status.Settled, s.Epoch)
		}
		for r, h := range f.handlers {
			if err := f.caches(r, s.Owned.Union(vnsOf(s.Incoming))); err != nil {
				return err
			}
			var list client.ObjectList = &corev1.ConfigMapList{}
			if r == children {
				list = &corev1.SecretList{}
			}
			if err := f.Client.List(context.Background(), list, client.InNamespace(f.Namespace)); err != nil {
				return err
			}
			h.mu.Lock()
			state := maps.Clone(h.state)
			h.mu.Unlock()
			for _, o := range items(list) {
				if got := state[key(o)]; s.Owned.Has(f.vnOf(o)) && got != o.GetResourceVersion() {
					return fmt.Errorf("the handler was last called for %s at %q, which is at %s", key(o), got, o.GetResourceVersion())
				}
			}
		}
		return nil
	})
}

// quietly calls a function, and fails if there are lists or calls of handlers meanwhile.
func (f *follower) quietly(do func()) {
	f.T.Helper()
	count := func() (lists, calls int) {
		for _, r := range f.Tape.All() {
			if r.Kind == history.Listed {
				lists++
			}
		}
		for _, h := range f.handlers {
			calls += len(h.all())
		}
		return lists, calls
	}
	lists, calls := count()
	do()
	if l, c := count(); l != lists || c != calls {
		f.T.Errorf("%d lists and %d calls of handlers, want none", l-lists, c-calls)
	}
}

func (f *follower) fill(n int) {
	for i := range n {
		vn := sharding.VirtualNode(i % 12)
		f.write(parents, fmt.Sprintf("p%d", i), vn, false)
		f.write(children, fmt.Sprintf("p%d", i), vn, false)
	}
}

// After any changes of the slice and failures of lists and watches, the caches have the objects that are owned or
// incoming, and the handlers were called for all owned ones.
func TestCachesFollowTheSlice(t *testing.T) {
	f := follow(t)
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 1))
		some := func(from sharding.Set) sharding.Set {
			var picked []sharding.VirtualNode
			for vn := range from.All() {
				if rng.IntN(2) == 0 {
					picked = append(picked, vn)
				}
			}
			return sharding.SetOf(picked...)
		}
		for range 30 {
			s := f.Slice("a")
			incoming := vnsOf(s.Incoming)
			free := sharding.Span(0, 12).Minus(s.Owned).Minus(incoming)
			switch rng.IntN(12) {
			case 0, 1, 2:
				n := rng.IntN(24)
				f.write([]sharding.Resource{parents, children}[rng.IntN(2)], fmt.Sprintf("p%d", n), sharding.VirtualNode(n%12), rng.IntN(4) == 0)
			case 3, 4:
				f.prefetch(some(free))
			case 5:
				f.withdraw(some(incoming))
			case 6, 7:
				vns := some(incoming)
				f.grant(vns, f.known(vns))
			case 8:
				f.grant(some(free), nil)
			case 9:
				f.drain(some(s.Owned))
			case 10:
				f.gate.EndWatches()
			case 11:
				// Lists fail, and watches cannot continue.
				left := 1 + rng.IntN(3)
				code := http.StatusServiceUnavailable
				reason := metav1.StatusReasonServiceUnavailable
				if rng.IntN(2) == 0 {
					code = http.StatusGone
					reason = metav1.StatusReasonExpired
				}
				var mu sync.Mutex
				f.gate.Fail(func(r *http.Request) *http.Response {
					mu.Lock()
					defer mu.Unlock()
					left--
					if left < 0 {
						return nil
					}
					return members.Status(r, code, string(reason))
				})
				f.gate.EndWatches()
			}
		}
		f.gate.Fail(nil)
		f.settled()
		f.withdraw(vnsOf(f.Slice("a").Incoming))
		f.settled()
	}
}

func TestRetainedVirtualNodesAreNotListedAgain(t *testing.T) {
	f := follow(t)
	f.fill(24)
	kept := sharding.Span(0, 6)
	moved := sharding.Span(6, 6)
	f.grant(kept, nil)
	f.settled()
	f.prefetch(moved)
	f.settled()
	f.quietly(func() {
		f.withdraw(moved)
		f.settled()
	})
	for _, rec := range f.Tape.All() {
		if rec.Kind == history.Listed && rec.VNs.Intersects(kept) && rec.VNs.Intersects(moved) && rec.VNs.Len() < members.VirtualNodes {
			t.Errorf("%s was listed with what is kept", moved)
		}
	}
}

// An object that moves to another member is not reported as deleted.
func TestNoHandlerIsCalledForObjectsThatMove(t *testing.T) {
	f := follow(t)
	f.fill(24)
	f.grant(sharding.Span(0, 12), nil)
	f.settled()
	f.quietly(func() {
		f.drain(sharding.Span(0, 6))
		f.settled()
	})
}

func TestDeletionsAreReportedOnce(t *testing.T) {
	for _, watched := range []bool{true, false} {
		f := follow(t)
		f.fill(12)
		f.grant(sharding.Span(0, 12), nil)
		f.settled()
		if !watched {
			f.gate.Close() // a list has to find out
			f.gate.Fail(func(r *http.Request) *http.Response {
				if r.URL.Query().Get("watch") == "" {
					return nil
				}
				f.gate.Fail(nil)
				return members.Status(r, http.StatusGone, string(metav1.StatusReasonExpired))
			})
			f.gate.EndWatches()
		}
		f.write(parents, "p3", 3, true)
		f.gate.Open()
		f.settled()
		eventually(t, "deletion", func() error {
			n := 0
			for _, call := range f.handlers[parents].all() {
				if call == "delete p3" {
					n++
				}
			}
			if n != 1 {
				return fmt.Errorf("reported %d times", n)
			}
			return nil
		})
	}
}

// After a crash of the owner, its pending objects are queued as new work. Only objects that it has handled are
// reported as initial, which controllers queue at low priority.
func TestPendingObjectsAreNotInitial(t *testing.T) {
	t.Run("after a crash", func(t *testing.T) { testPendingObjects(t, true) })
	t.Run("after a crash soon after the start", func(t *testing.T) { testPendingObjects(t, false) })
}

// handled waits until the member's Lease has a version that is at least as new as those of some parents, or with want
// false, until it has an older one.
func (w *world) handled(member string, names []string, want bool) {
	w.T.Helper()
	eventually(w.T, fmt.Sprintf("%s has handled %v: %t", member, names, want), func() error {
		var lease coordinationv1.Lease
		key := client.ObjectKey{Namespace: w.Namespace, Name: lbv1alpha1.MemberName(members.Name, member)}
		if err := w.Client.Get(w.T.Context(), key, &lease); err != nil {
			return err
		}
		var handled sharding.Versions
		if err := json.Unmarshal([]byte(lease.Annotations[lbv1alpha1.AnnotationHandled]), &handled); err != nil {
			return err
		}
		for _, name := range names {
			parent := &corev1.ConfigMap{ObjectMeta: w.metaOf(name)}
			if err := w.Client.Get(w.T.Context(), client.ObjectKeyFromObject(parent), parent); err != nil {
				return err
			}
			if c, err := membership.Compare(handled[parents], sharding.Version(parent.ResourceVersion)); err != nil || c >= 0 != want {
				return fmt.Errorf("handled %s, and %s is at %s", handled, name, parent.ResourceVersion)
			}
		}
		return nil
	})
}

// The next owner reports objects as pending until it has handled them, as it may crash, too.
func TestPendingObjectsStayPendingAtTheNextOwner(t *testing.T) {
	w := newWorld(t)
	const n = 40
	var reconciles sync.RWMutex
	w.build = reconciling(func(context.Context, *participant, reconcile.Request) error {
		reconciles.RLock()
		defer reconciles.RUnlock()
		return nil
	})
	w.users(n, 1)
	a := w.join("a", nil)
	b := w.join("b", func(o *sharded.Options) { o.LeaveTimeout = -1 })
	w.shared(a, b)
	var pending []string
	for i := range n {
		if name := fmt.Sprintf("p%d", i); w.Slice("b").Owned.Has(w.vnOf(&corev1.ConfigMap{ObjectMeta: w.metaOf(name)})) {
			pending = append(pending, name)
		}
	}
	w.users(2*n, 1)
	w.handled("b", pending, true)
	b.gate.Close()
	w.users(2*n, 2)
	w.handled("a", pending, true)
	reconciles.Lock()
	resume := sync.OnceFunc(reconciles.Unlock)
	defer resume()
	w.Expire("b")
	w.shared(a)
	w.handled("a", pending, false)
	resume()
	w.handled("a", pending, true)
}

func testPendingObjects(t *testing.T, settled bool) {
	w := newWorld(t)
	const n = 40
	w.users(n, 1)
	h := &handler{state: make(map[string]string)}
	w.build = func(p *participant) error {
		if p.name == "a" {
			informer, err := sharded.OwnInformer(t.Context(), p.mgr.GetCache(), &corev1.ConfigMap{})
			if err != nil {
				return err
			}
			if _, err := informer.AddEventHandler(h); err != nil {
				return err
			}
		}
		return buildParents(p)
	}
	a := w.join("a", nil)
	b := w.join("b", func(o *sharded.Options) { o.LeaveTimeout = -1 })
	w.shared(a, b)
	w.reconciled(n, 1)
	var moved []string
	for i := range n {
		name := fmt.Sprintf("p%d", i)
		if w.Slice("b").Owned.Has(w.vnOf(&corev1.ConfigMap{ObjectMeta: w.metaOf(name)})) {
			moved = append(moved, name)
		}
	}
	if settled {
		w.users(2*n, 1) // later events, so that the caches have seen the last one of every object
		w.handled("a", moved, true)
		w.handled("b", moved, true)
	}
	b.gate.Close()
	pending := moved[:len(moved)/3]
	newer := make([]string, n) // objects of a, too
	for i := range newer {
		newer[i] = fmt.Sprintf("p%d", 2*n+i)
	}
	for _, name := range slices.Concat(pending, newer) {
		if err := w.user(name, 2); err != nil {
			t.Fatal(err)
		}
	}
	w.handled("a", pending, true)
	before := len(h.all())
	w.Expire("b")
	w.shared(a)
	eventually(t, "a reconciles what was pending", func() error {
		for _, name := range moved {
			added := slices.ContainsFunc(h.all()[before:], func(call string) bool {
				return call == fmt.Sprintf("add initial=%t %s", !slices.Contains(pending, name), name) ||
					(!settled && !slices.Contains(pending, name)) // it may be unknown that it was handled
			})
			if !added {
				return fmt.Errorf("%s was not added as it should: %v", name, h.all()[before:])
			}
		}
		return nil
	})
}
