package replicas

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/sharding"
)

// onlyTerm is the number of the leader's Ownership. A process leads at most once.
const onlyTerm = 1

// election implements ownership.Replicas with a Lease, whose holder owns all clusters. The holder's identity is <name>@<address>. So a
// container that restarts takes its own Lease back at once.
type election struct {
	lock    resourcelock.Interface
	elector *leaderelection.LeaderElector
	clock   clock.PassiveClock
	// renewDeadline is how long after a renewal work may begin.
	renewDeadline time.Duration
	// term is cancelled when the replica stops leading, or can no longer begin to.
	term    context.Context
	endTerm context.CancelFunc
	working sync.WaitGroup

	mu sync.Mutex
	// holder is the last known one. unread is why none is known yet.
	holder string
	unread error
	// renewedAt is when the last successful write of the Lease began; zero before the first one.
	renewedAt time.Time
	changed   chan struct{}
}

func newElection(lock resourcelock.Interface, s configv1alpha1.AutoscalerStandby, c clock.PassiveClock) (e *election, err error) {
	e = &election{lock: lock, clock: c, renewDeadline: s.RenewDeadline.Duration, changed: make(chan struct{}), unread: errors.New("it is not read yet")}
	e.term, e.endTerm = context.WithCancel(context.Background())
	// ReleaseOnCancel is off: it would not wait for work in progress.
	e.elector, err = leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{Lock: observedLock{Interface: lock, election: e}, Name: s.Lease,
		LeaseDuration: s.LeaseDuration.Duration, RenewDeadline: s.RenewDeadline.Duration, RetryPeriod: s.RetryPeriod.Duration,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}}})
	return e, err
}

// Member implements ownership.Replicas.
func (*election) Member() string { return "" }

// Register implements ownership.Replicas.
func (e *election) Register(registry prometheus.Registerer) error {
	return registry.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "drover_autoscaler_leader",
		Help: "1 for the replica that leads, and 0 for a standby."}, func() float64 {
		owned, _ := e.Owned()
		return float64(len(owned))
	}))
}

// Run implements ownership.Replicas. It returns an error if the replica loses the Lease, so that the process ends with its provider.
func (e *election) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, e.endTerm)()
	e.elector.Run(e.term)
	e.mu.Lock()
	e.endTerm()
	e.announce()
	e.mu.Unlock()
	e.working.Wait()
	if ctx.Err() == nil {
		return fmt.Errorf("standby.lease: this replica has lost the Lease %s", e.lock.Describe())
	}
	e.release(context.WithoutCancel(ctx))
	return nil
}

// release lets a standby take over at once. If that fails, the Lease expires.
func (e *election) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, e.renewDeadline)
	defer cancel()
	record, _, err := e.lock.Get(ctx)
	if err == nil && record.HolderIdentity == e.lock.Identity() {
		record.HolderIdentity = ""
		_ = e.lock.Update(ctx, *record)
	}
}

// Ready implements ownership.Replicas. A standby is ready, as it forwards calls.
func (e *election) Ready() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.unread != nil {
		return fmt.Errorf("the Lease %s: %w", e.lock.Describe(), e.unread)
	}
	return nil
}

// Owned implements ownership.Replicas.
func (e *election) Owned() ([]ownership.Ownership, <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.leads() {
		return nil, e.changed
	}
	return []ownership.Ownership{{No: onlyTerm, Has: func(string) bool { return true }}}, e.changed
}

// Owner implements ownership.Replicas.
func (e *election) Owner(string) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.holder == e.lock.Identity() {
		return ""
	}
	_, address, _ := strings.Cut(e.holder, "@")
	return address
}

// Do implements ownership.Replicas. The context of work ends with the term, which is before the Lease expires.
func (e *election) Do(ctx context.Context, _ string, _ uint64, work func(context.Context) error) error {
	if !e.begin() {
		return sharding.ErrNotOwned
	}
	defer e.working.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.term, cancel)()
	return work(ctx)
}

// begin counts new work, if it may begin. It reads the clock, as a process that was suspended has not yet noticed that it has lost the Lease.
func (e *election) begin() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.leads() || e.clock.Since(e.renewedAt) >= e.renewDeadline {
		return false
	}
	e.working.Add(1)
	return true
}

// leads reports whether the term has begun and not ended. The caller holds the lock.
func (e *election) leads() bool { return !e.renewedAt.IsZero() && e.term.Err() == nil }

// announce wakes those who wait for a change. The caller holds the lock.
func (e *election) announce() {
	close(e.changed)
	e.changed = make(chan struct{})
}

// noteRead records the result of a read of the Lease.
func (e *election) noteRead(record *resourcelock.LeaderElectionRecord, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil {
		if e.unread != nil && !apierrors.IsNotFound(err) {
			e.unread = err
		}
		return
	}
	e.unread = nil
	if record.HolderIdentity == e.holder {
		return
	}
	e.holder = record.HolderIdentity
	if e.leads() { // another replica has led since, so the engine's state is old
		e.endTerm()
	}
	e.announce()
}

// renew calls write, which makes this replica the holder.
func (e *election) renew(write func() error) error {
	began := e.clock.Now()
	if err := write(); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	first := e.renewedAt.IsZero()
	e.holder = e.lock.Identity()
	e.unread = nil
	e.renewedAt = began
	if first {
		e.announce()
	}
	return nil
}

// observedLock tells an election what client-go's elector reads and writes.
type observedLock struct {
	resourcelock.Interface
	election *election
}

func (l observedLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	record, raw, err := l.Interface.Get(ctx)
	l.election.noteRead(record, err)
	return record, raw, err
}

func (l observedLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.election.renew(func() error { return l.Interface.Create(ctx, record) })
}

func (l observedLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.election.renew(func() error { return l.Interface.Update(ctx, record) })
}
