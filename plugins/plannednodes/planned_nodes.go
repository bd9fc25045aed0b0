// Package plannednodes is the scheduler plugin PlannedNodes. It schedules pods to the nodes that were launched for them.
//
// The autoscaler launches a machine for certain pods. The manager writes this plan to the machine's UpcomingNode before the Node registers. A
// plan has a number of places for each need: pods with the same profile. The plugin sends pods to nodes with a free place for their need, and
// reserves the resources of free places: other pods cannot use them, unless they have a higher priority.
//
// A plan is valid for a limited time after its node became ready, and only for pending pods. It waits longer for pods that a drain will move.
// Without UpcomingNodes, or a permission to read them, the plugin reserves nothing.
//
// # Extension points
//
//   - PreEnqueue keeps a pod out of the queue while the node with its place is being launched, and while another pod of the same need is
//     retried. Only pods that have failed before and have a CapacityRequest are kept out.
//   - PreFilter restricts the pod to the nodes with a place for it. If other filters reject all of them, the next attempt is on all nodes.
//   - Filter reserves the resources of free places. It also keeps a pod that cannot be moved off a large retiring node, until the autoscaler
//     has had time to launch a cheaper one or to keep that node.
//   - Score makes pods with several hard spread constraints take the places evenly. It puts pods that cannot be moved together, packs
//     accelerators, and keeps other pods away from free ones.
//   - Reserve and Unreserve take and free places.
//
// The plugin registers no events, as the scheduler would then check all pods that wait at each new node. Instead it activates pods itself: see
// plans.release.
//
// Start reading at plans.
package plannednodes

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	resourceinformers "k8s.io/client-go/informers/resource/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/features"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/demand"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// Name of the plugin in the registry and in configurations.
const Name = "PlannedNodes"

var decodeArgs = configv1alpha1.DecodeArgs[configv1alpha1.PlannedNodesArgs]

// Profiles has the plugins of all profiles of a scheduler. The zero value is ready to use.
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
	client, err := demand.RESTClient(handle.KubeConfig(), 10, 10)
	if err != nil {
		return nil, err
	}
	p, err := NewPlugin(ctx, handle, args.ReservationTime.Duration, clock.RealClock{})
	if err != nil {
		return nil, err
	}
	ctx, p.stop = context.WithCancel(ctx)
	p.stopped.Go(func() { demand.WatchUpcomingNodes(ctx, client, args.CapacityNamespace, p.SetMachine, p.DeleteMachine) })
	p.stopped.Go(func() { p.run(ctx) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.plugins = append(s.plugins, p)
	return p, nil
}

// NewPlugin returns a plugin without its own informers and goroutines, for simulations: the caller calls SetMachine, DeleteMachine,
// Requested and Release.
func NewPlugin(ctx context.Context, handle fwk.Handle, reservation time.Duration, clock clock.WithTicker) (*PlannedNodes, error) {
	core := handle.SharedInformerFactory().Core().V1()
	nodes := core.Nodes().Informer()
	if nodes.GetIndexer().GetIndexers()[identityIndex] == nil { // the plugin of another profile may have added it
		if err := nodes.AddIndexers(nodeIndexers()); err != nil {
			return nil, fmt.Errorf("indexing nodes: %w", err)
		}
	}
	p := &PlannedNodes{
		handle: handle, plans: newPlans(reservation), pods: core.Pods().Lister(), nodes: nodes.GetIndexer(),
		clock: clock, logger: klog.LoggerWithName(klog.FromContext(ctx), Name),
	}
	p.plans.groupCycles = utilfeature.DefaultFeatureGate.Enabled(features.GenericWorkload)
	namespaces := core.Namespaces().Lister()
	p.evictions.Namespace = func(name string) *corev1.Namespace {
		namespace, _ := namespaces.Get(name) // nil if it is not known
		return namespace
	}
	if _, err := core.Pods().Informer().AddEventHandler(handler(p.setPod, p.deletePod)); err != nil {
		return nil, fmt.Errorf("watching pods: %w", err)
	}
	if _, err := nodes.AddEventHandler(handler(p.setNode, p.deleteNode)); err != nil {
		return nil, fmt.Errorf("watching nodes: %w", err)
	}
	if handle.SharedDRAManager() == nil {
		return p, nil // the scheduler does not watch devices
	}
	return p, p.watchDevices(handle.SharedInformerFactory().Resource().V1())
}

// identityIndex indexes Nodes by their identities.
const identityIndex = "drover.sh/identities"

func nodeIndexers() cache.Indexers {
	return cache.Indexers{identityIndex: func(obj any) ([]string, error) { return nodeIdentities(obj.(*corev1.Node)), nil }}
}

// sliceIndex indexes ResourceSlices by their node.
const sliceIndex = "drover.sh/slices-of-node"

// watchDevices adds the devices of ResourceSlices to the nodes.
func (p *PlannedNodes) watchDevices(resources resourceinformers.Interface) error {
	informer := resources.ResourceSlices().Informer()
	classes := resources.DeviceClasses().Lister()
	indexer := informer.GetIndexer()
	if indexer.GetIndexers()[sliceIndex] == nil { // the plugin of another profile may have added it
		if err := informer.AddIndexers(cache.Indexers{sliceIndex: func(obj any) ([]string, error) {
			return []string{ptr.Deref(obj.(*resourcev1.ResourceSlice).Spec.NodeName, "")}, nil
		}}); err != nil {
			return fmt.Errorf("indexing ResourceSlices: %w", err)
		}
	}
	p.plans.withDevices = func(node *corev1.Node) *corev1.Node {
		found, err := indexer.ByIndex(sliceIndex, node.Name)
		all, classesErr := classes.List(labels.Everything())
		if len(found) == 0 || err != nil || classesErr != nil {
			return node
		}
		slices := make([]*resourcev1.ResourceSlice, len(found))
		for i := range found {
			slices[i] = found[i].(*resourcev1.ResourceSlice)
		}
		return demand.NodeWithDevices(node, slices, all)
	}
	if _, err := informer.AddEventHandler(handler(func(_, slice *resourcev1.ResourceSlice) {
		if node, err := corelisters.NewNodeLister(p.nodes).Get(ptr.Deref(slice.Spec.NodeName, "")); err == nil {
			p.plans.setNode(node, p.clock.Now())
		}
	}, func(*resourcev1.ResourceSlice) {})); err != nil {
		return fmt.Errorf("watching ResourceSlices: %w", err)
	}
	return nil
}

// Requested informs the plugins that a CapacityRequest was written. Pods without one are not kept out of the queue.
func (s *Profiles) Requested(request *fleetv1alpha1.CapacityRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.plugins {
		p.Requested(request)
	}
}

// PlannedNodes is the plugin of one profile.
type PlannedNodes struct {
	handle    fwk.Handle
	plans     *plans
	kinds     kinds
	evictions eviction.Cluster
	pods      corelisters.PodLister
	nodes     cache.Indexer // with identityIndex
	clock     clock.WithTicker
	logger    klog.Logger
	stopped   sync.WaitGroup
	stop      context.CancelFunc
}

var (
	_ fwk.PreEnqueuePlugin  = &PlannedNodes{}
	_ fwk.PreFilterPlugin   = &PlannedNodes{}
	_ fwk.FilterPlugin      = &PlannedNodes{}
	_ fwk.ReservePlugin     = &PlannedNodes{}
	_ fwk.EnqueueExtensions = &PlannedNodes{}
	_ fwk.SignPlugin        = &PlannedNodes{}
	_ io.Closer             = &PlannedNodes{}
)

// handler calls set with the old and the new version of an object. The old version of a new object is nil.
func handler[T any](set func(before, now *T), deleted func(*T)) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc:    func(obj any) { set(nil, obj.(*T)) },
		UpdateFunc: func(before, obj any) { set(before.(*T), obj.(*T)) },
		DeleteFunc: func(obj any) {
			if tombstone, ok := obj.(cache.DeletedFinalStateUnknown); ok {
				obj = tombstone.Obj
			}
			if last, ok := obj.(*T); ok {
				deleted(last)
			}
		},
	}
}

// releasePeriod is how often deadlines are checked. New places are handled immediately.
const releasePeriod = 250 * time.Millisecond

func (p *PlannedNodes) run(ctx context.Context) {
	ticker := p.clock.NewTicker(releasePeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C():
		case <-p.plans.changed:
		}
		p.Release()
	}
}

// Release activates the pods that may fit now.
func (p *PlannedNodes) Release() { p.activate(p.plans.release(p.clock.Now())...) }

// activate makes the scheduler try the pods.
func (p *PlannedNodes) activate(pods ...*corev1.Pod) {
	if len(pods) == 0 {
		return // Activate panics while the scheduler is being built
	}
	named := make(map[string]*corev1.Pod, len(pods))
	for _, pod := range pods {
		named[string(pod.UID)] = pod
	}
	p.handle.Activate(p.logger, named)
}

// SetMachine handles a new or changed UpcomingNode.
func (p *PlannedNodes) SetMachine(un *fleetv1alpha1.UpcomingNode) {
	if p.plans.setMachine(un, p.nodesWith, p.clock.Now()) {
		p.logger.V(2).Info("Reserving a new node for the pods that it is launched for", "upcomingNode", klog.KObj(un))
	}
}

func (p *PlannedNodes) nodesWith(identity string) []*corev1.Node {
	found, _ := p.nodes.ByIndex(identityIndex, identity) // it fails only for an unknown index
	nodes := make([]*corev1.Node, len(found))
	for i := range found {
		nodes[i] = found[i].(*corev1.Node)
	}
	return nodes
}

// DeleteMachine handles the deletion of an UpcomingNode: its Node is Ready, or was not launched.
func (p *PlannedNodes) DeleteMachine(name string) { p.plans.deleteMachine(name, p.clock.Now()) }

func (p *PlannedNodes) setNode(before, node *corev1.Node) {
	if before == nil || before.Spec.Unschedulable != node.Spec.Unschedulable ||
		!equality.Semantic.DeepEqual(before.Spec.Taints, node.Spec.Taints) ||
		!equality.Semantic.DeepEqual(before.Labels, node.Labels) ||
		!equality.Semantic.DeepEqual(before.Status.Allocatable, node.Status.Allocatable) {
		p.kinds.setNode(node)
		p.plans.setNode(node, p.clock.Now())
	}
}

func (p *PlannedNodes) deleteNode(node *corev1.Node) {
	p.kinds.deleteNode(node.Name)
	p.plans.deleteNode(node.Name)
}

func (p *PlannedNodes) setPod(before, pod *corev1.Pod) {
	if before == nil || before.Spec.NodeName == "" {
		p.plans.setPod(pod)
	}
}

func (p *PlannedNodes) deletePod(pod *corev1.Pod) {
	p.plans.deletePod(pod.UID)
	if pod.Spec.NodeName != "" {
		p.plans.podLeftNode()
	}
}

// Requested records that a CapacityRequest was written.
func (p *PlannedNodes) Requested(request *fleetv1alpha1.CapacityRequest) {
	if profile, err := capacity.ProfileOf(request); err == nil { // the same profile as in the roll-up
		p.plans.setRequested(types.UID(request.Labels[fleetv1alpha1.LabelPodUID]), profile)
	}
}

// Name returns name of the plugin. It is used in logs, etc.
func (p *PlannedNodes) Name() string { return Name }

// Close stops the plugin.
func (p *PlannedNodes) Close() error {
	p.stop()
	p.stopped.Wait()
	return nil
}

// EventsToRegister returns none, as the plugin activates pods itself.
func (p *PlannedNodes) EventsToRegister(context.Context) ([]fwk.ClusterEventWithHint, error) {
	return nil, nil
}

// SignPod adds what Score depends on besides the requests. Plans are left out, as Filter also checks nodes that are reused for a batch of pods.
func (p *PlannedNodes) SignPod(_ context.Context, pod *corev1.Pod) ([]fwk.SignFragment, *fwk.Status) {
	if mayKeepNode(pod, p.evictions) {
		return []fwk.SignFragment{{Key: Name + "/unmovable", Value: true}}, nil
	}
	return nil, nil
}

// PreEnqueue keeps a pod out of the queue until its node is ready. It must not activate pods, as the caller holds the queue's lock.
func (p *PlannedNodes) PreEnqueue(_ context.Context, pod *corev1.Pod) *fwk.Status {
	if p.plans.hold(pod, p.clock.Now()) {
		return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, "waiting for a node that is being launched for the pod, or until another pod of the same shape fits")
	}
	return nil
}

// ownNodesKey is the key of ownNodes in the cycle's state. It is set if the pod is restricted to them.
const ownNodesKey = Name

// ownNodes has the nodes with a place for the pod.
type ownNodes struct{ sets.Set[string] }

// Clone implements StateData. The set does not change.
func (o ownNodes) Clone() fwk.StateData { return o }

// PreFilter restricts the pod to the nodes with a free place for it.
func (p *PlannedNodes) PreFilter(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo,
) (*fwk.PreFilterResult, *fwk.Status) {
	if capacity.IsDaemonPod(pod) {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	// The event of the pod may not have been handled yet. If the pod is in the cache, its deletion will be handled later.
	if cached, err := p.pods.Pods(pod.Namespace).Get(pod.Name); err == nil && cached.UID == pod.UID {
		p.plans.setPod(cached)
	}
	own, planned := p.plans.attempt(pod.UID, func(name string, requests capacity.Resources) (*corev1.Node, bool) {
		info, err := p.handle.SnapshotSharedLister().NodeInfos().Get(name)
		if err != nil {
			return nil, false
		}
		return info.Node(), hasRoom(info, requests, nil, 0)
	})
	p.dropSteered(pod, own)
	// A nominated pod may have evicted others for its node.
	if len(own) == 0 && p.kinds.anyLargeRetiring() && pod.Status.NominatedNodeName == "" && mayKeepNode(pod, p.evictions) {
		state.Write(deferralKey, &deferral{requests: capacity.RequestsOf(&pod.Spec), happened: &atomic.Bool{}})
	} else if !planned {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	if len(own) == 0 {
		return nil, nil // do not write the state, as preemption copies it for each node
	}
	state.Write(ownNodesKey, ownNodes{Set: own})
	// If this attempt fails, the plugin CapacityRequest must not write a request: the other nodes were not tried.
	state.Write(capacity.NodesLeftKey, ownNodes{Set: own})
	return &fwk.PreFilterResult{NodeNames: own}, nil
}

// PreFilterExtensions returns extensions that notice preemption.
func (p *PlannedNodes) PreFilterExtensions() fwk.PreFilterExtensions { return preemptionWatch{} }

// Filter rejects nodes whose resources are reserved for other pods, and for a short time those that an unmovable pod would waste.
func (p *PlannedNodes) Filter(_ context.Context, state fwk.CycleState, pod *corev1.Pod, info fwk.NodeInfo) *fwk.Status {
	if own, err := state.Read(ownNodesKey); err == nil {
		if own.(ownNodes).Has(info.Node().Name) {
			return nil
		}
		return fwk.NewStatus(fwk.Unschedulable, "node(s) were not launched for the pod, but others were")
	}
	if d := deferralOf(state); d != nil {
		if (d.preempting && d.happened.Load()) || (!d.preempting && d.wastes(info, p.evictions) && p.plans.postpone(pod.UID, p.clock.Now())) {
			d.happened.Store(true)
			return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, retire.ReasonDeferred)
		}
	}
	requests, kept, pods := p.plans.kept(info.Node().Name, pod)
	if pods == 0 || hasRoom(info, requests, kept, pods) {
		return nil
	}
	p.plans.reject(pod.UID)
	return fwk.NewStatus(fwk.Unschedulable, "node(s) had room only for the pods that they were launched for")
}

// Reserve assigns a place to the pod.
func (p *PlannedNodes) Reserve(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, nodeName string) *fwk.Status {
	p.plans.assume(pod.UID, nodeName)
	return nil
}

// Unreserve frees the place.
func (p *PlannedNodes) Unreserve(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, _ string) {
	p.plans.unassume(pod.UID)
}

// hasRoom reports whether the requests fit on the node, next to the resources that are reserved for a number of other pods. If there are
// any, only the reserved resources are compared. Resources that the node does not report are ignored, for example devices of
// ResourceClaims.
func hasRoom(info fwk.NodeInfo, requests, kept capacity.Resources, pods int) bool {
	if len(info.GetPods())+pods >= info.GetAllocatable().GetAllowedPodNumber() {
		return false
	}
	for name, amount := range requests {
		all := amountOf(info.GetAllocatable(), name)
		if all > 0 && (pods == 0 || kept[name] > 0) && amount+kept[name] > all-amountOf(info.GetRequested(), name) {
			return false
		}
	}
	return true
}

func amountOf(r fwk.Resource, name corev1.ResourceName) int64 {
	switch name {
	case corev1.ResourceCPU:
		return r.GetMilliCPU()
	case corev1.ResourceMemory:
		return r.GetMemory()
	case corev1.ResourceEphemeralStorage:
		return r.GetEphemeralStorage()
	default:
		return r.GetScalarResources()[name]
	}
}
