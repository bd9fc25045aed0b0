package capacity

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity/internal/podset"
)

// maxCensusSize bounds the bytes that Sets, Elsewhere, Others and Barred of all needs take in a message. Needs that exceed the share
// of their namespace are sent without them: the planner then knows less, but the roll-up is not rejected.
const maxCensusSize = 4 << 20

// census works out, for one Snapshot, what the planner has to know for rules between pods besides the survey. It reads the counts of
// podSets, so it takes time only for pods that the planner cannot locate.
type census struct {
	sets  *podSets
	views *views
	// used has the sets that hard rules of the needs and DaemonSets name.
	used sets.Set[string]
	// members has the Need.Sets of the rows that are sent.
	members map[*row][]Membership
	// daemons has the DaemonSets that are sent.
	daemons map[objectID]*Daemon
	// counts has the results of remaining, which needs share.
	counts map[question]map[string]int32
}

// question asks for the remaining pods of a set by domain.
type question struct {
	PodTerm
	// view has the nodes that a spread constraint counts. It is nil for a term of affinity or anti-affinity.
	view *view
	// only is set for a spread constraint without a set. The planner then locates the pods of this row only.
	only *row
}

// takeCensus completes the needs and DaemonSets of a snapshot. They belong to the rows and daemonSets with the same index.
func takeCensus(x *podSets, v *views, s *Snapshot, rows []*row, daemonSets []*daemonSet) {
	c := census{sets: x, views: v, used: sets.Set[string]{}, members: map[*row][]Membership{}, daemons: map[objectID]*Daemon{},
		counts: map[question]map[string]int32{}}
	defer v.dropUnused()
	for _, w := range rows {
		if w.hasRules {
			c.used.Insert(w.profile.ownSets()...)
			c.use(w.profile.Joins, w.profile.Avoids)
		}
	}
	for i := range s.Daemons {
		c.use(s.Daemons[i].Avoids)
	}
	for i, ds := range daemonSets {
		c.daemons[ds.id] = &s.Daemons[i]
		for _, set := range x.selecting(ds.id.namespace, ds.labels) {
			if c.used.Has(set.Set) {
				s.Daemons[i].Sets = append(s.Daemons[i].Sets, set.Set)
			}
		}
		slices.Sort(s.Daemons[i].Sets)
	}
	var needs []*Need
	var described []*row
	for i, w := range rows {
		if w.hasRules || len(w.shares) > 0 {
			needs, described = append(needs, &s.Needs[i]), append(described, w)
		}
	}
	c.describe(needs, described)
}

func (c *census) use(lists ...[]PodTerm) {
	for _, t := range slices.Concat(lists...) {
		c.used.Insert(t.Set)
	}
}

func (c *census) describe(needs []*Need, rows []*row) {
	all := make([][]Membership, len(rows))
	for i, w := range rows {
		all[i] = c.memberships(w)
		for _, m := range all[i] {
			if c.used.Has(m.Set) {
				c.members[w] = append(c.members[w], m)
			}
		}
	}
	entries := make([]entry, len(rows))
	for i, w := range rows {
		n := needs[i]
		n.Sets, n.Elsewhere, n.Others, n.Barred = c.members[w], c.elsewhere(w), c.others(w), c.barred(w, all[i])
		if own := w.origin().Sets(); slices.ContainsFunc(w.profile.Spread, Spread.hard) &&
			slices.CompareFunc(own, w.profile.Sets(), compareRequirementSets) != 0 {
			n.NodeAffinity = own
		}
		for _, a := range w.profile.AntiAffinity { // for an autoscaler of release afa68fa, which does not read Others
			if a.TopologyKey != corev1.LabelHostname && !slices.ContainsFunc(w.profile.Spread, func(s Spread) bool { return s.hard() && s.TopologyKey == a.TopologyKey }) {
				put(&n.Elsewhere, a.TopologyKey, n.Others[PodTerm(a)])
			}
		}
		entries[i] = entry{censusSize(n), slices.Collect(maps.Keys(w.namespaces))}
	}
	for i, keep := range withinShares(entries, maxCensusSize) {
		if n := needs[i]; !keep {
			n.Sets, n.Elsewhere, n.Others, n.Barred, n.NodeAffinity = nil, nil, nil, nil, nil
		}
	}
}

// censusSize estimates the bytes that the census adds to a need, for names of the usual length.
func censusSize(n *Need) int {
	entries := len(n.Sets)
	for _, domains := range n.Elsewhere {
		entries += 1 + len(domains)
	}
	for _, domains := range n.Others {
		entries += 2 + len(domains)
	}
	for _, domains := range n.Barred {
		entries += 1 + len(domains)
	}
	return entries*perEntry + sizeOfSets(n.NodeAffinity...)
}

// memberships returns the sets that have pods of the row, and its own sets even if they have none, sorted. Pods are in their own sets
// unless their labels and the selector are known.
func (c *census) memberships(w *row) []Membership {
	bySet := map[string]*Membership{}
	for _, set := range w.profile.ownSets() {
		switch {
		case set == podset.Nothing:
			bySet[set] = &Membership{Set: set}
		case c.sets.byID[set] == nil:
			bySet[set] = &Membership{Set: set, Pods: w.count, Pending: w.pending}
		default:
			bySet[set] = &Membership{Set: set, Pods: w.podless}
		}
	}
	for share, n := range w.shares {
		if share.unrequested && w.queues[share.queue].counted.pods == 0 {
			continue
		}
		m := entryOf(bySet, share.set.Set, Membership{Set: share.set.Set})
		if m.Pods += n; share.pending {
			m.Pending += n
		}
	}
	var out []Membership
	for _, set := range slices.Sorted(maps.Keys(bySet)) {
		out = append(out, *bySet[set])
	}
	return out
}

// elsewhere returns Need.Elsewhere.
func (c *census) elsewhere(w *row) (out map[string]map[string]int32) {
	for _, s := range w.profile.Spread {
		if !s.hard() {
			continue
		}
		origin := w.origin()
		q := question{PodTerm: PodTerm{TopologyKey: s.TopologyKey, Set: s.Set}, view: c.views.of(origin, &w.profile, s)}
		if s.Set == "" { // a request of an earlier release, or one whose CRD has no such field
			if at := slices.IndexFunc(origin.Spread, func(o Spread) bool { return o.hard() && o.TopologyKey == s.TopologyKey }); at >= 0 {
				q.Set, q.only = origin.Spread[at].Set, w
			}
		}
		put(&out, s.TopologyKey, q.view.list(c.remaining(q), int(max(1, s.MinDomains))))
	}
	return out
}

// origin returns the profile of one of the row's pods, or the row's own if it has none. Unlike the profile of a request, it has no
// requirements of volumes, which the scheduler ignores when it counts domains.
func (w *row) origin() *Profile {
	if len(w.origins) == 0 {
		return &w.profile
	}
	return &slices.MinFunc(slices.Collect(maps.Keys(w.origins)), func(a, b *row) int { return cmp.Compare(a.id, b.id) }).profile
}

// others returns Need.Others. By host name, static nodes matter only as proof that pods to join exist, so it lists at most one.
func (c *census) others(w *row) (out map[PodTerm]map[string]int32) {
	for _, t := range slices.Concat(repelling(w.profile.AntiAffinity, w.profile.Avoids), w.profile.Joins) {
		pods := c.remaining(question{PodTerm: t})
		if t.TopologyKey == corev1.LabelHostname {
			static := 0
			if slices.Contains(w.profile.Joins, t) {
				static = 1
			}
			pods = withFewestStatic(pods, nil, static)
		}
		put(&out, t, pods)
	}
	return out
}

// remaining counts the bound pods of a set that the planner cannot locate, by domain.
func (c *census) remaining(q question) map[string]int32 {
	set := c.sets.byID[q.Set]
	if pods, known := c.counts[q]; known || set == nil {
		return pods
	}
	pods := map[string]int32{}
	for party, nodes := range set.bound {
		if party.terminating && q.view != nil || c.locates(party, q) {
			continue
		}
		for n, count := range nodes {
			if domain, ok := n.domain(q.TopologyKey); ok && (q.view == nil || q.view.counts(n)) {
				pods[domain] += count
			}
		}
	}
	c.counts[q] = pods
	return pods
}

// locates reports whether the planner knows where the party's pods are, and that they are in the set.
func (c *census) locates(p party, q question) bool {
	if q.only != nil {
		return p.row == q.only
	}
	if d := c.daemons[p.daemon]; d != nil && q.TopologyKey == corev1.LabelHostname {
		return slices.Contains(d.Sets, q.Set)
	}
	members := c.members[p.row]
	at, found := slices.BinarySearchFunc(members, q.Set, func(m Membership, set string) int { return cmp.Compare(m.Set, set) })
	return found && members[at].Pods == p.row.count
}

// barred returns Need.Barred. Without pending pods, a rule has to select all pods of the row.
func (c *census) barred(w *row, memberships []Membership) (out map[string][]string) {
	for _, m := range memberships {
		set := c.sets.byID[m.Set]
		if set == nil || m.Pending < w.pending || w.pending == 0 && m.Pods < w.count {
			continue
		}
		for r, nodes := range set.repelling {
			if c.knowsRule(r.party, PodTerm{TopologyKey: r.topologyKey, Set: m.Set}) {
				continue
			}
			for n := range nodes {
				if domain, ok := n.domain(r.topologyKey); ok && (n.managed() || r.topologyKey != corev1.LabelHostname) {
					put(&out, r.topologyKey, append(out[r.topologyKey], domain))
				}
			}
		}
	}
	for key, domains := range out {
		out[key] = sortedUnique(domains)
	}
	return out
}

// knowsRule reports whether the planner knows where the party's pods are, and that they have this anti-affinity.
func (c *census) knowsRule(p party, t PodTerm) bool {
	if d := c.daemons[p.daemon]; d != nil {
		return t.TopologyKey == corev1.LabelHostname && slices.Contains(d.Avoids, t)
	}
	return p.row != nil && !p.row.omitted &&
		(slices.Contains(p.row.profile.Avoids, t) || slices.Contains(p.row.profile.AntiAffinity, AntiAffinity(t)))
}

// put sets an entry unless the value is empty. The map is nil until it has one.
func put[K comparable, V []string | map[string]int32](m *map[K]V, key K, value V) {
	if len(value) == 0 {
		return
	}
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
