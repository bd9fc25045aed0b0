package autoscaler

import (
	"testing"
	"time"
)

// supply is what the feed says about the free machines of an offering.
type supply struct {
	count               int32
	availability, stock string
}

func (w *world) wantOffering(cluster string, want supply) {
	w.t.Helper()
	o := w.feed(cluster).Offerings[0]
	got := supply{count: o.AvailableCount, availability: o.Availability, stock: o.Stock}
	if got != want {
		w.t.Errorf("the feed has %+v, want %+v", got, want)
	}
}

func TestTheFeedSaysWhatItsCountMeans(t *testing.T) {
	for _, test := range []struct {
		rule, hint      string
		unknown, shared bool
		used            int32
		want            supply
	}{
		{rule: "the last node of a known stock", used: 19,
			want: supply{count: 1, availability: "High", stock: "Exact"}},
		{rule: "no node", used: 20,
			want: supply{count: 0, availability: "None", stock: "Exact"}},
		{rule: "the provider's doubt", hint: "Low", used: 1,
			want: supply{count: 19, availability: "Low", stock: "Exact"}},
		{rule: "a rounded count", shared: true, used: 1,
			want: supply{count: 16, availability: "High", stock: "Rounded"}},
		{rule: "a count that rounding has not changed looks the same", shared: true, used: 12,
			want: supply{count: 8, availability: "High", stock: "Rounded"}},
		{rule: "a count that is never rounded", shared: true, used: 13,
			want: supply{count: 7, availability: "High", stock: "Exact"}},
		{rule: "an unknown stock is not High", unknown: true, used: 1,
			want: supply{count: 19, availability: "Medium", stock: "Unknown"}},
		{rule: "an unknown stock may be Low", unknown: true, hint: "Low", shared: true, used: 1,
			want: supply{count: 16, availability: "Low", stock: "Unknown"}},
		{rule: "an unknown stock at its limit", unknown: true, used: 20,
			want: supply{count: 0, availability: "None", stock: "Unknown"}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			o := offering("cpu-4", 4, 1, map[string]int32{"a": 20})
			o.Availability = test.hint
			o.StockUnknown = test.unknown
			w := newWorld(t, testPolicy(), o)
			w.demand("east", nodes(0, test.used, false))
			if test.shared {
				w.demand("west")
			}
			w.advance(2 * time.Second)
			w.wantOffering("east", test.want)
		})
	}
}
