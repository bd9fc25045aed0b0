package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// usableOfferings returns the offerings that the cluster may use. It leaves out the barred ones, and adds the cluster's reserved machines to the stock.
func (c *Cluster) usableOfferings(offerings []capacity.Offering) []capacity.Offering {
	if len(c.Barred)+len(c.Reserved) == 0 {
		return offerings
	}
	out := make([]capacity.Offering, 0, len(offerings))
	for _, o := range offerings {
		if slices.Contains(c.Barred, o.Name) {
			continue
		}
		if reserved := c.Reserved[o.Name]; len(reserved) > 0 {
			o.Domains = slices.Clone(o.Domains)
			for i, d := range o.Domains {
				o.Domains[i].Available = mathutil.Saturate(int64(max(d.Available, 0)) + int64(reserved[d.Name]))
			}
		}
		out = append(out, o)
	}
	return out
}

// stockOf returns the pool from whose stock a pool is launched.
func (c *Cluster) stockOf(at model.PoolName) model.PoolName {
	at.OfferingName = cmp.Or(c.SameStock[at.OfferingName], at.OfferingName)
	return at
}

// unreserved returns the launches that need the shared stock, as the cluster's reserved machines do not cover them.
func (c *Cluster) unreserved(launches []Launch) []Launch {
	if len(c.Reserved) == 0 {
		return launches
	}
	seen := map[model.PoolName]int32{}
	return slices.DeleteFunc(slices.Clone(launches), func(l Launch) bool {
		at := c.stockOf(l.at())
		seen[at]++
		return seen[at] <= c.Reserved[at.OfferingName][at.Domain]
	})
}
