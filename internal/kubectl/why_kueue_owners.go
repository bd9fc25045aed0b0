package kubectl

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/backlog"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// Annotations of the Workload of a LeaderWorkerSet or StatefulSet. Its copy in a MultiKueue worker has them, but no owner reference.
const (
	annotationOwnerKind = "kueue.x-k8s.io/job-owner-gvk"
	annotationOwnerName = "kueue.x-k8s.io/job-owner-name"
)

// ownersOfWorkload returns what a workload was made for. LeaderWorkerSets, StatefulSets and the pods of a group are not its controllers.
func ownersOfWorkload(workload *kueue.Workload) (owners []reference) {
	for i := range workload.OwnerReferences {
		owners = append(owners, referenceTo(&workload.OwnerReferences[i]))
	}
	if apiVersion, kind, found := strings.Cut(workload.Annotations[annotationOwnerKind], ", Kind="); found {
		owners = append(owners, reference{
			kind: schema.FromAPIVersionAndKind(apiVersion, kind).GroupKind(),
			name: workload.Annotations[annotationOwnerName],
		})
	}
	return owners
}

func isGatedByKueue(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.SchedulingGates, func(g corev1.PodSchedulingGate) bool { return strings.HasPrefix(g.Name, "kueue.x-k8s.io/") })
}

// workloadIndex has the workloads of a namespace, without variants.
type workloadIndex struct {
	sorted  []*kueue.Workload
	byName  map[string]*kueue.Workload
	byOwner map[types.UID][]*kueue.Workload
	owners  *workloads.Owners
}

func indexWorkloads(o *objects, namespace string) *workloadIndex {
	index := &workloadIndex{byName: map[string]*kueue.Workload{}, byOwner: map[types.UID][]*kueue.Workload{}}
	for _, workload := range allIn[*kueue.Workload](o, namespace) {
		if backlog.IsVariant(workload) {
			continue
		}
		index.sorted = append(index.sorted, workload)
		index.byName[workload.Name] = workload
		for _, owner := range workload.OwnerReferences {
			index.byOwner[owner.UID] = append(index.byOwner[owner.UID], workload)
		}
	}
	index.owners = workloads.NewOwners(index.sorted)
	return index
}

// currentFor returns the current one among the workloads with the same controller, such as the slices of an elastic job.
func (x *workloadIndex) currentFor(workload *kueue.Workload) *kueue.Workload {
	if job := metav1.GetControllerOfNoCopy(workload); job != nil {
		return current(x.byOwner[job.UID])
	}
	return workload
}

// ofPod returns the current workload of a pod, or nil.
func (x *workloadIndex) ofPod(pod *corev1.Pod) *kueue.Workload {
	if workload := x.owners.Of(pod); workload != nil {
		return x.currentFor(workload)
	}
	return nil
}
