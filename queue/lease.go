package queue

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// parallel is the number of concurrent requests to object storage.
const parallel = 16

var (
	errLeaseLost = errors.New("the dispatcher's lease could not be renewed")
	errStopping  = errors.New("the dispatcher is shutting down")
)

// term is the time from one loss of the dispatcher's lease to the next. It is the context of the tasks that start in it.
type term struct {
	context.Context
	end context.CancelCauseFunc
	// lease is the name of the lease's object. Each term has its own.
	lease string
	// renewedAt is when the last successful renewal started.
	renewedAt time.Time
}

func (t *term) lost() bool { return errors.Is(context.Cause(t), errLeaseLost) }

func (d *Dispatcher) newTerm() *term {
	ctx, end := context.WithCancelCause(context.Background())
	return &term{Context: ctx, end: end, lease: d.leases() + rand.Text()[:12]}
}

// leases returns the prefix of the names of this dispatcher's leases.
func (d *Dispatcher) leases() string { return dispatcherPrefix + escape(d.Name) + "/" }

// lease is the content of a lease's object.
type lease struct {
	// Renewal is a new random text at each renewal.
	Renewal string        `json:"renewal"`
	Lease   time.Duration `json:"lease"`

	since time.Time // when this dispatcher first read this renewal
}

// keepLease renews the lease until ctx ends.
func (d *Dispatcher) keepLease(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.Queue.clock.After(d.Lease / 6):
		}
		if err := d.renew(ctx); err != nil && ctx.Err() == nil {
			d.Log.Error(err, "Renewing the lease")
		}
	}
}

// checkTerm returns the current term. It starts a new one if the last renewal was so long ago that the lease may soon expire. This cancels
// the tasks in progress, as other dispatchers will retry their keys.
func (d *Dispatcher) checkTerm() *term {
	d.mu.Lock()
	defer d.mu.Unlock()
	if t := d.term; !t.renewedAt.IsZero() && d.Queue.clock.Since(t.renewedAt) >= d.Lease*2/3 {
		t.end(errLeaseLost)
		d.term = d.newTerm()
	}
	return d.term
}

// renew renews the lease if that is due.
func (d *Dispatcher) renew(ctx context.Context) error {
	d.renewing.Lock()
	defer d.renewing.Unlock()
	now := d.Queue.clock.Now()
	t := d.checkTerm()
	if !t.renewedAt.IsZero() && now.Sub(t.renewedAt) < d.Lease/3 {
		return nil
	}
	data, err := json.Marshal(lease{Renewal: rand.Text(), Lease: d.Lease})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, d.Lease/6)
	defer cancel()
	if err := d.Queue.bucket.Write(ctx, t.lease, data); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	t.renewedAt = now
	return nil
}

// resign deletes the lease, so that other dispatchers can immediately retry the keys that are still in progress.
func (d *Dispatcher) resign(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, d.Lease/3)
	defer cancel()
	return d.Queue.bucket.Delete(ctx, d.checkTerm().lease)
}

// recover queues the keys again that were in progress in terms that have ended. It does so three times per Lease.
func (d *Dispatcher) recover(ctx context.Context) error {
	now := d.Queue.clock.Now()
	if !d.checkedAt.IsZero() && now.Sub(d.checkedAt) < d.Lease/3 {
		return nil
	}
	claims, err := d.claims(ctx)
	if err != nil {
		return err
	}
	// Dispatchers write their lease before their claims, so the claims have to be read first.
	if err := d.readLeases(ctx, now); err != nil {
		return err
	}
	puts, putting := errgroup.WithContext(ctx)
	puts.SetLimit(parallel)
	for name, c := range claims {
		if d.hasEnded(now, c.Lease) {
			puts.Go(func() error { return d.putBack(putting, name, c) })
		}
	}
	if err := puts.Wait(); err != nil {
		return err
	}
	for name, l := range d.seen {
		if now.Sub(l.since) >= l.Lease { // this dispatcher's old leases, too, as cancelled tasks may take a while to end
			if err := d.Queue.bucket.Delete(ctx, name); err != nil {
				return err
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.skipUntil, func(_ string, until time.Time) bool { return !until.After(now) })
	// If a group still has keys, one of them was tried since then.
	maps.DeleteFunc(d.groups, func(_ string, g *group) bool { return g.running == 0 && now.Sub(g.until) > 2*d.MaxBackoff })
	d.checkedAt = now
	return nil
}

// claims returns the claims of all dispatchers, except those of tasks in progress here.
func (d *Dispatcher) claims(ctx context.Context) (map[string]claim, error) {
	own := map[string]bool{}
	d.mu.Lock()
	for _, t := range d.running {
		own[t.claimName()] = true
	}
	d.mu.Unlock()
	var names []string
	for name, err := range d.Queue.bucket.List(ctx, inProgressPrefix, 0) {
		if err != nil {
			return nil, err
		}
		if !own[name] {
			names = append(names, name)
		}
	}
	read := make([]claim, len(names))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(parallel)
	for i, name := range names {
		reads.Go(func() (err error) {
			read[i], err = d.claim(ctx, name)
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return nil, err
	}
	claims := map[string]claim{}
	for i, name := range names {
		if read[i] != (claim{}) {
			claims[name] = read[i]
		}
	}
	return claims, nil
}

// claim reads a claim. The result is empty if it does not exist.
func (d *Dispatcher) claim(ctx context.Context, name string) (claim, error) {
	var c claim
	data, exists, err := d.Queue.bucket.Read(ctx, name)
	if err != nil || !exists {
		return c, err
	}
	if err := json.Unmarshal(data, &c); err != nil {
		d.Log.Error(err, "Ignoring an invalid claim", "object", name)
		return claim{}, nil
	}
	return c, nil
}

// readLeases reads the leases of all dispatchers.
func (d *Dispatcher) readLeases(ctx context.Context, now time.Time) error {
	seen := map[string]lease{}
	for name, err := range d.Queue.bucket.List(ctx, dispatcherPrefix, 0) {
		if err != nil {
			return err
		}
		data, exists, err := d.Queue.bucket.Read(ctx, name)
		if err != nil {
			return err
		}
		l := lease{Lease: d.Lease}
		if !exists {
			continue
		}
		if err := json.Unmarshal(data, &l); err != nil {
			d.Log.Error(err, "A lease is invalid; it will expire", "object", name)
		}
		l.since = now
		if last, known := d.seen[name]; known && last.Renewal == l.Renewal {
			l.since = last.since
		}
		seen[name] = l
	}
	d.seen = seen
	return nil
}

// hasEnded reports whether a lease has expired or was deleted. Of this dispatcher's leases, all but the current one have ended.
func (d *Dispatcher) hasEnded(now time.Time, name string) bool {
	if strings.HasPrefix(name, d.leases()) {
		return name != d.checkTerm().lease
	}
	l, known := d.seen[name]
	return !known || now.Sub(l.since) >= l.Lease
}

// putBack queues the key of a claim again.
func (d *Dispatcher) putBack(ctx context.Context, name string, c claim) error {
	e, err := parseEntry(c.Entry)
	if err != nil {
		d.Log.Error(err, "Ignoring an invalid claim", "object", name)
		return nil
	}
	// Another dispatcher may have done this already.
	if current, err := d.claim(ctx, name); err != nil || current != c {
		return err
	}
	waits, err := d.Queue.bucket.Exists(ctx, e.name())
	if err != nil {
		return err
	}
	next := d.add(newEntry(e.key, e.priority, e.notBefore, e.attempts))
	if !waits { // the Reconciler may have been called, which counts as a failure
		next = d.failed(e, fmt.Errorf("the dispatcher with the lease %s ended while it worked on the key", c.Lease))
	}
	// The new entry has another name: if its dispatcher was only suspended, it may still delete the old one.
	if err := d.Queue.bucket.Delete(ctx, e.name()); err != nil {
		return err
	}
	if err := next(ctx); err != nil {
		return err
	}
	return d.Queue.bucket.Delete(ctx, name)
}
