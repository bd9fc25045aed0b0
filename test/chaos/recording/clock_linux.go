package recording

import (
	"time"

	"golang.org/x/sys/unix"
)

// Now is the time since the start of the machine (CLOCK_BOOTTIME), which is the same for all processes.
func Now() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return time.Duration(time.Now().UnixNano())
	}
	return time.Duration(ts.Nano())
}
