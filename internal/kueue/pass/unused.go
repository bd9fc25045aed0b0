package pass

import (
	"cmp"
	"maps"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// This file tells waiting workloads that an admitted one holds capacity and does not use it, as when it cannot create its pods.

// unusedAfter is how long pods usually need at most to take the room on Ready nodes.
const unusedAfter = 15 * time.Second

// unusedHold is capacity that an admitted workload holds, and that its pods have not taken in time.
type unusedHold struct {
	workload types.UID
	// since is when the room was first unused; zero: at the admission. until is when the hold ends; zero: not known.
	since, until time.Time
	// nodes are the names of Ready nodes.
	nodes []string
	stock ledger.Stock
}

// unusedHolds has the holds of one pass.
type unusedHolds struct {
	all []unusedHold
	// onNodes has the index of the first hold on a node that suits a kind of pod; -1 if there is none.
	onNodes map[string]int
}

// followUnused returns what the workload holds without using it, given the results of assess.Holder.HoldAll. The time starts again with
// each pod that comes or goes, so that a job that replaces its pods one by one is not named.
func (a *admitted) followUnused(nodes []string, beyond ledger.Stock, now time.Time) unusedHold {
	h := unusedHold{nodes: nodes}
	if a.holds && a.seen == noPods { // pods that exist are waiting for their launch
		h.stock = ledger.Stock{}
		maps.Copy(h.stock, a.promised)
		for hint, n := range beyond {
			h.stock[hint] += n
		}
	}
	if a.holds {
		h.until = a.until()
	}
	if len(h.nodes)+len(h.stock) == 0 {
		a.unusedSince = time.Time{}
		return h
	}
	a.unusedSince = timeutil.Latest(cmp.Or(a.unusedSince, now), a.changed)
	h.since = a.unusedSince
	return h
}

// noteUnused records the hold of an admitted workload if it has been unused for long enough.
func (r *round) noteUnused(wl *kueue.Workload, h unusedHold) {
	admitted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadAdmitted)
	if admitted == nil || admitted.Status != metav1.ConditionTrue || len(h.nodes)+len(h.stock) == 0 {
		return
	}
	if from := timeutil.Latest(admitted.LastTransitionTime.Time, h.since).Add(unusedAfter); r.now.Before(from) {
		r.againAt(from)
		return
	}
	h.workload = wl.UID
	r.cluster.unused.all = append(r.cluster.unused.all, h)
}

// explainUnused adds to the assessment of a workload without capacity that an admitted one holds some that it could use. The text has only
// the holder's UID, as its readers may have no right to see that workload. kubectl drover why looks it up with the rights of its user.
func (c *cluster) explainUnused(w *assess.Workload, a *assess.Result) {
	if len(c.unused.all) == 0 || !a.Lacks() || !a.LacksRoom() {
		return
	}
	i := c.unusedOnNodes(w.ForRoom(w.Concerned()))
	if i < 0 {
		i = slices.IndexFunc(c.unused.all, func(h unusedHold) bool {
			return slices.ContainsFunc(a.Hints, func(hint *assess.Hint) bool { return h.stock[hint.Name] > 0 })
		})
	}
	if i < 0 {
		return
	}
	h := c.unused.all[i]
	a.Text += messages.HolderNote(string(h.workload))
	if !h.until.IsZero() {
		a.Text += ", until " + timeline.Format(h.until)
	}
}

// unusedOnNodes returns the index of the first hold on a node that could run one of the pods; -1 if there is none.
func (c *cluster) unusedOnNodes(pods []nodefit.PodSet) int {
	kind := nodefit.KindOf(pods)
	if i, known := c.unused.onNodes[kind]; known {
		return i
	}
	suitable := sets.New[string]()
	for _, n := range c.emptied() {
		if nodefit.Suits(n, pods) {
			suitable.Insert(n.Name)
		}
	}
	i := slices.IndexFunc(c.unused.all, func(h unusedHold) bool { return suitable.HasAny(h.nodes...) })
	c.unused.onNodes[kind] = i
	return i
}
