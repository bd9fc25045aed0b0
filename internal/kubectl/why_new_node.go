package kubectl

import (
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/duration"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand/newnode"
)

// explainNewNodeWait adds whether the pending pod of a request waits for a new node instead of preempting other pods, or has done so.
func (s *clusterSnapshot) explainNewNodeWait(w *Why, request *fleetv1alpha1.CapacityRequest) {
	wait, found := newnode.WaitOf(request)
	switch {
	case !found:
	case wait.Refused:
		refusal := meta.FindStatusCondition(*request.Status.Conditions, fleetv1alpha1.ConditionLaunchRefused)
		w.add("scheduler", "The pod may preempt. Its wait for a new node ended %s ago: %s.", s.since(refusal.LastTransitionTime.Time), refusal.Message)
	case wait.PhaseAt(s.now) == newnode.Over:
		w.add("scheduler", "The pod may preempt. Its wait for a new node ended %s ago.", s.since(wait.Until))
	default:
		w.add("scheduler", "The pod waits for a new node instead of preempting pods that would lose work. It preempts in %s, at %s, "+
			"or as soon as the launch is refused.", duration.HumanDuration(wait.Until.Sub(s.now)), wait.Until.UTC().Format(time.RFC3339))
	}
}
