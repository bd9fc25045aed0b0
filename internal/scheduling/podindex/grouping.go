package podindex

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Grouping divides the nodes into groups with equal values of some labels.
//
// If no two nodes have the same host name, nodes that differ only in that name are in one group. Each is then its own domain, and all
// domains without a counted pod are equal.
type Grouping struct {
	// groupOf is by Node.ID.
	groupOf []int32
	members [][]*Node
	// mergesHosts is true if the nodes of a group have different host names.
	mergesHosts bool
}

// Len returns the number of groups.
func (g *Grouping) Len() int { return len(g.members) }

// GroupOf returns the number of the node's group, which is below Len.
func (g *Grouping) GroupOf(n *Node) int { return int(g.groupOf[n.ID]) }

// A refinement divides groups further, by something that depends only on the labels and taints of a node.
type refinement struct {
	// id is equal for refinements that have equal results.
	id       string
	classify func(*corev1.Node) string
}

// maxGroupings is the number of groupings at which all are dropped.
const maxGroupings = 128

// grouping groups the nodes by the labels with these sorted keys. finer may be nil.
func (c *Cluster) grouping(keys []string, finer *refinement) *Grouping {
	id := strings.Join(keys, ",")
	if finer != nil {
		id += ";" + finer.id
	}
	if c.groupings[id] == nil {
		if len(c.groupings) >= maxGroupings {
			clear(c.groupings)
		}
		c.groupings[id] = c.newGrouping(keys, finer)
	}
	return c.groupings[id]
}

func (c *Cluster) newGrouping(keys []string, finer *refinement) *Grouping {
	g := &Grouping{groupOf: make([]int32, c.idLimit), mergesHosts: slices.Contains(keys, corev1.LabelHostname) && c.hasUniqueHostnames()}
	numbers := map[string]int32{}
	var values []byte
	for _, n := range c.nodes {
		values = values[:0]
		for _, key := range keys {
			value, has := n.object.Labels[key]
			values = strconv.AppendBool(values, has)
			if key != corev1.LabelHostname || !g.mergesHosts {
				values = append(values, value...)
			}
			values = append(values, ',')
		}
		if finer != nil {
			values = append(values, finer.classify(n.object)...)
		}
		number, known := numbers[string(values)]
		if !known {
			number = int32(len(g.members))
			numbers[string(values)] = number
			g.members = append(g.members, nil)
		}
		g.groupOf[n.ID] = number
		g.members[number] = append(g.members[number], n)
	}
	return g
}

func (c *Cluster) hasUniqueHostnames() bool {
	seen := make(sets.Set[string], len(c.nodes))
	for _, n := range c.nodes {
		name, has := n.object.Labels[corev1.LabelHostname]
		if has && seen.Has(name) {
			return false
		}
		seen.Insert(name)
	}
	return true
}
