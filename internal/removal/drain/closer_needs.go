package drain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/conditions"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// A pod waits beside a closed node for so long: until a machine is requested for it, until that is launched, and until it is Ready.
const (
	requestedWithin = 20 * time.Second
	launchedWithin  = 2 * time.Minute
	readyWithin     = 10 * time.Minute
)

// neededNodes returns those of the nodes that would take a pending pod which gets no other node, with the reason by name. It reads only pods, so it
// also serves those without a CapacityRequest.
func neededNodes(s *step, nodes []*corev1.Node) map[string]string {
	waiting := slices.DeleteFunc(evictablePods(s.view.Pending()), func(pod *corev1.Pod) bool {
		return terminating(pod) || !conditions.IsUnschedulable(pod) || waitOf(pod, s.now) < requestedWithin
	})
	if len(waiting) == 0 || len(nodes) == 0 {
		return nil
	}
	p := newPass(s)
	room := newRoomForPending(p, nodes)
	needed := map[string]string{}
	for _, pod := range waiting {
		if h := room.closedFor(p.describe(pod, p.fit(), s.now), waitOf(pod, s.now)); h != nil {
			needed[h.Name] = cmp.Or(needed[h.Name], fmt.Sprintf("pod %s is pending and gets no other node", nameOf(pod)))
		}
	}
	return needed
}

// waitOf returns for how long a pod has been unschedulable. That leaves out the time behind a scheduling gate, if the condition shows it.
func waitOf(pod *corev1.Pod, now time.Time) time.Duration {
	since := pod.CreationTimestamp.Time
	if c := conditions.OfPod(pod, corev1.PodScheduled); c != nil {
		since = timeutil.Latest(since, c.LastTransitionTime.Time)
	}
	return now.Sub(since)
}

// roomForPending has the hosts that unschedulable pods can still get. The scheduler has ruled out all others.
type roomForPending struct {
	requested, launched []*simulatedHost
	// closed has those last that are open already. The scheduler has refused them, perhaps for a rule that is not checked here.
	closed []*simulatedHost
	// unfit has the profiles that none of these takes.
	unfit map[string]bool
}

func newRoomForPending(p *pass, closedNodes []*corev1.Node) (room roomForPending) {
	const prefix = "~" // no node has such a name
	hosts := p.cluster.Hosts()
	for _, m := range p.s.feed.Starting {
		hosts = append(hosts, &Host{Node: fit.Cluster{}.New(prefix+m.ID, m.Labels, m.Taints, m.Allocatable)})
	}
	sim := newSimulation(hosts, nil)
	for _, m := range p.s.feed.Starting {
		if m.Launched {
			room.launched = append(room.launched, sim.byName[prefix+m.ID])
		} else {
			room.requested = append(room.requested, sim.byName[prefix+m.ID])
		}
	}
	for _, node := range closedNodes {
		if h := sim.byName[node.Name]; h != nil && !node.Spec.Unschedulable && capacity.IsReady(node) {
			h.closed = false
			room.closed = append(room.closed, h)
		}
	}
	slices.SortStableFunc(room.closed, func(a, b *simulatedHost) int { return capacity.CompareBools(b.Closed, a.Closed) })
	room.unfit = map[string]bool{}
	return room
}

// closedFor gives a pod a place on a machine that is on its way. If there is none in time, it returns a closed host for the pod, or nil.
func (r roomForPending) closedFor(pod Resident, waited time.Duration) *simulatedHost {
	if r.unfit[pod.ProfileID] {
		return nil
	}
	i := slices.IndexFunc(r.closed, func(h *simulatedHost) bool { return h.takesByPreemption(pod) })
	switch {
	case i < 0:
		r.unfit[pod.ProfileID] = true
	case waited < readyWithin && putOnFirst(r.launched, pod):
	case waited < launchedWithin && putOnFirst(r.requested, pod):
	default:
		r.closed[i].put(pod)
		return r.closed[i]
	}
	return nil
}

// putOnFirst reports whether one of the hosts has taken a pending pod.
func putOnFirst(hosts []*simulatedHost, pod Resident) bool {
	i := slices.IndexFunc(hosts, func(h *simulatedHost) bool { return h.refuses(nil, pod) == "" })
	if i >= 0 {
		hosts[i].put(pod)
	}
	return i >= 0
}

// takesByPreemption reports whether a pending pod fits on a host, if need be without the pods that have a lower priority.
func (r *simulatedHost) takesByPreemption(pod Resident) bool {
	if r.refuses(nil, pod) == "" {
		return true
	}
	if !slices.ContainsFunc(r.Residents, func(other Resident) bool { return other.Priority < pod.Priority }) {
		return false
	}
	victims := slices.DeleteFunc(slices.Clone(r.Residents), func(other Resident) bool { return other.Priority >= pod.Priority })
	for i := range victims {
		r.node.Release(&victims[i].Pod, 1)
	}
	refusal := r.refuses(nil, pod)
	for i := range victims {
		r.node.Take(&victims[i].Pod, 1)
	}
	return refusal == ""
}

// daemonsKeptOut returns the DaemonSets that do not tolerate the taint of a closed node. Their controller creates no pod for such a node, also
// after it has deleted one for an update. So no pending pod shows that the node is needed.
func daemonsKeptOut(c eviction.Cluster) []*appsv1.DaemonSet {
	if c.DaemonSets == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.DaemonSets()), func(set *appsv1.DaemonSet) bool {
		return set.DeletionTimestamp != nil || capacity.Tolerates(capacity.DaemonOf(set).Tolerations, []corev1.Taint{closedTaint})
	})
}

// lacksDaemon returns a reason if one of the DaemonSets has no pod on a node where it should run.
func lacksDaemon(node *corev1.Node, pods []*corev1.Pod, sets []*appsv1.DaemonSet) string {
	taints := slices.DeleteFunc(slices.Clone(node.Spec.Taints), OfReclaim)
	for _, set := range sets {
		runs := func(pod *corev1.Pod) bool {
			return metav1.IsControlledBy(pod, set) && !terminating(pod) && !capacity.IsTerminal(pod)
		}
		if !slices.ContainsFunc(pods, runs) && capacity.DaemonOf(set).RunsOn(node.Labels, taints) {
			return fmt.Sprintf("DaemonSet %s/%s has to start a pod on it", set.Namespace, set.Name)
		}
	}
	return ""
}
