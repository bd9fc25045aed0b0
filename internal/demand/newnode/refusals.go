package newnode

import (
	"cmp"
	"slices"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Answer is what the autoscaler does for the pods of one need.
type Answer struct {
	// Short is true if it has no capacity for some of the pods.
	Short bool
	// Stalled is true if it launches nothing at present, whatever capacity there is.
	Stalled bool
	// Requested counts the places for these pods on machines that the provider has yet to accept, and Launched those on all later ones.
	Requested, Launched int
}

// Refuse returns the requests of a need whose pods get no node, and should preempt. The pods that have waited longest keep the places on
// the machines that are on their way.
func Refuse(waiting []*fleetv1alpha1.CapacityRequest, answer Answer) []*fleetv1alpha1.CapacityRequest {
	if !answer.Short && !answer.Stalled {
		return nil
	}
	places := answer.Launched
	if !answer.Stalled {
		places += answer.Requested
	}
	sorted := slices.SortedFunc(slices.Values(waiting), func(a, b *fleetv1alpha1.CapacityRequest) int {
		return cmp.Or(a.Spec.PreemptAfter.Compare(b.Spec.PreemptAfter.Time), cmp.Compare(a.UID, b.UID))
	})
	return sorted[min(places, len(sorted)):]
}
