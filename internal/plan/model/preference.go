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

// Pods tell the nodes that accept them apart in two ways. Both are a part of the Match, and higher numbers are better.
//
// The rank comes before the tier and the price. A node without a soft taint that the pods do not tolerate ranks highest. Then a preference
// for on-demand nodes decides, together with the preferences that weigh at least as much. Then the earliest required term decides.
// Karpenter gives up these wishes in the reverse order.
//
// The score is for the other preferences. A higher one may cost Problem.PreferenceShare more.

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
func (d *Demand) setPreferences() {
	levels := d.Profile.PreferencesByWeight()
	ranking := 0
	for i, level := range levels {
		if slices.ContainsFunc(slices.Concat(level...), wellknown.AsksForOnDemand) {
			ranking = i + 1
		}
	}
	d.ranking = newPreferences(levels[:ranking])
	d.scoring = newPreferences(levels[ranking:])
}

// matchOfAccepted returns the match of a class that accepts the pods. With the limits of a profile, it is less than 2^26.
func (d *Demand) matchOfAccepted(c *Class) Match {
	rank := d.ranking.pointsOf(c.Labels)
	if podneeds.ToleratesSoftTaints(d.Profile.Tolerations, c.softTaints) {
		rank += d.ranking.most + 1
	}
	terms := d.Profile.OrderedTerms
	rank *= len(terms) + 1
	if first := slices.IndexFunc(terms, func(set []capacity.Requirement) bool { return capacity.MatchesAll(set, c.Labels) }); first >= 0 {
		rank += len(terms) - first
	}
	return d.leastMatchOf(rank) + Match(d.scoring.pointsOf(c.Labels))
}

func (d *Demand) leastMatchOf(rank int) Match { return Accepted + Match(rank*(d.scoring.most+1)) }

// RankIn returns the rank that is a part of a match. It is 0 for nodes that do not accept the pods.
func (d *Demand) RankIn(m Match) int { return int(max(m-Accepted, 0)) / (d.scoring.most + 1) }

// softTaintsIn returns the PreferNoSchedule taints, except those with which Drover steers pods for a while.
func softTaintsIn(taints []corev1.Taint) (soft []corev1.Taint) {
	for _, t := range taints {
		if t.Effect == corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, fleetv1alpha1.GroupName+"/") {
			soft = append(soft, t)
		}
	}
	return soft
}

// Rank returns the rank of the nodes for pods of d.
func (sh *Shape) Rank(d *Demand) int { return d.RankIn(sh.Match(d)) }

// Score returns the score of the nodes for pods of d.
func (sh *Shape) Score(d *Demand) int {
	if !d.Prefers() {
		return 0
	}
	return int(max(sh.Match(d)-Accepted, 0)) % (d.scoring.most + 1)
}

// Ranked reports whether the machines and pools that accept the pods differ in their rank.
func (d *Demand) Ranked() bool { return len(d.ranks) > 1 }

// Prefers reports whether they differ in their score.
func (d *Demand) Prefers() bool { return d.scoring.most > 0 }

// LaunchRank returns the rank by which a pool is chosen for pods of d. It is 0 unless the demand is Ranked.
func (d *Demand) LaunchRank(pl *Pool) int {
	switch {
	case !d.Ranked():
		return 0
	case pl.LastResort:
		return d.ranks[0]
	}
	return pl.Shape.Rank(d)
}

// Shortfall returns by how much the pods of the loads miss their highest ranks on a new node of the pool.
func Shortfall(pl *Pool, loads ...Load) (sum int64) {
	for _, l := range loads {
		if d := l.Demand; d.Ranked() {
			sum += int64(l.Pods) * int64(d.highestRank()-d.LaunchRank(pl))
		}
	}
	return sum
}

func (d *Demand) highestRank() int { return d.ranks[len(d.ranks)-1] }

// compareClasses lists the ranks of the demands. It removes the preferences for the score if all nodes that accept the pods get the same one.
// They would only keep the pods from being packed with others.
func (s *Shapes) compareClasses(demands []*Demand) {
	softlyTainted := false
	for _, c := range s.classes {
		softlyTainted = softlyTainted || len(c.softTaints) > 0
	}
	for _, d := range demands {
		if !softlyTainted && len(d.Profile.OrderedTerms)+d.ranking.most+d.scoring.most == 0 {
			continue
		}
		var scores []int
		for _, c := range s.classes {
			if sh := (&Shape{Class: c}); sh.AcceptsPods(d) {
				d.ranks = Including(d.ranks, sh.Rank(d))
				scores = Including(scores, sh.Score(d))
			}
		}
		slices.Sort(d.ranks)
		if d.Prefers() && len(scores) < 2 {
			d.scoring = preferences{}
			for _, c := range s.classes {
				c.matches[d.Index] = NotComputed
			}
		}
	}
}

// BestRank returns the highest rank of a node that can be launched for a pod of d within w. The demand has to be Ranked.
func (p *Placement) BestRank(d *Demand, w Where) int {
	best := d.ranks[0]
	for pl := range p.LaunchablePools(Load{Demand: d}) {
		if rank := d.LaunchRank(pl); rank > best && w.Allows(pl.Shape) && p.RoomOnNew(pl.Shape, d, ForEmptyNode) > 0 {
			best = rank
		}
		if best == d.highestRank() {
			break
		}
	}
	return best
}

// MatchFor returns the least match of a new node that takes over a load of h. It is the match of h, unless h is a machine whose pods would
// get a higher rank now.
func (p *Placement) MatchFor(h *Host, l Load) Match {
	d := l.Demand
	if !d.Ranked() && !d.Prefers() {
		return Accepted
	}
	match := h.Shape.Match(d)
	if h.Added() || !d.Ranked() || d.RankIn(match) == d.highestRank() || p.TallyOf(d).Doubts() {
		return match
	}
	return max(match, d.leastMatchOf(p.BestRank(d, d.DomainsOf(h, d.DomainKeys...))))
}

// lowersRanks reports whether, for some rank, fewer pods of a demand have a place with at least that rank than before.
func (o Outcome) lowersRanks() bool {
	var gains map[*Demand][]int64 // the indexes are those of Demand.ranks
	for _, c := range o.Changes {
		d := c.Demand
		if c.Pods == 0 || !d.Ranked() {
			continue
		}
		if gains[d] == nil {
			maputil.Put(&gains, d, make([]int64, len(d.ranks)))
		}
		rank := c.Host.Shape.Rank(d)
		for i := 1; i < len(d.ranks) && d.ranks[i] <= rank; i++ {
			gains[d][i] += int64(c.Pods)
		}
	}
	for _, byRank := range gains {
		if slices.Min(byRank) < 0 {
			return true
		}
	}
	return false
}

// PriceFor returns the cost of a node less what the preferences of its pods may cost. It subtracts a little more, so that a preference
// decides between nodes of equal cost.
func (p *Problem) PriceFor(cost float64, sh *Shape, loads ...Load) float64 {
	if slices.ContainsFunc(loads, func(l Load) bool { return sh.Score(l.Demand) > 0 }) {
		return (p.NodePrice + (cost-p.NodePrice)/(1+p.PreferenceShare)) * (1 - 1e-6)
	}
	return cost
}

// Quote is what nodes cost, and how much their pods prefer them.
type Quote struct {
	// Reduced is Cost by PriceFor.
	Cost, Reduced float64
	// Score is the sum for all pods.
	Score int64
}

// QuoteFor returns the quote for one node with the loads.
func (p *Problem) QuoteFor(cost float64, sh *Shape, loads ...Load) Quote {
	q := Quote{Cost: cost, Reduced: cost}
	for _, l := range loads {
		q.Score += int64(l.Pods) * int64(sh.Score(l.Demand))
	}
	if q.Score > 0 {
		q.Reduced = p.PriceFor(cost, sh, loads...)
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
