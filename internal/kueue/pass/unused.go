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

// This file tells waiting workloads that another one has reserved capacity and does not use it. An admitted one may be unable to create its
// pods, and a launch may lack its last nodes.

// unusedAfter is how long pods usually need at most to take the room on Ready nodes.
const unusedAfter = 15 * time.Second

// unusedReservation is capacity that is reserved for a workload, and that its pods have not taken in time.
type unusedReservation struct {
	workload types.UID
	// since is when the room was first unused; zero: at the admission. until is when the reservation ends; zero: not known.
	since, until time.Time
	// nodes are the names of Ready nodes.
	nodes []string
	stock ledger.Stock
}

// unusedReservations has the unused reservations of one pass.
type unusedReservations struct {
	// all belong to admitted workloads. ofLaunches belong to the waiting workloads that the pass has decided about so far.
	all, ofLaunches []unusedReservation
	// suitable has the names of the Ready nodes that would have room for a kind of pod if nothing were assumed.
	suitable map[string]sets.Set[string]
}

// updateUnused returns the capacity that the workload has reserved and does not use, given the results of AdmittedPlacer.AssumeAll. The time
// restarts with each pod that comes or goes, so that no message names a job that only replaces its pods one by one.
func (a *admitted) updateUnused(nodes []string, extraStock ledger.Stock, now time.Time) unusedReservation {
	u := unusedReservation{nodes: nodes}
	if a.hasReservation && a.seen == noPods { // pods that exist are waiting for their launch
		u.stock = ledger.Stock{}
		maps.Copy(u.stock, a.reservedStock)
		for offering, n := range extraStock {
			u.stock[offering] += n
		}
	}
	if a.hasReservation {
		u.until = a.reservationExpiry()
	}
	if len(u.nodes)+len(u.stock) == 0 {
		a.unusedSince = time.Time{}
		return u
	}
	a.unusedSince = timeutil.Latest(cmp.Or(a.unusedSince, now), a.changedAt)
	u.since = a.unusedSince
	return u
}

// noteUnused records the reservation of an admitted workload if it has been unused for long enough.
func (p *pass) noteUnused(wl *kueue.Workload, u unusedReservation) {
	admitted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadAdmitted)
	if admitted == nil || admitted.Status != metav1.ConditionTrue || len(u.nodes)+len(u.stock) == 0 {
		return
	}
	if from := timeutil.Latest(admitted.LastTransitionTime.Time, u.since).Add(unusedAfter); p.now.Before(from) {
		p.requeueAt(from)
		return
	}
	u.workload = wl.UID
	p.cluster.unused.all = append(p.cluster.unused.all, u)
}

// noteLaunch records the Ready nodes that the workload's launch keeps.
func (e *entry) noteLaunch() {
	if e.world.Taken.OnReady(e.assessment.Room) == 0 || e.assessment.Outlook == assess.RoomOnNodes {
		return
	}
	u := unusedReservation{nodes: nodefit.NodesOf(e.assessment.Room)}
	if e.launch.exists() && !e.alwaysRequests(&e.assessment) {
		u.until = e.launchEnds()
	}
	unused := &e.pass.cluster.unused
	unused.ofLaunches = append(unused.ofLaunches, u)
}

// explainUnused adds a note to the assessment of a workload without capacity, if another workload has reserved capacity that it could use. The
// note has only the UID of the other workload, as its readers may have no right to see that workload. kubectl drover why looks it up with the
// rights of its user.
func (c *cluster) explainUnused(w *assess.Workload, a *assess.Result) {
	if len(c.unused.all)+len(c.unused.ofLaunches) == 0 || !a.LacksCapacity() || !a.LacksRoom() {
		return
	}
	pods := w.ForRoom(w.ConcernedSets())
	if u := cmp.Or(c.reservationOnNodes(c.unused.all, pods), c.reservationOnStock(a.Offerings)); u != nil {
		a.AddNote(messages.HolderNote(string(u.workload)) + u.untilText())
	}
	if u := c.reservationOnNodes(c.unused.ofLaunches, pods); u != nil {
		a.AddNote("; the launch of another workload holds idle nodes" + u.untilText())
	}
}

func (u *unusedReservation) untilText() string {
	if u.until.IsZero() {
		return ""
	}
	return ", until " + timeline.Format(u.until)
}

// reservationOnStock returns the first reservation of an admitted workload on the stock of one of the offerings; nil if there is none.
func (c *cluster) reservationOnStock(offerings []*assess.Offering) *unusedReservation {
	for i := range c.unused.all {
		u := &c.unused.all[i]
		if slices.ContainsFunc(offerings, func(o *assess.Offering) bool { return u.stock[o.Name] > 0 }) {
			return u
		}
	}
	return nil
}

// reservationOnNodes returns the first of the reservations on a node that would have room for one of the pods otherwise; nil if there is none.
func (c *cluster) reservationOnNodes(reservations []unusedReservation, pods []nodefit.PodSet) *unusedReservation {
	if len(reservations) == 0 {
		return nil
	}
	suitable := c.suitableFor(pods)
	for i := range reservations {
		if suitable.HasAny(reservations[i].nodes...) {
			return &reservations[i]
		}
	}
	return nil
}

func (c *cluster) suitableFor(pods []nodefit.PodSet) sets.Set[string] {
	kind := nodefit.KindOf(pods)
	if c.unused.suitable[kind] == nil {
		c.unused.suitable[kind] = sets.New[string]()
		suits := nodefit.Suiting(pods)
		for _, n := range c.readyNodes() {
			if suits(n) {
				c.unused.suitable[kind].Insert(n.Name)
			}
		}
	}
	return c.unused.suitable[kind]
}
