package flavors

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// Quota is what is left of a ClusterQueue's quota, by its status.
type Quota struct {
	spec *kueue.ClusterQueueSpec
	used usage
}

// usage is an amount of quota in each flavor.
type usage map[kueue.ResourceFlavorReference]corev1.ResourceList

func (u usage) add(assignment *kueue.PodSetAssignment, amounts corev1.ResourceList) {
	for name, flavor := range assignment.Flavors {
		if u[flavor] == nil {
			u[flavor] = corev1.ResourceList{}
		}
		add(u[flavor], corev1.ResourceList{name: amounts[name]})
	}
}

// QuotaOf returns the quota that no workload has reserved.
func QuotaOf(cq *kueue.ClusterQueue) *Quota {
	q := &Quota{spec: &cq.Spec, used: usage{}}
	for _, f := range cq.Status.FlavorsReservation {
		q.used[f.Name] = corev1.ResourceList{}
		for _, r := range f.Resources {
			q.used[f.Name][r.Name] = r.Total
		}
	}
	return q
}

// Take counts the quota of a choice as reserved.
func (q *Quota) Take(c Choice) {
	for i := range c.Assignments {
		q.used.add(&c.Assignments[i], c.Assignments[i].ResourceUsage)
	}
}

// Lacks returns why Kueue would not give the workload the quota of a choice, once it has released what it holds. The result is empty if
// Kueue may: only Kueue knows whether there is something to borrow or to preempt.
func (q *Quota) Lacks(wl *kueue.Workload, c Choice) string {
	if PreemptsWithin(q.spec) {
		return ""
	}
	return q.lacksFree(wl, c)
}

// Free reports whether Kueue is certain to give the workload the quota of a choice without preempting.
func (q *Quota) Free(wl *kueue.Workload, c Choice) bool {
	return q.spec.CohortName == "" && q.lacksFree(wl, c) == ""
}

// hasPlenty reports whether the free quota covers all pods of a single pod set. That is usual, and much cheaper to find than a lack.
func (q *Quota) hasPlenty(c Choice) bool {
	if len(c.Assignments) != 1 {
		return false
	}
	a := &c.Assignments[0]
	queue := Queue{Borrows: q.spec.CohortName != ""}
	for name, flavor := range a.Flavors {
		for _, quota := range q.quotasOf(flavor) {
			if quota.Name != name {
				continue
			}
			free, bounded := queue.limit(quota)
			free.Sub(q.used[flavor][name])
			if bounded && free.Cmp(a.ResourceUsage[name]) < 0 {
				return false
			}
		}
	}
	return true
}

func (q *Quota) lacksFree(wl *kueue.Workload, c Choice) string {
	if q.hasPlenty(c) {
		return ""
	}
	wanted := usage{}
	held := usage{}
	for i, a := range c.Assignments {
		set := podSet{PodSet: &wl.Spec.PodSets[i], count: ptr.Deref(a.Count, 0), usage: a.ResourceUsage}
		wanted.add(&a, set.leastUsage())
	}
	if wl.Status.Admission != nil {
		for _, a := range wl.Status.Admission.PodSetAssignments {
			held.add(&a, a.ResourceUsage)
		}
	}
	queue := Queue{Borrows: q.spec.CohortName != ""}
	for _, flavor := range slices.Sorted(maps.Keys(wanted)) {
		for _, quota := range q.quotasOf(flavor) {
			free, bounded := queue.limit(quota)
			free.Add(held[flavor][quota.Name])
			free.Sub(q.used[flavor][quota.Name])
			if need := wanted[flavor][quota.Name]; bounded && need.Sign() > 0 && free.Cmp(need) < 0 {
				return fmt.Sprintf("the queue has no free quota for %s %s in flavor %s", &need, quota.Name, flavor)
			}
		}
	}
	return ""
}

func (q *Quota) quotasOf(flavor kueue.ResourceFlavorReference) []kueue.ResourceQuota {
	for _, g := range q.spec.ResourceGroups {
		for _, f := range g.Flavors {
			if f.Name == flavor {
				return f.Resources
			}
		}
	}
	return nil
}

// Preempts reports whether Kueue may preempt other workloads for the workloads of a queue.
func Preempts(cq *kueue.ClusterQueue) bool {
	return PreemptsWithin(&cq.Spec) || Reclaims(&cq.Spec)
}

// Reclaims reports whether Kueue preempts workloads of other queues that borrow.
func Reclaims(spec *kueue.ClusterQueueSpec) bool {
	return spec.CohortName != "" && spec.Preemption != nil && allows(spec.Preemption.ReclaimWithinCohort)
}

// PreemptsWithin reports whether Kueue preempts workloads of a lower priority in the queue itself.
func PreemptsWithin(spec *kueue.ClusterQueueSpec) bool {
	return spec.Preemption != nil && allows(spec.Preemption.WithinClusterQueue)
}

func allows(policy kueue.PreemptionPolicy) bool {
	return policy != "" && policy != kueue.PreemptionPolicyNever
}
