package simulate

// hack/compare compiles this file into each commit that it compares, without the other tests. So it uses no other test file, and as
// little of the package as it can.

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/harness/traces"
)

// TestServeTraces is a simulator of hack/compare.
func TestServeTraces(t *testing.T) {
	traces.Serve(t, func(scenario []byte) traces.Trace { return traceOf(t.Context(), scenario) })
}

func traceOf(ctx context.Context, data []byte) traces.Trace {
	scenario, err := Parse(data)
	if err != nil {
		return traces.Trace{Lines: []string{"invalid: " + err.Error()}, Invalid: true}
	}
	r := &tracer{feeds: map[string]uint64{}, lastFeeds: map[string][]string{}}
	start := traces.CPUTime()
	result, err := runWith(ctx, scenario, watch{evicted: r.logger("evicted from"), bound: r.logger("bound to"), step: r.step})
	got := traces.Trace{CPU: traces.CPUTime() - start}
	for _, format := range r.events {
		got.Lines = append(got.Lines, format()...)
	}
	if err != nil {
		got.Lines = append(got.Lines, "error: "+err.Error())
		return got
	}
	got.Lines = append(got.Lines, decisionLines(result.Timeline[r.decisions:])...)
	got.Lines = append(got.Lines, fieldLines("total ", result.Figures)...)
	for _, id := range slices.Sorted(maps.Keys(result.Clusters)) {
		got.Lines = append(got.Lines, fieldLines("total of "+id+" ", result.Clusters[id])...)
	}
	return got
}

// tracer records each decision, eviction and binding, and each change of a feed. The feeds have the verdicts on the needs.
type tracer struct {
	// events are formatted after the run, so that this does not count as its CPU time.
	events []func() []string
	// decisions and feeds count those that are in events.
	decisions int
	feeds     map[string]uint64
	lastFeeds map[string][]string
}

func (r *tracer) logger(verb string) func(*pod) {
	return func(p *pod) {
		line := fmt.Sprintf("%s %s pod %s %s %s", p.workload.c.now().Sub(epoch), p.workload.c.ID, p.Name, verb, p.node.Name)
		r.events = append(r.events, func() []string { return []string{line} })
	}
}

func (r *tracer) step(s *simulation) {
	if decisions := s.runner.timeline[r.decisions:]; len(decisions) > 0 {
		r.decisions += len(decisions)
		r.events = append(r.events, func() []string { return decisionLines(decisions) })
	}
	for _, id := range slices.Sorted(maps.Keys(s.runner.links)) {
		l := s.runner.links[id]
		if l.feed == nil || l.feeds == r.feeds[id] {
			continue
		}
		r.feeds[id] = l.feeds
		feed := l.feed
		at := s.agenda.now.Sub(epoch)
		r.events = append(r.events, func() []string { return r.feedChanges(at, id, fieldLines("", feed)) })
	}
}

func (r *tracer) feedChanges(at time.Duration, cluster string, feed []string) (lines []string) {
	feed = slices.DeleteFunc(feed, func(line string) bool { return strings.HasPrefix(line, "sequence:") })
	slices.Sort(feed)
	addMissing := func(verb string, of, in []string) {
		for _, line := range of {
			if _, found := slices.BinarySearch(in, line); !found {
				lines = append(lines, fmt.Sprintf("%s %s feed %s %s", at, cluster, verb, line))
			}
		}
	}
	addMissing("drops", r.lastFeeds[cluster], feed)
	addMissing("has", feed, r.lastFeeds[cluster])
	r.lastFeeds[cluster] = feed
	return lines
}

func decisionLines(decisions []Decision) (lines []string) {
	for _, d := range decisions {
		lines = append(lines, fmt.Sprintf("%s %s %s (%s)", d.Time, d.Cluster, d.What, d.Why))
	}
	return lines
}

// fieldLines returns a line for each field of a struct, and for each element of a field that is a list. It leaves out fields that are 0,
// so that a new figure is a difference only where it counts something.
func fieldLines(prefix string, object any) (lines []string) {
	var fields map[string]json.RawMessage
	data, err := json.Marshal(object)
	if err == nil {
		err = json.Unmarshal(data, &fields)
	}
	if err != nil {
		return []string{prefix + err.Error()}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		var values []json.RawMessage
		if json.Unmarshal(fields[name], &values) != nil {
			values = []json.RawMessage{fields[name]}
		}
		for _, value := range values {
			if string(value) != "0" {
				lines = append(lines, fmt.Sprintf("%s%s: %s", prefix, name, value))
			}
		}
	}
	return lines
}
