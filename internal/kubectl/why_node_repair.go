package kubectl

import (
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const remedyLocalClaim = "If you do not need the data of the local volume, delete its claim."

// localClaim returns a claim that keeps the node, as namespace/name. It is empty if there is none.
func (a *nodeAnswer) localClaim() string {
	return a.cluster.forEvictions().LocalClaims().On(a.node)
}

// explainNotReady says whether a node that is not Ready is repaired.
func (a *nodeAnswer) explainNotReady() {
	if why := a.noRepairReason(); why != "" {
		a.add("node", "It is not Ready, and is not repaired: %s.", why)
		return
	}
	a.add("node", "It is not Ready.")
	a.remedy("The autoscaler replaces a node that is not Ready for policy.replacement.unreadyAfter, unless too many are not.")
}

func (a *nodeAnswer) noRepairReason() string {
	if claim := a.localClaim(); claim != "" {
		return "that would destroy the data of the claim " + claim
	}
	if why := podneeds.DoNotDrainReason(a.node); why != "" {
		return why
	}
	for _, pod := range podsToEvict(a.cluster.objects)[a.node.Name] {
		terms := eviction.Of(pod)
		annotated := terms.HasProtectingAnnotation() || a.cluster.now.Before(podneeds.ProtectedUntil(pod))
		if annotated {
			return "an annotation protects the pod " + podName(pod)
		}
	}
	return ""
}
