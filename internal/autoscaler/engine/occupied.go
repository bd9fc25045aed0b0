package engine

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/plan"
)

// A plan.Occupied counts machines that have the same pool and the same priority. The functions in this file call it a row.

func poolOfRow(row plan.Occupied) inventory.Pool {
	return inventory.Pool{Offering: row.Offering, Domain: row.Domain}
}

func poolOfShortfall(shortfall plan.Shortfall) inventory.Pool {
	return inventory.Pool{Offering: shortfall.Offering, Domain: shortfall.Domain}
}

// occupiedKey returns the key for a map that counts machines by pool and priority. The key is a row whose field Machines is 0.
func occupiedKey(pool inventory.Pool, priority int32) plan.Occupied {
	return plan.Occupied{Offering: pool.Offering, Domain: pool.Domain, Priority: priority}
}

// machinesIn adds up the machines of all rows that belong to the pool.
func machinesIn(rows []plan.Occupied, pool inventory.Pool) (total int32) {
	for _, row := range rows {
		if poolOfRow(row) == pool {
			total += row.Machines
		}
	}
	return total
}

// renamePools returns a copy of the rows, with the function rename applied to each row's pool.
func renamePools(rows []plan.Occupied, rename func(inventory.Pool) inventory.Pool) (renamed []plan.Occupied) {
	for _, row := range rows {
		pool := rename(poolOfRow(row))
		row.Offering = pool.Offering
		row.Domain = pool.Domain
		renamed = append(renamed, row)
	}
	return renamed
}

// occupiedRows converts machine counts, keyed by occupiedKey, into a sorted list of rows. It omits rows without machines.
func occupiedRows(counts map[plan.Occupied]int32) (rows []plan.Occupied) {
	for row, count := range counts {
		row.Machines = count
		if count > 0 {
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, compareOccupied)
	return rows
}

func compareOccupied(a, b plan.Occupied) int {
	return cmp.Or(cmp.Compare(a.Offering, b.Offering), cmp.Compare(a.Domain, b.Domain), cmp.Compare(a.Priority, b.Priority))
}
