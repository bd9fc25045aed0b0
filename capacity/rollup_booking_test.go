package capacity

import (
	"testing"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheGangOfABookingCountsWhenItIsComplete(t *testing.T) {
	r := NewRollup(DemandTotal)
	add := func(name, cpu, group string, labels map[string]string) {
		cr := builders.CapacityRequest("ns", name).Requests("cpu", cpu).Group(group, 3, "rack").Obj()
		cr.Labels = labels
		if err := r.UpsertRequest(cr); err != nil {
			t.Fatal(err)
		}
	}
	booking := map[string]string{labelBooking: "uid"}
	add("by-hand", "4", "ns/other", nil)
	add("leader", "1", "ns/g", booking)
	add("worker-0", "2", "ns/g", booking)
	expectTally(t, r, map[string]string{"4 CPU": "1, 0 pending"})
	if r.Counted(key("leader")) {
		t.Error("a request that was not sent counts, so it would be acknowledged")
	}
	add("worker-1", "2", "ns/g", booking)
	expectTally(t, r, map[string]string{"1 CPU": "1, 0 pending", "2 CPU": "2, 0 pending", "4 CPU": "1, 0 pending"})
	if !r.Counted(key("leader")) {
		t.Error("a request of the complete gang does not count")
	}
}
