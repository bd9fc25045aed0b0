package shares

import (
	"cmp"
	"math"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// state is how far a workload has come.
type state int

const (
	// queued: it waits for quota.
	queued state = iota
	// unapproved: it has quota, and keeps no machines while it waits for another check.
	unapproved
	// superseded: it is a variant that keeps its quota and gets no machines, as another variant of its workload runs.
	superseded
	// stuck: it has quota, and the check has found no machines for it.
	stuck
	// starting: it has quota, and gets machines or has not been checked yet.
	starting
	// running: it is admitted.
	running
)

// workloadInfo is a workload with the quota that it has or wants.
type workloadInfo struct {
	workload *kueue.Workload
	queue    *QuotaOwner
	state    state
	// needs has one entry for each choice of flavors, the best first. A workload with quota has only its own.
	needs []need
	// podPriority is the lowest of its pods. podsPreempt is whether all of them may preempt.
	podPriority int32
	podsPreempt bool
}

func newWorkloadInfo(wl *kueue.Workload, queue *QuotaOwner, classes podsets.Priorities) *workloadInfo {
	w := &workloadInfo{workload: wl, queue: queue, podPriority: math.MaxInt32, podsPreempt: true}
	for i := range wl.Spec.PodSets {
		spec := &wl.Spec.PodSets[i].Template.Spec
		priority, preempts := classes.Of(spec)
		w.podPriority = min(w.podPriority, priority)
		w.podsPreempt = w.podsPreempt && preempts && len(spec.ResourceClaims) == 0 // the scheduler does not preempt for claims
	}
	return w
}

// need is the quota for all pods of a workload, and that for the fewest with which Kueue admits it.
type need struct{ all, least Amounts }

func (w *workloadInfo) priority() int32 { return ptr.Deref(w.workload.Spec.Priority, 0) }

// workloadInfosOf returns all workloads that have quota, and the workloads that wait for it in a tree with followers. They are sorted by state,
// priority and age.
func workloadInfosOf(in *Input) (infos []*workloadInfo) {
	queues := map[kueue.ClusterQueueReference]*QuotaOwner{}
	for _, owner := range in.Owners {
		if cq, is := owner.Object.(*kueue.ClusterQueue); is {
			queues[kueue.ClusterQueueReference(cq.Name)] = owner
		}
	}
	reserved := map[string]Amounts{} // by namespace/name
	for _, wl := range in.Workloads {
		if wl.Status.Admission == nil || ended(wl) || queues[wl.Status.Admission.ClusterQueue] == nil {
			continue
		}
		own := needOf(wl, wl.Status.Admission.PodSetAssignments)
		reserved[client.ObjectKeyFromObject(wl).String()] = own.all
		w := newWorkloadInfo(wl, queues[wl.Status.Admission.ClusterQueue], in.Priorities)
		w.state = stateOf(wl)
		w.needs = []need{own}
		infos = append(infos, w)
	}
	for _, wl := range in.Workloads {
		queue := queues[in.LocalQueues[types.NamespacedName{Namespace: wl.Namespace, Name: string(wl.Spec.QueueName)}]]
		if wl.Status.Admission != nil || ended(wl) || getsNoQuota(wl) {
			continue
		}
		if queue == nil || len(
			queue.tree.followers) == 0 ||
			ptr.Deref(queue.queue().StopPolicy, kueue.None) != kueue.None {
			continue
		}
		w := newWorkloadInfo(wl, queue, in.Priorities)
		w.addChoices(in.Flavors, reserved[wl.Annotations[messages.AnnotationReplaces]])
		infos = append(infos, w)
	}
	markSuperseded(infos)
	slices.SortStableFunc(infos, func(a, b *workloadInfo) int {
		return cmp.Or(cmp.Compare(b.state, a.state), cmp.Compare(b.priority(), a.priority()),
			a.workload.CreationTimestamp.Compare(b.workload.CreationTimestamp.Time), cmp.Compare(a.workload.Name, b.workload.Name))
	})
	return infos
}

func markSuperseded(infos []*workloadInfo) {
	runs := map[types.UID]bool{} // by parent
	for _, w := range infos {
		if parent := flavors.Parent(w.workload); parent != nil && w.state == running {
			runs[parent.UID] = true
		}
	}
	for _, w := range infos {
		if parent := flavors.Parent(w.workload); parent != nil && w.state == stuck && runs[parent.UID] {
			w.state = superseded
		}
	}
}

// ended reports whether a workload counts for no quota. A parent leaves that to its variants.
func ended(wl *kueue.Workload) bool {
	return apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished) || workloads.IsParent(wl)
}

// getsNoQuota reports whether a workload gets no quota, however much there is.
func getsNoQuota(wl *kueue.Workload) bool {
	reasons := []string{kueue.WorkloadInadmissible, kueue.WorkloadQuotaReservedReasonMisconfigured, kueue.WorkloadQuotaReservedReasonSuspended}
	quota := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
	return !ptr.Deref(wl.Spec.Active, true) || apimeta.IsStatusConditionFalse(wl.Status.Conditions, kueue.WorkloadRequeued) ||
		(quota != nil && slices.Contains(reasons, quota.Reason)) || waiting.IsSetAside(wl)
}

// getsMachines are the reasons of the condition CapacityChosen for which a workload that waits has machines in sight.
var getsMachines = []string{workloads.ReasonProvisioning, workloads.ReasonPodsTerminating}

func stateOf(wl *kueue.Workload) state {
	quota := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
	chosen := apimeta.FindStatusCondition(wl.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	switch {
	case apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted):
		return running
	case quota == nil || chosen == nil || chosen.LastTransitionTime.Before(&quota.LastTransitionTime):
		return starting
	case chosen.Reason == workloads.ReasonOtherCheck:
		return unapproved
	case chosen.Status == metav1.ConditionTrue || slices.Contains(getsMachines, chosen.Reason):
		return starting
	}
	return stuck
}

// addChoices sets the needs of a queued workload. An elastic job that grows has a part of them already.
func (w *workloadInfo) addChoices(all map[string]*kueue.ResourceFlavor, has Amounts) {
	var allowed []string
	if list, restricted := w.workload.Annotations[flavors.AnnotationAllowed]; restricted {
		allowed = flavors.Parse(list)
	}
	queue := flavors.Queue{Groups: GroupsOf(w.queue.Object), Flavors: all, Borrows: w.queue.parent() != ""}
	choices, _ := flavors.Choices(w.workload, queue, allowed)
	for _, choice := range choices {
		n := needOf(w.workload, choice.Assignments)
		keepsFlavors := true
		for cell, amount := range has {
			_, used := n.all[cell]
			keepsFlavors = keepsFlavors && used
			n.all[cell] = max(n.all[cell]-amount, 0)
			n.least[cell] = max(n.least[cell]-amount, 0)
		}
		if keepsFlavors {
			w.needs = append(w.needs, n)
		}
	}
}

func needOf(wl *kueue.Workload, assignments []kueue.PodSetAssignment) need {
	n := need{all: Amounts{}, least: Amounts{}}
	for _, a := range assignments {
		i := slices.IndexFunc(wl.Spec.PodSets, func(set kueue.PodSet) bool { return set.Name == a.Name })
		if i < 0 {
			continue
		}
		set := &wl.Spec.PodSets[i]
		charged := int64(ptr.Deref(a.Count, set.Count))
		// Kueue releases the quota of pods that have succeeded.
		pods := min(charged, int64(set.Count-reclaimable(wl, a.Name)))
		fewest := min(pods, int64(ptr.Deref(set.MinCount, set.Count)))
		for name, flavor := range a.Flavors {
			cell := Cell{Flavor: string(flavor), Resource: name}
			amount := cell.amount(a.ResourceUsage[name])
			n.all[cell] += scale(amount, max(pods, 0), charged)
			n.least[cell] += scale(amount, max(fewest, 0), charged)
		}
	}
	return n
}

func reclaimable(wl *kueue.Workload, set kueue.PodSetReference) (pods int32) {
	for _, done := range wl.Status.ReclaimablePods {
		if done.Name == set {
			pods += done.Count
		}
	}
	return pods
}

// mayPreempt reports whether the policies of the queue let Kueue preempt another workload for this one.
func (w *workloadInfo) mayPreempt(other *workloadInfo) bool {
	policies := w.queue.queue().Preemption
	if policies == nil || other.queue.tree != w.queue.tree {
		return false
	}
	policy := policies.ReclaimWithinCohort
	if other.queue == w.queue {
		policy = policies.WithinClusterQueue
	}
	return policy == kueue.PreemptionPolicyAny || (policy != "" && policy != kueue.PreemptionPolicyNever && other.priority() < w.priority())
}

// mayRequeue reports whether the workload can lose its quota without harm.
func (w *workloadInfo) mayRequeue(victims []*workloadInfo) bool {
	wl := w.workload
	switch {
	case !workloads.HasActiveQuota(wl) || podsets.Replaces(wl) || workloads.IsCopy(wl) || flavors.Parent(wl) != nil:
		return false // Kueue would stop the pods of an elastic job, MultiKueue would replace a copy, and Kueue itself activates variants
	case podsets.LacksPods(wl):
		return false
	case len(victims) > 0:
		return !slices.ContainsFunc(victims, w.preemptedInVain)
	}
	// Kueue would reset an approval.
	return !slices.ContainsFunc(wl.Status.AdmissionChecks, func(s kueue.AdmissionCheckState) bool { return s.State == kueue.CheckStateReady })
}

// preemptedInVain reports whether a victim has got quota again while this workload held its own. So this one could not use the machines,
// for example as they are in the wrong zone. To queue it again would repeat the preemption without end.
func (w *workloadInfo) preemptedInVain(victim *workloadInfo) bool {
	condition := func(of *workloadInfo, kind string) *metav1.Condition {
		return apimeta.FindStatusCondition(of.workload.Status.Conditions, kind)
	}
	again := condition(victim, kueue.WorkloadQuotaReserved)
	return condition(victim, kueue.WorkloadPreempted) != nil && again != nil &&
		!again.LastTransitionTime.Before(&condition(w, kueue.WorkloadQuotaReserved).LastTransitionTime)
}

// QuotaOf returns the quota that the pod sets of the assignments need: for all pods that have not succeeded, and for the fewest with which
// Kueue admits the workload.
func QuotaOf(wl *kueue.Workload, assignments []kueue.PodSetAssignment) (all, least Amounts) {
	n := needOf(wl, assignments)
	return n.all, n.least
}
