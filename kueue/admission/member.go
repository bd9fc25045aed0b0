package admission

import (
	"context"

	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/sharding"
)

// ownership is the state of booking.HashKey if the manager is a member of a WatchGroup.
type ownership struct {
	// granted is the epoch in which this member was granted booking.HashKey. It is 0 if the member does not own the key.
	granted sharding.Epoch
	// waiting is set until the cache shows what the last owner has written.
	waiting *expectations.CatchUp
}

// Keys divide the work of a controller in the same way as the work of the check, so that both run on the same member of a WatchGroup. The keys
// have no effect in a manager without a WatchGroup, where the leader decides.
//
// When the owner of booking.HashKey changes, the new one starts without state, like after a restart. It waits until its cache shows
// everything that the last owner has written: reservations are stored in the status of workloads and of ProvisioningRequests.
func (c *Controller) Keys() sharded.Keys {
	return sharded.Keys{
		Of:       func(reconcile.Request) string { return booking.HashKey },
		List:     func(context.Context) ([]reconcile.Request, error) { return []reconcile.Request{{}}, nil },
		Takeover: c.takeOver,
		Lost:     c.lost,
	}
}

func (c *Controller) takeOver(ctx context.Context, granted sharding.Epoch) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ownership.granted != granted {
		c.ownership = ownership{granted: granted, waiting: c.catchUp(c.objectsWithReservations()...)}
		c.reset()
	}
	if c.ownership.waiting == nil {
		return true, nil
	}
	done, err := c.ownership.waiting.Done(ctx)
	if done {
		c.ownership.waiting = nil
	}
	return done, err
}

// objectsWithReservations returns the objects in which the controller stores its reservations.
func (c *Controller) objectsWithReservations() []expectations.Scope {
	requestsWith := func(label string) expectations.Scope {
		return expectations.Scope{List: &fleetv1alpha1.CapacityRequestList{}, Options: []client.ListOption{client.HasLabels{label}}}
	}
	scopes := []expectations.Scope{{List: &kueue.WorkloadList{}}}
	if !c.cluster.FixedNodes {
		scopes = append(scopes, requestsWith(booking.LabelCheck))
	}
	if c.class != nil {
		scopes = append(scopes, expectations.Scope{List: &autoscalingv1.ProvisioningRequestList{}}, requestsWith(booking.LabelBooking))
	}
	return scopes
}

func (c *Controller) lost(_ context.Context, last sharding.Epoch, isLost func(reconcile.Request) bool) {
	if !isLost(reconcile.Request{}) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ownership.granted <= last {
		c.ownership = ownership{}
		c.reset()
	}
}
