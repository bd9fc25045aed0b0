//go:build kubernetes1.37

package capacityrequest

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/demand/podgroups"
)

var _ fwk.PodGroupPostFilterPlugin = &CapacityRequest{}

// PodGroupPostFilter writes CapacityRequests for a group that does not fit. From Kubernetes 1.37 on, the scheduler calls it instead of
// PostFilter for the members of a group.
//
// One call of PostFilter per gang is enough, but it must be for a member that a new node would help.
func (p *CapacityRequest) PodGroupPostFilter(
	ctx context.Context, _ fwk.PodGroupCycleState, group fwk.PodGroupInfo, _ fwk.PodGroupSchedulingFunc,
) (*fwk.PodGroupPostFilterResult, *fwk.Status) {
	members := unscheduledPodsOf(group)
	if slices.ContainsFunc(members, func(pod *corev1.Pod) bool { return p.isPreempting(pod, unknownStatuses{}) }) {
		return nil, fwk.NewStatus(fwk.Unschedulable)
	}
	done := sets.New[string]()
	for _, pod := range members { // a composite group has several gangs
		key := podgroups.KeyOf(pod)
		if done.Has(key) || p.groupMayFit(pod) || p.writer.Handled(pod) {
			continue
		}
		p.PostFilter(ctx, nil, pod, unknownStatuses{})
		if p.gangs.decide(pod, nil).Request {
			done.Insert(key)
		}
	}
	return nil, fwk.NewStatus(fwk.Unschedulable)
}

// unknownStatuses is empty, as the scheduler does not pass the statuses of a group's members.
type unknownStatuses struct{}

// Get implements fwk.NodeToStatusReader.
func (unknownStatuses) Get(string) *fwk.Status { return nil }

// NodesForStatusCode implements fwk.NodeToStatusReader.
func (unknownStatuses) NodesForStatusCode(fwk.NodeInfoLister, fwk.Code) ([]fwk.NodeInfo, error) {
	return nil, nil
}
