package main

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestBisectionFindsTheLargestFleetWithoutABacklog(t *testing.T) {
	for _, c := range []struct {
		capacity int
		tried    []int
		best     int
	}{
		{capacity: 200, tried: []int{200}, best: 200},
		{capacity: 130, tried: []int{200, 100, 150, 125, 137}, best: 125},
		{capacity: 0, tried: []int{200, 100, 50, 25, 12, 6, 3, 1}, best: 1},
	} {
		search := bisection{tooMany: 201}
		var tried []int
		for n := 200; n > 0; n = search.next() {
			tried = append(tried, n)
			search.record(n, n <= c.capacity, []string{fmt.Sprint(n)})
		}
		if !slices.Equal(tried, c.tried) || search.best != c.best || search.bestRow[0] != fmt.Sprint(c.best) {
			t.Errorf("a capacity of %d: tried %v and chose %d with the row %v, want %v and %d", c.capacity, tried, search.best, search.bestRow, c.tried, c.best)
		}
	}
}

func TestLateLaunchesAndFailedCallsOfTheRoundAreABacklog(t *testing.T) {
	const period = 10 * time.Second
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	launches := map[string]time.Time{"m": at(30)}
	for _, c := range []struct {
		name    string
		history history
		want    string
	}{
		{"a launch within the period", history{pods: []pendingPod{{at(21), "m"}}}, "none"},
		{"a launch after the period", history{pods: []pendingPod{{at(20), "m"}}}, "1 late launches, 0 failed calls"},
		{"no launch", history{pods: []pendingPod{{since: at(20)}}}, "1 late launches, 0 failed calls"},
		{"a failed call", history{failures: []time.Time{at(20)}}, "0 late launches, 1 failed calls"},
		{"trouble before and after the round", history{pods: []pendingPod{{at(5), "m"}, {since: at(70)}}, failures: []time.Time{at(9)}}, "none"},
	} {
		var r round
		r.add(&c.history, window{at(10), at(70)}, launches)
		if got := r.backlog(period); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestARecoveryCountsThePodsOfItsFirstPeriodFromTheKill(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	h := history{pods: []pendingPod{{at(1), "before"}, {at(9), "waiting"}, {at(15), "next"}, {since: at(19)}, {at(20), "later"}}}
	var r recovery
	r.add(&h, window{at(10), at(20)}, map[string]time.Time{"before": at(2), "waiting": at(13), "next": at(17), "later": at(21)})
	if want := []time.Duration{3 * time.Second, 7 * time.Second}; !slices.Equal(r.launches, want) || r.missing != 1 {
		t.Errorf("got %v and %d missing, want %v and 1", r.launches, r.missing, want)
	}
}
