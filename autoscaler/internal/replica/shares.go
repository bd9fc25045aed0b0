package replica

import (
	"context"
	"crypto/rand"
	"reflect"
	"slices"
	"time"

	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/internal/engine"
	"github.com/drover-sh/drover/autoscaler/internal/store"
	"github.com/drover-sh/drover/sharding"
)

// exchangePeriod is how often replicas read the shares of others. renewPeriod is how often each writes its own share if it has not changed.
const exchangePeriod, renewPeriod = 2 * time.Second, 5 * time.Second

// ExchangeShares writes the share of this replica and reads those of the others, until ctx ends. with calls a function with the locked engine.
func (t *Table) ExchangeShares(ctx context.Context, c clock.Clock, s store.Store, with func(func(time.Time, engine.Control))) error {
	var last, own engine.Share
	var renewed time.Time
	var alive sharding.LeaseWatch
	for started := c.Now(); ctx.Err() == nil; {
		now := c.Now()
		with(func(now time.Time, e engine.Control) { own = e.Share(now, t.Member()) })
		if own.Renewal = last.Renewal; !reflect.DeepEqual(own, last) || now.Sub(renewed) >= renewPeriod {
			own.Renewal = rand.Text()
			if err := s.SaveShare(ctx, own); err != nil {
				t.log.Error(err, "Writing the share of this replica")
			} else {
				last, renewed = own, now
			}
		}
		if shares, err := s.Shares(ctx); err != nil {
			t.log.Error(err, "Reading the shares of the other replicas")
		} else {
			at := now.Sub(started)
			shares = slices.DeleteFunc(shares, func(s engine.Share) bool {
				alive.Observe(sharding.LeaseRecord{Member: s.Replica, Session: s.Replica, Renewal: s.Renewal, Duration: engine.PeerLife}, at)
				return s.Replica == t.Member() || alive.Session(s.Replica, at) == ""
			})
			with(func(now time.Time, e engine.Control) { e.SetPeers(now, shares) })
		}
		select {
		case <-ctx.Done():
		case <-c.After(exchangePeriod):
		}
	}
	return ctx.Err()
}
