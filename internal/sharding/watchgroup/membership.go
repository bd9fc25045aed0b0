package watchgroup

import (
	"strconv"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/sharding"
)

// memberOf returns the member whose Lease or slice has that name, and false if it is not one of the group.
func memberOf(group, name string) (string, bool) {
	member, ok := strings.CutPrefix(name, group+".")
	return member, ok && member != ""
}

// isMembers reports whether a Lease that is named like a member's is one: it has the group's label, and its names are not too long for a
// slice. The API server would refuse a slice with a longer name, and this error would stop the whole group.
func isMembers(lease *coordinationv1.Lease, group, member string) bool {
	return lease.Labels[lbv1alpha1.LabelWatchGroup] == group && len(member) <= lbv1alpha1.MaxMemberLength &&
		len(holder(lease)) <= lbv1alpha1.MaxSessionLength
}

// groupOf returns the group of a Lease or slice with that name, "" if there is none. The name of a group has no dot.
func groupOf(name string) string {
	group, _, ok := strings.Cut(name, ".")
	if !ok {
		return ""
	}
	return group
}

// recordOf returns the content of a Lease. fallback is the duration if the Lease has none.
func recordOf(member string, lease *coordinationv1.Lease, fallback time.Duration) sharding.LeaseRecord {
	r := sharding.LeaseRecord{Member: member, Session: holder(lease), Renewal: lease.ResourceVersion, Duration: fallback}
	if seconds := lease.Spec.LeaseDurationSeconds; seconds != nil && *seconds > 0 {
		r.Duration = time.Duration(*seconds) * time.Second
	}
	return r
}

func holder(lease *coordinationv1.Lease) string {
	if lease == nil || lease.Spec.HolderIdentity == nil {
		return ""
	}
	return *lease.Spec.HolderIdentity
}

// weightOf returns the weight of a member, 1 if the annotation is missing or not valid.
func weightOf(lease *coordinationv1.Lease) int {
	n, err := strconv.Atoi(lease.Annotations[lbv1alpha1.AnnotationWeight])
	if err != nil || n < 1 || n > lbv1alpha1.MaxWeight {
		return 1
	}
	return n
}

// podOf returns the Pod that the Lease names, nil if it names none, or if another Pod has that name now.
func podOf(lease *coordinationv1.Lease, pods map[string]*corev1.Pod, ended map[types.UID]*corev1.Pod) *corev1.Pod {
	uid := types.UID(lease.Annotations[lbv1alpha1.AnnotationPodUID])
	if uid == "" {
		return nil
	}
	if pod := pods[lease.Annotations[lbv1alpha1.AnnotationPodName]]; pod != nil && pod.UID == uid {
		return pod
	}
	return ended[uid]
}

// lostContainer is the reason that kubelet reports for a container that it cannot find. Such a container may still run.
const lostContainer = "ContainerStatusUnknown"

// terminated reports whether kubelet has seen the end of the container in which the holder of the Lease runs. It is not enough that the Pod
// has been deleted, or that another component has set its phase to Failed.
//
// The status may be that of the previous container, so the end has to be later than the start of the session. Both times are from the clock
// of the member's node.
func terminated(pod *corev1.Pod, lease *coordinationv1.Lease) bool {
	if pod == nil || lease.Spec.AcquireTime == nil {
		return false
	}
	status := containerStatus(pod, lease.Annotations[lbv1alpha1.AnnotationContainer])
	if status == nil {
		return false
	}
	for _, state := range []*corev1.ContainerStateTerminated{status.State.Terminated, status.LastTerminationState.Terminated} {
		// FinishedAt has whole seconds. If the session ended in the second in which it started, its Lease has to expire.
		if state != nil && state.Reason != lostContainer && state.FinishedAt.After(lease.Spec.AcquireTime.Time) {
			return true
		}
	}
	return false
}

// containerStatus returns the status of the container with that name, or of the only container if name is "".
func containerStatus(pod *corev1.Pod, name string) *corev1.ContainerStatus {
	list := pod.Status.ContainerStatuses
	if name == "" && len(list) == 1 {
		return &list[0]
	}
	for i := range list {
		if list[i].Name == name {
			return &list[i]
		}
	}
	return nil
}

// unready reports whether the member's Pod is being deleted, or has become unready during the session. A Pod that has not been ready yet is not
// drained: it may become ready only when the member has Virtual Nodes.
func unready(pod *corev1.Pod, lease *coordinationv1.Lease) bool {
	if pod == nil {
		return false
	}
	if pod.DeletionTimestamp != nil {
		return true
	}
	ready := conditions.OfPod(pod, corev1.PodReady)
	if ready == nil || ready.Status != corev1.ConditionFalse || lease.Spec.AcquireTime == nil {
		return false
	}
	return ready.LastTransitionTime.After(lease.Spec.AcquireTime.Time)
}
