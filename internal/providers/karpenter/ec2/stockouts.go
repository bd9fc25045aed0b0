package ec2

import (
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// retryAfter is the three minutes for which Karpenter avoids a pool, and the minute until its metrics show the end.
const retryAfter = 4 * time.Minute

// StockOuts follows the pools that are not available. Karpenter's metrics can stand still, for example while any NodePool has a broken node
// class. So only a launch shows whether an old stock-out has ended.
type StockOuts struct {
	since map[pool]time.Time
	// suitable are the instance types that have been available. Others do not suit any node class.
	suitable sets.Set[string]
	// seen are the pools that have been available.
	seen sets.Set[pool]
}

// Retry returns the market with its old stock-outs as available. A zone in which nothing is available stays so, as in a zonal shift.
func (s *StockOuts) Retry(m *Market, now time.Time) *Market {
	if s.suitable == nil {
		s.suitable = sets.New[string]()
		s.seen = sets.New[pool]()
	}
	for p, available := range m.available {
		if available {
			s.suitable.Insert(p.instanceType)
			s.seen.Insert(p)
		}
	}
	out := *m
	out.available = maps.Clone(m.available)
	zones := sets.New(m.Zones()...)
	since := map[pool]time.Time{}
	for p, available := range m.available {
		exists := s.seen.Has(p) || (s.suitable.Has(p.instanceType) && m.Sells(p.instanceType, p.zone))
		if available || p.capacityType == reserved || !zones.Has(p.zone) || !exists {
			continue
		}
		since[p] = now
		if at, known := s.since[p]; known {
			since[p] = at
		}
		out.available[p] = now.Sub(since[p]) >= retryAfter
	}
	s.since = since
	return &out
}
