package podneeds

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podset"
)

// maxCensusSize bounds the bytes that Sets, Elsewhere, Others and Barred of all needs take in a message. Needs that exceed the share
// of their namespace are sent without their counts: the planner then knows less, but the roll-up is not rejected.
const maxCensusSize = 4 << 20

// census works out, for one Snapshot, what the planner has to know for rules between pods besides the survey. It reads the counts of
// podSets, so it takes time only for pods that the planner cannot locate.
type census struct {
	sets  *podSets
	views *views
	// members has the Need.Sets of the rows that are sent.
	members map[*row][]Membership
	// daemons has the DaemonSets that are sent.
	daemons map[objectID]*Daemon
	// lacking is the result of Rollup.lackingFeatures.
	lacking map[*row][]string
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
func takeCensus(x *podSets, v *views, s *Snapshot, rows []*row, daemonSets []*daemonSet, lacking map[*row][]string) {
	c := census{sets: x, views: v, members: make(map[*row][]Membership, len(x.byID)), daemons: map[objectID]*Daemon{},
		counts: make(map[question]map[string]int32, len(x.byID)), lacking: lacking}
	defer v.dropUnused()
	var needs []*Need
	var described []*row
	var all [][]Membership
	costs := make(setCosts, len(x.byID))
	for i, w := range rows {
		if w.hasRules || len(w.shares)+len(lacking[w]) > 0 {
			in := c.memberships(w)
			needs = append(needs, &s.Needs[i])
			described = append(described, w)
			all = append(all, in)
			costs.addRow(w, in)
		}
	}
	for i, ds := range daemonSets {
		d := &s.Daemons[i]
		c.daemons[ds.id] = d
		for _, set := range x.selecting(ds.id.namespace, ds.labels) {
			d.Sets = append(d.Sets, set.Set)
		}
		costs.addDaemon(ds.id.namespace, d)
	}
	used, dropped := costs.withinShares()
	for _, d := range c.daemons {
		d.Sets = sortedUnique(slices.DeleteFunc(d.Sets, func(set string) bool { return !used.Has(set) }))
	}
	for i, w := range described {
		for _, m := range all[i] {
			if used.Has(m.Set) || slices.Contains(w.ownSets, m.Set) {
				c.members[w] = append(c.members[w], m)
			}
		}
	}
	s.exceed("needs.sets", dropped, "sets are sent without their members", maxMembersSize)
	s.exceed("needs.elsewhere", c.describe(needs, described, all), "rows are sent without some of their counts", maxCensusSize-maxMembersSize)
	s.Exceeded = append(s.Exceeded, x.fullNamespaces()...)
}

// describe completes the needs, and returns how many of them lack counts. all has the memberships of their rows, including those that are
// not sent.
func (c *census) describe(needs []*Need, rows []*row, all [][]Membership) (shortened int) {
	counts := make([]entry, len(rows))
	barred := make([]entry, len(rows))
	// Only a request can name a set without a selector. Such a name can be long, and the planner assumes the membership anyway.
	assumed := func(m Membership) bool { return c.sets.byID[m.Set] == nil }
	for i, w := range rows {
		n := needs[i]
		n.Sets = c.members[w]
		n.Elsewhere = c.elsewhere(w)
		n.Others = c.others(w)
		n.Barred = c.barred(w, all[i])
		if own := w.origin().Sets(); slices.ContainsFunc(w.profile.Spread, Spread.hard) &&
			slices.CompareFunc(own, w.profile.Sets(), compareRequirementSets) != 0 {
			n.NodeAffinity = own
		}
		for _, a := range w.profile.AntiAffinity { // for a need without Sets, the planner reads these counts instead of Others
			if a.TopologyKey != corev1.LabelHostname && !slices.ContainsFunc(w.profile.Spread, func(s Spread) bool { return s.hard() && s.TopologyKey == a.TopologyKey }) {
				put(&n.Elsewhere, a.TopologyKey, n.Others[PodTerm(a)])
			}
		}
		namespaces := w.listNamespaces()
		counts[i] = entry{size: censusSize(&Need{Elsewhere: n.Elsewhere, Others: n.Others, NodeAffinity: n.NodeAffinity}), namespaces: namespaces}
		barred[i] = entry{size: censusSize(&Need{Barred: n.Barred}), namespaces: namespaces}
		for _, m := range n.Sets {
			if assumed(m) {
				counts[i].size += perEntry + len(m.Set)
			}
		}
	}
	// Barred comes last, as pods of other namespaces can cause it.
	keep := withinShares(slices.Concat(counts, barred), maxCensusSize-maxMembersSize)
	for i, n := range needs {
		if !keep[i] {
			n.Sets = slices.DeleteFunc(n.Sets, assumed)
			n.Elsewhere = nil
			n.Others = nil
			n.NodeAffinity = nil
		}
		if !keep[len(needs)+i] {
			n.Barred = nil
		}
		if (!keep[i] && counts[i].size > 0) || (!keep[len(needs)+i] && barred[i].size > 0) {
			shortened++
		}
	}
	return shortened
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
// unless their labels and the selector are known. A request can name any set, but is never in one that leaves out its namespace.
func (c *census) memberships(w *row) []Membership {
	var all []Membership
	for _, set := range w.ownSets {
		all = append(all, Membership{Set: set})
		own := &all[len(all)-1]
		switch known := c.sets.byID[set]; {
		case set == podset.Nothing:
		case known == nil:
			own.Pods = w.count
			own.Pending = w.pending
		default:
			for namespace, n := range w.podless {
				if known.Covers(namespace, c.sets.namespaces[namespace]) {
					own.Pods += n
				}
			}
		}
	}
	for share, n := range w.shares {
		if share.unrequested && !w.countsUnrequested(share.queue) {
			continue
		}
		at, listed := slices.BinarySearchFunc(all, share.set.Set, compareToSet)
		if !listed {
			all = slices.Insert(all, at, Membership{Set: share.set.Set})
		}
		all[at].Pods += n
		if share.pending {
			all[at].Pending += n
		}
	}
	return all
}

func compareToSet(m Membership, set string) int { return cmp.Compare(m.Set, set) }

// elsewhere returns Need.Elsewhere.
func (c *census) elsewhere(w *row) (out map[string]map[string]int32) {
	for _, s := range w.profile.Spread {
		if !s.hard() {
			continue
		}
		origin := w.origin()
		q := question{PodTerm: PodTerm{TopologyKey: s.TopologyKey, Set: s.Set}, view: c.views.of(origin, &w.profile, s)}
		if s.Set == "" { // a stored request without the field, or one whose CRD lacks it
			if at := slices.IndexFunc(origin.Spread, func(o Spread) bool { return o.hard() && o.TopologyKey == s.TopologyKey }); at >= 0 {
				q.Set = origin.Spread[at].Set
				q.only = w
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
	var first *row
	for origin := range w.origins {
		if first == nil || origin.id < first.id {
			first = origin
		}
	}
	return &first.profile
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
		if (party.terminating && q.view != nil) || c.locates(party, q) {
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
	m, sent := c.member(p.row, q.Set)
	return sent && m.Pods == p.row.count
}

// member returns the row's entry of Need.Sets for a set.
func (c *census) member(w *row, set string) (m Membership, sent bool) {
	at, sent := slices.BinarySearchFunc(c.members[w], set, compareToSet)
	if sent {
		m = c.members[w][at]
	}
	return m, sent
}

// barred returns Need.Barred. Without pending pods, a rule has to select all pods of the row.
func (c *census) barred(w *row, memberships []Membership) (out map[string][]string) {
	put(&out, corev1.LabelHostname, c.lacking[w])
	for _, m := range memberships {
		set := c.sets.byID[m.Set]
		if set == nil || m.Pending < w.pending || (w.pending == 0 && m.Pods < w.count) {
			continue
		}
		for r, nodes := range set.repelling {
			if _, sent := c.member(w, m.Set); sent && c.knowsRule(r.party, PodTerm{TopologyKey: r.topologyKey, Set: m.Set}) {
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
