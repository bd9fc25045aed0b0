package allocation

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// The planner adds amounts. This file derives amounts from the allocator's answers: limits that the units on one node share. A unit is said to
// use the least that it can, so a limit excludes no mix of pods that could run. It may allow one that cannot, if shares do not add up.

// footprint is the least that a request of one pod has got.
type footprint struct {
	unit string
	// among are the indexes of the devices that it can get.
	among   []int
	devices float64
	// shares is what it has got of the capacities of shared devices.
	shares map[resourcev1.QualifiedName]float64
}

// footprints returns those of the requests of a unit.
func (s state) footprints(unit string, claims []*resourcev1.ResourceClaim, a answer) (all []footprint) {
	for _, r := range requestsOf(claims) {
		f := footprint{unit: unit, devices: math.Inf(1)}
		chosen := map[string]bool{}
		for i, results := range a.pods {
			count := 0.0
			shares := map[resourcev1.QualifiedName]float64{}
			for _, g := range results[r.claim].Devices.Results {
				name, alternative, _ := strings.Cut(g.Request, "/")
				if name != r.name || ptr.Deref(g.AdminAccess, false) {
					continue
				}
				count++
				chosen[alternative] = true
				for capacity, amount := range g.ConsumedCapacity {
					shares[capacity] += amount.AsApproximateFloat64()
				}
			}
			f.devices = min(f.devices, count)
			if i == 0 {
				f.shares = shares
			}
			for capacity := range f.shares {
				f.shares[capacity] = min(f.shares[capacity], shares[capacity])
			}
		}
		for i := range r.alternatives {
			if chosen[r.alternatives[i].Name] {
				f.among = append(f.among, s.usable(&r.alternatives[i])...)
			}
		}
		slices.Sort(f.among)
		if len(f.among) > 0 {
			f.among = slices.Compact(f.among)
			all = append(all, f)
		}
	}
	return all
}

// usable returns the indexes of the devices that a request selects, and whose taints it tolerates.
func (s state) usable(r *resourcev1.DeviceSubRequest) []int {
	return slices.DeleteFunc(slices.Clone(s.match(r).devices), func(i int) bool { return anyRepels(s.devices[i].Taints, r.Tolerations) })
}

// limit is fleetpb.DeviceLimit before rounding.
type limit struct {
	capacity float64
	uses     map[string]float64
}

// limits returns the limits that at least two units share, and that do not follow from another one.
func (s state) limits(all []footprint) (out []*fleetpb.DeviceLimit) {
	var found []limit
	seen := map[string]bool{}
	for _, f := range all {
		if key := fmt.Sprint(f.among); !seen[key] && len(seen) < maxLimits {
			seen[key] = true
			found = append(found, s.limitsOfSet(f.among, all)...)
		}
	}
	found = append(found, s.limitsOfCounters(all)...)
	var kept []limit
	for _, l := range found {
		maps.DeleteFunc(l.uses, func(_ string, use float64) bool { return use <= 0 })
		if len(l.uses) > 1 && l.capacity > 0 && !slices.ContainsFunc(kept, l.followsFrom) {
			kept = append(slices.DeleteFunc(kept, func(other limit) bool { return other.followsFrom(l) }), l)
		}
	}
	for _, l := range kept[:min(len(kept), maxLimits)] {
		out = append(out, l.rounded())
	}
	return out
}

// maxLimits bounds the limits of one node.
const maxLimits = 32

// limitsOfSet returns the limits for the requests that select only devices of a set: the number of its devices that cannot be shared, and
// each capacity of the others.
func (s state) limitsOfSet(set []int, all []footprint) []limit {
	whole := limit{uses: map[string]float64{}}
	capacities := map[resourcev1.QualifiedName]float64{}
	for _, i := range set {
		if !s.devices[i].shared() {
			whole.capacity++
			continue
		}
		for name, c := range s.devices[i].Capacity {
			capacities[name] += approximate(c.Value)
		}
	}
	within := slices.DeleteFunc(slices.Clone(all), func(f footprint) bool {
		return slices.ContainsFunc(f.among, func(i int) bool {
			_, found := slices.BinarySearch(set, i)
			return !found
		})
	})
	for _, f := range within {
		whole.uses[f.unit] += s.least(f, func(device) float64 { return 1 })
	}
	limits := []limit{whole}
	for _, name := range slices.Sorted(maps.Keys(capacities)) {
		l := limit{capacity: capacities[name], uses: map[string]float64{}}
		for _, f := range within {
			l.uses[f.unit] += f.shares[name]
		}
		limits = append(limits, l)
	}
	return limits
}

// least returns the least that a request takes of a quantity that each device consumes as a whole. A shared device may have consumed it before.
func (s state) least(f footprint, consumes func(device) float64) float64 {
	least := math.Inf(1)
	for _, i := range f.among {
		if s.devices[i].shared() {
			return 0
		}
		least = min(least, consumes(s.devices[i]))
	}
	return least * f.devices
}

// counter is the sum of a driver's shared counters with one name, such as the memory of all GPUs.
type counter struct{ driver, name string }

// limitsOfCounters returns a limit for each counter. A last one is for the sum of their parts: a driver may have a counter for each place on
// a GPU, of which a partition needs no particular one.
func (s state) limitsOfCounters(all []footprint) (limits []limit) {
	totals := map[counter]float64{}
	var order []counter
	for _, slice := range s.slices {
		for _, set := range slice.Spec.SharedCounters {
			for _, name := range slices.Sorted(maps.Keys(set.Counters)) {
				c := counter{driver: slice.Spec.Driver, name: name}
				if _, seen := totals[c]; !seen {
					order = append(order, c)
				}
				totals[c] += approximate(set.Counters[name].Value)
			}
		}
	}
	limitOf := func(capacity float64, weight func(counter) float64) limit {
		l := limit{capacity: capacity, uses: map[string]float64{}}
		for _, f := range all {
			l.uses[f.unit] += s.least(f, func(d device) (sum float64) {
				for _, use := range d.ConsumesCounters {
					for _, name := range slices.Sorted(maps.Keys(use.Counters)) {
						sum += weight(counter{driver: d.driver, name: name}) * leastConsumed(use, name)
					}
				}
				return sum
			})
		}
		return l
	}
	for _, own := range order {
		limits = append(limits, limitOf(totals[own], func(c counter) float64 {
			if c == own {
				return 1
			}
			return 0
		}))
	}
	return append(limits, limitOf(float64(len(order)), func(c counter) float64 { return 1 / max(totals[c], math.SmallestNonzeroFloat32) }))
}

func approximate(q resource.Quantity) float64 { return q.AsApproximateFloat64() }

// roundingError is the relative error of the sums in this file.
const roundingError = 1e-9

// followsFrom reports whether all pods that keep the other limit keep this one.
func (l limit) followsFrom(other limit) bool {
	for unit, use := range l.uses {
		if use/l.capacity > other.uses[unit]/other.capacity*(1+roundingError) {
			return false
		}
	}
	return true
}

// rounded converts to whole numbers, in favour of the pods. The scale is the same on most nodes, so that the planner can use one resource
// for their limits.
func (l limit) rounded() *fleetpb.DeviceLimit {
	const largest = 1 << 40
	scale := float64(1 << 20)
	for l.capacity*scale > largest && scale > 0 {
		scale /= 1 << 30
	}
	out := &fleetpb.DeviceLimit{Capacity: int64(min(math.Round(l.capacity*scale), largest)), Uses: map[string]int64{}}
	for unit, use := range l.uses {
		if n := int64(min(use*scale, largest)); n > 0 {
			out.Uses[unit] = n
		}
	}
	return out
}
