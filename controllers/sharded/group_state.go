package sharded

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

const (
	// groupPollPeriod is how often a process reads the WatchGroup until it has joined. A member has no right to watch it.
	groupPollPeriod = time.Second
	// groupReadTimeout limits each of these reads.
	groupReadTimeout = 30 * time.Second
)

// A groupState is what a process that has not joined needs to know about its WatchGroup.
type groupState int

const (
	// groupAbsent means that the group does not exist, or that no coordinator has accepted it.
	groupAbsent groupState = iota
	// groupDeleted means that the group stays only until its last member has stopped.
	groupDeleted
	groupEmpty
	groupHasMembers
)

func stateOf(group *lbv1alpha1.WatchGroup) groupState {
	switch {
	case group.DeletionTimestamp != nil:
		return groupDeleted
	case group.Status.Members > 0:
		return groupHasMembers
	case meta.IsStatusConditionTrue(group.Status.Conditions, lbv1alpha1.ConditionAccepted):
		return groupEmpty
	default:
		return groupAbsent
	}
}

func readGroup(ctx context.Context, from client.Reader, key client.ObjectKey) (*lbv1alpha1.WatchGroup, error) {
	ctx, cancel := context.WithTimeout(ctx, groupReadTimeout)
	defer cancel()
	var group lbv1alpha1.WatchGroup
	err := from.Get(ctx, key, &group)
	switch {
	case err == nil:
		return &group, nil
	case apierrors.IsNotFound(err) || meta.IsNoMatchError(err):
		return nil, nil
	case apierrors.IsForbidden(err):
		return nil, fmt.Errorf("read WatchGroup %s: bind the ClusterRole drover-watchgroup-member in its namespace: %w", key, err)
	default:
		return nil, fmt.Errorf("read WatchGroup %s: %w", key, err)
	}
}

// pollGroup calls step with the WatchGroup, which may be nil, until step is done or ctx ends. leads says whether the process was the leader
// before the read.
func (g *Group) pollGroup(ctx context.Context, step func(group *lbv1alpha1.WatchGroup, leads bool) (done bool, err error)) {
	ticker := time.NewTicker(groupPollPeriod)
	defer ticker.Stop()
	var lastError string
	for {
		elected := g.rollout.election()
		leads := elected == nil || isClosed(elected)
		group, err := g.rollout.readGroup(ctx)
		done := false
		if err == nil {
			done, err = step(group, leads)
		}
		if done || ctx.Err() != nil {
			return
		}
		if err != nil && err.Error() != lastError {
			lastError = err.Error()
			g.log().Error(err, "not joining the WatchGroup")
		}
		if leads {
			elected = nil
		}
		select {
		case <-ticker.C:
		case <-elected:
		case <-ctx.Done():
			return
		}
	}
}
