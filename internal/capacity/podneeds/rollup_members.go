package podneeds

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// maxMembersSize is the part of maxCensusSize for Need.Sets and Daemon.Sets.
const maxMembersSize = 1 << 20

// setCosts has, by set, the size of its entries in Need.Sets and Daemon.Sets, and the namespaces whose hard rules name it. These are
// charged, and not the namespaces of the selected pods, which have no say in it.
type setCosts map[string]*entry

// addRow does not charge a row's entries for its own sets: Profile.Size has room for them.
func (c setCosts) addRow(w *row, in []Membership) {
	for _, m := range in {
		if !slices.Contains(w.ownSets, m.Set) {
			c.of(m.Set).size += perEntry
		}
	}
	named := slices.Clip(w.ownSets)
	for _, t := range slices.Concat(w.profile.Joins, w.profile.Avoids) {
		named = append(named, t.Set)
	}
	for _, set := range named {
		c.of(set).namespaces = append(c.of(set).namespaces, w.listNamespaces()...)
	}
}

func (c setCosts) addDaemon(namespace string, d *Daemon) {
	for _, set := range d.Sets {
		c.of(set).size += perEntry
	}
	for _, t := range d.Avoids {
		c.of(t.Set).namespaces = append(c.of(t.Set).namespaces, namespace)
	}
}

func (c setCosts) of(set string) *entry { return entryOf(c, set, entry{}) }

// withinShares returns the sets that are named and whose members are sent, and how many named ones are not. A namespace loses its
// largest sets first.
func (c setCosts) withinShares() (kept sets.Set[string], dropped int) {
	type setCost struct {
		set string
		*entry
	}
	sorted := make([]setCost, 0, len(c))
	for set, cost := range c {
		sorted = append(sorted, setCost{set: set, entry: cost})
	}
	slices.SortFunc(sorted, func(a, b setCost) int { return cmp.Or(cmp.Compare(a.size, b.size), strings.Compare(a.set, b.set)) })
	entries := make([]entry, len(sorted))
	for i, cost := range sorted {
		entries[i] = entry{size: cost.size, namespaces: sortedUnique(cost.namespaces)}
	}
	kept = make(sets.Set[string], len(c))
	for i, keep := range withinShares(entries, maxMembersSize) {
		if keep {
			kept.Insert(sorted[i].set)
		} else if len(entries[i].namespaces) > 0 {
			dropped++
		}
	}
	return kept, dropped
}
