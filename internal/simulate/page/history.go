package page

import "time"

// maxIntervals limits the size of a History, and so of the page.
const maxIntervals = 400

const day = 24 * time.Hour

// roundTimes are the lengths of intervals, and the distances between the labels of a time axis.
var roundTimes = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, day, 2 * day, 5 * day,
}

// roundTime returns the shortest round time that divides length into at most that many parts.
func roundTime(length time.Duration, parts int) time.Duration {
	for _, d := range roundTimes {
		if d*time.Duration(parts) >= length {
			return d
		}
	}
	return (length/(time.Duration(parts)*day) + 1) * day
}

// State is that of a cluster between two changes.
type State struct {
	// Cost and Bound are per hour.
	Cost, Bound    float64
	Nodes, Waiting int
	// Evictions and JobEvictions count from the start of the run.
	Evictions, JobEvictions int
}

// History summarizes the states of a run in intervals of equal length. It does not sample: each interval has the extremes of all its states.
type History struct {
	length, step time.Duration
	intervals    []interval
	last         State
}

type interval struct {
	cost, bound, nodes, waiting level
	evictions, jobEvictions     int
}

// level summarizes a value that changes within an interval.
type level struct {
	low, high, mean float64
	covered         time.Duration
}

func (l *level) add(value float64, d time.Duration) {
	if l.covered == 0 {
		l.low = value
		l.high = value
	}
	l.covered += d
	l.low = min(l.low, value)
	l.high = max(l.high, value)
	l.mean += (value - l.mean) * float64(d) / float64(l.covered)
}

// NewHistory returns the History for a run of that length.
func NewHistory(length time.Duration) *History {
	step := roundTime(length, maxIntervals)
	return &History{length: length, step: step, intervals: make([]interval, (length+step-1)/step)}
}

// Add records the state between two times since the start of the run. Its new evictions took place at the first of them.
func (h *History) Add(from, to time.Duration, s State) {
	for to = min(to, h.length); from < to; {
		index := from / h.step
		in := &h.intervals[index]
		d := min(to, (index+1)*h.step) - from
		in.cost.add(s.Cost, d)
		in.bound.add(s.Bound, d)
		in.nodes.add(float64(s.Nodes), d)
		in.waiting.add(float64(s.Waiting), d)
		in.evictions += s.Evictions - h.last.Evictions
		in.jobEvictions += s.JobEvictions - h.last.JobEvictions
		h.last = s
		from += d
	}
}

// series returns a value of each interval.
func (h *History) series(of func(interval) float64) []float64 {
	values := make([]float64, len(h.intervals))
	for i, in := range h.intervals {
		values[i] = of(in)
	}
	return values
}
