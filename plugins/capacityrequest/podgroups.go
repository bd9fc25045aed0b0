//go:build kubernetes1.37

package capacityrequest

import (
	"context"

	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/internal/demand/podgroups"
)

var _ fwk.PodGroupPostFilterPlugin = &CapacityRequest{}

// PodGroupPostFilter writes CapacityRequests for a group that does not fit. From Kubernetes 1.37 on, the scheduler calls it instead of
// PostFilter for the members of a group.
//
// A composite group consists of several gangs. For each gang, PodGroupPostFilter calls PostFilter on the members in turn, and stops at the
// first member that a new node would help. That one call requests capacity for the whole gang.
func (p *CapacityRequest) PodGroupPostFilter(
	ctx context.Context, _ fwk.PodGroupCycleState, group fwk.PodGroupInfo, _ fwk.PodGroupSchedulingFunc,
) (*fwk.PodGroupPostFilterResult, *fwk.Status) {
	members := unscheduledPodsOf(group)
	for _, pod := range members {
		if p.isWaitingForVictims(nil, pod, unknownStatuses{}) {
			return nil, fwk.NewStatus(fwk.Unschedulable)
		}
	}
	requestedGangs := sets.New[string]()
	for _, pod := range members {
		gangKey := podgroups.KeyOf(pod)
		if requestedGangs.Has(gangKey) {
			continue
		}
		if p.isFirstAttemptOfGroupMember(pod) || p.writer.Handled(pod) {
			continue
		}
		p.PostFilter(ctx, nil, pod, unknownStatuses{})
		if p.gangs.decide(pod, nil).Request {
			requestedGangs.Insert(gangKey)
		}
	}
	return nil, fwk.NewStatus(fwk.Unschedulable)
}

// unknownStatuses is a NodeToStatusReader without any statuses. The scheduler passes no statuses to PodGroupPostFilter.
type unknownStatuses struct{}

// Get implements fwk.NodeToStatusReader.
func (unknownStatuses) Get(string) *fwk.Status { return nil }

// NodesForStatusCode implements fwk.NodeToStatusReader.
func (unknownStatuses) NodesForStatusCode(fwk.NodeInfoLister, fwk.Code) ([]fwk.NodeInfo, error) {
	return nil, nil
}
