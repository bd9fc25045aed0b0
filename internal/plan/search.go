package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// command is the result of a search for consolidations.
type command struct {
	// moves has the machines that it vacates, in the order of Placement.Nodes.
	moves []move
	// launches has the nodes that it adds.
	launches []*model.Node
	// saves is true if the cluster costs less afterwards.
	saves bool
	// exhaustive is true if neither a limit nor the validation has made the search leave out a machine.
	exhaustive bool
	// changes is what Placement.Replay needs to carry out the command.
	changes model.Recording
}

// savingsWithin returns the savings of each of the command's moves that vacates a machine of the batch. A merge may vacate other machines, too.
func (c command) savingsWithin(batch model.Batch) map[*model.Node]float64 {
	inBatch := batch.Members()
	savings := map[*model.Node]float64{}
	for _, m := range c.moves {
		if inBatch[m.from] {
			savings[m.from] = m.savings
		}
	}
	return savings
}

// search simulates moving pods off machines, and returns the moves. Each move saves enough by itself. The plan stays as it is.
func (c *consolidation) search(limits moveLimits, gains gainCache) (found command) {
	priceBefore := c.price()
	nodesBefore := len(c.Nodes)
	found.changes = c.Simulate(func() {
		found.moves, found.exhaustive = c.makeValidMoves(limits, gains, priceBefore)
		found.saves = c.costsLessThan(priceBefore)
		// The list may have become shorter, because a merge drops the new nodes without pods.
		found.launches = slices.Clone(c.Nodes[min(nodesBefore, len(c.Nodes)):])
	})
	slices.SortFunc(found.moves, func(a, b move) int { return model.InPlanOrder(a.from, b.from) })
	return found
}

// makeValidMoves first makes all moves, and validates them together. If the scheduler may fail to place the pods, it starts again and validates each
// move. That may leave out machines, so exhaustive is false then.
func (c *consolidation) makeValidMoves(limits moveLimits, gains gainCache, priceBefore float64) (moves []move, exhaustive bool) {
	pass := &searchPass{consolidation: c, moveLimits: limits, gains: gains}
	pack := func() bool {
		pass.run()
		return true
	}
	isValid := c.passesValidation(0)
	guard := func(o model.Outcome) bool { return !c.costsLessThan(priceBefore) || isValid(o) }
	if c.TryProposal(model.Proposal{Pack: pack, Guards: []model.Guard{guard}}) {
		return pass.moves, true
	}
	careful := &searchPass{consolidation: c, moveLimits: limits, gains: gains, validateEach: true}
	careful.run()
	return careful.moves, false
}

func (c *consolidation) costsLessThan(price float64) bool {
	return mathutil.CompareCosts(c.price(), price) < 0
}

// mergeFirstFactor is how many times more a merge has to gain than single moves, because old and new nodes are paid for while it lasts.
const mergeFirstFactor = 1.25

// maxSpareNodes is how many more nodes than its pods need may replace a machine, if the scheduler may fail to pack them tightly.
const maxSpareNodes = 3

// searchPass is one attempt of a search. It makes either one merge, or single moves. A merge is made alone: it cannot be divided, and the scheduler
// would mix its pods with the others.
type searchPass struct {
	*consolidation
	moveLimits
	// validateEach is true if each move is validated, together with those before it.
	validateEach bool
	gains        gainCache
	// moves has the moves that the pass has made.
	moves []move
}

// gainCache has what single moves without limits gain. Passes that start from the same placement share it.
type gainCache map[gainKey]float64

// gainKey has the other inputs on which that gain depends.
type gainKey struct {
	validateEach bool
	effort       int
}

// run makes the moves. Pods move only once, so a merge comes first if it gains clearly more than single moves. Otherwise it comes last.
func (s *searchPass) run() {
	merges := s.findMerges(s.maxMoves)
	if s.tryMerges(s.betterThanSingleMoves(merges)) || s.vacateSingly() {
		return
	}
	s.tryMerges(merges)
}

func (s *searchPass) tryMerges(merges []mergeOption) bool {
	moves, ok := s.applyFirstMerge(merges, s.validateEach)
	s.moves = append(s.moves, moves...)
	return ok
}

// betterThanSingleMoves returns the merges that gain clearly more than vacating any number of machines one by one.
func (s *searchPass) betterThanSingleMoves(merges []mergeOption) []mergeOption {
	if len(merges) == 0 {
		return nil
	}
	gain := s.gainOfSingleMoves()
	return slices.DeleteFunc(slices.Clone(merges), func(m mergeOption) bool { return m.gain <= mergeFirstFactor*gain })
}

func (s *searchPass) gainOfSingleMoves() float64 {
	key := gainKey{validateEach: s.validateEach, effort: s.Effort}
	if gain, known := s.gains[key]; known {
		return gain
	}
	unlimited := &searchPass{consolidation: s.consolidation, moveLimits: noMoveLimits, validateEach: s.validateEach}
	gain := s.priceWithDisruptionCosts()
	s.DryRun(func() {
		s.WithOwnEffort(s.Effort, func() { unlimited.vacateSingly() })
		gain -= s.priceWithDisruptionCosts()
	})
	s.gains[key] = gain
	return gain
}

// priceWithDisruptionCosts returns price, plus the disruption costs of the leaving machines.
func (c *consolidation) priceWithDisruptionCosts() float64 {
	sum := c.price()
	for _, node := range c.Nodes {
		if node.Leaving {
			sum += c.disruptionCosts.of(node)
		}
	}
	return sum
}

// vacateSingly vacates one machine after the other, and reports whether the price has changed. If all machines may go, the least used ones get the
// free room first. If the moves exclude each other, the largest savings come first.
func (s *searchPass) vacateSingly() bool {
	before := s.price()
	if s.validateEach || s.scarce {
		s.vacateEach(s.largestSavingsFirst, s.toAnyNodes())
	} else {
		s.vacateEach(s.usedFraction, toFreeRoom)
		s.vacateEach(s.usedFraction, s.toAnyNodes())
	}
	return s.price() != before
}

// largestSavingsFirst is a sort key. If the savings of a machine are not known, it estimates them by what the machine wastes.
func (s *searchPass) largestSavingsFirst(node *model.Node) float64 {
	return -cmp.Or(s.expectedSavings[node], node.Cost-node.MinCost())
}

// moveFunc is one way to vacate a machine. It returns false if that is impossible, or saves too little.
type moveFunc func(m *mover, from *model.Node) (move, bool)

func toFreeRoom(m *mover, from *model.Node) (move, bool) { return m.vacate(from, false) }

// toAnyNodes returns a function that first tries free room together with new nodes, and then one cheaper node. If moves are validated, it finally
// tries to add spare nodes.
func (s *searchPass) toAnyNodes() moveFunc {
	var guards []model.Guard
	if s.validateEach {
		v := newValidation(s.Placement, s.busy)
		guards = append(guards, func(model.Outcome) bool { return v.succeeds() })
	}
	return func(m *mover, from *model.Node) (move, bool) {
		result, ok := m.vacate(from, true, guards...)
		if !ok {
			result, ok = m.replaceByOne(from, guards...)
		}
		for spare := 1; !ok && s.validateEach && spare <= maxSpareNodes; spare++ {
			result, ok = m.vacateWithSpareNodes(from, spare, guards...)
		}
		return result, ok
	}
}

// vacateEach tries to vacate the candidates in the order of a sort key, as far as the limits allow.
func (s *searchPass) vacateEach(sortKey func(*model.Node) float64, vacate moveFunc) {
	m := newMover(s.placer, s.busy, s.disruptionCosts)
	groups := s.groupMovesLeft(s.maxMoves)
	for _, candidate := range s.candidates(sortKey) {
		if s.maxMoves == 0 || !groups.allows(candidate.Node) {
			continue
		}
		result, ok := vacate(m, candidate.Node)
		if !ok {
			continue
		}
		s.moves = append(s.moves, result)
		groups.count(candidate.Node)
		if s.maxMoves != noMoveLimits.maxMoves {
			s.maxMoves--
		}
	}
}
