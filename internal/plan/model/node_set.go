package model

// NodeSet is a set of nodes of one placement. It is much faster to read than a map. The zero value is empty. Drafts cannot be members.
type NodeSet struct {
	has []bool // by indexEntry.id
}

// Add adds a node.
func (s *NodeSet) Add(node *Node) {
	for len(s.has) <= node.entry.id {
		s.has = append(s.has, false)
	}
	s.has[node.entry.id] = true
}

// Has reports whether the set has the node.
func (s *NodeSet) Has(node *Node) bool { return node.entry.id < len(s.has) && s.has[node.entry.id] }
