//go:build !kubernetes1.37

package untriedfirst

import (
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	fwk "k8s.io/kube-scheduler/framework"
)

// queued is an entry of the scheduling queue. Before Kubernetes 1.37, it is always a pod.
type queued = fwk.QueuedPodInfo

func priorityOf(entry queued) int32 { return corev1helpers.PodPriority(entry.GetPodInfo().GetPod()) }
