package podneeds

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// Snapshot is a roll-up at one moment. It replaces the previous one completely.
type Snapshot struct {
	// Needs are sorted by priority, highest first, then by ID. They include a Same requirement for the group's topology key.
	Needs   []Need
	Daemons []Daemon
	Quotas  []Quota
	// Omitted counts, by namespace, the rows that exceeded the namespace's share of MaxNeedsSize. Rows with running pods are
	// included first, then those with higher priority.
	Omitted map[string]int
	// Exceeded has the limits because of which DaemonSets are omitted, or needs say less about rules between pods.
	Exceeded []*FieldError
}

// Pending is the number of pending pods in all rows.
func (r *Rollup) Pending() (n int32) {
	for _, row := range r.rows {
		n += row.pending
	}
	return n
}

// PendingOf is the number of pending pods of these schedulers.
func (r *Rollup) PendingOf(schedulers []string) (n int32) {
	for _, w := range r.rows {
		for q, waiting := range w.queues {
			if slices.Contains(schedulers, q.scheduler) {
				n += waiting.counted.pods
			}
		}
	}
	for _, req := range r.requests {
		if req.counted.pending && slices.Contains(schedulers, req.owner.pod.scheduler) {
			n++
		}
	}
	return n
}

// Version changes whenever a Snapshot or the Attempts would change, or the terms on which a running pod may be evicted. Sometimes it changes without that.
func (r *Rollup) Version() uint64 {
	return r.version + r.daemons.version + r.mirrorPods.version + r.sets.version + r.attempts.version + r.evictions.version
}

// Snapshot returns the rows with a count. It shares the profiles' slices and maps with the roll-up, which never changes them.
func (r *Rollup) Snapshot() Snapshot {
	r.sizeShrunkPods()
	daemons, daemonSets, omitted := r.daemons.rows(r.nodes, r.staticPodRows())
	s := Snapshot{Daemons: daemons}
	s.exceed("daemons", omitted, "DaemonSets are omitted", MaxDaemonsSize)
	var rows, sent []*row
	for _, row := range r.rows {
		if row.count > 0 {
			rows = append(rows, row)
		}
	}
	rows, changed := withoutEarlyRows(rows)
	if changed {
		r.forgetSurvey()
	}
	slices.SortFunc(rows, func(a, b *row) int {
		return cmp.Or(CompareBools(b.running(), a.running()), cmp.Compare(b.profile.Priority, a.profile.Priority), strings.Compare(a.id, b.id))
	})
	entries := make([]entry, len(rows))
	for i, row := range rows {
		entries[i] = entry{size: row.size, namespaces: row.listNamespaces()}
	}
	s.Needs = slices.Grow(s.Needs, len(rows))
	for i, keep := range withinShares(entries, MaxNeedsSize) {
		if rows[i].omitted == keep {
			r.forgetSurvey()
		}
		rows[i].omitted = !keep
		if keep {
			s.Needs = append(s.Needs, rows[i].need())
			sent = append(sent, rows[i])
			continue
		}
		if s.Omitted == nil {
			s.Omitted = map[string]int{}
		}
		for ns := range rows[i].namespaces {
			s.Omitted[ns]++
		}
	}
	takeCensus(r.sets, &r.views, &s, sent, daemonSets, r.lackingFeatures())
	slices.SortFunc(s.Needs, func(a, b Need) int { return CompareNeeds(&a, &b) })
	return s
}

// CompareNeeds is the order of Snapshot.Needs.
func CompareNeeds(a, b *Need) int {
	return cmp.Or(cmp.Compare(b.Profile.Priority, a.Profile.Priority), strings.Compare(a.ID, b.ID))
}

// listNamespaces returns the namespaces in which the row counts pods. The caller must not modify the list.
func (w *row) listNamespaces() []string {
	if w.namespaceList == nil {
		w.namespaceList = slices.Collect(maps.Keys(w.namespaces))
	}
	return w.namespaceList
}

// running reports whether a pod of the row has a node.
func (w *row) running() bool { return w.count > w.pending+w.headroom }

func (w *row) need() Need {
	p := w.profile
	if p.Group != nil {
		p = p.WithMinCount(highest(w.minCounts)).WithSame()
	}
	return Need{ID: w.id, Profile: p, Count: w.count, Pending: w.pending, Headroom: w.headroom, Volumes: w.usualVolumes()}
}

// usualVolumes returns the most volumes of a pod. Volumes are no part of a profile, so it is 0 if few of the pods to place have any. It is
// also 0 for pods that have to share a node.
func (w *row) usualVolumes() int32 {
	if len(w.volumes) == 0 {
		return 0
	}
	const oneIn = 4
	pods := cmp.Or(w.pending, w.count)
	for _, q := range w.queues {
		pods -= q.counted.pods // their volumes are not counted
	}
	for _, n := range w.volumes {
		pods -= oneIn * n
	}
	if pods > 0 || eviction.TiedToNode(w.profile.Group) {
		return 0
	}
	return highest(w.volumes)
}

// Counted reports whether the last Snapshot included the request.
func (r *Rollup) Counted(key types.NamespacedName) bool {
	req := r.requests[key]
	return req != nil && req.counted.row != nil && !req.counted.row.omitted && !req.counted.row.early
}

// CurrentNeedOf returns the ID of the row that has the pod now. It differs from NeedOf for a bound pod whose volumes narrow its
// choice of nodes, or that was resized.
func (r *Rollup) CurrentNeedOf(key types.NamespacedName) string {
	if p := r.pods[key]; p != nil && p.runningRow != nil {
		return p.runningRow.id
	}
	id, _ := r.NeedOf(key)
	return id
}

// NeedOf returns the ID and the profile of a pod's row, whether it counts or not. The row is that of the pod's request, if
// it has one. The ID is empty if there is no row, as for the pods of DaemonSets.
func (r *Rollup) NeedOf(key types.NamespacedName) (id string, profile Profile) {
	p := r.pods[key]
	if p == nil {
		return "", Profile{}
	}
	w := p.baseRow()
	if p.hasGangRow() {
		w = p.runningRow
	}
	if w == nil {
		return "", Profile{}
	}
	return w.id, w.profile
}
