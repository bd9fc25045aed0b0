package drain

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/conditions"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

const (
	// leavingFor is how long a pod counts as gone after an attempt to evict it. The view may lag, and an eviction that timed out may succeed.
	leavingFor = time.Minute
	// createdWithin is how long a controller may take to create a pod. A workload that has only one pod for longer gets no second one.
	createdWithin = 30 * time.Second
	// boundWithin is how long a successor may lack a node if the spread constraint of its workload still counts the released pod.
	boundWithin = 2 * time.Minute
	// leavesWithin is the part of the drain's deadline that is kept for such a pod to terminate, but at most a quarter.
	leavesWithin = 2 * time.Minute
)

// leaving has the pods that the Drainer has asked to evict, whatever the view shows.
type leaving struct {
	// running has those whose action has no result yet, and until the others.
	running map[types.UID]bool
	until   map[types.UID]time.Time
	// failed has those of until whose action has failed. They may stay.
	failed map[types.UID]bool
}

func newLeaving() leaving {
	return leaving{running: map[types.UID]bool{}, until: map[types.UID]time.Time{}, failed: map[types.UID]bool{}}
}

func (l leaving) begin(pods []*corev1.Pod) {
	for _, pod := range pods {
		l.running[pod.UID] = true
	}
}

func (l leaving) end(pods []*corev1.Pod, err error, now time.Time) {
	maps.DeleteFunc(l.until, func(_ types.UID, until time.Time) bool { return !now.Before(until) })
	maps.DeleteFunc(l.failed, func(uid types.UID, _ bool) bool { return l.until[uid].IsZero() })
	for _, pod := range pods {
		delete(l.running, pod.UID)
		l.failed[pod.UID] = err != nil
		l.until[pod.UID] = now.Add(leavingFor)
	}
}

func (l leaving) has(pod *corev1.Pod, now time.Time) bool {
	return l.running[pod.UID] || now.Before(l.until[pod.UID])
}

// evicted is has without the pods whose last eviction has failed.
func (l leaving) evicted(pod *corev1.Pod, now time.Time) bool {
	return l.running[pod.UID] || (l.has(pod, now) && !l.failed[pod.UID])
}

// turn is what the brakes Successor and Rollout allow a drain to do at one moment.
type turn struct {
	// evict may be evicted together, as long as the pods in witnesses are Ready.
	evict, witnesses []*corev1.Pod
	// release are the only pods of their workloads. They need a successor.
	release []*corev1.Pod
	// waits is one of the pods that wait for a successor; nil if none does.
	waits *corev1.Pod
	// held is one of those that their workload cannot spare yet; nil if there is none.
	held *corev1.Pod
	// paused are those among them that might not be replaced.
	paused []paused
	// blocked have a budget that allows their eviction only after that of the pods in evict.
	blocked []*corev1.Pod
	// refusal is why the drain has to be given up.
	refusal string
}

func (t turn) awaitsSuccessor(pod *corev1.Pod) bool {
	return slices.ContainsFunc(t.release, same(pod)) || (Released(pod) && !slices.ContainsFunc(t.evict, same(pod)))
}

// workloads answers questions about the other pods of a pod's workload, during one step.
type workloads struct {
	s        *step
	cluster  eviction.Cluster
	pods     map[eviction.Workload][]*corev1.Pod
	outcomes map[eviction.Workload]outcome
}

func (w *workloads) podsOf(workload eviction.Workload) []*corev1.Pod {
	if _, read := w.pods[workload]; !read {
		w.pods[workload] = evictablePods(w.s.view.PodsOf(workload))
	}
	return w.pods[workload]
}

// siblings returns the other pods of the workload, also terminating ones. It leaves out those that can run only on the pod's node.
func (w *workloads) siblings(pod *corev1.Pod, terms *eviction.Pod) []*corev1.Pod {
	pods := w.podsOf(terms.Workload)
	return slices.DeleteFunc(slices.Clone(pods), func(other *corev1.Pod) bool { return other.UID == pod.UID || terms.TiedTo(other, w.cluster) })
}

// stays applies the brake Stay, or SparesJobs, to the pods of a node, and returns why one of them has to stay. started: the node is cordoned. Then
// a last Ready pod is left to turnOf, as another drain may just have evicted its sibling.
func (w *workloads) stays(i *Instruction, pods []*corev1.Pod, started bool) string {
	for _, pod := range pods {
		terms := w.cluster.Of(pod)
		if terminating(pod) || terms.Protection != "" { // the brake Protection has the second
			continue
		}
		if !started && i.Obeys(removal.Rollout) {
			if terms.Serves() && w.degraded(pod, terms.Workload) {
				return fmt.Sprintf("the workload of pod %s has too few available pods", nameOf(pod))
			}
			why := w.overdue(pod, &terms)
			if why != "" {
				return paused{pod: pod, reason: why}.String()
			}
		}
		if applies := i.Obeys(removal.Stay) || (i.SparesJobs && terms.MustComplete(w.cluster)); !applies {
			continue
		}
		recovers := started || !w.s.history[terms.Workload].evictedAt.IsZero()
		last := !recovers && terms.Serves() && terms.NoSuccessor(w.cluster) != "" && !slices.ContainsFunc(w.siblings(pod, &terms), w.dependable)
		if why := terms.Stays(w.cluster, last); why != "" {
			return fmt.Sprintf("pod %s/%s %s", pod.Namespace, pod.Name, why)
		}
	}
	return ""
}

// turnOf applies the brakes Successor and Rollout to a drain that is evicting. While a pod waits for a successor, only its siblings are evicted: if the
// successor never comes, the other pods would have moved for nothing.
func (w *workloads) turnOf(dr *drain) (t turn) {
	pods := dr.running()
	before := dr.aloneSince
	dr.aloneSince = map[types.UID]time.Time{}
	if !dr.instruction.Obeys(removal.Successor) {
		return turn{evict: pods}
	}
	going := map[types.UID]bool{}
	waiting := map[eviction.Workload]bool{}
	followsOthers := false
	spare := unavailableBudget{workloads: w, drain: dr, left: map[limit]int{}, taken: map[eviction.Workload]bool{}}
	for _, pod := range dr.inOrder(pods) {
		terms := eviction.Of(pod)
		why := w.outOfOrder(pod, &terms, going)
		if why != "" {
			t.held = pod
			t.paused = append(t.paused, paused{pod: pod, reason: why})
			continue
		}
		if !terms.Serves() {
			going[pod.UID] = true
			continue
		}
		siblings := w.siblings(pod, &terms)
		tied := len(siblings) < len(w.podsOf(terms.Workload))-1 // pods that share a volume can only move together
		witness := w.witness(siblings, w.cluster.RolloutOf(terms.Workload), going)
		if witness != nil {
			if !spare.take(pod, terms.Workload, tied) {
				t.held = pod
				continue
			}
			going[pod.UID] = true
			if !slices.Contains(t.witnesses, witness) {
				t.witnesses = append(t.witnesses, witness)
			}
			continue
		}
		going[pod.UID] = w.last(dr, pod, siblings, before, &t) && (tied || spare.take(pod, terms.Workload, tied))
		if !going[pod.UID] {
			t.waits = pod
			waiting[terms.Workload] = true
			followsOthers = followsOthers || hasPodAffinity(pod) // its successor may need them on their new nodes
		}
	}
	t.paused = append(t.paused, spare.paused...)
	first, blocked := w.unblocking(slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool { return !going[pod.UID] }), pods)
	if len(first) > 0 {
		return turn{evict: first, blocked: blocked, held: blocked[0], refusal: t.refusal}
	}
	t.evict = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool {
		return !going[pod.UID] || (t.waits != nil && !followsOthers && !waiting[eviction.WorkloadOf(pod)])
	})
	// A sibling on this node may be evicted in the same action. Then a later witness stands for it.
	t.witnesses = slices.DeleteFunc(t.witnesses, func(pod *corev1.Pod) bool { return slices.ContainsFunc(t.evict, same(pod)) })
	return t
}

// inOrder returns the pods that are not Ready, then those that a webhook holds, and then the others.
func (dr *drain) inOrder(pods []*corev1.Pod) []*corev1.Pod {
	var unready, hooked, others []*corev1.Pod
	for _, pod := range pods {
		switch {
		case !eviction.IsReady(pod):
			unready = append(unready, pod)
		case dr.hooked(pod):
			hooked = append(hooked, pod)
		default:
			others = append(others, pod)
		}
	}
	return slices.Concat(unready, hooked, others)
}

// witness returns a sibling that stays available as far as the Drainer knows, if possible on a node that is not drained; nil if there is none.
func (w *workloads) witness(siblings []*corev1.Pod, rollout eviction.Rollout, going map[types.UID]bool) (found *corev1.Pod) {
	for _, pod := range siblings {
		switch dr := w.s.drains[pod.Spec.NodeName]; {
		case going[pod.UID] || !w.available(pod, rollout):
		case dr == nil:
			return pod
		case !dr.listed || dr.instruction.Obeys(removal.Successor):
			found = pod
		}
	}
	return found
}

// dependable reports whether a pod is Ready on a node that is not failing or ending. The pod's own status shows that only later.
func (w *workloads) dependable(pod *corev1.Pod) bool {
	if !eviction.IsReady(pod) {
		return false
	}
	node := w.s.view.Node(pod.Spec.NodeName)
	return node != nil && capacity.IsReady(node) && !w.s.ending(node)
}

// last decides on the last Ready pod of a workload, and reports whether it is evicted without a successor. before is dr.aloneSince of the
// last step.
func (w *workloads) last(dr *drain, pod *corev1.Pod, siblings []*corev1.Pod, before map[types.UID]time.Time, t *turn) (evict bool) {
	terms := eviction.Of(pod)
	living := slices.DeleteFunc(slices.Clone(siblings), terminating)
	aloneFor := func(period time.Duration) bool {
		since, known := before[pod.UID]
		if !known {
			since = w.s.now
		}
		dr.aloneSince[pod.UID] = since
		return w.s.reached(since.Add(period))
	}
	why := terms.NoSuccessor(w.cluster)
	if errors.Is(dr.podErrs[pod.UID], ErrNoSurge) {
		why = ErrNoSurge.Error()
	}
	_, tried := before[pod.UID]
	switch {
	case Released(pod) && hasHardDomainSpread(pod) && len(living) == 1 && conditions.IsUnschedulable(living[0]):
		// A slow launch looks the same, so the successor gets all the time that the drain has.
		deadline := w.s.config.DrainDeadline.Duration
		if !w.s.reached(dr.advancedAt.Add(deadline-min(leavesWithin, deadline/4))) || !w.s.reached(living[0].CreationTimestamp.Add(boundWithin)) {
			return false
		}
		why = "its spread constraint leaves no node for a second pod"
	case why != "":
		// A StatefulSet creates a pod only when the one before it is gone, so a terminating sibling announces a successor.
		if len(siblings) > 0 || !aloneFor(createdWithin) {
			return false
		}
	case len(living) > 0 || w.scaledToZero(pod):
		return false
	case !Released(pod) && !tried:
		t.release = append(t.release, pod)
		return false
	default:
		// After createdWithin the pod is restored. The pause lets a ReplicaSet delete it that was scaled to zero, and the drain goes on.
		aloneFor(createdWithin)
		if aloneFor(2 * createdWithin) {
			t.refusal = fmt.Sprintf("pod %s/%s is the last Ready pod of its workload, and its ReplicaSet has created no successor: "+
				"a quota or an admission policy may forbid one", pod.Namespace, pod.Name)
		}
		return false
	}
	if dr.instruction.Obeys(removal.Stay) && !terms.AllowsDowntime {
		t.refusal = fmt.Sprintf("pod %s/%s is the last Ready pod of its workload, and no successor can start first: %s", pod.Namespace, pod.Name, why)
	}
	return t.refusal == ""
}

func (w *workloads) scaledToZero(pod *corev1.Pod) bool {
	return ptr.Deref(w.cluster.RolloutOf(eviction.WorkloadOf(pod)).Replicas, 1) == 0
}

func same(pod *corev1.Pod) func(*corev1.Pod) bool {
	return func(other *corev1.Pod) bool { return other.UID == pod.UID }
}

func hasPodAffinity(pod *corev1.Pod) bool {
	a := pod.Spec.Affinity
	return a != nil && a.PodAffinity != nil && len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
}

// hasHardDomainSpread leaves out constraints by host name, as a new node satisfies them.
func hasHardDomainSpread(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool {
		return c.WhenUnsatisfiable == corev1.DoNotSchedule && c.TopologyKey != corev1.LabelHostname
	})
}
