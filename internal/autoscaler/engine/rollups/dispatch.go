package rollups

import (
	"cmp"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

const (
	// maxRoomReport bounds the bytes of a report, which stays in the memory and is part of each answer to Describe.
	maxRoomReport = 3 << 20
	// Bounds of a reservation.
	maxReservationID    = 512
	maxReservedPools    = 1000
	maxReservedMachines = 1_000_000
	minTTL              = time.Second
	// MaxTTL is the longest time for which a reservation is made.
	MaxTTL = 24 * time.Hour
)

// Reservation is a validated request of a dispatcher.
type Reservation struct {
	Cluster  string
	Key      ReservationKey
	Machines map[inventory.Pool]int32
	Keep     map[inventory.Pool]int32
	TTL      time.Duration
}

// ReservationFromProto converts and validates a request. Errors name the field and the value.
func ReservationFromProto(dispatcher string, in *fleetpb.ReserveRequest) (*Reservation, error) {
	id := in.GetReservation().GetId()
	if err := cmp.Or(CheckClusterID(in.GetClusterId()), CheckReservationID("reservation.id", id)); err != nil {
		return nil, err
	}
	out := &Reservation{Cluster: in.GetClusterId(), Key: ReservationKey{Dispatcher: dispatcher, ID: id}, TTL: in.GetTtl().AsDuration()}
	if out.TTL < minTTL || out.TTL > MaxTTL {
		return nil, fmt.Errorf("ttl: %s: must be between %s and %s", out.TTL, minTTL, MaxTTL)
	}
	var err error
	if out.Machines, err = poolMachinesFromProto("reservation.machines", in.GetReservation().GetMachines()); err != nil {
		return nil, err
	}
	if out.Keep, err = poolMachinesFromProto("keep", in.GetKeep()); err != nil {
		return nil, err
	}
	return out, nil
}

func poolMachinesFromProto(field string, rows []*fleetpb.PoolMachines) (map[inventory.Pool]int32, error) {
	if len(rows) > maxReservedPools {
		return nil, fmt.Errorf("%s: %d rows: must be at most %d", field, len(rows), maxReservedPools)
	}
	out := map[inventory.Pool]int32{}
	for i, row := range rows {
		err := cmp.Or(checkName("offering", row.GetOffering(), maxText), checkText("domain", row.GetDomain(), maxText))
		if n := row.GetCount(); n < 0 || n > maxReservedMachines {
			err = fmt.Errorf("count: %d: must be between 0 and %d", n, maxReservedMachines)
		}
		if err != nil {
			return nil, fmt.Errorf("%s[%d].%w", field, i, err)
		}
		inventory.AddTo(out, inventory.Pool{Offering: row.GetOffering(), Domain: row.GetDomain()}, row.GetCount())
	}
	return out, nil
}

// CheckReservationID returns an error that names the field and the value.
func CheckReservationID(field, id string) error { return checkName(field, id, maxReservationID) }

// CheckRoomReport validates a report, so that one cluster cannot send a dispatcher what it cannot read. Errors name the field and the value.
func CheckRoomReport(in *fleetpb.RoomReport) error {
	if err := CheckClusterID(in.GetClusterId()); err != nil {
		return err
	}
	if size := proto.Size(in); size > maxRoomReport {
		return fmt.Errorf("RoomReport: %d bytes: must be at most %d", size, maxRoomReport)
	}
	for i, row := range in.GetNodes() {
		if n := row.GetCount(); n < 0 {
			return fmt.Errorf("nodes[%d].count: %d: must not be negative", i, n)
		}
		_, resources := capacity.ParseResources(row.GetShape().GetResources())
		_, taints := wire.TaintsFromProto(row.GetShape().GetTaints())
		if err := cmp.Or(resources, taints); err != nil {
			return fmt.Errorf("nodes[%d].shape.%w", i, err)
		}
		if _, err := capacity.ParseResources(row.GetLater().GetShape().GetResources()); err != nil {
			return fmt.Errorf("nodes[%d].later.shape.%w", i, err)
		}
	}
	for i, queue := range in.GetQueues() {
		for j, group := range queue.GetGroups() {
			for k, flavor := range group.GetFlavors() {
				_, err := wire.TaintsFromProto(flavor.GetNodeTaints())
				if err != nil {
					err = fmt.Errorf("node_%w", err)
				}
				if err = cmp.Or(checkName("name", flavor.GetName(), maxText), err); err != nil {
					return fmt.Errorf("queues[%d].groups[%d].flavors[%d].%w", i, j, k, err)
				}
			}
		}
	}
	return nil
}

// ReservationKey has no dispatcher if the autoscaler runs without TLS.
type ReservationKey struct{ Dispatcher, ID string }
