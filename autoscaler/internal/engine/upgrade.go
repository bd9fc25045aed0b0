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

// The managers of earlier releases ignored some scheduling rules of pods. After its upgrade, a manager reports such pods under new need IDs.
// A plan that starts from scratch for these needs could take more nodes than the pods run on.

// migrateAllotments moves planned pods from a need that has shrunk to the new needs that differ from it only in those rules.
// before and after are the needs of the last plan and of the current roll-up.
func migrateAllotments(before, after []capacity.Need, machines *lifecycle.Machines) {
	if len(before) == 0 {
		return
	}
	lostPods := make(map[string]int32, len(before))
	for i := range before {
		lostPods[before[i].ID] = before[i].Count
	}
	newNeedsByEarlierID := map[string][]*capacity.Need{}
	for i := range after {
		need := &after[i]
		if _, existed := lostPods[need.ID]; existed {
			lostPods[need.ID] -= need.Count
		} else if need.Headroom == 0 {
			for _, id := range earlierIDs(need.Profile) {
				newNeedsByEarlierID[id] = append(newNeedsByEarlierID[id], need)
			}
		}
	}
	if len(newNeedsByEarlierID) == 0 {
		return
	}
	receivedPods := map[string]int32{}
	for i := range before {
		oldNeed := &before[i]
		if lostPods[oldNeed.ID] <= 0 || oldNeed.Headroom != 0 {
			continue
		}
		for _, newNeed := range newNeedsByEarlierID[oldNeed.Profile.ID()] {
			limit := min(lostPods[oldNeed.ID], newNeed.Count-receivedPods[newNeed.ID])
			moved := movePlannedPods(machines, oldNeed.ID, newNeed.ID, limit)
			lostPods[oldNeed.ID] -= moved
			receivedPods[newNeed.ID] += moved
		}
	}
}

// earlierIDs returns the IDs that earlier releases may have computed for the profile's pods. It leaves out the current ID.
func earlierIDs(p capacity.Profile) []string {
	currentID := p.ID()
	// Release cc418e07 only counted the devices of claims.
	p.Devices = nil
	idWithoutDevices := p.ID()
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
	for _, id := range append(idsWithFewerSpreads(p), idWithoutDevices) {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == currentID })
}

// idsWithFewerSpreads returns the IDs that a profile has with and without its preferred anti-affinity. A profile stores that rule as a soft
// spread constraint, and does not mark it. So the result has one ID for each subset of the first four constraints that could be such a rule.
func idsWithFewerSpreads(p capacity.Profile) (ids []string) {
	const maxSubsets = 1 << 4
	subsets := [][]capacity.Spread{nil}
	for _, spread := range p.Spread {
		mayBeAntiAffinity := spread.WhenUnsatisfiable == corev1.ScheduleAnyway && spread.MaxSkew == 1
		optional := mayBeAntiAffinity && len(subsets) < maxSubsets
		for i, without := range subsets {
			subsets[i] = append(slices.Clone(without), spread)
			if optional {
				subsets = append(subsets, without)
			}
		}
	}
	for _, subset := range subsets {
		p.Spread = subset
		ids = append(ids, p.ID())
	}
	return ids
}

// movePlannedPods reassigns up to limit planned pods from one need to another, and returns how many it has moved. It moves one pod per machine
// in each round, because pods with a host port run on different nodes.
func movePlannedPods(machines *lifecycle.Machines, from, to string, limit int32) (moved int32) {
	candidates := slices.Clone(machines.Sorted())
	for moved < limit && len(candidates) > 0 {
		candidates = slices.DeleteFunc(candidates, func(m *machine.Machine) bool { return m.Allotment.Pods[from] <= 0 })
		inThisRound := min(len(candidates), int(limit-moved))
		for _, m := range candidates[:inThisRound] {
			pods := maps.Clone(m.Allotment.Pods) // a record that is being saved may share the map
			pods[to]++
			pods[from]--
			if pods[from] == 0 {
				delete(pods, from)
			}
			m.Allotment.Pods = pods
			machines.ScheduleSave()
			moved++
		}
	}
	return moved
}
