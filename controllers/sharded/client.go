package sharded

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/drover-sh/drover/internal/sharding"
)

// wrap returns a client that reads with readClient, and sends all writes through the guard.
func (g *guard) wrap(readClient client.WithWatch) client.Client {
	return interceptor.NewClient(readClient, interceptor.Funcs{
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
}

func (g *guard) create(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
	send := func(ctx context.Context) error { return g.writer.Create(ctx, obj, opts...) }
	return g.send(ctx, write{verb: "create", send: send, object: getterFor(obj), isCreate: true})
}

func (g *guard) update(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.UpdateOption) error {
	send := func(ctx context.Context) error { return g.writer.Update(ctx, obj, opts...) }
	return g.send(ctx, write{verb: "update", send: send, object: getterFor(obj)})
}

func (g *guard) patch(ctx context.Context, _ client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	patch = g.withUIDCheck(ctx, obj, patch)
	send := func(ctx context.Context) error { return g.writer.Patch(ctx, obj, patch, opts...) }
	return g.send(ctx, write{verb: "patch", send: send, object: getterFor(obj)})
}

func (g *guard) apply(ctx context.Context, _ client.WithWatch, config runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	send := func(ctx context.Context) error { return g.writer.Apply(ctx, config, opts...) }
	return g.send(ctx, write{verb: "apply", send: send, object: getterForApply(config)})
}

func (g *guard) delete(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
	opts = g.withUIDPrecondition(ctx, obj, opts)
	send := func(ctx context.Context) error { return g.writer.Delete(ctx, obj, opts...) }
	return g.send(ctx, write{verb: "delete", send: send, object: getterFor(obj), noVersion: true, isDelete: true})
}

// deleteAllOf deletes a collection. For a kind in the WatchGroup, the deletion is limited to one Virtual Node, because other reconciles and
// other members may be working on objects in the other Virtual Nodes.
func (g *guard) deleteAllOf(ctx context.Context, _ client.WithWatch, obj client.Object, opts ...client.DeleteAllOfOption) error {
	var options client.DeleteAllOfOptions
	options.ApplyOptions(opts)
	options.ListOptions.Raw = options.ListOptions.Raw.DeepCopy() // AsListOptions writes the selectors into it
	w := write{verb: "delete all of", object: getterFor(obj), namespace: options.Namespace, noVersion: true, isDeleteAllOf: true}
	w.vn, w.hasVN = g.caches.mapping.virtualNodeOfKey(client.ObjectKey{Namespace: options.Namespace})
	k := g.kindOf(obj)
	if k != nil && k.covers(options.Namespace) && !isUnguarded(ctx) {
		j := jobFrom(ctx)
		_, usesLabels := g.caches.mapping.(labelMapping)
		if usesLabels && j.reconcilesObject() {
			w.vn = j.Ticket.VN
			w.hasVN = true
			selector, err := labels.Parse(options.AsListOptions().LabelSelector)
			if err == nil && g.caches.completeReads {
				err = g.deleteOutsideOf(ctx, k, w.vn, &options)
			}
			if err != nil {
				return fmt.Errorf("%s %T: %w", w.verb, obj, err)
			}
			options.LabelSelector = restrictToVirtualNode(selector, w.vn)
		}
		if !w.hasVN {
			return fmt.Errorf("%s %T: the request cannot be limited to one Virtual Node: %w", w.verb, obj, ErrNotOwned)
		}
	}
	w.send = func(ctx context.Context) error { return g.writer.DeleteAllOf(ctx, obj, &options) }
	return g.send(ctx, w)
}

// deleteOutsideOf deletes, one by one, the objects that a DeleteAllOf selects outside of vn. These include objects without a label. If another
// member owns one of them, it deletes nothing, and fails with ErrNotOwned.
func (g *guard) deleteOutsideOf(ctx context.Context, k *kind, vn sharding.VirtualNode, options *client.DeleteAllOfOptions) error {
	if k.namespaced && options.Namespace == metav1.NamespaceAll {
		return nil // the API server refuses to delete a collection in all namespaces
	}
	selected, err := k.listLive(ctx, g.caches.transfers.apiReader, k.newMetadataList, options.Namespace, &options.ListOptions)
	if err != nil {
		return err
	}
	outside := slices.DeleteFunc(selected, func(obj client.Object) bool { return g.caches.isInAny(obj, sharding.SetOf(vn)) })
	for _, obj := range outside {
		objectVN, err := g.caches.mapping.virtualNodeOf(obj)
		if err == nil && !g.caches.ownsOrIsDraining(objectVN) {
			return fmt.Errorf("%s: %w", storeKeyOf(obj), ErrNotOwned)
		}
	}
	for _, obj := range outside {
		obj.GetObjectKind().SetGroupVersionKind(k.gvk)
		if err := g.delete(ctx, nil, obj, &options.DeleteOptions); client.IgnoreNotFound(err) != nil {
			return err
		}
	}
	return nil
}

// restrictToVirtualNode returns a selector for the objects in vn that match selector.
func restrictToVirtualNode(selector labels.Selector, vn sharding.VirtualNode) labels.Selector {
	inVN := labels.SelectorFromSet(labels.Set{sharding.LabelVirtualNode: vn.LabelValue()})
	requirements, _ := inVN.Requirements()
	return selector.Add(requirements...)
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
	return g.send(ctx, write{verb: "update " + name + " of", send: send, object: getterFor(obj), noVersion: hasOwnBody})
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
	return g.send(ctx, write{verb: "apply " + name + " of", send: send, object: getterForApply(config)})
}
