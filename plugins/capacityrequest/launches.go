package capacityrequest

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests,verbs=list;watch

// syncTimeout is how long after the scheduler's start a preemption waits for the plugin's informers. They never sync if a CRD or a
// permission is missing.
const syncTimeout = 10 * time.Second

// launchCache reads what has become of the requests for nodes.
type launchCache interface {
	// waitForSync reports whether the cache, and the one of AvailableCapacity, are complete. It blocks only during the scheduler's start.
	waitForSync() bool
	upcomingNodes() []*fleetv1alpha1.UpcomingNode
	// waitingRequestOf returns the pod's request if it has spec.preemptAfter. Otherwise it may return nil.
	waitingRequestOf(*corev1.Pod) *fleetv1alpha1.CapacityRequest
}

// launchInformers implements launchCache. The API server sends it only the requests that have spec.preemptAfter.
type launchInformers struct {
	requests, upcoming cache.Store
	controllers        []cache.Controller
	templates          *templateInformer
	// started is closed when all informers have synced, or after syncTimeout.
	started chan struct{}
}

// newLaunchInformers returns informers that call onRequest for each new or changed request with spec.preemptAfter.
func newLaunchInformers(
	client rest.Interface, namespace string, templates *templateInformer, onRequest func(*fleetv1alpha1.CapacityRequest),
) *launchInformers {
	withWait := fields.OneTermNotEqualSelector("spec.preemptAfter", "")
	requests, requestController := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, "capacityrequests", corev1.NamespaceAll, withWait),
		ObjectType:    &fleetv1alpha1.CapacityRequest{},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(obj any) { onRequest(obj.(*fleetv1alpha1.CapacityRequest)) },
			UpdateFunc: func(_, obj any) { onRequest(obj.(*fleetv1alpha1.CapacityRequest)) },
		},
	})
	upcoming, upcomingController := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, "upcomingnodes", namespace, fields.Everything()),
		ObjectType:    &fleetv1alpha1.UpcomingNode{},
		Handler:       cache.ResourceEventHandlerFuncs{},
	})
	return &launchInformers{
		requests:    requests,
		upcoming:    upcoming,
		controllers: []cache.Controller{requestController, upcomingController},
		templates:   templates,
		started:     make(chan struct{}),
	}
}

// run runs the informers until ctx ends.
func (l *launchInformers) run(ctx context.Context) {
	var informers wait.Group
	defer informers.Wait()
	for _, controller := range l.controllers {
		informers.StartWithContext(ctx, controller.RunWithContext)
	}
	startCtx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	l.awaitStart(startCtx)
}

// awaitStart closes started when the informers have synced or ctx ends.
func (l *launchInformers) awaitStart(ctx context.Context) {
	defer close(l.started)
	if synced := cache.WaitForCacheSync(ctx.Done(), l.hasSynced); synced || errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	klog.FromContext(ctx).Error(nil, "Pods preempt Jobs and gangs without waiting for a new node, until the scheduler can list and watch "+
		"CapacityRequests, UpcomingNodes and AvailableCapacities. Check that Drover's CRDs are up to date, and check the scheduler's role")
}

func (l *launchInformers) hasSynced() bool {
	for _, controller := range l.controllers {
		if !controller.HasSynced() {
			return false
		}
	}
	return l.templates.controller.HasSynced()
}

func (l *launchInformers) waitForSync() bool {
	<-l.started
	return l.hasSynced()
}

func (l *launchInformers) upcomingNodes() []*fleetv1alpha1.UpcomingNode {
	var nodes []*fleetv1alpha1.UpcomingNode
	for _, obj := range l.upcoming.List() {
		nodes = append(nodes, obj.(*fleetv1alpha1.UpcomingNode))
	}
	return nodes
}

func (l *launchInformers) waitingRequestOf(pod *corev1.Pod) *fleetv1alpha1.CapacityRequest {
	name := cache.NewObjectName(pod.Namespace, demand.Name(pod.Name, pod.UID))
	obj, _, _ := l.requests.GetByKey(name.String()) // a store in memory returns no errors
	request, _ := obj.(*fleetv1alpha1.CapacityRequest)
	return request
}
