// Package victims chooses the workloads that Drover evicts for one that has quota and no nodes. Kueue preempts for quota alone, so its victims
// may free the wrong nodes, or none may be needed for the quota. The choice stays within the preemption policy of the ClusterQueue.
//
// The package knows no nodes, and does no I/O: the pass says whether a choice makes room. Start reading at Policy.Choose.
package victims

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// Cluster has the workloads and the queues that a policy depends on.
type Cluster struct {
	queues map[kueue.ClusterQueueReference]*kueue.ClusterQueue
	// withQuota has the workloads that have quota and are not evicted.
	withQuota map[kueue.ClusterQueueReference][]*kueue.Workload
	// preempted are queued again after a preemption.
	preempted []*kueue.Workload
	// isChecked reports whether a workload has a check for capacity.
	isChecked func(*kueue.Workload) bool
}

// NewCluster indexes the workloads. The queues have the quotas that Kueue sees.
func NewCluster(queues []kueue.ClusterQueue, all []kueue.Workload, isChecked func(*kueue.Workload) bool) *Cluster {
	c := &Cluster{
		queues: map[kueue.ClusterQueueReference]*kueue.ClusterQueue{}, withQuota: map[kueue.ClusterQueueReference][]*kueue.Workload{}, isChecked: isChecked,
	}
	for i := range queues {
		if q := &queues[i]; admits(q) { // in other queues, Kueue preempts nothing
			c.queues[kueue.ClusterQueueReference(q.Name)] = q
		}
	}
	for i := range all {
		switch wl := &all[i]; {
		case workloads.IsParent(wl): // its variants have the quota
		case workloads.HasActiveQuota(wl):
			c.withQuota[queueOf(wl)] = append(c.withQuota[queueOf(wl)], wl)
		case awaitsQuotaAfterPreemption(wl):
			c.preempted = append(c.preempted, wl)
		}
	}
	return c
}

func admits(q *kueue.ClusterQueue) bool {
	return ptr.Deref(q.Spec.StopPolicy, kueue.None) == kueue.None && !apimeta.IsStatusConditionFalse(q.Status.Conditions, kueue.ClusterQueueActive)
}

func awaitsQuotaAfterPreemption(wl *kueue.Workload) bool {
	is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
	return is(kueue.WorkloadPreempted) && !is(kueue.WorkloadFinished) && !is(kueue.WorkloadWaitingForReplacementPods) && !workloads.IsStopped(wl)
}

func queueOf(wl *kueue.Workload) kueue.ClusterQueueReference { return wl.Status.Admission.ClusterQueue }

func priorityOf(wl *kueue.Workload) int32 { return ptr.Deref(wl.Spec.Priority, 0) }

// cell is a resource in a flavor.
type cell struct {
	flavor   kueue.ResourceFlavorReference
	resource corev1.ResourceName
}

// amounts are in thousandths.
type amounts map[cell]int64

func usageOf(withQuota ...*kueue.Workload) amounts {
	sum := amounts{}
	for _, wl := range withQuota {
		for _, a := range wl.Status.Admission.PodSetAssignments {
			for name, flavor := range a.Flavors {
				amount := a.ResourceUsage[name]
				sum[cell{flavor: flavor, resource: name}] += amount.MilliValue()
			}
		}
	}
	return sum
}

// borrowed returns by how much a queue exceeds its nominal quota.
func (c *Cluster) borrowed(queue kueue.ClusterQueueReference) amounts {
	over := usageOf(c.withQuota[queue]...)
	for _, group := range c.queues[queue].Spec.ResourceGroups {
		for _, flavor := range group.Flavors {
			for _, quota := range flavor.Resources {
				over[cell{flavor: flavor.Name, resource: quota.Name}] -= quota.NominalQuota.MilliValue()
			}
		}
	}
	maps.DeleteFunc(over, func(_ cell, amount int64) bool { return amount <= 0 })
	return over
}

// Policy says which workloads may be evicted for one preemptor.
type Policy struct {
	// Candidates are the running workloads that may be evicted, each taken alone.
	Candidates []*kueue.Workload

	cluster   *Cluster
	preemptor *kueue.Workload
	// contended is the quota that represents the nodes: the preemptor's devices, or else all that it uses.
	contended []cell
	// allowances has the quota that other queues may lose.
	allowances map[kueue.ClusterQueueReference]amounts
}

// PolicyFor returns the policy of a workload that has quota.
func (c *Cluster) PolicyFor(preemptor *kueue.Workload) *Policy {
	p := &Policy{cluster: c, preemptor: preemptor, contended: contendedBy(preemptor), allowances: map[kueue.ClusterQueueReference]amounts{}}
	own := c.queues[queueOf(preemptor)]
	// With a gate, the manager of MultiKueue decides in which cluster the workload preempts.
	if own == nil || own.Spec.Preemption == nil || len(preemptor.Spec.PreemptionGates) > 0 {
		return p
	}
	rules := own.Spec.Preemption
	p.addCandidates(c.withQuota[queueOf(preemptor)], func(wl *kueue.Workload) bool { return permits(rules.WithinClusterQueue, preemptor, wl) })
	if !flavors.Reclaims(&own.Spec) {
		return p
	}
	reclaims := !p.touches(c.borrowed(queueOf(preemptor)))
	for _, name := range slices.Sorted(maps.Keys(c.queues)) {
		if name == queueOf(preemptor) {
			continue
		}
		allowance, highest := p.takenByKueue(name)
		if reclaims && c.queues[name].Spec.CohortName == own.Spec.CohortName {
			highest = math.MaxInt32
			for key, amount := range c.borrowed(name) {
				allowance[key] += amount
			}
		}
		if p.touches(allowance) {
			p.allowances[name] = allowance
			p.addCandidates(c.withQuota[name], func(wl *kueue.Workload) bool {
				return priorityOf(wl) <= highest && permits(rules.ReclaimWithinCohort, preemptor, wl)
			})
		}
	}
	return p
}

func contendedBy(wl *kueue.Workload) []cell {
	all := slices.Collect(maps.Keys(usageOf(wl)))
	devices := slices.DeleteFunc(slices.Clone(all), func(c cell) bool { return !describe.IsDevice(c.resource) })
	if len(devices) > 0 {
		return devices
	}
	return all
}

// touches reports whether some of the amounts are contended.
func (p *Policy) touches(a amounts) bool {
	return slices.ContainsFunc(p.contended, func(c cell) bool { return a[c] > 0 })
}

func (p *Policy) addCandidates(withQuota []*kueue.Workload, allowed func(*kueue.Workload) bool) {
	for _, wl := range withQuota {
		runs := apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted)
		if runs && allowed(wl) && p.touches(usageOf(wl)) && p.leavesItsNodes(wl) {
			p.Candidates = append(p.Candidates, wl)
		}
	}
}

// leavesItsNodes reports whether a victim would leave its nodes to the preemptor. It may get quota again at once, and then only a check holds
// it back. The job of a variant would move to another flavor.
func (p *Policy) leavesItsNodes(wl *kueue.Workload) bool {
	return p.cluster.isChecked(wl) && flavors.Parent(wl) == nil && !p.wasVictim(wl)
}

// wasVictim reports whether Drover has made the workload's last preemption, for this preemptor.
func (p *Policy) wasVictim(wl *kueue.Workload) bool {
	last, byDrover := workloads.PreemptionOf(wl)
	return byDrover && last.For == p.preemptor.UID
}

func permits(policy kueue.PreemptionPolicy, preemptor, victim *kueue.Workload) bool {
	order := cmp.Compare(priorityOf(preemptor), priorityOf(victim))
	switch policy {
	case kueue.PreemptionPolicyAny:
		return true
	case kueue.PreemptionPolicyLowerPriority:
		return order > 0
	case kueue.PreemptionPolicyLowerOrNewerEqualPriority:
		return order > 0 || (order == 0 && preemptor.CreationTimestamp.Before(&victim.CreationTimestamp))
	}
	return false
}

// takenByKueue returns the quota that Kueue has taken from a queue for the preemptor, and the highest priority of these victims. Drover may
// exchange them for others of that queue: their nodes have not helped, so they get the quota of Drover's victims, and start again.
//
// Only the message of a victim names its preemptor and its queue. If Kueue changes that text, nothing is exchanged.
func (p *Policy) takenByKueue(queue kueue.ClusterQueueReference) (taken amounts, highest int32) {
	taken = amounts{}
	highest = math.MinInt32
	count := func(wl *kueue.Workload, sign int64) {
		requests := flavors.Requests(wl)
		for _, c := range p.contended {
			amount := requests[c.resource]
			taken[c] += sign * amount.MilliValue()
		}
	}
	for _, wl := range p.cluster.preempted {
		message := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadPreempted).Message
		if p.wasVictim(wl) {
			count(wl, -1) // that much is exchanged already
		} else if strings.Contains(message, "(UID: "+string(p.preemptor.UID)+", ") && strings.HasSuffix(message, "/"+string(queue)) {
			highest = max(highest, priorityOf(wl))
			count(wl, 1)
		}
	}
	maps.DeleteFunc(taken, func(_ cell, amount int64) bool { return amount <= 0 })
	return taken, highest
}

// allows reports whether the victims may be evicted together. As in Kueue, the last victim of a queue may exceed what is left of its allowance.
func (p *Policy) allows(victims []*kueue.Workload) bool {
	left := map[kueue.ClusterQueueReference]amounts{}
	for queue, allowance := range p.allowances {
		left[queue] = maps.Clone(allowance)
	}
	for _, wl := range victims {
		if queueOf(wl) == queueOf(p.preemptor) {
			continue
		}
		if !p.touches(left[queueOf(wl)]) {
			return false
		}
		for key, amount := range usageOf(wl) {
			left[queueOf(wl)][key] -= amount
		}
	}
	return true
}
