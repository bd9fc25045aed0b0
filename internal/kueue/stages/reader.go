package stages

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// +kubebuilder:rbac:groups=jobset.x-k8s.io,resources=jobsets,verbs=get

// Reader reads each JobSet once, as its dependencies cannot change. The zero value is ready to use.
type Reader struct {
	// known is by Workload.
	known map[types.UID]result
}

type result struct {
	stages podsets.Stages
	// again is when a JobSet that could not be read is tried again; zero if it was read.
	again time.Time
}

// Read returns the stages of the workloads that have had quota, by their UIDs. A workload whose JobSet cannot be read has none.
func (r *Reader) Read(ctx context.Context, live client.Reader, all []kueue.Workload, now time.Time) map[types.UID]podsets.Stages {
	stages := map[types.UID]podsets.Stages{}
	known := map[types.UID]result{}
	for i := range all {
		wl := &all[i]
		name := jobSetOf(wl)
		if name == "" {
			continue
		}
		found, tried := r.known[wl.UID]
		if !tried || (!found.again.IsZero() && !now.Before(found.again)) {
			found = read(ctx, live, client.ObjectKey{Namespace: wl.Namespace, Name: name}, now)
		}
		known[wl.UID] = found
		stages[wl.UID] = found.stages
	}
	r.known = known
	return stages
}

// jobSetOf returns the name of the JobSet of a workload whose stages matter; empty for others. A TrainJob has a JobSet of its own name.
func jobSetOf(wl *kueue.Workload) string {
	owner := metav1.GetControllerOfNoCopy(wl)
	if len(wl.Spec.PodSets) < 2 || len(wl.Status.AdmissionChecks) == 0 || owner == nil || (owner.Kind != "JobSet" && owner.Kind != "TrainJob") {
		return ""
	}
	if !workloads.HasActiveQuota(wl) && wl.Annotations[flavorfallback.Annotation] == "" {
		return ""
	}
	return owner.Name
}

func read(ctx context.Context, live client.Reader, key client.ObjectKey, now time.Time) result {
	var jobSet struct {
		Spec struct {
			ReplicatedJobs []replicatedJob `json:"replicatedJobs"`
		} `json:"spec"`
	}
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(schema.GroupVersionKind{Group: "jobset.x-k8s.io", Version: "v1alpha2", Kind: "JobSet"})
	err := live.Get(ctx, key, object)
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &jobSet)
	}
	if err == nil {
		return result{stages: stagesOf(jobSet.Spec.ReplicatedJobs)}
	}
	if !apierrors.IsNotFound(err) {
		ctrl.LoggerFrom(ctx).Error(err, "Cannot read a JobSet, so all of its pods count at the same time", "jobSet", key)
	}
	return result{again: now.Add(booking.ResyncPeriod)}
}
