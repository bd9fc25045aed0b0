package sharded

import (
	"context"
	"fmt"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/drover-sh/drover/internal/sharding/hide"
)

// A managerClient is the client that the manager uses. Its writes go through a guard as soon as the process has a member.
type managerClient struct {
	// Client does all reads, and the writes of a process without a member.
	client.Client
	guarded atomic.Pointer[client.Client]
}

func (c *managerClient) writer() client.Client {
	if guarded := c.guarded.Load(); guarded != nil {
		return *guarded
	}
	return c.Client
}

func (c *managerClient) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	return c.writer().Create(ctx, obj, opts...)
}

func (c *managerClient) Update(ctx context.Context, obj client.Object, opts ...client.UpdateOption) error {
	return c.writer().Update(ctx, obj, opts...)
}

func (c *managerClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	return c.writer().Patch(ctx, obj, patch, opts...)
}

func (c *managerClient) Apply(ctx context.Context, config runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	return c.writer().Apply(ctx, config, opts...)
}

func (c *managerClient) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	return c.writer().Delete(ctx, obj, opts...)
}

func (c *managerClient) DeleteAllOf(ctx context.Context, obj client.Object, opts ...client.DeleteAllOfOption) error {
	return c.writer().DeleteAllOf(ctx, obj, opts...)
}

func (c *managerClient) Status() client.SubResourceWriter { return c.writer().Status() }

func (c *managerClient) SubResource(name string) client.SubResourceClient {
	return c.writer().SubResource(name)
}

// Watch implements client.WithWatch, if the client that reads does.
func (c *managerClient) Watch(ctx context.Context, list client.ObjectList, opts ...client.ListOption) (watch.Interface, error) {
	watcher, canWatch := c.Client.(client.WithWatch)
	if !canWatch {
		return nil, fmt.Errorf("a %T cannot watch", c.Client)
	}
	return watcher.Watch(ctx, list, opts...)
}

// useGuard sends all further writes through g.
func (c *managerClient) useGuard(g *guard) {
	var guarded client.Client = interceptor.NewClient(&managerClient{Client: c.Client}, interceptor.Funcs{
		Create:            g.create,
		Update:            g.update,
		Patch:             g.patch,
		Apply:             g.apply,
		Delete:            g.delete,
		DeleteAllOf:       g.deleteAllOf,
		SubResourceCreate: g.createSubResource,
		SubResourceUpdate: g.updateSubResource,
		SubResourcePatch:  g.patchSubResource,
		SubResourceApply:  g.applySubResource,
	})
	c.guarded.Store(&guarded)
}

func (g *guard) create(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
	send := func(ctx context.Context) error { return g.writer.Create(ctx, obj, opts...) }
	return g.send(ctx, write{verb: "create", send: send, object: getterFor(obj), isCreate: true})
}

func (g *guard) update(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.UpdateOption) error {
	send := func(ctx context.Context) error { return g.writer.Update(ctx, obj, opts...) }
	return g.send(ctx, write{verb: "update", send: send, object: getterFor(obj), isUpdate: true})
}

func (g *guard) patch(ctx context.Context, _ client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	patch = g.withUIDCheck(ctx, obj, patch)
	send := func(ctx context.Context) error { return g.writer.Patch(ctx, obj, patch, opts...) }
	return g.send(ctx, write{verb: "patch", send: send, object: getterFor(obj), isApply: patch.Type() == types.ApplyPatchType})
}

func (g *guard) apply(ctx context.Context, _ client.WithWatch, config runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	send := func(ctx context.Context) error { return g.writer.Apply(ctx, config, opts...) }
	defer hide.FromApplyConfiguration(config)
	return g.send(ctx, write{verb: "apply", send: send, object: getterForApply(config), isApply: true})
}

func (g *guard) delete(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
	opts = g.withUIDPrecondition(ctx, obj, opts)
	send := func(ctx context.Context) error { return g.writer.Delete(ctx, obj, opts...) }
	return g.send(ctx, write{verb: "delete", send: send, object: getterFor(obj), noVersion: true, isDelete: true})
}

func (g *guard) deleteAllOf(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.DeleteAllOfOption) error {
	var options client.DeleteAllOfOptions
	options.ApplyOptions(opts)
	send := func(ctx context.Context) error { return g.writer.DeleteAllOf(ctx, obj, opts...) }
	w := write{verb: "delete all of", send: send, object: getterFor(obj), namespace: options.Namespace, noVersion: true, isDeleteAllOf: true}
	w.vn, w.hasVN = g.caches.mapping.virtualNodeOfKey(client.ObjectKey{Namespace: options.Namespace})
	return g.send(ctx, w)
}

func (g *guard) createSubResource(ctx context.Context, _ client.Client, name string, obj, subResource client.Object,
	opts ...client.SubResourceCreateOption) error {
	send := func(ctx context.Context) error {
		return g.writer.SubResource(name).Create(ctx, obj, subResource, opts...)
	}
	return g.send(ctx, write{verb: "create " + name + " of", send: send, object: getterFor(obj), noVersion: true})
}

func (g *guard) updateSubResource(ctx context.Context, _ client.Client, name string, obj client.Object,
	opts ...client.SubResourceUpdateOption) error {
	var options client.SubResourceUpdateOptions
	options.ApplyOptions(opts)
	hasOwnBody := options.SubResourceBody != nil // if so, the response is not decoded into obj
	send := func(ctx context.Context) error { return g.writer.SubResource(name).Update(ctx, obj, opts...) }
	return g.send(ctx, write{verb: "update " + name + " of", send: send, object: getterFor(obj), noVersion: hasOwnBody, isUpdate: !hasOwnBody})
}

func (g *guard) patchSubResource(ctx context.Context, _ client.Client, name string, obj client.Object, patch client.Patch,
	opts ...client.SubResourcePatchOption) error {
	var options client.SubResourcePatchOptions
	options.ApplyOptions(opts)
	hasOwnBody := options.SubResourceBody != nil // if so, the response is not decoded into obj
	patch = g.withUIDCheck(ctx, obj, patch)
	send := func(ctx context.Context) error { return g.writer.SubResource(name).Patch(ctx, obj, patch, opts...) }
	return g.send(ctx, write{verb: "patch " + name + " of", send: send, object: getterFor(obj), noVersion: hasOwnBody})
}

func (g *guard) applySubResource(ctx context.Context, _ client.Client, name string, config runtime.ApplyConfiguration,
	opts ...client.SubResourceApplyOption) error {
	send := func(ctx context.Context) error { return g.writer.SubResource(name).Apply(ctx, config, opts...) }
	defer hide.FromApplyConfiguration(config)
	return g.send(ctx, write{verb: "apply " + name + " of", send: send, object: getterForApply(config), isApply: true})
}
