package retire

import (
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// step remembers what several nodes of a step need to know.
type step struct {
	*Marker
	view  View
	sets  map[setKey]costRule
	costs map[string]int32 // by node
	// byName has the results of nodeNamed.
	byName map[string]*knownNode
}

// knownNode is a node with replicas of any ReplicaSet that the step has examined.
type knownNode struct {
	name string
	// stays is true if the node exists, and neither retires nor leaves.
	stays bool
	// position is its index in the last result of replicasByNode that has it.
	position int
}

func (s *step) nodeNamed(name string) *knownNode {
	known := s.byName[name]
	if known == nil {
		node := s.view.Node(name)
		known = &knownNode{name: name, stays: node != nil && !leaves(node) && s.figuresFor(node) == nil}
		s.byName[name] = known
	}
	return known
}

// figuresFor returns nil if the node is not retiring.
func (s *step) figuresFor(node *corev1.Node) *Figures {
	if figures, ok := s.retiring[node.Labels[fleetv1alpha1.LabelMachine]]; ok {
		return &figures
	}
	return nil
}

// costOn returns the deletion cost for the pods of a node, and whether they should have one.
func (s *step) costOn(node *corev1.Node) (int32, bool) {
	figures := s.figuresFor(node)
	if figures == nil || !s.steers {
		return 0, false
	}
	if _, known := s.costs[node.Name]; !known {
		left := 0
		for _, pod := range s.view.PodsOn(node.Name) {
			if active(pod) && drain.Evictable(pod) {
				left++
			}
		}
		s.costs[node.Name] = costFor(figures.SavingPerHour, left)
	}
	return s.costs[node.Name], true
}

func (s *step) podWrites(node *corev1.Node) (writes []PodWrite) {
	cost, retiring := s.costOn(node)
	for _, pod := range s.view.PodsOn(node.Name) {
		switch {
		case !active(pod) || s.pauses(pod.UID):
		case retiring && overruled(pod):
			// Another controller, such as Karpenter's, would undo each further write. Drover's copy stays as the record of that.
		case retiring && !setByUser(pod) && s.mayHaveCost(pod):
			if w, needed := steer(pod, cost); needed {
				writes = append(writes, w)
			}
		case PodMarked(pod):
			writes = append(writes, PodWrite{Pod: pod, Change: Remove, Cost: DeletionCost(pod), urgent: retiring})
		}
	}
	return writes
}
