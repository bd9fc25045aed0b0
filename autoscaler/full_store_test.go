package autoscaler

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/queue"
)

func TestTheFeedShowsALaunchThatCannotBeQueued(t *testing.T) {
	w := newWorld(t, testPolicy(), small(1))
	w.cloud.Latency = time.Hour
	full := false
	w.store = fullQueue{w.store, fullBucket{blobstore.New(w.bucket), &full}}
	w.start()
	full = true
	w.demand("east", cpuNeed(10, 1))
	for range 10 {
		w.clock.Step(time.Second)
		w.decide()
	}
	if feed := w.feed("east"); !feed.Verdicts[0].Stalled || !strings.Contains(feed.Machines[0].Message, "no space") {
		t.Errorf("while the queue fails, the feed is %v", feed)
	}
	full = false
	w.advance(10 * time.Second)
	if feed := w.feed("east"); feed.Verdicts[0].Stalled || feed.Machines[0].Message != "" {
		t.Errorf("afterwards, the feed is %v", feed)
	}
}

type fullQueue struct {
	Store
	bucket fullBucket
}

func (s fullQueue) Queue(c clock.Clock) *queue.Queue { return queue.In(s.bucket, c) }

type fullBucket struct {
	*blobstore.Bucket
	full *bool
}

func (b fullBucket) Write(ctx context.Context, key string, data []byte) error {
	if *b.full {
		return syscall.ENOSPC
	}
	return b.Bucket.Write(ctx, key, data)
}

func (b fullBucket) Create(ctx context.Context, key string, data []byte) error {
	if *b.full {
		return syscall.ENOSPC
	}
	return b.Bucket.Create(ctx, key, data)
}
