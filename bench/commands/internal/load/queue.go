package load

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/bench/internal/workloads"
)

// Queue returns Workloads of Kueue that wait for quota.
func Queue(seed uint64, count int, now time.Time) (objects []client.Object) {
	random := workloads.NewRandom(seed)
	for i := range count {
		name := fmt.Sprint("job-", i)
		created := metav1.NewTime(now.Add(-random.Between(48*time.Hour, 96*time.Hour)))
		owner := metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: name, UID: types.UID(name), Controller: new(true)}
		objects = append(objects, &kueue.Workload{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespaceOf(i), Name: name, UID: types.UID("workload-" + name), CreationTimestamp: created,
				OwnerReferences: []metav1.OwnerReference{owner}, ManagedFields: managedFields},
			Spec: kueue.WorkloadSpec{QueueName: "main", Priority: new(int32(random.OneOf(0, 0, 100))),
				PodSets: []kueue.PodSet{{Name: "main", Count: int32(random.OneOf(1, 1, 4, 16)), Template: random.ServiceTemplate(name)}}},
			Status: kueue.WorkloadStatus{Conditions: []metav1.Condition{{Type: kueue.WorkloadQuotaReserved, Status: metav1.ConditionFalse,
				Reason: "Pending", Message: "the queue has too little quota", LastTransitionTime: created}}},
		})
	}
	return objects
}
