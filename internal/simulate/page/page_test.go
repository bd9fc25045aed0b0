package page

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const week = 7 * day

func TestAPeakOfOneSecondIsPlottedInAWeek(t *testing.T) {
	h := NewHistory(week)
	at := 84 * time.Hour
	h.Add(0, at, State{Cost: 1, Nodes: 1})
	h.Add(at, at+time.Second, State{Cost: 50, Nodes: 500, Waiting: 5000, Evictions: 5})
	h.Add(at+time.Second, week, State{Cost: 1, Nodes: 1, Evictions: 5})
	for i, c := range h.charts() {
		// Each peak is the top of its axis, so its shape reaches 0. It begins in the middle, and is one interval wide.
		if top, want := c.Y[len(c.Y)-1].Label, []string{"50", "500", "5000", "5"}[i]; top != want {
			t.Errorf("%s: the axis ends at %s, want %s", c.Title, top, want)
		}
		if path := c.Shapes[0].Path; !strings.Contains(path, "H500V0H503V") && path != "M500 1000V0H503V1000Z" {
			t.Errorf("%s: %s has no peak", c.Title, path)
		}
	}
}

func TestAMeanIsWeightedByTime(t *testing.T) {
	h := NewHistory(week)
	h.Add(0, 20*time.Minute, State{Cost: 3})
	h.Add(20*time.Minute, time.Hour, State{Cost: 6})
	if got := h.series(func(in interval) float64 { return in.cost.mean })[:2]; !slices.Equal(got, []float64{4, 6}) {
		t.Errorf("got %v for the first half hours, want 4 and 6", got)
	}
}

func TestThePageOfAnyRunIsSmall(t *testing.T) {
	for _, length := range []time.Duration{time.Millisecond, 401 * time.Second, week, 31 * day, 10 * 365 * day} {
		const changes = 10_000
		h := NewHistory(length)
		for i := range changes {
			step := length / changes
			h.Add(time.Duration(i)*step, time.Duration(i+1)*step, State{float64(i * i % 997), float64(i), i * i % 991, i * i % 983, i * i, i})
		}
		var out strings.Builder
		if err := Write(&out, "", Section{History: h}, nil); err != nil {
			t.Fatal(err)
		}
		if text := out.String(); len(text) > 100_000 || strings.Contains(text, "NaN") || strings.Contains(text, "ZgotmplZ") {
			t.Errorf("%s: the page has %d bytes, want at most 100,000, and only valid numbers", length, len(text))
		}
	}
}

func TestTheTimeAxisHasRoundLabels(t *testing.T) {
	for length, want := range map[time.Duration]string{
		90 * time.Second: "0 15s 30s 45s 1m 1m15s 1m30s", 2 * time.Hour: "0 30m 1h 1h30m 2h", 50 * time.Hour: "0 12h 1d 1d12h 2d",
		week: "0 1d 2d 3d 4d 5d 6d 7d",
	} {
		var labels []string
		for _, tick := range NewHistory(length).charts()[0].X {
			labels = append(labels, tick.Label)
		}
		if got := strings.Join(labels, " "); got != want {
			t.Errorf("%s: got %s, want %s", length, got, want)
		}
	}
}
