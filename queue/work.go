package queue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	randv2 "math/rand/v2"
	"time"

	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

// task processes an entry.
type task struct {
	entry
	term *term
	// taken: the entry was queued when it was claimed. Only this task may delete it.
	taken bool
	// steps store the result of the Reconciler; nil before that. After an error, the remaining ones are repeated.
	steps []step
}

// step is a request to object storage. It may be repeated.
type step func(context.Context) error

// work claims the entry, calls the Reconciler and stores the result. The key is in progress until all of that has succeeded, or the lease
// is lost.
func (d *Dispatcher) work(t *task) {
	if err := d.advance(t); err != nil && !t.term.lost() {
		d.Log.Error(err, "A request to object storage failed; the next pass repeats it", "key", t.key)
		d.mu.Lock()
		defer d.mu.Unlock()
		d.repeat = append(d.repeat, t)
		return
	}
	d.release(t.key)
}

// resume continues the tasks whose last request to object storage failed.
func (d *Dispatcher) resume() {
	d.mu.Lock()
	tasks := d.repeat
	d.repeat = nil
	d.mu.Unlock()
	for _, t := range tasks {
		d.Start(func() { d.work(t) })
	}
}

func (d *Dispatcher) advance(t *task) error {
	if t.steps == nil && !t.term.lost() {
		taken := false
		if err := d.do(func(ctx context.Context) (err error) {
			taken, err = d.claimEntry(ctx, t)
			return err
		}); err != nil || !taken {
			return err
		}
		t.steps = append(d.call(t), d.remove(t.claimName()))
	}
	for len(t.steps) > 0 && !t.term.lost() { // after that, another dispatcher processes the key
		if err := d.do(t.steps[0]); err != nil {
			return err
		}
		t.steps = t.steps[1:]
	}
	return nil
}

// do executes a step. It is not cancelled when the dispatcher stops, as its result would be unknown.
func (d *Dispatcher) do(s step) error {
	ctx, cancel := context.WithTimeout(context.Background(), d.Lease/3)
	defer cancel()
	return s(ctx)
}

func (d *Dispatcher) add(e entry) step {
	return func(ctx context.Context) error { return d.Queue.add(ctx, e) }
}

func (d *Dispatcher) remove(name string) step {
	return func(ctx context.Context) error { return d.Queue.bucket.Delete(ctx, name) }
}

// call calls the Reconciler, and returns the steps that store the result.
func (d *Dispatcher) call(t *task) []step {
	d.checkTerm() // the process may have been suspended since the last renewal
	if err := t.term.Err(); err != nil {
		return d.outcome(t, Result{}, err)
	}
	ctx, cancel := context.WithTimeout(t.term, d.Timeout)
	defer cancel()
	result, err := d.Reconciler.Reconcile(ctx, Request{Key: t.key, Priority: t.priority, Attempt: t.attempts + 1})
	d.recordResult(t.key, err != nil)
	return d.outcome(t, result, err)
}

// claim is the content of a claim's object.
type claim struct {
	// Lease and Entry are names of objects.
	Lease string `json:"lease"`
	Entry string `json:"entry"`
}

func (e entry) claimName() string { return inProgressPrefix + escape(e.key) + "/" + e.id }

// claimEntry creates a claim and deletes the entry. It returns false if another dispatcher is processing the key, or has processed it.
func (d *Dispatcher) claimEntry(ctx context.Context, t *task) (bool, error) {
	bucket := d.Queue.bucket
	name := t.claimName()
	if !t.taken {
		data, err := json.Marshal(claim{Lease: t.term.lease, Entry: t.name()})
		if err != nil {
			return false, err
		}
		if err := bucket.Create(ctx, name, data); errors.Is(err, blobstore.ErrExists) {
			d.skip(t.key)
			return false, nil
		} else if err != nil {
			return false, err
		}
		// If two dispatchers claim two entries of a key, at least one of them sees the other's claim.
		for other, err := range bucket.List(ctx, inProgressPrefix+escape(t.key)+"/", 2) {
			if err != nil {
				return false, err
			}
			if other != name {
				d.skip(t.key)
				return false, bucket.Delete(ctx, name)
			}
		}
		waits, err := bucket.Exists(ctx, t.name())
		if err != nil {
			return false, err
		}
		if !waits {
			return false, bucket.Delete(ctx, name)
		}
		t.taken = true
	}
	// The Reconciler is called after this, so that an Add that has found the entry does not need another one.
	if err := bucket.Delete(ctx, t.name()); err != nil {
		return false, err
	}
	// An Add that writes the marker after this finds no entry, and deletes the marker itself.
	err := bucket.Delete(ctx, queuedPrefix+escape(t.key))
	return err == nil, err
}

// skip skips a key for a while, as another dispatcher is processing it. With the jitter, two dispatchers do not conflict again.
func (d *Dispatcher) skip(key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.skipUntil[key] = d.Queue.clock.Now().Add(jitter(busyPause))
}

// outcome returns the steps that store the result of the Reconciler.
func (d *Dispatcher) outcome(t *task, result Result, failure error) []step {
	if failure != nil && t.term.Err() != nil { // the call was cancelled, which is no failure
		return []step{d.add(newEntry(t.key, t.priority, d.Queue.clock.Now(), t.attempts))}
	}
	var steps []step
	for _, item := range result.Add {
		if err := item.check(); err != nil && failure == nil {
			failure = fmt.Errorf("adding a key to the queue: %w", err)
		}
		steps = append(steps, d.add(d.Queue.entryOf(item)))
	}
	if failure != nil {
		return []step{d.failed(t.entry, failure)}
	}
	if result.RequeueAfter > 0 {
		steps = append(steps, d.add(newEntry(t.key, t.priority, d.Queue.clock.Now().Add(result.RequeueAfter), 0)))
	}
	return append(steps, d.remove(deadPrefix+escape(t.key)))
}

// failed returns the step that queues the key again with back-off, or writes a dead letter.
func (d *Dispatcher) failed(e entry, failure error) step {
	attempts := e.attempts + 1
	now := d.Queue.clock.Now()
	if isPermanent(failure) || (d.MaxAttempts > 0 && attempts >= d.MaxAttempts) {
		d.Log.Error(failure, "Giving up on a key: it is a dead letter now", "key", e.key, "attempts", attempts)
		return func(ctx context.Context) error {
			data, err := json.Marshal(DeadLetter{Key: e.key, Priority: e.priority, Attempts: attempts, Time: now, Error: failure.Error()})
			if err != nil {
				return err
			}
			return d.Queue.bucket.Write(ctx, deadPrefix+escape(e.key), data)
		}
	}
	pause := d.pause(attempts)
	d.Log.Info("Reconciling a key failed", "key", e.key, "attempts", attempts, "retryAfter", pause, "error", failure.Error())
	return d.add(newEntry(e.key, e.priority, now.Add(pause), attempts))
}

// pause returns the back-off after a number of consecutive failures.
func (d *Dispatcher) pause(failures int) time.Duration {
	return jitter(backoff.Doubled(d.Backoff, failures-1, d.MaxBackoff))
}

// jitter extends a pause by up to a half.
func jitter(pause time.Duration) time.Duration {
	return pause + time.Duration(randv2.Int64N(int64(pause)/2+1))
}
