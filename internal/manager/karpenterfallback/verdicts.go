package karpenterfallback

import "time"

// awaitedVerdicts has the needs whose verdict does not include all their pods yet. It does no I/O.
type awaitedVerdicts struct {
	byNeed map[string]question
}

// question is a number of pods that a need has had at least, since some time.
type question struct {
	pods  int32
	since time.Time
}

// overdue reports whether a pod has had no verdict for too long. asked and answered count the pods by need. The verdicts of a growing need
// are always behind, so they only have to reach an earlier count.
func (a *awaitedVerdicts) overdue(now time.Time, asked, answered map[string]int32) (overdue bool) {
	last := a.byNeed
	a.byNeed = map[string]question{}
	for need, pods := range asked {
		if answered[need] >= pods {
			continue
		}
		q := last[need]
		q.pods = min(q.pods, pods)
		if answered[need] >= q.pods {
			q = question{pods: pods, since: now}
		}
		a.byNeed[need] = q
		overdue = overdue || now.Sub(q.since) >= patience
	}
	return overdue
}
