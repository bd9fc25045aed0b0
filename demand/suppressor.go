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

// Suppressor prevents requests for pods that fit on upcoming nodes. It is for demand mode RequestsOnly, in which only requests count. The
// resources of an upcoming node are assigned first to the pods with requests, as the node was launched for them, then to pods that fail later.
//
// If such a pod does not fit when the node is Ready, it fails again, and then gets its request. A Suppressor is safe for concurrent use.
type Suppressor struct {
	// Daemons returns the DaemonSets of the cluster. Default: none, as the scheduler has no permission to read them. It may block.
	Daemons func() []fit.Daemon

	mu sync.Mutex
	// nodes and unplaced are in the order of arrival, so that the result is deterministic.
	nodes    []*fit.Node
	pods     map[types.UID]*claim
	unplaced []types.UID
}

// claim is a pod's share of an upcoming node.
type claim struct {
	pod  fit.Pod
	node *fit.Node // may be nil
	// requested: the pod gets a request.
	requested bool
}

// NewSuppressor returns a Suppressor without upcoming nodes.
func NewSuppressor() *Suppressor {
	return &Suppressor{Daemons: func() []fit.Daemon { return nil }, pods: map[types.UID]*claim{}}
}

// SetNode adds an upcoming node, or removes it if it is Ready or Failed. Calls must not be concurrent.
func (s *Suppressor) SetNode(node *fleetv1alpha1.UpcomingNode) {
	switch node.Status.Phase {
	case fleetv1alpha1.UpcomingNodeReady, fleetv1alpha1.UpcomingNodeFailed:
		s.DeleteNode(node.Name)
		return
	}
	s.mu.Lock()
	known := s.find(node.Name) >= 0
	s.mu.Unlock()
	if known {
		return // only the status changes
	}
	room := capacity.ResourcesOf(corev1.ResourceList(node.Spec.Resources))
	n := fit.Cluster{Daemons: s.Daemons()}.New(node.Name, node.Spec.Labels, node.Spec.Taints, room)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = append(s.nodes, &n)
	// The node was launched for the pods with requests.
	s.unplaced = slices.DeleteFunc(s.unplaced, func(uid types.UID) bool { return s.pods[uid].place(&n) })
}

func (s *Suppressor) find(name string) int {
	return slices.IndexFunc(s.nodes, func(n *fit.Node) bool { return n.Name == name })
}

// DeleteNode removes a node. Pods without a request that were to run there can get one again.
func (s *Suppressor) DeleteNode(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.find(name)
	if at < 0 {
		return
	}
	gone := s.nodes[at]
	s.nodes = slices.Delete(s.nodes, at, at+1)
	for uid, c := range s.pods {
		if c.node != gone {
			continue
		}
		if !c.requested {
			delete(s.pods, uid)
			continue
		}
		// If the node is Ready, the pod is bound soon, and released. If the node has failed, the pod needs the next one.
		c.node = nil
		s.unplaced = append(s.unplaced, uid)
	}
}

// Hold reports whether the pod fits on an upcoming node, so that it needs no request. Otherwise the pod counts as one with a request from
// now on. Further calls for the same pod return the same while the node is upcoming.
func (s *Suppressor) Hold(uid types.UID, profile capacity.Profile) (node string, held bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.pods[uid]
	if c == nil {
		c = &claim{pod: fit.Pod{Profile: profile}}
		s.pods[uid] = c
		// Pods with rules about other nodes, or that the scheduler refuses on some, always get a request.
		rules := len(profile.AntiAffinity) + len(profile.Spread) + len(profile.Joins) + len(profile.Avoids) + len(profile.Exclusions)
		if profile.Group != nil || rules > 0 || !slices.ContainsFunc(s.nodes, c.place) {
			c.requested = true
			s.unplaced = append(s.unplaced, uid)
		}
	}
	if c.requested {
		return "", false
	}
	return c.node.Name, true
}

// Release removes a pod that was deleted or bound.
func (s *Suppressor) Release(uid types.UID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.pods[uid]
	if c == nil {
		return
	}
	delete(s.pods, uid)
	if c.node != nil {
		c.node.Release(&c.pod, 1)
		return
	}
	s.unplaced = slices.DeleteFunc(s.unplaced, func(other types.UID) bool { return other == uid })
}

// place assigns the pod to the node, if it fits.
func (c *claim) place(n *fit.Node) bool {
	if pods, _ := n.Fits(&c.pod); pods == 0 {
		return false
	}
	n.Take(&c.pod, 1)
	c.node = n
	return true
}
