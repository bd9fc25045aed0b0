package provisioning

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
)

// reasonWithheld: nothing is requested, as the workload gets its nodes in another flavor.
const reasonWithheld = "OtherFlavor"

// timedOut reports whether a request has failed for lack of capacity.
func timedOut(pr *autoscalingv1.ProvisioningRequest) bool {
	failed := meta.FindStatusCondition(pr.Status.Conditions, autoscalingv1.Failed)
	return failed != nil && failed.Reason == ReasonTimedOut
}

// isAdmittedVariant reports whether Kueue has admitted a variant that it has made of a workload for one flavor.
func isAdmittedVariant(wl *kueue.Workload) bool {
	if wl == nil || !meta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) {
		return false
	}
	owner := metav1.GetControllerOfNoCopy(wl)
	return owner != nil && owner.Kind == "Workload"
}

// waitsInFlavor reports whether the request's workload has quota in some flavors, and no nodes there yet. After a timeout, Kueue lets it keep
// the quota during its own back-off.
func (e *entry) waitsInFlavor() bool {
	conditions := e.pr.Status.Conditions
	return e.workload != nil && hasQuota(e.workload) && !meta.IsStatusConditionTrue(conditions, autoscalingv1.Provisioned) &&
		(!ended(conditions) || timedOut(e.pr))
}

// questions returns what the admission check is asked before any node is requested: it moves the workloads that get nodes sooner in other
// flavors, and knows which ones collect nodes.
func (p *pass) questions(defaults Terms) (questions []booking.Question) {
	for _, e := range p.entries {
		if e.waitsInFlavor() {
			terms, _ := termsOf(e.pr, defaults) // observe reports the error
			questions = append(questions, booking.Question{Request: e.pr, Workload: e.workload, TimedOut: timedOut(e.pr), Timeout: terms.ProvisionTimeout})
		}
	}
	return questions
}

// questions implements booking.Asker.
func (r *Reconciler) questions(ctx context.Context, c *Cluster) ([]booking.Question, error) {
	p, err := r.read(ctx, c)
	if err != nil {
		return nil, err
	}
	return p.questions(r.Defaults), nil
}

// follow gives the requests their answers and the order of the advice. The others come after them.
func (p *pass) follow(advice booking.Advice) {
	ahead := map[types.UID]int{} // of how many others
	for i, uid := range advice.Order {
		ahead[uid] = len(advice.Order) - i
	}
	slices.SortStableFunc(p.entries, func(a, b *entry) int { return cmp.Compare(ahead[b.pr.UID], ahead[a.pr.UID]) })
	for _, e := range p.entries {
		e.answer = advice.Answers[e.pr.UID]
	}
}

// keep takes the room that a request without a booking keeps from the rest of the pass.
func (p *pass) keep(e *entry) error {
	if len(e.answer.Keeps) == 0 {
		return nil
	}
	free, err := p.free()
	if err == nil {
		free.Hold(Holding{PodSets: e.Outstanding(true), Nodes: e.answer.Keeps})
	}
	return err
}
