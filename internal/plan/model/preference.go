package model

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Pods can prefer some of the nodes that accept them in two ways: by rank and by score. Both are a part of the Match, and higher numbers are better.
//
// The rank comes before the tier and the price. A node without a soft taint that the pods do not tolerate ranks highest. Then a preference for
// on-demand nodes decides, together with the preferences that weigh at least as much. Then the earliest required term decides. Karpenter relaxes
// these preferences in the reverse order.
//
// The score is for the other preferences. A node with a higher score may cost Problem.PreferenceShare more.

// preferences are the terms of a preferred node affinity, with the points that a node gets for each.
type preferences struct {
	sets   [][]capacity.Requirement
	points []int
	most   int
}

// newPreferences gives each term more points than all lighter ones have together. The levels are sorted by weight, the heaviest first.
func newPreferences(levels [][][]capacity.Requirement) (p preferences) {
	for _, level := range slices.Backward(levels) {
		points := p.most + 1
		for _, set := range level {
			p.sets = append(p.sets, set)
			p.points = append(p.points, points)
			p.most += points
		}
	}
	return p
}

func (p *preferences) pointsOf(labels map[string]string) (points int) {
	for i, set := range p.sets {
		if capacity.MatchesAll(set, labels) {
			points += p.points[i]
		}
	}
	return points
}

// setPreferences divides the preferences into those for the rank, and those for the score.
func (need *Need) setPreferences() {
	levels := need.Profile.PreferencesByWeight()
	ranking := 0
	for i, level := range levels {
		if slices.ContainsFunc(slices.Concat(level...), wellknown.AsksForOnDemand) {
			ranking = i + 1
		}
	}
	need.ranking = newPreferences(levels[:ranking])
	need.scoring = newPreferences(levels[ranking:])
}

// matchOfAccepted returns the match of a class that accepts the pods. With the limits of a profile, it is less than 2^26.
func (need *Need) matchOfAccepted(c *Class) Match {
	rank := need.ranking.pointsOf(c.Labels)
	if podneeds.ToleratesSoftTaints(need.Profile.Tolerations, c.softTaints) {
		rank += need.ranking.most + 1
	}
	terms := need.Profile.OrderedTerms
	rank *= len(terms) + 1
	if first := slices.IndexFunc(terms, func(set []capacity.Requirement) bool { return capacity.MatchesAll(set, c.Labels) }); first >= 0 {
		rank += len(terms) - first
	}
	return need.leastMatchOf(rank) + Match(need.scoring.pointsOf(c.Labels))
}

func (need *Need) leastMatchOf(rank int) Match { return Accepted + Match(rank*(need.scoring.most+1)) }

// RankIn returns the rank that is a part of a match. It is 0 for nodes that do not accept the pods.
func (need *Need) RankIn(m Match) int { return int(max(m-Accepted, 0)) / (need.scoring.most + 1) }

// softTaintsIn returns the PreferNoSchedule taints, except those with which Drover steers pods for a while.
func softTaintsIn(taints []corev1.Taint) (soft []corev1.Taint) {
	for _, t := range taints {
		if t.Effect == corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, fleetv1alpha1.GroupName+"/") {
			soft = append(soft, t)
		}
	}
	return soft
}

// Rank returns the rank of the nodes for pods of the need.
func (shape *Shape) Rank(need *Need) int { return need.RankIn(shape.Match(need)) }

// Score returns the score of the nodes for pods of the need.
func (shape *Shape) Score(need *Need) int {
	if !need.HasScores() {
		return 0
	}
	return int(max(shape.Match(need)-Accepted, 0)) % (need.scoring.most + 1)
}

// HasRanks reports whether the machines and pools that accept the pods differ in their rank.
func (need *Need) HasRanks() bool { return len(need.ranks) > 1 }

// HasScores reports whether the machines and pools that accept the pods differ in their score.
func (need *Need) HasScores() bool { return need.scoring.most > 0 }

// LaunchRank returns the rank by which a pool is chosen for the need. It is 0 if the need has no ranks.
func (need *Need) LaunchRank(pool *Pool) int {
	switch {
	case !need.HasRanks():
		return 0
	case pool.LastResort:
		return need.ranks[0]
	}
	return pool.Shape.Rank(need)
}

// RankDeficit returns by how much a new node of the pool misses the highest rank of each pod, summed over all pods.
func RankDeficit(pool *Pool, counts ...PodCount) (sum int64) {
	for _, count := range counts {
		if need := count.Need; need.HasRanks() {
			sum += int64(count.Pods) * int64(need.highestRank()-need.LaunchRank(pool))
		}
	}
	return sum
}

func (need *Need) highestRank() int { return need.ranks[len(need.ranks)-1] }

// compareClasses lists the ranks of each need. It removes a need's preferences for the score if all nodes that accept its pods get the same score.
// Such preferences would only keep the pods from being packed with others.
func (s *Shapes) compareClasses(needs []*Need) {
	softlyTainted := false
	for _, c := range s.classes {
		softlyTainted = softlyTainted || len(c.softTaints) > 0
	}
	for _, need := range needs {
		if !softlyTainted && len(need.Profile.OrderedTerms)+need.ranking.most+need.scoring.most == 0 {
			continue
		}
		var scores []int
		for _, c := range s.classes {
			if shape := (&Shape{Class: c}); shape.AcceptsPods(need) {
				need.ranks = AppendUnique(need.ranks, shape.Rank(need))
				scores = AppendUnique(scores, shape.Score(need))
			}
		}
		slices.Sort(need.ranks)
		if need.HasScores() && len(scores) < 2 {
			need.scoring = preferences{}
			for _, c := range s.classes {
				c.matches[need.Index] = NotComputed
			}
		}
	}
}

// BestRank returns the highest rank of a node that passes the filter, and can be launched for a pod of the need. The need must have ranks.
func (p *Placement) BestRank(need *Need, filter NodeFilter) int {
	best := need.ranks[0]
	for pool := range p.LaunchablePools(PodCount{Need: need}) {
		if rank := need.LaunchRank(pool); rank > best && filter.Allows(pool.Shape) && p.PodsThatFitOnNew(pool.Shape, need, ForEmptyNode) > 0 {
			best = rank
		}
		if best == need.highestRank() {
			break
		}
	}
	return best
}

// MatchFor returns the lowest match that a new node needs to take over some pods of the node. That is the node's own match, unless it is a machine
// whose pods would get a node of a higher rank now.
func (p *Placement) MatchFor(node *Node, count PodCount) Match {
	need := count.Need
	if !need.HasRanks() && !need.HasScores() {
		return Accepted
	}
	match := node.Shape.Match(need)
	if node.IsNew() || !need.HasRanks() || need.RankIn(match) == need.highestRank() || p.StateOf(need).HasBackoff() {
		return match
	}
	return max(match, need.leastMatchOf(p.BestRank(need, need.DomainsOf(node, need.DomainKeys...))))
}

// lowersRanks reports whether, for some rank, fewer pods of a need have a place with at least that rank than before.
func (o Outcome) lowersRanks() bool {
	var gains map[*Need][]int64 // the indexes are those of Need.ranks
	for _, c := range o.Changes {
		need := c.Need
		if c.Pods == 0 || !need.HasRanks() {
			continue
		}
		if gains[need] == nil {
			maputil.Put(&gains, need, make([]int64, len(need.ranks)))
		}
		rank := c.Node.Shape.Rank(need)
		for i := 1; i < len(need.ranks) && need.ranks[i] <= rank; i++ {
			gains[need][i] += int64(c.Pods)
		}
	}
	for _, byRank := range gains {
		if slices.Min(byRank) < 0 {
			return true
		}
	}
	return false
}

// PriceFor returns the cost of a node minus the premium that its pods' preferences justify. It subtracts a little more, so that a preference decides
// between nodes of equal cost.
func (p *Problem) PriceFor(cost float64, shape *Shape, counts ...PodCount) float64 {
	if slices.ContainsFunc(counts, func(count PodCount) bool { return shape.Score(count.Need) > 0 }) {
		return (p.NodePrice + (cost-p.NodePrice)/(1+p.PreferenceShare)) * (1 - 1e-6)
	}
	return cost
}

// Quote is what nodes cost, and how much their pods prefer them.
type Quote struct {
	// Reduced is Cost minus the premium for preferences. See PriceFor.
	Cost, Reduced float64
	// Score is the sum for all pods.
	Score int64
}

// QuoteFor returns the quote for one node with the pods.
func (p *Problem) QuoteFor(cost float64, shape *Shape, counts ...PodCount) Quote {
	q := Quote{Cost: cost, Reduced: cost}
	for _, count := range counts {
		q.Score += int64(count.Pods) * int64(shape.Score(count.Need))
	}
	if q.Score > 0 {
		q.Reduced = p.PriceFor(cost, shape, counts...)
	}
	return q
}

// Compare is negative if q is the better of two quotes for the same pods. The one with the higher score counts with its reduced cost.
func (q Quote) Compare(other Quote) int {
	switch {
	case q.Score > other.Score:
		return mathutil.CompareCosts(q.Reduced, other.Cost)
	case q.Score < other.Score:
		return mathutil.CompareCosts(q.Cost, other.Reduced)
	}
	return mathutil.CompareCosts(q.Cost, other.Cost)
}
