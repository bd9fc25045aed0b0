package dispatcher

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/dispatch"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// RoomReader knows what the admission check and the ProvisioningRequest class have reserved.
type RoomReader interface {
	// AddFreeRoom sets the nodes and devices of a report: the room on Ready nodes that is not reserved.
	AddFreeRoom(context.Context, *fleetpb.RoomReport) error
}

// reporter sends the reports of a worker cluster.
type reporter struct {
	client     client.Reader
	autoscaler fleetpb.FleetDispatchClient
	clock      clock.PassiveClock
	cluster    string
	room       RoomReader

	// wanted: a dispatcher asks for the cluster. Otherwise nothing is read, and the report is empty.
	wanted bool
	last   *fleetpb.RoomReport
	sent   time.Time
}

// run sends a report if it has changed, or if the last one is old.
func (r *reporter) run(ctx context.Context) (computed time.Duration, err error) {
	start := r.clock.Now()
	report := &fleetpb.RoomReport{ClusterId: r.cluster}
	if r.wanted {
		if err := r.read(ctx, report); err != nil {
			return idlePeriod, err
		}
	}
	computed = r.clock.Since(start)
	if proto.Equal(report, r.last) && r.clock.Since(r.sent) < idlePeriod {
		return computed, nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ack, err := r.autoscaler.ReportRoom(ctx, report)
	switch status.Code(err) {
	case codes.OK, codes.Unimplemented: // an autoscaler without the service has no dispatcher
		r.wanted = ack.GetWanted()
		r.last = report
		r.sent = start
		return computed, nil
	case codes.Unavailable, codes.DeadlineExceeded: // the roll-ups log an outage
		return computed, nil
	}
	return idlePeriod, fmt.Errorf("reporting the free capacity: %w", err)
}

func (r *reporter) read(ctx context.Context, report *fleetpb.RoomReport) error {
	var (
		copies  kueue.WorkloadList
		local   kueue.LocalQueueList
		queues  kueue.ClusterQueueList
		flavors kueue.ResourceFlavorList
	)
	// A cache that cannot list a kind waits for ever.
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := booking.List(ctx, r.client, []client.ObjectList{&local, &queues, &flavors}); err != nil {
		return err
	}
	// The workloads are read before the room, so that the room lacks all that count as admitted.
	if err := booking.List(ctx, r.client, []client.ObjectList{&copies}, client.HasLabels{kueue.MultiKueueOriginLabel}); err != nil {
		return err
	}
	if err := r.room.AddFreeRoom(ctx, report); err != nil {
		return err
	}
	report.Complete = true
	report.Queues = dispatch.Queues(local.Items, queues.Items, flavors.Items)
	report.Workloads = dispatch.Workloads(copies.Items, workloads.ReasonProvisioning)
	return nil
}
