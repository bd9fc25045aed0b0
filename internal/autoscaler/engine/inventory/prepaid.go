package inventory

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/pricing"
)

// How long before Offering.EndsAt its machines are removed.
const (
	// replaceAhead leaves 20 minutes to start new nodes, and to move pods within the budgets.
	replaceAhead = 30 * time.Minute
	// DrainAhead is for the pods that are left. Karpenter drains a Capacity Block as early.
	DrainAhead = 10 * time.Minute
)

// Ending reports whether the machines of an offering end so soon that none is launched, and all are replaced. o may be nil.
func Ending(now time.Time, o *provider.Offering) bool {
	return o != nil && !o.EndsAt.IsZero() && !now.Before(o.EndsAt.Add(-replaceAhead))
}

// rankEnds returns, for each prepaid offering with an end, how many different ends of prepaid offerings are later. To have no end counts as one.
func rankEnds(offerings []provider.Offering) (ranks map[string]int) {
	var ends []time.Time
	endless := 0
	for i := range offerings {
		switch o := &offerings[i]; {
		case o.Prepaid && o.EndsAt.IsZero():
			endless = 1
		case o.Prepaid:
			ends = append(ends, o.EndsAt)
		}
	}
	slices.SortFunc(ends, func(a, b time.Time) int { return b.Compare(a) })
	ends = slices.CompactFunc(ends, time.Time.Equal)
	for i := range offerings {
		if o := &offerings[i]; o.Prepaid && !o.EndsAt.IsZero() {
			maputil.Put(&ranks, o.Name, endless+slices.IndexFunc(ends, o.EndsAt.Equal))
		}
	}
	return ranks
}

// asPlanned gives prepaid offerings their tokens, and takes the stock of those that are Ending. The result holds until the returned time, if
// that is not zero. It copies the list only if it changes.
func asPlanned(now time.Time, offerings []provider.Offering) (out []provider.Offering, until time.Time) {
	out = offerings
	for i, o := range offerings {
		var changed bool
		if o.Prepaid {
			o.Offering, changed = pricing.WithToken(o.Offering)
		}
		if Ending(now, &o) {
			changed = true
			o.Domains = slices.Clone(o.Domains)
			for j := range o.Domains {
				o.Domains[j].Available = 0
			}
		} else if !o.EndsAt.IsZero() {
			until = timeutil.Earliest(until, o.EndsAt.Add(-replaceAhead))
		}
		if !changed {
			continue
		}
		if &out[0] == &offerings[0] {
			out = slices.Clone(offerings)
		}
		out[i] = o
	}
	return out, until
}
