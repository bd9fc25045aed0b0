package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal"
)

// Successors tells the autoscaler whether evicted pods have been replaced, so that it launches no node for a drain that would be refused.
type Successors struct {
	// Awaited lists the workloads that lack a successor. The autoscaler passes them on to the next Drainer.
	Awaited []Awaited
	// Undrained is the sorted list of machines that are terminated without a drain. Awaited accounts for their pods.
	Undrained []string
	// WithReleasedPods is the sorted list of machines on which a released pod still runs. Their drains have not ended.
	WithReleasedPods []string
	// Kept maps a machine to a workload that has a Ready pod there, and whose successor has failed or waits for a grace period to end.
	Kept map[string]eviction.Workload
	// StopReason is set while the successors of several workloads have failed. The fields below are set only then.
	StopReason string
	// StoppedNamespace is set if all of these workloads are in one namespace. The stop then applies only to its pods.
	StoppedNamespace string
	// WithoutReadyPods is the sorted list of machines whose drain would evict no Ready replica of a service to which the stop applies.
	WithoutReadyPods []string
	// FailingSince maps a machine that runs failed successors to the time of the earliest eviction that they were to make up for.
	FailingSince map[string]time.Time
}

// Awaited is a workload that lacks the successors of evicted pods. See evictionSeries for the fields.
type Awaited struct {
	Workload                       eviction.Workload
	Missing, Replicas, Unavailable int
	EvictedAt, FailsAt             time.Time
	Isolated                       bool
	// Protected is true if other workloads do not wait for the missing successors, because the old pods may run for days. These pods are
	// protected until the grace period of their node ends, or have been stopping for hours.
	Protected bool
}

func (s *step) describeSuccessors() *Successors {
	out := &Successors{StopReason: s.failures.stopReason, StoppedNamespace: s.failures.stopped.namespace, Undrained: sets.List(s.undrained)}
	out.WithReleasedPods = s.machinesWithReleasedPods()
	for _, workload := range s.awaitedWorkloads() {
		series := s.evictionSeries[workload]
		isProtected := s.workloads.awaitsOnlyProtectedPods(workload) || s.isSlowToStop(series)
		if len(out.Awaited) < removal.MaxAwaited {
			out.Awaited = append(out.Awaited, Awaited{
				Workload:    workload,
				Missing:     s.workloads.replacementStatusOf(workload).missingSuccessors,
				Replicas:    series.originalReplicas,
				Unavailable: series.originallyUnavailable,
				EvictedAt:   series.lastEvictionAt,
				FailsAt:     series.failsAt,
				Isolated:    series.isolated,
				Protected:   isProtected,
			})
		}
		// Other workloads do not wait for a protected pod. Its own siblings do, or their grace periods would all end together.
		if series.hasFailed(s.now) || isProtected {
			s.describeFailure(out, workload)
		}
	}
	if out.StopReason == "" {
		return out
	}
	if s.reachedOrRequeue(s.failures.nextScanAt) {
		s.scanReadyPods(out.FailingSince)
	}
	out.WithoutReadyPods = s.failures.withoutReadyPods
	return out
}

func (s *step) machinesWithReleasedPods() (machines []string) {
	for _, dr := range s.drains {
		if slices.ContainsFunc(dr.runningPods(), Released) {
			machines = append(machines, machineOf(dr.node))
		}
	}
	slices.Sort(machines)
	return machines
}

// isSlowToStop reports whether an evicted pod has kept its successor from starting for maxStartupTime. A tenant chooses how long its pods
// may take to stop, so the grace periods of other nodes do not wait any longer.
func (s *step) isSlowToStop(series *evictionSeries) bool {
	return series.failsAt.IsZero() && s.reachedOrRequeue(series.lastEvictionAt.Add(maxStartupTime))
}

// awaitsOnlyProtectedPods reports whether successors are missing, and only for pods that the provider cannot evict yet.
func (w *workloads) awaitsOnlyProtectedPods(workload eviction.Workload) bool {
	missing := w.replacementStatusOf(workload).missingSuccessors
	return missing > 0 && missing <= len(filter(w.podsOf(workload), w.outlastsEviction))
}

// outlastsEviction reports whether a pod runs on a node that is going away, and an annotation or a budget forbids its eviction now.
func (w *workloads) outlastsEviction(pod *corev1.Pod) bool {
	if !eviction.IsReady(pod) || !w.isOnDepartingNode(pod) {
		return false
	}
	isAnnotated := pod.Annotations[eviction.AnnotationDoNotDisrupt] == "true" || w.step.now.Before(podneeds.ProtectedUntil(pod))
	budget := w.cluster.BudgetOf(pod)
	return isAnnotated || (budget != nil && budget.Status.DisruptionsAllowed == 0)
}

// describeFailure adds the machines of a workload whose successor has failed. A machine that runs a failed successor is not kept, because
// its drain gives that pod another chance.
func (s *step) describeFailure(out *Successors, workload eviction.Workload) {
	withReadyPod := sets.New[string]()
	withFailedPod := sets.New[string]()
	for _, pod := range s.workloads.podsOf(workload) {
		node := s.view.Node(pod.Spec.NodeName)
		if node == nil || machineOf(node) == "" || isTerminating(pod) || s.workloads.outlastsEviction(pod) {
			continue
		}
		machine := machineOf(node)
		if eviction.IsReady(pod) {
			withReadyPod.Insert(machine)
			continue
		}
		withFailedPod.Insert(machine)
		if out.StopReason != "" && s.evictionSeries[workload].hasFailed(s.now) {
			maputil.Put(&out.FailingSince, machine, timeutil.Earliest(out.FailingSince[machine], s.evictionSeries[workload].lastEvictionAt))
		}
	}
	for machine := range withReadyPod.Difference(withFailedPod) {
		maputil.Put(&out.Kept, machine, workload)
	}
}

// scanReadyPods finds the machines without Ready pods, and the latest pod that has worked. That reads all pods, so the result is kept for
// RetryPeriod. Pods on older nodes than the failing ones prove nothing, as these nodes may have another image.
func (s *step) scanReadyPods(failing map[string]time.Time) {
	f := &s.failures
	nodes := s.view.Nodes()
	var newestFailing time.Time
	for _, node := range nodes {
		if _, fails := failing[machineOf(node)]; fails {
			newestFailing = timeutil.Latest(newestFailing, node.CreationTimestamp.Time)
		}
	}
	f.withoutReadyPods = nil
	for _, node := range filter(nodes, func(node *corev1.Node) bool { return machineOf(node) != "" }) {
		pods := s.servingPodsOn(node)
		if !slices.ContainsFunc(pods, f.stopped.covers) {
			f.withoutReadyPods = append(f.withoutReadyPods, machineOf(node))
		}
		if node.CreationTimestamp.Time.Before(newestFailing) {
			continue
		}
		for _, pod := range pods {
			f.workedAt = timeutil.Latest(f.workedAt, pod.CreationTimestamp.Time)
		}
	}
	slices.Sort(f.withoutReadyPods)
	f.nextScanAt = s.now.Add(s.config.RetryPeriod.Duration)
	s.requeueAt(f.nextScanAt)
}

// inheritEvictions makes the Drainer expect the successors of pods that it has not evicted itself. Call it before the feed is stored.
func (s *step) inheritEvictions(next Feed) {
	if next.Unknown {
		return
	}
	s.expectProviderEvictions(next)
	if s.hasReadFeed {
		return
	}
	s.hasReadFeed = true
	// An earlier Drainer may have counted the pods of terminating machines already. Its series replace the new ones.
	for _, awaited := range next.Awaited {
		s.evictionSeries[awaited.Workload] = s.workloads.resumeSeries(awaited)
	}
}

// resumeSeries continues the series of an earlier Drainer. Each pod that is not available now counts as a successor once it is.
func (w *workloads) resumeSeries(awaited Awaited) *evictionSeries {
	series := w.newEvictionSeries(awaited.Workload)
	rollout := w.cluster.RolloutOf(awaited.Workload)
	for _, pod := range w.podsOf(awaited.Workload) {
		if !w.isAvailable(pod, rollout) {
			series.originalPods.Delete(pod.UID)
		}
	}
	series.inherited = awaited.Missing
	series.originalReplicas = awaited.Replicas
	series.originallyUnavailable = awaited.Unavailable
	series.lastEvictionAt = awaited.EvictedAt
	series.timeout = w.step.config.DrainDeadline.Duration
	series.failsAt = awaited.FailsAt
	series.isolated = awaited.Isolated
	return series
}

// expectProviderEvictions expects successors for the Ready pods of machines that are terminated without a drain. The provider evicts these
// pods, within the termination grace period of their node.
func (s *step) expectProviderEvictions(next Feed) {
	terminating := sets.KeySet(next.Terminating)
	undrained := terminating.Difference(sets.KeySet(s.feed.Terminating))
	for _, dr := range s.drains {
		if len(dr.pods) == 0 {
			undrained.Delete(machineOf(dr.node))
		}
	}
	s.undrained = s.undrained.Intersection(terminating).Union(undrained)
	if undrained.Len() == 0 {
		return
	}
	var pods []*corev1.Pod
	for _, node := range s.view.Nodes() {
		if undrained.Has(machineOf(node)) && podneeds.IsReady(node) {
			pods = append(pods, s.servingPodsOn(node)...)
		}
	}
	earlier := sets.KeySet(s.evictionSeries)
	s.workloads.addToEvictionSeries(pods)
	// If the feed is late, the provider is deleting the Node already. A new series has then taken its pods for unavailable ones.
	for _, pod := range filter(pods, s.workloads.isOnDepartingNode) {
		if workload := eviction.WorkloadOf(pod); !earlier.Has(workload) {
			series := s.evictionSeries[workload]
			series.originallyUnavailable = max(0, series.originallyUnavailable-1)
		}
	}
}
