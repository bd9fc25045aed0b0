package queue

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"

	"github.com/drover-sh/drover/internal/sharding"
)

// A Schedule says how often a Resync adds each key, as in Schedule{Period: 24 * time.Hour}. Its field Period has to be a multiple of its field
// Slice, which is a whole number of seconds, and a minute by default. The keys of one slice are due together.
type Schedule = sharding.Resync

// Resync adds all keys once per period, evenly distributed, in a different order each time. Each tick adds only the keys that are due
// before the next one, so that the queue stays small.
type Resync struct {
	Queue *Queue
	// Name must be unique in the queue. The progress is stored with it, so that a restart adds no key twice.
	Name string
	// When has the period, and the length of its time slices: a minute by default.
	When Schedule
	// Tick is the time between two ticks. Default 15m, or the period if that is shorter.
	Tick time.Duration
	// Keys returns all keys.
	Keys func(ctx context.Context) iter.Seq2[string, error]
	Log  logr.Logger
}

// Run calls Once at each tick until ctx ends.
func (r *Resync) Run(ctx context.Context) error {
	if err := r.check(); err != nil {
		return err
	}
	for {
		if err := r.Once(ctx); err != nil && ctx.Err() == nil {
			r.Log.Error(err, "Adding the keys of a resync failed; the next tick adds the remaining ones", "resync", r.Name)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-r.Queue.clock.After(r.tick()):
		}
	}
}

func (r *Resync) check() error {
	if err := checkKey(r.Name); err != nil {
		return fmt.Errorf("%s: %w", "Name", err)
	}
	return r.When.Validate("When")
}

func (r *Resync) tick() time.Duration {
	if r.Tick > 0 {
		return r.Tick
	}
	return min(15*time.Minute, r.When.Period)
}

// Once adds the keys that are due before the next tick, with low priority. After an error, the next call adds the missing ones.
func (r *Resync) Once(ctx context.Context) error {
	if err := r.check(); err != nil {
		return err
	}
	bucket := r.Queue.bucket
	name := resyncPrefix + escape(r.Name)
	stored, exists, err := bucket.Read(ctx, name)
	if err != nil {
		return err
	}
	now := r.Queue.clock.Now()
	last := now
	if exists {
		if last, err = time.Parse(time.RFC3339, string(stored)); err != nil {
			return fmt.Errorf("object %s: %w", name, err)
		}
	}
	due := r.When.Tick(last, now.Add(r.tick()))
	var adds errgroup.Group
	adds.SetLimit(parallel)
	for key, listing := range r.Keys(ctx) {
		if err = listing; err != nil {
			err = fmt.Errorf("listing the keys of resync %s: %w", r.Name, err)
			break
		}
		if at, is := due.At(key); is {
			adds.Go(func() error { return r.Queue.Add(ctx, Item{Key: key, Priority: Low, NotBefore: at}) })
		}
	}
	if err := errors.Join(err, adds.Wait()); err != nil {
		return err
	}
	return bucket.Write(ctx, name, []byte(due.Done(last).Format(time.RFC3339)))
}
