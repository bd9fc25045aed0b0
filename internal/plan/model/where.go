package model

import "slices"

// Label is a node label.
type Label struct{ Key, Value string }

// Where restricts placement to nodes with all the labels, or to one host.
type Where struct {
	Labels []Label
	Host   *Host
	// Tier is the lowest one of nodes that are filled or launched.
	Tier int
}

// With returns w with a further label.
func (w Where) With(key, value string) Where {
	return Where{Labels: append(slices.Clip(w.Labels), Label{Key: key, Value: value}), Host: w.Host, Tier: w.Tier}
}

// Allows reports whether nodes of the shape have all the labels.
func (w Where) Allows(sh *Shape) bool {
	return !slices.ContainsFunc(w.Labels, func(l Label) bool { return sh.Labels[l.Key] != l.Value })
}
