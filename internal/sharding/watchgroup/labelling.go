package watchgroup

import (
	"context"
	"fmt"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

// Objects are labelled only for groups that have a member. Without one, a replica of the controller that knows nothing of sharding may be
// at work, and it would take the labels for a user's change. A member creates its Lease only when no such replica works.
//
// The Leases decide, and not the group's status: the status is outdated after a time without a coordinator.

// readSchemes returns how objects are labelled now.
func readSchemes(ctx context.Context, c client.Reader) (map[schema.GroupResource]scheme, error) {
	var groups lbv1alpha1.WatchGroupList
	if err := c.List(ctx, &groups, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing WatchGroups: %w", err)
	}
	held, err := countHeldLeases(ctx, c)
	if err != nil {
		return nil, err
	}
	hasMember := func(g *lbv1alpha1.WatchGroup) bool { return held[client.ObjectKeyFromObject(g)] > 0 }
	all, _ := schemes(groups.Items, hasMember)
	return all, nil
}

// countHeldLeases returns for each group how many members hold their Lease. A member that has crashed counts until the Reconciler has
// removed it from its Lease.
func countHeldLeases(ctx context.Context, c client.Reader) (map[types.NamespacedName]int32, error) {
	var leases coordinationv1.LeaseList
	if err := c.List(ctx, &leases, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing the Leases of members: %w", err)
	}
	held := make(map[types.NamespacedName]int32)
	for i := range leases.Items {
		lease := &leases.Items[i]
		group := groupOf(lease.Name)
		member, ok := memberOf(group, lease.Name)
		if ok && isMembers(lease, group, member) && holder(lease) != "" {
			held[types.NamespacedName{Namespace: lease.Namespace, Name: group}]++
		}
	}
	return held, nil
}

// everyGroup is the argument of schemes for callers whose result must not depend on members.
func everyGroup(*lbv1alpha1.WatchGroup) bool { return true }
