package plan

import "slices"

// label is a node label.
type label struct{ key, value string }

// where restricts placement to nodes with all the labels, or to one host.
type where struct {
	labels []label
	host   *host
	// tier is the lowest one of nodes that are filled or launched.
	tier int
}

func (w where) with(key, value string) where {
	return where{labels: append(slices.Clip(w.labels), label{key, value}), host: w.host, tier: w.tier}
}

func (w where) allows(sh *shape) bool {
	return !slices.ContainsFunc(w.labels, func(l label) bool { return sh.labels[l.key] != l.value })
}

// among returns those of the hosts that w may allow.
func (w where) among(hosts []*host) []*host {
	if w.host != nil {
		return []*host{w.host}
	}
	return hosts
}
