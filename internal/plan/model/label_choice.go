package model

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// LabelOptions describes the labels whose values can be chosen at a launch. Offerings with equal Offering.Choices share one.
type LabelOptions struct {
	rules  []capacity.Requirement
	shapes *Shapes
	uses   *LimitUses
	// byLabels has each choice once. byClass has the choices that pods want for the nodes of a class.
	byLabels map[string]*LabelChoice
	byClass  map[*Class][]*LabelChoice
	// otherLabels is a cache of AppendMachineLabels.
	otherLabels map[*Pool]map[string]string
}

// LabelChoice has values for some of the labels of a LabelOptions. A pool with these labels is a copy, which shares the stock of the original. A nil
// choice changes no label.
type LabelChoice struct {
	name    string
	Labels  map[string]string
	options *LabelOptions
	wanted  []bool // by Need.Index
	copies  map[*Pool]*Pool
}

// maxSpreadChoices bounds the combinations of values over which the pods of one need are spread.
const maxSpreadChoices = 64

// setLabelOptions sets the label options of all pools.
func setLabelOptions(p *Problem, shapes *Shapes) {
	var all []*LabelOptions
	equal := func(a, b capacity.Requirement) bool {
		return a.Key == b.Key && a.Operator == b.Operator && slices.Equal(a.Values, b.Values)
	}
	for _, pool := range p.AllPools {
		rules := pool.Offering.Choices
		if len(rules) == 0 {
			continue
		}
		i := slices.IndexFunc(all, func(o *LabelOptions) bool { return slices.EqualFunc(o.rules, rules, equal) })
		if i < 0 {
			i = len(all)
			all = append(all, &LabelOptions{rules: rules, shapes: shapes, uses: p.LimitUses, byLabels: map[string]*LabelChoice{},
				byClass: map[*Class][]*LabelChoice{}})
			for _, r := range rules {
				p.TopologyKeys[r.Key] = true
			}
		}
		pool.LabelOptions = all[i]
	}
}

// chosenPools returns a copy of each pool for each choice that pods want, sorted by the choice.
func chosenPools(pools []*Pool, needs []*Need) (copies []*Pool) {
	for _, pool := range pools {
		if pool.LabelOptions != nil {
			for _, c := range pool.LabelOptions.choicesFor(pool.Shape.Class, needs) {
				copies = append(copies, c.Apply(pool))
			}
		}
	}
	slices.SortFunc(copies, func(a, b *Pool) int { return cmp.Or(CompareChoices(a.Choice, b.Choice), a.Index-b.Index) })
	return copies
}

func (o *LabelOptions) choicesFor(of *Class, needs []*Need) []*LabelChoice {
	list, known := o.byClass[of]
	if known {
		return list
	}
	for _, need := range needs {
		for _, wanted := range o.requirementSets(need) {
			labels, _ := nodelabels.For(of.Labels, o.rules, wanted)
			if len(labels) == 0 {
				continue
			}
			name := fmt.Sprintf("%q", labels)
			if o.byLabels[name] == nil {
				o.byLabels[name] = &LabelChoice{name: name, Labels: labels, options: o, wanted: make([]bool, len(needs)), copies: map[*Pool]*Pool{}}
			}
			c := o.byLabels[name]
			c.wanted[need.Index] = true
			if !slices.Contains(list, c) {
				list = append(list, c)
			}
		}
	}
	o.byClass[of] = list
	return list
}

// requirementSets returns the sets of requirements for which the need's pods may want a node. These are their own requirements, alone and combined
// with those of their group, with a preference, and with each value of a label that is one of their topology keys.
func (o *LabelOptions) requirementSets(need *Need) [][]capacity.Requirement {
	sets := need.Profile.Sets()
	combine := func(others ...[]capacity.Requirement) {
		for _, set := range sets {
			for _, other := range others {
				sets = append(sets, slices.Concat(set, other))
			}
		}
	}
	if unit := need.Unit; unit.SameNode || len(unit.SameDomain) > 0 {
		combine(sharedRequirements(unit))
	}
	combine(need.Profile.AllPreferences()...)
	for _, r := range o.rules {
		shared := slices.ContainsFunc(need.Unit.SameDomain, func(s capacity.Requirement) bool { return s.Key == r.Key })
		if len(sets) > maxSpreadChoices || (!shared && !slices.Contains(need.DomainKeys, r.Key)) {
			continue
		}
		var each [][]capacity.Requirement
		for _, listing := range slices.Concat(need.Profile.Requirements, need.Unit.SameDomain, []capacity.Requirement{r}) {
			if listing.Key == r.Key && (listing.Operator == capacity.OperatorIn || listing.Operator == capacity.OperatorSame) {
				for _, v := range listing.Values[:min(len(listing.Values), maxSpreadChoices)] {
					each = append(each, []capacity.Requirement{{Key: r.Key, Operator: capacity.OperatorIn, Values: []string{v}}})
				}
			}
		}
		combine(each...)
	}
	return sets
}

// sharedRequirements returns the requirements of members that the nodes of all members have to meet.
func sharedRequirements(unit *Unit) (all []capacity.Requirement) {
	for _, need := range unit.Needs {
		for _, r := range need.Profile.Requirements {
			if unit.SameNode || slices.ContainsFunc(unit.SameDomain, func(s capacity.Requirement) bool { return s.Key == r.Key }) {
				all = append(all, r)
			}
		}
	}
	return all
}

// AppendMachineLabels is like AppendLabels, for a machine that has its own labels. It leaves out the labels that can be chosen: the machine has its
// own values for these, or none.
func (pool *Pool) AppendMachineLabels(layers []map[string]string, own map[string]string) []map[string]string {
	o := pool.LabelOptions
	if o == nil || !slices.ContainsFunc(o.rules, func(r capacity.Requirement) bool { return own[r.Key] == "" }) {
		return pool.AppendLabels(layers)
	}
	if o.otherLabels[pool] == nil {
		labels := MergeLabels(pool.AppendLabels(nil))
		for _, r := range o.rules {
			delete(labels, r.Key)
		}
		maputil.Put(&o.otherLabels, pool, labels)
	}
	return append(layers, o.otherLabels[pool])
}

// CompareChoices sorts choices by name, and nil first.
func CompareChoices(a, b *LabelChoice) int {
	if a == nil || b == nil {
		return mathutil.TrueFirst(a == nil, b == nil)
	}
	return cmp.Compare(a.name, b.name)
}

// WantedBy reports whether any of the pods want nodes with these labels.
func (c *LabelChoice) WantedBy(counts []PodCount) bool {
	return slices.ContainsFunc(counts, func(count PodCount) bool { return c.wanted[count.Need.Index] })
}

// Apply returns the pool with the labels of the choice. A pool with other label options stays as it is.
func (c *LabelChoice) Apply(pool *Pool) *Pool {
	if c == nil || pool.LabelOptions != c.options {
		return pool
	}
	if c.copies[pool] == nil {
		chosen := *pool
		chosen.Choice = c
		chosen.Shape = c.options.shapes.Of(pool.Offering.Taints, pool.Shape.Capacity, chosen.AppendLabels(nil)...)
		chosen.LimitUses = c.options.uses.Of(&chosen)
		c.copies[pool] = &chosen
	}
	return c.copies[pool]
}
