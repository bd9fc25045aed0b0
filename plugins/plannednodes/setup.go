package plannednodes

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/features"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
)

// informerQPS is the rate limit of the client that watches UpcomingNodes.
const informerQPS = 10

var decodeArgs = configv1alpha1.DecodeArgs[configv1alpha1.PlannedNodesArgs]

// Profiles creates and holds one PlannedNodes plugin for each profile of a scheduler. The zero value is ready to use.
type Profiles struct {
	mu      sync.Mutex
	plugins []*PlannedNodes
}

// New returns the plugin for one profile and starts its informers, which run until ctx ends.
func (s *Profiles) New(ctx context.Context, obj runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
	args, err := decodeArgs(obj)
	if err != nil {
		return nil, fmt.Errorf("args: %w", err)
	}
	client, err := demand.RESTClient(handle.KubeConfig(), informerQPS, informerQPS)
	if err != nil {
		return nil, err
	}
	p, err := NewPlugin(ctx, handle, args.ReservationTime.Duration, clock.RealClock{})
	if err != nil {
		return nil, err
	}
	ctx, p.cancel = context.WithCancel(ctx)
	p.goroutines.Go(func() { demand.WatchUpcomingNodes(ctx, client, args.CapacityNamespace, p.SetMachine, p.DeleteMachine) })
	p.goroutines.Go(func() { p.runReleaseLoop(ctx) })

	s.mu.Lock()
	defer s.mu.Unlock()
	s.plugins = append(s.plugins, p)
	return p, nil
}

// Requested tells the plugin of every scheduler profile that a CapacityRequest was written. A plugin only keeps a pod out of the queue once
// the pod has a CapacityRequest.
func (s *Profiles) Requested(request *fleetv1alpha1.CapacityRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.plugins {
		p.Requested(request)
	}
}

// NewPlugin returns a plugin for simulations. It uses the scheduler's informers, but starts no informers or goroutines of its own. The
// caller has to call SetMachine, DeleteMachine, Requested and Release.
func NewPlugin(ctx context.Context, handle fwk.Handle, reservationTime time.Duration, clock clock.WithTicker) (*PlannedNodes, error) {
	core := handle.SharedInformerFactory().Core().V1()
	nodeInformer := core.Nodes().Informer()
	// The plugin instance of another scheduler profile may already have added the index.
	if nodeInformer.GetIndexer().GetIndexers()[identityIndex] == nil {
		if err := nodeInformer.AddIndexers(nodeIndexers()); err != nil {
			return nil, fmt.Errorf("indexing nodes: %w", err)
		}
	}
	p := &PlannedNodes{
		handle: handle,
		plans:  newPlanTracker(reservationTime),
		pods:   core.Pods().Lister(),
		nodes:  nodeInformer.GetIndexer(),
		clock:  clock,
		logger: klog.LoggerWithName(klog.FromContext(ctx), Name),
	}
	p.plans.groupCyclesEnabled = utilfeature.DefaultFeatureGate.Enabled(features.GenericWorkload)
	namespaceLister := core.Namespaces().Lister()
	p.cluster.Namespace = func(name string) *corev1.Namespace {
		namespace, _ := namespaceLister.Get(name) // an unknown namespace is nil
		return namespace
	}
	if _, err := core.Namespaces().Informer().AddEventHandler(newEventHandler(p.unmovable.setNamespace, p.unmovable.deleteNamespace)); err != nil {
		return nil, fmt.Errorf("watching namespaces: %w", err)
	}
	p.plans.equivalence = equivalence{
		hasUnknownFilters: sync.OnceValue(func() bool { return hasUnknownFilters(handle) }),
		cluster:           p.cluster,
	}
	if _, err := core.Pods().Informer().AddEventHandler(newEventHandler(p.setPod, p.deletePod)); err != nil {
		return nil, fmt.Errorf("watching pods: %w", err)
	}
	if _, err := nodeInformer.AddEventHandler(newEventHandler(p.setNode, p.deleteNode)); err != nil {
		return nil, fmt.Errorf("watching nodes: %w", err)
	}
	if handle.SharedDRAManager() == nil {
		return p, nil // dynamic resource allocation is disabled
	}
	return p, p.watchDevices(handle.SharedInformerFactory().Resource().V1())
}
