package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file list the pools among which a launch chooses. A search for savings does that for each pod that has no free room.

// classOptions is what listOptions has found out about the pools of a class. Only their sizes and prices differ.
type classOptions struct {
	examined bool
	// room is how many of the pods the rules allow on a new node of any size.
	room int32
	// sufficient is the cheapest pool so far of which one node holds all wanted pods. It may be nil.
	sufficient *model.Pool
}

// clearlyDearer is a ratio of two costs that mathutil.CompareCosts never takes for a rounding error.
const clearlyDearer = 1 + 1e-6

// excludes reports whether a pool of the class can be neither the best choice for the wanted pods, nor for some of them.
func (c *classOptions) excludes(pl *model.Pool) bool {
	return c.sufficient != nil && pl.Cost > clearlyDearer*c.sufficient.Cost && pl.Tier == c.sufficient.Tier && !pl.LastResort
}

// listOptions sets the options, each with the cost of one node. It leaves out most of those that cost more than one node for all wanted pods.
func (p *placer) listOptions(d *model.Demand, want int32, w model.Where, limit int32) {
	p.options = p.options[:0]
	clear(p.classes)
	doubts := p.TallyOf(d).Doubts() // then a dearer pool may be the better one
	singly := launchesSingly(d)
	for pl := range p.LaunchablePools(model.Load{Demand: d}) {
		class := p.classOptionsOf(pl.Shape, d, w)
		if class.room == 0 || class.excludes(pl) || pl.Tier < w.Tier || !pl.Open(d.Profile.Priority) {
			continue
		}
		room := min(class.room, model.FitCount(pl.Shape.Room, d))
		if room == 0 {
			continue
		}
		pods, nodes := p.ExpectedOf(pl, d)
		per := min(limit, pods, room)
		if per == 0 || nodes == 0 {
			continue
		}
		o := option{pool: pl, nodes: max(1, min(want/per, p.Launchable(pl), nodes)), per: per, cost: pl.Cost}
		if singly {
			o.nodes = 1
		}
		p.options = append(p.options, o)
		if per >= want && !doubts {
			class.addSufficient(pl)
		}
	}
}

// addSufficient notes a pool of which one node holds all wanted pods. The highest tier counts, as launches come from there.
func (c *classOptions) addSufficient(pl *model.Pool) {
	if pl.LastResort || pl.Occupied != nil {
		return
	}
	if last := c.sufficient; last == nil || pl.Tier > last.Tier || (pl.Tier == last.Tier && pl.Cost < last.Cost) {
		c.sufficient = pl
	}
}

// classOptionsOf returns the entry for the class of a pool's shape. It is valid until the next call.
func (p *placer) classOptionsOf(sh *model.Shape, d *model.Demand, w model.Where) *classOptions {
	for len(p.classes) <= sh.Index {
		p.classes = append(p.classes, classOptions{})
	}
	class := &p.classes[sh.Index]
	if !class.examined && w.Allows(sh) {
		class.room = p.RoomOnNew(sh, d, (model.ForEmptyNode|model.BetweenPods)&^model.CheckResources)
	}
	class.examined = true
	return class
}

// launchesSingly reports whether each new node for pods of d changes where their rules allow the next one.
func launchesSingly(d *model.Demand) bool {
	return slices.ContainsFunc(d.Avoids, func(r model.Rule) bool { return r.Self && r.Key != model.HostnameKey }) ||
		slices.ContainsFunc(d.Joins, func(r model.Rule) bool { return r.Key == model.HostnameKey && r.Self })
}
