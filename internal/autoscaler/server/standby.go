package server

import (
	"context"
	"time"

	"gocloud.dev/blob/memblob"
	"golang.org/x/sync/errgroup"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/base/blobstore"
	_ "github.com/drover-sh/drover/internal/base/blobstore/kubeblob" // kubernetes:// URLs of the state
	"github.com/drover-sh/drover/queue"
)

// leaderQueue returns the queue of provider calls for a replica with a standby. It is in memory: the next leader derives the calls from the
// records and its first list of the machines. This saves most requests to the store, and a former leader cannot take a key from the next one.
func leaderQueue(c clock.Clock) *queue.Queue {
	return queue.In(blobstore.New(memblob.OpenBucket(nil)), c)
}

// runAsLeader runs the runner and its provider from the election on. Until then the replica only forwards calls.
func runAsLeader(ctx context.Context, r *runner.Runner, patience time.Duration) error {
	for {
		owned, changed := r.Replicas.Owned()
		if len(owned) > 0 {
			return lead(ctx, r, patience)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// lead runs the runner. It returns an error if the state still cannot be loaded after some time, so that the replica gives up the Lease.
func lead(ctx context.Context, r *runner.Runner, patience time.Duration) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.Run(ctx) })
	group.Go(func() error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(patience):
			}
			if err := r.Replicas.LoadError(); err != nil {
				return err
			}
		}
	})
	return group.Wait()
}
