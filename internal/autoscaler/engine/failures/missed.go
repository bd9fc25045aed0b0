package failures

import (
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
)

// missedPools says of each pool whether the launches for pending pods have had to leave it out: it had no stock, or did not exist yet. It may
// be the one that they need, so its first node is no repetition.
type missedPools map[inventory.Pool]bool

func (p *missedPools) update(offerings []capacity.Offering, closed map[string][]string) {
	first := *p == nil
	if first {
		*p = missedPools{}
	}
	for i := range offerings {
		o := &offerings[i]
		for _, d := range o.Domains {
			at := inventory.Pool{Offering: o.Name, Domain: d.Name}
			missed, known := (*p)[at]
			(*p)[at] = missed || (!known && !first) || d.Available == 0 || slices.Contains(closed[o.Name], d.Name)
		}
	}
}

func (p *missedPools) tried(at inventory.Pool) {
	if (*p)[at] {
		(*p)[at] = false
	}
}

func (p *missedPools) byOffering() map[string][]string {
	out := map[string][]string{}
	for _, at := range inventory.SortedPools(*p) {
		if (*p)[at] {
			out[at.Offering] = append(out[at.Offering], at.Domain)
		}
	}
	return out
}
