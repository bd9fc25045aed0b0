package karpenter

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// inventoryOf returns the offerings of all NodePools. Drover's come before Karpenter's, so that the engine can use both parts without a copy.
// The states get equal offerings that need less memory.
func inventoryOf(pools map[string]*poolState) *inventory {
	var states []*poolState
	unready := map[string]string{}
	size := 0
	for _, name := range slices.Sorted(maps.Keys(pools)) {
		if s := pools[name]; s.parsed != nil {
			states = append(states, s)
			unready[s.parsed.Class.Name] = s.types.problem
			size += s.mostOffered()
		}
	}
	offerings := make([]provider.Offering, 0, size)
	for _, s := range states {
		start := len(offerings)
		offerings = s.appendOwn(offerings)
		if s.droverLaunches() && len(s.supply.full) == 0 {
			s.offerings = slices.Clip(offerings[start:])
		} else {
			s.offerings = slices.Clone(s.offerings) // they may be part of the last inventory, and would keep all of it in memory
		}
	}
	for _, s := range states {
		offerings = s.appendKarpenters(offerings)
	}
	v := newInventory(offerings, func(o *provider.Offering) string { return nodelabels.Source(&o.Offering, labelNodePool)[labelNodePool] })
	v.unready = unready
	return v
}

func (s *poolState) droverLaunches() bool { return s.taken && s.supply.active && s.supply.closed == "" }

func (s *poolState) karpenterLaunches() bool { return !s.supply.active && s.supply.closed == "" }

// mostOffered bounds the NodePool's offerings in the inventory. During the handover there are two of each: Drover's has no stock, and
// Karpenter's keeps pending pods from getting nodes in other NodePools.
func (s *poolState) mostOffered() int {
	if s.taken && s.karpenterLaunches() {
		return 2 * len(s.offerings)
	}
	return len(s.offerings)
}

// appendOwn appends Drover's offerings of the NodePool.
func (s *poolState) appendOwn(out []provider.Offering) []provider.Offering {
	if !s.taken {
		return out
	}
	paused := withoutMoves(*s.offerings[0].NodeGroup)
	for _, o := range s.offerings {
		switch size, full := s.supply.full[o.Name]; {
		case !s.droverLaunches():
			o = withStock(o, 0)
			o.NodeGroup = paused
		case full:
			o = withStock(o, size)
		}
		out = append(out, o)
	}
	return out
}

// withoutMoves returns the rules for a NodePool in which Drover cannot launch. A replacement would fail there, and pause the next ones.
func withoutMoves(g provider.NodeGroup) *provider.NodeGroup {
	none := provider.Budget{Causes: []capacity.RemovalCause{capacity.RemovalConsolidated, capacity.RemovalReplaced}}
	g.Budgets = append(slices.Clone(g.Budgets), none)
	return &g
}

// appendKarpenters appends the offerings that Karpenter launches for the NodePool.
func (s *poolState) appendKarpenters(out []provider.Offering) []provider.Offering {
	if !s.karpenterLaunches() {
		return out
	}
	launchedBy := "Karpenter's NodePool " + s.parsed.Name
	for _, o := range s.offerings {
		if s.supply.hasRoom(&o) {
			o.Name = nodepool.Name("karpenter", o.Name)
			o.NodeGroup = nil
			o.LaunchedBy = launchedBy
			o.Launching = s.supply.launching
			out = append(out, o)
		}
	}
	return out
}

func (s supply) hasRoom(o *provider.Offering) bool {
	for name, left := range s.room {
		if max(o.Capacity[name], o.Allocatable[name]) > left || (name == capacity.ResourceNodes && left < 1) {
			return false
		}
	}
	return true
}

func withStock(o provider.Offering, n int32) provider.Offering {
	o.Domains = slices.Clone(o.Domains)
	for i := range o.Domains {
		o.Domains[i].Available = n
	}
	return o
}
