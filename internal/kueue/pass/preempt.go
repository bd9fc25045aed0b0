package pass

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/victims"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file evicts workloads for one that has quota and no nodes. Package victims chooses them.

// searchesPerQueue limits the workloads of a ClusterQueue for which a pass looks for victims, as each search reads all pods.
const searchesPerQueue = 10

// preemptions has what the victims of earlier passes show.
type preemptions struct {
	// leaving finds the victims that have not got quota again. Their pods are about to be deleted, if they still run.
	leaving *workloads.Owners
	// last has, for each preemptor, the last time in the condition of one of its victims.
	last map[types.UID]time.Time
}

func (c *cluster) readPreemptions() preemptions {
	last := map[types.UID]time.Time{}
	var leaving []*kueue.Workload
	for i := range c.Workloads {
		if p, byDrover := workloads.PreemptionOf(&c.Workloads[i]); byDrover {
			last[p.For] = timeutil.Latest(last[p.For], p.Since)
			if p.Ongoing && !apimeta.IsStatusConditionTrue(c.Workloads[i].Status.Conditions, kueue.WorkloadFinished) {
				leaving = append(leaving, &c.Workloads[i])
			}
		}
	}
	return preemptions{leaving: workloads.NewOwners(leaving), last: last}
}

// isPreempted reports whether Drover has evicted the workload of a pod.
func (c *cluster) isPreempted(pod *corev1.Pod) bool {
	p := c.preemptions()
	return len(p.last) > 0 && p.leaving.Of(pod) != nil
}

func (c *cluster) isChecked(wl *kueue.Workload) bool {
	return slices.ContainsFunc(wl.Status.AdmissionChecks, func(s kueue.AdmissionCheckState) bool { return c.forCapacity(string(s.Name)) })
}

// hasPreempted reports whether Drover has evicted others for a workload since it got its quota. The Workload of a plain pod is deleted with
// it, and the history is lost in a restart, so both count.
func (c *cluster) hasPreempted(it *waiter) bool {
	last, has := c.preemptions().last[it.w.UID]
	return it.history.hasVictims || (has && it.phase.HasQuota() && !last.Before(it.w.Reserved))
}

// promotePreemptors lets the workloads for which Drover has evicted others overtake all that keep no nodes. Otherwise an older one, or a
// victim, would get the nodes that become free.
func (c *cluster) promotePreemptors(inOrder []*waiter) {
	end := 0
	for i, it := range inOrder {
		if c.hasPreempted(it) {
			end = i + 1
		}
	}
	staysAhead := func(it *waiter) bool {
		hasClaims := it.rank.claims&^(noVictim|awaitsNoCheck) != 0
		return hasClaims || it.history.phase.KeepsNodes() || it.role == standIn || c.hasPreempted(it)
	}
	slices.SortStableFunc(inOrder[:end], func(a, b *waiter) int { return podneeds.CompareBools(staysAhead(b), staysAhead(a)) })
}

// findVictims looks for workloads whose eviction gives this one room on Ready nodes. If there are some, it is to wait for that room. It
// keeps the idle part of it even before the eviction, as these nodes would be reclaimed.
//
// A pass evicts for one workload only, so that no allowance of a queue is spent twice. The evictions trigger the next pass.
func (t *turn) findVictims() {
	t.followTopUp()
	queue := string(t.object.Status.Admission.ClusterQueue)
	if t.round.searches[queue] >= searchesPerQueue || !t.mayPreempt(t.round.cluster.queues[queue]) {
		t.history.blockedSince = time.Time{}
		return
	}
	t.round.searches[queue]++
	nodes := nodesOfPreemptor{turn: t}
	policy := t.round.cluster.policies().PolicyFor(t.object)
	found := policy.Choose(nodes)
	if len(found) == 0 {
		t.history.blockedSince = time.Time{}
		t.awaitTopUp(policy)
		return
	}
	t.got.Afterwards = nodes.without(found)
	if t.round.hasVictims || !t.isCertainlyBlocked() {
		t.got.Afterwards.Text = t.w.Needs() + "it is about to preempt other workloads, unless a machine becomes free"
		return
	}
	t.round.hasVictims = true
	t.victims = found
}

// isCertainlyBlocked reports whether no capacity is about to appear. The pods of Kueue's victims, the nodes and the counts have no order with
// the workload's quota, so they get time to catch up. A launch that has failed has given them that time.
func (t *turn) isCertainlyBlocked() bool {
	if t.expectsMachines() {
		t.history.blockedSince = time.Time{}
		return false
	}
	t.history.blockedSince = cmp.Or(t.history.blockedSince, t.world.Now)
	certain := t.history.blockedSince.Add(inflight.Settle)
	if t.got.Launch == assess.Declined || !t.world.Now.Before(certain) {
		return true
	}
	t.round.againAt(certain)
	return false
}

// mayPreempt reports whether only an eviction can help the workload, and nothing else would keep it from starting then.
func (t *turn) mayPreempt(queue *kueue.ClusterQueue) bool {
	a := &t.got
	if queue == nil || !flavors.Preempts(queue) || a.Outlook != assess.NoCapacity || a.Afterwards != nil {
		return false
	}
	if t.verdict.moves() || t.verdict.movesSoon() || parentOf(t.object) != "" || workloads.IsCopy(t.object) {
		return false // it may run in another flavor or cluster
	}
	if t.w.Awaits != "" || (t.request != nil && t.request.TimedOut) {
		return false
	}
	if t.world.Incomplete || a.Launch == assess.Settling || a.Launch == assess.JustSoldOut || t.defers(a, t.world) {
		return false // the counts are about to change
	}
	return a.LacksRoom() || a.Reason == assess.ReasonLaunchTimeout || (a.Reason == assess.ReasonHintsStale && t.world.AutoscalerIsAway(&t.w))
}

// expectsMachines reports whether a machine that the workload could use is on its way back to the stock. A cluster may always have such
// machines, so that counts only for the time that one of them needs.
func (t *turn) expectsMachines() bool {
	c := t.round.cluster
	if c.Now.Sub(t.w.Reserved) >= inflight.ReturnTime {
		return false
	}
	return slices.ContainsFunc(t.w.Concerned(), func(set *assess.PodSet) bool {
		return slices.ContainsFunc(c.reclaimed(), func(n *corev1.Node) bool { return set.Profile.MatchesLabels(n.Labels) }) ||
			slices.ContainsFunc(t.world.Matching(set), func(h *assess.Hint) bool { return c.isTerminatingIn(h.Name) })
	})
}

// findReclaimed returns the nodes that the manager drains.
func (c *cluster) findReclaimed() (nodes []*corev1.Node) {
	for _, n := range c.Nodes() {
		if slices.ContainsFunc(n.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == fleetv1alpha1.TaintReclaiming }) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (c *cluster) isTerminatingIn(offering string) bool {
	return slices.ContainsFunc(c.Available, func(ac fleetv1alpha1.AvailableCapacity) bool {
		return ac.Name == offering && ptr.Deref(ac.Status.Terminating, 0) > 0
	})
}

// evictVictims adds a chain for each victim, as one failed write must not leave the others running.
func (t *turn) evictVictims() {
	for _, victim := range t.victims {
		t.round.do(Preempt{Victim: victim, For: t.object})
		t.history.hasVictims = true
	}
}

// nodesOfPreemptor implements victims.Nodes.
type nodesOfPreemptor struct {
	turn *turn
	// withStock counts new nodes, too. No victim is evicted on that basis: a launch may fail.
	withStock bool
}

var _ victims.Nodes = nodesOfPreemptor{}

func (n nodesOfPreemptor) without(evicted []*kueue.Workload) *assess.Result {
	uids := sets.New[types.UID]()
	for _, wl := range evicted {
		uids.Insert(wl.UID)
	}
	world := n.turn.world
	if !n.withStock {
		world.Hints = nil
	}
	return assess.AfterEvicting(ledger.Victims{By: ledger.Drover, Workloads: &uids}, &n.turn.w, world)
}

func (n nodesOfPreemptor) InTheWay(evicted []*kueue.Workload) (onItsNodes []*kueue.Workload, fits bool) {
	then := n.without(evicted)
	if then == nil {
		return nil, false
	}
	used := sets.New[string]()
	for _, p := range then.Room {
		used.Insert(p.Nodes...)
	}
	pods := n.turn.round.cluster.podsByWorkload()
	for _, wl := range evicted {
		if slices.ContainsFunc(pods[wl.UID], func(pod *corev1.Pod) bool { return used.Has(pod.Spec.NodeName) }) {
			onItsNodes = append(onItsNodes, wl)
		}
	}
	return onItsNodes, true
}

func (n nodesOfPreemptor) Neighbours(wl *kueue.Workload) (most int) {
	c := n.turn.round.cluster
	for _, pod := range c.podsByWorkload()[wl.UID] {
		most = max(most, len(c.podsByNode()[pod.Spec.NodeName]))
	}
	return most
}
