package dispatch

import (
	"cmp"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	kueueconstants "sigs.k8s.io/kueue/pkg/controller/constants"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// Job is what runs in one cluster: a workload, or all groups of a LeaderWorkerSet, which MultiKueue keeps together.
type Job struct {
	// ID names its reservation.
	ID        string
	Workloads []*kueue.Workload
	// clusters come from its MultiKueueConfig.
	clusters []string
	// cluster is where it is nominated or admitted. flavors and nodes are what was chosen there.
	cluster, flavors string
	nodes            labels.Set
	// nominated is when the cluster was chosen.
	nominated time.Time
	// admitted: a worker has admitted one of the workloads, so the cluster is final.
	admitted bool
	// strict: its queue in the manager cluster is StrictFIFO, so it takes no part in backfill.
	strict bool
}

// Jobs returns the jobs that have quota and a MultiKueue check, by priority and age. clusters has the clusters of each such check.
func Jobs(workloads []*kueue.Workload, clusters map[string][]string, now time.Time) []*Job {
	workloads = slices.SortedFunc(slices.Values(workloads), func(a, b *kueue.Workload) int {
		return cmp.Or(cmp.Compare(ptr.Deref(b.Spec.Priority, 0), ptr.Deref(a.Spec.Priority, 0)),
			a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	var jobs []*Job
	byID := map[string]*Job{}
	for _, wl := range workloads {
		names, due := clustersOf(wl, clusters)
		if !due {
			continue
		}
		id := string(wl.UID)
		if owner := wl.Annotations[kueueconstants.JobOwnerNameAnnotation]; owner != "" {
			id = wl.Namespace + "/" + owner + "/" + wl.Annotations[kueueconstants.JobOwnerGVKAnnotation]
		}
		if byID[id] == nil {
			byID[id] = &Job{ID: id, clusters: names}
			jobs = append(jobs, byID[id])
		}
		byID[id].Workloads = append(byID[id].Workloads, wl)
	}
	for _, j := range jobs {
		j.locate(now)
	}
	return jobs
}

// MarkStrict tells the jobs whether their queues are StrictFIFO.
func MarkStrict(jobs []*Job, queues []kueue.ClusterQueue) {
	strict := map[kueue.ClusterQueueReference]bool{}
	for i := range queues {
		strict[kueue.ClusterQueueReference(queues[i].Name)] = queues[i].Spec.QueueingStrategy == kueue.StrictFIFO
	}
	for _, j := range jobs {
		j.strict = strict[ptr.Deref(j.Workloads[0].Status.Admission, kueue.Admission{}).ClusterQueue]
	}
}

// clustersOf returns the clusters of a workload's MultiKueue check. due is false while Kueue would not copy the workload to a worker.
func clustersOf(wl *kueue.Workload, clusters map[string][]string) (names []string, due bool) {
	is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
	if wl.DeletionTimestamp != nil || !is(kueue.WorkloadQuotaReserved) || is(kueue.WorkloadEvicted) || is(kueue.WorkloadFinished) {
		return nil, false
	}
	for _, check := range wl.Status.AdmissionChecks {
		of, multiKueue := clusters[string(check.Name)]
		if check.State != kueue.CheckStateReady && (!multiKueue || check.State != kueue.CheckStatePending) {
			return nil, false
		}
		if multiKueue {
			names = of
			due = true
		}
	}
	return names, due
}

// locate reads where the job is. A nomination counts only if all workloads have it, so one that was written in part is made again.
func (j *Job) locate(now time.Time) {
	first := j.Workloads[0]
	j.flavors = first.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors]
	j.nodes = podsets.DispatchedNodes(first)
	j.nominated = now
	if c := apimeta.FindStatusCondition(first.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen); c != nil && c.Reason == ReasonDispatched {
		j.nominated = c.LastTransitionTime.Time
	}
	if names := first.Status.NominatedClusterNames; len(names) == 1 {
		j.cluster = names[0]
	}
	for _, wl := range j.Workloads {
		if wl.Status.ClusterName != nil {
			j.cluster = *wl.Status.ClusterName
			j.admitted = true
			return
		}
		if !slices.Equal(wl.Status.NominatedClusterNames, []string{j.cluster}) {
			j.cluster = ""
		}
	}
}

// podsTimeout is how long the pods of an admitted job may take to get their nodes.
const podsTimeout = time.Minute

// starts reports whether pods of an admitted job may still be without their nodes. The worker admits it before the manager cluster does.
func (j *Job) starts(now time.Time) bool {
	return slices.ContainsFunc(j.Workloads, func(wl *kueue.Workload) bool {
		admitted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadAdmitted)
		return !apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadPodsReady) &&
			(admitted == nil || admitted.Status != metav1.ConditionTrue || now.Sub(admitted.LastTransitionTime.Time) < podsTimeout)
	})
}

// Waits reports whether no worker has admitted the job.
func (j *Job) Waits() bool { return !j.admitted }

func nameOf(wl *kueue.Workload) string { return wl.Namespace + "/" + wl.Name }
