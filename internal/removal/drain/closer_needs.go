package drain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// These timeouts limit how long an unschedulable pod waits for a new machine. After that, a closed node is reopened for the pod.
const (
	// machineRequestTimeout is how long the pod waits for the autoscaler to request a machine.
	machineRequestTimeout = 20 * time.Second
	// machineLaunchTimeout is how long the pod waits for the provider to launch the requested machine.
	machineLaunchTimeout = 2 * time.Minute
	// machineReadyTimeout is how long the pod waits for the launched machine to become Ready.
	machineReadyTimeout = 10 * time.Minute
)

// findNodesNeededByPendingPods finds the nodes that must stay open because a pending pod has nowhere else to go. The result maps node names
// to reasons. It does not read CapacityRequests, so it also works for pods that have none.
func findNodesNeededByPendingPods(s *step, nodes []*corev1.Node) map[string]string {
	waiting := filter(evictablePods(s.view.Pending()), func(pod *corev1.Pod) bool {
		needsNode := !isTerminating(pod) && conditions.IsUnschedulable(pod)
		return needsNode && unschedulableFor(pod, s.now) >= machineRequestTimeout
	})
	if len(waiting) == 0 || len(nodes) == 0 {
		return nil
	}
	p := newPass(s)
	room := newRoomForPending(p, nodes)
	reasons := map[string]string{}
	for _, pod := range waiting {
		resident := p.describe(pod, p.fitCluster(), s.now)
		if host := room.reserveRoomFor(resident, unschedulableFor(pod, s.now)); host != nil {
			reasons[host.Name] = cmp.Or(reasons[host.Name], fmt.Sprintf("pod %s is pending and gets no other node", nameOf(pod)))
		}
	}
	return reasons
}

// unschedulableFor returns how long a pod has been unschedulable. It counts from the last change of the PodScheduled condition, if there is
// one. This excludes any time that the pod spent behind a scheduling gate.
func unschedulableFor(pod *corev1.Pod, now time.Time) time.Duration {
	since := pod.CreationTimestamp.Time
	if scheduled := conditions.OfPod(pod, corev1.PodScheduled); scheduled != nil {
		since = timeutil.Latest(since, scheduled.LastTransitionTime.Time)
	}
	return now.Sub(since)
}

// roomForPending lists the hosts where an unschedulable pod might still run: machines that are starting, and closed nodes. The scheduler
// has already rejected all other nodes.
type roomForPending struct {
	// requested lists the starting machines whose launch the provider has not confirmed yet.
	requested []*simulatedHost
	// launched lists the starting machines that the provider has launched.
	launched []*simulatedHost
	// toClose lists the nodes that the autoscaler wants closed. Nodes that are still open come last: the scheduler has already rejected
	// them, perhaps because of a rule that this package does not check.
	toClose []*simulatedHost
	// unfitProfiles is the set of profiles that fit on none of the closed nodes.
	unfitProfiles map[string]bool
}

// startingHostPrefix is prepended to a starting machine's ID to give it a host name in the simulation. No real node can have a name with
// this prefix.
const startingHostPrefix = "~"

// newRoomForPending simulates the cluster as if the starting machines were Ready, and the nodes to close were open.
func newRoomForPending(p *pass, nodesToClose []*corev1.Node) roomForPending {
	starting := p.step.feed.Starting
	hosts := p.cluster.Hosts()
	for _, machine := range starting {
		node := fit.Cluster{}.New(startingHostPrefix+machine.ID, machine.Labels, machine.Taints, machine.Allocatable)
		hosts = append(hosts, &Host{Node: node})
	}
	sim := newSimulation(hosts, nil)

	room := roomForPending{unfitProfiles: map[string]bool{}}
	for _, machine := range starting {
		host := sim.hostByName[startingHostPrefix+machine.ID]
		if machine.Launched {
			room.launched = append(room.launched, host)
		} else {
			room.requested = append(room.requested, host)
		}
	}
	for _, node := range nodesToClose {
		usableIfReopened := !node.Spec.Unschedulable && podneeds.IsReady(node)
		if host := sim.hostByName[node.Name]; host != nil && usableIfReopened {
			host.closedInSimulation = false
			room.toClose = append(room.toClose, host)
		}
	}
	// Nodes that are already closed come first.
	slices.SortStableFunc(room.toClose, func(a, b *simulatedHost) int { return podneeds.CompareBools(b.Closed, a.Closed) })
	return room
}

// reserveRoomFor reserves room for a pending pod, and returns the closed host that has to be reopened for it. waitTime is how long the pod
// has been unschedulable.
//
// It returns nil if the pod fits on no closed host. If the pod can still wait for a starting machine, it reserves the room on that machine
// instead, and also returns nil.
func (r roomForPending) reserveRoomFor(pod Resident, waitTime time.Duration) (hostToReopen *simulatedHost) {
	if r.unfitProfiles[pod.ProfileID] {
		return nil
	}
	i := slices.IndexFunc(r.toClose, func(host *simulatedHost) bool { return host.fitsWithPreemption(pod) })
	if i < 0 {
		r.unfitProfiles[pod.ProfileID] = true
		return nil
	}
	if waitTime < machineReadyTimeout && placeOnFirstFit(r.launched, pod) {
		return nil
	}
	if waitTime < machineLaunchTimeout && placeOnFirstFit(r.requested, pod) {
		return nil
	}
	r.toClose[i].addPod(pod)
	return r.toClose[i]
}

// placeOnFirstFit adds a pending pod to the first host where it fits. It returns false if the pod fits on no host.
func placeOnFirstFit(hosts []*simulatedHost, pod Resident) bool {
	for _, host := range hosts {
		if host.fitRefusal(nil, &pod) == "" {
			host.addPod(pod)
			return true
		}
	}
	return false
}

// fitsWithPreemption reports whether a pending pod fits on the host, either at once or after preempting all pods with a lower priority.
func (h *simulatedHost) fitsWithPreemption(pod Resident) bool {
	if h.fitRefusal(nil, &pod) == "" {
		return true
	}
	hasLowerPriority := func(other Resident) bool { return other.Priority < pod.Priority }
	if !slices.ContainsFunc(h.Residents, hasLowerPriority) {
		return false
	}
	victims := filter(h.Residents, hasLowerPriority)
	for i := range victims {
		h.node.Release(&victims[i].Pod, 1)
	}
	fits := h.fitRefusal(nil, &pod) == ""
	for i := range victims {
		h.node.Take(&victims[i].Pod, 1)
	}
	return fits
}

// daemonSetsBlockedByClosing returns the DaemonSets that do not tolerate the taint of a closed node.
//
// These DaemonSets need a check of their own. During an update, the DaemonSet controller deletes the old pod on a closed node, but creates
// no new pod. So no pending pod shows that the node is needed.
func daemonSetsBlockedByClosing(cluster eviction.Cluster) []*appsv1.DaemonSet {
	if cluster.DaemonSets == nil {
		return nil
	}
	return filter(cluster.DaemonSets(), func(set *appsv1.DaemonSet) bool {
		return set.DeletionTimestamp == nil && !podneeds.Tolerates(podneeds.DaemonOf(set).Tolerations, []corev1.Taint{closedTaint})
	})
}

// missingDaemonReason returns a reason to keep the node open if it lacks the pod of a DaemonSet that should run on it. Otherwise it returns
// "".
func missingDaemonReason(node *corev1.Node, pods []*corev1.Pod, daemonSets []*appsv1.DaemonSet) string {
	taintsIfOpen := slices.DeleteFunc(slices.Clone(node.Spec.Taints), OfReclaim)
	for _, set := range daemonSets {
		hasRunningPod := slices.ContainsFunc(pods, func(pod *corev1.Pod) bool {
			return metav1.IsControlledBy(pod, set) && !isTerminating(pod) && !podneeds.IsTerminal(pod)
		})
		if !hasRunningPod && podneeds.DaemonOf(set).RunsOn(node.Labels, taintsIfOpen) {
			return fmt.Sprintf("DaemonSet %s/%s has to start a pod on it", set.Namespace, set.Name)
		}
	}
	return ""
}
