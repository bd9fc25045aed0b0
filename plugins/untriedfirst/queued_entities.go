//go:build kubernetes1.37

package untriedfirst

import fwk "k8s.io/kube-scheduler/framework"

// queued is an entry of the scheduling queue. From Kubernetes 1.37 on, it is a pod or a pod group.
type queued = fwk.QueuedEntityInfo

func priorityOf(entry queued) int32 { return entry.GetPriority() }
