package sharding

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// These tests check the statements in sections 5.3 to 5.5 of "Cache-Consistent Dynamic Load Balancing for Kubernetes
// Controllers" and in Algorithms 1 to 3, in the paper's order. Test names have the section, and comments the
// statement in our words. Where this package differs from the paper, the test shows how, and why.

// numeric compares versions as apimachinery does, for well-formed ones.
func numeric(a, b Version) (int, error) {
	x, errA := strconv.Atoi(string(a))
	y, errB := strconv.Atoi(string(b))
	return x - y, errors.Join(errA, errB)
}

var paperResources = []Resource{"parents", "children", "gates"}

// newMember returns the member m, which holds its Lease at time 0 with session s.
func newMember(t *testing.T, resources ...Resource) *Member {
	t.Helper()
	return memberOf("m", "s", resources...)
}

// newMemberWith returns a member of resource r that has observed a slice, and has made its lists.
func newMemberWith(t *testing.T, s Slice) *Member {
	t.Helper()
	m := newMember(t, "r")
	for _, l := range observe(t, m, s).Lists {
		listed(t, m, l, "10")
	}
	return m
}

func memberOf(id, session string, resources ...Resource) *Member {
	m := NewMember(id, "", resources, numeric, DefaultLeasePolicy())
	m.StartSession(session)
	m.Renewed(session, 0, 0)
	return m
}

// observe reports a slice of the member m and returns the resulting Ready.
func observe(t *testing.T, m *Member, s Slice) Ready {
	t.Helper()
	s.Member = "m"
	s.Session = "s"
	if err := m.Observe(s, 0); err != nil {
		t.Fatal(err)
	}
	return m.Ready(0)
}

func listed(t *testing.T, m *Member, l List, version Version) {
	t.Helper()
	if _, err := m.Listed(l, version); err != nil {
		t.Fatal(err)
	}
}

// group is a coordinator with members that have observed and handled everything.
type group struct {
	t *testing.T
	Coordinator
	slices  []Slice
	members map[string]*Member
	states  []MemberState
	version int
}

func newGroup(t *testing.T, mode Mode, v int) *group {
	return &group{t: t, members: make(map[string]*Member),
		Coordinator: Coordinator{Claim: "c", VirtualNodes: v, Mode: mode, Assignment: Balanced{}}}
}

func (g *group) join(ids ...string) {
	for _, id := range ids {
		g.members[id] = memberOf(id, id+"-1", paperResources...)
		g.states = append(g.states, MemberState{ID: id, Session: id + "-1", Phase: PhaseServing})
	}
}

// step runs one step of the coordinator, with all its writes.
func (g *group) step() int {
	writes := g.Step(Observation{Slices: g.slices, Members: g.states})
	for _, w := range writes {
		g.version++
		w.Slice.Version = strconv.Itoa(g.version)
		i := slices.IndexFunc(g.slices, func(s Slice) bool { return s.Member == w.Slice.Member })
		switch w.Op {
		case Create:
			g.slices = append(g.slices, w.Slice)
		case Update:
			g.slices[i] = w.Slice
		case Delete:
			g.slices = slices.Delete(g.slices, i, i+1)
		}
	}
	return len(writes)
}

// act lets a member observe its slice, complete its lists, and write its status.
func (g *group) act(id string) {
	g.t.Helper()
	i := slices.IndexFunc(g.slices, func(s Slice) bool { return s.Member == id })
	if i < 0 {
		return
	}
	m := g.members[id]
	if err := m.Observe(g.slices[i], 0); err != nil {
		g.t.Fatal(err)
	}
	for _, l := range m.Ready(0).Lists {
		g.version++
		listed(g.t, m, l, Version(strconv.Itoa(g.version)))
	}
	g.slices[i].Status, _ = m.Status(0)
}

// settle continues until there is nothing to do.
func (g *group) settle() {
	g.t.Helper()
	for range 50 {
		n := g.step()
		for _, s := range g.states {
			g.act(s.ID)
		}
		if n == 0 && g.step() == 0 {
			return
		}
	}
	g.t.Fatal("the group does not settle")
}

func (g *group) owned() map[string]Set {
	owned := make(map[string]Set)
	for _, s := range g.slices {
		owned[s.Member] = s.Owned
	}
	return owned
}

// 5.3: consistent hashing minimizes the number of objects that move. When an instance joins, objects move only to it;
// when one leaves, only from it.
func TestPaper_5_3_ConsistentHashingMovesOnlyWhatItMust(t *testing.T) {
	three := ConsistentHash{}.Assign(make(Placement, 1000), serving(3))
	four := ConsistentHash{}.Assign(three, serving(4))
	for vn := range three {
		if three[vn] != four[vn] && four[vn] != "m003" {
			t.Errorf("Virtual Node %d went from %s to %s, neither of which has come or gone", vn, three[vn], four[vn])
		}
	}
	if n := moves(three, four); n < 100 || n > 500 {
		t.Errorf("%d of 1000 Virtual Nodes moved to the fourth member, want about 250", n)
	}
}

// 5.3.1, first stage: the Virtual Node of an object is the hash of its key modulo V. It does not depend on the
// instances.
func TestPaper_5_3_1_FirstStageIsConstant(t *testing.T) {
	for i := range 100 {
		key := fmt.Sprintf("key-%d", i)
		if a, b := VirtualNodeOf(key, 200), VirtualNodeOf(key, 200); a != b || a < 0 || a >= 200 {
			t.Errorf("%s is in %d and in %d of 200", key, a, b)
		}
	}
}

// 5.3.1, Owner(object) = ConsistentHash(hash(objectKey) mod V): the owner depends only on the key, V and the members,
// and is computed per Virtual Node, not per object.
func TestPaper_5_3_1_OwnerFollowsFromKeyAndMembers(t *testing.T) {
	owners := ConsistentHash{}.Assign(make(Placement, 200), serving(5))
	again := ConsistentHash{}.Assign(Balanced{}.Assign(make(Placement, 200), serving(2)), serving(5))
	if diff := cmp.Diff(owners, again); diff != "" {
		t.Errorf("the ring depends on who had what: %s", diff)
	}
}

// 5.3.1: no label changes when instances join or leave. The simulation checks this as I5. Neither a Step's writes nor
// a Member's Ready can refer to an object: they have only slices, and Virtual Nodes of a resource.

// 5.4.1: all replicas read the members from the same place, and the hash of the ring is deterministic. Two
// coordinators decide the same from the same objects.
func TestPaper_5_4_1_EveryReplicaDecidesTheSame(t *testing.T) {
	for name, a := range map[string]Assignment{"ring": ConsistentHash{}, "balanced": Balanced{}} {
		g := newGroup(t, Exclusive, 50)
		g.Assignment = a
		g.join("a", "b", "c")
		g.step()
		obs := Observation{Slices: g.slices, Members: g.states}
		turned := Observation{Slices: slices.Clone(g.slices), Members: slices.Clone(g.states)}
		slices.Reverse(turned.Slices)
		slices.Reverse(turned.Members)
		if diff := cmp.Diff(g.Step(obs), g.Step(turned)); diff != "" {
			t.Errorf("%s: the order in which objects are read matters: %s", name, diff)
		}
	}
}

// 5.4.1: exactly the instances with a changed assignment are notified. Here, the other slices are not written.
func TestPaper_5_4_1_OnlyChangedAssignmentsAreWritten(t *testing.T) {
	g := newGroup(t, Eventual, 12)
	g.Assignment = ConsistentHash{Replicas: 1}
	g.join("a", "b", "c", "d")
	g.settle()
	before := g.owned()
	epochs := make(map[string]Epoch)
	for _, s := range g.slices {
		epochs[s.Member] = s.Epoch
	}
	g.join("e")
	g.settle()
	for _, s := range g.slices {
		if changed := !before[s.Member].Equal(s.Owned); s.Member != "e" && changed != (s.Epoch != epochs[s.Member]) {
			t.Errorf("%s: changed %v, but epoch %d became %d", s.Member, changed, epochs[s.Member], s.Epoch)
		}
	}
}

// Algorithm 1: compare the new assignment with the previous one, and list only what is new. Then watch everything.
func TestPaper_Algorithm1_ListsOnlyWhatIsNew(t *testing.T) {
	m := newMember(t, paperResources...)
	first := observe(t, m, Slice{Epoch: 1, Owned: Span(0, 4), Grants: []Grant{{1, Span(0, 4), nil}}}).Lists
	if len(first) != 3 || !first[0].VNs.Equal(Span(0, 4)) {
		t.Fatalf("first assignment: lists %v, want 0-3 of all three resources", first)
	}
	for _, l := range first {
		listed(t, m, l, "10")
	}
	next := observe(t, m, Slice{Epoch: 2, Owned: Span(2, 4), Grants: []Grant{{2, Span(4, 2), nil}}})
	for _, l := range next.Lists {
		if !l.VNs.Equal(Span(4, 2)) {
			t.Errorf("lists %v of %s, want only 4-5, which is new", l.VNs, l.Resource)
		}
		listed(t, m, l, "20")
	}
	// Objects of other instances are removed from the caches (section 6.4.2), but not reported as deleted.
	for r, vns := range next.Forget {
		if !vns.Equal(Span(0, 2)) {
			t.Errorf("forgets %v of %s, want 0-1", vns, r)
		}
	}
	if watches := m.Ready(0).Watches; len(next.Lists) != 3 || len(next.Forget) != 3 || len(watches) != 3 ||
		!watches[0].VNs.Equal(Span(2, 4)) || watches[0].From != "10" {
		t.Errorf("%+v, then watches %v: want all three resources listed and forgotten in part, and watched from 10 for 2-5", next, watches)
	}
}

// 5.4.1: a change during a list is not lost. In the paper, the lists run one after the other. Here, the second list
// starts immediately, for the Virtual Nodes that are not in the first one. If both have a Virtual Node, the result of
// the second is used.
func TestPaper_5_4_1_ChangeDuringAList(t *testing.T) {
	m := newMember(t, "r")
	grants := []Grant{{1, Span(0, 2), nil}, {2, Span(2, 1), nil}}
	first := observe(t, m, Slice{Epoch: 1, Owned: Span(0, 2), Grants: grants[:1]}).Lists
	second := observe(t, m, Slice{Epoch: 2, Owned: Span(0, 3), Grants: grants}).Lists
	if len(second) != 1 || !second[0].VNs.Equal(Span(2, 1)) {
		t.Fatalf("second list: %v, want 2 only: 0-1 is being listed", second)
	}
	listed(t, m, second[0], "12")
	if m.Read("r", 2) != FromCache || m.Read("r", 0) != AfterWait {
		t.Error("after the second list 2 should be served and 0 not")
	}
	listed(t, m, first[0], "11")
	if m.Read("r", 0) != FromCache {
		t.Error("after the first list 0 should be served")
	}
}

// Algorithm 2: before Reconcile, queued objects of other instances are skipped. Here, the same check is made before
// every write, too.
func TestPaper_Algorithm2_CheckBeforeReconcile(t *testing.T) {
	g := newGroup(t, Eventual, 10)
	g.join("a")
	g.settle()
	a := g.members["a"]
	ticket, err := a.Begin(9, 0)
	if err != nil {
		t.Fatal(err)
	}
	g.join("b")
	g.settle()
	if _, err := a.Begin(9, 0); !errors.Is(err, ErrNotOwned) {
		t.Errorf("Begin of what is b's: %v", err)
	}
	if _, err := a.MayWrite(ticket, 0); !errors.Is(err, ErrNotOwned) {
		t.Errorf("MayWrite of a reconcile that began before: %v", err)
	}
	if _, err := a.Begin(0, 0); err != nil {
		t.Errorf("Begin of what a has kept: %v", err)
	}
}

// 5.4.2: the hash key can be set on the object. A parent and a child with the same key are in the same Virtual Node,
// and so have the same owner. Here, a child has its controller owner's key without an annotation.
func TestPaper_5_4_2_ParentAndChildTogether(t *testing.T) {
	parent := ObjectRef{"example.org", "Parent", "ns", "p"}
	child := ObjectRef{"example.org", "Child", "ns", "c"}
	key := HashKey("", "", parent)
	if VirtualNodeOf(HashKey("", key, child), 200) != VirtualNodeOf(key, 200) {
		t.Error("a child with a controller owner is elsewhere")
	}
	if VirtualNodeOf(HashKey("k", "", parent), 200) != VirtualNodeOf(HashKey("k", "", child), 200) {
		t.Error("objects with the same annotation are apart")
	}
}
