package newnode

import (
	"cmp"
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Answer is what the autoscaler does for the pods of one need.
type Answer struct {
	// Short is true if it has no capacity for some of the pods.
	Short bool
	// Places has an entry for each pod that is planned on a machine on its way: when that machine is expected. It is zero if that is unknown.
	Places []time.Time
}

// estimateMargin is by how much a machine may be faster than its estimate. A refusal ends a Job, so only a clear miss causes one.
const estimateMargin = 30 * time.Second

// Refuse returns the requests of a need whose pods get no node in time, and should preempt. The pods that have waited longest keep the
// earliest places.
func Refuse(waiting []*fleetv1alpha1.CapacityRequest, answer Answer) (refused []*fleetv1alpha1.CapacityRequest) {
	places := slices.SortedFunc(slices.Values(answer.Places), time.Time.Compare)
	sorted := slices.SortedFunc(slices.Values(waiting), func(a, b *fleetv1alpha1.CapacityRequest) int {
		return cmp.Or(a.Spec.PreemptAfter.Compare(b.Spec.PreemptAfter.Time), cmp.Compare(a.UID, b.UID))
	})
	for _, request := range sorted {
		switch {
		case len(places) == 0 && !answer.Short: // the autoscaler has yet to plan the pod
		case len(places) == 0 || places[0].After(request.Spec.PreemptAfter.Add(estimateMargin)):
			refused = append(refused, request)
		default:
			places = places[1:]
		}
	}
	return refused
}
