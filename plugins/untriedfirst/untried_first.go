// Package untriedfirst is the scheduler plugin UntriedFirst, which sorts the scheduling queue. It is for schedulers with leader election.
//
// A standby replica has all pending pods in its queue. When it becomes the leader, it normally tries them in the order of their creation. So
// it starts with the pods for which the previous leader found no node. Thousands of these pods may be waiting for new nodes, and most of
// them fail again. Meanwhile no new pod gets a node. With this plugin, the pods that no replica has tried come first.
package untriedfirst

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/queuesort"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// Name is the name of the plugin used in the plugin registry and configurations.
const Name = "UntriedFirst"

// UntriedFirst is a QueueSort plugin that extends PrioritySort. Among pods of the same priority, a pod comes last if only another replica
// has tried it.
type UntriedFirst struct{ queuesort.PrioritySort }

var _ fwk.QueueSortPlugin = &UntriedFirst{}

// New returns the plugin. It has no args.
func New(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
	return &UntriedFirst{}, nil
}

// Name returns name of the plugin. It is used in logs, etc.
func (*UntriedFirst) Name() string { return Name }

// Less reports whether the scheduler tries a before b.
func (u *UntriedFirst) Less(a, b queued) bool {
	if priorityOf(a) == priorityOf(b) && triedOnlyByOtherReplica(a) != triedOnlyByOtherReplica(b) {
		return triedOnlyByOtherReplica(b)
	}
	return u.PrioritySort.Less(a, b)
}

// triedOnlyByOtherReplica reports whether another replica has marked the pod as unschedulable, and this replica has not tried it yet.
func triedOnlyByOtherReplica(entry queued) bool {
	queuedPod, isPod := entry.(interface{ GetPodInfo() fwk.PodInfo })
	if !isPod {
		return false
	}
	return entry.GetAttempts() == 0 && conditions.IsUnschedulable(queuedPod.GetPodInfo().GetPod())
}
