package packers

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file solve the linear program of a packing. Those in repack.go round its solution to whole nodes.

// fractions returns the linear program for the pods on one node if pods could be divided.
func (pk *Packing) fractions(room model.Vector) *mathutil.LinearProgram {
	var limits []int
	for r := range room {
		if r != model.UnofferedIndex && room[r] < model.Unlimited/2 {
			limits = append(limits, r)
		}
	}
	l := mathutil.NewLinearProgram(len(limits), len(pk.groups))
	for i, r := range limits {
		l.Table[i][len(pk.groups)] = 1
		for j, pods := range pk.groups {
			l.Table[i][j] = float64(pods.need.Request[r]) / float64(max(room[r], 1))
		}
	}
	return l
}

// start creates a basis of patterns with one kind of pod each.
func (pk *Packing) start() bool {
	n := len(pk.groups)
	pk.prices = make([]float64, n)
	pk.count = make([]float64, n)
	pk.rows = make([][]float64, n)
	pk.basis = make([]pattern, n)
	for i, group := range pk.groups {
		var best *nodeKind
		perNode := int32(0)
		for _, kind := range pk.kinds {
			if kind.accepts[i] {
				m := min(model.FitCount(kind.room, group.need), group.pods)
				if c := kind.cost / float64(m); best == nil || c < pk.prices[i] {
					best = kind
					perNode = m
					pk.prices[i] = c
				}
			}
		}
		if best == nil {
			return false
		}
		pk.basis[i] = pattern{nodeKind: best, shares: []groupShare{{group: i, pods: perNode}}}
		pk.count[i] = float64(group.pods) / float64(perNode)
		pk.rows[i] = make([]float64, n)
		pk.rows[i][i] = 1 / float64(perNode)
	}
	return true
}

// sortKinds sorts the kinds by how much their nodes hold for their cost, as the search ends sooner if the best come first.
func (pk *Packing) sortKinds() {
	bounds := make(map[*nodeKind]float64, len(pk.kinds))
	for _, kind := range pk.kinds {
		bounds[kind] = pk.bound(kind)
	}
	slices.SortStableFunc(pk.kinds, func(a, b *nodeKind) int { return cmp.Compare(bounds[b], bounds[a]) })
}

// bound returns an upper bound for the sum of the prices of the pods on a node of the kind, divided by the node's cost.
func (pk *Packing) bound(kind *nodeKind) float64 {
	for i, price := range pk.prices {
		pk.values[i] = price / kind.cost
		if !kind.accepts[i] || pk.groups[i].left == 0 {
			pk.values[i] = 0
		}
	}
	return kind.fractions.Maximize(pk.values)
}

// fill chooses pods without a node for a node of the kind, so that the sum of their prices is high. It returns the pattern
// and the sum, or nothing if the sum is not higher than least.
func (pk *Packing) fill(kind *nodeKind, least float64) (pattern, float64) {
	if pk.bound(kind) <= least/kind.cost {
		return pattern{}, 0
	}
	copy(pk.free, kind.room)
	clear(pk.taken)
	value := 0.0
	put := func(i int, n int32) {
		model.Take(pk.free, pk.groups[i].need, n)
		pk.taken[i] += n
		value += float64(n) * pk.prices[i]
	}
	for row, i := range kind.fractions.AtRow {
		if i < len(pk.groups) && pk.values[i] > 0 {
			n := int32(kind.fractions.Table[row][len(pk.groups)] + mathutil.Tiny)
			put(i, min(n, pk.groups[i].left, model.FitCount(pk.free, pk.groups[i].need)))
		}
	}
	pk.open = pk.open[:0]
	for i, v := range pk.values {
		if v > 0 {
			pk.open = append(pk.open, i)
		}
	}
	for {
		best := -1
		most := 0.0
		n := int32(0)
		open := pk.open[:0]
		for _, i := range pk.open {
			fits := model.FitCount(pk.free, pk.groups[i].need)
			more := min(fits, pk.groups[i].left-pk.taken[i])
			if more == 0 {
				continue
			}
			open = append(open, i)
			if v := float64(more) * pk.prices[i]; v > most {
				// Use only a part of the room, as a mix of pods may fit better. Gangs stay together.
				best = i
				most = v
				n = more
				if !pk.groups[i].need.Unit.IsGang() {
					n = min((fits+3)/4, more)
				}
			}
		}
		pk.open = open
		if best < 0 {
			break
		}
		put(best, n)
	}
	if value <= least {
		return pattern{}, 0
	}
	next := pattern{nodeKind: kind}
	for i, n := range pk.taken {
		if n > 0 {
			next.shares = append(next.shares, groupShare{group: i, pods: n})
		}
	}
	return next, value
}

// minGain is the least ratio of a new pattern's value to its cost. Searching for smaller gains takes too long.
const minGain = 1.02

// patternsPerGroup ends a search that makes little progress, as when large nodes hold a few pods of many groups.
const patternsPerGroup = 60

// improve adds patterns whose value is above their cost, until it finds no more.
func (pk *Packing) improve() {
	left := patternsPerGroup * len(pk.groups)
	for at, failed := 0, 0; left > 0 && failed < len(pk.kinds) && pk.p.Spend(8*len(pk.groups)); {
		kind := pk.kinds[at]
		if next, value := pk.fill(kind, minGain*kind.cost); value > 0 {
			failed = 0
			left--
			pk.enter(next, kind.cost-value)
			continue
		}
		failed++
		at = (at + 1) % len(pk.kinds)
	}
}

// enter adds a pattern to the basis and removes another one.
func (pk *Packing) enter(next pattern, saving float64) {
	n := len(pk.groups)
	column := make([]float64, n)
	leaves := -1
	for i, row := range pk.rows {
		for _, share := range next.shares {
			column[i] += row[share.group] * float64(share.pods)
		}
		if column[i] > mathutil.Tiny && (leaves < 0 || pk.count[i]*column[leaves] < pk.count[leaves]*column[i]) {
			leaves = i
		}
	}
	if leaves < 0 {
		return
	}
	pivotRow := pk.rows[leaves]
	for j := range pivotRow {
		pivotRow[j] /= column[leaves]
	}
	pk.count[leaves] /= column[leaves]
	for i, row := range pk.rows {
		if f := column[i]; i != leaves && f != 0 {
			for j, v := range pivotRow {
				row[j] -= f * v
			}
			pk.count[i] = max(0, pk.count[i]-f*pk.count[leaves])
		}
	}
	for j := range pk.prices {
		pk.prices[j] += saving * pivotRow[j]
	}
	pk.basis[leaves] = next
}
