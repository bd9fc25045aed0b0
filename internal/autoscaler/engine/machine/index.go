package machine

import (
	"maps"
	"slices"
	"strings"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/base/maputil"
)

// Index has the machines of a cluster. Its zero value is empty.
type Index struct {
	// ByID is changed only by Insert and Delete.
	ByID map[string]*Machine
	// Source is that of inventory.Usage. It may be nil.
	Source func(inventory.Pool) inventory.Pool
	// order and pools are rebuilt after a machine was inserted or deleted.
	order []*Machine
	pools map[inventory.Pool][]*Machine
}

// Insert adds a machine. Its pool must not change until it is deleted.
func (s *Index) Insert(m *Machine) {
	maputil.Put(&s.ByID, m.ID, m)
	s.order = nil
}

// Delete is the reverse of Insert.
func (s *Index) Delete(m *Machine) {
	delete(s.ByID, m.ID)
	s.order = nil
}

// Sorted returns the machines sorted by ID. The slice is not modified later.
func (s *Index) Sorted() []*Machine {
	if s.order == nil {
		s.order = slices.SortedFunc(maps.Values(s.ByID), func(a, b *Machine) int { return strings.Compare(a.ID, b.ID) })
		s.pools = map[inventory.Pool][]*Machine{}
		for _, m := range s.order {
			at := m.Pool()
			s.pools[at] = append(s.pools[at], m)
			if s.Source == nil {
				continue
			}
			if source := s.Source(at); source != at {
				s.pools[source] = append(s.pools[source], m)
			}
		}
	}
	return s.order
}

// In returns the machines of a pool or a source, sorted by ID.
func (s *Index) In(p inventory.Pool) []*Machine {
	s.Sorted()
	return s.pools[p]
}

// Count returns how many machines match.
func (s *Index) Count(is func(*Machine) bool) (n int) {
	for _, m := range s.Sorted() {
		if is(m) {
			n++
		}
	}
	return n
}

// Staying counts the machines of a pool that are not being removed.
func (s *Index) Staying(at inventory.Pool) (n int32) {
	for _, m := range s.In(at) {
		if (m.InFlight() || m.State == Active) && !m.Leaving() {
			n++
		}
	}
	return n
}
