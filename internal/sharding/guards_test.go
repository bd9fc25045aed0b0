package sharding

import (
	"errors"
	"maps"
	"slices"
	"testing"
)

// Each test in this file checks one condition that only matters in a rare combination of events.

func coordinatorOf(v int) Coordinator {
	return Coordinator{Claim: "c", VirtualNodes: v, Mode: Exclusive, Assignment: Balanced{}}
}

func servingMembers(ids ...string) []MemberState {
	var list []MemberState
	for _, id := range ids {
		list = append(list, MemberState{ID: id, Session: id, Phase: PhaseServing})
	}
	return list
}

func sliceOf(id string, change func(*Slice)) Slice {
	s := Slice{Member: id, Session: id, Claim: "c", Epoch: 5, Version: "1"}
	s.Status.Session = id
	change(&s)
	return s
}

// A released Virtual Node is removed from the old owner's slice before the present owner drains it. Otherwise the
// next owner could get the old owner's versions.
func TestDrainWaitsUntilAnOldReleaseIsRemoved(t *testing.T) {
	writes := coordinatorOf(2).Step(Observation{Members: servingMembers("a", "b", "c"), Slices: []Slice{
		sliceOf("a", func(s *Slice) {
			s.Draining = []Order{{3, SetOf(0)}}
			s.Status.Released = []Release{{3, SetOf(0), &Versions{}}}
		}),
		sliceOf("b", func(s *Slice) { s.Owned = Span(0, 2) }),
		sliceOf("c", func(s *Slice) {
			s.Incoming = []Order{{5, SetOf(0)}}
			s.Status.Warm = s.Incoming
		}),
	}})
	for _, w := range writes {
		if w.Slice.Member == "b" && orders(w.Slice.Draining).Has(0) {
			t.Errorf("b drains 0, which a still lists as released: %+v", w.Slice)
		}
		if w.Slice.Member == "a" && len(w.Slice.Draining) > 0 {
			t.Errorf("a's old release stays: %+v", w.Slice)
		}
	}
}

// a and b have each released a Virtual Node to the other, and crashed. Whichever write of a step fails, c gets the
// Virtual Nodes without the versions of these releases.
func TestAnOldReleaseIsNotUsedAfterACrash(t *testing.T) {
	crashed := func(id string, owned, released VirtualNode) Slice {
		return sliceOf(id, func(s *Slice) {
			s.Owned = SetOf(owned)
			s.Draining = []Order{{3, SetOf(released)}}
			s.Status.Released = []Release{{3, SetOf(released), &Versions{"r": "10"}}}
		})
	}
	for _, failing := range []string{"a", "b"} {
		all := map[string]Slice{"a": crashed("a", 0, 1), "b": crashed("b", 1, 0), "c": sliceOf("c", func(*Slice) {})}
		for step := range 5 {
			for _, w := range coordinatorOf(2).Step(Observation{Members: servingMembers("c"), Slices: slices.Collect(maps.Values(all))}) {
				if step > 0 || w.Slice.Member != failing {
					all[w.Slice.Member] = w.Slice
				}
			}
		}
		if c := all["c"]; c.Owned.Len() != 2 || slices.ContainsFunc(c.Grants, func(g Grant) bool { return g.Known != nil }) {
			t.Errorf("after a failed write of %s: c has %+v, want both Virtual Nodes without versions", failing, c)
		}
	}
}

// A step keeps announced moves that fit the shares, even if it would choose other Virtual Nodes itself.
func TestAnnouncedMovesAreKept(t *testing.T) {
	if writes := coordinatorOf(4).Step(Observation{Members: servingMembers("a", "b"), Slices: []Slice{
		sliceOf("a", func(s *Slice) { s.Owned = Span(0, 4) }),
		sliceOf("b", func(s *Slice) { s.Incoming = []Order{{5, SetOf(0, 2)}} }),
	}}); len(writes) > 0 {
		t.Errorf("0 and 2 are on their way to b, and yet: %+v", writes)
	}
}

// Responses to another order or of another session do not release or warm anything.
func TestOnlyAnswersToThisOrderCount(t *testing.T) {
	order := []Order{{4, SetOf(0)}}
	for name, status := range map[string]SliceStatus{
		"an earlier order":   {Session: "a", Warm: []Order{{3, SetOf(0)}}, Released: []Release{{Epoch: 3, VNs: SetOf(0)}}},
		"an earlier session": {Session: "x", Warm: order, Released: []Release{{Epoch: 4, VNs: SetOf(0)}}},
	} {
		s := Slice{Member: "a", Session: "a", Draining: order, Incoming: order, Status: status}
		if !s.released().Empty() || !s.warm().Empty() || !s.Held().Has(0) {
			t.Errorf("%s: released %v, warm %v, held %v", name, s.released(), s.warm(), s.Held())
		}
	}
}

// warmMember has prefetched Virtual Node 0 as of version 10.
func warmMember(t *testing.T) *Member {
	t.Helper()
	m := newMemberWith(t, Slice{Epoch: 1, Incoming: []Order{{1, SetOf(0)}}})
	return m
}

// A Virtual Node that is listed again is not warm meanwhile. If the list fails, it is repeated, even if the reason
// for it has ended.
func TestVirtualNodesThatAreListedAgainAreNotCached(t *testing.T) {
	m := warmMember(t)
	lists := observe(t, m, Slice{Epoch: 2, Owned: SetOf(0), Grants: []Grant{{Epoch: 2, VNs: SetOf(0)}}}).Lists
	if len(lists) != 1 || m.Read("r", 0) != AfterWait {
		t.Fatalf("lists %v, reads %v", lists, m.Read("r", 0))
	}
	m.ListFailed(lists[0])
	if again := m.Ready(0).Lists; len(again) != 1 {
		t.Errorf("after a failed list: %v, want it again", again)
	}
}

// Virtual Nodes that are not wanted any more are removed from a cache, even if its watch was lost before.
func TestVirtualNodesWithoutAWatchAreForgotten(t *testing.T) {
	m := warmMember(t)
	m.Lost(m.Ready(0).Watches[0])
	if got := observe(t, m, Slice{Epoch: 2}).Forget["r"]; !got.Has(0) {
		t.Errorf("forgets %v, want 0", got)
	}
}

// Events of a watch are ignored for Virtual Nodes that are being listed. So the watch is opened again after the list,
// even if it selects the same.
func TestAWatchIsReopenedAfterAList(t *testing.T) {
	m := newMemberWith(t, Slice{Epoch: 1, Incoming: []Order{{1, Span(0, 2)}}})
	old := m.Ready(0).Watches[0]
	lists := observe(t, m, Slice{Epoch: 2, Owned: SetOf(0), Incoming: []Order{{1, SetOf(1)}}, Grants: []Grant{{Epoch: 2, VNs: SetOf(0)}}}).Lists
	if news, err := m.Event(old, 0, "13"); news || err != nil {
		t.Errorf("an event of what is being listed: %v, %v, want it ignored", news, err)
	}
	listed(t, m, lists[0], "12") // as of before the event
	next := m.Ready(0).Watches
	if len(next) != 1 || !next[0].VNs.Equal(Span(0, 2)) || next[0].From != "12" {
		t.Fatalf("watches %v, want 0-1 from 12", next)
	}
	for _, e := range []struct {
		watch   Watch
		vn      VirtualNode
		version Version
		want    bool
	}{
		{old, 0, "14", false},     // replaced
		{next[0], 0, "13", true},  // missed before
		{next[0], 1, "13", false}, // seen before
		{next[0], 1, "14", true},
	} {
		if got, err := m.Event(e.watch, e.vn, e.version); got != e.want || err != nil {
			t.Errorf("event %+v: %v, %v", e, got, err)
		}
	}
}

// A watch that also selects Virtual Nodes of other members is replaced when no Virtual Node moves any more.
func TestWatchesAreNarrowedWhenNothingMoves(t *testing.T) {
	m := newMemberWith(t, Slice{Epoch: 1, Owned: Span(0, 4), Grants: []Grant{{Epoch: 1, VNs: Span(0, 4)}}})
	m.Ready(0)
	if w := observe(t, m, Slice{Epoch: 2, Owned: Span(0, 2), Draining: []Order{{2, Span(2, 2)}}}).Watches; len(w) != 0 {
		t.Errorf("watches %v while Virtual Nodes move, want none", w)
	}
	if w := observe(t, m, Slice{Epoch: 3, Owned: Span(0, 2)}).Watches; len(w) != 1 || !w[0].VNs.Equal(Span(0, 2)) || w[0].From != "10" {
		t.Errorf("watches %v, want 0-1 from 10", w)
	}
	if w := observe(t, m, Slice{Epoch: 4}).Watches; len(w) != 1 || !w[0].VNs.Empty() {
		t.Errorf("watches %v, want the end of the last one", w)
	}
}

// No event has the version of an object that has moved to another member. The member waits for it for a limited time,
// and then lists.
func TestVersionsWithoutAnEventAreListed(t *testing.T) {
	m := warmMember(t)
	m.Ready(0)
	next := observe(t, m, Slice{Epoch: 2, Owned: SetOf(0), Grants: []Grant{{2, SetOf(0), &Versions{"r": "11"}}}})
	if len(next.Lists) != 0 || next.Again != behindPatience || m.Read("r", 0) != AfterWait {
		t.Errorf("at once: %+v, want to wait until %v", next, behindPatience)
	}
	lists := m.Ready(behindPatience).Lists
	if len(lists) != 1 {
		t.Fatalf("after %v: lists %v, want one", behindPatience, lists)
	}
	listed(t, m, lists[0], "12")
	if !m.Ready(behindPatience).Serve.Has(0) {
		t.Error("0 is not served after the list")
	}
}

// A new session waits until no pending write of the old one can succeed.
func TestASessionBeginsAfterTheLastWrite(t *testing.T) {
	timeout := DefaultLeasePolicy().RequestTimeout
	for _, answered := range []bool{false, true} {
		m := newMemberWith(t, Slice{Epoch: 1, Owned: SetOf(0), Grants: []Grant{{Epoch: 1, VNs: SetOf(0)}}})
		ticket, err := m.Begin(0, 3)
		if err != nil {
			t.Fatal(err)
		}
		until, err := m.MayWrite(ticket, 4)
		if err != nil || until != 4+timeout {
			t.Fatalf("MayWrite: %v, %v", until, err)
		}
		if answered {
			m.Answered(until)
		}
		m.StartSession("t")
		if m.Quiet(until-1) != answered || m.Acquire(until-1) != answered || m.Acquire(until) == answered {
			t.Errorf("answered %t: the Lease is acquired at another time than that of the last write", answered)
		}
		if m.Acquire(until + 1) {
			t.Error("a session may try a second time to acquire its Lease")
		}
	}
}

// A response that arrives after the deadline that it would set is ignored. The new session has not expired, and tries
// again.
func TestALateFirstResponseIsIgnored(t *testing.T) {
	m := NewMember("m", "", []Resource{"r"}, numeric, DefaultLeasePolicy())
	m.StartSession("s")
	late := DefaultLeasePolicy().RenewDeadline
	m.Renewed("s", 0, late)
	if m.Expired(late) {
		t.Error("a session that never held its Lease has expired")
	}
	m.Renewed("other", late, late)
	if _, err := m.Begin(0, late); !errors.Is(err, ErrFenced) {
		t.Errorf("an answer to another session counts: %v", err)
	}
}

// If a slice was edited by hand, or the member has missed a grant, cached objects are listed again.
func TestUnexplainedOwnershipIsListed(t *testing.T) {
	m := warmMember(t)
	lists := observe(t, m, Slice{Epoch: 2, Owned: SetOf(0)}).Lists
	if _, err := m.Begin(0, 0); !errors.Is(err, ErrBlocked) || len(lists) != 1 {
		t.Errorf("Begin: %v, lists %v, want %v and a list of 0", err, lists, ErrBlocked)
	}
}

// The next owner needs the version of a deletion, which only the watch has. The Virtual Node is released when the
// version is known, or after a timeout.
func TestDeletionsAreReleasedWithTheirVersion(t *testing.T) {
	timeout := DefaultLeasePolicy().RequestTimeout
	for name, tc := range map[string]struct {
		succeeded, seen bool
		at              Instant
		want            *Versions
	}{
		"seen":                 {true, true, 0, &Versions{"r": "12"}},
		"not seen yet":         {true, false, timeout - 1, nil},
		"not seen in time":     {true, false, timeout, nil},
		"refused":              {false, false, 0, &Versions{"r": "10"}},
		"seen, though refused": {false, true, 0, &Versions{"r": "12"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemberWith(t, Slice{Epoch: 1, Owned: SetOf(0), Grants: []Grant{{Epoch: 1, VNs: SetOf(0)}}})
			ticket, err := m.Begin(0, 0)
			if err != nil {
				t.Fatal(err)
			}
			m.Deleting(ticket, "r", "o")
			if tc.seen {
				m.Deleted("r", "o", "12")
			}
			m.DeletionAnswered(ticket, "r", "o", tc.succeeded, 0)
			m.End(ticket)
			observe(t, m, Slice{Epoch: 2, Draining: []Order{{2, SetOf(0)}}})
			s, _ := m.Status(tc.at)
			if released := tc.want != nil || tc.at == timeout; released != (len(s.Released) == 1) {
				t.Fatalf("releases %+v", s.Released)
			} else if released && !(SliceStatus{Released: s.Released}).equal(SliceStatus{Released: []Release{{2, SetOf(0), tc.want}}}) {
				t.Errorf("releases %+v with %v, want %v", s.Released, s.Released[0].Known, tc.want)
			}
		})
	}
}

// If a slice was edited by hand, its Virtual Nodes are served after a few lists.
func TestSlicesEditedByHandAreServed(t *testing.T) {
	for name, s := range map[string]Slice{
		"a grant of Virtual Nodes that are not owned": {Epoch: 6, Owned: SetOf(0), Grants: []Grant{{Epoch: 6, VNs: Span(0, 3)}}},
		"a grant with a future epoch":                 {Epoch: 6, Owned: SetOf(0), Grants: []Grant{{Epoch: 9, VNs: SetOf(0)}}},
		"a version that does not exist":               {Epoch: 6, Owned: SetOf(0), Grants: []Grant{{6, SetOf(0), &Versions{"r": "1000"}}}},
		"another share with the same epoch":           {Epoch: 5, Owned: SetOf(0)},
		"another share with an earlier epoch":         {Epoch: 3, Owned: SetOf(0)},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemberWith(t, Slice{Version: "1", Epoch: 5, Owned: SetOf(1), Grants: []Grant{{Epoch: 5, VNs: SetOf(1)}}})
			s.Version = "2"
			next := observe(t, m, s)
			for range 2 {
				for _, l := range next.Lists {
					listed(t, m, l, "10")
				}
				next = m.Ready(behindPatience)
			}
			if len(next.Lists) > 0 || !m.Served().Equal(SetOf(0)) || m.Moving() || m.Slice().Version != "2" {
				t.Errorf("lists %v, serves %v, moving %t, slice %+v", next.Lists, m.Served(), m.Moving(), m.Slice())
			}
		})
	}
}

// A released Virtual Node belongs to another member. If it comes back without a grant, it is listed again.
func TestReleasedVirtualNodesAreListedAgain(t *testing.T) {
	m := warmMember(t)
	observe(t, m, Slice{Epoch: 2, Owned: SetOf(0), Grants: []Grant{{2, SetOf(0), &Versions{"r": "10"}}}})
	observe(t, m, Slice{Epoch: 3, Draining: []Order{{3, SetOf(0)}}})
	observe(t, m, Slice{Epoch: 4, Incoming: []Order{{4, SetOf(0)}}, Draining: []Order{{3, SetOf(0)}}})
	observe(t, m, Slice{Epoch: 5, Owned: SetOf(0)})
	if m.Read("r", 0) != AfterWait {
		t.Error("0 is read from the cache")
	}
}

// A resource may be added to the group after a member has started. The member does not report its writes of that
// resource, so the next owner lists it.
func TestVersionsOfOtherResourcesAreNotReported(t *testing.T) {
	m := warmMember(t)
	observe(t, m, Slice{Epoch: 2, Owned: SetOf(0), Grants: []Grant{{2, SetOf(0), &Versions{"r": "10", "added": "10"}}}})
	observe(t, m, Slice{Epoch: 3, Draining: []Order{{3, SetOf(0)}}})
	s, _ := m.Status(0)
	if want := []Release{{3, SetOf(0), &Versions{"r": "10"}}}; !(SliceStatus{Released: s.Released}).equal(SliceStatus{Released: want}) {
		t.Errorf("releases %+v with %v, want only the version of r", s.Released, s.Released[0].Known)
	}
}

// If a member's slice is deleted, others may own its Virtual Nodes. The member stops immediately, not at the next
// renewal of its Lease.
func TestAMemberWithoutItsSliceStops(t *testing.T) {
	m := warmMember(t)
	observe(t, m, Slice{Epoch: 2, Owned: SetOf(0), Grants: []Grant{{2, SetOf(0), &Versions{"r": "10"}}}})
	ticket, err := m.Begin(0, 0)
	if err != nil {
		t.Fatal(err)
	}
	m.Removed()
	m.Renewed("s", 1, 1)
	if _, err := m.MayWrite(ticket, 1); !errors.Is(err, ErrFenced) || !m.Expired(1) {
		t.Errorf("MayWrite: %v, expired %t", err, m.Expired(1))
	}
}

// The next owner must not read older objects than the previous one, which may have acted on them without writing them.
func TestTheNextOwnerWaitsForWhatThePreviousOneHasRead(t *testing.T) {
	for name, read := range map[string]func(*Member, Watch){
		"by an event": func(m *Member, w Watch) {
			if news, err := m.Event(w, 0, "15"); !news || err != nil {
				t.Errorf("event: news %t, %v", news, err)
			}
		},
		"by a list": func(m *Member, _ Watch) { m.Saw(0, "r", "15") },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t, "r")
			next := observe(t, m, Slice{Epoch: 1, Incoming: []Order{{1, SetOf(0)}}})
			listed(t, m, next.Lists[0], "10")
			read(m, m.Ready(0).Watches[0])
			observe(t, m, Slice{Epoch: 2, Owned: SetOf(0), Grants: []Grant{{2, SetOf(0), &Versions{"r": "10"}}}})
			observe(t, m, Slice{Epoch: 3, Draining: []Order{{3, SetOf(0)}}})
			s, _ := m.Status(0)
			if len(s.Released) != 1 || s.Released[0].Known == nil || (*s.Released[0].Known)["r"] != "15" {
				t.Errorf("released %+v, want version 15 of r", s.Released)
			}
		})
	}
}
