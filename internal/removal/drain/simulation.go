package drain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal"
)

// simulation is a copy of the cluster in which pending pods and the pods of drained hosts are placed on other hosts.
type simulation struct {
	// hosts lists all hosts in the order in which a pod tries them. Candidates for a drain come last, and the candidate that would be
	// drained first is at the very end.
	hosts      []*simulatedHost
	hostByName map[string]*simulatedHost
	// targets lists the hosts on which the autoscaler plans to put evicted pods.
	targets []*simulatedHost
	// spreadPodHosts records where the pods with spread rules are running. It is indexed by workload, and then by the pod's name.
	spreadPodHosts map[eviction.Workload]map[string]*simulatedHost
}

// newSimulation returns a simulation of the hosts. candidates lists the hosts that may be drained, in the order of their drains.
func newSimulation(hosts, candidates []*Host) *simulation {
	s := &simulation{
		hostByName:     make(map[string]*simulatedHost, len(hosts)),
		spreadPodHosts: map[eviction.Workload]map[string]*simulatedHost{},
	}
	nodes := make([]fit.Node, len(hosts))
	for i, host := range hosts {
		nodes[i] = host.Node
	}
	for i, node := range fit.Together(nodes) {
		s.addHost(hosts[i], node)
	}
	// Pods try the hosts with the lowest rank first. Hosts that will stay have rank 0, and the first candidate has the highest rank.
	rank := make(map[string]int, len(candidates))
	for i, candidate := range candidates {
		rank[candidate.Name] = len(candidates) - i
	}
	slices.SortStableFunc(s.hosts, func(a, b *simulatedHost) int {
		return cmp.Or(cmp.Compare(rank[a.Name], rank[b.Name]), cmp.Compare(a.Name, b.Name))
	})
	return s
}

func (s *simulation) addHost(original *Host, node *fit.Node) {
	host := &simulatedHost{
		Host:               original,
		node:               node,
		pods:               slices.Clip(original.Residents),
		closedInSimulation: original.Closed,
		initialWidths:      workloadWidths{},
	}
	s.hostByName[host.Name] = host
	s.hosts = append(s.hosts, host)
	for i := range host.pods {
		s.recordHostOf(&host.pods[i], host)
	}
	if host.plannedPods != nil {
		s.targets = append(s.targets, host)
	}
}

// recordHostOf records in spreadPodHosts that the pod is on the host. It ignores pods without spread rules, such as those of Jobs.
func (s *simulation) recordHostOf(pod *Resident, host *simulatedHost) {
	if !pod.spreadRules.Nodes {
		return
	}
	if s.spreadPodHosts[pod.workload] == nil {
		s.spreadPodHosts[pod.workload] = map[string]*simulatedHost{}
	}
	s.spreadPodHosts[pod.workload][pod.Name] = host
}

// placePending places the pending pods, the largest first. If a pod fits only on a host that is being drained, that host is reopened and
// added to the result. It ignores pods that fit nowhere, because cancelling a drain would not help them.
func (s *simulation) placePending(pending []Resident) (needed []Kept) {
	// If one pod fits nowhere, other pods with the same profile do not fit either.
	unfitProfiles := map[string]bool{}
	for _, pod := range largestFirst(pending) {
		if unfitProfiles[pod.ProfileID] {
			continue
		}
		if host, _ := s.placePod(nil, pod); host != nil {
			continue
		}
		host := s.reopenDrainingHostFor(pod)
		if host == nil {
			unfitProfiles[pod.ProfileID] = true
			continue
		}
		host.addPod(pod)
		clear(unfitProfiles) // other pods may fit on the reopened host
		needed = append(needed, Kept{Host: host.Host, Reason: neededByPendingPodReason(pod)})
	}
	return needed
}

// reopenDrainingHostFor reopens and returns the first draining host that has room for a pending pod. It returns nil if there is none. It
// skips drains without the Room brake, because those are never cancelled for a pending pod.
func (s *simulation) reopenDrainingHostFor(pod Resident) *simulatedHost {
	for _, host := range s.hosts {
		closedForDrain := host.Reclaiming && host.closedInSimulation
		if !closedForDrain || !host.obeys(removal.Room) {
			continue
		}
		host.closedInSimulation = false
		if host.fitRefusal(nil, &pod) == "" {
			return host
		}
		host.closedInSimulation = true
	}
	return nil
}

func neededByPendingPodReason(pod Resident) string {
	return fmt.Sprintf("pod %s is pending and fits on no other node", pod.Name)
}

// largestFirst returns the pods sorted by decreasing size, because large pods fit on the fewest hosts. Pods with a required affinity to
// other pods come last.
func largestFirst(pods []Resident) []Resident {
	return slices.SortedStableFunc(slices.Values(pods), func(a, b Resident) int {
		return cmp.Or(
			podneeds.CompareBools(len(a.Joins) > 0, len(b.Joins) > 0),
			cmp.Compare(b.Resources[corev1.ResourceCPU], a.Resources[corev1.ResourceCPU]),
			cmp.Compare(b.Resources[corev1.ResourceMemory], a.Resources[corev1.ResourceMemory]),
			cmp.Compare(a.Name, b.Name),
		)
	})
}

// tryDrain closes the host and moves all of its pods to other hosts. If that is not possible, it returns the reason and leaves the
// simulation unchanged.
func (s *simulation) tryDrain(host *Host) (reason string) {
	sourceHost := s.hostByName[host.Name]
	if sourceHost == nil {
		return "the node does not exist"
	}
	if reason := unmovablePodsReason(host, sourceHost.pods); reason != "" {
		return reason
	}
	wasClosed := sourceHost.closedInSimulation
	sourceHost.closedInSimulation = true
	if reason := s.moveAllPods(sourceHost, host.obeys(removal.Room)); reason != "" {
		sourceHost.closedInSimulation = wasClosed
		return reason
	}
	return ""
}

// moveAllPods moves the pods of a host to other hosts. If mustFit is true and a pod fits nowhere, it undoes all moves and returns the reason.
// If mustFit is false, it drops such a pod from the simulation.
func (s *simulation) moveAllPods(sourceHost *simulatedHost, mustFit bool) (reason string) {
	var moves []simulatedMove
	for _, pod := range largestFirst(sourceHost.pods) {
		sourceHost.node.Release(&pod.Pod, 1)
		destination, refusals := s.placePod(sourceHost, pod.successor())
		if destination != nil {
			s.recordHostOf(&pod, destination)
			moves = append(moves, simulatedMove{pod: pod, destination: destination})
			continue
		}
		if mustFit {
			sourceHost.node.Take(&pod.Pod, 1)
			s.undoMoves(sourceHost, moves)
			return unplacedPodReason(pod, refusals)
		}
	}
	sourceHost.pods = nil
	return ""
}

// unplacedPodReason returns the reason to keep a node because one of its pods fits on no other node.
func unplacedPodReason(pod Resident, refusalSummary string) string {
	if pod.Pending {
		return neededByPendingPodReason(pod)
	}
	return fmt.Sprintf("pod %s fits on no other node: %s", pod.Name, refusalSummary)
}

// simulatedMove records that the simulation has moved a pod to another host.
type simulatedMove struct {
	pod         Resident
	destination *simulatedHost
}

// undoMoves moves pods back to the host that they came from, in reverse order.
func (s *simulation) undoMoves(sourceHost *simulatedHost, moves []simulatedMove) {
	for _, move := range slices.Backward(moves) {
		move.destination.removeLastPod()
		s.recordHostOf(&move.pod, sourceHost)
		sourceHost.node.Take(&move.pod.Pod, 1)
	}
}

// unmovablePodsReason returns why the pods must stay on the host, even if other hosts have room. It returns "" if they may leave.
func unmovablePodsReason(host *Host, pods []Resident) string {
	// If pods share a ResourceClaim, none of their successors can start until all of these pods have ended.
	if host.sharedClaim != "" && host.isRemovedToSaveCost() {
		return "several pods share the devices of the ResourceClaim " + host.sharedClaim
	}
	for _, pod := range pods {
		if pod.Unmovable != "" && host.obeys(removal.Protection) {
			return fmt.Sprintf("pod %s %s", pod.Name, pod.Unmovable)
		}
		isTiedToHost := !pod.Pending && eviction.TiedToNode(pod.Group)
		if isTiedToHost && host.obeys(removal.Room) {
			return fmt.Sprintf("pod %s fits on no other node: its required affinity or topology ties it to the node of its group", pod.Name)
		}
		if host.obeys(removal.Priority) && pod.Priority >= *host.Below {
			return fmt.Sprintf("pod %s has priority %d", pod.Name, pod.Priority)
		}
	}
	return ""
}

// placePod adds the pod to another host and returns that host. It prefers a host where the autoscaler has planned the pod. If the pod fits
// nowhere, placePod returns nil and a summary of the refusals. sourceHost is the pod's current host, or nil if the pod is pending.
func (s *simulation) placePod(sourceHost *simulatedHost, pod Resident) (destination *simulatedHost, refusalSummary string) {
	spread := newSpreadCheck(s, sourceHost, pod, waitOptions{forOwnNodeDeletion: true, forOtherNodeDeletions: true, forLaunches: true})
	if target := s.findPlannedHost(sourceHost, pod, spread); target != nil {
		target.addPod(pod)
		return target, ""
	}
	destination, refusals := s.findAnyHost(sourceHost, pod, spread)
	if destination == nil {
		return nil, summarizeRefusals(refusals)
	}
	destination.addPod(pod)
	return destination, ""
}

// findPlannedHost returns a host that the autoscaler has planned for a pod with this profile, and where the pod fits. It returns nil if
// there is no such host.
func (s *simulation) findPlannedHost(sourceHost *simulatedHost, pod Resident, spread *spreadCheck) *simulatedHost {
	// The autoscaler has checked affinities and spreads only for the final state, after all pods have moved. With the Rollout brake, pods
	// move one after the other, so the spread must also hold after every single move.
	mustCheckSpread := sourceHost != nil && sourceHost.hasRolloutBrake()
	for _, host := range s.targets {
		if !host.awaitsPlannedPod(pod) || host.fitRefusal(sourceHost, &pod) != "" || host.idleVolumeRefusal(sourceHost) != "" {
			continue
		}
		if !mustCheckSpread || spread.refusal(host) == "" {
			return host
		}
	}
	return nil
}

// findAnyHost returns the first host that the pod can move to. If there is no such host, it returns nil, and counts how many hosts have
// refused the pod for each reason.
//
// It prefers a host that does not raise the skew of the pod's spread constraints, such as a host in the same zone. That saves the room in
// other zones for the pods that have to run there.
func (s *simulation) findAnyHost(sourceHost *simulatedHost, pod Resident, spread *spreadCheck) (_ *simulatedHost, refusals map[string]int) {
	refusals = map[string]int{}
	var fallback *simulatedHost
	for _, host := range s.hosts {
		if host == sourceHost {
			continue
		}
		refusal := cmp.Or(host.fitRefusal(sourceHost, &pod), host.idleVolumeRefusal(sourceHost),
			host.unplannedMoveRefusal(sourceHost, &pod), spread.refusal(host))
		if refusal != "" {
			refusals[refusal]++
			continue
		}
		if spread.keepsAllSkews(host) {
			return host, nil
		}
		if fallback == nil {
			fallback = host
		}
	}
	return fallback, refusals
}

// summarizeRefusals formats the number of hosts for each reason, for example "2 are closed to pods, 1 have too little free cpu".
func summarizeRefusals(refusals map[string]int) string {
	var reasons []string
	for _, refusal := range slices.Sorted(maps.Keys(refusals)) {
		reasons = append(reasons, fmt.Sprintf("%d %s", refusals[refusal], refusal))
	}
	return cmp.Or(strings.Join(reasons, ", "), "there is none")
}
