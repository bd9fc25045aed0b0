package engine

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/capacity/plan"
)

func poolOfRow(row plan.Occupied) inventory.Pool {
	return inventory.Pool{Offering: row.Offering, Domain: row.Domain}
}

func poolOfWant(w plan.Want) inventory.Pool {
	return inventory.Pool{Offering: w.Offering, Domain: w.Domain}
}

// occupiedKey returns a row without a number of machines. Such rows are the keys of maps that count machines by pool and priority.
func occupiedKey(pool inventory.Pool, priority int32) plan.Occupied {
	return plan.Occupied{Offering: pool.Offering, Domain: pool.Domain, Priority: priority}
}

// machinesIn returns the total number of machines that the rows have in a pool.
func machinesIn(rows []plan.Occupied, pool inventory.Pool) (total int32) {
	for _, row := range rows {
		if poolOfRow(row) == pool {
			total += row.Machines
		}
	}
	return total
}

// renamePools returns a copy of the rows in which each pool is replaced by the result of rename.
func renamePools(rows []plan.Occupied, rename func(inventory.Pool) inventory.Pool) (renamed []plan.Occupied) {
	for _, row := range rows {
		pool := rename(poolOfRow(row))
		row.Offering = pool.Offering
		row.Domain = pool.Domain
		renamed = append(renamed, row)
	}
	return renamed
}

// occupiedRows converts a map that counts machines to sorted rows. It leaves out rows without machines.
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
