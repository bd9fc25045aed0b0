package queue

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

// Dispatcher passes keys that are due to a Reconciler. Only Queue and Reconciler have to be set.
type Dispatcher struct {
	Queue      *Queue
	Reconciler Reconciler

	// Name must be unique among the running dispatchers of the queue. Default: random. With a fixed name, a dispatcher that restarts retries at
	// once the keys that were in progress.
	Name string
	// Concurrency is the number of concurrent calls of the Reconciler. Default 10.
	Concurrency int
	// Owns restricts the dispatcher to some of the keys. Optional.
	Owns func(key string) bool
	// Group returns the group of a key, for keys that need the same server. Optional. GroupConcurrency is the number of concurrent calls for a
	// group. Default 1. After an error there is only one at a time, with back-off, until one succeeds.
	Group            func(key string) string
	GroupConcurrency int

	// Timeout bounds one call of the Reconciler. Default 5m.
	Timeout time.Duration
	// MaxAttempts is the number of consecutive failures after which a key becomes a dead letter. Default 10; -1 is unlimited.
	MaxAttempts int
	// Backoff is the delay after the first failure. It doubles with each failure, up to MaxBackoff. Up to a half is added as jitter.
	// Defaults 1s and 5m.
	Backoff, MaxBackoff time.Duration

	// Lease is how long after the end of a dispatcher others retry the keys that it had in progress. Default 30s.
	Lease time.Duration
	// Poll is how often the queue is read for keys that other processes have added. Default 10s.
	Poll time.Duration
	Log  logr.Logger
	// Start runs work. Default: in a goroutine. For tests.
	Start func(work func())

	once sync.Once
	wake chan struct{}
	// freed signals that a key was processed.
	freed chan struct{}
	wait  sync.WaitGroup

	// ready has due entries from the last read. After readAt, they are read again. nextDue is when the next entry is due.
	ready           []entry
	readAt, nextDue time.Time
	// more: there may be more due entries than those in ready.
	more bool

	// checkedAt is when the claims of other dispatchers were read last. seen has their leases, by object name.
	checkedAt time.Time
	seen      map[string]lease

	renewing sync.Mutex

	mu      sync.Mutex
	term    *term            // the current one
	running map[string]*task // by key
	// repeat has the tasks whose last request to object storage failed.
	repeat []*task
	groups map[string]*group
	// skipUntil has keys that another dispatcher is processing.
	skipUntil map[string]time.Time
}

const (
	// busyPause is how long a key is skipped that another dispatcher is processing.
	busyPause = time.Second
	// firstPage is the smallest page of a list request. Up to ahead times Concurrency entries are read in advance.
	firstPage, ahead = 100, 8
	// minPause is the shortest time between two reads of the queue.
	minPause = 100 * time.Millisecond
)

func (d *Dispatcher) init() {
	d.once.Do(func() {
		d.Name = cmp.Or(d.Name, rand.Text())
		d.Concurrency = cmp.Or(d.Concurrency, 10)
		d.GroupConcurrency = cmp.Or(d.GroupConcurrency, 1)
		d.Timeout = cmp.Or(d.Timeout, 5*time.Minute)
		d.MaxAttempts = cmp.Or(d.MaxAttempts, 10)
		d.Backoff = cmp.Or(d.Backoff, time.Second)
		d.MaxBackoff = cmp.Or(d.MaxBackoff, 5*time.Minute)
		d.Lease = cmp.Or(d.Lease, 30*time.Second)
		d.Poll = cmp.Or(d.Poll, 10*time.Second)
		if d.Start == nil {
			d.Start = d.wait.Go
		}
		d.wake = make(chan struct{}, 1)
		d.freed = make(chan struct{}, 1)
		d.running = map[string]*task{}
		d.groups = map[string]*group{}
		d.skipUntil = map[string]time.Time{}
		d.term = d.newTerm()
	})
}

func (d *Dispatcher) check() error {
	for name, missing := range map[string]bool{"Queue": d.Queue == nil, "Reconciler": d.Reconciler == nil} {
		if missing {
			return fmt.Errorf("%s: must be set", name)
		}
	}
	if d.Concurrency < 0 {
		return fmt.Errorf("%s: %d: must not be negative", "Concurrency", d.Concurrency)
	}
	for name, value := range map[string]time.Duration{"Timeout": d.Timeout, "Backoff": d.Backoff, "MaxBackoff": d.MaxBackoff, "Lease": d.Lease,
		"Poll": d.Poll} {
		if value < 0 {
			return fmt.Errorf("%s: %s: must not be negative", name, value)
		}
	}
	return nil
}

// Run processes keys until ctx ends. Then it cancels the calls of the Reconciler, and queues their keys again.
func (d *Dispatcher) Run(ctx context.Context) error {
	d.init()
	if err := d.check(); err != nil {
		return err
	}
	detached := context.WithoutCancel(ctx)
	renewing, stop := context.WithCancel(detached)
	defer stop()
	var keeper sync.WaitGroup
	keeper.Go(func() { d.keepLease(renewing) })
	for ctx.Err() == nil {
		now := d.Queue.clock.Now()
		wait := d.Poll
		next, err := d.Pass(ctx)
		if err != nil && ctx.Err() == nil {
			d.Log.Error(err, "Reading the queue")
		}
		if !next.IsZero() {
			wait = min(wait, max(next.Sub(now), time.Millisecond))
		}
		freed := d.freed
		if len(d.ready) == 0 && !d.more {
			freed = nil // no entries are waiting, and each read of the queue costs money
		}
		select {
		case <-ctx.Done():
		case <-d.wake:
		case <-freed:
		case <-d.Queue.added:
		case <-d.Queue.clock.After(wait):
		}
	}
	d.mu.Lock()
	d.term.end(errStopping)
	d.mu.Unlock()
	d.wait.Wait()
	d.resume()
	d.wait.Wait()
	stop()
	keeper.Wait()
	return d.resign(detached)
}

// Wake makes Run read the queue immediately, for callers that know that another process has added a key.
func (d *Dispatcher) Wake() {
	d.init()
	signal(d.wake)
}

// signal puts an element into a channel of size one, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Pass starts to process due keys, as many as Concurrency allows. It returns when to call it again; zero: unknown. Its cost depends on the
// number of due keys, not on those that are due later. Run calls it.
func (d *Dispatcher) Pass(ctx context.Context) (next time.Time, err error) {
	d.init()
	if err := d.renew(ctx); err != nil {
		return time.Time{}, err
	}
	if err := d.recover(ctx); err != nil {
		return time.Time{}, err
	}
	d.resume()
	now := d.Queue.clock.Now()
	reads := len(d.ready) == 0 || !now.Before(d.readAt)
	if reads {
		if err := d.read(ctx, now); err != nil {
			return time.Time{}, err
		}
	}
	next = d.nextDue
	ready := d.ready
	d.ready = nil
	for i, e := range ready {
		if d.free() <= 0 {
			d.ready = append(d.ready, ready[i:]...)
			break
		}
		t, again := d.reserve(now, e)
		if t == nil {
			d.ready = append(d.ready, e)
			next = timeutil.Earliest(next, again)
			continue
		}
		d.Start(func() { d.work(t) })
	}
	// A pass without a read may have been called for a key that was just added.
	if len(d.ready) > 0 || !reads {
		next = timeutil.Earliest(next, d.readAt)
	}
	return next, nil
}

// read fills ready with due entries, by priority and time. While ready has entries, the next read waits at least ten times as long
// as this read took.
func (d *Dispatcher) read(ctx context.Context, now time.Time) error {
	d.ready = nil
	d.nextDue = time.Time{}
	d.more = false
	inGroup := map[string]int{}
	end := now.Add(d.Poll) // ignore entries that are due later
	for p := High; p >= Low; p-- {
		for name, err := range d.Queue.bucket.ListBefore(ctx, prefixOf(p), end.UTC().Format(timeLayout), firstPage) {
			if err != nil {
				return err
			}
			e, err := parseEntry(name)
			if err != nil {
				d.Log.Error(err, "Ignoring an object")
				continue
			}
			if e.notBefore.After(now) {
				d.nextDue = timeutil.Earliest(d.nextDue, e.notBefore)
				break
			}
			if d.Owns != nil && !d.Owns(e.key) {
				continue
			}
			// Leave space for other groups.
			if d.Group != nil {
				inGroup[d.Group(e.key)]++
				if inGroup[d.Group(e.key)] > ahead*d.GroupConcurrency {
					d.more = true
					continue
				}
			}
			d.ready = append(d.ready, e)
			if len(d.ready) >= ahead*d.Concurrency {
				d.more = true
				break
			}
		}
	}
	readAt := d.Queue.clock.Now()
	d.readAt = readAt.Add(max(minPause, 10*readAt.Sub(now)))
	return nil
}

func (d *Dispatcher) free() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.Concurrency - len(d.running)
}

// group is the state of a group of keys.
type group struct {
	running int
	// failures is the number of consecutive failures. until is the end of the back-off.
	failures int
	until    time.Time
}

func (d *Dispatcher) groupOf(key string) *group {
	if d.Group == nil {
		return &group{}
	}
	if g := d.groups[d.Group(key)]; g != nil {
		return g
	}
	return &group{}
}

// reserve returns a task for an entry; nil if the key cannot be processed now. again is when it can, if known.
func (d *Dispatcher) reserve(now time.Time, e entry) (t *task, again time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	g := d.groupOf(e.key)
	switch {
	case d.term.renewedAt.IsZero(): // the lease was lost during the pass: without one, other dispatchers would process the key, too
		return nil, time.Time{}
	case d.running[e.key] != nil, d.Group != nil && g.running >= d.GroupConcurrency, g.failures > 0 && g.running > 0:
		return nil, time.Time{}
	case d.skipUntil[e.key].After(now):
		return nil, d.skipUntil[e.key]
	case g.until.After(now):
		return nil, g.until
	}
	delete(d.skipUntil, e.key)
	t = &task{entry: e, term: d.term}
	d.running[e.key] = t
	g.running++
	if d.Group != nil {
		d.groups[d.Group(e.key)] = g
	}
	return t, time.Time{}
}

func (d *Dispatcher) release(key string) {
	d.mu.Lock()
	delete(d.running, key)
	g := d.groupOf(key)
	g.running--
	if g.running == 0 && g.failures == 0 && d.Group != nil {
		delete(d.groups, d.Group(key))
	}
	d.mu.Unlock()
	signal(d.freed)
}

// recordResult updates the back-off of the key's group.
func (d *Dispatcher) recordResult(key string, failed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	g := d.groupOf(key)
	if !failed {
		g.failures = 0
		g.until = time.Time{}
		return
	}
	if now := d.Queue.clock.Now(); !g.until.After(now) { // concurrent failures count once
		g.failures++
		g.until = now.Add(d.pause(g.failures))
	}
}
