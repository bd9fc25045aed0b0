package retire

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ReplicaSetOf returns the UID of the ReplicaSet that controls the pod; empty if there is none. Other controllers ignore the deletion cost.
func ReplicaSetOf(pod *corev1.Pod) types.UID {
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == "ReplicaSet" && owner.APIVersion == "apps/v1" {
		return owner.UID
	}
	return ""
}

// limitsSkew reports whether a spread is hard, and has domains that outlast a node. A spread over nodes loses its domain with the node, and
// it could never be removed if its pods had to stay.
func limitsSkew(c corev1.TopologySpreadConstraint) bool {
	return c.WhenUnsatisfiable == corev1.DoNotSchedule && c.TopologyKey != corev1.LabelHostname
}

// Spread reports whether the cost of a pod depends on how many pods of its ReplicaSet each domain has.
func Spread(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, limitsSkew)
}

// setKey has the namespace, as a pod of another tenant may name any UID as its owner.
type setKey struct {
	namespace string
	uid       types.UID
}

// replicaSet says which pods of a ReplicaSet may have a cost, during one step.
type replicaSet struct {
	// steerable is false if all pods are on one node, where no order empties it sooner. It is also false if a user has given a pod
	// a negative cost, to have it deleted first.
	steerable bool
	// spared has the pods that get no cost because of a spread.
	spared map[types.UID]bool
}

func (s *step) replicaSetOf(pod *corev1.Pod) replicaSet {
	key := setKey{pod.Namespace, ReplicaSetOf(pod)}
	set, known := s.sets[key]
	if known || key.uid == "" {
		return set
	}
	var spread []*corev1.Pod
	for p := range s.view.Replicas(pod) {
		if !active(p) || p.Spec.NodeName == "" {
			continue
		}
		if len(p.Annotations) > 0 && setByUser(p) && DeletionCost(p) < 0 {
			s.sets[key] = replicaSet{}
			return replicaSet{}
		}
		set.steerable = set.steerable || p.Spec.NodeName != pod.Spec.NodeName
		if Spread(p) {
			spread = append(spread, p)
		}
	}
	if len(spread) > 0 {
		set.spared = s.spare(spread)
	}
	s.sets[key] = set
	return set
}

// spare returns the pods on retiring nodes that get no cost. A ReplicaSet ignores spreads when it shrinks, and would delete all pods of a zone
// first if only that zone had retiring nodes. So a domain has only as many pods with a cost as it can lose before it is maxSkew below
// the fullest domain.
func (s *step) spare(pods []*corev1.Pod) map[types.UID]bool {
	type domain struct{ key, value string }
	type candidate struct {
		pod  *corev1.Pod
		node *corev1.Node
		cost int32
	}
	spreads := slices.DeleteFunc(slices.Clone(pods[0].Spec.TopologySpreadConstraints), func(c corev1.TopologySpreadConstraint) bool { return !limitsSkew(c) })
	counts, fullest := map[domain]int32{}, map[string]int32{}
	var candidates []candidate
	for _, pod := range pods {
		node := s.view.Node(pod.Spec.NodeName)
		if node == nil {
			continue
		}
		for _, c := range spreads {
			d := domain{c.TopologyKey, node.Labels[c.TopologyKey]}
			counts[d]++
			fullest[d.key] = max(fullest[d.key], counts[d])
		}
		if cost, ok := s.costOn(node); ok && !setByUser(pod) {
			candidates = append(candidates, candidate{pod, node, cost})
		}
	}
	// Pods that have a cost keep it, which saves writes.
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(DeletionCost(a.pod), DeletionCost(b.pod)), cmp.Compare(a.cost, b.cost), cmp.Compare(a.pod.Name, b.pod.Name))
	})
	spared := map[types.UID]bool{}
	for _, p := range candidates {
		if slices.ContainsFunc(spreads, func(c corev1.TopologySpreadConstraint) bool {
			return fullest[c.TopologyKey]-counts[domain{c.TopologyKey, p.node.Labels[c.TopologyKey]}] >= c.MaxSkew
		}) {
			spared[p.pod.UID] = true
			continue
		}
		for _, c := range spreads {
			counts[domain{c.TopologyKey, p.node.Labels[c.TopologyKey]}]--
		}
	}
	return spared
}

func (r replicaSet) steers(pod *corev1.Pod) bool { return r.steerable && !r.spared[pod.UID] }
