package admission

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/dispatch"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/pass"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// AddFreeRoom sets the nodes and devices of a report for a MultiKueue dispatcher. It reads only caches, and also works on a replica that
// does not decide.
func (c *Controller) AddFreeRoom(ctx context.Context, report *fleetpb.RoomReport) error {
	var all kueue.WorkloadList
	if err := booking.List(ctx, c.client, []client.ObjectList{&all}); err != nil {
		return err
	}
	cluster, free, err := c.freeRoom(ctx)
	if err != nil {
		return err
	}
	var states map[string][]timeline.State
	if ends := workloads.OwnersOf(all.Items).Ends(c.clock.Now()); ends.Any() {
		states = ends.States(cluster)
	}
	report.Nodes, report.Devices = dispatch.Nodes(free.Nodes(), states, cluster.DeviceClasses())
	return nil
}

// freeRoom returns the cluster, and the room on its Ready nodes that is neither reserved by the check nor booked for a ProvisioningRequest.
func (c *Controller) freeRoom(ctx context.Context) (*booking.Cluster, *nodefit.Room, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cluster, err := c.cluster.Read(ctx, c.client)
	if err != nil {
		return nil, nil, err
	}
	reserved, err := c.reservedByCheck(ctx, cluster)
	if err != nil {
		return nil, nil, err
	}
	if c.class != nil {
		booked, err := c.class.ReservedRoom(ctx, cluster)
		if err != nil {
			return nil, nil, fmt.Errorf("reading what ProvisioningRequests have reserved: %w", err)
		}
		reserved = append(reserved, booked...)
	}
	free := cluster.Room(booking.IsReady)
	for _, room := range reserved {
		free.TakeReserved(room)
	}
	return cluster, free, nil
}

// reservedByCheck returns the room on existing nodes that the admission check has reserved for workloads.
func (c *Controller) reservedByCheck(ctx context.Context, cluster *booking.Cluster) ([]nodefit.ReservedRoom, error) {
	snapshot, err := c.readCheckSnapshot(ctx, cluster)
	if err != nil {
		return nil, fmt.Errorf("reading what the admission check has reserved: %w", err)
	}
	return pass.ReservedRoom(snapshot, c.memory), nil
}
