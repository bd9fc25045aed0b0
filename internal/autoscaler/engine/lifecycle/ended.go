package lifecycle

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Without a cloud controller, a Node outlasts its machine, and so do the pods of StatefulSets on it. This file finds such Nodes, which the
// manager then deletes. Nothing is stored: after a restart, a roll-up and two lists give the same result.

// ended is about the machines whose Nodes are not Ready in the last roll-up.
type ended struct {
	// unlisted counts the lists in a row that have lacked a machine.
	unlisted map[string]int
	// ids are those of the feed, sorted.
	ids []string
}

// Ended returns the machines that no longer exist, and whose Nodes are not Ready.
func (s *Machines) Ended() []string { return s.ended.ids }

func (s *Machines) notReady() sets.Set[string] {
	if nodes := s.demand.Last.Nodes; nodes != nil && s.demand.Reported {
		return nodes.NotReady
	}
	return nil
}

// countUnlisted takes a list of the provider.
func (s *Machines) countUnlisted(instances []provider.Instance) {
	unlisted := map[string]int{}
	for id := range s.notReady() {
		unlisted[id] = s.ended.unlisted[id] + 1
	}
	for i := range instances {
		delete(unlisted, instances[i].ID)
	}
	s.ended.unlisted = unlisted
}

// UpdateEnded follows a roll-up or a list, and the other changes of machines before the next plan.
func (s *Machines) UpdateEnded() {
	var ids []string
	if len(s.notReady()) > 0 && !s.Policy.DryRun {
		// A list that lacks machines with Ready Nodes may be that of another provider, or of one that has lost its state.
		listComplete := s.NodeHealth.UnmatchedNodes() == 0
		ids = slices.DeleteFunc(sets.List(s.notReady()), func(id string) bool { return !s.hasEnded(id, listComplete) })
	}
	if !slices.Equal(ids, s.ended.ids) {
		s.ended.ids = ids
		s.SchedulePublish()
	}
}

func (s *Machines) hasEnded(id string, listComplete bool) bool {
	if m := s.ByID[id]; m != nil {
		return m.Released
	}
	if s.Owner[id] != "" {
		return false
	}
	return !s.Tombstones[id].IsZero() || (listComplete && s.ended.unlisted[id] > 1)
}
