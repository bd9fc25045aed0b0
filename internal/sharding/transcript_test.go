package sharding_test

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/drover-sh/drover/internal/sharding"
)

// TestTranscripts runs the transcripts in testdata. Each directive is an event, followed by its results.
//
//	group v=N [mode=Eventual]        a new group; parents depend on children
//	lease m session=S                member m runs and holds its Lease with session S
//	phase m is=Leaving               the phase of m for the coordinator; the default is Serving
//	revoke m                         the Lease of m was revoked or released
//	step [by=C] [land=N]             one step of coordinator C; with land, it crashes after N writes
//	late                             the other writes of the last step succeed now
//	observe m                        m observes its slice
//	list m [resource=R] version=V    the lists of m are complete, with version V
//	gone m [resource=R]              the lists of m fail with 410 Gone
//	lost m resource=R                a watch of m fails with 410 Gone
//	event m resource=R version=V     a watch of m receives a bookmark
//	begin m vn=N, end m vn=N         a reconcile starts, and ends
//	write m vn=N resource=R version=V
//	unknown m vn=N until=T           a write without a response, which may succeed until T
//	leave m                          m starts to leave
//	read m resource=R vn=N           the source of a read
//	publish m                        m writes the status of its slice
//	renew m, now t=T                 m renews its Lease; the time is T
//	slices                           all slices
func TestTranscripts(t *testing.T) {
	stories, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(stories) == 0 {
		t.Fatalf("no stories in testdata: %v", err)
	}
	for _, path := range stories {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			var s *stage
			datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
				if d.Cmd == "group" {
					s = newStage(t, d)
					return ""
				}
				return cmp.Or(s.play(t, d), "ok")
			})
		})
	}
}

type stage struct {
	coordinator sharding.Coordinator
	members     map[string]*actor
	slices      map[string]*sharding.Slice
	version     int
	late        []sharding.Write
	now         time.Duration
}

// An actor is a member of a transcript.
type actor struct {
	*sharding.Member
	state   sharding.MemberState
	lists   []sharding.List
	watches map[sharding.Resource]sharding.Watch
	tickets map[sharding.VirtualNode][]sharding.Ticket
}

func newStage(t *testing.T, d *datadriven.TestData) *stage {
	s := &stage{members: make(map[string]*actor), slices: make(map[string]*sharding.Slice)}
	mode := cmp.Or(arg(d, "mode"), string(sharding.Exclusive))
	s.coordinator = sharding.Coordinator{Claim: "c1", Mode: sharding.Mode(mode), Assignment: sharding.Balanced{}}
	d.ScanArgs(t, "v", &s.coordinator.VirtualNodes)
	if err := s.coordinator.Validate("spec."); err != nil {
		t.Fatal(err)
	}
	return s
}

// arg returns the value of an argument; "" if it is missing.
func arg(d *datadriven.TestData, key string) string {
	for _, a := range d.CmdArgs {
		if a.Key == key {
			return strings.Join(a.Vals, ",")
		}
	}
	return ""
}

func (s *stage) play(t *testing.T, d *datadriven.TestData) string {
	t.Helper()
	switch d.Cmd {
	case "step":
		return s.step(d)
	case "late":
		late := s.late
		s.late = nil
		return s.land(late)
	case "slices":
		return s.print()
	case "now":
		s.now = duration(t, arg(d, "t"))
		return ""
	}
	name := d.CmdArgs[0].Key
	if d.Cmd == "lease" {
		return s.lease(name, arg(d, "session"))
	}
	m := s.members[name]
	if m == nil {
		t.Fatalf("%s: no member %q", d.Pos, name)
	}
	switch d.Cmd {
	case "phase":
		m.state.Phase = sharding.Phase(arg(d, "is"))
	case "revoke":
		m.state.Session = ""
		m.state.Phase = sharding.PhaseStopped
	case "renew":
		m.Renewed(m.Session(), s.now, s.now)
	case "leave":
		m.Leave()
	case "observe":
		check(t, m.Observe(*cmp.Or(s.slices[name], &sharding.Slice{}), s.now))
		return m.next(s.now)
	case "publish":
		return s.publish(name, m)
	default:
		return s.act(t, d, m)
	}
	return ""
}

// act is what happens inside a member.
func (s *stage) act(t *testing.T, d *datadriven.TestData, m *actor) string {
	res := sharding.Resource(arg(d, "resource"))
	version := sharding.Version(arg(d, "version"))
	number, _ := strconv.Atoi(arg(d, "vn"))
	vn := sharding.VirtualNode(number)
	if slices.Contains([]string{"end", "write", "unknown"}, d.Cmd) && len(m.tickets[vn]) == 0 {
		t.Fatalf("%s: %s has no ticket for %d", d.Pos, d.Cmd, vn)
	}
	switch d.Cmd {
	case "list", "gone":
		return m.answer(t, res, version, d.Cmd == "gone", s.now)
	case "lost":
		m.Lost(m.watches[res])
	case "event":
		_, err := m.Event(m.watches[res], -1, version)
		check(t, err)
	case "begin":
		ticket, err := m.Begin(vn, s.now)
		if err != nil {
			return err.Error()
		}
		m.tickets[vn] = append(m.tickets[vn], ticket)
		return ""
	case "end":
		m.End(m.tickets[vn][0])
		m.tickets[vn] = m.tickets[vn][1:]
	case "write":
		if _, err := m.MayWrite(m.tickets[vn][0], s.now); err != nil {
			return err.Error()
		}
		m.Wrote(m.tickets[vn][0], res, version)
	case "unknown":
		m.WroteUnknown(m.tickets[vn][0], duration(t, arg(d, "until")))
	case "read":
		return map[sharding.Source]string{
			sharding.FromCache: "from the cache", sharding.FromServer: "from the server", sharding.AfterWait: "waits",
		}[m.Read(res, vn)]
	default:
		t.Fatalf("%s: unknown directive %q", d.Pos, d.Cmd)
	}
	return m.next(s.now)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func duration(t *testing.T, s string) time.Duration {
	d, err := time.ParseDuration(s)
	check(t, err)
	return d
}

var stageResources = []sharding.Resource{"children", "parents"}

func (s *stage) lease(name, session string) string {
	m := s.members[name]
	if m == nil {
		m = &actor{Member: sharding.NewMember(name, "", stageResources, compareVersions, sharding.DefaultLeasePolicy())}
		s.members[name] = m
	}
	m.state = sharding.MemberState{ID: name, Session: session, Phase: sharding.PhaseServing}
	m.tickets = make(map[sharding.VirtualNode][]sharding.Ticket)
	m.lists = nil
	m.watches = make(map[sharding.Resource]sharding.Watch)
	m.StartSession(session)
	m.Renewed(session, s.now, s.now)
	return ""
}

func (s *stage) step(d *datadriven.TestData) string {
	if by := arg(d, "by"); by != "" {
		s.coordinator.Claim = by
	}
	var obs sharding.Observation
	for _, name := range sortedNames(s.members) {
		obs.Members = append(obs.Members, s.members[name].state)
	}
	for _, name := range sortedNames(s.slices) {
		obs.Slices = append(obs.Slices, *s.slices[name])
	}
	writes := s.coordinator.Step(obs)
	if land := arg(d, "land"); land != "" {
		n, _ := strconv.Atoi(land)
		s.late = writes[n:]
		writes = writes[:n]
		return s.land(writes) + fmt.Sprintf("(%d more did not land)\n", len(s.late))
	}
	return s.land(writes)
}

func (s *stage) land(writes []sharding.Write) string {
	var b strings.Builder
	for _, w := range writes {
		old := s.slices[w.Slice.Member]
		if (w.Op == sharding.Create) != (old == nil) || (old != nil && old.Version != w.Slice.Version) {
			fmt.Fprintf(&b, "%s %s: refused, the slice has changed\n", strings.ToLower(string(w.Op)), w.Slice.Member)
			continue
		}
		fmt.Fprintf(&b, "%s %s\n", strings.ToLower(string(w.Op)), slice(&w.Slice))
		if w.Op == sharding.Delete {
			delete(s.slices, w.Slice.Member)
			continue
		}
		s.put(w.Slice)
	}
	return b.String()
}

func (s *stage) put(next sharding.Slice) {
	s.version++
	next.Version = strconv.Itoa(s.version)
	s.slices[next.Member] = &next
}

func (s *stage) publish(name string, m *actor) string {
	old := s.slices[name]
	if old == nil || old.Session != m.Session() {
		return "the slice is not of this session"
	}
	next := *old
	next.Status, _ = m.Status(s.now)
	s.put(next)
	return status(next.Status)
}

func (s *stage) print() string {
	var b strings.Builder
	for _, name := range sortedNames(s.slices) {
		fmt.Fprintln(&b, slice(s.slices[name]))
	}
	return b.String()
}

// next returns the Ready of the member.
func (m *actor) next(now time.Duration) string {
	var b strings.Builder
	ready := m.Ready(now)
	for _, r := range stageResources {
		if vns := ready.Forget[r]; !vns.Empty() {
			fmt.Fprintf(&b, "forget %s %v\n", r, vns)
		}
	}
	for _, l := range ready.Lists {
		m.lists = append(m.lists, l)
		fmt.Fprintf(&b, "list %s %v\n", l.Resource, l.VNs)
	}
	for _, w := range ready.Watches {
		m.watches[w.Resource] = w
		if w.VNs.Empty() {
			fmt.Fprintf(&b, "end the watch of %s\n", w.Resource)
		} else {
			fmt.Fprintf(&b, "watch %s %v from %s\n", w.Resource, w.VNs, w.From)
		}
	}
	for _, r := range stageResources {
		if vns := m.Missing(r); !vns.Empty() {
			fmt.Fprintf(&b, "reads of %s %v wait\n", r, vns)
		}
	}
	if !ready.Serve.Empty() {
		fmt.Fprintf(&b, "serve %v\n", ready.Serve)
	}
	return b.String()
}

// answer completes or fails the running lists.
func (m *actor) answer(t *testing.T, res sharding.Resource, version sharding.Version, gone bool, now time.Duration) string {
	running := m.lists
	m.lists = nil
	for _, l := range running {
		switch {
		case res != "" && l.Resource != res:
			m.lists = append(m.lists, l)
		case gone:
			m.ListFailed(l)
		default:
			_, err := m.Listed(l, version)
			check(t, err)
		}
	}
	return m.next(now)
}

func slice(s *sharding.Slice) string {
	parts := []string{fmt.Sprintf("%s: epoch %d session %s", s.Member, s.Epoch, s.Session)}
	if !s.Owned.Empty() {
		parts = append(parts, "owns "+s.Owned.String())
	}
	for _, g := range s.Grants {
		parts = append(parts, fmt.Sprintf("granted %v@%d %s", g.VNs, g.Epoch, known(g.Known)))
	}
	for _, o := range s.Incoming {
		parts = append(parts, fmt.Sprintf("incoming %v@%d", o.VNs, o.Epoch))
	}
	for _, o := range s.Draining {
		parts = append(parts, fmt.Sprintf("draining %v@%d", o.VNs, o.Epoch))
	}
	return strings.Join(append(parts, "claim "+s.Claim), ", ")
}

func status(s sharding.SliceStatus) string {
	parts := []string{fmt.Sprintf("at epoch %d, settled %d", s.Epoch, s.Settled)}
	for _, o := range s.Warm {
		parts = append(parts, fmt.Sprintf("warm %v@%d", o.VNs, o.Epoch))
	}
	for _, r := range s.Released {
		parts = append(parts, fmt.Sprintf("released %v@%d %s", r.VNs, r.Epoch, known(r.Known)))
	}
	if s.Leaving {
		parts = append(parts, "leaving")
	}
	return strings.Join(parts, ", ")
}

func known(v *sharding.Versions) string {
	if v == nil {
		return "(nothing known)"
	}
	var parts []string
	for _, r := range slices.Sorted(func(yield func(sharding.Resource) bool) {
		for r := range *v {
			if !yield(r) {
				return
			}
		}
	}) {
		parts = append(parts, fmt.Sprintf("%s=%s", r, (*v)[r]))
	}
	return "(" + strings.Join(parts, " ") + ")"
}
