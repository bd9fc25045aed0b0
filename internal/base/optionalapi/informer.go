package optionalapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
)

// State says whether the cache of an Informer is complete, and if not, why.
type State string

const (
	// Loading means that the Informer has neither read the objects, nor found that the API is missing or forbidden. This is the first state,
	// and an Informer never returns to it.
	Loading State = "Loading"
	// Synced means that the cache is complete. Like every cache, it can lag behind the API server, especially after an interruption.
	Synced State = "Synced"
	// Missing means that the cluster does not serve the API.
	Missing State = "Missing"
	// Forbidden means that the program may not list or watch the resource. Objects may exist that are not in the cache.
	Forbidden State = "Forbidden"
)

// Options configure an Informer. Only Versions is required.
type Options struct {
	// Versions lists the versions of one resource, with the preferred version first. The Informer reads the first version that the cluster
	// serves. It chooses again for each request, because an upgrade of the cluster can change the versions.
	Versions []schema.GroupVersionResource
	// Transform converts each *unstructured.Unstructured before it is stored in the cache.
	Transform cache.TransformFunc
	// Handler receives the events. The Informer is not Synced until Handler has received the objects of the first list.
	Handler cache.ResourceEventHandler
	// ClearIfMissing makes the Informer delete its cached objects when the cluster stops serving the API. By default the objects stay,
	// because during an upgrade some API servers may serve a version that others do not.
	ClearIfMissing bool
	// OnForbidden is called each time that a list or a watch is forbidden.
	OnForbidden func(error)
	// ForbiddenMessage replaces the default log message for a resource that has become forbidden. It should name the consequence.
	ForbiddenMessage string
}

// Informer caches the objects of a resource in all namespaces. Unlike a plain informer, it expects that the API may be missing or forbidden.
// It then tries again at least once a minute, and delivers the objects as soon as it can read them. It needs the verbs list and watch.
//
// A missing API is not logged. A forbidden resource is logged once, and its cached objects stay. Other errors are logged as usual, and do not
// change the State.
type Informer struct {
	client   dynamic.Interface
	opts     Options
	informer cache.SharedInformer
	// hasListed reports whether the first list has reached the cache and Options.Handler.
	hasListed cache.InformerSynced

	mu sync.Mutex
	// lastRefusal is Missing or Forbidden, whichever the API server answered last. It is Loading if the server has never refused a request.
	lastRefusal State
	// isRefused is true from a refused request until the next successful watch request.
	isRefused bool
}

// NewInformer returns an Informer. It sends no request until Run is called.
func NewInformer(client dynamic.Interface, opts Options) (*Informer, error) {
	i := &Informer{client: client, opts: opts, lastRefusal: Loading}
	listWatch := &cache.ListWatch{ListWithContextFunc: i.list, WatchFuncWithContext: i.watch}
	i.informer = cache.NewSharedIndexInformerWithOptions(
		cache.ToListWatcherWithWatchListSemantics(listWatch, client),
		&unstructured.Unstructured{},
		cache.SharedIndexInformerOptions{ObjectDescription: i.resourceName()},
	)
	if err := errors.Join(i.informer.SetTransform(opts.Transform), i.informer.SetWatchErrorHandlerWithContext(i.handleError)); err != nil {
		return nil, fmt.Errorf("preparing to watch %s: %w", i.resourceName(), err)
	}
	i.hasListed = i.informer.HasSynced
	if opts.Handler != nil {
		registration, err := i.informer.AddEventHandler(opts.Handler)
		if err != nil {
			return nil, fmt.Errorf("preparing to watch %s: %w", i.resourceName(), err)
		}
		i.hasListed = registration.HasSynced
	}
	return i, nil
}

// Run watches the resource until ctx ends. It logs to the logger in ctx.
func (i *Informer) Run(ctx context.Context) { i.informer.RunWithContext(ctx) }

// Start calls Run. It implements the interface manager.Runnable of controller-runtime.
func (i *Informer) Start(ctx context.Context) error {
	i.Run(ctx)
	return nil
}

// NeedLeaderElection returns false, so that a controller-runtime manager runs the Informer on every replica.
func (i *Informer) NeedLeaderElection() bool { return false }

// Store returns the cache. The caller must not change the store or its objects.
func (i *Informer) Store() cache.Store { return i.informer.GetStore() }

// AddEventHandler adds a further handler, also while the Informer is running. State does not wait for this handler.
func (i *Informer) AddEventHandler(handler cache.ResourceEventHandler) error {
	if _, err := i.informer.AddEventHandler(handler); err != nil {
		return fmt.Errorf("watching %s: %w", i.resourceName(), err)
	}
	return nil
}

// State returns Synced if the cache is complete. Otherwise it returns the reason why the cache is not complete.
func (i *Informer) State() State {
	hasListed := i.hasListed()
	i.mu.Lock()
	defer i.mu.Unlock()
	if hasListed && !i.isRefused {
		return Synced
	}
	return i.lastRefusal
}

// list lists the first version that the cluster serves.
func (i *Informer) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	list, err := FirstServed(i.opts.Versions, func(version schema.GroupVersionResource) (runtime.Object, error) {
		return i.client.Resource(version).List(ctx, options)
	})
	if IsMissing(err) && i.opts.ClearIfMissing {
		// An empty list deletes the cached objects. The following watch fails, so the informer lists again later.
		i.recordRefusal(Missing)
		return &unstructured.UnstructuredList{}, nil
	}
	return list, err
}

// watch watches the first version that the cluster serves.
func (i *Informer) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	watcher, err := FirstServed(i.opts.Versions, func(version schema.GroupVersionResource) (watch.Interface, error) {
		return i.client.Resource(version).Watch(ctx, options)
	})
	if err == nil {
		i.mu.Lock()
		i.isRefused = false
		i.mu.Unlock()
	}
	return watcher, err
}

// handleError is called after a list or a watch has failed, before the informer pauses and tries again.
func (i *Informer) handleError(ctx context.Context, reflector *cache.Reflector, err error) {
	if ctx.Err() != nil {
		return
	}
	if !IsMissing(err) && !apierrors.IsForbidden(err) {
		cache.DefaultWatchErrorHandler(ctx, reflector, err)
		return
	}
	// If the list succeeded and only the watch was refused, callers must see the listed objects before the state leaves Loading.
	if reflector.LastSyncResourceVersion() != "" {
		cache.WaitForCacheSync(ctx.Done(), i.hasListed)
	}
	if IsMissing(err) {
		i.recordRefusal(Missing)
		return
	}
	if i.opts.OnForbidden != nil {
		i.opts.OnForbidden(err)
	}
	if isNew := i.recordRefusal(Forbidden); isNew {
		message := cmp.Or(i.opts.ForbiddenMessage, "A resource cannot be read; allow this program to list and watch it")
		klog.FromContext(ctx).Error(err, message, "resource", i.resourceName())
	}
}

// recordRefusal records that the API is Missing or Forbidden. It returns false if the previous attempt had the same result.
func (i *Informer) recordRefusal(reason State) (isNew bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	isNew = !i.isRefused || i.lastRefusal != reason
	i.isRefused = true
	i.lastRefusal = reason
	return isNew
}

// resourceName returns the name of the resource for messages, for example "podgroups.scheduling.k8s.io".
func (i *Informer) resourceName() string { return i.opts.Versions[0].GroupResource().String() }
