package engine

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	// trendTimeConstant sets how fast past changes of the demand are forgotten. Their weight decays exponentially with this time constant.
	trendTimeConstant = time.Hour
	// fallThreshold is the fraction by which the number of pods must be below its moving average for the demand to count as falling.
	fallThreshold = 0.02
	// podsPerRise is the expected future growth of a need, in pods, for each recent increase in its pod count.
	podsPerRise = 20
	// minRiseCount is the value of riseHistory.count below which a need's history is deleted.
	minRiseCount = 0.1
)

// minDipDuration is how long a need has to stay below its peak before new growth counts as returning demand. Shorter dips are ignored, because
// they happen whenever pods are replaced.
const minDipDuration = time.Minute

// trend tracks whether the demand of a cluster grows or falls. It is kept only in memory.
type trend struct {
	// updatedAt is when the moving average and the decaying counts were last updated.
	updatedAt time.Time
	// rises maps the ID of a need to the history of its recent growth.
	rises map[string]*riseHistory
	// meanPods is the moving average of the cluster's number of pods.
	meanPods float64
	// fallDuration is how long the demand has been falling. It is 0 if the demand is not falling.
	fallDuration time.Duration
}

// riseHistory counts how often a need has recently grown. Each increase of the number of pods is one rise, whatever its size, because a single
// large increase is not a trend.
type riseHistory struct {
	// count is the number of rises. It decays over time, and is reduced when the need shrinks.
	count float64
	// lastIncrease is the number of pods by which the need last grew.
	lastIncrease int32
	// unmovable is true if all of the need's running pods might be protected from eviction. See markUnmovable.
	unmovable bool
}

// needStartup tracks whether a new need is still starting. A StatefulSet or a large Deployment creates its pods in many steps, and these steps
// must not count as growth.
type needStartup struct {
	finished bool
	// stableSince is when the need last changed its size or stopped having pending pods. It is zero while pods are pending.
	stableSince time.Time
}

// update marks the startup as finished once the need has had the same size and no pending pods for minDipDuration.
func (s *needStartup) update(now time.Time, previousCount int32, need *podneeds.Need) {
	switch {
	case !s.stableSince.IsZero() && now.Sub(s.stableSince) >= minDipDuration:
		s.finished = true
	case need.Pending > 0:
		s.stableSince = time.Time{}
	case s.stableSince.IsZero() || need.Count != previousCount:
		s.stableSince = now
	}
}

// advance brings the trend up to the current time. It updates the moving average and fallDuration, and decays each riseHistory.count. podCount
// is the number of pods that the cluster has had since the last call.
func (t *trend) advance(now time.Time, podCount int64) {
	elapsed := max(0, now.Sub(t.updatedAt))
	decay := math.Exp(-float64(elapsed) / float64(trendTimeConstant))
	t.updatedAt = now
	t.meanPods = decay*t.meanPods + (1-decay)*float64(podCount)
	t.fallDuration += elapsed
	if float64(podCount) >= (1-fallThreshold)*t.meanPods {
		t.fallDuration = 0
	}
	for _, r := range t.rises {
		r.count *= decay
	}
	maps.DeleteFunc(t.rises, func(_ string, r *riseHistory) bool { return r.count < minRiseCount })
}

// recordChange records a change in a need's pod count. An increase counts as one rise, unless the need had no pods before. A decrease undoes
// rises: for example, if the last rise added 5 pods, the loss of 10 pods undoes two rises.
func (t *trend) recordChange(need string, before, after int32) {
	history := t.rises[need]
	switch {
	case after < before && history != nil:
		undoneRises := float64(before-after) / float64(history.lastIncrease)
		history.count = max(0, history.count-undoneRises)
	case after > before && before > 0:
		history = cmp.Or(history, &riseHistory{})
		history.count++
		history.lastIncrease = after - before
		maputil.Put(&t.rises, need, history)
	}
}

// markUnmovable records for each growing need whether all its running pods might be protected from eviction. The survey counts the running pods
// by machine ID and need ID. If the survey is empty, nothing changes.
//
// The survey says how many pods on a machine must not be evicted, but not which needs they belong to. So markUnmovable assumes that they may
// belong to any need on that machine.
func (t *trend) markUnmovable(survey map[string]map[string]int32, needs map[string]*podneeds.Need) {
	if len(survey) == 0 || len(t.rises) == 0 {
		return
	}
	maybeUnmovable := map[string]int32{}
	for _, pods := range survey {
		unmovable := pods[unmovablePods]
		if unmovable == 0 {
			continue
		}
		for need, count := range pods {
			maybeUnmovable[need] += min(count, unmovable)
		}
	}
	for id, r := range t.rises {
		need := needs[id]
		if need == nil {
			r.unmovable = true
			continue
		}
		runningPods := need.Count - need.Pending
		r.unmovable = maybeUnmovable[id] >= runningPods
	}
}

// unmovablePods is a special need ID in a roll-up's survey. Its entry counts the pods on a machine that must not be evicted.
const unmovablePods = ""

// growth returns how many more pods each need is expected to get soon. The planner uses this to prefer larger nodes.
//
// It leaves out needs whose pods cannot be evicted, such as Jobs, because their last pod would keep a large node running.
func (t *trend) growth() map[string]float64 {
	pods := map[string]float64{}
	totalRises := 0.0
	for _, need := range slices.Sorted(maps.Keys(t.rises)) {
		if r := t.rises[need]; !r.unmovable {
			pods[need] = podsPerRise * r.count
			totalRises += r.count
		}
	}
	// A single rise is not a trend. So the results are scaled down as if there had been one fewer rise in the whole cluster.
	if totalRises <= 1 {
		return nil
	}
	for need := range pods {
		pods[need] *= (totalRises - 1) / totalRises
	}
	return pods
}
