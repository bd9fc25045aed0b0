package scaledown

import (
	"testing"
	"time"
)

func TestIdleMachinesAreKeptIfThatWouldHavePaid(t *testing.T) {
	// In a round, machines become idle and are reclaimed, and some are launched again after a pause.
	type round struct {
		idle, back int
		pause      time.Duration
	}
	const minute = time.Minute
	cheap := keepTerms{least: 30 * time.Second, launch: minute, worth: 10 * minute}
	dear := keepTerms{least: 30 * time.Second, launch: minute, worth: minute}
	slow := keepTerms{least: 30 * time.Second, launch: 10 * minute, worth: 10 * minute}
	regular := round{1, 1, 5 * minute}
	gone := round{1, 0, 7 * minute}
	for name, c := range map[string]struct {
		terms    keepTerms
		rounds   []round
		keep     time.Duration
		machines int
	}{
		"a cheap machine that is needed regularly": {cheap, []round{regular, regular}, 390 * time.Second, 1},
		"an expensive one":                         {dear, []round{regular, regular, regular}, dear.least, 0},
		"an expensive one that launches slowly":    {slow, []round{regular, regular}, 930 * time.Second, 1},
		"a single return of many":                  {cheap, []round{{50, 50, 5 * minute}}, cheap.least, 0},
		"only as many as return":                   {cheap, []round{{50, 3, 5 * minute}, {9, 9, 5 * minute}}, 390 * time.Second, 3},
		"a pattern that has ended":                 {cheap, []round{regular, regular, gone, gone}, cheap.least, 0},
		"pauses that are too long":                 {cheap, []round{{1, 1, 20 * minute}, {1, 1, 20 * minute}}, cheap.least, 0},
		"pauses that the least time covers":        {cheap, []round{{1, 1, time.Second}, {1, 1, time.Second}}, cheap.least, 0},
	} {
		t.Run(name, func(t *testing.T) {
			h := &idleHistory{}
			now := time.Unix(1e9, 0)
			for _, r := range c.rounds {
				h.setIdle(now, r.idle, c.terms.least)
				for range r.idle {
					h.reclaimed()
				}
				now = now.Add(r.pause)
				for range r.back {
					h.needed(now, c.terms.least)
				}
				now = now.Add(minute)
			}
			if keep, machines := h.best(now, c.terms); keep != c.keep || machines != c.machines {
				t.Errorf("%d machines are kept for %s, want %d for %s", machines, keep, c.machines, c.keep)
			}
			if !h.forget(now.Add(lullMemory)) {
				t.Errorf("%d idle periods are remembered for ever", len(h.idlePeriods))
			}
		})
	}
}
