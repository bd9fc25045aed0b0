package model

import (
	"cmp"
	"slices"
	"sort"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// A plan looks for room once for each demand. The index in this file keeps the hosts in the order of FullestFirst, so that each search
// neither sorts them nor examines more of them than it needs.

// hostIndex has the hosts of a placement. It is brought up to date when it is read.
type hostIndex struct {
	shelves []*shelf
	byClass map[*Class]*shelf
	// changed are the hosts whose entries may be out of date.
	changed []*Host
	// relisted: one of them may have entered or left Placement.Hosts.
	relisted bool
	entered  int
	// zones are those of all hosts that were entered.
	zones sets.Set[string]
}

// shelf has the hosts of a class, in the order of FullestFirst.
type shelf struct {
	number int // in hostIndex.shelves
	hosts  []*Host
	// free has Host.Free of one host after the other, as that is much faster to search.
	free []int64
	// largest has for each resource the most room of a host that has been fullest in that resource; 0 if there was none.
	largest Vector
	// changed is its part of hostIndex.changed during an update.
	changed []*Host
}

// entry is what the index knows about a host.
type entry struct {
	shelf *shelf
	// serial sorts hosts as Placement.Hosts does. A substitute has the serial of the host before it, and only its id differs.
	serial, id int
	// used is the result of Host.Used by which the host is sorted.
	used float64
	// listed: the host is in Placement.Hosts. shelved: it is on its shelf. changed: it is in hostIndex.changed.
	listed, shelved, changed bool
}

func newHostIndex() hostIndex {
	return hostIndex{byClass: map[*Class]*shelf{}, zones: sets.New[string]()}
}

// enter gives a new host its shelf.
func (x *hostIndex) enter(h *Host) {
	s := x.byClass[h.Shape.Class]
	if s == nil {
		s = &shelf{number: len(x.shelves), largest: make(Vector, len(h.Free))}
		x.byClass[h.Shape.Class] = s
		x.shelves = append(x.shelves, s)
		x.zones.Insert(h.ZoneName())
	}
	h.entry = entry{shelf: s, serial: x.entered, id: x.entered}
	x.entered++
}

// touch notes that the host's free room has changed.
func (x *hostIndex) touch(h *Host) {
	if !h.entry.changed {
		h.entry.changed = true
		x.changed = append(x.changed, h)
	}
}

// relist is touch for a host that enters or leaves Placement.Hosts.
func (x *hostIndex) relist(h *Host) {
	x.relisted = true
	x.touch(h)
}

// current returns the shelves after it has updated them.
func (x *hostIndex) current() []*shelf {
	for _, h := range x.changed {
		s := h.entry.shelf
		s.changed = append(s.changed, h)
	}
	for _, h := range x.changed {
		h.entry.shelf.update()
	}
	x.changed = x.changed[:0]
	x.relisted = false
	return x.shelves
}

// members is current for a caller that needs neither the order of the hosts nor their room.
func (x *hostIndex) members() []*shelf {
	if x.relisted {
		return x.current()
	}
	return x.shelves
}

// manyChanges: from so many changed hosts on, sorting a shelf is faster than moving each of them.
const manyChanges = 500

func (s *shelf) update() {
	if len(s.changed) >= manyChanges {
		s.sort()
	} else {
		for _, h := range s.changed {
			s.move(h)
		}
	}
	s.changed = s.changed[:0]
}

func (s *shelf) sort() {
	s.hosts = slices.DeleteFunc(s.hosts, func(h *Host) bool { return h.entry.changed })
	for _, h := range s.changed {
		h.refreshEntry()
		if h.entry.listed {
			s.hosts = append(s.hosts, h)
		}
	}
	slices.SortFunc(s.hosts, compareEntries)
	s.free = s.free[:0]
	for _, h := range s.hosts {
		s.free = append(s.free, h.Free...)
	}
}

func (s *shelf) move(h *Host) {
	width := len(h.Free)
	if !h.entry.shelved {
		h.refreshEntry()
		if h.entry.listed {
			i := s.indexOf(h)
			s.hosts = slices.Insert(s.hosts, i, h)
			s.free = slices.Insert(s.free, i*width, h.Free...)
		}
		return
	}
	from := s.indexOf(h)
	h.refreshEntry()
	if !h.entry.listed {
		s.hosts = slices.Delete(s.hosts, from, from+1)
		s.free = slices.Delete(s.free, from*width, (from+1)*width)
		return
	}
	// Most hosts move by a few entries, so only those in between are shifted.
	to := from
	if from > 0 && compareEntries(h, s.hosts[from-1]) < 0 {
		to, _ = slices.BinarySearchFunc(s.hosts[:from], h, compareEntries)
		s.shift(to, from, 1, width)
	} else if from+1 < len(s.hosts) && compareEntries(h, s.hosts[from+1]) > 0 {
		passed, _ := slices.BinarySearchFunc(s.hosts[from+1:], h, compareEntries)
		to += passed
		s.shift(from+1, to+1, -1, width)
	}
	s.hosts[to] = h
	copy(s.free[to*width:], h.Free)
}

func (s *shelf) indexOf(h *Host) int {
	i, _ := slices.BinarySearchFunc(s.hosts, h, compareEntries)
	return i
}

// shift copies the entries from start to end to the indexes that differ by an offset.
func (s *shelf) shift(start, end, offset, width int) {
	copy(s.hosts[start+offset:], s.hosts[start:end])
	copy(s.free[(start+offset)*width:], s.free[start*width:end*width])
}

func (h *Host) refreshEntry() {
	used, r := h.mostUsed()
	if largest := h.entry.shelf.largest; used > 0 {
		largest[r] = max(largest[r], h.Shape.Room[r])
	}
	h.entry.used = used
	h.entry.shelved = h.entry.listed
	h.entry.changed = false
}

// compareEntries is the order of FullestFirst. No two hosts are equal in it.
func compareEntries(a, b *Host) int {
	if order := cmp.Compare(a.readiness(), b.readiness()); order != 0 {
		return order
	}
	if order := cmp.Compare(b.entry.used, a.entry.used); order != 0 {
		return order
	}
	if a.Shape != b.Shape {
		return cmp.Compare(a.Shape.Key, b.Shape.Key)
	}
	return cmp.Or(InPlanOrder(a, b), cmp.Compare(a.entry.id, b.entry.id))
}

// InPlanOrder sorts hosts of a placement as Placement.Hosts does.
func InPlanOrder(a, b *Host) int { return cmp.Compare(a.entry.serial, b.entry.serial) }

// readiness is lowest for a machine that is up, and highest for an added node.
func (n *Node) readiness() int {
	switch {
	case n.Added():
		return 2
	case n.Machine.State == StateInFlight:
		return 1
	}
	return 0
}

// Queue has hosts with room for a demand in the order of FullestFirst, but those that are being reclaimed last. The order is that of the time
// when it was made. Pods may be placed while it is in use, but it ends with the next call of Candidates or NewSkews.
type Queue []*Line

// Line is the part of a queue with the hosts of one class. Any selection of a queue's lines is a queue, too.
type Line struct {
	// Head is its first host.
	Head   *Host
	shelf  *shelf
	demand *Demand
	admits func(*Host) bool
	// next is the index on the shelf. last are the hosts that it has passed, and that come last because they are being reclaimed.
	next int
	last []*Host
}

// Candidates returns the hosts within w that have room for a new pod of d, and for which use returns true.
func (p *Placement) Candidates(d *Demand, w Where, use func(*Host) bool) (q Queue) {
	var shelves []*shelf
	if w.Host != nil {
		shelves = []*shelf{{hosts: []*Host{w.Host}, free: w.Host.Free}}
	} else {
		shelves = p.index.current()
	}
	admits := func(h *Host) bool { return use(h) && p.Room(h, d, ForNewPods) > 0 }
	for _, s := range shelves {
		if len(s.hosts) == 0 || !s.hosts[0].Shape.AcceptsPods(d) || !w.Allows(s.hosts[0].Shape) {
			continue
		}
		line := Line{shelf: s, demand: d, admits: admits, next: s.countTooFull(d)}
		if line.advance() {
			q = append(q, new(line))
		}
	}
	slices.SortFunc(q, compareLines)
	return q
}

func compareLines(a, b *Line) int {
	return cmp.Or(mathutil.TrueFirst(b.Head.Reclaiming(), a.Head.Reclaiming()), compareEntries(a.Head, b.Head))
}

// advance sets the next head, and reports whether there is one.
func (l *Line) advance() bool {
	for {
		l.next = l.shelf.nextWith(l.demand, l.next)
		if l.next == len(l.shelf.hosts) {
			break
		}
		l.Head = l.shelf.hosts[l.next]
		l.next++
		switch {
		case !l.admits(l.Head):
		case l.Head.Reclaiming():
			l.last = append(l.last, l.Head)
		default:
			return true
		}
	}
	if len(l.last) == 0 {
		return false
	}
	l.Head = l.last[0]
	l.last = l.last[1:]
	return true
}

// countTooFull returns how many of the first hosts lack the resource that they use most for a pod of d. It may miss some.
func (s *shelf) countTooFull(d *Demand) int {
	if s.largest == nil { // the shelf of a single host is not part of the index
		return 0
	}
	most := 0.0
	for r, room := range s.largest {
		switch {
		case room == 0:
		case d.Request[r] == 0:
			return 0
		default:
			most = max(most, 1-float64(d.Request[r])/float64(room))
		}
	}
	return sort.Search(len(s.hosts), func(i int) bool { return s.hosts[i].readiness() > 0 || s.hosts[i].entry.used <= most+mathutil.Tiny })
}

// nextWith returns the first index from i on of a host that may have the resources for a pod of d, or else the number of hosts.
func (s *shelf) nextWith(d *Demand, i int) int {
	request := d.Request
	dims := d.Dims
	for ; i < len(s.hosts); i++ {
		free := s.free[i*len(request):]
		// A branch for each resource would take most of the time, as the hosts lack different ones.
		var signs int64
		for _, r := range dims {
			signs |= free[r] - request[r]
		}
		if signs >= 0 {
			break
		}
	}
	return i
}

// Pop removes the first host and returns it; nil if there is none.
func (q *Queue) Pop() *Host {
	lines := *q
	if len(lines) == 0 {
		return nil
	}
	first := lines[0]
	rest := lines[1:]
	h := first.Head
	if !first.advance() {
		*q = rest
		return h
	}
	i, _ := slices.BinarySearchFunc(rest, first, compareLines)
	copy(lines, rest[:i])
	lines[i] = first
	return h
}
