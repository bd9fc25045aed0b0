package drain

import (
	"cmp"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/removal"
)

// Kept is a node that cannot be drained, with the reason.
type Kept struct {
	Host   *Host
	Reason string
}

// Cluster describes the nodes and the pending pods of a cluster for Choose, Begin and Needed.
type Cluster struct {
	// Pending lists the pods that have no node. They get the free resources before any evicted pod does.
	Pending []Resident
	// Hosts returns all nodes of the cluster, including the candidates. It is called only if there is a pod to place.
	Hosts func() []*Host
}

// Choose selects at most count candidates to drain. The second result lists the candidates that it examined and rejected, with the reasons.
// It does not change the Hosts.
//
// Choose prefers empty candidates, then candidates whose most important pod has the lowest priority, and then candidates with fewer pods.
//
// All pods of a chosen candidate fit on the remaining hosts, together with the pending pods and the pods of the other chosen candidates.
// The exception is a preempted candidate (see Host.Below), whose pods do not have to fit. Each pod is first tried on the hosts that the
// autoscaler has planned for it.
//
// Choose uses simplified rules for pod groups and volumes. It may reject a node that could be drained, but it never chooses an undrainable
// one.
func Choose(count int, candidates []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	return chooseWithin(count, count, candidates, cluster)
}

// chooseWithin is Choose with a second limit: at most maxWithPods of the chosen hosts have active pods.
func chooseWithin(count, maxWithPods int, candidates []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	withPods := 0
	candidates = inDrainOrder(candidates)
	var sim *simulation // nil until there is a pod to place, because building it reads the whole cluster
	for _, host := range candidates {
		if len(chosen) >= count {
			break
		}
		if reason := host.undrainableReason(); reason != "" {
			kept = append(kept, Kept{Host: host, Reason: reason})
			continue
		}
		if host.hasActivePods && withPods >= maxWithPods {
			continue
		}
		hasPodsToPlace := len(cluster.Pending) > 0 || len(host.Residents) > 0
		if sim == nil && hasPodsToPlace {
			sim = startSimulation(cluster, candidates, chosen)
		}
		if sim != nil {
			if reason := sim.tryDrain(host); reason != "" {
				kept = append(kept, Kept{Host: host, Reason: reason})
				continue
			}
		}
		chosen = append(chosen, host)
		if host.hasActivePods {
			withPods++
		}
	}
	return chosen, kept
}

// undrainableReason returns why the host must not be drained, even if its pods fit elsewhere. It returns "" if there is no such reason.
func (h *Host) undrainableReason() string {
	if h.Unmovable != "" && h.obeys(removal.Protection) {
		return h.Unmovable
	}
	if h.keepReason != nil {
		return h.keepReason()
	}
	return ""
}

// startSimulation builds the simulation for Choose. It marks the empty hosts that were already chosen as closed to new pods, and then
// places the pending pods.
func startSimulation(cluster Cluster, candidates, chosenEmptyHosts []*Host) *simulation {
	sim := newSimulation(cluster.Hosts(), candidates)
	for _, host := range chosenEmptyHosts {
		sim.tryDrain(host) // the host has no pods to move, so this only closes it to new pods
	}
	sim.placePending(cluster.Pending)
	return sim
}

// Begin selects the cordoned hosts whose drains start now. maxDrains is the limit on concurrent drains, and runningDrains is how many are
// already running.
//
// A host whose pods do not fit elsewhere stays cordoned while any other drain runs. Otherwise evicted pods could be scheduled there and be
// evicted again. Once no drain is running or starting, Begin returns such hosts in its second result, so that they can be uncordoned.
func Begin(maxDrains, runningDrains int, cordoned []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	chosen, kept = Choose(maxDrains-runningDrains, cordoned, cluster)
	if runningDrains+len(chosen) > 0 {
		return chosen, nil
	}
	return nil, kept
}

// Needed returns the hosts whose drains have to be cancelled, because a pending pod fits there and on no other host.
func Needed(cluster Cluster) []Kept {
	if len(cluster.Pending) == 0 {
		return nil
	}
	return newSimulation(cluster.Hosts(), nil).placePending(cluster.Pending)
}

// inDrainOrder returns a copy of the candidates, sorted so that the host whose drain does the least harm comes first.
func inDrainOrder(candidates []*Host) []*Host {
	ordered := slices.Clone(candidates)
	slices.SortStableFunc(ordered, func(a, b *Host) int {
		return cmp.Or(
			cmp.Compare(highestPriority(a), highestPriority(b)),
			cmp.Compare(len(a.Residents), len(b.Residents)),
			// Like kube-scheduler, prefer to preempt the host whose pods started last, because that loses the least work.
			cmp.Compare(earliestPreemptedStart(b), earliestPreemptedStart(a)),
			cmp.Compare(a.Name, b.Name),
		)
	})
	return ordered
}

// highestPriority returns the highest priority among the host's pods. It returns math.MinInt32 for an empty host.
func highestPriority(host *Host) int32 {
	highest := int32(math.MinInt32)
	for _, pod := range host.Residents {
		highest = max(highest, pod.Priority)
	}
	return highest
}

// earliestPreemptedStart returns the earliest start time among the pods of a preempted host, in Unix seconds. It returns math.MaxInt64 if
// the host is not being preempted, or if none of its pods has started.
func earliestPreemptedStart(host *Host) int64 {
	earliest := int64(math.MaxInt64)
	if host.Below == nil {
		return earliest
	}
	for _, pod := range host.Residents {
		if pod.startTime != nil {
			earliest = min(earliest, pod.startTime.Unix())
		}
	}
	return earliest
}
