package drain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// This file is the Failures brake. The other rules protect one workload at a time. With a bad node image, they would still let each
// workload of the cluster lose a pod.
//
// A tenant can break its own workloads. So while all workloads without successors are in one namespace, the brake applies only to its pods.

const (
	// severalWorkloads is how many workloads without successors point to a cause that they share.
	severalWorkloads = 3
	// isolatedAfter keeps unrelated failures from adding up over weeks. A failure stops counting when new pods work this much later.
	isolatedAfter = 24 * time.Hour
	// maxExcused is how many workloads in that time do not count because they had a broken pod before. If there are more, the common cause
	// may have broken these pods.
	maxExcused = 5
	// restoredPodCountsFor is how long the failed successor of an only replica counts after its drain was given up. That successor is
	// deleted, so only another drain can show that the cause has ended.
	restoredPodCountsFor = time.Hour
)

// failureScope is the pods to which the Failures brake applies. With the zero value, it applies to none.
type failureScope struct {
	wholeCluster bool
	// namespace is set if the brake applies only to the pods of one namespace.
	namespace string
}

// scopeOf returns the pods that may share a cause with these workloads, which lack successors.
func scopeOf(workloads []eviction.Workload) failureScope {
	if len(workloads) < severalWorkloads {
		return failureScope{}
	}
	namespace := workloads[0].Namespace
	if slices.ContainsFunc(workloads, func(w eviction.Workload) bool { return w.Namespace != namespace }) {
		return failureScope{wholeCluster: true}
	}
	return failureScope{namespace: namespace}
}

func (f failureScope) isEmpty() bool { return f == failureScope{} }

func (f failureScope) covers(pod *corev1.Pod) bool {
	return f.wholeCluster || (f.namespace != "" && pod.Namespace == f.namespace)
}

// commonFailure is the state of the Failures brake.
type commonFailure struct {
	// suspected is set while several workloads have no successor, or none yet. New drains of these pods wait.
	suspected failureScope
	// stopped is set while the successors of several workloads have failed. New drains of these pods are refused, with stopReason.
	stopped    failureScope
	stopReason string
	// hasWaitingDrains is true if a drain has waited since suspected or stopped last changed.
	hasWaitingDrains bool
	// workedAt is the latest time at which a new pod is known to have worked.
	workedAt time.Time
	// onlyReplicas has the workloads whose detached pod has a failed successor, each with the time until which it counts.
	onlyReplicas map[eviction.Workload]time.Time
	// withoutReadyPods caches Successors.WithoutReadyPods until nextScanAt.
	withoutReadyPods []string
	nextScanAt       time.Time
}

// updateFailures counts the workloads that lack successors, and schedules a pass if that lets drains start or stops them.
func (s *step) updateFailures() {
	f := &s.failures
	var failed, unproven []eviction.Workload
	for _, workload := range s.awaitedWorkloads() {
		series := s.evictionSeries[workload]
		s.requeueAt(series.failsAt)
		if f.workedAt.Sub(series.lastEvictionAt) >= isolatedAfter {
			series.isolated = true
		}
		switch {
		case series.isolated || series.failsAt.IsZero():
		case series.hasFailed(s.now):
			failed = append(failed, workload)
		case s.workloads.replacementStatusOf(workload).availableSuccessors == 0:
			unproven = append(unproven, workload)
		}
	}
	failed = append(failed, s.failedOnlyReplicas()...)
	slices.SortFunc(failed, compareWorkloads)
	failed = slices.Compact(failed)
	stopped := scopeOf(failed)
	suspected := scopeOf(slices.Concat(failed, unproven))
	if stopped != f.stopped {
		f.nextScanAt = time.Time{}
	}
	if stopped != f.stopped || (f.hasWaitingDrains && suspected != f.suspected) {
		f.hasWaitingDrains = false
		s.schedulePassIn(0)
	}
	f.stopped = stopped
	f.suspected = suspected
	f.stopReason = describeStop(stopped, failed)
	if f.hasWaitingDrains {
		s.pollSuccessors()
	}
}

// describeStop returns the reason for a stop, or "" if there is none. failed is sorted. For the whole cluster, it names workloads of two
// namespaces.
func describeStop(stopped failureScope, failed []eviction.Workload) string {
	if stopped.isEmpty() {
		return ""
	}
	const format = "pods of %d workloads have no available replacement pod, among them %s and %s"
	if stopped.wholeCluster {
		return fmt.Sprintf(format, len(failed), failed[0], failed[len(failed)-1])
	}
	return fmt.Sprintf(format+". Only nodes with Ready pods of namespace %s wait", len(failed), failed[0], failed[1], stopped.namespace)
}

// failedOnlyReplicas returns the workloads whose successor was to start first, and has failed. They have lost no pod, and have no series.
func (s *step) failedOnlyReplicas() []eviction.Workload {
	f := &s.failures
	w := &s.workloads
	for _, dr := range s.drains {
		for _, pod := range filter(dr.pods, Released) {
			workload := eviction.WorkloadOf(pod)
			hasFailed := func(successor *corev1.Pod) bool {
				isLate := s.now.Sub(successor.CreationTimestamp.Time) >= w.successorTimeout(pod)
				return isLate && successor.Spec.NodeName != "" && !eviction.IsReady(successor) && !isTerminating(successor)
			}
			hasTakenOver := func(successor *corev1.Pod) bool { return successor.UID != pod.UID && eviction.IsReady(successor) }
			if slices.ContainsFunc(w.podsOf(workload), hasTakenOver) {
				delete(f.onlyReplicas, workload)
			} else if slices.ContainsFunc(w.podsOf(workload), hasFailed) {
				maputil.Put(&f.onlyReplicas, workload, s.now.Add(restoredPodCountsFor))
			}
		}
	}
	maps.DeleteFunc(f.onlyReplicas, func(_ eviction.Workload, until time.Time) bool { return s.reachedOrRequeue(until) })
	return slices.Collect(maps.Keys(f.onlyReplicas))
}

// mayExcuseAnother reports whether one more workload may be left out of the count because it had a broken pod before its eviction.
func (s *step) mayExcuseAnother() bool {
	excused := 0
	for _, series := range s.evictionSeries {
		if series.isolated && s.now.Sub(series.lastEvictionAt) < isolatedAfter {
			excused++
		}
	}
	return excused < maxExcused
}

// pollSuccessors asks for another step, because Step is not called when a pod on another node becomes Ready.
func (s *step) pollSuccessors() { s.requeueAt(s.now.Add(s.config.EvictionRetry.Duration)) }

// awaitedWorkloads returns the workloads that lack the successor of an evicted pod, sorted.
func (s *step) awaitedWorkloads() (awaited []eviction.Workload) {
	for workload := range s.evictionSeries {
		if s.workloads.replacementStatusOf(workload).missingSuccessors > 0 {
			awaited = append(awaited, workload)
		}
	}
	slices.SortFunc(awaited, compareWorkloads)
	return awaited
}

func compareWorkloads(a, b eviction.Workload) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
}

// waitsForSuccessors reports whether the drain of a node has to wait for the outcome of earlier drains. If so, a pass follows the wait.
func (s *step) waitsForSuccessors(instruction *Instruction, node *corev1.Node) bool {
	isRefused := s.stopReasonFor(instruction, node) != ""
	if isRefused || !s.risksReadyPods(s.failures.suspected, instruction, node) {
		return false
	}
	s.failures.hasWaitingDrains = true
	s.pollSuccessors()
	return true
}

// stopReasonFor returns why the drain of a node must not start. It returns "" unless the successors of several workloads have failed.
func (s *step) stopReasonFor(instruction *Instruction, node *corev1.Node) string {
	if !s.risksReadyPods(s.failures.stopped, instruction, node) {
		return ""
	}
	return s.failures.stopReason
}

// risksReadyPods reports whether the drain of a node obeys the Failures brake, and would evict a Ready pod in the scope.
func (s *step) risksReadyPods(scope failureScope, instruction *Instruction, node *corev1.Node) bool {
	if scope.isEmpty() || !instruction.Obeys(removal.Failures) || instruction.DespiteFailures {
		return false
	}
	return slices.ContainsFunc(s.servingPodsOn(node), scope.covers)
}

// servingPodsOn returns the Ready replicas of services that a drain of the node would evict.
func (s *step) servingPodsOn(node *corev1.Node) []*corev1.Pod {
	return filter(s.view.PodsOn(node.Name), func(pod *corev1.Pod) bool {
		podInfo := eviction.Of(pod)
		return Evictable(pod) && podInfo.Serves()
	})
}
