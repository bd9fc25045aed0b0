package kubectl

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/component-helpers/storage/volume"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// decidePending returns whether a new node could help a pending pod, given the scheduler's last message.
func decidePending(judge *demand.Judge, pod *corev1.Pod) podneeds.Decision {
	d := judge.Decide(pod, podneeds.RejectionsOfMessage(conditions.SchedulerMessage(pod)))
	if d.Reason != podneeds.ReasonVolumeClaimUnbound {
		return d
	}
	for _, v := range judge.Volumes.Of(pod) {
		if class := missingClassOf(judge.Volumes, pod.Namespace, v); class != "" {
			d.Message = fmt.Sprintf("the PersistentVolumeClaim %q is not bound, and its StorageClass %q does not exist: "+
				"create the class, or create the claim again with another one", v.Claim, class)
			break
		}
	}
	return d
}

// missingClassOf returns the StorageClass of an unbound claim if that class does not exist, and otherwise "".
func missingClassOf(volumes demand.Volumes, namespace string, v podneeds.Volume) string {
	claim, err := volumes.Claim(namespace, v.Claim)
	if err != nil || v.State != podneeds.VolumeUnbound {
		return ""
	}
	class := volume.GetPersistentVolumeClaimClass(claim)
	if _, err := volumes.Class(class); !apierrors.IsNotFound(err) {
		return ""
	}
	return class
}
