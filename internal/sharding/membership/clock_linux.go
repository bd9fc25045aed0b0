package membership

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/drover-sh/drover/internal/sharding"
)

// Now returns the time since boot, including suspends. Go's monotonic clock stops during a suspend, and the Lease may
// expire meanwhile.
func Now() sharding.Instant {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) // fails only for an unknown clock
	return time.Duration(ts.Nano())
}
