package search

import "github.com/drover-sh/drover/internal/scheduling/podindex"

// A memo has the results of a plugin in one cycle, for each group of nodes that the plugin cannot tell apart.
type memo[T any] struct {
	// view is nil if each node needs its own result.
	view     *podindex.View
	grouping *podindex.Grouping
	byGroup  []memoEntry[T]
}

type memoEntry[T any] struct {
	result T
	isSet  bool
}

// reset empties the memo, for a run of the plugin on nodeCount nodes. view may be nil.
func (m *memo[T]) reset(view *podindex.View, nodeCount int) {
	m.view = nil
	if view == nil || nodeCount < minNodesForReuse {
		return
	}
	m.view = view
	m.grouping = view.Grouping()
	m.byGroup = append(m.byGroup[:0], make([]memoEntry[T], m.grouping.Len())...)
}

// entryFor returns the entry that the node shares with others. It is nil if the node needs its own result.
func (m *memo[T]) entryFor(n *podindex.Node) *memoEntry[T] {
	if m.view == nil || m.view.Has(n) {
		return nil
	}
	return &m.byGroup[m.grouping.GroupOf(n)]
}

// set does nothing on a nil entry.
func (e *memoEntry[T]) set(result T) {
	if e != nil {
		*e = memoEntry[T]{result: result, isSet: true}
	}
}
