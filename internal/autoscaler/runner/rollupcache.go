package runner

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// rollUpCache has the last roll-up of each cluster, to which the next one is compared without locking the engine. In a large fleet most
// roll-ups are equal to the stored one, and they must not wait for a planning pass or cause a write. The others differ in few rows and
// machines. The cache shares its roll-ups with the engine.
type rollUpCache struct {
	mu      sync.Mutex
	entries map[string]*cachedRollUp
	// repeated are the entries with a repetition that the engine has to be informed of.
	repeated map[string]*cachedRollUp
}

// cachedRollUp is the last roll-up of a cluster that was given to the engine. The next one gets a new entry.
type cachedRollUp struct {
	// received has the highest sequence of the roll-up and its repetitions.
	received  delta.Received
	converted *rollups.RollUp
	stored    atomic.Bool
	// repeatedAt has the repetitions that the engine has not seen. It would take the time between two that it sees for a gap.
	repeatedAt []time.Time
}

func newRollUpCache() *rollUpCache {
	return &rollUpCache{entries: map[string]*cachedRollUp{}, repeated: map[string]*cachedRollUp{}}
}

// last returns the last roll-up of a cluster in both forms; zero values if there is none.
func (l *rollUpCache) last(cluster string) (delta.Received, *rollups.RollUp) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[cluster]
	if e == nil {
		return delta.Received{}, nil
	}
	return e.received, e.converted
}

// repeat records a repetition of a roll-up. It returns false if that is not stored, or is no longer the last one.
func (l *rollUpCache) repeat(now time.Time, of *rollups.RollUp, sequence uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[of.Cluster]
	if e == nil || e.converted != of || !e.stored.Load() {
		return false
	}
	e.received = e.received.WithSequence(max(e.received.Message.GetSequence(), sequence))
	if n := len(e.repeatedAt); n > 1 && now.Sub(e.repeatedAt[n-2]) < time.Second {
		e.repeatedAt = e.repeatedAt[:n-1]
	}
	e.repeatedAt = append(e.repeatedAt, now)
	l.repeated[of.Cluster] = e
	return true
}

// enter records a roll-up that was given to the engine. The caller holds the engine's lock.
func (l *rollUpCache) enter(received delta.Received, converted *rollups.RollUp) *cachedRollUp {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[converted.Cluster] = &cachedRollUp{received: received, converted: converted}
	return l.entries[converted.Cluster]
}

// distrust makes the cluster's next roll-up wait for a save, also if it repeats the last one. So its sender learns of a store that fails.
func (l *rollUpCache) distrust(cluster string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.entries[cluster]; e != nil {
		e.stored.Store(false)
	}
}

// forget removes the clusters for which gone returns true.
func (l *rollUpCache) forget(gone func(cluster string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.entries, func(cluster string, _ *cachedRollUp) bool { return gone(cluster) })
	maps.DeleteFunc(l.repeated, func(cluster string, _ *cachedRollUp) bool { return gone(cluster) })
}

// drain calls f for each repeated roll-up.
func (l *rollUpCache) drain(f func(at time.Time, cluster string, sequence uint64)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for cluster, e := range l.repeated {
		for _, at := range e.repeatedAt {
			f(at, cluster, e.received.Message.GetSequence())
		}
		e.repeatedAt = nil
	}
	clear(l.repeated)
}
