package kubectl

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/backlog"
)

// maxCauses is the number of workloads of one owner that are explained in full.
const maxCauses = 3

// explainWorkloads explains one workload for each cause. A Deployment has a workload for each pod, and a LeaderWorkerSet for each group.
func (s *clusterSnapshot) explainWorkloads(w *Why, workloads []*kueue.Workload) {
	slices.SortFunc(workloads, byRelevance)
	unfinished := slices.DeleteFunc(slices.Clone(workloads), func(wl *kueue.Workload) bool { return holds(wl, kueue.WorkloadFinished) })
	if len(unfinished) <= 1 {
		s.explainQueued(w, current(workloads))
		return
	}
	waiting := slices.DeleteFunc(slices.Clone(unfinished), func(wl *kueue.Workload) bool { return holds(wl, kueue.WorkloadAdmitted) && !isDeactivated(wl) })
	w.add("kueue", "%d Workloads, %d admitted.", len(unfinished), len(unfinished)-len(waiting))
	if len(waiting) == 0 {
		s.explainQueued(w, current(unfinished))
		return
	}
	groups := groupByCause(waiting, s.refusedByShape())
	shown := min(len(groups), maxCauses)
	for _, group := range groups[:shown] {
		s.explainQueued(w, group[0])
		w.addMore(group[1:], "the same cause")
	}
	w.addMore(slices.Concat(groups[shown:]...), "another cause")
}

// byRelevance sorts deactivated workloads first, as they need the user. Those with quota follow, as they start next.
func byRelevance(a, b *kueue.Workload) int {
	return cmp.Or(
		podneeds.CompareBools(isDeactivated(b), isDeactivated(a)),
		podneeds.CompareBools(holds(b, kueue.WorkloadQuotaReserved), holds(a, kueue.WorkloadQuotaReserved)),
		podneeds.CompareBools(quotaMessage(a) == "", quotaMessage(b) == ""),
		a.CreationTimestamp.Compare(b.CreationTimestamp.Time),
		cmp.Compare(a.Name, b.Name),
	)
}

func (w *Why) addMore(workloads []*kueue.Workload, cause string) {
	if len(workloads) == 0 {
		return
	}
	var names []string
	for _, workload := range workloads {
		names = append(names, workload.Name)
	}
	w.add("kueue", "%s %s: %s.", count(len(names), "more Workload has", "more Workloads have"), cause, firstOf(names, 3))
}

// groupByCause keeps the order of the workloads.
func groupByCause(workloads []*kueue.Workload, refused refusals) (groups [][]*kueue.Workload) {
	positions := map[string]int{}
	for _, workload := range workloads {
		cause := causeOf(cmp.Or(refused.like(workload), workload))
		if i, found := positions[cause]; found {
			groups[i] = append(groups[i], workload)
			continue
		}
		positions[cause] = len(groups)
		groups = append(groups, []*kueue.Workload{workload})
	}
	return groups
}

// figures matches counts, durations and times, but not the digits in a name such as h100.
var figures = regexp.MustCompile(`[ (]\d[\w:.-]*`)

// causeOf returns a key that is equal for workloads whose messages differ only in figures.
func causeOf(workload *kueue.Workload) string {
	if isDeactivated(workload) {
		return "deactivated: " + deactivationMessage(workload)
	}
	cause := string(workload.Spec.QueueName) + "\n" + quotaMessage(workload)
	for _, check := range workload.Status.AdmissionChecks {
		cause += fmt.Sprintf("\n%s %s %s", check.Name, check.State, check.Message)
	}
	return figures.ReplaceAllString(cause, "")
}

func quotaMessage(workload *kueue.Workload) string {
	if quota := apimeta.FindStatusCondition(workload.Status.Conditions, kueue.WorkloadQuotaReserved); quota != nil {
		return quota.Message
	}
	return ""
}

// refusals has a workload that got no quota for each shape. Kueue then skips the others of that shape, and writes no condition for them.
type refusals map[string]*kueue.Workload

func (s *clusterSnapshot) refusedByShape() refusals {
	refused := refusals{}
	for _, workload := range all[*kueue.Workload](s.objects) {
		if backlog.IsVariant(workload) || holds(workload, kueue.WorkloadFinished) || !ptr.Deref(workload.Spec.Active, true) {
			continue
		}
		if apimeta.IsStatusConditionFalse(workload.Status.Conditions, kueue.WorkloadQuotaReserved) && !holds(workload, kueue.WorkloadEvicted) {
			refused[shapeOf(workload)] = workload
		}
	}
	return refused
}

// like returns a refused workload of the same shape, for one that Kueue has not tried; else nil.
func (r refusals) like(workload *kueue.Workload) *kueue.Workload {
	if quotaMessage(workload) != "" || isDeactivated(workload) {
		return nil
	}
	return r[shapeOf(workload)]
}

// shapeOf returns a key that is equal for workloads that ask the same queue for the same quota.
func shapeOf(workload *kueue.Workload) string {
	parts := []any{workload.Namespace, workload.Spec.QueueName, workload.Spec.Priority}
	for _, set := range workload.Spec.PodSets {
		pod := set.Template.Spec
		parts = append(parts, set.Count, set.TopologyRequest, pod.NodeSelector, pod.Affinity, pod.Tolerations, pod.ResourceClaims, pod.Resources)
		for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
			parts = append(parts, container.Resources)
		}
	}
	key, _ := json.Marshal(parts) // API types always encode
	return string(key)
}
