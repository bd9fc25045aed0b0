package bench

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	// capPeriod is the default period of a container's CPU limit. A process can save the CPU time of one period.
	capPeriod = 100 * time.Millisecond
	// capCheck is the interval in which the CPU time of a running process is read.
	capCheck = 5 * time.Millisecond
)

// capCPU limits a process to a share of one core until ctx ends. Unlike a cgroup, that needs no privileges. It suspends the process
// when it has used up its CPU time. What the process uses beyond that is taken from later periods.
func capCPU(ctx context.Context, p *process.Process, share float64) error {
	quota := time.Duration(share * float64(capPeriod))
	allowed, err := process.CPUTime(p.PID())
	if err != nil {
		return err
	}
	for last := time.Now(); ctx.Err() == nil; pause(capCheck) {
		used, err := process.CPUTime(p.PID())
		if err != nil {
			return err
		}
		now := time.Now()
		allowed += time.Duration(share * float64(now.Sub(last)))
		allowed = min(allowed, used+quota)
		last = now
		if used < allowed {
			continue
		}
		// The process resumes when it has earned half of a quota, so that a late check loses nothing.
		missing := used - allowed + quota/2
		if err := suspend(p, time.Duration(float64(missing)/share)); err != nil {
			return err
		}
	}
	return nil
}

func suspend(p *process.Process, d time.Duration) error {
	if !p.Running() {
		return errors.New(p.Name + " has ended")
	}
	if err := syscall.Kill(p.PID(), syscall.SIGSTOP); err != nil {
		return err
	}
	pause(d)
	return syscall.Kill(p.PID(), syscall.SIGCONT)
}
