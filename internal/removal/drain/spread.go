package drain

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// spreadCheck decides to which hosts a pod may move. A move must not break the pod's hard spread constraints. It also must not leave the
// workload in fewer zones, or on a single node.
type spreadCheck struct {
	// from is the host that the pod leaves. It is nil for a pending pod.
	from  *simulatedHost
	pod   Resident
	width widthCheck
	wait  waitOptions
	// allowedDomains maps the topology key of each hard spread constraint to the set of domains that the constraint allows. The set is nil
	// if the Resident was not built from a Pod object.
	allowedDomains map[string]map[string]bool
}

// waitOptions says which future events a spreadCheck may count on. They matter only for a hard spread by host name. The scheduler counts a
// drained node until the node is deleted, so a successor may stay pending until then.
type waitOptions struct {
	// forOwnNodeDeletion is true if the successor may wait until the pod's own node is deleted.
	forOwnNodeDeletion bool
	// forOtherNodeDeletions is true if the successor may wait until other drained nodes are deleted.
	forOtherNodeDeletions bool
	// forLaunches is true if the pod may stay on its node until the autoscaler has launched more nodes.
	forLaunches bool
}

// newSpreadCheck returns the check for a pod that leaves the host from. The caller must already have removed the pod from from.node.
// For a pending pod, from is nil, and the check allows every host.
func newSpreadCheck(sim *simulation, from *simulatedHost, pod Resident, wait waitOptions) *spreadCheck {
	c := &spreadCheck{
		from:           from,
		pod:            pod,
		width:          newWidthCheck(sim, from, pod),
		wait:           wait,
		allowedDomains: map[string]map[string]bool{},
	}
	if from == nil {
		return c
	}
	for _, constraint := range pod.Spread {
		if constraint.WhenUnsatisfiable != corev1.DoNotSchedule {
			continue
		}
		isIgnored := func(node string) bool { return c.ignoresHost(constraint, sim.hostByName[node]) }
		c.allowedDomains[constraint.TopologyKey] = from.node.SpreadDomains(&pod.Pod, constraint, isIgnored)
	}
	return c
}

// ignoresHost reports whether to leave out the host when computing the skew of a constraint. There are two reasons for that:
//
//   - The constraint honors taints and the host is closed, so the scheduler does not count the host either.
//   - The host is being drained, and the pod may wait until the host is deleted.
func (c *spreadCheck) ignoresHost(constraint capacity.Spread, host *simulatedHost) bool {
	if constraint.HonorTaints && host.closedInSimulation {
		return true
	}
	if constraint.TopologyKey != corev1.LabelHostname || !host.isBeingDrained() {
		return false
	}
	if host == c.from {
		return c.mayWaitForOwnNode()
	}
	return c.mayWaitForOtherNode(host)
}

// mayWaitForOwnNode reports whether the check may assume that the pod's current node has already been deleted. The successor may then stay
// pending until that happens.
func (c *spreadCheck) mayWaitForOwnNode() bool {
	if !c.from.hasRolloutBrake() {
		return true
	}
	if c.wait.forLaunches && c.getsNodesDuringDrain() {
		return true
	}
	// The Rollout brake normally forbids this wait. The exception is the workload's last pod on a node that is exchanged for a cheaper node.
	// Without the exception, the exchange would need a separate node for each pod.
	isLastPodOnNode := !c.width.siblingHosts.Has(c.from)
	isExchangedForCheaperNode := c.from.isRemovedToSaveCost() && len(c.from.instruction.Targets) > 0
	return c.wait.forOwnNodeDeletion && isLastPodOnNode && isExchangedForCheaperNode
}

// mayWaitForOtherNode reports whether the check may assume that another draining host has already been deleted. The pod's move may then have
// to wait until that happens.
func (c *spreadCheck) mayWaitForOtherNode(host *simulatedHost) bool {
	if !c.wait.forOtherNodeDeletions {
		return false
	}
	if !c.from.hasRolloutBrake() || len(host.Residents) == 0 {
		return true
	}
	// If the host has only pods of other workloads, its drain might in turn wait for this pod's node. Both drains would then be stuck.
	return slices.ContainsFunc(host.Residents, func(other Resident) bool { return other.workload == c.pod.workload })
}

// getsNodesDuringDrain reports whether the autoscaler launches more nodes for the pod's workload while the drain runs. It does so if the
// host has several pods with this profile, and is not removed to save cost.
func (c *spreadCheck) getsNodesDuringDrain() bool {
	return !c.from.isRemovedToSaveCost() && countProfile(c.from.Residents, c.pod.ProfileID) > 1
}

// refusal returns why the pod must not move to the host, or "" if it may. It checks the hard constraints, and that the workload stays in
// enough zones and on enough nodes.
func (c *spreadCheck) refusal(host *simulatedHost) string {
	return cmp.Or(c.hardConstraintRefusal(host), c.width.refusal(host))
}

// hardConstraintRefusal returns why a hard spread constraint forbids the pod to move to the host. It returns "" if no constraint does.
func (c *spreadCheck) hardConstraintRefusal(host *simulatedHost) string {
	for _, constraint := range c.pod.Spread {
		key := constraint.TopologyKey
		if c.constraintAllows(key, host) {
			continue
		}
		switch {
		case key == corev1.LabelHostname:
			return "would carry too many pods of its spread"
		case c.keepsSkew(key, host):
			return "are in a " + key + " that has too many pods of its spread"
		default:
			return "are in another " + key + ", which could break its spread"
		}
	}
	return ""
}

// constraintAllows reports whether the pod's spread constraint for a topology key allows the pod to move to the host.
func (c *spreadCheck) constraintAllows(topologyKey string, host *simulatedHost) bool {
	allowed, isHard := c.allowedDomains[topologyKey]
	if !isHard || allowed[host.domain(topologyKey)] {
		return true
	}
	// Without the Rollout brake the pod has to leave, so any move that cannot raise the skew is good enough.
	return !c.from.hasRolloutBrake() && c.keepsSkew(topologyKey, host)
}

// keepsSkew reports whether a move to the host is sure not to raise the skew for a topology key.
func (c *spreadCheck) keepsSkew(topologyKey string, host *simulatedHost) bool {
	if topologyKey == corev1.LabelHostname {
		// The move is harmless if the new host has fewer such pods than the old host.
		return countProfile(host.pods, c.pod.ProfileID) < countProfile(c.from.pods, c.pod.ProfileID)
	}
	// A move within the same domain changes no count.
	return host.Labels[topologyKey] == c.from.Labels[topologyKey]
}

// keepsAllSkews reports whether a move to the host cannot raise the skew of any hard spread constraint of the pod.
func (c *spreadCheck) keepsAllSkews(host *simulatedHost) bool {
	for topologyKey := range c.allowedDomains {
		if !c.keepsSkew(topologyKey, host) {
			return false
		}
	}
	return true
}
