package sharding

import (
	"testing"
	"time"
)

func TestDeprecatedCachedAndAwaitingFollowAList(t *testing.T) {
	m := newMember(t, "r")
	lists := observe(t, m, Slice{Epoch: 1, Owned: SetOf(3), Grants: []Grant{{Epoch: 1, VNs: SetOf(3)}}}).Lists
	if !m.Cached("r").Empty() || !m.Awaiting("r").Equal(SetOf(3)) || m.Read("r", 3) != AfterBarrier {
		t.Errorf("before the list: cached %v, awaiting %v, read %v", m.Cached("r"), m.Awaiting("r"), m.Read("r", 3))
	}
	listed(t, m, lists[0], "10")
	if !m.Cached("r").Equal(SetOf(3)) || !m.Awaiting("r").Empty() || !m.Cached("other").Empty() {
		t.Errorf("after the list: cached %v, awaiting %v", m.Cached("r"), m.Awaiting("r"))
	}
}

func TestDeprecatedWroteBlindlyDelaysTheReleaseUntilQuietAt(t *testing.T) {
	m := newMemberWith(t, Slice{Epoch: 1, Owned: SetOf(3), Grants: []Grant{{Epoch: 1, VNs: SetOf(3)}}})
	ticket, err := m.Begin(3, 0)
	if err != nil {
		t.Fatal(err)
	}
	until, err := m.MayWrite(ticket, 0)
	if err != nil {
		t.Fatal(err)
	}
	m.WroteBlindly(ticket, until)
	m.End(ticket)
	if at := m.QuietAt(); at != until || m.Quiet(at-1) || !m.Quiet(at) {
		t.Errorf("quiet at %v, want %v", at, until)
	}
	observe(t, m, Slice{Epoch: 2, Draining: []Order{{2, SetOf(3)}}})
	if !m.Held().Has(3) {
		t.Error("released while the write may still succeed")
	}
	m.Ready(until)
	if m.Held().Has(3) {
		t.Error("not released after the timeout of the write")
	}
}

func TestDeprecatedSliceOfIsWhenTheKeyIsDue(t *testing.T) {
	r := Resync{Period: time.Hour, Slice: time.Minute}
	start := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, key := range []string{"a", "b", "c"} {
		due, _ := r.Tick(start, start.Add(r.Period)).At(key)
		if got, want := r.SliceOf(key, start.Add(17*time.Minute)), due.Unix()/60; got != want {
			t.Errorf("%s: slice %d, want %d", key, got, want)
		}
	}
}

func TestDeprecatedPhaseQuittingReleasesWithoutASuccessor(t *testing.T) {
	writes := coordinatorOf(2).Step(Observation{
		Members: []MemberState{{ID: "a", Session: "a", Phase: PhaseQuitting}},
		Slices:  []Slice{sliceOf("a", func(s *Slice) { s.Owned = Span(0, 2) })},
	})
	if len(writes) != 1 || !orders(writes[0].Slice.Draining).Equal(Span(0, 2)) {
		t.Errorf("writes %+v, want one that drains both Virtual Nodes", writes)
	}
}
