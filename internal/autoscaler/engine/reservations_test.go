package engine

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

func withGPUs(domains ...capacity.Domain) *Engine {
	e := newEngine(testPolicy())
	e.SetOfferings(epoch, []provider.Offering{{Offering: capacity.Offering{Name: "gpu", Domains: domains}}})
	return e
}

func oneGPU(id string) *rollups.Reservation {
	return &rollups.Reservation{Cluster: "east", Key: rollups.ReservationKey{ID: id}, Machines: map[inventory.Pool]int32{{Offering: "gpu", Domain: "a"}: 1}, TTL: time.Hour}
}

// A feed has the rounded sum of an offering's domains. That can change while each domain rounds to the same number as before.
func TestOtherClustersGetANewFeedIfAReservationChangesIt(t *testing.T) {
	e := withGPUs(capacity.Domain{Name: "a", Available: 9}, capacity.Domain{Name: "b", Available: 1})
	e.send(epoch, &rollups.RollUp{Cluster: "east"})
	e.send(epoch, &rollups.RollUp{Cluster: "west"})
	published := func(now time.Time) (west bool) {
		e.Pass(now)
		work, _ := e.Ready(now)
		for _, w := range work {
			west = west || (w.Cluster == "west" && w.Feed)
			e.Done(now, w, nil)
		}
		return west
	}
	published(epoch)
	now := epoch.Add(time.Second)
	if err := e.Dispatch().Reserve(now, oneGPU("job")); err != nil {
		t.Fatal(err)
	}
	if sent, shown := published(now), e.Feed(now, "west").Offerings[0].AvailableCount; !sent || shown != 8 {
		t.Errorf("the feed of west shows %d machines, want 8 instead of 10; published: %v", shown, sent)
	}
}

func TestTheReservationsOfAClusterAreLimited(t *testing.T) {
	e := withGPUs(capacity.Domain{Name: "a", Available: 8})
	rec := &checkpoint.Record{Cluster: "east"}
	for i := range maxReservations {
		rec.Reservations = append(rec.Reservations, checkpoint.Reservation{ID: fmt.Sprint(i), Until: epoch.Add(time.Hour)})
	}
	e.Restore(epoch, Saved{Records: []*checkpoint.Record{rec}})
	if err := e.Dispatch().Reserve(epoch, oneGPU("one more")); !errors.Is(err, ErrTooManyReservations) {
		t.Errorf("a new reservation: %v", err)
	}
	if err := e.Dispatch().Reserve(epoch, oneGPU("0")); err != nil {
		t.Errorf("a reservation that exists: %v", err)
	}
}

// A cluster that is held is not planned, and a wrong clock may have stored any time.
func TestNoStoredReservationHoldsStockForEver(t *testing.T) {
	rec := func(cluster string) *checkpoint.Record {
		return &checkpoint.Record{Cluster: cluster, Shapes: []checkpoint.Shape{{}}, Machines: []checkpoint.Machine{{ID: "in both records", State: machine.Active}},
			Reservations: []checkpoint.Reservation{{ID: "job", Until: epoch.AddDate(10, 0, 0), Machines: []checkpoint.Reserved{{Offering: "gpu", Domain: "a", Count: 3}}}}}
	}
	e := withGPUs(capacity.Domain{Name: "a", Available: 8})
	e.Restore(epoch, Saved{Records: []*checkpoint.Record{rec("east"), rec("west")}})
	e.skipLists(epoch)
	for _, step := range []struct {
		after time.Duration
		free  int32
	}{{0, 5}, {rollups.MaxTTL, 8}} {
		e.Pass(epoch.Add(step.after))
		if e.Stock()[0].Domains[0].Available != step.free {
			t.Errorf("after %s, %d machines are free, want %d", step.after, e.Stock()[0].Domains[0].Available, step.free)
		}
	}
}
