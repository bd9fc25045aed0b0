package main

import (
	"cmp"
	"errors"
	"os"
	"time"

	"github.com/prometheus/procfs"
)

// usage is what an autoscaler has used.
type usage struct {
	// cpu is in seconds. driverCPU is that of the benchmark itself.
	cpu, driverCPU float64
	// These are bytes. stored is all that it has written, except to its connections and its log.
	received, sent, stored float64
}

// usage returns that of the current process.
func (s *server) usage() (usage, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	subject, subjectErr := procfs.NewProc(s.process.PID())
	driver, driverErr := procfs.Self()
	if err := cmp.Or(s.err(), subjectErr, driverErr); err != nil {
		return usage{}, err
	}
	stat, statErr := subject.Stat()
	driverStat, driverErr := driver.Stat()
	io, ioErr := subject.IO()
	log, logErr := os.Stat(s.process.LogFile())
	if err := errors.Join(statErr, driverErr, ioErr, logErr); err != nil {
		return usage{}, err
	}
	u := usage{cpu: stat.CPUTime(), driverCPU: driverStat.CPUTime(), received: float64(s.received.Load()), sent: float64(s.sent.Load())}
	u.stored = float64(io.WChar) - u.sent - float64(log.Size())
	return u, nil
}

// usageDuring waits, and returns what the autoscaler has used meanwhile.
func (s *server) usageDuring(d time.Duration) (usage, error) {
	before, err := s.usage()
	if err != nil {
		return usage{}, err
	}
	sleep(s.ctx, d)
	after, err := s.usage()
	return usage{cpu: after.cpu - before.cpu, driverCPU: after.driverCPU - before.driverCPU, received: after.received - before.received,
		sent: after.sent - before.sent, stored: after.stored - before.stored}, err
}

// awaitCalm reports whether, within the limit, the autoscaler has used less than so many cores for three seconds.
func (s *server) awaitCalm(limit time.Duration, cores float64) bool {
	const calmFor = 3 * time.Second // a plan follows the last binding after two seconds
	return await(s.ctx, limit, func() bool {
		used, err := s.usageDuring(calmFor)
		return err == nil && used.cpu < cores*calmFor.Seconds()
	})
}
