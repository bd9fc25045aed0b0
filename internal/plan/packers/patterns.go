package packers

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file solve the linear program of a packing. Those in repack.go round its solution to whole nodes.

// fractions returns the linear program for the pods on one node if pods could be divided.
func (k *Packing) fractions(room model.Vector) *mathutil.LinearProgram {
	var limits []int
	for r := range room {
		if r != model.UnofferedIndex && room[r] < model.Unlimited/2 {
			limits = append(limits, r)
		}
	}
	l := mathutil.NewLinearProgram(len(limits), len(k.pods))
	for i, r := range limits {
		l.Table[i][len(k.pods)] = 1
		for j, pods := range k.pods {
			l.Table[i][j] = float64(pods.demand.Request[r]) / float64(max(room[r], 1))
		}
	}
	return l
}

// start creates a basis of patterns with one kind of pod each.
func (k *Packing) start() bool {
	n := len(k.pods)
	k.prices = make([]float64, n)
	k.count = make([]float64, n)
	k.rows = make([][]float64, n)
	k.basis = make([]pattern, n)
	for i, l := range k.pods {
		var best *kind
		per := int32(0)
		for _, t := range k.kinds {
			if t.accepts[i] {
				m := min(model.FitCount(t.room, l.demand), l.pods)
				if c := t.cost / float64(m); best == nil || c < k.prices[i] {
					best = t
					per = m
					k.prices[i] = c
				}
			}
		}
		if best == nil {
			return false
		}
		k.basis[i] = pattern{kind: best, parts: []part{{of: i, pods: per}}}
		k.count[i] = float64(l.pods) / float64(per)
		k.rows[i] = make([]float64, n)
		k.rows[i][i] = 1 / float64(per)
	}
	return true
}

// sortKinds sorts the kinds by how much their nodes hold for their cost, as the search ends sooner if the best come first.
func (k *Packing) sortKinds() {
	bounds := make(map[*kind]float64, len(k.kinds))
	for _, t := range k.kinds {
		bounds[t] = k.bound(t)
	}
	slices.SortStableFunc(k.kinds, func(a, b *kind) int { return cmp.Compare(bounds[b], bounds[a]) })
}

// bound returns the highest worth of the pods on a node of the kind, divided by the node's cost.
func (k *Packing) bound(t *kind) float64 {
	for i, price := range k.prices {
		k.values[i] = price / t.cost
		if !t.accepts[i] || k.pods[i].left == 0 {
			k.values[i] = 0
		}
	}
	return t.fractions.Maximize(k.values)
}

// fill chooses pods without a node for a node of the kind, so that the sum of their prices is high. It returns the pattern
// and the sum, or nothing if the sum is not higher than least.
func (k *Packing) fill(t *kind, least float64) (pattern, float64) {
	if k.bound(t) <= least/t.cost {
		return pattern{}, 0
	}
	copy(k.free, t.room)
	clear(k.taken)
	worth := 0.0
	put := func(i int, n int32) {
		model.Take(k.free, k.pods[i].demand, n)
		k.taken[i] += n
		worth += float64(n) * k.prices[i]
	}
	for row, i := range t.fractions.AtRow {
		if i < len(k.pods) && k.values[i] > 0 {
			n := int32(t.fractions.Table[row][len(k.pods)] + mathutil.Tiny)
			put(i, min(n, k.pods[i].left, model.FitCount(k.free, k.pods[i].demand)))
		}
	}
	k.open = k.open[:0]
	for i, v := range k.values {
		if v > 0 {
			k.open = append(k.open, i)
		}
	}
	for {
		best := -1
		most := 0.0
		n := int32(0)
		open := k.open[:0]
		for _, i := range k.open {
			fits := model.FitCount(k.free, k.pods[i].demand)
			more := min(fits, k.pods[i].left-k.taken[i])
			if more == 0 {
				continue
			}
			open = append(open, i)
			if v := float64(more) * k.prices[i]; v > most {
				// Use only a part of the room, as a mix of pods may fit better. Gangs stay together.
				best = i
				most = v
				n = more
				if !k.pods[i].demand.Unit.Gang() {
					n = min((fits+3)/4, more)
				}
			}
		}
		k.open = open
		if best < 0 {
			break
		}
		put(best, n)
	}
	if worth <= least {
		return pattern{}, 0
	}
	next := pattern{kind: t}
	for i, n := range k.taken {
		if n > 0 {
			next.parts = append(next.parts, part{of: i, pods: n})
		}
	}
	return next, worth
}

// minGain is how many times its cost a new pattern has to be worth. Searching for smaller gains takes too long.
const minGain = 1.02

// patternsPerPortion ends a search that makes little progress, as when large nodes hold a few pods of many portions.
const patternsPerPortion = 60

// improve adds patterns that are worth more than they cost, until it finds no more.
func (k *Packing) improve() {
	left := patternsPerPortion * len(k.pods)
	for at, failed := 0, 0; left > 0 && failed < len(k.kinds) && k.p.Spend(8*len(k.pods)); {
		t := k.kinds[at]
		if next, worth := k.fill(t, minGain*t.cost); worth > 0 {
			failed = 0
			left--
			k.enter(next, t.cost-worth)
			continue
		}
		failed++
		at = (at + 1) % len(k.kinds)
	}
}

// enter adds a pattern to the basis and removes another one.
func (k *Packing) enter(next pattern, saving float64) {
	n := len(k.pods)
	column := make([]float64, n)
	leaves := -1
	for i, row := range k.rows {
		for _, l := range next.parts {
			column[i] += row[l.of] * float64(l.pods)
		}
		if column[i] > mathutil.Tiny && (leaves < 0 || k.count[i]*column[leaves] < k.count[leaves]*column[i]) {
			leaves = i
		}
	}
	if leaves < 0 {
		return
	}
	pivotRow := k.rows[leaves]
	for j := range pivotRow {
		pivotRow[j] /= column[leaves]
	}
	k.count[leaves] /= column[leaves]
	for i, row := range k.rows {
		if f := column[i]; i != leaves && f != 0 {
			for j, v := range pivotRow {
				row[j] -= f * v
			}
			k.count[i] = max(0, k.count[i]-f*k.count[leaves])
		}
	}
	for j := range k.prices {
		k.prices[j] += saving * pivotRow[j]
	}
	k.basis[leaves] = next
}
