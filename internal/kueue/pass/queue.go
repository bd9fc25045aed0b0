package pass

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/promisemark"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// queue has the workloads of the checks: the waiting ones in the order of decision, those that have passed, and those without quota for
// which the fallback looks for capacity.
type queue struct{ waiting, passed, resting []*item }

// inOrder returns the waiting and the resting workloads in the order of the queue.
func (q *queue) inOrder() []*item {
	return slices.SortedStableFunc(slices.Values(slices.Concat(q.waiting, q.resting)), byQueueOrder)
}

// item is a workload and one of its checks.
type item struct {
	object *kueue.Workload
	check  string
	state  *kueue.AdmissionCheckState
	w      assess.Workload
	course flavorfallback.Course
	// phase is that of the last pass, until the workload has had its turn. Without quota, w has no pod sets.
	phase phase.Phase
	// request is that of a waiting workload of the ProvisioningRequest class; nil for others.
	request *booking.Waiting

	// These are set if the workload has passed: its pods, how many pods of each set have no node yet, whether the check
	// waits for them, and whether it holds their promise.
	pods         []*corev1.Pod
	missing      map[string]int32
	waits, holds bool
	// promised is the stock on which it has passed, and passedAt when that promise began.
	passedAt time.Time
	promised ledger.Stock
}

// readQueue returns the workloads of the checks that have quota.
func readQueue(c *cluster) *queue {
	q := &queue{}
	for _, check := range c.Checks {
		for i := range c.Workloads {
			wl := &c.Workloads[i]
			state := workloads.StateOf(wl, check.Object.Name)
			if state == nil || workloads.IsParent(wl) || (!workloads.Reserved(wl) && !outlives(wl, state)) {
				continue
			}
			it := &item{object: wl, check: check.Object.Name, state: state, course: c.courseOf(wl)}
			it.w = c.workload(wl, check, it.state)
			switch ready := state.State == kueue.CheckStateReady; {
			case state.State == kueue.CheckStatePending, ready && it.w.Awaits != "":
				q.waiting = append(q.waiting, it)
			case ready:
				it.phase = phase.Passed
				it.passedAt = c.passedAt(wl, state)
				q.passed = append(q.passed, it)
			}
		}
	}
	q.dropReplaced()
	slices.SortStableFunc(q.waiting, byQueueOrder)
	q.findPods(c, c.Now)
	return q
}

func (q *queue) waitingByCheck() map[string]int {
	counts := map[string]int{}
	for _, it := range q.waiting {
		if it.state.State == kueue.CheckStatePending {
			counts[it.check]++
		}
	}
	return counts
}

// findPods assigns pods to the workloads that have passed, and counts those without a node. Ended pods count as having a node, and pods of
// an earlier admission are ignored. The check waits for pods until all have a node, Kueue reports them as ready, or the promise times out.
// It reads the promise and does not ask workloads.Owners, as only the promise shows the check and the admission.
func (q *queue) findPods(c *cluster, now time.Time) {
	passed := make(map[string]*item, 2*len(q.passed)) // by annotation and workload
	for _, it := range q.passed {
		it.missing = map[string]int32{}
		for _, set := range it.w.Concerned() {
			it.missing[set.Name] = set.Count
		}
		if it.elastic() {
			it.findAddedPods(c.elastic)
			continue
		}
		passed[promisemark.Annotation(it.w.Promiser(it.check))+"/"+string(it.w.UID)] = it
		passed[promisemark.EarlierAnnotation(it.check)+"/"+string(it.w.UID)] = it
	}
	for _, pod := range c.Pods {
		if pod.DeletionTimestamp != nil {
			continue
		}
		for name, m := range promisemark.OfPod(pod) {
			it := passed[name+"/"+string(m.Workload)]
			if it == nil || m.Reserved != it.w.Reserved.Unix() || workloads.IsOfOtherJob(pod, it.object) {
				continue
			}
			it.pods = append(it.pods, pod)
			if pod.Spec.NodeName != "" && it.missing[m.PodSet] > 0 {
				it.missing[m.PodSet]--
			}
		}
	}
	for _, it := range q.passed {
		it.forgetDeleted(c)
		ready := apimeta.IsStatusConditionTrue(it.object.Status.Conditions, kueue.WorkloadPodsReady)
		for _, missing := range it.missing {
			it.waits = it.waits || (missing > 0 && !ready && it.until().After(now))
		}
		promise := c.promiseOf(it)
		it.promised = promise.nodes
		it.holds = promise.made && it.waits
	}
}

// readPromise is the result of promisemark.ReadPromise.
type readPromise struct {
	nodes ledger.Stock
	made  bool
}

func (c *cluster) promiseOf(it *item) *readPromise {
	r := c.readingOf(it.object)
	return readOnce(c, r, &r.promises, it.check, string(it.object.Status.Admission.ClusterQueue), func() (p readPromise) {
		p.nodes, p.made = promisemark.ReadPromise(it.state.PodSetUpdates, it.w.Promiser(it.check))
		return p
	})
}

// until returns when the workload's promise times out.
func (it *item) until() time.Time {
	return it.passedAt.Add(it.w.Config.PromiseTimeout.Duration)
}

// promises returns the promises of workloads that have passed, and the keys of those that wait only for this check.
// A promise that has ended has no nodes.
func (q *queue) promises() (promises []ledger.Promise, waiting map[string]bool) {
	promises = make([]ledger.Promise, 0, len(q.passed))
	for _, it := range q.passed {
		promise := ledger.Promise{
			Key: it.w.Key, Since: it.state.LastTransitionTime.Time,
			Admitted: apimeta.IsStatusConditionTrue(it.object.Status.Conditions, kueue.WorkloadAdmitted),
		}
		if it.holds {
			promise.Nodes = it.promised
		}
		promises = append(promises, promise)
	}
	waiting = make(map[string]bool, len(q.waiting))
	for _, it := range q.waiting {
		waiting[it.w.Key] = it.w.Awaits == ""
	}
	return promises, waiting
}

// holdings returns the pods without a node of workloads that have passed. They name no nodes, as the scheduler may choose
// others than those that had room.
func (q *queue) holdings() []nodefit.Holding {
	var out []nodefit.Holding
	for _, it := range q.passed {
		if !it.holds {
			continue
		}
		sets := it.podSets()
		for i, set := range it.w.Concerned() {
			sets[i].Count = it.missing[set.Name]
		}
		out = append(out, nodefit.Holding{PodSets: sets})
	}
	return out
}

// podSets returns the workload's pod sets for placement on nodes.
func (it *item) podSets() []nodefit.PodSet { return it.w.ForRoom(it.w.Concerned()) }
