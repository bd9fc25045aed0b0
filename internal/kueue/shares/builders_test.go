package shares

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

var (
	now  = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	gpus = Cell{Flavor: "h100", Resource: "nvidia.com/gpu"}
)

func count(n int64) *resource.Quantity { return resource.NewQuantity(n, resource.DecimalSI) }

func groups(nominal int64) []kueue.ResourceGroup {
	return []kueue.ResourceGroup{{
		CoveredResources: []corev1.ResourceName{gpus.Resource},
		Flavors:          []kueue.FlavorQuotas{{Name: "h100", Resources: []kueue.ResourceQuota{{Name: gpus.Resource, NominalQuota: *count(nominal)}}}},
	}}
}

func quotaIn(object client.Object) *kueue.ResourceQuota {
	return &GroupsOf(object)[0].Flavors[0].Resources[0]
}

// numbers returns the nominal quota, and after a slash the lending limit.
func numbers(object client.Object) string {
	q := quotaIn(object)
	if q.LendingLimit == nil {
		return q.NominalQuota.String()
	}
	return fmt.Sprint(&q.NominalQuota, "/", q.LendingLimit)
}

type holderOption func(*QuotaOwner)

func follower(object client.Object, options []holderOption) *QuotaOwner {
	object.SetAnnotations(map[string]string{AnnotationFollows: "true"})
	owner := &QuotaOwner{Object: object, Follows: true}
	for _, option := range options {
		option(owner)
	}
	return owner
}

func queue(name string, nominal int64, options ...holderOption) *QuotaOwner {
	return follower(&kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.ClusterQueueSpec{
		ResourceGroups: groups(nominal), Preemption: &kueue.ClusterQueuePreemption{},
	}}, options)
}

func cohort(name string, nominal int64, options ...holderOption) *QuotaOwner {
	return follower(&kueue.Cohort{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.CohortSpec{ResourceGroups: groups(nominal)}}, options)
}

func in(parent kueue.CohortReference) holderOption {
	return func(owner *QuotaOwner) {
		owner.queue().CohortName = parent
		if c, is := owner.Object.(*kueue.Cohort); is {
			c.Spec.ParentName = parent
		}
	}
}

func lends(n int64) holderOption {
	return func(owner *QuotaOwner) { quotaIn(owner.Object).LendingLimit = count(n) }
}

func borrows(n int64) holderOption {
	return func(owner *QuotaOwner) { quotaIn(owner.Object).BorrowingLimit = count(n) }
}

func fixed(owner *QuotaOwner)  { owner.Follows = false }
func strict(owner *QuotaOwner) { owner.queue().QueueingStrategy = kueue.StrictFIFO }
func preempts(owner *QuotaOwner) {
	owner.queue().Preemption.WithinClusterQueue = kueue.PreemptionPolicyLowerPriority
}
func reclaims(owner *QuotaOwner) {
	owner.queue().Preemption.ReclaimWithinCohort = kueue.PreemptionPolicyAny
}

func backfills(owner *QuotaOwner) { owner.Object.GetAnnotations()["fleet.lucy.sh/backfill"] = "true" }

func sortsByUsage(owner *QuotaOwner) {
	owner.queue().AdmissionScope = &kueue.AdmissionScope{AdmissionMode: kueue.UsageBasedAdmissionFairSharing}
}

// fallsBack adds a flavor whose supply is unknown.
func fallsBack(owner *QuotaOwner) {
	cloud := groups(512)[0].Flavors[0]
	cloud.Name = "cloud"
	group := &owner.queue().ResourceGroups[0]
	group.Flavors = append(group.Flavors, cloud)
}

type workloadOption func(*kueue.Workload)

// job returns a new workload that waits for quota. Each pod needs one GPU.
func job(name, queue string, pods int32, options ...workloadOption) *kueue.Workload {
	needs := corev1.ResourceRequirements{Requests: corev1.ResourceList{gpus.Resource: *count(1)}}
	wl := &kueue.Workload{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, CreationTimestamp: metav1.NewTime(now)},
		Spec: kueue.WorkloadSpec{QueueName: kueue.LocalQueueName(queue), PodSets: []kueue.PodSet{{
			Name: "main", Count: pods, Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: needs}}}},
		}}},
	}
	for _, option := range options {
		option(wl)
	}
	return wl
}

func addCondition(wl *kueue.Workload, kind string, status metav1.ConditionStatus, reason string) {
	wl.Status.Conditions = append(wl.Status.Conditions, metav1.Condition{Type: kind, Status: status, Reason: reason, LastTransitionTime: metav1.NewTime(now)})
}

func hasQuota(wl *kueue.Workload) {
	pods := wl.Spec.PodSets[0].Count
	wl.Status.Admission = &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(wl.Spec.QueueName), PodSetAssignments: []kueue.PodSetAssignment{{
		Name: "main", Count: &pods, ResourceUsage: corev1.ResourceList{gpus.Resource: *count(int64(pods))},
		Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{gpus.Resource: "h100"},
	}}}
	addCondition(wl, kueue.WorkloadQuotaReserved, metav1.ConditionTrue, "")
}

func runs(wl *kueue.Workload) {
	hasQuota(wl)
	addCondition(wl, kueue.WorkloadAdmitted, metav1.ConditionTrue, "")
}

// waitsFor gives a workload quota, and the check's reason why it is not admitted.
func waitsFor(reason string) workloadOption {
	return func(wl *kueue.Workload) {
		hasQuota(wl)
		addCondition(wl, fleetv1alpha1.ConditionCapacityChosen, metav1.ConditionFalse, reason)
	}
}

var lacksMachines = waitsFor("CapacityShort")

func urgent(wl *kueue.Workload)     { wl.Spec.Priority = new(int32(1000)) }
func urgentPods(wl *kueue.Workload) { wl.Spec.PodSets[0].Template.Spec.Priority = new(int32(1000)) }
func inactive(wl *kueue.Workload)   { wl.Spec.Active = new(false) }

func atLeast(pods int32) workloadOption {
	return func(wl *kueue.Workload) { wl.Spec.PodSets[0].MinCount = &pods }
}

func aged(age time.Duration) workloadOption {
	return func(wl *kueue.Workload) { wl.CreationTimestamp = metav1.NewTime(now.Add(-age)) }
}

// inputOf gives each queue a LocalQueue with its name.
func inputOf(supply int64, holders []*QuotaOwner, workloads []*kueue.Workload) Input {
	out := Input{
		Owners: holders, Workloads: workloads, Supply: Amounts{gpus: supply},
		Flavors: map[string]*kueue.ResourceFlavor{"h100": {}}, LocalQueues: map[types.NamespacedName]kueue.ClusterQueueReference{},
	}
	for _, owner := range holders {
		name := owner.Object.GetName()
		out.LocalQueues[types.NamespacedName{Namespace: "ns", Name: name}] = kueue.ClusterQueueReference(name)
	}
	return out
}

// lostPods returns a copy of a workload that waits for replacement pods.
func lostPods(wl *kueue.Workload) *kueue.Workload {
	wl = wl.DeepCopy()
	addCondition(wl, kueue.WorkloadWaitingForReplacementPods, metav1.ConditionTrue, "PodsFailed")
	return wl
}
