package kubectl

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/removal/drain"
)

// sharedClaims counts the pods that name each ResourceClaim, and that a drain would evict.
type sharedClaims map[sharedClaim]int

type sharedClaim struct{ node, namespace, name string }

func sharedClaimsOf(pods []*corev1.Pod) sharedClaims {
	users := sharedClaims{}
	for _, pod := range pods {
		if drain.Evictable(pod) && pod.DeletionTimestamp == nil {
			for _, claim := range namedClaims(pod) {
				users[claim]++
			}
		}
	}
	return users
}

func namedClaims(pod *corev1.Pod) (claims []sharedClaim) {
	for _, ref := range pod.Spec.ResourceClaims {
		if ref.ResourceClaimName == nil {
			continue
		}
		if claim := (sharedClaim{node: pod.Spec.NodeName, namespace: pod.Namespace, name: *ref.ResourceClaimName}); !slices.Contains(claims, claim) {
			claims = append(claims, claim)
		}
	}
	return claims
}

// sharedClaim is the rule of package drain: no successor starts before the last pod with the claim has ended.
func (r *podRules) sharedClaim(pod *corev1.Pod) (why, remedy string) {
	for _, claim := range namedClaims(pod) {
		if r.claims[claim] > 1 {
			return "shares the devices of the ResourceClaim " + claim.namespace + "/" + claim.name + " with another pod",
				"Give each pod its own claim with a ResourceClaimTemplate, or delete the pods that share the claim together."
		}
	}
	return "", ""
}
