package engine

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// The ID of a need is computed from the scheduling rules of its pods. A stored roll-up and its plans may have IDs in an earlier form, which
// leaves out some of these rules. The manager then reports the same pods under a new need ID. If the planner treated them as new pods, it
// could launch machines for pods that are already running.

// migrateAssignments keeps pods on their planned machines when the form of their need ID changes. previousNeeds comes from the
// last plan, and currentNeeds from the current roll-up.
//
// For each new need, it computes the IDs in the earlier forms. If an old need with such an ID has lost pods, those planned
// pods are reassigned to the new need. Needs with headroom are left alone.
func migrateAssignments(previousNeeds, currentNeeds []podneeds.Need, machines *lifecycle.Machines) {
	if len(previousNeeds) == 0 {
		return
	}
	lostPods := make(map[string]int32, len(previousNeeds))
	for i := range previousNeeds {
		lostPods[previousNeeds[i].ID] = previousNeeds[i].Count
	}
	newNeedsByEarlierID := map[string][]*podneeds.Need{}
	for i := range currentNeeds {
		need := &currentNeeds[i]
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
	for i := range previousNeeds {
		oldNeed := &previousNeeds[i]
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

// earlierIDs returns the IDs that the profile's pods may have in the earlier forms. It finds them by removing the rules that each form
// leaves out. The result does not include the current ID.
func earlierIDs(p podneeds.Profile) []string {
	currentID := p.ID()
	// The fourth form has neither the order of required terms nor the lighter preferences.
	p.OrderedTerms = nil
	p.LighterPreferences = nil
	idWithoutOrder := p.ID()
	// The third form also has no field Devices. It only counts the devices of ResourceClaims.
	p.Devices = nil
	idWithoutDevices := p.ID()
	// The second form also leaves out the selectors of spread constraints, nodeAffinityPolicy, and affinity terms that select other pods.
	p.Joins = nil
	p.Avoids = nil
	p.Spread = slices.Clone(p.Spread)
	for i := range p.Spread {
		p.Spread[i].Set = ""
		p.Spread[i].IgnoreAffinity = false
	}
	ids := idsWithFewerSpreads(p)
	// The first form also leaves out preferences, host ports and nodeTaintsPolicy.
	p.Preferences = nil
	p.AntiAffinity = slices.DeleteFunc(slices.Clone(p.AntiAffinity), func(a podneeds.AntiAffinity) bool {
		return strings.HasPrefix(a.Set, podspread.PortSet)
	})
	for i := range p.Spread {
		p.Spread[i].HonorTaints = false
	}
	for _, id := range append(idsWithFewerSpreads(p), idWithoutDevices, idWithoutOrder) {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == currentID })
}

// idsWithFewerSpreads returns the IDs that a profile would have with and without its preferred anti-affinity rules, which the first two
// forms leave out.
//
// A profile stores such a rule as a soft spread constraint with a maxSkew of 1, so it looks like a real spread constraint. The function
// therefore tries all combinations of keeping and dropping these constraints. Only the first four of them can be dropped.
func idsWithFewerSpreads(p podneeds.Profile) (ids []string) {
	const maxSubsets = 1 << 4
	subsets := [][]podneeds.Spread{nil}
	for _, spread := range p.Spread {
		mayBeAntiAffinity := spread.WhenUnsatisfiable == corev1.ScheduleAnyway && spread.MaxSkew == 1
		optional := mayBeAntiAffinity && len(subsets) < maxSubsets
		// Add the constraint to each subset. If it is optional, also keep a copy of the subset without it.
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

// movePlannedPods reassigns planned pods from oldNeedID to newNeedID, up to the given limit. The pods stay on their machines. It returns how
// many pods it has reassigned.
//
// It takes one pod from each machine in turn, because the new need may have a host port, and such pods run on different nodes.
func movePlannedPods(machines *lifecycle.Machines, oldNeedID, newNeedID string, limit int32) (moved int32) {
	candidates := slices.Clone(machines.Sorted())
	for moved < limit && len(candidates) > 0 {
		candidates = slices.DeleteFunc(candidates, func(m *machine.Machine) bool { return m.Assignment.Pods[oldNeedID] <= 0 })
		inThisRound := min(len(candidates), int(limit-moved))
		for _, m := range candidates[:inThisRound] {
			pods := maps.Clone(m.Assignment.Pods) // copy the map, because a save in progress may be reading it
			pods[newNeedID]++
			pods[oldNeedID]--
			if pods[oldNeedID] == 0 {
				delete(pods, oldNeedID)
			}
			m.Assignment.Pods = pods
			machines.ScheduleSave()
			moved++
		}
	}
	return moved
}
