package sharded

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
)

// A guard sends writes only while the member may write. It checks all writes of a reconcile, and all writes of the
// group's kinds.
type guard struct {
	caches  *caches
	writer  client.Client // without a rate limiter
	limiter flowcontrol.RateLimiter
}

type unguardedKey struct{}

// Unguarded returns a context in which the group's client writes without a check. It is for writes that do not belong
// to one member, such as creating a default object. Several members may send them at the same time.
func Unguarded(ctx context.Context) context.Context {
	return context.WithValue(ctx, unguardedKey{}, true)
}

// A write is one request that changes an object.
type write struct {
	verb string
	send func(context.Context) error
	// object returns the object that is written; after the request, it has the response.
	object func() (client.Object, error)
	// noVersion is set if the response does not have the version of the object.
	noVersion bool
	// deletes is set for the deletion of one object. The watch reports its version.
	deletes bool
	// creates is set for the creation of an object, and collection for DeleteAllOf.
	creates, collection bool
	// placed is set if vn is the Virtual Node of the write. Otherwise it is that of object.
	placed bool
	vn     sharding.VirtualNode
}

// of is write.object for an object into which the response is decoded.
func of(obj client.Object) func() (client.Object, error) {
	return func() (client.Object, error) { return obj, nil }
}

// ofApply is write.object for an apply configuration.
func ofApply(config runtime.ApplyConfiguration) func() (client.Object, error) {
	return func() (client.Object, error) {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(config)
		return &unstructured.Unstructured{Object: content}, err
	}
}

// do sends a write if the member may write, and reports its version. The next owner of the Virtual Node waits until
// its caches include it.
func (g *guard) do(ctx context.Context, w write) error {
	obj, err := w.object()
	if err != nil {
		return fmt.Errorf("%s: %w", w.verb, err)
	}
	// Wait for the limiter first, as the permission to write is valid only briefly.
	if err := g.limiter.Wait(ctx); err != nil {
		return err
	}
	k := g.kindOf(obj)
	j := jobFrom(ctx)
	if ctx.Value(unguardedKey{}) != nil || (j == nil && k == nil) {
		return w.send(ctx)
	}
	err = g.send(ctx, j, k, obj, w)
	if errors.Is(err, ErrFenced) || errors.Is(err, ErrNotOwned) || errors.Is(err, ErrBlocked) {
		return fmt.Errorf("%s %T %s: %w", w.verb, obj, client.ObjectKeyFromObject(obj), err)
	}
	return err
}

// send sends a write in the Virtual Node of its object. j is nil outside of a reconcile, and k for a kind outside the group.
func (g *guard) send(ctx context.Context, j *job, k *kind, obj client.Object, w write) error {
	t := g.caches.transfers
	transferable := t != nil && k != nil && !w.creates
	adopted := inPlace
	if transferable && !w.collection {
		var err error
		adopted, err = t.adopt(ctx, j, k, obj)
		if err != nil {
			return err
		}
	}
	if adopted != inPlace {
		w.vn = j.Ticket.VN
		w.placed = true
	}
	j, done, err := g.jobFor(j, k, obj, w)
	if err != nil {
		return err
	}
	defer done()
	if !transferable {
		return j.send(ctx, k, obj, w)
	}
	err = t.send(ctx, j, k, obj, w)
	if adopted == fetched && apierrors.IsConflict(err) {
		j.repeat.Store(true)
	}
	return err
}

// send sends a write of an object, and reports its version.
func (j *job) send(ctx context.Context, k *kind, obj client.Object, w write) error {
	ctx = context.WithValue(ctx, jobKey{}, j)
	report := j.caches.DoWork
	// The reconciler may return before a goroutine that writes.
	report(func(m *sharding.Member) { m.Retain(j.Ticket) })
	defer j.End()
	if k == nil {
		return j.Send(ctx, w.send)
	}
	key := keyOf(obj)
	cached, wasCached := k.store.get(key)
	if w.deletes && wasCached && cached.GetDeletionTimestamp() == nil { // the watch will report the deletion
		report(func(m *sharding.Member) { m.Deleting(j.Ticket, k.resource, key) })
		err := j.Send(ctx, w.send)
		report(func(m *sharding.Member) { m.DeletionAnswered(j.Ticket, k.resource, key, err == nil, membership.Now()) })
		return err
	}
	if err := j.Send(ctx, w.send); err != nil {
		return err
	}
	response, err := w.object()
	if err != nil || w.noVersion || (finalized(response) && (!wasCached || cached.GetUID() != response.GetUID())) {
		report(func(m *sharding.Member) { m.Wrote(j.Ticket, k.resource, "") })
		return nil
	}
	j.found(response)
	report(func(m *sharding.Member) {
		m.Wrote(j.Ticket, k.resource, sharding.Version(response.GetResourceVersion()))
		if now, ok := k.store.get(key); ok && finalized(response) && now.GetUID() == response.GetUID() {
			m.Deleting(j.Ticket, k.resource, key)
			m.DeletionAnswered(j.Ticket, k.resource, key, true, membership.Now())
		}
	})
	return nil
}

// finalized reports whether a write has deleted an object by removing its last finalizer. The response then has the
// version from before the write.
func finalized(response client.Object) bool {
	return response.GetDeletionTimestamp() != nil && len(response.GetFinalizers()) == 0 &&
		ptr.Deref(response.GetDeletionGracePeriodSeconds(), 0) == 0
}

// kindOf returns the kind of an object, nil if it is not in the group.
func (g *guard) kindOf(obj client.Object) *kind {
	gvk, err := g.writer.GroupVersionKindFor(obj)
	if err != nil {
		return nil
	}
	return g.caches.byKind[gvk.GroupKind()]
}

// jobFor returns the job of a write: that of the reconcile, unless the object is in another Virtual Node. The member
// must own that one, too.
func (g *guard) jobFor(j *job, k *kind, obj client.Object, w write) (*job, func(), error) {
	vn, err := g.caches.mapping.of(obj)
	if w.placed {
		vn = w.vn
		err = nil
	}
	if k == nil || (j != nil && (err != nil || vn == j.Ticket.VN)) {
		return j, func() {}, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("a write of a kind of the group needs the context of Reconcile, or an object with its %s: %w",
			g.caches.mapping.needs(), ErrNotOwned)
	}
	var single *job
	g.caches.DoWork(func(*sharding.Member) { single, err = g.caches.beginSingle(vn) })
	if err != nil {
		return nil, nil, err
	}
	return single, single.end, nil
}

// guarded returns a client that reads with one client and sends writes through the guard.
func (g *guard) guarded(reads client.WithWatch) client.Client {
	return interceptor.NewClient(reads, interceptor.Funcs{
		Create: func(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			return g.do(ctx, write{verb: "create", object: of(obj), creates: true, send: func(ctx context.Context) error {
				return g.writer.Create(ctx, obj, opts...)
			}})
		},
		Update: func(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.UpdateOption) error {
			return g.do(ctx, write{verb: "update", object: of(obj), send: func(ctx context.Context) error {
				return g.writer.Update(ctx, obj, opts...)
			}})
		},
		Patch: func(ctx context.Context, _ client.WithWatch, obj client.Object, p client.Patch, opts ...client.PatchOption) error {
			p = g.sameObject(ctx, obj, p)
			return g.do(ctx, write{verb: "patch", object: of(obj), send: func(ctx context.Context) error {
				return g.writer.Patch(ctx, obj, p, opts...)
			}})
		},
		Apply: func(ctx context.Context, _ client.WithWatch, config runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
			return g.do(ctx, write{verb: "apply", object: ofApply(config), send: func(ctx context.Context) error {
				return g.writer.Apply(ctx, config, opts...)
			}})
		},
		Delete: func(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
			opts = g.sameDeletion(ctx, obj, opts)
			return g.do(ctx, write{verb: "delete", object: of(obj), noVersion: true, deletes: true, send: func(ctx context.Context) error {
				return g.writer.Delete(ctx, obj, opts...)
			}})
		},
		DeleteAllOf: func(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.DeleteAllOfOption) error {
			return g.deleteAllOf(ctx, obj, opts...)
		},
		SubResourceCreate: func(ctx context.Context, _ client.Client, name string, obj, sub client.Object, opts ...client.SubResourceCreateOption) error {
			return g.do(ctx, write{verb: "create " + name + " of", object: of(obj), noVersion: true, send: func(ctx context.Context) error {
				return g.writer.SubResource(name).Create(ctx, obj, sub, opts...)
			}})
		},
		SubResourceUpdate: func(ctx context.Context, _ client.Client, name string, obj client.Object, opts ...client.SubResourceUpdateOption) error {
			var o client.SubResourceUpdateOptions
			o.ApplyOptions(opts)
			return g.do(ctx, write{verb: "update " + name + " of", object: of(obj), noVersion: o.SubResourceBody != nil, send: func(ctx context.Context) error {
				return g.writer.SubResource(name).Update(ctx, obj, opts...)
			}})
		},
		SubResourcePatch: func(ctx context.Context, _ client.Client, name string, obj client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
			var o client.SubResourcePatchOptions
			o.ApplyOptions(opts)
			p = g.sameObject(ctx, obj, p)
			return g.do(ctx, write{verb: "patch " + name + " of", object: of(obj), noVersion: o.SubResourceBody != nil, send: func(ctx context.Context) error {
				return g.writer.SubResource(name).Patch(ctx, obj, p, opts...)
			}})
		},
		SubResourceApply: func(ctx context.Context, _ client.Client, name string, config runtime.ApplyConfiguration, opts ...client.SubResourceApplyOption) error {
			return g.do(ctx, write{verb: "apply " + name + " of", object: ofApply(config), send: func(ctx context.Context) error {
				return g.writer.SubResource(name).Apply(ctx, config, opts...)
			}})
		},
	})
}

// deleteAllOf deletes objects of a kind of the group only in one Virtual Node. Other reconciles and members may
// be working on the others.
func (g *guard) deleteAllOf(ctx context.Context, obj client.Object, opts ...client.DeleteAllOfOption) error {
	var o client.DeleteAllOfOptions
	o.ApplyOptions(opts)
	w := write{verb: "delete all of", object: of(obj), noVersion: true, collection: true}
	w.vn, w.placed = g.caches.mapping.at(client.ObjectKey{Namespace: o.Namespace})
	if j := jobFrom(ctx); g.kindOf(obj) != nil && ctx.Value(unguardedKey{}) == nil {
		if _, ok := g.caches.mapping.(byLabel); ok && j.reconciles() {
			w.vn = j.Ticket.VN
			w.placed = true
			own := labels.SelectorFromSet(labels.Set{sharding.LabelVirtualNode: w.vn.LabelValue()})
			if o.LabelSelector != nil {
				requirements, _ := own.Requirements()
				own = o.LabelSelector.Add(requirements...)
			}
			opts = append(opts[:len(opts):len(opts)], client.MatchingLabelsSelector{Selector: own})
		} else if !w.placed {
			return fmt.Errorf("%s %T: the request cannot be limited to one Virtual Node: %w", w.verb, obj, ErrNotOwned)
		}
	}
	w.send = func(ctx context.Context) error { return g.writer.DeleteAllOf(ctx, obj, opts...) }
	return g.do(ctx, w)
}
