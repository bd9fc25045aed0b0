// Package plannednodes is the scheduler plugin PlannedNodes. It schedules pods to the nodes that were launched for them.
//
// The autoscaler launches a machine for certain pods. The manager writes this plan to the machine's UpcomingNode before the Node registers.
// The plugin sends the pods to that node, and reserves their resources there. Other pods can only use these resources if they have a higher
// priority.
//
// A plan expires some time after its node became ready, and it only reserves resources for pending pods. It lasts longer if it is for pods
// that a drain will move. If there are no UpcomingNodes, or the scheduler has no permission to read them, the plugin reserves nothing.
//
// # Terms
//
//   - A need is a set of pending pods with the same profile, that is, with the same requirements for a node.
//   - A place is the room for one pod of a need on a machine. It is open until any pod of that need is assumed on the node.
//   - A plan says how many places a machine has for each need.
//   - To release a pod is to activate it, so that the scheduler tries it again.
//   - A probe is a pod that is released to find out whether freed resources are enough for its need.
//
// # Extension points
//
//   - PreEnqueue keeps a pod out of the queue while the node with its place is being launched, or while another pod of the same need is
//     retried. This only applies to pods that have failed before and have a CapacityRequest.
//   - PreFilter restricts the pod to the nodes with a place for it. If other filters reject all of these nodes, the next attempt tries all
//     nodes.
//   - Filter protects the resources of open places from other pods. It also keeps a pod that cannot be moved off a large retiring node,
//     until the autoscaler has had time to launch a cheaper node or to keep the large one.
//   - Score makes pods with several hard spread constraints take their places evenly. It also puts pods that cannot be moved together,
//     packs pods with accelerators, and keeps other pods away from free accelerators.
//   - Reserve takes a place, and Unreserve frees it.
//
// The plugin registers no cluster events, because the scheduler would then check every waiting pod for each new node. Instead the plugin
// activates pods itself: see planTracker.release.
//
// Start reading at PlannedNodes.PreFilter, and then planTracker.
package plannednodes

import (
	"context"
	"io"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// Name is the name of the plugin used in the plugin registry and configurations.
const Name = "PlannedNodes"

// These are the reasons that the plugin gives for a pod that it rejects.
const (
	reasonHeld           = "waiting for a node that is being launched for the pod, or until another pod of the same shape fits"
	reasonNotPlannedNode = "node(s) were not launched for the pod, but others were"
	reasonReserved       = "node(s) had room only for the pods that they were launched for"
)

// PlannedNodes is a plugin that schedules pods to the nodes that were launched for them. Each scheduler profile has its own instance.
type PlannedNodes struct {
	handle       fwk.Handle
	plans        *planTracker
	specialNodes specialNodes
	// cluster looks up the objects that decide whether a pod may be evicted.
	cluster eviction.Cluster
	pods    corelisters.PodLister
	// nodes is the cache of the scheduler's Node informer. It has the index identityIndex.
	nodes  cache.Indexer
	clock  clock.WithTicker
	logger klog.Logger

	// cancel stops the background goroutines.
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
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

// Name returns name of the plugin. It is used in logs, etc.
func (p *PlannedNodes) Name() string { return Name }

// Close stops the plugin.
func (p *PlannedNodes) Close() error {
	p.cancel()
	p.goroutines.Wait()
	return nil
}

// EventsToRegister returns no events, because the plugin activates pods itself.
func (p *PlannedNodes) EventsToRegister(context.Context) ([]fwk.ClusterEventWithHint, error) {
	return nil, nil
}

// SignPod adds to the pod's signature whether the pod may be unmovable. Score depends on that and on the pod's requests.
//
// The signature does not need to include the pod's plan, because the scheduler runs Filter even when it reuses nodes for a batch of pods.
func (p *PlannedNodes) SignPod(_ context.Context, pod *corev1.Pod) ([]fwk.SignFragment, *fwk.Status) {
	if mayBeUnmovable(pod, p.cluster) {
		return []fwk.SignFragment{{Key: Name + "/unmovable", Value: true}}, nil
	}
	return nil, nil
}

// PreEnqueue keeps a pod out of the queue until its node is ready. It must not activate pods, because the caller holds the queue's lock.
func (p *PlannedNodes) PreEnqueue(_ context.Context, pod *corev1.Pod) *fwk.Status {
	if p.plans.tryHold(pod, p.clock.Now()) {
		return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, reasonHeld)
	}
	return nil
}

// plannedNodesKey is the key in CycleState of the nodes with an open place for the pod. It is only set if the pod is restricted to them.
const plannedNodesKey = Name

// nodeNamesState is a set of node names in CycleState.
type nodeNamesState struct{ sets.Set[string] }

// Clone implements fwk.StateData. It makes no copy, because the set is never modified.
func (s nodeNamesState) Clone() fwk.StateData { return s }

// PreFilter restricts the pod to the nodes with an open place for it. If there are none, the pod may use all nodes.
func (p *PlannedNodes) PreFilter(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo,
) (*fwk.PreFilterResult, *fwk.Status) {
	if capacity.IsDaemonPod(pod) {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	p.ensureTracked(pod)
	plannedNodes, anyNodeHasPlan := p.plans.startAttempt(pod.UID, p.checkSnapshotNode)
	p.removeSteeringNodes(pod, plannedNodes)

	mayDefer := len(plannedNodes) == 0 && p.mayDefer(pod)
	if !mayDefer && !anyNodeHasPlan {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	if mayDefer {
		state.Write(deferralKey, &deferralState{requests: capacity.RequestsOf(&pod.Spec), deferred: &atomic.Bool{}})
	}
	if len(plannedNodes) == 0 {
		return nil, nil // do not write an empty set, because preemption copies the state for each node
	}
	state.Write(plannedNodesKey, nodeNamesState{Set: plannedNodes})
	// If this attempt fails, the plugin CapacityRequest must not write a request, because the other nodes were not tried.
	state.Write(capacity.NodesLeftKey, nodeNamesState{Set: plannedNodes})
	return &fwk.PreFilterResult{NodeNames: plannedNodes}, nil
}

// ensureTracked adds the pod to the planTracker, in case the scheduler tries the pod before this plugin has handled its event. It only adds
// a pod that is still in the informer's cache, because only then will a delete event remove the pod again.
func (p *PlannedNodes) ensureTracked(pod *corev1.Pod) {
	cached, err := p.pods.Pods(pod.Namespace).Get(pod.Name)
	if err == nil && cached.UID == pod.UID {
		p.plans.setPod(cached)
	}
}

// checkSnapshotNode is the nodeChecker that reads the scheduler's snapshot.
func (p *PlannedNodes) checkSnapshotNode(nodeName string, requests capacity.Resources) (node *corev1.Node, fits bool) {
	nodeInfo, err := p.handle.SnapshotSharedLister().NodeInfos().Get(nodeName)
	if err != nil {
		return nil, false
	}
	return nodeInfo.Node(), hasRoom(nodeInfo, requests, nil, 0)
}

// PreFilterExtensions returns extensions that tell Filter when preemption calls it.
func (p *PlannedNodes) PreFilterExtensions() fwk.PreFilterExtensions { return preemptionDetector{} }

// Filter rejects a node if the pod would use resources that are reserved for other pods. For a short time, it also rejects a large retiring
// node that an unmovable pod would leave mostly unused.
func (p *PlannedNodes) Filter(_ context.Context, state fwk.CycleState, pod *corev1.Pod, nodeInfo fwk.NodeInfo) *fwk.Status {
	if plannedNodes, err := state.Read(plannedNodesKey); err == nil {
		if plannedNodes.(nodeNamesState).Has(nodeInfo.Node().Name) {
			return nil
		}
		return fwk.NewStatus(fwk.Unschedulable, reasonNotPlannedNode)
	}
	if deferral := getDeferralState(state); deferral != nil && p.tryDefer(deferral, pod, nodeInfo) {
		deferral.deferred.Store(true)
		return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, retire.ReasonDeferred)
	}
	requests, reserved, reservedPods := p.plans.reservedForOthers(nodeInfo.Node().Name, pod)
	if reservedPods == 0 || hasRoom(nodeInfo, requests, reserved, reservedPods) {
		return nil
	}
	p.plans.markRejected(pod.UID)
	return fwk.NewStatus(fwk.Unschedulable, reasonReserved)
}

// Reserve assigns an open place on the node to the pod, if there is one.
func (p *PlannedNodes) Reserve(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, nodeName string) *fwk.Status {
	p.plans.assume(pod.UID, nodeName)
	return nil
}

// Unreserve frees the pod's place.
func (p *PlannedNodes) Unreserve(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, _ string) {
	p.plans.unassume(pod.UID)
}
