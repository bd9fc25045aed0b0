package engine

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// Dispatch holds the engine's methods for MultiKueue dispatchers. Unlike Engine.Accept, these methods never add an unknown cluster to the
// engine.
type Dispatch struct {
	clusters map[string]*cluster
	arbiter  *stockArbiter
}

// Dispatch returns the part of the engine that serves dispatchers.
func (e *Engine) Dispatch() Dispatch { return Dispatch{clusters: e.clusters, arbiter: e.arbiter} }

// ReportRoom stores a cluster's report of the free room on its nodes. It returns true if the cluster should keep sending reports, because a
// dispatcher has recently asked about it. The report must have passed rollups.CheckRoomReport.
func (d Dispatch) ReportRoom(now time.Time, report *fleetpb.RoomReport) (wanted bool) {
	c := d.clusters[report.GetClusterId()]
	if c == nil {
		return false
	}
	wanted = c.capacityReport.isWanted(now)
	if report.GetComplete() {
		c.capacityReport.report = report
		c.capacityReport.reportedAt = now
	} else if !wanted { // the cluster is only asking whether to send reports, so discard its outdated last report
		c.capacityReport = capacityReport{}
	}
	return wanted
}

// Describe returns a dispatcher's view of a cluster: its pools, the free room on its nodes, and this dispatcher's reservations. It also makes
// the cluster report its free room for the next roomReportWindow. The caller must not change the result.
func (d Dispatch) Describe(now time.Time, dispatcher, id string) *fleetpb.ClusterView {
	c := d.clusters[id]
	if c == nil {
		return &fleetpb.ClusterView{Problem: ErrUnknownCluster.Error()}
	}
	c.capacityReport.askedAt = now
	view := &fleetpb.ClusterView{
		Problem:         whyNoNewNodes(now, c),
		Pools:           poolsForDispatcher(now, c, d.arbiter),
		Room:            c.capacityReport.report,
		DeviceTemplates: c.devices.Rows(),
	}
	if view.Room != nil {
		view.RoomAge = durationpb.New(now.Sub(c.capacityReport.reportedAt))
	}
	for _, r := range c.reservations.all {
		if r.Dispatcher == dispatcher && now.Before(r.until) {
			view.Reservations = append(view.Reservations, reservationRow(r))
		}
	}
	return view
}

func reservationRow(r *reservation) *fleetpb.Reservation {
	row := &fleetpb.Reservation{Id: r.ID}
	for _, pool := range inventory.SortedPools(r.machines) {
		row.Machines = append(row.Machines, &fleetpb.PoolMachines{Offering: pool.Offering, Domain: pool.Domain, Count: r.machines[pool]})
	}
	return row
}

// whyNoNewNodes returns why a cluster cannot get new nodes now, or "" if it can.
func whyNoNewNodes(now time.Time, c *cluster) string {
	switch {
	case c.halted != nil:
		return "the autoscaler holds the cluster; its log has the cause"
	case !c.demand.Known:
		return ErrUnknownCluster.Error()
	case c.demand.Silent:
		return fmt.Sprintf("the cluster has sent no demand report for %s", c.Policy.SilentAfter)
	case c.NoProvider:
		return "the autoscaler has no provider"
	case c.Policy.DryRun:
		return "the autoscaler is in a dry run"
	}
	return c.demand.Blocked(now)
}

// Announce tells the other replicas about a requested reservation, by adding its machines to this replica's Share. The machines stay in the
// Share until Reserve or Withdraw is called for the request. If the request needs no additional stock, Announce adds nothing and returns
// false. It returns the same errors as Reserve.
//
// This prevents two replicas from reserving the same machines. Each replica announces its request, writes its Share, reads the other Shares,
// and only then reserves. So at least one of the two replicas sees the other's request.
func (d Dispatch) Announce(now time.Time, r *rollups.Reservation) (bool, error) {
	c := d.clusters[r.Cluster]
	if c == nil {
		return false, ErrUnknownCluster
	}
	additional, err := c.reservations.additionalMachines(r)
	if err != nil {
		return false, err
	}
	if len(additional) == 0 {
		return false, nil
	}
	c.reservations.announced[r] = additional
	return true, nil
}

// Withdraw removes a request that Announce has added.
func (d Dispatch) Withdraw(r *rollups.Reservation) {
	if c := d.clusters[r.Cluster]; c != nil {
		delete(c.reservations.announced, r)
	}
}

// Reserve makes or replaces a reservation. If it returns an error, no reservation has changed. The error wraps ErrNoStock, ErrUnknownCluster or
// ErrTooManyReservations.
func (d Dispatch) Reserve(now time.Time, r *rollups.Reservation) error {
	c := d.clusters[r.Cluster]
	if c == nil {
		return ErrUnknownCluster
	}
	d.Withdraw(r)
	return c.reservations.reserve(now, r)
}

// Release ends a reservation, and reports whether it existed.
func (d Dispatch) Release(now time.Time, dispatcher, cluster, id string) bool {
	c := d.clusters[cluster]
	if c == nil {
		return false
	}
	key := rollups.ReservationKey{Dispatcher: dispatcher, ID: id}
	existed := c.reservations.endMatching(now, func(r *reservation) bool { return r.ReservationKey == key })
	if existed {
		c.ScheduleSave()
		c.Wake(now)
	}
	return existed
}

// Reserved calls the function visit for each pool in which the cluster has reserved machines. The cluster has to exist.
func (d Dispatch) Reserved(id string, visit func(offering, domain string, machines int32)) {
	for pool, machines := range d.clusters[id].reservations.held {
		visit(pool.Offering, pool.Domain, machines)
	}
}
