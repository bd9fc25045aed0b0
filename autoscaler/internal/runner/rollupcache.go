package runner

import (
	"crypto/sha256"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/message"
)

// digest identifies the content of a roll-up without session, sequence and time.
type digest [sha256.Size]byte

func digestOf(m *fleetpb.ClusterCapacityNeeds) (digest, error) {
	content := &fleetpb.ClusterCapacityNeeds{}
	m.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		content.ProtoReflect().Set(field, value)
		return true
	})
	content.Session, content.Sequence, content.Timestamp = "", 0, nil
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(content)
	return sha256.Sum256(data), err
}

// rollUpCache recognizes roll-ups that are equal to the stored one, without locking the engine. In a large fleet most
// roll-ups are, and they must not wait for a planning pass or cause a write.
type rollUpCache struct {
	mu      sync.Mutex
	entries map[string]*cachedRollUp
	// repeated are the entries with a repetition that the engine has to be informed of.
	repeated map[string]*cachedRollUp
}

// cachedRollUp is the last roll-up of a cluster that was given to the engine. The next one gets a new entry.
type cachedRollUp struct {
	digest   digest
	session  string
	sequence uint64
	stored   atomic.Bool
	// repeatedAt has the repetitions that the engine has not seen. It would take the time between two that it sees for a gap.
	repeatedAt []time.Time
}

func newRollUpCache() *rollUpCache {
	return &rollUpCache{entries: map[string]*cachedRollUp{}, repeated: map[string]*cachedRollUp{}}
}

// repeats reports whether an equal roll-up is stored already.
func (l *rollUpCache) repeats(now time.Time, m *fleetpb.ClusterCapacityNeeds, d digest) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[m.GetClusterId()]
	if e == nil || !e.stored.Load() || e.digest != d || e.session != m.GetSession() {
		return false
	}
	e.sequence = max(e.sequence, m.GetSequence())
	if n := len(e.repeatedAt); n > 1 && now.Sub(e.repeatedAt[n-2]) < time.Second {
		e.repeatedAt = e.repeatedAt[:n-1]
	}
	e.repeatedAt = append(e.repeatedAt, now)
	l.repeated[m.GetClusterId()] = e
	return true
}

// enter records a roll-up that was given to the engine. The caller holds the engine's lock.
func (l *rollUpCache) enter(r *message.RollUp, d digest) *cachedRollUp {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[r.Cluster] = &cachedRollUp{digest: d, session: r.Session, sequence: r.Sequence}
	return l.entries[r.Cluster]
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
			f(at, cluster, e.sequence)
		}
		e.repeatedAt = nil
	}
	clear(l.repeated)
}
