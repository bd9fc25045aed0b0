package pass

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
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
	return it.history.hasVictims || (has && it.phase.HasQuota() && !last.Before(it.w.QuotaReservedAt))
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
		hasPrecedence := it.rank.precedence&^(notYielding|awaitsNoCheck) != 0
		return hasPrecedence || it.history.phase.KeepsNodes() || it.role == rolePlaceholder || c.hasPreempted(it)
	}
	slices.SortStableFunc(inOrder[:end], func(a, b *waiter) int { return podneeds.CompareBools(staysAhead(b), staysAhead(a)) })
}

// findVictims looks for workloads whose eviction gives this one room on Ready nodes. If there are some, it is to wait for that room. It
// keeps the idle part of it even before the eviction, as these nodes would be reclaimed.
//
// A pass evicts for one workload only, so that no allowance of a queue is spent twice. The evictions trigger the next pass.
func (e *entry) findVictims() {
	e.updateTopUp()
	queue := string(e.object.Status.Admission.ClusterQueue)
	if e.pass.searches[queue] >= searchesPerQueue || !e.mayPreempt(e.pass.cluster.queues[queue]) {
		e.history.blockedSince = time.Time{}
		return
	}
	e.pass.searches[queue]++
	nodes := nodesOfPreemptor{entry: e}
	policy := e.pass.cluster.policies().PolicyFor(e.object)
	found := policy.Choose(nodes)
	if len(found) == 0 {
		e.history.blockedSince = time.Time{}
		e.awaitTopUp(policy)
		return
	}
	e.assessment.AfterPodsLeave = nodes.without(found)
	if e.pass.hasVictims || !e.isCertainlyBlocked() {
		e.assessment.AfterPodsLeave.Text = e.w.NeedsText() + "it is about to preempt other workloads, unless a machine becomes free"
		return
	}
	e.pass.hasVictims = true
	e.victims = found
}

// isCertainlyBlocked reports whether no capacity is about to appear. The pods of Kueue's victims, the nodes and the counts have no order with
// the workload's quota, so they get time to catch up. A launch that has failed has given them that time.
func (e *entry) isCertainlyBlocked() bool {
	if e.expectsMachines(labels.Everything()) {
		e.history.blockedSince = time.Time{}
		return false
	}
	e.history.blockedSince = cmp.Or(e.history.blockedSince, e.world.Now)
	certain := e.history.blockedSince.Add(inflight.Settle)
	if e.assessment.Launch == assess.Declined || !e.world.Now.Before(certain) {
		return true
	}
	e.pass.requeueAt(certain)
	return false
}

// mayPreempt reports whether only an eviction can help the workload, and nothing else would keep it from starting then.
func (e *entry) mayPreempt(queue *kueue.ClusterQueue) bool {
	a := &e.assessment
	if queue == nil || !flavors.Preempts(queue) || a.Outlook != assess.NoCapacity || a.AfterPodsLeave != nil {
		return false
	}
	if e.fallbackResult.moves() || e.fallbackResult.movesSoon() || parentOf(e.object) != "" || workloads.IsCopy(e.object) {
		return false // it may run in another flavor or cluster
	}
	if e.w.AwaitedCheck != "" || (e.request != nil && e.request.TimedOut) {
		return false
	}
	if e.world.Incomplete || a.Launch == assess.Settling || a.Launch == assess.JustSoldOut || e.awaitsConfirmation(a, e.world) {
		return false // the counts are about to change
	}
	return a.LacksRoom() || a.Reason == assess.ReasonLaunchTimeout || (a.Reason == assess.ReasonHintsStale && e.world.AutoscalerUnreachable(&e.w))
}

// expectsMachines reports whether a machine that the workload could use is on its way back to the stock. A cluster may always have such
// machines, so that counts only for the time that one of them needs. The selector applies while a machine has a Node; then only its offering
// is known.
func (e *entry) expectsMachines(nodes labels.Selector) bool {
	c := e.pass.cluster
	if c.Now.Sub(e.w.QuotaReservedAt) >= inflight.ReturnTime {
		return false
	}
	return slices.ContainsFunc(e.w.ConcernedSets(), func(set *assess.PodSet) bool {
		isUsable := func(n *corev1.Node) bool {
			return set.Profile.MatchesLabels(n.Labels) && nodes.Matches(labels.Set(n.Labels))
		}
		return slices.ContainsFunc(c.reclaimed(), isUsable) ||
			slices.ContainsFunc(e.world.Matching(set), func(o *assess.Offering) bool { return c.isTerminatingIn(o.Name) })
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
func (e *entry) evictVictims() {
	for _, victim := range e.victims {
		e.pass.addChain(Preempt{Victim: victim, For: e.object})
		e.history.hasVictims = true
	}
}

// nodesOfPreemptor implements victims.Nodes.
type nodesOfPreemptor struct {
	entry *entry
	// withStock counts new nodes, too. No victim is evicted on that basis: a launch may fail.
	withStock bool
}

var _ victims.Nodes = nodesOfPreemptor{}

func (n nodesOfPreemptor) without(evicted []*kueue.Workload) *assess.Result {
	uids := sets.New[types.UID]()
	for _, wl := range evicted {
		uids.Insert(wl.UID)
	}
	world := n.entry.world
	if !n.withStock {
		world.Offerings = nil
	}
	return assess.AfterEvicting(ledger.Victims{By: ledger.Drover, Workloads: &uids}, &n.entry.w, world)
}

func (n nodesOfPreemptor) InTheWay(evicted []*kueue.Workload) (onItsNodes []*kueue.Workload, fits bool) {
	after := n.without(evicted)
	if after == nil {
		return nil, false
	}
	used := sets.New[string]()
	for _, p := range after.Room {
		used.Insert(p.Nodes...)
	}
	pods := n.entry.pass.cluster.podsByWorkload()
	for _, wl := range evicted {
		if slices.ContainsFunc(pods[wl.UID], func(pod *corev1.Pod) bool { return used.Has(pod.Spec.NodeName) }) {
			onItsNodes = append(onItsNodes, wl)
		}
	}
	return onItsNodes, true
}

func (n nodesOfPreemptor) Neighbours(wl *kueue.Workload) (most int) {
	c := n.entry.pass.cluster
	for _, pod := range c.podsByWorkload()[wl.UID] {
		most = max(most, len(c.podsByNode()[pod.Spec.NodeName]))
	}
	return most
}
