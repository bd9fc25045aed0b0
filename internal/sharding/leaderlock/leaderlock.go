// Package leaderlock keeps a replica that is not sharded from becoming the leader while a sharded replica runs. Both kinds of replica exist
// during the rollout that turns sharding on, and during a rollback. If an old replica won the election, it would reconcile all objects beside
// the members.
//
// A sharded replica writes twice its real duration into the leader's Lease, and marks its identity. Sharded replicas see the mark, and use the
// real duration. So one of them takes an abandoned Lease before an old replica may. The package does not elect: client-go does.
package leaderlock

import (
	"context"
	"strings"
	"time"

	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

const (
	mark = "_sharded"
	// released is the holder of a Lease that is free for sharded replicas only.
	released = "released" + mark
	// factor is how much longer an old replica waits.
	factor = 2
)

// A Holder says which kind of replica holds the Lease.
type Holder int

// The kinds of holders.
const (
	Nobody Holder = iota
	ShardedReplica
	OldReplica
)

// A Replica is the process that uses a lock.
type Replica interface {
	// SawLeader gets the result of each read. After a long outage of the API server, both durations have passed, and an old replica can win.
	SawLeader(Holder)
	// HasGroup reports whether members may be working. If not, a released Lease is free for old replicas, too.
	HasGroup() bool
}

// New returns a lock that gives sharded replicas precedence. leaseDuration is the duration with which the caller runs its election.
func New(inner resourcelock.Interface, leaseDuration time.Duration, replica Replica) resourcelock.Interface {
	return &lock{Interface: inner, seconds: int(leaseDuration / time.Second), replica: replica}
}

type lock struct {
	resourcelock.Interface
	seconds int
	replica Replica
}

// Identity implements resourcelock.Interface.
func (l *lock) Identity() string { return l.Interface.Identity() + mark }

// Get implements resourcelock.Interface.
func (l *lock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	stored, raw, err := l.Interface.Get(ctx)
	if err != nil {
		return stored, raw, err
	}
	record := *stored
	isMarked := strings.HasSuffix(record.HolderIdentity, mark)
	if isMarked {
		record.LeaseDurationSeconds /= factor
	}
	switch {
	case record.HolderIdentity == "" || record.HolderIdentity == released:
		record.HolderIdentity = ""
		l.replica.SawLeader(Nobody)
	case isMarked:
		l.replica.SawLeader(ShardedReplica)
	default:
		l.replica.SawLeader(OldReplica)
	}
	return &record, raw, nil
}

// Create implements resourcelock.Interface.
func (l *lock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	ctx, cancel := l.untilAnswered(ctx)
	defer cancel()
	return l.Interface.Create(ctx, l.forOldReplicas(record))
}

// Update implements resourcelock.Interface.
func (l *lock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	ctx, cancel := l.untilAnswered(ctx)
	defer cancel()
	return l.Interface.Update(ctx, l.forOldReplicas(record))
}

// untilAnswered returns a context for a write that keeps the deadline of ctx, but does not end when the process stops. The API server may
// carry out a cancelled write. The process would then hold the Lease without knowing it, and would not release it. No replica could join
// an empty group until the Lease expires.
func (l *lock) untilAnswered(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		deadline = time.Now().Add(time.Duration(l.seconds) * time.Second)
	}
	return context.WithDeadline(context.WithoutCancel(ctx), deadline)
}

func (l *lock) forOldReplicas(record resourcelock.LeaderElectionRecord) resourcelock.LeaderElectionRecord {
	isRelease := record.HolderIdentity == ""
	if isRelease && !l.replica.HasGroup() {
		return record
	}
	record.LeaseDurationSeconds = l.seconds * factor
	if isRelease {
		record.HolderIdentity = released
	}
	return record
}
