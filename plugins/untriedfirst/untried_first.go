// Package untriedfirst is the scheduler plugin UntriedFirst, which sorts the scheduling queue. It is for schedulers with leader election.
//
// A standby has all pending pods in its queue. When it becomes the leader, it tries them in the order of their creation, and so first those
// for which the last leader found no node. Thousands of pods may wait for new nodes, and most of them fail again. Meanwhile no new pod gets a
// node. With this plugin, pods that no replica has tried come first.
package untriedfirst

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/queuesort"

	"github.com/drover-sh/drover/internal/model/conditions"
)

// Name of the plugin in the registry and in configurations.
const Name = "UntriedFirst"

// UntriedFirst sorts like PrioritySort, except that among pods of the same priority those that only another replica has tried come last.
type UntriedFirst struct{ queuesort.PrioritySort }

var _ fwk.QueueSortPlugin = &UntriedFirst{}

// New returns the plugin. It has no args.
func New(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
	return &UntriedFirst{}, nil
}

// Name returns name of the plugin. It is used in logs, etc.
func (*UntriedFirst) Name() string { return Name }

// Less reports whether a is tried before b.
func (u *UntriedFirst) Less(a, b queued) bool {
	if priorityOf(a) == priorityOf(b) && triedElsewhere(a) != triedElsewhere(b) {
		return triedElsewhere(b)
	}
	return u.PrioritySort.Less(a, b)
}

// triedElsewhere reports whether another replica has found no node for the pod, and this one has not tried.
func triedElsewhere(q queued) bool {
	pod, ok := q.(interface{ GetPodInfo() fwk.PodInfo })
	return ok && q.GetAttempts() == 0 && conditions.IsUnschedulable(pod.GetPodInfo().GetPod())
}
