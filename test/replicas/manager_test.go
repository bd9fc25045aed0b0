package replicas

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/autoscalers"
)

// manager sends the roll-up of a cluster repeatedly. A response means that a replica plans for the cluster. After an error, it
// calls the next replica.
type manager struct {
	cluster  string
	replicas []fleetpb.InfrastructureAutoscalerClient
	demand   atomic.Int32

	mu      sync.Mutex
	answers []time.Time
}

func newManager(f *autoscalers.Fleet, cluster string) *manager {
	m := &manager{cluster: cluster}
	for _, r := range f.Replicas {
		m.replicas = append(m.replicas, fleetpb.NewInfrastructureAutoscalerClient(f.Dial(cluster, r)))
	}
	m.demand.Store(1)
	return m
}

func (m *manager) run(ctx context.Context) {
	at := len(m.cluster)
	for sequence := uint64(1); ctx.Err() == nil; sequence++ {
		if m.send(ctx, at%len(m.replicas), sequence) == nil {
			m.mu.Lock()
			m.answers = append(m.answers, time.Now())
			m.mu.Unlock()
		} else {
			at++
		}
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// send sends one roll-up to a replica.
func (m *manager) send(ctx context.Context, replica int, sequence uint64) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := m.replicas[replica].UpdateClusterNeeds(ctx, &fleetpb.ClusterCapacityNeeds{ClusterId: m.cluster, Session: "s",
		Sequence: sequence, Needs: []*fleetpb.CapacityNeed{{Resources: map[string]string{"cpu": "4", "pods": "1"}, Count: m.demand.Load()}}})
	return err
}

func (m *manager) last() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.answers) == 0 {
		return time.Time{}
	}
	return m.answers[len(m.answers)-1]
}

// longestGap returns the begin and end of the longest time without a response, not counting the time in which the machine was
// suspended.
func (m *manager) longestGap(p *pulse) (from, to time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	longest := time.Duration(-1)
	for i := 1; i < len(m.answers); i++ {
		a := m.answers[i-1]
		b := m.answers[i]
		if gap := b.Sub(a) - p.stalled(a, b); gap > longest {
			longest = gap
			from = a
			to = b
		}
	}
	return from, to
}

// pulse records when this process was not scheduled. On a busy machine, this affects the other processes, too.
type pulse struct {
	mu     sync.Mutex
	stalls []stall
}

type stall struct {
	at     time.Time
	length time.Duration
}

const beat = 10 * time.Millisecond

func startPulse(t *testing.T) *pulse {
	p := &pulse{}
	ctx := t.Context()
	go func() {
		for last := time.Now(); ctx.Err() == nil; {
			time.Sleep(beat)
			now := time.Now()
			if late := now.Sub(last) - beat; late > beat {
				p.mu.Lock()
				p.stalls = append(p.stalls, stall{now, late})
				p.mu.Unlock()
			}
			last = now
		}
	}()
	return p
}

// stalled returns how long the machine was suspended between two times.
func (p *pulse) stalled(from, to time.Time) (sum time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.stalls {
		if s.at.After(from) && !s.at.After(to) {
			sum += s.length
		}
	}
	return sum
}
