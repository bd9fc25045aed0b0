package replicas

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// memoryLock is one replica's view of a Lease in memory. The channel has one element: the record, or nil before the first write.
type memoryLock struct {
	identity string
	lease    chan *resourcelock.LeaderElectionRecord
}

func newLease() chan *resourcelock.LeaderElectionRecord {
	lease := make(chan *resourcelock.LeaderElectionRecord, 1)
	lease <- nil
	return lease
}

func (l memoryLock) Identity() string { return l.identity }
func (memoryLock) Describe() string   { return "system/lease" }
func (memoryLock) RecordEvent(string) {}

func (l memoryLock) Get(context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	record := <-l.lease
	l.lease <- record
	if record == nil {
		return nil, nil, apierrors.NewNotFound(coordinationv1.Resource("leases"), "lease")
	}
	return new(*record), []byte(record.HolderIdentity + record.RenewTime.String()), nil
}

func (l memoryLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.Update(ctx, record)
}

// Update refuses to replace another holder. So no Lease expires in these tests.
func (l memoryLock) Update(_ context.Context, record resourcelock.LeaderElectionRecord) error {
	stored := <-l.lease
	if stored != nil && stored.HolderIdentity != "" && stored.HolderIdentity != l.identity {
		l.lease <- stored
		return errors.New("conflict")
	}
	l.lease <- &record
	return nil
}

// candidate is a running election.
type candidate struct {
	*election
	stop  context.CancelFunc
	ended chan error
}

// campaign starts an election, and returns after its first attempt.
func campaign(t *testing.T, lock memoryLock, c clock.PassiveClock) candidate {
	t.Helper()
	var config configv1alpha1.AutoscalerConfiguration
	config.Default()
	e, err := newElection(lock, config.Standby, c)
	if err != nil {
		t.Fatal(err)
	}
	if e.Ready() == nil {
		t.Error("it is ready before it has read the Lease")
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- e.Run(ctx) }()
	synctest.Wait()
	return candidate{e, stop, ended}
}

func (c candidate) works(t *testing.T) bool {
	return !errors.Is(c.Do(t.Context(), "east", onlyTerm, func(context.Context) error { return nil }), sharding.ErrNotOwned)
}

func TestTheStandbyLeadsOnceTheWorkOfAStoppedLeaderHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lease := newLease()
		leader := campaign(t, memoryLock{"a@a:1", lease}, clock.RealClock{})
		standby := campaign(t, memoryLock{"b@b:1", lease}, clock.RealClock{})
		if !leader.works(t) || standby.works(t) || standby.Ready() != nil || standby.Owner("east") != "a:1" || leader.Owner("east") != "" {
			t.Fatalf("the standby forwards to %q, and its readiness is %v", standby.Owner("east"), standby.Ready())
		}
		finish := make(chan struct{})
		go func() {
			_ = leader.Do(t.Context(), "east", onlyTerm, func(context.Context) error { <-finish; return nil })
		}()
		synctest.Wait()
		_, changed := standby.Owned()
		leader.stop()
		select {
		case <-changed:
			t.Error("the Lease was released during the work")
		case <-time.After(10 * time.Second):
		}
		close(finish)
		<-changed
		synctest.Wait()
		if err := <-leader.ended; err != nil || leader.works(t) || !standby.works(t) {
			t.Errorf("the leader has ended with %v; it works: %v, the standby works: %v", err, leader.works(t), standby.works(t))
		}
	})
}

func TestARestartedLeaderTakesItsLeaseBackAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock := memoryLock{"a@a:1", newLease()}
		_ = lock.Create(t.Context(), resourcelock.LeaderElectionRecord{HolderIdentity: lock.identity, LeaseDurationSeconds: 15, RenewTime: metav1.Now()})
		if !campaign(t, lock, clock.RealClock{}).works(t) {
			t.Error("it waits for its own Lease")
		}
	})
}

func TestASuspendedLeaderBeginsNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := clocktesting.NewFakePassiveClock(time.Now())
		leader := campaign(t, memoryLock{"a@a:1", newLease()}, now)
		now.SetTime(now.Now().Add(leader.renewDeadline))
		if leader.works(t) {
			t.Error("it works although its Lease may expire")
		}
	})
}

func TestALeaderEndsWhenAnotherHasItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lease := newLease()
		leader := campaign(t, memoryLock{"a@a:1", lease}, clock.RealClock{})
		<-lease
		lease <- &resourcelock.LeaderElectionRecord{HolderIdentity: "b@b:1", LeaseDurationSeconds: 15}
		_ = leader.Do(t.Context(), "east", onlyTerm, func(ctx context.Context) error { <-ctx.Done(); return nil })
		if err := <-leader.ended; err == nil || leader.works(t) || (<-lease).HolderIdentity != "b@b:1" {
			t.Errorf("it has ended with the error %v, works or has changed the Lease", err)
		}
	})
}
