package engine

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// pool is an offering in a domain. Each pool has its own stock.
type pool struct{ offering, domain string }

// stock has the provider's offerings, and how much of each pool is used.
type stock struct {
	// received are the provider's last offerings, and offerings the valid ones of them.
	received, offerings []provider.Offering
	sizes               map[string]offeredSize
	// used counts the machines of this replica, and reserved those that clusters of other replicas use or claim.
	used, reserved map[pool]int32
	// left caches the result of remaining.
	left []capacity.Offering

	// published is the stock in the clusters' last feeds, and publishAfter is when they may be updated again. publishAt is when that is
	// due; zero: the stock has not changed.
	published               []int64
	publishAfter, publishAt time.Time
}

// offeredSize is the size of an offering's nodes. The size of nodes from before a change does not matter for new ones.
type offeredSize struct {
	allocatable capacity.Resources
	since       time.Time // zero: since the start of the process
}

// set replaces the offerings, and returns a note for each invalid one.
func (s *stock) set(now time.Time, offerings []provider.Offering) (ignored []Note) {
	s.received, s.offerings, s.left = offerings, nil, nil
	seen := map[string]bool{}
	for _, o := range offerings {
		switch {
		case math.IsNaN(o.Cost) || math.IsInf(o.Cost, 0) || o.Cost < 0:
			ignored = append(ignored, Note{Subject: o.Name, Why: fmt.Sprintf("offering ignored: cost: %v is not a price", o.Cost)})
		case seen[o.Name]:
			ignored = append(ignored, Note{Subject: o.Name, Why: "offering ignored: another one has the same name"})
		default:
			s.offerings = append(s.offerings, o)
			if last, known := s.sizes[o.Name]; !known {
				s.sizes[o.Name] = offeredSize{allocatable: o.Allocatable}
			} else if !maps.Equal(last.allocatable, o.Allocatable) {
				s.sizes[o.Name] = offeredSize{o.Allocatable, now}
			}
		}
		seen[o.Name] = true
	}
	return ignored
}

// offering returns an offering by its name; nil if there is none.
func (s *stock) offering(name string) *provider.Offering {
	for i := range s.offerings {
		if s.offerings[i].Name == name {
			return &s.offerings[i]
		}
	}
	return nil
}

// use takes n machines from a pool; a negative n returns them.
func (s *stock) use(at pool, n int32) {
	s.left = nil
	if s.used[at] += n; s.used[at] == 0 {
		delete(s.used, at)
	}
}

// remaining returns the offerings with the stock that no machine uses. The result is not modified later.
func (s *stock) remaining() []capacity.Offering {
	for _, o := range s.offerings[len(s.left):] {
		o.Domains = slices.Clone(o.Domains)
		for i := range o.Domains {
			d := &o.Domains[i]
			d.Available = max(d.Available-s.used[pool{o.Name, d.Name}]-s.reserved[pool{o.Name, d.Name}], 0)
		}
		s.left = append(s.left, o.Offering)
	}
	return s.left
}

func (s *stock) affords(launches []plan.Launch) bool {
	wanted := map[pool]int32{}
	for _, l := range launches {
		wanted[pool{l.Offering, l.Domain}]++
	}
	for _, o := range s.remaining() {
		for _, d := range o.Domains {
			if at := (pool{o.Name, d.Name}); wanted[at] <= d.Available {
				delete(wanted, at)
			}
		}
	}
	return len(wanted) == 0
}

// publishPause is the pause between two updates of the stock, for each cluster, as every feed contains it.
const publishPause = 500 * time.Microsecond

// outdated reports whether the feeds of all clusters have to be published now, as the stock in them has changed. If coarse is set, they
// show it rounded.
func (s *stock) outdated(now time.Time, clusters int, coarse bool) bool {
	shown := make([]int64, 0, len(s.published))
	for _, o := range s.remaining() {
		for _, d := range o.Domains {
			n := int64(d.Available)
			if coarse {
				n = plan.Coarse(n)
			}
			shown = append(shown, n)
		}
	}
	if s.publishAt = (time.Time{}); slices.Equal(shown, s.published) {
		return false
	}
	if now.Before(s.publishAfter) {
		s.publishAt = s.publishAfter
		return false
	}
	s.published, s.publishAfter = shown, now.Add(time.Duration(clusters)*publishPause)
	return true
}

func sortedPools[V any](pools map[pool]V) []pool {
	return slices.SortedFunc(maps.Keys(pools), func(a, b pool) int {
		return cmp.Or(cmp.Compare(a.offering, b.offering), cmp.Compare(a.domain, b.domain))
	})
}
