package engine

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/internal/engine/lifecycle"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
)

// The managers of earlier releases ignored some rules of pods. After its upgrade, a manager reports these pods under other needs. A new plan
// for them may take more nodes than they run on.

// migrateAllotments gives the places of pods that a need has lost to new needs that differ from it only in those rules.
func migrateAllotments(before, after []capacity.Need, s *lifecycle.Machines) {
	if len(before) == 0 {
		return
	}
	lost := make(map[string]int32, len(before))
	for i := range before {
		lost[before[i].ID] = before[i].Count
	}
	var added []*capacity.Need
	for i := range after {
		n := &after[i]
		if _, known := lost[n.ID]; known {
			lost[n.ID] -= n.Count
		} else if n.Headroom == 0 {
			added = append(added, n)
		}
	}
	heirs := map[string][]*capacity.Need{}
	for _, n := range added {
		for _, id := range earlierIDs(n.Profile) {
			heirs[id] = append(heirs[id], n)
		}
	}
	moved := map[string]int32{}
	for i := 0; i < len(before) && len(heirs) > 0; i++ {
		if old := &before[i]; lost[old.ID] > 0 && old.Headroom == 0 {
			for _, n := range heirs[old.Profile.ID()] {
				pods := movePlaces(s, old.ID, n.ID, min(lost[old.ID], n.Count-moved[n.ID]))
				lost[old.ID] -= pods
				moved[n.ID] += pods
			}
		}
	}
}

// earlierIDs returns the other IDs that the profile's pods may have had.
func earlierIDs(p capacity.Profile) []string {
	own := p.ID()
	// Release cc418e07 only counted the devices of claims.
	p.Devices = nil
	counted := p.ID()
	// Release afa68fa ignored selectors of spread constraints, nodeAffinityPolicy, and terms against other pods.
	p.Joins = nil
	p.Avoids = nil
	p.Spread = slices.Clone(p.Spread)
	for i := range p.Spread {
		p.Spread[i].Set = ""
		p.Spread[i].IgnoreAffinity = false
	}
	ids := idsWithFewerSpreads(p)
	// Release b39c076 also ignored preferences, host ports and nodeTaintsPolicy.
	p.Preferences = nil
	p.AntiAffinity = slices.DeleteFunc(slices.Clone(p.AntiAffinity), func(a capacity.AntiAffinity) bool {
		return strings.HasPrefix(a.Set, capacity.PortSet)
	})
	for i := range p.Spread {
		p.Spread[i].HonorTaints = false
	}
	for _, id := range append(idsWithFewerSpreads(p), counted) {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == own })
}

// idsWithFewerSpreads returns the IDs of the profile with and without preferred anti-affinity. A profile does not say which of its soft
// spread constraints come from that, so there is an ID for each subset of the first four.
func idsWithFewerSpreads(p capacity.Profile) (ids []string) {
	spreads := [][]capacity.Spread{nil}
	for _, s := range p.Spread {
		optional := s.WhenUnsatisfiable == corev1.ScheduleAnyway && s.MaxSkew == 1 && len(spreads) < 1<<4
		for i, without := range spreads {
			spreads[i] = append(slices.Clone(without), s)
			if optional {
				spreads = append(spreads, without)
			}
		}
	}
	for _, p.Spread = range spreads {
		ids = append(ids, p.ID())
	}
	return ids
}

// movePlaces gives up to want places of a need to another, and returns how many. It takes one of each machine in turn, as pods with a
// host port run on different nodes.
func movePlaces(s *lifecycle.Machines, from, to string, want int32) (moved int32) {
	for machines := slices.Clone(s.Sorted()); moved < want && len(machines) > 0; {
		machines = slices.DeleteFunc(machines, func(m *machine.Machine) bool { return m.Allotment.Pods[from] <= 0 })
		for _, m := range machines[:min(len(machines), int(want-moved))] {
			pods := maps.Clone(m.Allotment.Pods) // a record that is being saved may share the map
			pods[to]++
			pods[from]--
			if pods[from] == 0 {
				delete(pods, from)
			}
			m.Allotment.Pods = pods
			s.ScheduleSave()
			moved++
		}
	}
	return moved
}
