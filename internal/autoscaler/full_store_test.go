package autoscaler

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/harness/faultybucket"
)

func TestTheFeedShowsALaunchThatCannotBeQueued(t *testing.T) {
	w := newWorld(t, testPolicy(), small(1))
	w.cloud.Latency = time.Hour
	full := false
	w.intercept(func(r faultybucket.Request, do func() error) error {
		if full && r.Is(faultybucket.Write, "queue/") {
			return syscall.ENOSPC
		}
		return do()
	})
	w.start()
	full = true
	w.demand("east", cpuNeed(10, 1))
	for range 10 {
		w.clock.Step(time.Second)
		w.decide()
	}
	if feed := w.feed("east"); !feed.Verdicts[0].Stalled || !strings.Contains(feed.Machines[0].PrivateMessage, "no space") {
		t.Errorf("while the queue fails, the feed is %v", feed)
	}
	full = false
	w.advance(10 * time.Second)
	if feed := w.feed("east"); feed.Verdicts[0].Stalled || feed.Machines[0].Message != "" {
		t.Errorf("afterwards, the feed is %v", feed)
	}
}
