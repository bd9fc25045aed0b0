package process

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// CPUTime returns the CPU time that all threads of a running process have used. It works only on Linux.
func CPUTime(pid int) (time.Duration, error) {
	// This is the clock of clock_getcpuclockid(3). The times in /proc have a resolution of only 10 ms.
	const schedulerClock = 2
	clock := int32(^pid<<3 | schedulerClock)
	var used unix.Timespec
	if err := unix.ClockGettime(clock, &used); err != nil {
		return 0, fmt.Errorf("reading the CPU time of process %d: %w", pid, err)
	}
	return time.Duration(used.Nano()), nil
}
