package karpenter

import (
	"context"
	"regexp"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/objects"
)

// pooledProvider tells the passes whether Drover works: whether roll-ups arrive, and how launches end.
type pooledProvider struct {
	*objects.Provider
	kind *pooled
}

// Run implements provider.Interface.
func (p pooledProvider) Run(ctx context.Context, sink func(provider.Event)) error {
	return p.Provider.Run(ctx, func(event provider.Event) {
		p.kind.outcomes.follow(p.kind.clock.Now(), event)
		sink(event)
	})
}

// RollUpStored implements an optional method that the autoscaler calls.
func (p pooledProvider) RollUpStored(cluster string) {
	if cluster == p.kind.config.Cluster {
		p.kind.heartbeat.served.Store(true)
	}
}

// Metrics implements an optional method that the autoscaler calls.
func (p pooledProvider) Metrics() prometheus.Collector { return &p.kind.status }

var (
	// soldOut matches the failures after which Karpenter would get no machine either. It would also launch parts of gangs.
	soldOut = regexp.MustCompile(`(?i)insufficient ?\w*capacity|UnfulfillableCapacity|ReservationCapacityExceeded`)
	// unclear matches failures without an answer of the cloud. Karpenter remembers a stock-out, or finds no type that suits the NodeClaim.
	unclear = regexp.MustCompile(`all requested instance types were unavailable|deleted before it was launched`)
)

const (
	// unclearFor is longer than Karpenter remembers a stock-out. From then on, unclear failures count as refusals.
	unclearFor = 4 * time.Minute
	// unclearGap is longer than the autoscaler's longest pause between two launches.
	unclearGap = 10 * time.Minute
)

// outcome is how the launches of a NodePool have ended since the last pass.
type outcome struct {
	// accepted: one has reached the cloud, which has launched it or had no machine.
	accepted bool
	refusal  string
}

// outcomes collects them. It is safe for concurrent use.
type outcomes struct {
	// attempts has an attempt by the machine's ID.
	attempts sync.Map
	mu       sync.Mutex
	byPool   map[string]outcome
	// unclear has the current series of such failures, by NodePool.
	unclear map[string]series
}

// attempt is a launch in progress.
type attempt struct {
	pool string
	// reserved: it is for a reservation, and the NodePool has other offerings, whose launches would show a fault. Or a fleet uses the
	// reservation, and a cluster that cannot be reached may have filled it.
	reserved bool
}

type series struct{ first, last time.Time }

func (o *outcomes) follow(now time.Time, event provider.Event) {
	stored, _ := o.attempts.LoadAndDelete(event.ID)
	tried, known := stored.(attempt)
	pool := tried.pool
	switch {
	case !known || (event.Type != provider.Launched && event.Type != provider.LaunchFailed):
	case tried.reserved && unclear.MatchString(event.Message):
		// From version 1.15, Karpenter's metrics show a full reservation as available. It refuses these launches as long as it is full.
	case unclear.MatchString(event.Message):
		lasted := o.addUnclear(now, pool)
		if lasted >= unclearFor {
			o.add(pool, outcome{refusal: event.Message})
		}
	case event.Type == provider.Launched || event.Quota != nil || soldOut.MatchString(event.Message):
		o.add(pool, outcome{accepted: true})
	default:
		o.add(pool, outcome{refusal: event.Message})
	}
}

// addUnclear returns for how long the NodePool has had only such failures.
func (o *outcomes) addUnclear(now time.Time, pool string) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.unclear == nil {
		o.unclear = map[string]series{}
	}
	s := o.unclear[pool]
	if now.Sub(s.last) > unclearGap {
		s.first = now
	}
	s.last = now
	o.unclear[pool] = s
	return now.Sub(s.first)
}

func (o *outcomes) add(pool string, next outcome) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byPool == nil {
		o.byPool = map[string]outcome{}
	}
	if next.accepted {
		delete(o.unclear, pool)
	}
	next.accepted = next.accepted || o.byPool[pool].accepted
	o.byPool[pool] = next
}

func (o *outcomes) take() map[string]outcome {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := o.byPool
	o.byPool = nil
	return all
}
