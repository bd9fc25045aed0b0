package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// release drains a Virtual Node, and calls resume once the member has observed that. It returns the versions that the
// member reports to the next owner.
func (p *participant) release(vn sharding.VirtualNode, resume func()) (known *sharding.Versions) {
	p.T.Helper()
	p.Stop()
	p.Write(p.name, func(s *sharding.Slice) {
		s.Owned = nil
		s.Grants = nil
		s.Draining = []sharding.Order{{Epoch: s.Epoch, VNs: sharding.SetOf(vn)}}
	})
	eventually(p.T, "released", func() error {
		s := p.Slice(p.name)
		if s.Status.Epoch == s.Epoch {
			resume()
		}
		if len(s.Status.Released) == 0 {
			return fmt.Errorf("status %+v", s.Status)
		}
		known = s.Status.Released[0].Known
		return nil
	})
	return known
}

// pauseWatches delays all events until resume is called.
func (p *participant) pauseWatches() (resume func()) {
	p.T.Helper()
	paused, resume := context.WithCancel(p.T.Context())
	var waiting sync.Map
	p.gate.Fail(func(r *http.Request) *http.Response {
		waiting.Store(r.URL.Path, true)
		<-paused.Done()
		return nil
	})
	eventually(p.T, "watches paused", func() error {
		p.gate.EndWatches()
		if _, ok := waiting.Load("/api/v1/configmaps"); !ok {
			return errors.New("the watch of parents is open")
		}
		return nil
	})
	return resume
}

func newer(known *sharding.Versions, than client.Object) bool {
	if known == nil {
		return false
	}
	n, err := membership.Compare((*known)[parents], sharding.Version(than.GetResourceVersion()))
	return err == nil && n > 0
}

// The response to the removal of the last finalizer does not have the version of the deletion.
func TestAReleaseWaitsForTheRemovalOfAFinalizer(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	a := w.join("a", nil)
	w.shared(a)
	parent := &corev1.ConfigMap{ObjectMeta: w.metaOf("p0")}
	parent.Finalizers = []string{"example.com/cleanup"}
	if err := errors.Join(w.Client.Create(t.Context(), parent), w.Client.Delete(t.Context(), parent)); err != nil {
		t.Fatal(err)
	}
	w.shared(a)
	resume := a.pauseWatches()
	if err := a.mgr.GetClient().Patch(t.Context(), parent, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))); err != nil {
		t.Fatal(err)
	}
	if known := a.release(w.vnOfName("p0"), resume); !newer(known, parent) {
		t.Errorf("released with %v, want a version after %s", known, parent.ResourceVersion)
	}
}

// The event of the first deletion does not have the version of the second one.
func TestTheNextOwnerListsAfterTwoDeletionsOfOneName(t *testing.T) {
	w := newWorld(t)
	w.build = buildNothing
	w.users(1, 1)
	a := w.join("a", nil)
	w.shared(a)
	resume := a.pauseWatches()
	c := a.mgr.GetClient()
	parent := func() client.Object { return &corev1.ConfigMap{ObjectMeta: w.metaOf("p0")} }
	if err := errors.Join(c.Delete(t.Context(), parent()), c.Create(t.Context(), parent()), c.Delete(t.Context(), parent())); err != nil {
		t.Fatal(err)
	}
	if known := a.release(w.vnOfName("p0"), resume); known != nil {
		t.Errorf("released with %v, want no versions", known)
	}
}

// A slowPatch calls wait before its request is sent.
type slowPatch struct{ wait func() }

func (slowPatch) Type() types.PatchType { return types.MergePatchType }

func (p slowPatch) Data(client.Object) ([]byte, error) {
	p.wait()
	return []byte(`{"data":{"late":"true"}}`), nil
}

func TestAReleaseWaitsForAWriteThatEndsAfterItsReconcile(t *testing.T) {
	w := newWorld(t)
	paused, resume := context.WithCancel(t.Context())
	defer resume()
	sending := make(chan struct{})
	result := make(chan error, 1)
	w.build = reconciling(func(ctx context.Context, p *participant, req reconcile.Request) error {
		if req.Namespace != w.Namespace {
			return nil
		}
		go func() {
			patch := slowPatch{func() { close(sending); <-paused.Done() }}
			result <- p.mgr.GetClient().Patch(context.WithoutCancel(ctx), &corev1.ConfigMap{ObjectMeta: w.metaOf("p0")}, patch)
		}()
		<-sending
		return nil
	})
	a := w.join("a", nil)
	w.shared(a)
	parent := &corev1.ConfigMap{ObjectMeta: w.metaOf("p0")}
	if err := w.Client.Create(t.Context(), parent); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the reconcile has ended", func() error {
		for _, r := range w.Tape.All() {
			if r.Kind == history.Finished {
				return nil
			}
		}
		return errors.New("no record")
	})
	if known := a.release(w.vnOf(parent), resume); !newer(known, parent) {
		t.Errorf("released with %v, want a version after %s", known, parent.ResourceVersion)
	}
	if err := <-result; err != nil {
		t.Error(err)
	}
}

// After an outage of any length, the next owners need to know which objects were pending.
func TestHandledVersionsAreKeptWhileAMemberHasNoSlice(t *testing.T) {
	w := newWorldOn(t, members.Shared(t), members.LeasesFor(4*time.Second))
	w.users(1, 1)
	w.shared(w.join("a", nil))
	w.handled("a", nil, true)
	w.Stop()
	lease := &coordinationv1.Lease{}
	lease.Namespace = w.Namespace
	lease.Name = lbv1alpha1.MemberName(members.Name, "a")
	if err := w.Client.Patch(t.Context(), lease, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"holderIdentity":null}}`))); err != nil {
		t.Fatal(err)
	}
	later := time.Now().Add(3 * w.Policy.LeaseDuration)
	eventually(t, "a later renewal", func() error {
		err := w.Client.Get(t.Context(), client.ObjectKeyFromObject(lease), lease)
		if err == nil && lease.Spec.RenewTime.Time.Before(later) {
			return fmt.Errorf("renewed at %s", lease.Spec.RenewTime)
		}
		return err
	})
	if lease.Annotations[lbv1alpha1.AnnotationHandled] == "" {
		t.Errorf("annotations %v, want %s", lease.Annotations, lbv1alpha1.AnnotationHandled)
	}
}
