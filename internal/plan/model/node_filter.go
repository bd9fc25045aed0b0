package model

import "slices"

// Label is a node label.
type Label struct{ Key, Value string }

// NodeFilter restricts placement to nodes with all the labels, or to one node.
type NodeFilter struct {
	Labels []Label
	Node   *Node
	// Tier is the lowest one of nodes that are filled or launched.
	Tier int
}

// With returns the filter with a further label.
func (filter NodeFilter) With(key, value string) NodeFilter {
	return NodeFilter{Labels: append(slices.Clip(filter.Labels), Label{Key: key, Value: value}), Node: filter.Node, Tier: filter.Tier}
}

// Allows reports whether nodes of the shape have all the labels.
func (filter NodeFilter) Allows(shape *Shape) bool {
	return !slices.ContainsFunc(filter.Labels, func(l Label) bool { return shape.Labels[l.Key] != l.Value })
}
