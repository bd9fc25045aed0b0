package karpenter

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

const (
	// A pass runs after each change, but at least passPause after the last one. Without changes it runs after passPeriod.
	passPause  = 250 * time.Millisecond
	passPeriod = 2 * time.Second
)

// byName has objects of a watch. They must not be modified.
type byName = map[string]*unstructured.Unstructured

// watches has the objects that the passes of one goroutine read. It starts the watch of a resource when that is first read.
type watches struct {
	*claims
	running   *sync.WaitGroup
	informers map[schema.GroupVersionResource]cache.SharedIndexInformer
	changes   chan struct{}
}

func newWatches(k *claims, running *sync.WaitGroup) *watches {
	return &watches{claims: k, running: running, informers: map[schema.GroupVersionResource]cache.SharedIndexInformer{}, changes: make(chan struct{}, 1)}
}

// wake asks for another pass. Any goroutine may call it.
func (w *watches) wake() {
	select {
	case w.changes <- struct{}{}:
	default:
	}
}

var errNotListed = errors.New("not listed yet")

// loop runs passes until ctx ends. An error that repeats is logged once.
func (w *watches) loop(ctx context.Context, pass func() error) {
	for last := ""; ctx.Err() == nil; {
		err := pass()
		if err != nil && err.Error() != last && !errors.Is(err, errNotListed) && ctx.Err() == nil {
			w.log.Error(err, "Following Karpenter's objects, will retry")
		}
		last = fmt.Sprint(err)
		w.clock.Sleep(passPause)
		select {
		case <-ctx.Done():
		case <-w.changes:
		case <-w.clock.After(passPeriod):
		}
	}
}

// list returns all objects of a resource. The status of a Node has only its faults.
func (w *watches) list(ctx context.Context, resource schema.GroupVersionResource) (byName, error) {
	informer := w.informers[resource]
	if informer == nil {
		informer = dynamicinformer.NewFilteredDynamicInformer(w.client, resource, "", 0, nil, nil).Informer()
		wake := func(any) { w.wake() }
		_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: wake, DeleteFunc: wake, UpdateFunc: func(any, any) { w.wake() }})
		if err := errors.Join(err, informer.SetTransform(shrink)); err != nil {
			return nil, fmt.Errorf("watching %s: %w", resource.Resource, err)
		}
		w.informers[resource] = informer
		w.running.Go(func() { informer.RunWithContext(ctx) })
	}
	if !informer.HasSynced() {
		return nil, fmt.Errorf("%s: %w", resource.Resource, errNotListed)
	}
	out := byName{}
	for _, obj := range informer.GetStore().List() {
		object := obj.(*unstructured.Unstructured)
		out[object.GetName()] = object
	}
	return out, nil
}

func shrink(obj any) (any, error) {
	if object, is := obj.(*unstructured.Unstructured); is {
		object.SetManagedFields(nil)
		if object.GetKind() == "Node" {
			object.Object["status"] = map[string]any{"conditions": faultsOf(object)}
		}
	}
	return obj, nil
}

// class returns a node class.
func (w *watches) class(ctx context.Context, ref configv1alpha1.NodeClassReference) (*unstructured.Unstructured, error) {
	mapping, err := w.mapper.RESTMapping(schema.GroupKind{Group: ref.Group, Kind: ref.Kind})
	if err != nil {
		return nil, fmt.Errorf("finding the kind of the node class: %w", err)
	}
	all, err := w.list(ctx, mapping.Resource)
	if err == nil && all[ref.Name] == nil {
		err = fmt.Errorf("%s %s does not exist", ref.Kind, ref.Name)
	}
	return all[ref.Name], err
}

// poolsAndMembers returns all NodePools, NodeClaims and Nodes.
func (w *watches) poolsAndMembers(ctx context.Context) (allPools, allClaims, allNodes byName, err error) {
	allPools, poolsErr := w.list(ctx, nodePools)
	allClaims, claimsErr := w.list(ctx, nodeClaims)
	allNodes, nodesErr := w.list(ctx, nodes)
	return allPools, allClaims, allNodes, errors.Join(poolsErr, claimsErr, nodesErr)
}
