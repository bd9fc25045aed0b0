package chaos

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// faults injects faults. The seed determines kinds and times, but not how the processes interact.
type faults struct {
	c      *cluster
	random *rand.Rand // used only by the goroutine of run

	queue []string // the next faults

	wait   sync.WaitGroup // for faults that have not ended
	mu     sync.Mutex
	broken map[string]bool
	counts map[string]int

	lagging  atomic.Int32
	restarts []restart // of the API server
}

func newFaults(c *cluster, seed uint64) *faults {
	return &faults{
		c: c, random: rand.New(rand.NewPCG(seed, 1)), broken: make(map[string]bool), counts: make(map[string]int),
	}
}

// run injects a fault every few seconds until ctx ends, and waits until all faults have ended.
func (f *faults) run(ctx context.Context) {
	for pause(ctx, f.between(time.Second, 5*time.Second)) {
		f.next()
	}
	f.wait.Wait()
}

func (f *faults) between(low, high time.Duration) time.Duration {
	return low + time.Duration(f.random.Int64N(int64(high-low)))
}

// pause waits, and reports false if ctx has ended. It only times the faults; no test relies on it for synchronization.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// maxBroken limits the faults at the same time, so that some members always work.
const maxBroken = 3

// kinds are the faults by their relative frequency.
var kinds = []string{
	"kill", "kill", "kill", "kill", "pause", "pause", "pause", "partition", "partition", "partition", "leave", "leave",
	"lag", "lag", "lag", "rolling restart", "coordinator kill", "coordinator kill", "coordinator kill", "API server restart",
}

// next injects the next fault, or defers it if it is not possible now.
func (f *faults) next() {
	if len(f.queue) == 0 {
		f.queue = slices.Clone(kinds)
		f.random.Shuffle(len(f.queue), func(i, j int) { f.queue[i], f.queue[j] = f.queue[j], f.queue[i] })
	}
	kind := f.queue[0]
	f.queue = f.queue[1:]
	if !f.inject(kind) {
		f.queue = append(f.queue, kind)
	}
}

// inject starts a fault, or returns false if it is not possible now.
func (f *faults) inject(kind string) bool {
	m := f.c.members[f.random.IntN(len(f.c.members))]
	p := f.c.coordinators[f.random.IntN(len(f.c.coordinators))]
	long := f.between(leaseDuration+time.Second, 2*leaseDuration)
	short := f.between(0, 4*time.Second)
	switch kind {
	case "kill":
		return f.on(m.name, kind, func() {
			m.kill()
			pause(context.Background(), short)
			m.start()
		})
	case "pause":
		return f.on(m.name, kind, func() {
			m.signal(syscall.SIGSTOP)
			pause(context.Background(), long)
			m.signal(syscall.SIGCONT)
		})
	case "partition":
		return f.on(m.name, kind, func() {
			m.link.Cut()
			pause(context.Background(), long)
			m.link.Heal()
		})
	case "lag":
		// All watches are delayed while a member leaves and returns, so that the next owner's cache does not have the latest
		// writes.
		behind := f.between(200*time.Millisecond, 700*time.Millisecond)
		return f.on(m.name, kind, func() {
			f.lagging.Add(1)
			f.delayWatches(behind)
			pause(context.Background(), time.Second)
			m.stop()
			pause(context.Background(), short)
			m.start()
			pause(context.Background(), long)
			if f.lagging.Add(-1) == 0 {
				f.delayWatches(0)
			}
		})
	case "leave":
		return f.on(m.name, kind, func() {
			m.stop()
			pause(context.Background(), short)
			m.start()
		})
	case "rolling restart":
		return f.rolling(kind)
	case "coordinator kill":
		return f.on(p.name, kind, func() {
			p.kill()
			pause(context.Background(), short)
			p.start()
		})
	default:
		return f.on("kube-apiserver", kind, func() {
			ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
			defer cancel()
			begin := time.Now()
			if err := f.c.cp.RestartAPIServer(ctx); err != nil {
				f.c.t.Errorf("%v", err)
			}
			f.restarts = append(f.restarts, restart{begin, time.Now()}) // one at a time
		})
	}
}

// delayWatches sets the delay of all members' watches.
func (f *faults) delayWatches(by time.Duration) {
	for _, m := range f.c.members {
		m.proxy.setDelay(by)
	}
}

// on runs a fault for a process, unless the process already has one or maxBroken is reached.
func (f *faults) on(who, what string, do func()) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.broken[who] || len(f.broken) >= maxBroken {
		return false
	}
	f.broken[who] = true
	f.counts[what]++
	f.wait.Go(func() {
		f.c.note(who, what)
		do()
		f.c.note(who, "end of "+what)
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.broken, who)
	})
	return true
}

// rolling restarts all members one after the other, if there is no other fault.
func (f *faults) rolling(what string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.broken) > 0 {
		return false
	}
	for _, m := range f.c.members {
		f.broken[m.name] = true
	}
	f.counts[what]++
	f.wait.Go(func() {
		for _, m := range f.c.members {
			f.c.note(m.name, what)
			m.stop()
			m.start()
		}
		f.c.note("", "end of "+what)
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, m := range f.c.members {
			delete(f.broken, m.name)
		}
	})
	return true
}
