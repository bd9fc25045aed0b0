package admission

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/lag"
	"github.com/drover-sh/drover/kueue/internal/ledger"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// workloadStore reads workloads from the cache and writes them. It reads its own writes back, even if the cache does not show them yet.
type workloadStore struct {
	client  client.Client
	live    client.Reader // of what the cache does not have
	written lag.Written[*kueue.Workload]
}

func (s *workloadStore) patch(ctx context.Context, before, after *kueue.Workload) error {
	err := s.client.Patch(ctx, after, lag.ChangeOf(before), client.FieldOwner(ControllerName))
	if err == nil {
		s.written.Add(before, after)
	}
	return err
}

func (s *workloadStore) patchStatus(ctx context.Context, before, after *kueue.Workload) error {
	err := s.client.Status().Patch(ctx, after, lag.ChangeOf(before), client.FieldOwner(ControllerName))
	if err == nil {
		s.written.Add(before, after)
	}
	return err
}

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
	course course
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

// queue returns the workloads of the checks that have quota.
func (s *workloadStore) queue(ctx context.Context, c *cluster, now time.Time) (*queue, error) {
	q, seen := &queue{}, map[types.UID]bool{}
	for _, check := range c.checks {
		var workloads kueue.WorkloadList
		if err := s.client.List(ctx, &workloads, client.MatchingFields{indexCheck: check.object.Name}); err != nil {
			return nil, fmt.Errorf("listing workloads of check %s: %w", check.object.Name, err)
		}
		for i := range workloads.Items {
			wl := s.written.Newest(&workloads.Items[i])
			seen[wl.UID] = true
			j := slices.IndexFunc(wl.Status.AdmissionChecks, func(state kueue.AdmissionCheckState) bool {
				return string(state.Name) == check.object.Name
			})
			if j < 0 || isParent(wl) || !reserved(wl) && !outlives(wl, &wl.Status.AdmissionChecks[j]) {
				continue
			}
			it := &item{object: wl, check: check.object.Name, state: &wl.Status.AdmissionChecks[j], course: courseOf(wl)}
			it.w = c.workload(wl, check, it.state)
			switch it.state.State {
			case kueue.CheckStatePending:
				q.waiting = append(q.waiting, it)
			case kueue.CheckStateReady:
				q.passed = append(q.passed, it)
			}
		}
	}
	s.written.Keep(seen)
	q.dropReplaced()
	slices.SortStableFunc(q.waiting, byQueueOrder)
	q.findPods(c, now)
	return q, nil
}

// reserved reports whether a workload may be written to: it has quota, and is not evicted, finished or inactive.
func reserved(wl *kueue.Workload) bool {
	is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
	return wl.DeletionTimestamp == nil && wl.Status.Admission != nil && is(kueue.WorkloadQuotaReserved) &&
		!is(kueue.WorkloadEvicted) && !is(kueue.WorkloadFinished) && ptr.Deref(wl.Spec.Active, true)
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
		passed[promiseAnnotation(it.check)+"/"+string(it.w.UID)] = it
		passed[earlierPromiseAnnotation(it.check)+"/"+string(it.w.UID)] = it
	}
	for _, pod := range c.Pods {
		for name, text := range pod.Annotations {
			if !strings.HasPrefix(name, annotationPromise) || pod.DeletionTimestamp != nil {
				continue
			}
			m, _ := readMark(text)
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
		it.promised, made = readPromise(it.state.PodSetUpdates, it.w.promiser(it.check))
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
