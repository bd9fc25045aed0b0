package buffers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

// quotaTimeout limits a list, which the client repeats while the API server cannot fill its cache. It also limits the wait at the start.
const quotaTimeout = 30 * time.Second

var (
	quotaResource = autoscalingv1beta1.GroupVersion.WithResource("capacityquotas")
	// quotaBackoff has the pauses between lists while the kind is not served.
	quotaBackoff = wait.Backoff{Duration: time.Second, Factor: 2, Steps: 10, Cap: 30 * time.Second}

	errLoading = errors.New("the CapacityQuotas are being loaded")
)

// quotaCache lists and watches the CapacityQuotas. Unlike an informer, it shows that its last request has failed.
type quotaCache struct {
	objects   dynamic.Interface
	discovery rest.Interface
	// onChange is called when the result of read may have changed.
	onChange func()

	store toolscache.Store
	// status is nil until the first answer.
	status atomic.Pointer[quotaStatus]
	// missing is set if the API server has last answered that it does not serve the kind.
	missing atomic.Bool
}

// quotaStatus is the zero value if the store is complete and watched.
type quotaStatus struct {
	missing bool
	err     error
}

func newQuotaCache(objects dynamic.Interface, discovery rest.Interface, onChange func()) *quotaCache {
	store := toolscache.NewUndeltaStore(func([]any) { onChange() }, toolscache.MetaNamespaceKeyFunc)
	return &quotaCache{objects: objects, discovery: discovery, onChange: onChange, store: store}
}

// read returns copies of the quotas, and an empty list if the kind is not served. It returns errLoading until the first answer.
func (c *quotaCache) read() (*unstructured.UnstructuredList, error) {
	list := &unstructured.UnstructuredList{}
	switch status := c.status.Load(); {
	case status == nil:
		return nil, errLoading
	case status.missing:
		return list, nil
	case status.err != nil:
		return nil, fmt.Errorf("reading CapacityQuotas: %w", status.err)
	}
	for _, object := range c.store.List() {
		list.Items = append(list.Items, *object.(*unstructured.Unstructured).DeepCopy())
	}
	return list, nil
}

// Start implements manager.Runnable.
func (c *quotaCache) Start(ctx context.Context) error {
	slow := time.AfterFunc(quotaTimeout, func() {
		c.status.CompareAndSwap(nil, &quotaStatus{err: context.DeadlineExceeded})
		c.onChange()
	})
	defer slow.Stop()
	backoff := quotaBackoff.DelayWithReset(clock.RealClock{}, 2*time.Minute)
	pause := wait.DelayFunc(func() time.Duration {
		if c.missing.Load() {
			return backoff()
		}
		return listRetry
	})
	_ = pause.Until(ctx, true, true, func(ctx context.Context) (bool, error) { // it ends only with ctx
		c.listAndWatch(ctx)
		return false, nil
	})
	return nil
}

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (*quotaCache) NeedLeaderElection() bool { return false }

// IsWatchListSemanticsUnSupported makes the reflector list before it watches, so that the store is complete when watch is called.
func (*quotaCache) IsWatchListSemanticsUnSupported() bool { return true }

// listAndWatch returns when another list is needed.
func (c *quotaCache) listAndWatch(ctx context.Context) {
	requests := toolscache.ToListWatcherWithWatchListSemantics(&toolscache.ListWatch{ListWithContextFunc: c.list, WatchFuncWithContext: c.watch}, c)
	reflector := toolscache.NewNamedReflector(quotaResource.Resource, requests, &unstructured.Unstructured{}, c.store, 0)
	_ = reflector.ListAndWatchWithContext(ctx) // list and watch record their errors, also those after which the reflector tries again
}

// list ignores the options, which allow an outdated answer.
func (c *quotaCache) list(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
	limited, cancel := context.WithTimeout(ctx, quotaTimeout)
	defer cancel()
	list, err := c.objects.Resource(quotaResource).List(limited, metav1.ListOptions{})
	if err != nil {
		c.record(ctx, err)
		return nil, err
	}
	c.missing.Store(false)
	return list, nil
}

func (c *quotaCache) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	watcher, err := c.objects.Resource(quotaResource).Watch(ctx, options)
	c.record(ctx, err)
	return watcher, err
}

// record sets the status from the result of a request.
func (c *quotaCache) record(ctx context.Context, err error) {
	if err == nil || apierrors.IsNotFound(err) {
		c.missing.Store(err != nil)
	} else {
		c.discover(ctx) // a request is also forbidden, or times out, if the kind is not served
	}
	c.status.Store(&quotaStatus{missing: c.missing.Load(), err: err})
	c.onChange()
}

// discover updates missing. If the discovery fails, the last answer stays.
func (c *quotaCache) discover(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, quotaTimeout)
	defer cancel()
	var served metav1.APIResourceList
	err := c.discovery.Get().AbsPath("apis", quotaResource.Group, quotaResource.Version).Do(ctx).Into(&served)
	if err == nil || apierrors.IsNotFound(err) {
		c.missing.Store(!slices.ContainsFunc(served.APIResources, func(a metav1.APIResource) bool { return a.Name == quotaResource.Resource }))
	}
}
