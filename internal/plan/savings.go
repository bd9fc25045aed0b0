package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// savings are the ways to lower the price of running pods, in the order in which a search tries them. Pods move only once, so a merge comes first if it
// gains more than single moves. A merge is made alone: it cannot be divided, and the scheduler would mix its pods with the others.
var savings = []func(*walk) (made bool){
	(*walk).mergeIfBest,
	(*walk).vacateSingly,
	(*walk).mergeAny,
}

// mergeFirstFactor is how many times more a merge has to gain than vacating, as old and new nodes are paid for while it lasts.
const mergeFirstFactor = 1.25

// maxSpareNodes is how many more nodes than its pods need may replace a machine, if the scheduler may fail to pack them tightly.
const maxSpareNodes = 3

// walk is one pass through the savings.
type walk struct {
	consolidation
	allowance
	// rehearsed: each move is rehearsed together with those before it.
	rehearsed bool
	merges    []merger
	gains     singleGains
}

// singleGains has what vacating any number of machines gains, for walks that start from the same placement.
type singleGains map[vacating]float64

// vacating is what else that gain depends on.
type vacating struct {
	rehearsed bool
	effort    int
}

// run makes the first of the savings that pays.
func (w walk) run() {
	w.merges = w.mergers(w.most)
	for _, saving := range savings {
		if saving(&w) {
			return
		}
	}
}

// mergeIfBest makes a merge that gains clearly more than vacating any number of machines.
func (w *walk) mergeIfBest() bool {
	if len(w.merges) == 0 {
		return false
	}
	gain := w.singleGain()
	better := slices.DeleteFunc(slices.Clone(w.merges), func(m merger) bool { return m.gain <= mergeFirstFactor*gain })
	return merge(better, w.rehearsed)
}

func (w *walk) singleGain() float64 {
	key := vacating{rehearsed: w.rehearsed, effort: w.Effort}
	if gain, known := w.gains[key]; known {
		return gain
	}
	whole := walk{consolidation: w.consolidation, allowance: anyNumber, rehearsed: w.rehearsed}
	gain := w.priceWithTolls()
	w.Suppose(func() {
		w.WithOwnEffort(w.Effort, func() { whole.vacateSingly() })
		gain -= w.priceWithTolls()
	})
	w.gains[key] = gain
	return gain
}

func (w *walk) mergeAny() bool { return merge(w.merges, w.rehearsed) }

// vacateSingly vacates one machine after the other. If all may go, the least used ones first get the free room. If the moves exclude
// each other, the largest saving comes first.
func (w *walk) vacateSingly() bool {
	before := w.price()
	if w.rehearsed || w.scarce {
		w.vacateEach(w.largestFirst, w.toNewNodes())
	} else {
		w.vacateEach(usedWithToll, func(m *mover, h *model.Host) bool { return m.vacate(h, false) })
		w.vacateEach(usedWithToll, w.toNewNodes())
	}
	return w.price() != before
}

func usedWithToll(h *model.Host) float64 { return (h.Worth() + h.Toll) / h.Cost }

// largestFirst estimates a saving that is not known by what the machine wastes.
func (w *walk) largestFirst(h *model.Host) float64 { return -cmp.Or(w.savings[h], h.Cost-h.Worth()) }

// move vacates a machine if that pays.
type move func(*mover, *model.Host) bool

// toNewNodes returns the move that tries free room and new nodes, then one cheaper node, and after a failed rehearsal spare nodes.
func (w *walk) toNewNodes() move {
	if !w.rehearsed {
		return func(m *mover, h *model.Host) bool { return m.vacate(h, true) || m.exchange(h) }
	}
	rehearsal := newRehearsal(w.Placement)
	succeeds := func(model.Outcome) bool { return rehearsal.succeeds() }
	return func(m *mover, h *model.Host) bool {
		moved := m.vacate(h, true, succeeds) || m.exchange(h, succeeds)
		for spare := 1; !moved && spare <= maxSpareNodes; spare++ {
			moved = m.vacateWithSpareNodes(h, spare, succeeds)
		}
		return moved
	}
}

// vacateEach tries a move for the machines in the order of a figure, as far as the allowance lasts.
func (w *walk) vacateEach(figure func(*model.Host) float64, try move) {
	m := newMover(w.placer)
	left := w.movesLeft(w.most)
	for _, h := range w.sources(figure) {
		if w.most == 0 || !left.allows(h.Host) || !try(m, h.Host) {
			continue
		}
		left.count(h.Host)
		if w.most != anyNumber.most {
			w.most--
		}
	}
}
