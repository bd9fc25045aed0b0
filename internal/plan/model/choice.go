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

// Menu is the Choices that some offerings have in common.
type Menu struct {
	rules  []capacity.Requirement
	shapes *Shapes
	uses   *LimitUses
	// byLabels has each choice once. byClass has those that pods want for nodes of a class.
	byLabels map[string]*Choice
	byClass  map[*Class][]*Choice
	// otherLabels is a cache of AppendMachineLabels.
	otherLabels map[*Pool]map[string]string
}

// Choice is values for labels of a menu. A pool with these labels is a copy, which shares the stock of the original. nil changes no label.
type Choice struct {
	name   string
	Labels map[string]string
	menu   *Menu
	wanted []bool // by Demand.Index
	copies map[*Pool]*Pool
}

// maxSpreadChoices bounds the combinations of values over which the pods of one demand are spread.
const maxSpreadChoices = 64

// setMenus sets the menus of all pools.
func setMenus(p *Problem, shapes *Shapes) {
	var menus []*Menu
	equal := func(a, b capacity.Requirement) bool {
		return a.Key == b.Key && a.Operator == b.Operator && slices.Equal(a.Values, b.Values)
	}
	for _, pl := range p.AllPools {
		rules := pl.Offering.Choices
		if len(rules) == 0 {
			continue
		}
		i := slices.IndexFunc(menus, func(m *Menu) bool { return slices.EqualFunc(m.rules, rules, equal) })
		if i < 0 {
			i = len(menus)
			menus = append(menus, &Menu{rules: rules, shapes: shapes, uses: p.LimitUses, byLabels: map[string]*Choice{}, byClass: map[*Class][]*Choice{}})
			for _, r := range rules {
				p.Geographic[r.Key] = true
			}
		}
		pl.Menu = menus[i]
	}
}

// chosenPools returns a copy of each pool for each choice that pods want, sorted by the choice.
func chosenPools(pools []*Pool, demands []*Demand) (copies []*Pool) {
	for _, pl := range pools {
		if pl.Menu != nil {
			for _, c := range pl.Menu.choicesFor(pl.Shape.Class, demands) {
				copies = append(copies, c.Apply(pl))
			}
		}
	}
	slices.SortFunc(copies, func(a, b *Pool) int { return cmp.Or(CompareChoices(a.Choice, b.Choice), a.Index-b.Index) })
	return copies
}

func (m *Menu) choicesFor(of *Class, demands []*Demand) []*Choice {
	list, known := m.byClass[of]
	if known {
		return list
	}
	for _, d := range demands {
		for _, wanted := range m.wishes(d) {
			labels, _ := nodelabels.For(of.Labels, m.rules, wanted)
			if len(labels) == 0 {
				continue
			}
			name := fmt.Sprintf("%q", labels)
			if m.byLabels[name] == nil {
				m.byLabels[name] = &Choice{name: name, Labels: labels, menu: m, wanted: make([]bool, len(demands)), copies: map[*Pool]*Pool{}}
			}
			c := m.byLabels[name]
			c.wanted[d.Index] = true
			if !slices.Contains(list, c) {
				list = append(list, c)
			}
		}
	}
	m.byClass[of] = list
	return list
}

// wishes returns the sets of requirements for which pods of d may want a node: their own, and these together with those of their group,
// with a preference, and with each value of a label that is a topology key for them.
func (m *Menu) wishes(d *Demand) [][]capacity.Requirement {
	sets := d.Profile.Sets()
	combine := func(others ...[]capacity.Requirement) {
		for _, set := range sets {
			for _, other := range others {
				sets = append(sets, slices.Concat(set, other))
			}
		}
	}
	if u := d.Unit; u.SameHost || len(u.Same) > 0 {
		combine(sharedRequirements(u))
	}
	combine(d.Profile.AllPreferences()...)
	for _, r := range m.rules {
		shared := slices.ContainsFunc(d.Unit.Same, func(s capacity.Requirement) bool { return s.Key == r.Key })
		if len(sets) > maxSpreadChoices || (!shared && !slices.Contains(d.DomainKeys, r.Key)) {
			continue
		}
		var each [][]capacity.Requirement
		for _, listing := range slices.Concat(d.Profile.Requirements, d.Unit.Same, []capacity.Requirement{r}) {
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
func sharedRequirements(u *Unit) (all []capacity.Requirement) {
	for _, d := range u.Demands {
		for _, r := range d.Profile.Requirements {
			if u.SameHost || slices.ContainsFunc(u.Same, func(s capacity.Requirement) bool { return s.Key == r.Key }) {
				all = append(all, r)
			}
		}
	}
	return all
}

// AppendMachineLabels is AppendLabels for a machine with its own labels. It leaves out those of the menu: the machine has its own values of
// these, or none.
func (pl *Pool) AppendMachineLabels(layers []map[string]string, own map[string]string) []map[string]string {
	m := pl.Menu
	if m == nil || !slices.ContainsFunc(m.rules, func(r capacity.Requirement) bool { return own[r.Key] == "" }) {
		return pl.AppendLabels(layers)
	}
	if m.otherLabels[pl] == nil {
		labels := MergeLabels(pl.AppendLabels(nil))
		for _, r := range m.rules {
			delete(labels, r.Key)
		}
		maputil.Put(&m.otherLabels, pl, labels)
	}
	return append(layers, m.otherLabels[pl])
}

// CompareChoices sorts choices by name, and nil first.
func CompareChoices(a, b *Choice) int {
	if a == nil || b == nil {
		return mathutil.TrueFirst(a == nil, b == nil)
	}
	return cmp.Compare(a.name, b.name)
}

// WantedBy reports whether pods of one of the loads want nodes with these labels.
func (c *Choice) WantedBy(loads []Load) bool {
	return slices.ContainsFunc(loads, func(l Load) bool { return c.wanted[l.Demand.Index] })
}

// Apply returns the pool with the labels of the choice. A pool with another menu stays as it is.
func (c *Choice) Apply(pl *Pool) *Pool {
	if c == nil || pl.Menu != c.menu {
		return pl
	}
	if c.copies[pl] == nil {
		chosen := *pl
		chosen.Choice = c
		chosen.Shape = c.menu.shapes.Of(pl.Offering.Taints, pl.Shape.Capacity, chosen.AppendLabels(nil)...)
		chosen.Uses = c.menu.uses.Of(&chosen)
		c.copies[pl] = &chosen
	}
	return c.copies[pl]
}
