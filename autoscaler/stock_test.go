package autoscaler

import (
	"fmt"
	"testing"
	"time"
)

func (w *world) wantOffering(cluster, want string) {
	w.t.Helper()
	if o := w.feed(cluster).Offerings[0]; fmt.Sprint(o.AvailableCount, " ", o.Availability, " ", o.Stock) != want {
		w.t.Errorf("the feed has %v, want %s", o, want)
	}
}

func TestTheFeedSaysWhatItsCountMeans(t *testing.T) {
	for _, test := range []struct {
		rule, hint      string
		unknown, shared bool
		used            int32
		want            string
	}{
		{rule: "the last node of a known stock", used: 19, want: "1 High Exact"},
		{rule: "no node", used: 20, want: "0 None Exact"},
		{rule: "the provider's doubt", hint: "Low", used: 1, want: "19 Low Exact"},
		{rule: "a rounded count", shared: true, used: 1, want: "16 High Rounded"},
		{rule: "a count that rounding has not changed looks the same", shared: true, used: 12, want: "8 High Rounded"},
		{rule: "a count that is never rounded", shared: true, used: 13, want: "7 High Exact"},
		{rule: "an unknown stock is not High", unknown: true, used: 1, want: "19 Medium Unknown"},
		{rule: "an unknown stock may be Low", unknown: true, hint: "Low", shared: true, used: 1, want: "16 Low Unknown"},
		{rule: "an unknown stock at its limit", unknown: true, used: 20, want: "0 None Unknown"},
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
