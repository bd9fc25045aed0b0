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

// This file tells waiting workloads that another one holds capacity and does not use it. An admitted one may be unable to create its pods,
// and a launch may lack its last nodes.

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
	// all are those of admitted workloads, and ofLaunches those of the waiting ones that have had their turn.
	all, ofLaunches []unusedHold
	// suitable has the names of the Ready nodes that would have room for a kind of pod if nothing were held.
	suitable map[string]sets.Set[string]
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

// noteLaunch records the Ready nodes that the workload's launch holds.
func (t *turn) noteLaunch() {
	if t.world.Taken.OnReady(t.got.Room) == 0 || t.got.Outlook == assess.RoomOnNodes {
		return
	}
	h := unusedHold{nodes: nodefit.NodesOf(t.got.Room)}
	if t.launch.exists() && !t.standing(&t.got) {
		h.until = t.launchEnds()
	}
	unused := &t.round.cluster.unused
	unused.ofLaunches = append(unused.ofLaunches, h)
}

// explainUnused adds to the assessment of a workload without capacity that another one holds some that it could use. The text has only
// the holder's UID, as its readers may have no right to see that workload. kubectl drover why looks it up with the rights of its user.
func (c *cluster) explainUnused(w *assess.Workload, a *assess.Result) {
	if len(c.unused.all)+len(c.unused.ofLaunches) == 0 || !a.Lacks() || !a.LacksRoom() {
		return
	}
	pods := w.ForRoom(w.Concerned())
	if h := cmp.Or(c.holdOn(c.unused.all, pods), c.holdOnStock(a.Hints)); h != nil {
		a.AddNote(messages.HolderNote(string(h.workload)) + h.untilText())
	}
	if h := c.holdOn(c.unused.ofLaunches, pods); h != nil {
		a.AddNote("; the launch of another workload holds idle nodes" + h.untilText())
	}
}

func (h *unusedHold) untilText() string {
	if h.until.IsZero() {
		return ""
	}
	return ", until " + timeline.Format(h.until)
}

// holdOnStock returns the first hold of an admitted workload on the stock of one of the hints; nil if there is none.
func (c *cluster) holdOnStock(hints []*assess.Hint) *unusedHold {
	for i := range c.unused.all {
		h := &c.unused.all[i]
		if slices.ContainsFunc(hints, func(hint *assess.Hint) bool { return h.stock[hint.Name] > 0 }) {
			return h
		}
	}
	return nil
}

// holdOn returns the first of the holds on a node that would have room for one of the pods otherwise; nil if there is none.
func (c *cluster) holdOn(holds []unusedHold, pods []nodefit.PodSet) *unusedHold {
	if len(holds) == 0 {
		return nil
	}
	suitable := c.suitableFor(pods)
	for i := range holds {
		if suitable.HasAny(holds[i].nodes...) {
			return &holds[i]
		}
	}
	return nil
}

func (c *cluster) suitableFor(pods []nodefit.PodSet) sets.Set[string] {
	kind := nodefit.KindOf(pods)
	if c.unused.suitable[kind] == nil {
		c.unused.suitable[kind] = sets.New[string]()
		suits := nodefit.Suiting(pods)
		for _, n := range c.unheld() {
			if suits(n) {
				c.unused.suitable[kind].Insert(n.Name)
			}
		}
	}
	return c.unused.suitable[kind]
}
