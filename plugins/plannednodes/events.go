package plannednodes

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/newnode"
)

// newEventHandler returns an informer's handler for objects of type T. It calls onSet for a new or changed object, and onDelete for a
// deleted one. For a new object, oldObj is nil.
func newEventHandler[T any](onSet func(oldObj, newObj *T), onDelete func(*T)) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc:    func(obj any) { onSet(nil, obj.(*T)) },
		UpdateFunc: func(oldObj, newObj any) { onSet(oldObj.(*T), newObj.(*T)) },
		DeleteFunc: func(obj any) {
			if tombstone, ok := obj.(cache.DeletedFinalStateUnknown); ok {
				obj = tombstone.Obj
			}
			if deleted, ok := obj.(*T); ok {
				onDelete(deleted)
			}
		},
	}
}

// SetMachine handles a new or changed UpcomingNode.
func (p *PlannedNodes) SetMachine(upcoming *fleetv1alpha1.UpcomingNode) {
	added := p.plans.setMachine(upcoming, p.nodesWithIdentity, p.clock.Now())
	if added {
		p.logger.V(2).Info("Reserving a new node for the pods that it is launched for", "upcomingNode", klog.KObj(upcoming))
	}
}

// DeleteMachine handles the deletion of an UpcomingNode. An UpcomingNode is deleted when its Node is Ready, or when the launch has failed.
func (p *PlannedNodes) DeleteMachine(name string) { p.plans.deleteMachine(name, p.clock.Now()) }

// identityIndex is the name of the index that finds Nodes by their name, provider ID or machine name: see nodeIdentities.
const identityIndex = "drover.sh/identities"

func nodeIndexers() cache.Indexers {
	return cache.Indexers{
		identityIndex: func(obj any) ([]string, error) { return nodeIdentities(obj.(*corev1.Node)), nil },
	}
}

func (p *PlannedNodes) nodesWithIdentity(identity string) []*corev1.Node {
	objs, _ := p.nodes.ByIndex(identityIndex, identity) // ByIndex only fails for an unknown index
	nodes := make([]*corev1.Node, len(objs))
	for i := range objs {
		nodes[i] = objs[i].(*corev1.Node)
	}
	return nodes
}

// setNode handles a new or changed Node. For a new Node, oldNode is nil.
func (p *PlannedNodes) setNode(oldNode, newNode *corev1.Node) {
	if oldNode != nil && !schedulingPropertiesChanged(oldNode, newNode) {
		return
	}
	p.specialNodes.setNode(newNode)
	p.plans.setNode(newNode, p.clock.Now())
}

// schedulingPropertiesChanged reports whether the update of a Node can change which pods fit on it.
func schedulingPropertiesChanged(oldNode, newNode *corev1.Node) bool {
	return oldNode.Spec.Unschedulable != newNode.Spec.Unschedulable ||
		!equality.Semantic.DeepEqual(oldNode.Spec.Taints, newNode.Spec.Taints) ||
		!equality.Semantic.DeepEqual(oldNode.Labels, newNode.Labels) ||
		!equality.Semantic.DeepEqual(oldNode.Status.Allocatable, newNode.Status.Allocatable)
}

func (p *PlannedNodes) deleteNode(node *corev1.Node) {
	p.specialNodes.deleteNode(node.Name)
	p.plans.deleteNode(node.Name)
}

// setPod handles a new or changed pod. For a new pod, oldPod is nil.
func (p *PlannedNodes) setPod(oldPod, newPod *corev1.Pod) {
	if oldPod == nil || oldPod.Spec.NodeName == "" {
		p.plans.setPod(newPod)
		return
	}
	if boundPodChanged(oldPod, newPod) {
		p.plans.clusterChanged()
	}
}

// boundPodChanged reports whether the update of a bound pod can make a pending pod fit. That is a change of its labels, or a resize.
// The kubelet sets status.observedGeneration when it has seen the resize.
func boundPodChanged(oldPod, newPod *corev1.Pod) bool {
	return !maps.Equal(oldPod.Labels, newPod.Labels) ||
		oldPod.Generation != newPod.Generation ||
		oldPod.Status.ObservedGeneration != newPod.Status.ObservedGeneration
}

func (p *PlannedNodes) deletePod(pod *corev1.Pod) {
	p.plans.deletePod(pod.UID)
	if pod.Spec.NodeName != "" {
		p.plans.clusterChanged()
	}
}

// Requested records that a CapacityRequest was written, or that its pod no longer waits for a new node.
func (p *PlannedNodes) Requested(request *fleetv1alpha1.CapacityRequest) {
	// Plans refer to the profile that the manager computes from the request, so compute it in the same way.
	profile, err := podneeds.ProfileOf(request)
	if err != nil {
		return
	}
	uid := types.UID(request.Labels[fleetv1alpha1.LabelPodUID])
	p.plans.recordCapacityRequest(uid, profile)
	if wait, found := newnode.WaitOf(request); found {
		p.plans.recordNewNodeWait(uid, wait, p.clock.Now())
	}
}
