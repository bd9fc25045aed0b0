package kubectl

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// admittedIn returns the cluster or the flavors of an admitted workload, as the end of a sentence.
func admittedIn(workload *kueue.Workload) string {
	if cluster := workload.Status.ClusterName; cluster != nil {
		return " in cluster " + *cluster // its flavors are the manager's, which say nothing of the nodes
	}
	names := map[string]bool{}
	for _, set := range ptr.Deref(workload.Status.Admission, kueue.Admission{}).PodSetAssignments {
		for _, flavor := range set.Flavors {
			names[string(flavor)] = true
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " in flavor " + strings.Join(slices.Sorted(maps.Keys(names)), "+")
}

func holds(workload *kueue.Workload, condition string) bool {
	return apimeta.IsStatusConditionTrue(workload.Status.Conditions, condition)
}

// current returns the workload of a job that tells the most: one that has not finished, then one that waits, then the newest. Kueue
// finishes a slice of an elastic job when the next one gets its quota.
func current(all []*kueue.Workload) *kueue.Workload {
	return slices.MinFunc(all, func(a, b *kueue.Workload) int {
		return cmp.Or(
			podneeds.CompareBools(holds(a, kueue.WorkloadFinished), holds(b, kueue.WorkloadFinished)),
			podneeds.CompareBools(holds(a, kueue.WorkloadAdmitted), holds(b, kueue.WorkloadAdmitted)),
			b.CreationTimestamp.Compare(a.CreationTimestamp.Time),
		)
	})
}

// addWorkload adds the state of a workload, and reports whether it waits.
func (w *Why) addWorkload(workload *kueue.Workload, now time.Time) (waits bool) {
	conditions := workload.Status.Conditions
	if finished := apimeta.FindStatusCondition(conditions, kueue.WorkloadFinished); holds(workload, kueue.WorkloadFinished) {
		w.add("kueue", "Workload %s has finished: %s", workload.Name, finished.Message)
		return false
	}
	if isDeactivated(workload) {
		w.addDeactivated(workload)
		return false
	}
	if holds(workload, kueue.WorkloadAdmitted) {
		w.add("kueue", "Workload %s is admitted%s.", workload.Name, admittedIn(workload))
		w.addUnserved(workload)
		return false
	}
	age := duration.HumanDuration(now.Sub(workload.CreationTimestamp.Time))
	w.add("kueue", "Workload %s has waited in queue %s for %s.", workload.Name, workload.Spec.QueueName, age)
	if _, slice, scaled := strings.Cut(workload.Annotations[messages.AnnotationReplaces], "/"); scaled {
		w.add("kueue", "It adds pods to an elastic job, and replaces Workload %s.", slice)
	}
	if holds(workload, kueue.WorkloadPreempted) {
		w.add("kueue", "It was preempted: %s", apimeta.FindStatusCondition(conditions, kueue.WorkloadPreempted).Message)
	} else if last, byDrover := workloads.PreemptionOf(workload); byDrover {
		w.add("kueue", "Drover has preempted it earlier, for the Workload with the UID %s.", last.For)
	}
	w.addBackoff(workload, now)
	if quota := apimeta.FindStatusCondition(conditions, kueue.WorkloadQuotaReserved); quota != nil {
		w.add("quota", "%s", quota.Message)
	}
	for _, check := range workload.Status.AdmissionChecks {
		_, namesNextCheck := messages.CutNextCheck(check.Message)
		switch {
		case check.Message == "":
			w.add("check", "%s is %s.", check.Name, check.State)
		case !holds(workload, kueue.WorkloadQuotaReserved) && workloads.QueuedAgainAt(workload).IsZero() && namesNextCheck:
			w.add("check", "%s decides again when the workload has quota.", check.Name) // Kueue keeps the message of a Pending check
		default:
			w.add("check", "%s is %s: %s", check.Name, check.State, checkMessage(workload, &check))
		}
	}
	// A condition that is True is about an earlier admission if the workload has no quota.
	if holds(workload, kueue.WorkloadQuotaReserved) || !holds(workload, fleetv1alpha1.ConditionCapacityChosen) {
		w.addConsidered(considered(workload))
	}
	if waitsForLargerNode(workload) { // it has no start, whatever the settings of its queue are
		return true
	}
	_, start, shown := messages.CutStart(chosenMessage(workload))
	if !holds(workload, kueue.WorkloadQuotaReserved) {
		w.addStartWithoutQuota(workload)
		w.queue = client.ObjectKey{Namespace: workload.Namespace, Name: string(workload.Spec.QueueName)}
	} else if shown && !hasPassedChecks(workload) {
		w.add("start", "%s", start)
	}
	return true
}

// addStartWithoutQuota adds the start by the quota of the cohort, which only a queue with the annotation for backfill shows.
func (w *Why) addStartWithoutQuota(workload *kueue.Workload) {
	if waiting.IsMoved(workload) {
		w.add("kueue", "Drover has moved it to the front of its queue, as a backfill. Its condition Evicted is no eviction.")
	}
	start, shown := waiting.StartOf(workload)
	if !shown {
		start.Text = "its start is unknown, as it has no quota"
	}
	w.add("start", "%s", start.Text)
}

// hasPassedChecks reports whether a workload has checks, and all are Ready. Only Kueue knows then when it starts.
func hasPassedChecks(workload *kueue.Workload) bool {
	isOpen := func(check kueue.AdmissionCheckState) bool { return check.State != kueue.CheckStateReady }
	return len(workload.Status.AdmissionChecks) > 0 && !slices.ContainsFunc(workload.Status.AdmissionChecks, isOpen)
}

// addUnserved adds the message of a check that has passed a workload because the fence keeps its pods off Drover's nodes.
func (w *Why) addUnserved(workload *kueue.Workload) {
	for _, check := range workload.Status.AdmissionChecks {
		if messages.IsLeftToKarpenter(check.Message) {
			w.add("check", "%s is %s: %s", check.Name, check.State, check.Message)
		}
	}
}

// addQueueSettings says why a queue shows no starts, and if Drover has lowered the quota for which a workload waits.
// Most users may not read queues, so errors are ignored.
func (w *Why) addQueueSettings(ctx context.Context, reader client.Reader) {
	var (
		local kueue.LocalQueue
		queue kueue.ClusterQueue
	)
	if w.queue.Name == "" || reader.Get(ctx, w.queue, &local) != nil || reader.Get(ctx, client.ObjectKey{Name: string(local.Spec.ClusterQueue)}, &queue) != nil {
		return
	}
	if err := waiting.ValidateBackfill(&queue); err != nil {
		w.add("start", "ClusterQueue %s shows no starts: %v", queue.Name, err)
	} else if !waiting.HasBackfill(&queue) {
		w.add("start", "ClusterQueue %s would show one with the annotation %s=true.", queue.Name, waiting.AnnotationBackfill)
	}
	if queue.Annotations[messages.AnnotationWrittenQuota] != "" {
		w.add("quota", "Drover has lowered the quota of ClusterQueue %s to its share of the machines that the fleet has now.", queue.Name)
	}
}

// considered returns the lines about the flavors and clusters that were considered for a workload.
func considered(workload *kueue.Workload) string {
	lines, _, _ := messages.CutStart(chosenMessage(workload))
	return lines
}

func chosenMessage(workload *kueue.Workload) string {
	if c := apimeta.FindStatusCondition(workload.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen); c != nil {
		return c.Message
	}
	return ""
}

// ofVariant returns the line about a variant. With a concurrent admission policy, Kueue makes one for each flavor.
func ofVariant(variant *kueue.Workload) string {
	why := "Kueue has not tried it yet"
	if quota := apimeta.FindStatusCondition(variant.Status.Conditions, kueue.WorkloadQuotaReserved); quota != nil {
		if lines := considered(variant); lines != "" && (quota.Status == metav1.ConditionTrue || workloads.IsInadmissible(variant)) {
			return lines
		}
		why = quota.Message
	}
	return messages.FlavorLine(variant.Annotations[flavors.AnnotationAllowed], why)
}

func (w *Why) addConsidered(lines string) {
	for line := range strings.Lines(lines) {
		link := Link{About: "considered", Says: strings.TrimSpace(line)}
		if link.Says == messages.InadmissibleUntilLargerNode { // addBackoff has explained it
			continue
		}
		link.Cluster, link.Flavor = messages.SubjectOf(line)
		w.Chain = append(w.Chain, link)
	}
}

// repeatsCheck reports whether the message of an admission check already has all that a link says. Several considered options are no
// repetition, because the reader compares them.
func (w *Why) repeatsCheck(link Link) bool {
	var checks []string
	options := 0
	for _, other := range w.Chain {
		switch other.About {
		case "check":
			checks = append(checks, other.Says)
		case "considered":
			options++
		}
	}
	isOnlyOption := link.About == "considered" && options == 1
	if !isOnlyOption && link.About != "start" {
		return false
	}
	said := strings.Join(checks, "; ")
	for part := range strings.SplitSeq(messages.TrimFlavor(link.Says, link.Flavor), "; ") {
		if !strings.Contains(said, part) {
			return false
		}
	}
	return true
}
