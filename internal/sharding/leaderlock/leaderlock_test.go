package leaderlock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/drover-sh/drover/internal/sharding/leaderlock"
)

type replica struct {
	hasGroup bool
	saw      leaderlock.Holder
}

func (r *replica) SawLeader(h leaderlock.Holder) { r.saw = h }

func (r *replica) HasGroup() bool { return r.hasGroup }

func TestAnOldReplicaWaitsLongerThanAShardedOne(t *testing.T) {
	type view struct {
		isFree  bool
		seconds int
	}
	for name, test := range map[string]struct {
		writtenBySharded bool
		isReleased       bool
		hasNoGroup       bool
		old, sharded     view
	}{
		"held by an old replica":        {old: view{seconds: 15}, sharded: view{seconds: 15}},
		"released by an old replica":    {isReleased: true, old: view{isFree: true, seconds: 15}, sharded: view{isFree: true, seconds: 15}},
		"held by a sharded replica":     {writtenBySharded: true, old: view{seconds: 30}, sharded: view{seconds: 15}},
		"released by a sharded replica": {writtenBySharded: true, isReleased: true, old: view{seconds: 30}, sharded: view{isFree: true, seconds: 15}},
		"released by a plain leader": {
			writtenBySharded: true, isReleased: true, hasNoGroup: true, old: view{isFree: true, seconds: 15}, sharded: view{isFree: true, seconds: 15},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var old resourcelock.Interface = &resourcelock.LeaseLock{
				LeaseMeta:  metav1.ObjectMeta{Namespace: "shop", Name: "operator"},
				Client:     fake.NewClientset().CoordinationV1(),
				LockConfig: resourcelock.ResourceLockConfig{Identity: "pod"},
			}
			process := &replica{hasGroup: !test.hasNoGroup}
			sharded := leaderlock.New(old, 15*time.Second, process)
			writer := old
			if test.writtenBySharded {
				writer = sharded
			}
			record := resourcelock.LeaderElectionRecord{HolderIdentity: writer.Identity(), LeaseDurationSeconds: 15}
			if test.isReleased {
				record.HolderIdentity = ""
			}
			if err := writer.Create(t.Context(), record); err != nil {
				t.Fatal(err)
			}
			for reader, want := range map[resourcelock.Interface]view{old: test.old, sharded: test.sharded} {
				read, _, err := reader.Get(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if got := (view{isFree: read.HolderIdentity == "", seconds: read.LeaseDurationSeconds}); got != want {
					t.Errorf("%s sees %+v, want %+v", reader.Identity(), got, want)
				}
			}
			if isOld := process.saw == leaderlock.OldReplica; isOld != (!test.writtenBySharded && !test.isReleased) {
				t.Errorf("the holder counts as an old replica: %t", isOld)
			}
		})
	}
}

// A stoppingLock stops the process after the API server has carried out a write, and before the answer arrives.
type stoppingLock struct {
	resourcelock.Interface
	stop func()
}

func (l stoppingLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.answer(ctx, l.Interface.Create(ctx, record))
}

func (l stoppingLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.answer(ctx, l.Interface.Update(ctx, record))
}

func (l stoppingLock) answer(ctx context.Context, err error) error {
	l.stop()
	return errors.Join(err, ctx.Err())
}

func TestAReplicaThatStopsWhileItAcquiresTheLeaseReleasesIt(t *testing.T) {
	lease := &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: "shop", Name: "operator"},
		Client:     fake.NewClientset().CoordinationV1(),
		LockConfig: resourcelock.ResourceLockConfig{Identity: "pod"},
	}
	for _, write := range []string{"create", "update"} {
		ctx, stop := context.WithCancel(t.Context())
		lock := leaderlock.New(stoppingLock{Interface: lease, stop: stop}, time.Hour, &replica{hasGroup: true})
		leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: time.Hour, RenewDeadline: time.Minute, RetryPeriod: time.Second, ReleaseOnCancel: true,
			Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
		})
		stop()
		record, _, err := lock.Get(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if record.HolderIdentity != "" {
			t.Fatalf("after a stop during the %s, %s holds the Lease", write, record.HolderIdentity)
		}
	}
}
