package shares

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// apportion divides totals among owners in the proportions of their written quotas. Before that, each gets the CPUs and the memory that go
// with its devices, and the memory that goes with its CPUs. An administrator who limits only GPUs writes any large number for the rest.
func (d *division) apportion(totals Amounts, owners []*QuotaOwner) map[*QuotaOwner]Amounts {
	parts := map[*QuotaOwner]Amounts{}
	for _, owner := range owners {
		parts[owner] = Amounts{}
	}
	for _, cell := range slices.SortedFunc(maps.Keys(d.Supply), func(a, b Cell) int { return cmp.Compare(a.rank(), b.rank()) }) {
		if cell.Beside != "" {
			continue
		}
		having := slices.DeleteFunc(slices.Clone(owners), func(owner *QuotaOwner) bool { _, has := owner.written[cell]; return !has })
		written := make([]int64, len(having))
		needed := make([]int64, len(having))
		alone := make([]int64, len(having))
		for i, owner := range having {
			written[i] = owner.written[cell]
			needed[i] = min(written[i], d.goesWith(parts[owner], cell))
		}
		proportional := split(totals[cell], written)
		for i := range having {
			if needed[i] == 0 { // a team without devices must not lose all of its CPUs to the others
				alone[i] = min(proportional[i], totals[cell]/int64(len(having)))
			}
		}
		for i, part := range fill(totals[cell], alone, needed, proportional) {
			parts[having[i]][cell] = part
		}
	}
	return parts
}

// fill divides a total, so that the parts reach one list of targets after the other.
func fill(total int64, targets ...[]int64) []int64 {
	parts := make([]int64, len(targets[0]))
	for _, target := range targets {
		missing := make([]int64, len(parts))
		for i := range parts {
			missing[i] = max(target[i]-parts[i], 0)
		}
		for i, more := range split(total, missing) {
			parts[i] += more
			total -= more
		}
	}
	return parts
}

// goesWith returns how much of a cell is on the machines for which an owner has quota in cells of a lower rank.
func (d *division) goesWith(quota Amounts, cell Cell) int64 {
	byRank := make([]int64, cell.rank()+1)
	// The same machines may have several devices.
	type machines struct {
		flavor string
		rank   int
	}
	counted := map[machines]int64{}
	for lead, amount := range quota {
		if beside, is := cell.besideOf(lead, d.Flavors); is && amount > 0 {
			key := machines{flavor: lead.Flavor, rank: lead.rank()}
			more := max(scale(d.Supply[beside], amount, d.Supply[lead])-counted[key], 0)
			counted[key] += more
			byRank[lead.rank()] += more
		}
	}
	return cmp.Or(byRank...)
}

// besideOf returns the part of the cell that is on the machines of a cell with a lower rank, if the cell's flavor includes these.
func (c Cell) besideOf(lead Cell, flavors map[string]*kueue.ResourceFlavor) (beside Cell, is bool) {
	own := flavors[c.Flavor]
	other := flavors[lead.Flavor]
	is = lead.rank() < c.rank() && own != nil && other != nil && labels.ValidatedSetSelector(own.Spec.NodeLabels).Matches(labels.Set(other.Spec.NodeLabels))
	return Cell{Flavor: lead.Flavor, Resource: c.Resource, Beside: lead.Resource}, is
}

// Cells returns those whose supply Divide needs.
func (in *Input) Cells() []Cell {
	cells := sets.New[Cell]()
	for _, owner := range in.Owners {
		if owner.Follows {
			eachQuota(owner.Object, func(cell Cell, _ *kueue.ResourceQuota) { cells.Insert(cell) })
		}
	}
	quotas := cells.UnsortedList()
	for _, cell := range quotas {
		for _, lead := range quotas {
			if beside, is := cell.besideOf(lead, in.Flavors); is {
				cells.Insert(beside)
			}
		}
	}
	return cells.UnsortedList()
}
