package podneeds

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// maxMembersSize is the part of maxCensusSize for Need.Sets and Daemon.Sets.
const maxMembersSize = 1 << 20

// setCosts has, by set, the size of its entries in Need.Sets and Daemon.Sets, and the namespaces whose hard rules name it. These are
// charged, and not the namespaces of the selected pods, which have no say in it.
type setCosts map[string]*entry

// addRow does not charge a row's entries for its own sets: Profile.Size has room for them.
func (c setCosts) addRow(w *row, in []Membership) {
	own := w.profile.ownSets()
	for _, m := range in {
		if !slices.Contains(own, m.Set) {
			c.of(m.Set).size += perEntry
		}
	}
	named := own
	for _, t := range slices.Concat(w.profile.Joins, w.profile.Avoids) {
		named = append(named, t.Set)
	}
	for _, set := range named {
		c.of(set).namespaces = slices.AppendSeq(c.of(set).namespaces, maps.Keys(w.namespaces))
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
	names := slices.SortedFunc(maps.Keys(c), func(a, b string) int { return cmp.Or(cmp.Compare(c[a].size, c[b].size), cmp.Compare(a, b)) })
	entries := make([]entry, len(names))
	for i, set := range names {
		entries[i] = entry{size: c[set].size, namespaces: sortedUnique(c[set].namespaces)}
	}
	kept = sets.New[string]()
	for i, keep := range withinShares(entries, maxMembersSize) {
		if keep {
			kept.Insert(names[i])
		} else if len(entries[i].namespaces) > 0 {
			dropped++
		}
	}
	return kept, dropped
}
