package runner

import (
	"testing"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

func TestASlowSubscriberGetsTheLatestStateOnly(t *testing.T) {
	h := NewHub()
	s := h.Subscribe("east")
	for i := range 1000 {
		h.Publish(&fleetpb.FeedState{ClusterId: "east", Sequence: uint64(i)})
	}
	<-s.Changed
	if got := h.Take(s).Sequence; got != 999 {
		t.Errorf("took state %d, want the latest", got)
	}
	select {
	case <-s.Changed:
		t.Error("there is more to take than the latest state")
	default:
	}
	h.Unsubscribe(s)
	if h.subscribed("east") || len(h.topics) != 0 {
		t.Error("a topic without subscribers stays")
	}
}

// A new subscriber gets the last state. An equal state is not published, as the time of its message would reveal changes of others.
func TestOnlyChangesArePublished(t *testing.T) {
	h := NewHub()
	first := h.Subscribe("east")
	h.Publish(&fleetpb.FeedState{ClusterId: "east"})
	<-first.Changed
	h.Publish(&fleetpb.FeedState{ClusterId: "east"})
	if len(first.Changed) > 0 {
		t.Error("an unchanged state was published")
	}
	if second := h.Subscribe("east"); len(second.Changed) == 0 {
		t.Error("a new subscriber does not get the state that is there")
	}
}
