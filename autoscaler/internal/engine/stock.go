package engine

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/offering"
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
	// version counts the changes of the offerings.
	version int
	// hardware has the device types of the offerings; nil until a cluster needs it.
	hardware *hardware
	// ofOthers are the valid ones that another autoscaler launches. They are not among offerings.
	ofOthers []provider.Offering
	// othersVersion counts their changes. They change whenever that autoscaler launches.
	othersVersion int
	index         *offeringIndex
	// used counts the machines of this replica, and reserved those that clusters of other replicas use or claim.
	used, reserved map[pool]int32
	// usedElsewhere is reserved without the claims. held counts the reservations of dispatchers for this replica's clusters.
	usedElsewhere, held map[pool]int32
	// left caches the result of remaining.
	left []capacity.Offering

	// published is the stock in the clusters' last feeds, and publishAfter is when they may be updated again. publishAt is when that is
	// due; zero: the stock has not changed.
	published               []int64
	publishAfter, publishAt time.Time
}

// newStock returns a stock without offerings.
func newStock() stock {
	return stock{index: newOfferingIndex(nil), used: map[pool]int32{}, held: map[pool]int32{}}
}

// ignoredOffering is an offering that is invalid.
type ignoredOffering struct{ name, why string }

// sameList reports whether the provider's last list is the same memory as this one.
func (s *stock) sameList(offerings []provider.Offering) bool {
	return len(s.received) == len(offerings) && (len(offerings) == 0 || &s.received[0] == &offerings[0])
}

// equalList reports whether the provider's last list has the same content as this one.
func (s *stock) equalList(offerings []provider.Offering) bool {
	return equalOfferings(s.received, offerings)
}

// set replaces the offerings, and returns the invalid ones.
func (s *stock) set(offerings []provider.Offering) (ignored []ignoredOffering) {
	var own, ofOthers []int
	seen := make(map[string]bool, len(offerings))
	for i, o := range offerings {
		switch bad := slices.IndexFunc(o.Domains, func(d capacity.Domain) bool { return !isPrice(d.Cost) }); {
		case bad >= 0:
			ignored = append(ignored, ignoredOffering{o.Name, fmt.Sprintf("offering ignored: domains[%d].cost: %v is not a price", bad, o.Domains[bad].Cost)})
		case !isPrice(o.Cost):
			ignored = append(ignored, ignoredOffering{o.Name, fmt.Sprintf("offering ignored: cost: %v is not a price", o.Cost)})
		case len(o.Devices) > 0 && checkDevices(o.Devices) != nil:
			ignored = append(ignored, ignoredOffering{o.Name, "offering ignored: " + checkDevices(o.Devices).Error()})
		case seen[o.Name]:
			ignored = append(ignored, ignoredOffering{o.Name, "offering ignored: another one has the same name"})
		case o.LaunchedBy != "":
			ofOthers = append(ofOthers, i)
		default:
			own = append(own, i)
		}
		seen[o.Name] = true
	}
	last, lastOfOthers := s.offerings, s.ofOthers
	// Equal offerings are replaced, too. Otherwise they would keep the provider's last list in memory.
	s.received = offerings
	s.offerings = offeringsAt(offerings, own)
	s.ofOthers = offeringsAt(offerings, ofOthers)
	s.left = nil
	if !equalOfferings(last, s.offerings) {
		s.version++
		s.hardware = nil
	}
	if !equalOfferings(lastOfOthers, s.ofOthers) {
		s.othersVersion++
	}
	s.index = newOfferingIndex(s.offerings)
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

// offering returns an offering by its name; nil if there is none.
func (s *stock) offering(name string) *provider.Offering {
	if i, offered := s.index.positions[name]; offered {
		return &s.offerings[i]
	}
	return nil
}

// use takes n machines from a pool; a negative n returns them.
func (s *stock) use(at pool, n int32) {
	s.left = nil
	addTo(s.used, at, n)
}

// hold is use for a reservation.
func (s *stock) hold(at pool, n int32) {
	s.left = nil
	addTo(s.held, at, n)
}

// setElsewhere sets what the clusters of other replicas use, and what they use or claim.
func (s *stock) setElsewhere(used, reserved map[pool]int32) {
	s.usedElsewhere, s.reserved, s.left = used, reserved, nil
}

// addTo changes a count, and removes it at zero.
func addTo(counts map[pool]int32, at pool, n int32) {
	if counts[at] += n; counts[at] == 0 {
		delete(counts, at)
	}
}

// total returns the whole stock of a pool; 0 if it does not exist.
func (s *stock) total(at pool) int32 {
	if o := s.offering(at.offering); o != nil {
		return offering.DomainOf(&o.Offering, at.domain).Available
	}
	return 0
}

// taken returns how much of a pool is not free.
func (s *stock) taken(at pool) int32 { return s.used[at] + s.reserved[at] + s.held[at] }

// free returns the stock of a pool that any cluster may take.
func (s *stock) free(at pool) int32 { return max(s.total(at)-s.taken(at), 0) }

// unused returns the stock of a pool from which the reservations of this replica's clusters can be launched.
func (s *stock) unused(at pool) int32 { return max(s.total(at)-s.used[at]-s.usedElsewhere[at], 0) }

// remaining returns the offerings with the stock that no machine uses and no reservation holds. The result is not modified later.
func (s *stock) remaining() []capacity.Offering {
	if s.left != nil {
		return s.left
	}
	inUse := s.inUse()
	s.left = make([]capacity.Offering, len(s.offerings))
	for i := range s.offerings {
		o := &s.left[i]
		if *o = s.offerings[i].Offering; inUse[o.Name] || slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool { return d.Available < 0 }) {
			o.Domains = slices.Clone(o.Domains)
			for j, d := range o.Domains {
				o.Domains[j].Available = max(d.Available-s.taken(pool{o.Name, d.Name}), 0)
			}
		}
	}
	return s.left
}

// inUse returns the names of the offerings whose stock is not all free.
func (s *stock) inUse() map[string]bool {
	names := map[string]bool{}
	for _, counts := range []map[pool]int32{s.used, s.reserved, s.held} {
		for at := range counts {
			names[at.offering] = true
		}
	}
	return names
}

// publishPause is the pause between two updates of the stock, for each cluster, as every feed contains it.
const publishPause = 500 * time.Microsecond

// outdated reports whether the feeds of all clusters have to be published now, as the stock in them has changed. If coarse is set, they
// show it rounded.
func (s *stock) outdated(now time.Time, clusters int, coarse bool) bool {
	shown := make([]int64, 0, len(s.published))
	show := func(n int64) {
		if coarse {
			n = plan.Coarse(n)
		}
		shown = append(shown, n)
	}
	for _, o := range s.remaining() {
		var sum int64 // what a feed shows, unless the cluster's launches pause in a domain
		for _, d := range o.Domains {
			sum += int64(d.Available)
			show(int64(d.Available))
		}
		show(sum)
	}
	for _, at := range sortedPools(s.held) { // feeds show less than is reserved if the stock has shrunk
		if unused := s.unused(at); unused < s.held[at] {
			shown = append(shown, int64(unused))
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

func isPrice(cost float64) bool { return cost >= 0 && !math.IsInf(cost, 0) }
