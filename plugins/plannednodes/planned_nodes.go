// Package plannednodes is the scheduler plugin PlannedNodes. It schedules pods to the nodes that were launched for them.
//
// The autoscaler launches each machine for specific pods. The manager writes this plan to the machine's UpcomingNode before the Node
// registers. The plugin sends the planned pods to that node, and reserves resources for them there. Another pod can only use the reserved
// resources if it has a higher priority.
//
// A plan only reserves resources for pods that are pending. It expires some time after its node becomes ready, or later if the scheduler
// stalls, or if the node is for pods that a drain has yet to move. If there are no UpcomingNodes, or the scheduler has no permission to read them, the plugin reserves
// nothing.
//
// # Terms
//
//   - A need is a set of pending pods with the same profile, that is, with the same requirements for a node.
//   - A place, or planned place, is the room for one pod of a need on a machine. It is open until a pod of that need is assumed there.
//   - A plan says how many places a machine has for each need. The node of that machine is a planned node for these pods.
//   - An unmovable pod is a pod that no consolidation may evict.
//   - To release a pod is to activate it, so that the scheduler tries it again.
//   - Pods of a need are equivalent if filters and preemption cannot tell them apart: see equivalenceKey.
//   - A probe is a pod that is released to find out whether it fits now, and with it the equivalent pods.
//
// # Extension points
//
//   - PreEnqueue keeps a pod out of the queue while its planned node is being launched, or while an equivalent pod is retried.
//     This only applies to pods that have failed before and have a CapacityRequest, and for at most maxHold.
//   - PreFilter restricts the pod to the nodes that are planned for it. If other filters reject all of these nodes, the next attempt tries all
//     nodes.
//   - Filter keeps other pods from using the room that a plan reserves. It also keeps an unmovable pod off a large retiring node,
//     until the autoscaler has had time to launch a cheaper node or to keep the large one.
//   - Score fills the planned nodes evenly with pods that have several hard spread constraints. It also keeps unmovable pods together,
//     packs pods with accelerators, and keeps other pods away from free accelerators. It leads a replica without a rule to a second node.
//   - Reserve counts the pod against the node's plan, and Unreserve undoes that.
//
// The plugin registers no cluster events, because the scheduler would then check every waiting pod for each new node. Instead the plugin
// activates pods itself: see planTracker.release.
//
// Start reading at PlannedNodes.PreFilter, and then planTracker.
//
// # Why one failed pod stands for equivalent pods
//
// Otherwise each new node makes the scheduler retry thousands of waiting pods, and all other pods wait behind them. Equal profiles are not enough:
// a running pod may avoid one of two such pods, or only one of them may preempt. Equal owners are too strict: a thousand Jobs from one template
// would all be retried. For the same reason, a label counts only if a selector reads it.
//
// The plugin has to know what the filters read, so it holds no pod back in a scheduler with other filters. Pods with a PersistentVolumeClaim each
// are all retried. The pods of two ReplicaSets are equivalent only if they have spread constraints, because the scheduler's default constraints
// count the pods of each separately.
//
// # Why an unmovable pod is kept off a large retiring node
//
// Such a pod keeps its node until it ends. Only the scheduler knows the pod, and only the planner knows prices, stock and limits. So the plugin
// makes the pod wait, and the planner launches a cheaper node or lets the large one stop retiring. The same applies to the pod of a StatefulSet.
// There is no rule by price for GPU nodes: it would lose as much as it saves, as spare cores are often free.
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
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// Name is the name of the plugin used in the plugin registry and configurations.
const Name = "PlannedNodes"

// These are the reasons that the plugin gives for a pod that it rejects.
const (
	reasonHeld           = "waiting for a node that is being launched for the pod, or until an equivalent pod fits"
	reasonNotPlannedNode = "node(s) were not launched for the pod, but others were"
	reasonReserved       = "node(s) had room only for the pods that they were launched for"
)

// PlannedNodes is a plugin that schedules pods to the nodes that were launched for them. Each scheduler profile has its own instance.
type PlannedNodes struct {
	handle       fwk.Handle
	plans        *planTracker
	specialNodes specialNodes
	// cluster looks up the objects that determine whether a pod may be evicted.
	cluster   eviction.Cluster
	unmovable unmovableCache
	pods      corelisters.PodLister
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

// SignPod marks the signature of a pod that may be unmovable, because such a pod is scored differently. Score also depends on the pod's
// resource requests.
//
// The signature does not need to include the pod's plan, because the scheduler runs Filter even when it reuses nodes for a batch of pods.
func (p *PlannedNodes) SignPod(_ context.Context, pod *corev1.Pod) ([]fwk.SignFragment, *fwk.Status) {
	if mayBeUnmovable(pod, p.cluster) {
		return []fwk.SignFragment{{Key: Name + "/unmovable", Value: true}}, nil
	}
	return nil, nil
}

// PreEnqueue keeps a pod out of the queue until its planned node is ready. It must not activate pods, because the caller holds the queue's
// lock.
func (p *PlannedNodes) PreEnqueue(_ context.Context, pod *corev1.Pod) *fwk.Status {
	if p.plans.tryHold(pod, p.clock.Now()) {
		return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, reasonHeld)
	}
	return nil
}

// plannedNodesKey is the CycleState key for the nodes whose plans still have room for the pod. It is only set if PreFilter restricts the pod
// to those nodes.
const plannedNodesKey = Name

// nodeNamesState is a set of node names in CycleState.
type nodeNamesState struct{ sets.Set[string] }

// Clone implements fwk.StateData. It makes no copy, because the set is never modified.
func (s nodeNamesState) Clone() fwk.StateData { return s }

// PreFilter restricts the pod to the nodes whose plans still have room for it. If there are none, the pod may use any node.
func (p *PlannedNodes) PreFilter(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo,
) (*fwk.PreFilterResult, *fwk.Status) {
	if podneeds.IsDaemonPod(pod) {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	p.ensureTracked(pod)
	p.plans.noteAttempt(p.clock.Now())
	plannedNodes, anyNodeHasPlan := p.plans.startAttempt(pod.UID, p.checkSnapshotNode)
	p.removeNodesToAvoid(pod, plannedNodes)

	deferrable := len(plannedNodes) == 0 && p.isDeferrable(pod)
	if !deferrable && !anyNodeHasPlan {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	if deferrable {
		state.Write(deferralKey, &deferralState{requests: podneeds.RequestsOf(&pod.Spec), deferred: &atomic.Bool{}})
	}
	if len(plannedNodes) == 0 {
		return nil, nil // do not write an empty set, because preemption copies the state for each node
	}
	state.Write(plannedNodesKey, nodeNamesState{Set: plannedNodes})
	// Tell the CapacityRequest plugin not to request capacity if this attempt fails. The pod may still fit on a node that was not tried.
	state.Write(podneeds.NodesLeftKey, nodeNamesState{Set: plannedNodes})
	return &fwk.PreFilterResult{NodeNames: plannedNodes}, nil
}

// ensureTracked adds the pod to the planTracker, because the scheduler may try a pod before this plugin has handled its add event. It skips
// a pod that is no longer in the informer's cache, since no delete event would follow to remove it.
func (p *PlannedNodes) ensureTracked(pod *corev1.Pod) {
	cached, err := p.pods.Pods(pod.Namespace).Get(pod.Name)
	if err == nil && cached.UID == pod.UID {
		p.plans.setPod(cached)
	}
}

// checkSnapshotNode looks up a node in the scheduler's snapshot, and reports whether a pod with the given requests fits on it. It implements
// nodeChecker.
func (p *PlannedNodes) checkSnapshotNode(nodeName string, requests capacity.Resources) (node *corev1.Node, fits bool) {
	nodeInfo, err := p.handle.SnapshotSharedLister().NodeInfos().Get(nodeName)
	if err != nil {
		return nil, false
	}
	return nodeInfo.Node(), hasRoom(nodeInfo, requests, nil, 0)
}

// PreFilterExtensions returns hooks that let Filter detect that it is running as part of preemption.
func (p *PlannedNodes) PreFilterExtensions() fwk.PreFilterExtensions { return preemptionDetector{} }

// Filter rejects a node if the pod would use resources that are reserved for other pods. For a short time, it also keeps an unmovable pod
// off a large retiring node if the node would remain mostly unused.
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

// Reserve counts the pod against the node's plan, if the plan still has room for it.
func (p *PlannedNodes) Reserve(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, nodeName string) *fwk.Status {
	p.plans.assume(pod.UID, nodeName)
	return nil
}

// Unreserve undoes Reserve, so that another pod can use the planned room.
func (p *PlannedNodes) Unreserve(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, _ string) {
	p.plans.unassume(pod.UID, p.clock.Now())
}
