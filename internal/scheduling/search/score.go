package search

import (
	"context"
	"fmt"
	"time"

	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/metrics"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// score sets buffers.totals to the weighted sum of all scores of each feasible node.
func (c *cycle) score(ctx context.Context) error {
	b := &c.buffers
	b.infos = b.infos[:0]
	b.scores = b.scores[:0]
	for _, n := range b.feasible {
		b.infos = append(b.infos, n.Info)
		b.scores = append(b.scores, fwk.NodeScore{Name: n.Name})
	}
	b.totals = append(b.totals[:0], make([]int64, len(b.feasible))...)
	if status := c.framework.RunPreScorePlugins(ctx, c.state, c.pod, b.infos); !status.IsSuccess() {
		return status.AsError()
	}

	if c.class == nil { // the search does not handle the pod
		return c.addRemainingScores(ctx, nil)
	}

	start := time.Now()
	var done []string
	hasUnknown := false
	for _, s := range c.profile.scorers {
		if c.state.GetSkipScorePlugins().Has(s.name) {
			continue
		}
		if s.reuse == noneInParallel {
			hasUnknown = true
			continue
		}
		if status := c.addScores(ctx, s); !status.IsSuccess() {
			c.observe(metrics.Score, start, status.AsError())
			return fmt.Errorf("running Score plugin %s: %w", s.name, status.AsError())
		}
		done = append(done, s.name)
	}
	if hasUnknown {
		return c.addRemainingScores(ctx, done) // the framework then records the duration
	}
	c.observe(metrics.Score, start, nil)
	return nil
}

// addScores adds the scores of one plugin to the totals.
func (c *cycle) addScores(ctx context.Context, s *scorer) *fwk.Status {
	b := &c.buffers
	s.memo.reset(c.cluster.View(s.name), len(b.feasible))
	rawScore := c.scoreForEqualNodes
	if s.reuse == forEqualPods {
		rawScore = c.scoreForEqualPods
	}
	for i, n := range b.feasible {
		score, status := rawScore(ctx, s, n)
		if !status.IsSuccess() {
			return status
		}
		b.scores[i].Score = score
	}
	if extensions := s.plugin.ScoreExtensions(); extensions != nil {
		if status := extensions.NormalizeScore(ctx, c.state, c.pod, b.scores); !status.IsSuccess() {
			return status
		}
	}
	for i := range b.totals {
		b.totals[i] += s.weight * b.scores[i].Score
	}
	return nil
}

func (c *cycle) scoreForEqualPods(ctx context.Context, s *scorer, n *podindex.Node) (int64, *fwk.Status) {
	results := c.class.resultsFor(n)
	if results.isScored[s.column] {
		return int64(results.scores[s.column]), nil
	}
	score, status := s.plugin.Score(ctx, c.state, c.pod, n.Info)
	results.scores[s.column] = int32(score)
	results.isScored[s.column] = status.IsSuccess()
	return score, status
}

// scoreForEqualNodes also serves a plugin without a view, whose memo has no entries.
func (c *cycle) scoreForEqualNodes(ctx context.Context, s *scorer, n *podindex.Node) (int64, *fwk.Status) {
	shared := s.memo.entryFor(n)
	if shared != nil && shared.isSet {
		return shared.result, nil
	}
	info := n.Info
	if view := c.cluster.View(s.name); view != nil {
		info = view.Info(n) // a spread by host name reads each pod of the node
	}
	score, status := s.plugin.Score(ctx, c.state, c.pod, info)
	shared.set(score)
	return score, status
}

// addRemainingScores lets the framework run the Score plugins that are not done.
func (c *cycle) addRemainingScores(ctx context.Context, done []string) error {
	skipped := c.state.GetSkipScorePlugins()
	c.state.SetSkipScorePlugins(skipped.Clone().Insert(done...))
	defer c.state.SetSkipScorePlugins(skipped)
	scores, status := c.framework.RunScorePlugins(ctx, c.state, c.pod, c.buffers.infos)
	for i := range scores {
		c.buffers.totals[i] += scores[i].TotalScore
	}
	return status.AsError()
}
