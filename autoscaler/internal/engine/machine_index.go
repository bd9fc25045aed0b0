package engine

import (
	"maps"
	"slices"
	"strings"

	"github.com/drover-sh/drover/autoscaler/internal/engine/lazymap"
	"github.com/drover-sh/drover/autoscaler/internal/engine/stock"
)

// machineIndex has the machines of a cluster. Its zero value is empty.
type machineIndex struct {
	// byID is changed only by insert and delete.
	byID map[string]*machine
	// order and pools are rebuilt after a machine was inserted or deleted.
	order []*machine
	pools map[stock.Pool][]*machine
}

// insert adds a machine. Its pool must not change until it is deleted.
func (s *machineIndex) insert(m *machine) {
	lazymap.Put(&s.byID, m.ID, m)
	s.order = nil
}

// delete is the reverse of insert.
func (s *machineIndex) delete(m *machine) {
	delete(s.byID, m.ID)
	s.order = nil
}

// sorted returns the machines sorted by ID. The slice is not modified later.
func (s *machineIndex) sorted() []*machine {
	if s.order == nil {
		s.order = slices.SortedFunc(maps.Values(s.byID), func(a, b *machine) int { return strings.Compare(a.ID, b.ID) })
		s.pools = map[stock.Pool][]*machine{}
		for _, m := range s.order {
			s.pools[m.pool()] = append(s.pools[m.pool()], m)
		}
	}
	return s.order
}

// in returns the machines of a pool, sorted by ID.
func (s *machineIndex) in(p stock.Pool) []*machine {
	s.sorted()
	return s.pools[p]
}

func (s *machineIndex) count(is func(*machine) bool) (n int) {
	for _, m := range s.sorted() {
		if is(m) {
			n++
		}
	}
	return n
}

// staying counts the machines of a pool that are not being removed.
func (s *machineIndex) staying(at stock.Pool) (n int32) {
	for _, m := range s.in(at) {
		if (m.inFlight() || m.State == Active) && !m.leaving() {
			n++
		}
	}
	return n
}
