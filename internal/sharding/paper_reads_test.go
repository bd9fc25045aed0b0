package sharding

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// reading returns where to read each resource in vn from.
func reading(m *Member, vn VirtualNode) map[Resource]Source {
	from := make(map[Resource]Source)
	for _, r := range []Resource{"parents", "children"} {
		from[r] = m.Read(r, vn)
	}
	return from
}

// 5.5.1: reads block from the detection of a change until the list is in the cache. 5.5.2: so do reads of
// dependencies. In the paper, these are configured per resource. Here, all resources of the group depend on each
// other.
func TestPaper_5_5_ReadsBlockFromTheChangeToTheList(t *testing.T) {
	m := newMember(t, "parents", "children")
	lists := observe(t, m, Slice{Epoch: 1, Owned: Span(0, 2), Grants: []Grant{{1, Span(0, 2), nil}}}).Lists
	for _, step := range []struct {
		list string
		want map[Resource]Source
		err  error
	}{
		{"", map[Resource]Source{"parents": AfterWait, "children": AfterWait}, ErrBlocked},
		{"parents", map[Resource]Source{"parents": FromCache, "children": AfterWait}, ErrBlocked},
		{"children", map[Resource]Source{"parents": FromCache, "children": FromCache}, nil},
	} {
		for _, l := range lists {
			if string(l.Resource) == step.list {
				listed(t, m, l, "10")
			}
		}
		if diff := cmp.Diff(step.want, reading(m, 1)); diff != "" {
			t.Errorf("after the list of %q: %s", step.list, diff)
		}
		if _, err := m.Begin(1, 0); !errors.Is(err, step.err) {
			t.Errorf("after the list of %q a reconcile begins with %v, want %v", step.list, err, step.err)
		}
	}
}

// 5.5.1: only the objects of new Virtual Nodes are listed. Unlike in the paper, only reads of these block.
func TestPaper_5_5_1_RetainedVirtualNodesNeverBlock(t *testing.T) {
	g := newGroup(t, Exclusive, 10)
	g.join("a", "b")
	g.settle()
	kept := g.owned()["a"]
	g.states[1].Session = ""
	g.states[1].Phase = PhaseStopped
	g.step()
	g.step()
	a := g.members["a"]
	if err := a.Observe(g.slices[0], 0); err != nil {
		t.Fatal(err)
	}
	for vn := range VirtualNode(10) {
		want := AfterWait
		if kept.Has(vn) {
			want = FromCache
		}
		if got := a.Read("parents", vn); got != want {
			t.Errorf("read in %d, kept %v: %v, want %v", vn, kept, got, want)
		}
	}
}

// 5.5.3: each change has an id that only grows. Here it is the epoch; the group's epoch is the highest of its slices.
func TestPaper_5_5_3_EpochsOnlyGrow(t *testing.T) {
	g := newGroup(t, Exclusive, 12)
	last := Epoch(0)
	for _, change := range []func(){
		func() { g.join("a") },
		func() { g.join("b") },
		func() { g.states[0].Phase = PhaseUnready },
		func() {
			g.states[0].Session = ""
			g.states[0].Phase = PhaseStopped
		},
		func() { g.join("c") },
	} {
		change()
		g.settle()
		top := Epoch(0)
		for _, s := range g.slices {
			top = max(top, s.Epoch)
		}
		if top <= last {
			t.Errorf("epoch %d after %d", top, last)
		}
		last = top
	}
}

// 5.5.3 and Algorithm 3, the paper's example: change 2 arrives while the list for change 1 is running. Reads are
// blocked until the list for change 2 is complete, even if the one for change 1 has completed or failed.
func TestPaper_Algorithm3_TwoChangesInARow(t *testing.T) {
	for _, fails := range []bool{false, true} {
		m := newMember(t, "r")
		first := observe(t, m, Slice{Epoch: 1, Owned: Span(0, 2), Grants: []Grant{{1, Span(0, 2), nil}}}).Lists
		second := observe(t, m, Slice{Epoch: 2, Owned: Span(0, 2), Grants: []Grant{{2, Span(0, 2), nil}}}).Lists
		if len(first) != 1 || len(second) != 1 {
			t.Fatalf("lists %v and %v, want one for each change", first, second)
		}
		if fails {
			m.ListFailed(first[0])
		} else {
			listed(t, m, first[0], "10")
		}
		if lists := m.Ready(0).Lists; len(lists) != 0 || m.Read("r", 0) != AfterWait {
			t.Errorf("after the list of 1: reads %v, lists %v, want to wait for the list of 2", m.Read("r", 0), lists)
		}
		if s, _ := m.Status(0); s.Epoch != 2 || s.Settled >= 2 {
			t.Errorf("after the list of 1: status %+v, want 2 not settled", s)
		}
		listed(t, m, second[0], "11")
		if s, _ := m.Status(0); s.Settled != 2 || m.Read("r", 0) != FromCache {
			t.Errorf("after the list of 2: reads %v, status %+v", m.Read("r", 0), s)
		}
	}
}

// 6.3.4: one id is enough for all resources, since the members change for all at the same time. The versions that a
// previous owner reports are per resource, since only resourceVersions of the same resource can be compared.
func TestPaper_6_3_4_VersionsAreOfOneResource(t *testing.T) {
	m := newMember(t, "parents", "children")
	for _, l := range observe(t, m, Slice{Epoch: 1, Incoming: []Order{{1, Span(0, 1)}}}).Lists {
		listed(t, m, l, map[Resource]Version{"parents": "100", "children": "7"}[l.Resource])
	}
	watches := m.Ready(0).Watches
	observe(t, m, Slice{Epoch: 2, Owned: Span(0, 1), Grants: []Grant{{2, Span(0, 1), &Versions{"parents": "90", "children": "8"}}}})
	if diff := cmp.Diff(map[Resource]Source{"parents": FromCache, "children": AfterWait}, reading(m, 0)); diff != "" {
		t.Errorf("parents at 100 have reached 90, children at 7 have not reached 8: %s", diff)
	}
	for _, w := range watches {
		if w.Resource == "children" {
			if _, err := m.Event(w, -1, "8"); err != nil || m.Read("children", 0) != FromCache {
				t.Errorf("children at 8 are read %v (%v)", m.Read("children", 0), err)
			}
		}
	}
}

// 8, first problem: two instances may own an object for a moment. In mode Exclusive, two slices never have the same
// Virtual Node, even if coordinators crash in any step.
func TestPaper_8_NeverTwoOwners(t *testing.T) {
	g := newGroup(t, Exclusive, 9)
	g.join("a", "b")
	g.settle()
	g.join("c")
	for range 12 {
		g.step()
		for i := range g.slices {
			for k := range g.slices[:i] {
				if both := g.slices[i].Held().Intersect(g.slices[k].Held()); !both.Empty() {
					t.Fatalf("%s and %s both hold %v", g.slices[i].Member, g.slices[k].Member, both)
				}
			}
		}
		for _, id := range []string{"c", "a", "b"} {
			g.act(id)
		}
	}
	if got := g.owned()["c"].Len(); got != 3 {
		t.Errorf("c ended with %d of 9", got)
	}
}

// 8, second problem: an instance's Get does not find an object of another instance. Here the API server is read
// instead.
func TestPaper_8_ReadsOfOthersObjectsGoToTheServer(t *testing.T) {
	g := newGroup(t, Exclusive, 4)
	g.join("a", "b")
	g.settle()
	for vn := range g.owned()["b"].All() {
		if got := g.members["a"].Read("children", vn); got != FromServer {
			t.Errorf("a reads in %d, which is b's, %v", vn, got)
		}
	}
}

// An error names a version that cannot be compared. Reads wait until a list has a valid one.
func TestVersionsThatCannotBeComparedAreNamed(t *testing.T) {
	m := newMember(t, "children")
	for _, l := range observe(t, m, Slice{Epoch: 1, Incoming: []Order{{1, Span(0, 1)}}}).Lists {
		listed(t, m, l, "7")
	}
	watches := m.Ready(0).Watches
	expect := func(what string, err error, version string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), version) || m.Read("children", 0) != AfterWait {
			t.Errorf("%s: error %v, reads %v, want an error that names %s, and reads to wait", what, err, m.Read("children", 0), version)
		}
	}
	expect("grant", m.Observe(Slice{Member: "m", Session: "s", Epoch: 2, Owned: Span(0, 1),
		Grants: []Grant{{2, Span(0, 1), &Versions{"children": "x"}}}}, 0), `"x"`)
	_, err := m.Event(watches[0], 0, "z")
	expect("event", err, `"z"`)
	lists := m.Ready(0).Lists
	_, err = m.Listed(lists[0], "y")
	expect("list", err, `"y"`)
	listed(t, m, m.Ready(0).Lists[0], "9")
	if m.Read("children", 0) != FromCache {
		t.Error("a list does not end the wait")
	}
}
