package demand

import (
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
)

// Suppressor prevents requests for pods that fit on upcoming nodes, which are nodes that are being launched. It is used in demand mode
// RequestsOnly, in which the autoscaler sees only the requests.
//
// Pods that already have requests get the room on an upcoming node first, because the node was launched for them. Pods that fail to schedule
// later can use the remaining room, and then get no request. If such a pod turns out not to fit once the node is Ready, the pod fails to
// schedule again and then gets a request.
//
// A Suppressor is safe for concurrent use.
type Suppressor struct {
	// Daemons returns the DaemonSets of the cluster, and may block. The default returns none, because the scheduler has no permission to read
	// DaemonSets.
	Daemons func() []fit.Daemon

	mu sync.Mutex
	// nodes are the upcoming nodes. They are kept in the order of arrival, so that the results are deterministic.
	nodes []*fit.Node
	// pods records the assigned upcoming node, if any, for each pod that was passed to the Hold method.
	pods map[types.UID]*placement
	// unplaced lists the pods that have a request but are not assigned to an upcoming node yet, in order of arrival.
	unplaced []types.UID
}

// placement records which upcoming node a pod is assigned to.
type placement struct {
	pod fit.Pod
	// node is nil if the pod is not assigned to a node.
	node *fit.Node
	// hasRequest is true if the pod gets a request, and false if its request is suppressed.
	hasRequest bool
}

// NewSuppressor returns a Suppressor without upcoming nodes.
func NewSuppressor() *Suppressor {
	return &Suppressor{Daemons: func() []fit.Daemon { return nil }, pods: map[types.UID]*placement{}}
}

// SetNode adds an upcoming node. If the node's phase is Ready or Failed, it removes the node instead. Calls must not be concurrent.
func (s *Suppressor) SetNode(upcoming *fleetv1alpha1.UpcomingNode) {
	switch upcoming.Status.Phase {
	case fleetv1alpha1.UpcomingNodeReady, fleetv1alpha1.UpcomingNodeFailed:
		s.DeleteNode(upcoming.Name)
		return
	}
	s.mu.Lock()
	known := s.indexOfNode(upcoming.Name) >= 0
	s.mu.Unlock()
	if known {
		return // The Suppressor keeps the labels, taints and resources that it saw first.
	}
	// s.Daemons may block, so build the node without holding the lock.
	cluster := fit.Cluster{Daemons: s.Daemons()}
	resources := capacity.ResourcesOf(corev1.ResourceList(upcoming.Spec.Resources))
	node := cluster.New(upcoming.Name, upcoming.Spec.Labels, upcoming.Spec.Taints, resources)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = append(s.nodes, &node)
	// The node was launched for the pods that have requests, so assign those pods to it first.
	s.unplaced = slices.DeleteFunc(s.unplaced, func(uid types.UID) bool { return s.pods[uid].tryAssign(&node) })
}

// indexOfNode returns the index of the named node in s.nodes, or -1. The caller must hold s.mu.
func (s *Suppressor) indexOfNode(name string) int {
	return slices.IndexFunc(s.nodes, func(node *fit.Node) bool { return node.Name == name })
}

// DeleteNode removes an upcoming node. Pods whose requests were suppressed because of this node can then get a request.
func (s *Suppressor) DeleteNode(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	index := s.indexOfNode(name)
	if index < 0 {
		return
	}
	deleted := s.nodes[index]
	s.nodes = slices.Delete(s.nodes, index, index+1)
	for uid, placement := range s.pods {
		if placement.node != deleted {
			continue
		}
		if !placement.hasRequest {
			delete(s.pods, uid)
			continue
		}
		// If the node has failed, the pod needs the next upcoming node. If the node is Ready, the pod will soon be bound and forgotten.
		placement.node = nil
		s.unplaced = append(s.unplaced, uid)
	}
}

// Hold reports whether the pod fits on an upcoming node, and so needs no request. If the pod fits, Hold reserves room for the pod and returns
// the node's name. Otherwise, the Suppressor assumes from then on that the pod has a request.
//
// Further calls for the same pod return the same result, as long as the node is upcoming.
func (s *Suppressor) Hold(uid types.UID, profile capacity.Profile) (node string, held bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	placement := s.pods[uid]
	if placement == nil {
		placement = s.addPod(uid, profile)
	}
	if placement.hasRequest {
		return "", false
	}
	return placement.node.Name, true
}

// addPod assigns a new pod to the first upcoming node that has room for it. If that is not possible, it records that the pod gets a request.
// The caller must hold s.mu.
func (s *Suppressor) addPod(uid types.UID, profile capacity.Profile) *placement {
	added := &placement{pod: fit.Pod{Profile: profile}}
	s.pods[uid] = added
	if !alwaysNeedsRequest(profile) {
		for _, node := range s.nodes {
			if added.tryAssign(node) {
				return added
			}
		}
	}
	added.hasRequest = true
	s.unplaced = append(s.unplaced, uid)
	return added
}

// alwaysNeedsRequest reports whether the profile has constraints that the Suppressor cannot check by looking at a single node. These are
// membership in a pod group, spread and affinity rules, and exclusions (new nodes that the scheduler's filters reject).
func alwaysNeedsRequest(profile capacity.Profile) bool {
	rulesAboutPods := len(profile.AntiAffinity) + len(profile.Spread) + len(profile.Joins) + len(profile.Avoids)
	dependsOnOtherPods := profile.Group != nil || rulesAboutPods > 0
	return dependsOnOtherPods || len(profile.Exclusions) > 0
}

// Release forgets a pod that was deleted or bound, and frees its room on the upcoming node.
func (s *Suppressor) Release(uid types.UID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	placement := s.pods[uid]
	if placement == nil {
		return
	}
	delete(s.pods, uid)
	if placement.node != nil {
		placement.node.Release(&placement.pod, 1)
		return
	}
	s.unplaced = slices.DeleteFunc(s.unplaced, func(other types.UID) bool { return other == uid })
}

// tryAssign assigns the pod to the node if it fits there, and reports whether it did.
func (p *placement) tryAssign(node *fit.Node) bool {
	if fittingPods, _ := node.Fits(&p.pod); fittingPods == 0 {
		return false
	}
	node.Take(&p.pod, 1)
	p.node = node
	return true
}
