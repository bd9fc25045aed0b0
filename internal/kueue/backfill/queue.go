package backfill

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/quantities"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/quotaplan"
	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/waiting"
)

// This file reads ClusterQueues and Cohorts.

// objects is the state of the cluster for one pass. It must not be changed.
type objects struct {
	queues      []kueue.ClusterQueue
	cohorts     []kueue.Cohort
	localQueues []kueue.LocalQueue
	flavors     map[string]*kueue.ResourceFlavor
	workloads   []kueue.Workload
	checks      map[kueue.AdmissionCheckReference]checkKind
	// limitRanges are by namespace, and overheads by the name of the RuntimeClass.
	limitRanges map[string][]corev1.LimitRange
	overheads   map[string]corev1.ResourceList
	// nodes counts the Ready nodes of each flavor that has a topology.
	nodes map[string]int
}

// checkKind says how long an AdmissionCheck may keep a workload with quota from starting.
type checkKind int

const (
	foreignCheck checkKind = iota
	// hintModeCheck and provisionModeCheck are Drover's check in its two modes.
	hintModeCheck
	provisionModeCheck
)

// cohort is a tree of cohorts, or one queue without a cohort.
type cohort struct {
	// model has the quotas that apply now. written has the administrator's, which are higher where the quota follows the stock.
	model, written quotaplan.Cohort
	queues         []*queue
	// lowered is true if one of its quotas follows the stock.
	lowered bool
}

// queue is a ClusterQueue in one pass.
type queue struct {
	object         *kueue.ClusterQueue
	cohort         *cohort
	model, written *quotaplan.Queue
	flavors        flavors.Queue
	// unordered is why the order of its workloads is unknown. refusal is why no workload is moved. uncertainty is why no start is firm.
	unordered, refusal, uncertainty reason
	// sharesStock is true if its quota follows the stock, and also depends on the workloads of queues outside its cohort.
	sharesStock bool
	// withQuota are the workloads that have quota. entries wait for it, in Kueue's order without any move.
	withQuota []*kueue.Workload
	entries   []*entry
}

// node is a cohort in the two models.
type node struct {
	cohort         *cohort
	model, written *quotaplan.QuotaOwner
	inCycle        bool
}

// forest joins queues and cohorts to trees.
type forest struct {
	objects map[kueue.CohortReference]*kueue.Cohort
	nodes   map[kueue.CohortReference]*node
	roots   []*cohort
}

// readCohorts returns the cohorts that have a queue with the annotation.
func readCohorts(in *objects) []*cohort {
	f := &forest{objects: map[kueue.CohortReference]*kueue.Cohort{}, nodes: map[kueue.CohortReference]*node{}}
	for i := range in.cohorts {
		f.objects[kueue.CohortReference(in.cohorts[i].Name)] = &in.cohorts[i]
	}
	for i := range in.cohorts {
		f.nodeOf(kueue.CohortReference(in.cohorts[i].Name)) // one without queues still lends its quota
	}
	var all []*queue
	for i := range in.queues {
		all = append(all, f.addQueue(&in.queues[i], in))
	}
	for _, q := range all {
		sharesFlavor := func(other *queue) bool { return other.cohort != q.cohort && q.sharesFlavorWith(other) }
		q.sharesStock = q.isAnnotated() && q.cohort.lowered && slices.ContainsFunc(all, sharesFlavor)
		if q.sharesStock {
			q.uncertainty = cmp.Or(q.uncertainty, sharedStock)
		}
	}
	return slices.DeleteFunc(f.roots, func(c *cohort) bool { return !slices.ContainsFunc(c.queues, (*queue).isAnnotated) })
}

// nodeOf returns a cohort, which needs no object. For the empty name, it returns the parent of a queue without a cohort.
func (f *forest) nodeOf(name kueue.CohortReference) *node {
	if n := f.nodes[name]; n != nil {
		return n
	}
	if name == "" {
		return f.newRoot()
	}
	object := cmp.Or(f.objects[name], &kueue.Cohort{})
	f.nodes[name] = f.newRoot() // a descendant that is also an ancestor finds this one
	f.nodes[name].inCycle = true
	parent := f.nodeOf(object.Spec.ParentName)
	written, _ := shares.Written(object) // the controller for quotas reports the error
	n := &node{
		cohort: parent.cohort, inCycle: parent.inCycle,
		model:   &quotaplan.QuotaOwner{Parent: parent.model, Quotas: quotasOf(object.Spec.ResourceGroups)},
		written: &quotaplan.QuotaOwner{Parent: parent.written, Quotas: quotasOf(written.Spec.ResourceGroups)},
	}
	n.cohort.model.Cohorts = append(n.cohort.model.Cohorts, n.model)
	n.cohort.written.Cohorts = append(n.cohort.written.Cohorts, n.written)
	n.cohort.lowered = n.cohort.lowered || shares.Concerned(object)
	f.nodes[name] = n
	return n
}

func (f *forest) newRoot() *node {
	root := &cohort{}
	f.roots = append(f.roots, root)
	return &node{cohort: root}
}

func (f *forest) addQueue(object *kueue.ClusterQueue, in *objects) *queue {
	parent := f.nodeOf(object.Spec.CohortName)
	written, _ := shares.Written(object)
	q := &queue{
		object: object, cohort: parent.cohort,
		model:   &quotaplan.Queue{QuotaOwner: quotaplan.QuotaOwner{Parent: parent.model, Quotas: quotasOf(object.Spec.ResourceGroups)}},
		written: &quotaplan.Queue{QuotaOwner: quotaplan.QuotaOwner{Parent: parent.written, Quotas: quotasOf(written.Spec.ResourceGroups)}},
		flavors: flavors.Queue{Groups: written.Spec.ResourceGroups, Flavors: in.flavors, Borrows: object.Spec.CohortName != ""},
	}
	q.readPolicies()
	q.readRefusal(in.checks)
	switch {
	case parent.inCycle:
		q.unordered = cohortCycle
	case isStopped(object.Spec.StopPolicy) || apimeta.IsStatusConditionFalse(object.Status.Conditions, kueue.ClusterQueueActive):
		q.unordered = queueInactive
	}
	c := q.cohort
	c.queues = append(c.queues, q)
	c.model.Queues = append(c.model.Queues, q.model)
	c.written.Queues = append(c.written.Queues, q.written)
	c.lowered = c.lowered || shares.Concerned(object)
	return q
}

func (q *queue) isAnnotated() bool { return waiting.HasBackfill(q.object) }

func (q *queue) sharesFlavorWith(other *queue) bool {
	for cell := range q.model.Quotas {
		if _, found := other.model.Quotas[cell]; found {
			return true
		}
	}
	return false
}

func (q *queue) readPolicies() {
	spec := &q.object.Spec
	q.model.Strict = spec.QueueingStrategy == kueue.StrictFIFO
	q.model.PreemptsLower = flavors.PreemptsWithin(spec)
	policies := ptr.Deref(spec.Preemption, kueue.ClusterQueuePreemption{})
	switch {
	case !flavors.Reclaims(spec):
	case policies.ReclaimWithinCohort == kueue.PreemptionPolicyAny:
		q.model.Reclaim = quotaplan.ReclaimAny
	default:
		q.model.Reclaim = quotaplan.ReclaimLowerPriority
	}
	if f := spec.FlavorFungibility; f != nil {
		q.model.PreemptsFirst = f.WhenCanPreempt == kueue.MayStopSearch || ptr.Deref(f.Preference, "") == kueue.PreemptionOverBorrowing
	}
}

// readRefusal sets what the policies and the checks of the queue rule out.
func (q *queue) readRefusal(kinds map[kueue.AdmissionCheckReference]checkKind) {
	refusal := waiting.RefusalOf(q.object, func(name kueue.AdmissionCheckReference) bool { return kinds[name] != foreignCheck })
	q.refusal = reason{name: refusal.Reason, text: refusal.Text}
	provisions := func(rule kueue.AdmissionCheckStrategyRule) bool { return kinds[rule.Name] == provisionModeCheck }
	switch {
	case refusal.Unordered:
		q.unordered = q.refusal
	case refusal.Reason == waiting.ReasonOtherCheck:
		q.uncertainty = q.refusal
	case slices.ContainsFunc(q.checks(), provisions):
		q.uncertainty = launchesFirst
	}
}

// isActive reports whether Kueue admits workloads in the queue.
func (q *queue) isActive() bool { return q.unordered != queueInactive && q.unordered != cohortCycle }

func (q *queue) checks() []kueue.AdmissionCheckStrategyRule {
	return ptr.Deref(q.object.Spec.AdmissionChecksStrategy, kueue.AdmissionChecksStrategy{}).AdmissionChecks
}

func isStopped(policy *kueue.StopPolicy) bool { return ptr.Deref(policy, kueue.None) != kueue.None }

func quotasOf(groups []kueue.ResourceGroup) map[quotaplan.Cell]quotaplan.Quota {
	quotas := map[quotaplan.Cell]quotaplan.Quota{}
	for _, group := range groups {
		for _, flavor := range group.Flavors {
			for _, r := range flavor.Resources {
				quotas[quotaplan.Cell{Flavor: string(flavor.Name), Resource: r.Name}] = quotaplan.Quota{
					Nominal: *amountOf(r.Name, &r.NominalQuota), Borrowing: amountOf(r.Name, r.BorrowingLimit), Lending: amountOf(r.Name, r.LendingLimit),
				}
			}
		}
	}
	return quotas
}

// maxAmount stands for any larger quota, so that sums do not overflow. Package shares has the same limit for workloads.
const maxAmount = 1 << 52

func amountOf(name corev1.ResourceName, quantity *resource.Quantity) *int64 {
	if quantity == nil {
		return nil
	}
	return ptr.To(min(quantities.Amount(name, *quantity), maxAmount))
}
