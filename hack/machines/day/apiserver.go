package main

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// apiServer has the cluster's objects. Karpenter writes to controller-runtime's fake client, and reads from a cache that is never behind.
// The objects that only the simulator writes, such as pods, are only in the cache.
type apiServer struct {
	client client.Client
	cache  *objectCache
	// mu makes the cache see the writes in their order.
	mu     sync.Mutex
	stored client.WithWatch
}

func newAPIServer(evict func(pod types.NamespacedName) error) *apiServer {
	// The default tracker also keeps managed fields, which is slow.
	tracker := clienttesting.NewObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder())
	a := &apiServer{cache: newObjectCache(),
		stored: fake.NewClientBuilder().WithObjectTracker(tracker).WithStatusSubresource(&v1.NodeClaim{}, &v1.NodePool{}).Build()}
	a.client = interceptor.NewClient(a.stored, interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
			return a.cache.Get(ctx, key, into)
		},
		List: func(ctx context.Context, _ client.WithWatch, into client.ObjectList, opts ...client.ListOption) error {
			return a.cache.List(ctx, into, opts...)
		},
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			o.SetUID(uuid.NewUUID())
			o.SetGeneration(1)
			o.SetCreationTimestamp(metav1.Now())
			return a.write(ctx, o, func() error { return c.Create(ctx, o, opts...) })
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			return a.write(ctx, o, func() error { return c.Update(ctx, o, opts...) })
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, opts ...client.PatchOption) error {
			return a.write(ctx, o, func() error { return c.Patch(ctx, o, patch, opts...) })
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			return a.write(ctx, o, func() error { return c.Delete(ctx, o, opts...) })
		},
		SubResourceUpdate: func(ctx context.Context, c client.Client, name string, o client.Object, opts ...client.SubResourceUpdateOption) error {
			return a.write(ctx, o, func() error { return c.SubResource(name).Update(ctx, o, opts...) })
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, name string, o client.Object, patch client.Patch, opts ...client.SubResourcePatchOption) error {
			return a.write(ctx, o, func() error { return c.SubResource(name).Patch(ctx, o, patch, opts...) })
		},
		SubResourceCreate: func(_ context.Context, _ client.Client, name string, o, _ client.Object, _ ...client.SubResourceCreateOption) error {
			if name != "eviction" {
				return fmt.Errorf("the subresource %s is not simulated", name)
			}
			return evict(client.ObjectKeyFromObject(o))
		},
	})
	return a
}

// write changes an object, and passes the result to the cache.
func (a *apiServer) write(ctx context.Context, object client.Object, change func() error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	changeErr := change()
	// The fake client may report an error after it has removed the last finalizer, and with it the object.
	result := reflect.New(reflect.TypeOf(object).Elem()).Interface().(client.Object)
	switch err := a.stored.Get(ctx, client.ObjectKeyFromObject(object), result); {
	case apierrors.IsNotFound(err):
		a.cache.remove(object)
	case err != nil:
		return err
	case changeErr == nil:
		a.cache.set(result)
	}
	return changeErr
}
