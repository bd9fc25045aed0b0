package amounts

import (
	"cmp"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// The planner's time and memory grow with the number of resources, so both are bounded. Limits beyond maxLimits are ignored, so that nodes seem to
// hold more claims than they do. Claims that would need more than maxResources get no nodes.
const maxLimits, maxResources = 32, 96

// addResources sets the requests of the units and the resources of the nodes.
func (t *table) addResources() {
	t.requests = make([]capacity.Resources, len(t.units))
	for i, u := range t.units {
		t.requests[i] = capacity.Resources{}
		if name := corev1.ResourceName(u.name); u.claims == nil {
			t.requests[i][name] = 1
			for _, n := range t.nodes {
				n.resources[name] = n.amounts[i]
			}
		}
	}
	columns := t.columnsOfLimits()
	for i, u := range t.units {
		if u.claims != nil && len(columns) < maxLimits && t.needsOwnColumn(i, columns) {
			columns = append(columns, &column{uses: map[int]int64{i: 1}})
		}
	}
	for i, c := range t.addAccess(columns) {
		name := corev1.ResourceName(prefix + strconv.Itoa(i))
		for unit, use := range c.uses {
			t.requests[unit][name] = use
		}
		for _, n := range t.nodes {
			if amount := c.amountOn(n); amount > 0 && i < maxResources {
				n.resources[name] = amount
			}
		}
	}
}

// column is an added resource.
type column struct {
	// uses are by unit.
	uses map[int]int64
	// amounts has the capacity of the limit that the column represents on each node.
	amounts map[*node]int64
}

// amountOn returns how much of the resource a node has. If the node has no such limit, that is enough for all of its units at once.
func (c *column) amountOn(n *node) int64 {
	if amount, limited := c.amounts[n]; limited {
		return amount
	}
	sum := int64(0)
	for unit, use := range c.uses {
		sum = saturate(float64(sum) + float64(use)*float64(n.amounts[unit]))
	}
	return sum
}

// columnsOfLimits returns few columns for the limits of all nodes.
func (t *table) columnsOfLimits() (columns []*column) {
	for _, n := range t.nodes {
		for _, l := range n.limits {
			i := slices.IndexFunc(columns, func(c *column) bool { return c.takes(n, l) })
			if i < 0 && len(columns) == maxLimits {
				continue
			}
			if i < 0 {
				i = len(columns)
				columns = append(columns, &column{uses: map[int]int64{}, amounts: map[*node]int64{}})
			}
			columns[i].amounts[n] = l.capacity
			for unit, use := range l.uses {
				if use > 0 {
					columns[i].uses[unit] = use
				}
			}
		}
	}
	return columns
}

// takes reports whether the column can also represent a limit of a further node. The uses of a unit may differ only if either this node or all the
// column's nodes have none of that unit.
func (c *column) takes(n *node, l limit) bool {
	if _, taken := c.amounts[n]; taken {
		return false
	}
	for unit, use := range l.uses {
		if n.amounts[unit] == 0 || c.uses[unit] == use {
			continue
		}
		for other := range c.amounts {
			if other.amounts[unit] > 0 {
				return false
			}
		}
	}
	return true
}

// needsOwnColumn reports whether the columns allow more of a unit on a node that has room for some.
func (t *table) needsOwnColumn(unit int, columns []*column) bool {
	return slices.ContainsFunc(t.nodes, func(n *node) bool { return n.amounts[unit] > 0 && allowed(columns, n, unit) > n.amounts[unit] })
}

// allowed returns how many of a unit the columns allow on an empty node.
func allowed(columns []*column, n *node, unit int) int64 {
	most := int64(ample)
	for _, c := range columns {
		if use := c.uses[unit]; use > 0 {
			most = min(most, c.amountOn(n)/use)
		}
	}
	return most
}

// addAccess adds columns that keep claims off the nodes that have no room for them. Claims with the same nodes share one.
func (t *table) addAccess(columns []*column) []*column {
	limits := columns
	byNodes := map[string]*column{}
	for i, u := range t.units {
		wrong := func(n *node) bool { return n.amounts[i] == 0 && allowed(limits, n, i) > 0 }
		inColumn := slices.ContainsFunc(limits, func(c *column) bool { return c.uses[i] > 0 })
		if u.claims == nil || (inColumn && !slices.ContainsFunc(t.nodes, wrong)) {
			continue
		}
		nodes := make([]byte, len(t.nodes))
		for j, n := range t.nodes {
			nodes[j] = byte(cmp.Compare(n.amounts[i], 0))
		}
		c := byNodes[string(nodes)]
		if c == nil {
			c = &column{uses: map[int]int64{}}
			byNodes[string(nodes)] = c
			columns = append(columns, c)
		}
		c.uses[i] = 1
	}
	return columns
}
