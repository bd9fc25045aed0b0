package podneeds

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// provisioning finds the pods that wait for a volume on the node that the scheduler has chosen. They count as bound to it, and keep it.
type provisioning struct {
	// chosen has eviction.ChosenNode of the claims that have one.
	chosen map[types.NamespacedName]string
	// users has the unbound pods of each claim.
	users podsBy[types.NamespacedName]
}

// setClaims replaces pod.awaitedClaims.
func (s provisioning) setClaims(p *pod, claims []string) {
	for _, name := range p.awaitedClaims {
		s.users.remove(p.claim(name), p)
	}
	p.awaitedClaims = claims
	for _, name := range claims {
		s.users.add(p.claim(name), p)
	}
}

// follow takes a new state of a pod, and returns the node on which it counts.
func (s provisioning) follow(p *pod, object *corev1.Pod) (node string) {
	if object.Spec.NodeName != "" {
		s.setClaims(p, nil)
		return object.Spec.NodeName
	}
	s.setClaims(p, eviction.AllClaims(object))
	return s.nodeOf(p)
}

func (s provisioning) nodeOf(p *pod) string {
	for _, name := range p.awaitedClaims {
		if node := s.chosen[p.claim(name)]; node != "" {
			return node
		}
	}
	return ""
}

// setChosenNode takes the result of eviction.ChosenNode for a claim.
func (r *Rollup) setChosenNode(claim types.NamespacedName, node string) {
	s := r.provisioning
	if s.chosen[claim] == node {
		return
	}
	delete(s.chosen, claim)
	if node != "" {
		s.chosen[claim] = node
	}
	for p := range s.users[claim] {
		r.bind(p, s.nodeOf(p))
		r.recount(p.owner)
	}
}
