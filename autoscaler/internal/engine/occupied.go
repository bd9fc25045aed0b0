package engine

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/capacity/plan"
)

func machinesIn(rows []plan.Occupied, at inventory.Pool) (n int32) {
	for _, o := range rows {
		if (inventory.Pool{Offering: o.Offering, Domain: o.Domain}) == at {
			n += o.Machines
		}
	}
	return n
}

// renamePools returns the rows with other names for their pools.
func renamePools(rows []plan.Occupied, name func(inventory.Pool) inventory.Pool) (out []plan.Occupied) {
	for _, o := range rows {
		at := name(inventory.Pool{Offering: o.Offering, Domain: o.Domain})
		o.Offering = at.Offering
		o.Domain = at.Domain
		out = append(out, o)
	}
	return out
}

// occupiedRows returns sorted rows with their number of machines. It leaves out rows without any.
func occupiedRows(machines map[plan.Occupied]int32) (out []plan.Occupied) {
	for o, n := range machines {
		o.Machines = n
		if n > 0 {
			out = append(out, o)
		}
	}
	slices.SortFunc(out, compareOccupied)
	return out
}

func compareOccupied(a, b plan.Occupied) int {
	return cmp.Or(cmp.Compare(a.Offering, b.Offering), cmp.Compare(a.Domain, b.Domain), cmp.Compare(a.Priority, b.Priority))
}
