package queue

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/internal/harness/objectstore"
)

// backends are the kinds of object storage for the suite. If requests are slow, TestFaults tests only every stride-th request.
var backends = []struct {
	name    string
	address func(t *testing.T) string
	stride  int
}{
	{"memory", func(*testing.T) string { return "mem://" }, 1},
	{"directory", func(t *testing.T) string { return "file://" + t.TempDir() }, 5},
	{"s3", func(t *testing.T) string { return objectstore.Bucket(t) }, 23},
}

// stride is larger with the race detector, which takes ten times as long.
var stride = 1

func onEveryBackend(t *testing.T, test func(t *testing.T, bucket *blobstore.Bucket, stride int)) {
	for _, b := range backends {
		t.Run(b.name, func(t *testing.T) {
			bucket, err := blobstore.Open(t.Context(), b.address(t))
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := bucket.Close(); err != nil {
					t.Error(err)
				}
			}()
			test(t, bucket.Lossy(), b.stride*stride)
		})
	}
}

var errFault = errors.New("injected fault")

// faulty is object storage with a fault at one of the requests.
type faulty struct {
	bucket
	// fault is called for each read and write request. It calls apply to execute the request. If it returns an error, the request does, too.
	fault func(apply func() error) error
}

func (f faulty) Write(ctx context.Context, key string, data []byte) error {
	return f.fault(func() error { return f.bucket.Write(ctx, key, data) })
}

func (f faulty) Create(ctx context.Context, key string, data []byte) error {
	return f.fault(func() error { return f.bucket.Create(ctx, key, data) })
}

func (f faulty) Delete(ctx context.Context, key string) error {
	return f.fault(func() error { return f.bucket.Delete(ctx, key) })
}

func (f faulty) Read(ctx context.Context, key string) (data []byte, exists bool, err error) {
	err = f.fault(func() (err error) {
		data, exists, err = f.bucket.Read(ctx, key)
		return err
	})
	return data, exists, err
}

func (f faulty) Exists(ctx context.Context, key string) (exists bool, err error) {
	err = f.fault(func() (err error) {
		exists, err = f.bucket.Exists(ctx, key)
		return err
	})
	return exists, err
}

func (f faulty) List(ctx context.Context, prefix string, first int) iter.Seq2[string, error] {
	return f.list(f.bucket.List(ctx, prefix, first))
}

func (f faulty) ListBefore(ctx context.Context, prefix, end string, first int) iter.Seq2[string, error] {
	return f.list(f.bucket.ListBefore(ctx, prefix, end, first))
}

func (f faulty) list(keys iter.Seq2[string, error]) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		if err := f.fault(func() error { return nil }); err != nil {
			yield("", err)
			return
		}
		keys(yield)
	}
}

// world has a queue and dispatchers that run in the test's goroutine.
type world struct {
	t      *testing.T
	bucket bucket
	clock  *clocktesting.FakeClock
	// done has the number of successful calls by key; asked has the last request.
	done  map[string]int
	asked map[string]Request
}

func newWorld(t *testing.T, b bucket) *world {
	return &world{t: t, bucket: b, clock: clocktesting.NewFakeClock(time.Date(2026, 3, 1, 23, 59, 0, 0, time.UTC)),
		done: map[string]int{}, asked: map[string]Request{}}
}

// process is a process with a dispatcher.
type process struct {
	*world
	queue      *Queue
	dispatcher *Dispatcher
	dead       func() bool
}

func (w *world) start(name string, b bucket) *process {
	p := &process{world: w, queue: &Queue{bucket: b, clock: w.clock, added: make(chan struct{}, 1)},
		dead: func() bool { return false }}
	p.dispatcher = &Dispatcher{Queue: p.queue, Name: name, Reconciler: Func(p.reconcile), Lease: 90 * time.Second, MaxAttempts: 4,
		Start: func(work func()) { work() }}
	return p
}

// reconcile behaves according to the key.
func (p *process) reconcile(_ context.Context, r Request) (Result, error) {
	if age := p.clock.Since(p.dispatcher.term.renewedAt); age >= p.dispatcher.Lease {
		p.t.Errorf("%s is worked on %s after the last renewal of the lease", r.Key, age)
	}
	p.asked[r.Key] = r
	switch {
	case r.Key == "poison":
		return Result{}, Permanent(errors.New("never"))
	case r.Key == "fails once" && r.Attempt == 1:
		return Result{}, errors.New("not yet")
	}
	p.done[r.Key]++
	if r.Key == "adds" {
		return Result{Add: []Item{{Key: "added/..", Priority: High}}}, nil
	}
	if r.Key == "again" && p.done[r.Key] == 1 {
		return Result{RequeueAfter: time.Minute}, nil
	}
	return Result{}, nil
}

func (w *world) script() []Item {
	later := w.clock.Now().Add(2 * time.Minute)
	return []Item{
		{Key: "plain"}, {Key: "fails once"}, {Key: "adds", Priority: Low}, {Key: "again"}, {Key: "poison"},
		{Key: "merged", Priority: Low, NotBefore: later}, {Key: "merged", Priority: High, NotBefore: later.Add(time.Minute)},
	}
}

// runs has the expected successful calls.
var runs = map[string]int{"plain": 1, "fails once": 1, "adds": 1, "added/..": 1, "again": 2, "merged": 1}

// work runs dispatchers until only a lease and a dead letter are left. If a process ends, the next one continues.
func (p *process) work(successor func() *process) *process {
	var left []string
	for range 60 {
		_, _ = p.dispatcher.Pass(p.t.Context())
		if p.dead() {
			p = successor()
			continue
		}
		left = p.left()
		if len(left) == 0 {
			return p
		}
		p.clock.Step(20 * time.Second)
	}
	p.t.Fatalf("left behind: %q", left)
	return p
}

func (p *process) left() []string {
	var left []string
	for name, err := range p.bucket.List(p.t.Context(), "", 0) {
		if err != nil {
			p.t.Fatal(err)
		}
		if name != "dead-letter/poison" && name != p.dispatcher.term.lease {
			left = append(left, name)
		}
	}
	return left
}

// At each request to object storage, there is one fault: an error before or after the request was executed, or the end of the process, or a
// suspension until others have retried its keys. No key is lost, and no objects are left. After errors, no call is repeated.
func TestFaults(t *testing.T) {
	onEveryBackend(t, func(t *testing.T, storage *blobstore.Bucket, stride int) {
		for _, kind := range []string{"error", "death", "restart", "pause"} {
			for _, late := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/late=%t", kind, late), func(t *testing.T) {
					at := 1
					for ; faultAt(t, storage.Sub(fmt.Sprintf("%s-%t-%d/", kind, late, at)), kind, late, at); at += stride {
						if t.Failed() {
							t.Fatalf("at request %d", at)
						}
					}
					if at < 50 {
						t.Errorf("only %d requests: the test looks at nothing", at)
					}
				})
			}
		}
	})
}

// faultAt reports whether there was a request with that number.
func faultAt(t *testing.T, storage bucket, kind string, late bool, at int) bool {
	w := newWorld(t, storage)
	successor := func() *process {
		if kind == "restart" {
			return w.start("first", storage)
		}
		return w.start("second", storage)
	}
	var requests atomic.Int64
	var dead atomic.Bool
	first := w.start("first", faulty{storage, func(apply func() error) error {
		if dead.Load() {
			return errFault
		}
		if requests.Add(1) != int64(at) {
			return apply()
		}
		if late {
			if err := apply(); err != nil {
				return err
			}
		}
		switch kind {
		case "pause":
			successor().work(nil)
			if late {
				return nil
			}
			return apply()
		case "death", "restart":
			dead.Store(true)
		}
		return errFault
	}})
	first.dead = dead.Load
	p := first
	repeated := false
	for _, item := range w.script() {
		for p.queue.Add(t.Context(), item) != nil {
			repeated = true
			if p.dead() {
				p = successor()
			}
		}
	}
	p.work(successor)
	for key, want := range runs {
		if got := w.done[key]; got < want || (got > want && kind == "error" && !repeated) {
			t.Errorf("key %q: %d successful calls, want %d", key, got, want)
		}
	}
	if r := w.asked["merged"]; r.Priority != High && kind == "error" && !repeated {
		t.Errorf("merged has priority %s, want High", r.Priority)
	}
	var letters []string
	for letter, err := range w.start("reader", storage).queue.DeadLetters(t.Context()) {
		if err != nil {
			t.Error(err)
		}
		letters = append(letters, letter.Key)
	}
	if !slices.Equal(letters, []string{"poison"}) {
		t.Errorf("dead letters %q, want poison", letters)
	}
	for name := range storage.List(t.Context(), "", 0) { // a list costs per object
		_ = storage.Delete(t.Context(), name)
	}
	return requests.Load() >= int64(at)
}

// A dispatcher that cannot renew its lease has to cancel its calls before another one retries the keys.
func TestALostLeaseEndsTheWork(t *testing.T) {
	onEveryBackend(t, func(t *testing.T, storage *blobstore.Bucket, _ int) {
		w := newWorld(t, storage)
		down := false
		second := w.start("second", storage)
		p := w.start("first", faulty{storage, func(apply func() error) error {
			if down {
				return errFault
			}
			return apply()
		}})
		p.dispatcher.Reconciler = Func(func(ctx context.Context, _ Request) (Result, error) {
			down = true
			for _, after := range []time.Duration{45 * time.Second, 14 * time.Second, time.Second} {
				if ctx.Err() != nil {
					t.Errorf("cancelled %s after the last renewal", p.clock.Since(p.dispatcher.term.renewedAt))
				}
				p.clock.Step(after)
				if err := p.dispatcher.renew(t.Context()); !errors.Is(err, errFault) {
					t.Errorf("renewed with error %v, want the fault", err)
				}
			}
			if ctx.Err() == nil {
				t.Error("a call continues without a lease")
			}
			down = false
			// While the cancelled call may still be running, others do not start one.
			p.dispatcher.checkedAt = time.Time{}
			if err := p.dispatcher.recover(t.Context()); err != nil {
				t.Error(err)
			}
			if _, err := second.dispatcher.Pass(t.Context()); err != nil || len(w.done) > 0 {
				t.Errorf("another dispatcher worked on %v, %v, want nothing yet", w.done, err)
			}
			return Result{Add: []Item{{Key: "of a result that came too late"}}}, nil
		})
		if err := p.queue.Add(t.Context(), Item{Key: "plain"}); err != nil {
			t.Fatal(err)
		}
		if _, err := p.dispatcher.Pass(t.Context()); err != nil {
			t.Fatal(err)
		}
		second.work(nil)
		if want := map[string]int{"plain": 1}; !maps.Equal(w.done, want) || w.asked["plain"].Attempt != 2 {
			t.Errorf("the other dispatcher worked on %v, %+v, want %v in the second attempt", w.done, w.asked, want)
		}
	})
}

// Without a lease, other dispatchers would immediately retry the key.
func TestNoWorkStartsWithoutALease(t *testing.T) {
	onEveryBackend(t, func(t *testing.T, storage *blobstore.Bucket, _ int) {
		p := newWorld(t, storage).start("only", storage)
		d := p.dispatcher
		if err := p.queue.Add(t.Context(), Item{Key: "plain"}); err != nil {
			t.Fatal(err)
		}
		suspended := false
		d.Owns = func(string) bool {
			if !suspended {
				suspended = true
				p.clock.Step(d.Lease)
				d.checkTerm()
			}
			return true
		}
		for _, want := range []int{0, 1} {
			if _, err := d.Pass(t.Context()); err != nil || p.done["plain"] != want {
				t.Errorf("%v, %d calls, want %d", err, p.done["plain"], want)
			}
			p.clock.Step(time.Second)
		}
	})
}

// The state of a group is removed after its last key.
func TestGroupsWithoutKeysAreForgotten(t *testing.T) {
	bucket, err := blobstore.Open(t.Context(), "mem://")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bucket.Close() }()
	p := newWorld(t, bucket).start("only", bucket)
	p.dispatcher.Group = func(key string) string { return key }
	if err := p.queue.Add(t.Context(), Item{Key: "poison"}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{1, 0} {
		if _, err := p.dispatcher.Pass(t.Context()); err != nil || len(p.dispatcher.groups) != want {
			t.Errorf("%v, %d groups, want %d", err, len(p.dispatcher.groups), want)
		}
		p.clock.Step(time.Hour)
	}
}

// Several dispatchers process the same keys, which are added repeatedly, with random errors of object storage. There is one call per key at
// a time, and one after each Add.
func TestDispatchersShareAQueue(t *testing.T) {
	const (
		keys   = 40
		adders = 4
		rounds = 10
	)
	onEveryBackend(t, func(t *testing.T, storage *blobstore.Bucket, _ int) {
		var mu sync.Mutex
		requests := 0
		flaky := faulty{storage, func(apply func() error) error {
			mu.Lock()
			requests++
			n := requests
			mu.Unlock()
			if n%31 == 0 {
				return errFault
			}
			err := apply()
			if n%37 == 0 {
				return errFault
			}
			return err
		}}
		// open has the keys that still have to be processed.
		open := map[string]bool{}
		running := map[string]bool{}
		progress := make(chan struct{}, 1)
		reconcile := Func(func(_ context.Context, r Request) (Result, error) {
			mu.Lock()
			if running[r.Key] {
				t.Errorf("%s is worked on twice at a time", r.Key)
			}
			running[r.Key] = true
			delete(open, r.Key)
			mu.Unlock()
			defer func() {
				mu.Lock()
				defer mu.Unlock()
				delete(running, r.Key)
				select {
				case progress <- struct{}{}:
				default:
				}
			}()
			if r.Attempt == 1 && strings.HasSuffix(r.Key, "7") {
				return Result{}, errors.New("once more")
			}
			return Result{}, nil
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var dispatchers sync.WaitGroup
		for range 3 {
			q := In(storage, clock.RealClock{})
			q.bucket = flaky
			d := &Dispatcher{Queue: q, Reconciler: reconcile, Backoff: time.Millisecond, Poll: 20 * time.Millisecond, MaxAttempts: -1}
			dispatchers.Go(func() { _ = d.Run(ctx) })
		}
		q := In(storage, clock.RealClock{})
		q.bucket = flaky
		var adds sync.WaitGroup
		for a := range adders {
			adds.Go(func() {
				for i := range rounds * keys / adders {
					key := fmt.Sprint("key ", (i*adders+a*7)%keys)
					mu.Lock()
					open[key] = true
					mu.Unlock()
					for q.Add(ctx, Item{Key: key, Priority: Priority(i%3) - 1}) != nil {
					}
				}
			})
		}
		adds.Wait()
		for {
			mu.Lock()
			missing := slices.Collect(maps.Keys(open))
			mu.Unlock()
			if len(missing) == 0 {
				break
			}
			select {
			case <-progress:
			case <-t.Context().Done():
				t.Fatalf("never worked on: %q", missing)
			}
		}
		cancel()
		dispatchers.Wait()
		// Without faults, all remaining keys are processed.
		w := newWorld(t, storage)
		w.clock.SetTime(time.Now().Add(time.Minute))
		w.start("last", storage).work(nil)
	})
}

// The numbers are in the package comment.
func TestRequestsPerKey(t *testing.T) {
	storage, err := blobstore.Open(t.Context(), "mem://")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = storage.Close() }()
	requests := 0
	w := newWorld(t, storage)
	p := w.start("only", faulty{storage, func(apply func() error) error {
		requests++
		return apply()
	}})
	count := func(do func() error) int {
		before := requests
		if err := do(); err != nil {
			t.Fatal(err)
		}
		return requests - before
	}
	pass := func() error {
		_, err := p.dispatcher.Pass(t.Context())
		return err
	}
	count(pass) // gets the lease
	idle := count(pass)
	add := count(func() error { return p.queue.Add(t.Context(), Item{Key: "plain"}) })
	if worked := count(pass) - idle; add != 4 || worked != 7 || idle != 3 || w.done["plain"] != 1 {
		t.Errorf("%d requests to add a key, %d to work on it, %d for a pass; want 4, 7 and 3", add, worked, idle)
	}
}

// A list request costs as much as a write. After the last key, the queue is not read until it may have changed.
func TestTheQueueIsNotReadWhenItIsEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storage, err := blobstore.Open(t.Context(), "mem://")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = storage.Close() }()
		reads := 0
		worked := false
		q := In(storage, clock.RealClock{})
		q.bucket = countingReads{storage, &reads}
		d := &Dispatcher{Queue: q, Reconciler: Func(func(context.Context, Request) (Result, error) {
			time.Sleep(time.Second)
			worked = true
			return Result{}, nil
		})}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- d.Run(ctx) }()
		synctest.Wait()
		if err := q.Add(ctx, Item{Key: "plain"}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		before := reads
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if !worked || reads != before {
			t.Errorf("worked: %t, and the queue was read %d times afterwards", worked, reads-before)
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// countingReads counts reads of the entries.
type countingReads struct {
	bucket
	n *int
}

func (c countingReads) ListBefore(ctx context.Context, prefix, end string, first int) iter.Seq2[string, error] {
	*c.n++
	return c.bucket.ListBefore(ctx, prefix, end, first)
}

func TestInvalidInput(t *testing.T) {
	q, err := Open(t.Context(), "mem://")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = q.Close() }()
	nothing := Func(func(context.Context, Request) (Result, error) { return Result{}, nil })
	for want, got := range map[string]error{
		`key: "": must not`:          q.Add(t.Context(), Item{}),
		`key: "aaaa`:                 q.Add(t.Context(), Item{Key: strings.Repeat("a", maxKey+1)}),
		`key "a": priority: 2: must`: q.Add(t.Context(), Item{Key: "a", Priority: 2}),
		`Queue: must be set`:         (&Dispatcher{Reconciler: nothing}).Run(t.Context()),
		`Reconciler: must be set`:    (&Dispatcher{Queue: q}).Run(t.Context()),
		`Concurrency: -1: must not`:  (&Dispatcher{Queue: q, Reconciler: nothing, Concurrency: -1}).Run(t.Context()),
		`Poll: -1s: must not`:        (&Dispatcher{Queue: q, Reconciler: nothing, Poll: -time.Second}).Run(t.Context()),
		`Name: key: ""`:              (&Resync{Queue: q}).Once(t.Context()),
		`When.period: 0s`:            (&Resync{Queue: q, Name: "all"}).Run(t.Context()),
	} {
		if got == nil || !strings.Contains(got.Error(), want) {
			t.Errorf("got error %v, want one with %s", got, want)
		}
	}
}
