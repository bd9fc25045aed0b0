package membership

import (
	"context"
	"errors"
	"maps"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// watchSlices follows the member's slice, and those of its peers if they are followed.
func (e *Member) watchSlices(ctx context.Context) error {
	informer, err := e.slices.GetInformer(ctx, &lbv1alpha1.VirtualNodeSlice{}, cache.BlockUntilSynced(false))
	if err != nil {
		return err
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc:    func(obj any) { e.observe(obj.(*lbv1alpha1.VirtualNodeSlice)) },
		UpdateFunc: func(_, obj any) { e.observe(obj.(*lbv1alpha1.VirtualNodeSlice)) },
		DeleteFunc: func(obj any) {
			if last, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
				obj = last.Obj
			}
			if o, ok := obj.(*lbv1alpha1.VirtualNodeSlice); ok {
				e.removed(o)
			}
		},
	})
	return err
}

func (e *Member) observe(obj *lbv1alpha1.VirtualNodeSlice) {
	s, err := wire.Slice(obj)
	if err != nil {
		e.Log.Error(err, "slice refused")
		return
	}
	if e.peers != nil {
		e.mu.Lock()
		if old, ok := e.peers[s.Member]; !ok || notOlder(s.Version, old.Version) {
			e.peers[s.Member] = s
			e.wakeReaders()
		}
		e.mu.Unlock()
	}
	if obj.Name != e.key().Name {
		return
	}
	e.Do(func(m *sharding.Member) {
		if err := m.Observe(s, Now()); err != nil {
			e.Log.Error(err, "slice has malformed versions: listing instead", "epoch", s.Epoch)
		}
	})
}

func (e *Member) removed(obj *lbv1alpha1.VirtualNodeSlice) {
	e.mu.Lock()
	if old, ok := e.peers[obj.Spec.Member]; ok && notOlder(obj.ResourceVersion, old.Version) {
		delete(e.peers, obj.Spec.Member)
		e.wakeReaders()
	}
	e.mu.Unlock()
	if obj.Name == e.key().Name {
		e.Do((*sharding.Member).Removed)
	}
}

// notOlder reports whether a is not older than b, or cannot be compared with it.
func notOlder(a, b string) bool {
	n, err := Compare(sharding.Version(a), sharding.Version(b))
	return err != nil || n >= 0
}

// Peers returns the slices of all members of the group, including this one, by member, as last observed. It is nil
// unless New was called with followPeers.
func (e *Member) Peers() map[string]sharding.Slice {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return maps.Clone(e.peers)
}

// writeStatus writes the status of the member's slice after each change.
func (e *Member) writeStatus(ctx context.Context) {
	for delay := time.Duration(0); Sleep(ctx, delay); {
		select {
		case <-ctx.Done():
			return
		case <-e.publish:
		}
		e.mu.Lock()
		status, changed := e.m.Status(Now())
		version := e.m.Slice().Version
		e.mu.Unlock()
		if !changed {
			continue
		}
		obj := &lbv1alpha1.VirtualNodeSlice{Status: wire.SliceStatus(status)} // the API server ignores everything else
		obj.Name = e.key().Name
		obj.Namespace = e.key().Namespace
		obj.ResourceVersion = version
		request, cancel := context.WithTimeout(ctx, e.Policy.RequestTimeout)
		err := e.api.Status().Update(request, obj)
		if apierrors.IsConflict(err) {
			err = e.api.Get(request, e.key(), obj)
		}
		cancel()
		if err == nil {
			e.observe(obj)
			e.Look(func(m *sharding.Member) {
				if m.Slice().Version == version {
					err = errors.New("the slice is malformed, or of another session")
				}
			})
		}
		if err != nil {
			e.LogRetry(err, "status not written")
			delay = Longer(delay)
			wake(e.publish)
			continue
		}
		delay = 0
	}
}

// Longer returns the delay before the next try. delay is the one before the try that has failed, 0 if there was none.
func Longer(delay time.Duration) time.Duration {
	return wait.Jitter(backoff.Next(delay, 50*time.Millisecond, 8*time.Second), 0.2)
}

// Sleep waits for d or until ctx ends, and returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return ctx.Err() == nil
	}
}
