package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// Dispatch takes the calls of the service FleetDispatch. They are validated and authorized already.
type Dispatch struct {
	in *Inbox
	// exchange writes this replica's share and reads those of the others.
	exchange func(context.Context) error
}

// Dispatch returns the part of the runner that serves MultiKueue dispatchers.
func (r *Runner) Dispatch() Dispatch {
	return Dispatch{in: r.Inbox, exchange: func(ctx context.Context) error { return r.shares.Once(ctx, r.Store) }}
}

// read calls f with the locked engine, if the replica has the cluster. It does not wake the loop, as dispatchers ask often.
func (d Dispatch) read(cluster string, f func(now time.Time, e engine.Dispatch)) (err error) {
	d.in.Read(func(now time.Time, e *engine.Engine) {
		err = engine.ErrNotOwned
		if d.in.Replicas.Loaded(cluster) && !e.HasOnlySummary(cluster) {
			err = nil
			f(now, e.Dispatch())
		}
	})
	return err
}

// ReportRoom gives a report to the engine, and returns whether a dispatcher wants the next one.
func (d Dispatch) ReportRoom(report *fleetpb.RoomReport) (wanted bool, err error) {
	err = d.read(report.GetClusterId(), func(now time.Time, e engine.Dispatch) { wanted = e.ReportRoom(now, report) })
	return wanted, err
}

// Describe returns what a cluster can carry.
func (d Dispatch) Describe(dispatcher, cluster string) (view *fleetpb.ClusterView, err error) {
	err = d.read(cluster, func(now time.Time, e engine.Dispatch) { view = e.Describe(now, dispatcher, cluster) })
	return view, err
}

// Reserve makes a reservation, and returns once it is stored. Other replicas learn of it first, so that no two take the same machines.
func (d Dispatch) Reserve(ctx context.Context, r *rollups.Reservation) error {
	grows, err := d.announce(r)
	if errors.Is(err, engine.ErrNoStock) && d.exchange(ctx) == nil { // another replica may have freed machines since the last exchange
		grows, err = d.announce(r)
	}
	if err != nil {
		return err
	}
	if err = d.commit(ctx, r, grows); err != nil && grows {
		d.in.Read(func(_ time.Time, e *engine.Engine) { e.Dispatch().Withdraw(r) })
		d.tellFreed(ctx)
	}
	return err
}

func (d Dispatch) announce(r *rollups.Reservation) (grows bool, refusal error) {
	err := d.read(r.Cluster, func(now time.Time, e engine.Dispatch) { grows, refusal = e.Announce(now, r) })
	return grows, cmp.Or(err, refusal)
}

// commit makes a reservation that was announced.
func (d Dispatch) commit(ctx context.Context, r *rollups.Reservation, grows bool) error {
	if grows {
		if err := d.exchange(ctx); err != nil {
			return fmt.Errorf("agreeing on the reservation with the other replicas: %w", err)
		}
	}
	var refusal error
	err := d.in.await(ctx, r.Cluster, "reservation", func(now time.Time) { refusal = d.in.engine.Dispatch().Reserve(now, r) })
	return cmp.Or(refusal, err)
}

// tellFreed writes the share at once, as the dispatcher may want the machines for a cluster of another replica next. If that fails, the
// periodic exchange does it.
func (d Dispatch) tellFreed(ctx context.Context) { _ = d.exchange(ctx) }

// Release ends a reservation, and returns once that is stored.
func (d Dispatch) Release(ctx context.Context, dispatcher, cluster, id string) error {
	var existed bool
	err := d.in.await(ctx, cluster, "release", func(now time.Time) { existed = d.in.engine.Dispatch().Release(now, dispatcher, cluster, id) })
	if err == nil && existed {
		d.tellFreed(ctx)
	}
	return err
}
