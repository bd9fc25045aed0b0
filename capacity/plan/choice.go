package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/nodelabels"
)

// menu is the Choices that some offerings have in common.
type menu struct {
	rules  []capacity.Requirement
	shapes *shapes
	uses   *limitUses
	// byLabels has each choice once. byClass has those that pods want for nodes of a class.
	byLabels map[string]*choice
	byClass  map[*class][]*choice
}

// choice is values for labels of a menu. A pool with these labels is a copy, which shares the stock of the original. nil changes no label.
type choice struct {
	name   string
	labels map[string]string
	menu   *menu
	wanted []bool // by demand.index
	copies map[*pool]*pool
}

// maxSpreadChoices bounds the combinations of values over which the pods of one demand are spread.
const maxSpreadChoices = 64

// setMenus sets the menus of all pools.
func setMenus(p *problem, shapes *shapes) {
	var menus []*menu
	equal := func(a, b capacity.Requirement) bool {
		return a.Key == b.Key && a.Operator == b.Operator && slices.Equal(a.Values, b.Values)
	}
	for _, pl := range p.all {
		rules := pl.offering.Choices
		if len(rules) == 0 {
			continue
		}
		i := slices.IndexFunc(menus, func(m *menu) bool { return slices.EqualFunc(m.rules, rules, equal) })
		if i < 0 {
			i, menus = len(menus), append(menus, &menu{rules, shapes, p.limitUses, map[string]*choice{}, map[*class][]*choice{}})
			for _, r := range rules {
				p.geographic[r.Key] = true
			}
		}
		pl.menu = menus[i]
	}
}

// chosenPools returns a copy of each pool for each choice that pods want, sorted by the choice.
func chosenPools(pools []*pool, demands []*demand) (copies []*pool) {
	for _, pl := range pools {
		if pl.menu != nil {
			for _, c := range pl.menu.choicesFor(pl.shape.class, demands) {
				copies = append(copies, c.apply(pl))
			}
		}
	}
	slices.SortFunc(copies, func(a, b *pool) int { return cmp.Or(compareChoices(a.choice, b.choice), a.index-b.index) })
	return copies
}

func (m *menu) choicesFor(of *class, demands []*demand) []*choice {
	list, known := m.byClass[of]
	if known {
		return list
	}
	for _, d := range demands {
		for _, wanted := range m.wishes(d) {
			labels, _ := nodelabels.For(of.labels, m.rules, wanted)
			if len(labels) == 0 {
				continue
			}
			name := fmt.Sprintf("%q", labels)
			if m.byLabels[name] == nil {
				m.byLabels[name] = &choice{name, labels, m, make([]bool, len(demands)), map[*pool]*pool{}}
			}
			c := m.byLabels[name]
			if c.wanted[d.index] = true; !slices.Contains(list, c) {
				list = append(list, c)
			}
		}
	}
	m.byClass[of] = list
	return list
}

// wishes returns the sets of requirements for which pods of d may want a node: their own, and these together with those of their group,
// with a preference, and with each value of a label that is a topology key for them.
func (m *menu) wishes(d *demand) [][]capacity.Requirement {
	sets := d.Profile.Sets()
	combine := func(others ...[]capacity.Requirement) {
		for _, set := range sets {
			for _, other := range others {
				sets = append(sets, slices.Concat(set, other))
			}
		}
	}
	if u := d.unit; u.sameHost || len(u.same) > 0 {
		combine(sharedRequirements(u))
	}
	combine(d.Profile.Preferences...)
	for _, r := range m.rules {
		shared := slices.ContainsFunc(d.unit.same, func(s capacity.Requirement) bool { return s.Key == r.Key })
		if len(sets) > maxSpreadChoices || !shared && !slices.Contains(d.domainKeys, r.Key) {
			continue
		}
		var each [][]capacity.Requirement
		for _, listing := range slices.Concat(d.Profile.Requirements, d.unit.same, []capacity.Requirement{r}) {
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
func sharedRequirements(u *unit) (all []capacity.Requirement) {
	for _, d := range u.demands {
		for _, r := range d.Profile.Requirements {
			if u.sameHost || slices.ContainsFunc(u.same, func(s capacity.Requirement) bool { return s.Key == r.Key }) {
				all = append(all, r)
			}
		}
	}
	return all
}

// without returns the layers without the labels of the menu. A machine has its own values of these, or none.
func (m *menu) without(layers []map[string]string, own map[string]string) []map[string]string {
	if m == nil || !slices.ContainsFunc(m.rules, func(r capacity.Requirement) bool { return own[r.Key] == "" }) {
		return layers
	}
	labels := mergeLabels(layers)
	for _, r := range m.rules {
		delete(labels, r.Key)
	}
	return []map[string]string{labels}
}

func compareChoices(a, b *choice) int {
	if a == nil || b == nil {
		return trueFirst(a == nil, b == nil)
	}
	return cmp.Compare(a.name, b.name)
}

func (c *choice) wantedBy(loads []load) bool {
	return slices.ContainsFunc(loads, func(l load) bool { return c.wanted[l.demand.index] })
}

// apply returns the pool with the labels of the choice. A pool with another menu stays as it is.
func (c *choice) apply(pl *pool) *pool {
	if c == nil || pl.menu != c.menu {
		return pl
	}
	if c.copies[pl] == nil {
		chosen := *pl
		chosen.choice = c
		chosen.shape = c.menu.shapes.of(pl.offering.Taints, pl.shape.capacity, chosen.appendLabels(nil)...)
		chosen.uses = c.menu.uses.of(&chosen)
		c.copies[pl] = &chosen
	}
	return c.copies[pl]
}
