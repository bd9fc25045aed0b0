package admission

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/kueue/internal/dra"
	"github.com/drover-sh/drover/kueue/internal/podsets"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// extraTolerations returns the tolerations that the pods of a set may get for the nodes of hints.
func extraTolerations(set *PodSet, hints []Hint, selected bool) []corev1.Toleration {
	var matching, large [][]corev1.Taint
	for i := range hints {
		h := &hints[i]
		if !meets(&h.Template, &set.Profile) {
			continue
		}
		matching = append(matching, h.Template.Taints)
		if dra.LargeEnough(h.node(), &set.Profile) {
			large = append(large, h.Template.Taints)
		}
	}
	if len(large) == 0 {
		large = matching // so that the rejection can name the largest node
	}
	return podsets.NeededTolerations(&set.Profile, large, selected)
}

// tolerationsOf is extraTolerations for a cluster, whose own nodes may make tainted offerings unnecessary.
func (c *cluster) tolerationsOf(set *PodSet) []corev1.Toleration {
	extra := extraTolerations(set, c.hints, set.Selected)
	if len(extra) > 0 && c.carries(set) {
		return extraTolerations(set, c.hints, false)
	}
	return extra
}

// carries reports whether the Ready nodes have room for a set without further tolerations, when the pods that can end have ended.
func (c *cluster) carries(set *PodSet) bool {
	sets := []room.PodSet{{Profile: set.Profile, Count: set.Count, Slices: set.slices}}
	shape := fmt.Sprintln(room.KindOf(sets), set.Count, topologyKey([]*PodSet{set}), set.slices)
	if _, known := c.carried[shape]; !known {
		p := room.Of(c.emptied()).Place(sets)
		p.GiveBack()
		c.carried[shape] = p.Complete()
	}
	return c.carried[shape]
}

// withTolerations returns a copy of a caller's workload in which the sets have the tolerations that a pass would give them.
func withTolerations(w *Workload, hints []Hint) *Workload {
	out := *w
	out.PodSets = slices.Clone(w.PodSets)
	for i := range out.PodSets {
		set := &out.PodSets[i]
		set.Extra = slices.Concat(set.Extra, extraTolerations(set, hints, set.Selected))
	}
	return &out
}
