package admission

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/courses"
	"github.com/drover-sh/drover/kueue/internal/ledger"
	"github.com/drover-sh/drover/kueue/internal/marks"
	"github.com/drover-sh/drover/kueue/internal/room"
	"github.com/drover-sh/drover/kueue/internal/workloads"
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
	w      Workload
	course courses.Course
	// resting: the workload has no quota, and w has no pod sets. dormant: it stays so although its back-off is over.
	resting, dormant bool
	// request is that of a waiting workload of the ProvisioningRequest class; nil for others.
	request *booking.Waiting

	// These are set if the workload has passed: its pods, how many pods of each set have no node yet, whether the check
	// waits for them, and whether it holds their promise.
	pods         []*corev1.Pod
	missing      map[string]int32
	waits, holds bool
	// promised is the stock on which it has passed.
	promised ledger.Stock
}

// readQueue returns the workloads of the checks that have quota.
func readQueue(ctx context.Context, s *workloads.Store, c *cluster, now time.Time) (*queue, error) {
	q, seen := &queue{}, map[types.UID]bool{}
	for _, check := range c.checks {
		listed, err := s.OfCheck(ctx, check.Object.Name)
		if err != nil {
			return nil, err
		}
		for _, wl := range listed {
			seen[wl.UID] = true
			j := slices.IndexFunc(wl.Status.AdmissionChecks, func(state kueue.AdmissionCheckState) bool {
				return string(state.Name) == check.Object.Name
			})
			if j < 0 || workloads.IsParent(wl) || !workloads.Reserved(wl) && !outlives(wl, &wl.Status.AdmissionChecks[j]) {
				continue
			}
			it := &item{object: wl, check: check.Object.Name, state: &wl.Status.AdmissionChecks[j], course: courses.Of(wl)}
			it.w = c.workload(wl, check, it.state)
			switch it.state.State {
			case kueue.CheckStatePending:
				q.waiting = append(q.waiting, it)
			case kueue.CheckStateReady:
				q.passed = append(q.passed, it)
			}
		}
	}
	s.Keep(seen)
	q.dropReplaced()
	slices.SortStableFunc(q.waiting, byQueueOrder)
	q.findPods(c, now)
	return q, nil
}

// findPods assigns pods to the workloads that have passed, and counts those without a node. Ended pods count as having a node, and pods of
// an earlier admission are ignored. The check waits for pods until all have a node, Kueue reports them as ready, or the promise times out.
func (q *queue) findPods(c *cluster, now time.Time) {
	passed := map[string]*item{} // by annotation and workload
	for _, it := range q.passed {
		it.missing = map[string]int32{}
		for _, set := range it.w.concerned() {
			it.missing[set.Name] = set.Count
		}
		if it.elastic() {
			it.findAddedPods(c.elastic)
			continue
		}
		passed[marks.Annotation(it.check)+"/"+string(it.w.UID)] = it
		passed[marks.EarlierAnnotation(it.check)+"/"+string(it.w.UID)] = it
	}
	for _, pod := range c.Pods {
		for name, text := range pod.Annotations {
			if !strings.HasPrefix(name, marks.Prefix) || pod.DeletionTimestamp != nil {
				continue
			}
			m, _ := marks.Read(text)
			it := passed[name+"/"+string(m.Workload)]
			if it == nil || m.Reserved != it.w.Reserved.Unix() {
				continue
			}
			it.pods = append(it.pods, pod)
			if pod.Spec.NodeName != "" && it.missing[m.PodSet] > 0 {
				it.missing[m.PodSet]--
			}
		}
	}
	for _, it := range q.passed {
		ready := apimeta.IsStatusConditionTrue(it.object.Status.Conditions, kueue.WorkloadPodsReady)
		for _, missing := range it.missing {
			it.waits = it.waits || missing > 0 && !ready && it.until().After(now)
		}
		var made bool
		it.promised, made = marks.ReadPromise(it.state.PodSetUpdates, it.w.promiser(it.check))
		it.holds = made && it.waits
	}
}

// until returns when the workload's promise times out.
func (it *item) until() time.Time {
	return it.state.LastTransitionTime.Add(it.w.Config.PromiseTimeout.Duration)
}

// promises returns the promises of workloads that have passed, and the keys of those that wait. A promise that has ended has no nodes.
func (q *queue) promises() (promises []Promise, waiting map[string]bool) {
	for _, it := range q.passed {
		promise := Promise{
			Key: it.w.Key, Since: it.state.LastTransitionTime.Time,
			Admitted: apimeta.IsStatusConditionTrue(it.object.Status.Conditions, kueue.WorkloadAdmitted),
		}
		if it.holds {
			promise.Nodes = it.promised
		}
		promises = append(promises, promise)
	}
	waiting = map[string]bool{}
	for _, it := range q.waiting {
		waiting[it.w.Key] = true
	}
	return promises, waiting
}

// holdings returns the pods without a node of workloads that have passed. They name no nodes, as the scheduler may choose
// others than those that had room.
func (q *queue) holdings() []room.Holding {
	var out []room.Holding
	for _, it := range q.passed {
		if !it.holds {
			continue
		}
		sets := it.podSets()
		for i, set := range it.w.concerned() {
			sets[i].Count = it.missing[set.Name]
		}
		out = append(out, room.Holding{PodSets: sets})
	}
	return out
}

// podSets returns the workload's pod sets for placement on nodes.
func (it *item) podSets() []room.PodSet { return it.w.forRoom(it.w.concerned()) }
