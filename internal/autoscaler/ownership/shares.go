package ownership

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/sharding"
)

// exchangePeriod is how often replicas read the shares of others. renewPeriod is how often each writes its own share if it has not changed.
const (
	exchangePeriod = 2 * time.Second
	renewPeriod    = 5 * time.Second
)

// Exchange writes the share of a replica, and reads those of the others.
type Exchange struct {
	table *Table
	clock clock.Clock
	// with calls a function with the locked engine.
	with func(func(time.Time, *engine.Engine))

	// busy has an element during an exchange, so that no older share replaces a newer one. It guards the fields below.
	busy             chan struct{}
	last             engine.Share
	started, renewed time.Time
	alive            sharding.LeaseWatch
}

// NewExchange returns the exchange of a replica. with calls a function with the locked engine.
func NewExchange(t *Table, c clock.Clock, with func(func(time.Time, *engine.Engine))) *Exchange {
	return &Exchange{table: t, clock: c, with: with, busy: make(chan struct{}, 1)}
}

// Run exchanges the shares periodically, until ctx ends.
func (x *Exchange) Run(ctx context.Context, s *store.Store) error {
	for ctx.Err() == nil {
		if err := x.Once(ctx, s); err != nil && ctx.Err() == nil {
			x.table.log.Error(err, "Exchanging the shares of the replicas")
		}
		select {
		case <-ctx.Done():
		case <-x.clock.After(exchangePeriod):
		}
	}
	return ctx.Err()
}

// Once writes the current share, and then gives those of the other replicas to the engine. Without replicas it does nothing.
func (x *Exchange) Once(ctx context.Context, s *store.Store) error {
	if x.table.Member() == "" {
		return nil
	}
	select {
	case x.busy <- struct{}{}:
		defer func() { <-x.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	now := x.clock.Now()
	return errors.Join(x.write(ctx, s, now), x.read(ctx, s, now))
}

func (x *Exchange) write(ctx context.Context, s *store.Store, now time.Time) error {
	var own engine.Share
	x.with(func(now time.Time, e *engine.Engine) { own = e.Share(now, x.table.Member()) })
	own.Renewal = x.last.Renewal
	if reflect.DeepEqual(own, x.last) && now.Sub(x.renewed) < renewPeriod {
		return nil
	}
	own.Renewal = rand.Text()
	x.last = engine.Share{} // a write that fails may still have happened
	if err := s.SaveShare(ctx, own); err != nil {
		return fmt.Errorf("writing the share of this replica: %w", err)
	}
	x.last = own
	x.renewed = now
	return nil
}

func (x *Exchange) read(ctx context.Context, s *store.Store, now time.Time) error {
	shares, err := s.Shares(ctx)
	if err != nil {
		return fmt.Errorf("reading the shares of the other replicas: %w", err)
	}
	x.started = cmp.Or(x.started, now)
	at := now.Sub(x.started)
	shares = slices.DeleteFunc(shares, func(s engine.Share) bool {
		x.alive.Observe(sharding.LeaseRecord{Member: s.Replica, Session: s.Replica, Renewal: s.Renewal, Duration: engine.PeerLife}, at)
		return s.Replica == x.table.Member() || x.alive.Session(s.Replica, at) == ""
	})
	x.with(func(now time.Time, e *engine.Engine) { e.SetPeers(now, shares) })
	return nil
}
