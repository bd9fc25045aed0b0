package inventory

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

// Pool is an offering in a domain. Each pool has its own stock, unless several have the same Source.
type Pool struct{ Offering, Domain string }

// Stock has the provider's offerings, and how much of each pool is used.
type Stock struct {
	*Usage
	// Known: Set was called.
	Known bool
	// Received are the provider's last offerings, and Offerings the valid ones of them.
	Received, Offerings []provider.Offering
	// Version counts the changes of the offerings.
	Version int
	// hardware has the device types of the offerings; nil until a cluster needs it.
	hardware *Hardware
	// OfOthers are the valid ones that another autoscaler launches. They are not among offerings.
	OfOthers []provider.Offering
	// OthersVersion counts their changes. They change whenever that autoscaler launches.
	OthersVersion int
	Index         *Index
	// SameStock is the field of plan.Cluster. It is replaced when it changes.
	SameStock map[string]string
	bySource  map[Pool][]Pool
	// ChangesAt is when Set has to be repeated with Received; zero: never.
	ChangesAt time.Time
	// left caches the result of Remaining, for this value of Usage.changes.
	left   []capacity.Offering
	leftAt int

	// published is the stock in the clusters' last feeds, and publishAfter is when they may be updated again.
	published    []int64
	publishAfter time.Time
	// compared is the last state in which published was up to date.
	compared state
}

type state struct {
	version, changes int
	coarse           bool
}

// NewStock returns a stock without offerings.
func NewStock(usage *Usage) *Stock { return &Stock{Usage: usage, Index: newOfferingIndex(nil)} }

// Ignored is an offering that is invalid.
type Ignored struct{ Name, Why string }

// SameList reports whether the provider's last list is the same memory as this one.
func (s *Stock) SameList(offerings []provider.Offering) bool {
	return s.Known && len(s.Received) == len(offerings) && (len(offerings) == 0 || &s.Received[0] == &offerings[0])
}

// EqualList reports whether the provider's last list has the same content as this one.
func (s *Stock) EqualList(offerings []provider.Offering) bool {
	return equalOfferings(s.Received, offerings)
}

// Set replaces the offerings, and returns the invalid ones.
func (s *Stock) Set(now time.Time, offerings []provider.Offering) (ignored []Ignored) {
	var own, ofOthers []int
	seen := make(map[string]bool, len(offerings))
	for i, o := range offerings {
		switch bad := slices.IndexFunc(o.Domains, func(d capacity.Domain) bool { return !isPrice(d.Cost) }); {
		case bad >= 0:
			ignored = append(ignored, Ignored{
				Name: o.Name,
				Why:  fmt.Sprintf("offering ignored: domains[%d].cost: %v is not a price", bad, o.Domains[bad].Cost),
			})
		case !isPrice(o.Cost):
			ignored = append(ignored, Ignored{Name: o.Name, Why: fmt.Sprintf("offering ignored: cost: %v is not a price", o.Cost)})
		case len(o.Devices) > 0 && checkDevices(o.Devices) != nil:
			ignored = append(ignored, Ignored{Name: o.Name, Why: "offering ignored: " + checkDevices(o.Devices).Error()})
		case seen[o.Name]:
			ignored = append(ignored, Ignored{Name: o.Name, Why: "offering ignored: another one has the same name"})
		case o.LaunchedBy != "":
			ofOthers = append(ofOthers, i)
		default:
			own = append(own, i)
		}
		seen[o.Name] = true
	}
	last := s.Offerings
	lastOfOthers := s.OfOthers
	// Equal offerings are replaced, too. Otherwise they would keep the provider's last list in memory.
	s.Received = offerings
	s.Known = true
	s.Offerings, s.ChangesAt = asPlanned(now, offeringsAt(offerings, own))
	s.OfOthers = offeringsAt(offerings, ofOthers)
	s.left = nil
	if !equalOfferings(last, s.Offerings) {
		s.Version++
		s.hardware = nil
	}
	if !equalOfferings(lastOfOthers, s.OfOthers) {
		s.OthersVersion++
	}
	s.Index = newOfferingIndex(s.Offerings)
	s.indexSources()
	return ignored
}

// offeringsAt returns the offerings at ascending positions. It copies them only if there are gaps between them.
func offeringsAt(all []provider.Offering, positions []int) []provider.Offering {
	if len(positions) == 0 {
		return nil
	}
	if span := all[positions[0] : positions[len(positions)-1]+1]; len(span) == len(positions) {
		return slices.Clip(span)
	}
	out := make([]provider.Offering, len(positions))
	for i, at := range positions {
		out[i] = all[at]
	}
	return out
}

// equalOfferings compares one offering at a time, as reflect.DeepEqual keeps a record of each map and slice that it visits.
func equalOfferings(a, b []provider.Offering) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if !reflect.DeepEqual(&a[i], &b[i]) {
			return false
		}
	}
	return true
}

// Offering returns an offering by its name; nil if there is none.
func (s *Stock) Offering(name string) *provider.Offering {
	if i, offered := s.Index.Positions[name]; offered {
		return &s.Offerings[i]
	}
	return nil
}

// Total returns the whole stock of a pool or a source; 0 if it does not exist.
func (s *Stock) Total(at Pool) int32 {
	at = s.PoolOf(at)
	if o := s.Offering(at.Offering); o != nil {
		return DomainOf(&o.Offering, at.Domain).Available
	}
	return 0
}

// Free returns the stock of a pool that any cluster may take.
func (s *Stock) Free(at Pool) int32 { return max(s.Total(at)-s.taken(at), 0) }

// Unused returns the stock of a pool from which the reservations of this replica's clusters can be launched.
func (s *Stock) Unused(at Pool) int32 {
	source := s.Source(at)
	return max(s.Total(at)-s.used[source]-s.usedElsewhere[source], 0)
}

// Remaining returns the offerings with the stock that no machine uses and no reservation holds. The result is not modified later.
func (s *Stock) Remaining() []capacity.Offering {
	if s.left != nil && s.leftAt == s.changes {
		return s.left
	}
	s.leftAt = s.changes
	inUse := s.InUse()
	s.left = make([]capacity.Offering, len(s.Offerings))
	for i := range s.Offerings {
		o := &s.left[i]
		*o = s.Offerings[i].Offering
		if inUse[o.Name] || slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool { return d.Available < 0 }) {
			o.Domains = slices.Clone(o.Domains)
			for j, d := range o.Domains {
				o.Domains[j].Available = max(d.Available-s.taken(Pool{Offering: o.Name, Domain: d.Name}), 0)
			}
		}
	}
	return s.left
}

// InUse returns the names of the offerings whose stock is not all free.
func (s *Stock) InUse() map[string]bool {
	names := map[string]bool{}
	for _, counts := range []map[Pool]int32{s.used, s.reserved, s.held} {
		for at := range counts {
			names[at.Offering] = true
			for _, own := range s.bySource[at] {
				names[own.Offering] = true
			}
		}
	}
	return names
}

// publishPause is the pause between two updates of the stock, for each cluster, as every feed contains it.
const publishPause = 500 * time.Microsecond

// Outdated reports whether the feeds of its clusters have to be published now, as the stock in them has changed. If coarse is set, they
// show it rounded. If it is too early, it moves PublishAt forward.
func (s *Stock) Outdated(now time.Time, clusters int, coarse bool) bool {
	current := state{version: s.Version, changes: s.changes, coarse: coarse}
	if current == s.compared {
		return false
	}
	shown := make([]int64, 0, len(s.published))
	show := func(n int64) {
		if coarse {
			n = plan.Coarse(n)
		}
		shown = append(shown, n)
	}
	for _, o := range s.Remaining() {
		var sum int64 // what a feed shows, unless the cluster's launches pause in a domain
		for _, d := range o.Domains {
			sum += int64(d.Available)
			show(int64(d.Available))
		}
		show(sum)
	}
	for _, at := range SortedPools(s.held) { // feeds show less than is reserved if the stock has shrunk
		if unused := s.Unused(at); unused < s.held[at] {
			shown = append(shown, int64(unused))
		}
	}
	if slices.Equal(shown, s.published) {
		s.compared = current
		return false
	}
	if now.Before(s.publishAfter) {
		s.PublishAt = timeutil.Earliest(s.PublishAt, s.publishAfter)
		return false
	}
	s.compared = current
	s.published = shown
	s.publishAfter = now.Add(time.Duration(clusters) * publishPause)
	return true
}

// SortedPools returns the keys of a map, sorted by offering and domain.
func SortedPools[V any](pools map[Pool]V) []Pool {
	return slices.SortedFunc(maps.Keys(pools), func(a, b Pool) int {
		return cmp.Or(cmp.Compare(a.Offering, b.Offering), cmp.Compare(a.Domain, b.Domain))
	})
}

func isPrice(cost float64) bool { return cost >= 0 && !math.IsInf(cost, 0) }
