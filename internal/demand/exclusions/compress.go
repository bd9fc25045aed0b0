package exclusions

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// maxValues is the limit of a Requirement.
const maxValues = 256

// verdict is what the filters said about a template.
type verdict struct {
	template
	rejected bool
	// covered: an exclusion has the node already.
	covered bool
}

// compress returns few and short exclusions that have the rejected nodes and no other, the most general ones first.
func compress(t *templates, rejected []bool) (out []podneeds.Exclusion) {
	all := make([]verdict, len(t.nodes))
	for i, node := range t.nodes {
		all[i] = verdict{template: node, rejected: rejected[i]}
	}
	general := wholeDomains(all, t.domainKeys)
	if !t.partial { // else the filters have not seen all other types
		general = append(general, otherTypes(all)...)
	}
	for _, set := range general {
		out = append(out, podneeds.Exclusion{Requirements: set})
	}
	byRequirements := map[string]int{} // indexes of out
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].offering == all[0].offering {
			n++
		}
		for _, set := range ofOffering(all[:n], t.domainKeys) {
			text := fmt.Sprint(set)
			at, found := byRequirements[text]
			if !found {
				at = len(out)
				byRequirements[text] = len(out)
				out = append(out, podneeds.Exclusion{Requirements: set})
			}
			out[at].Offerings = append(out[at].Offerings, all[0].offering.Name)
		}
		all = all[n:]
	}
	return out
}

func (v verdict) open() bool { return v.rejected && !v.covered }

// cover marks the nodes that meet the requirement.
func cover(nodes []verdict, r capacity.Requirement) []capacity.Requirement {
	for i := range nodes {
		nodes[i].covered = nodes[i].covered || r.Matches(nodes[i].labels())
	}
	return []capacity.Requirement{r}
}

// valuesOf returns a label's values on the accepted nodes, and its other values on the nodes that still need an exclusion.
func valuesOf(nodes []verdict, key string) (accepted, rejected sets.Set[string]) {
	accepted = sets.New[string]()
	rejected = sets.New[string]()
	for _, v := range nodes {
		switch value, has := v.labels()[key]; {
		case has && !v.rejected:
			accepted.Insert(value)
		case has && v.open():
			rejected.Insert(value)
		}
	}
	return accepted, rejected.Difference(accepted)
}

// wholeDomains covers the zones and racks in which all nodes are rejected.
func wholeDomains(nodes []verdict, keys []string) (out [][]capacity.Requirement) {
	for _, key := range keys {
		// A label that accepted templates lack may have been learned from other nodes. Their real nodes can have it, too.
		if slices.ContainsFunc(nodes, func(v verdict) bool { return !v.rejected && v.labels()[key] == "" }) {
			continue
		}
		_, rejected := valuesOf(nodes, key)
		for values := range slices.Chunk(sets.List(rejected), maxValues) {
			out = append(out, cover(nodes, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: values}))
		}
	}
	return out
}

// otherTypes covers all instance types but the accepted ones, if that list is the shorter one.
func otherTypes(nodes []verdict) [][]capacity.Requirement {
	const key = corev1.LabelInstanceTypeStable
	accepted, rejected := valuesOf(nodes, key)
	if accepted.Len() == 0 || accepted.Len() >= rejected.Len() || accepted.Len() > maxValues ||
		slices.ContainsFunc(nodes, func(v verdict) bool { return v.labels()[key] == "" }) {
		return nil
	}
	return [][]capacity.Requirement{cover(nodes, capacity.Requirement{Key: key, Operator: capacity.OperatorNotIn, Values: sets.List(accepted)})}
}

// ofOffering returns sets of requirements for the remaining rejected nodes of one offering.
func ofOffering(nodes []verdict, keys []string) [][]capacity.Requirement {
	if !slices.ContainsFunc(nodes, verdict.open) {
		return nil
	}
	if !slices.ContainsFunc(nodes, func(v verdict) bool { return !v.rejected }) {
		return [][]capacity.Requirement{nil}
	}
	out := wholeDomains(nodes, keys)
	for _, v := range nodes {
		if !v.open() {
			continue
		}
		var set []capacity.Requirement
		for _, key := range keys {
			if value, has := v.labels()[key]; has {
				set = append(set, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
			}
		}
		out = append(out, set)
	}
	return out
}
