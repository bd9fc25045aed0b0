package drain

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// spreadCheck decides which hosts a pod may move to. A move must not break the pod's hard spread constraints. It also must not leave the
// workload in fewer zones, or on a single node.
type spreadCheck struct {
	// sourceHost is the host that the pod leaves. It is nil for a pending pod.
	sourceHost *simulatedHost
	pod        Resident
	width      widthCheck
	wait       waitOptions
	// allowedDomains holds the domains that each hard spread constraint allows, indexed by topology key. Each set of domains is nil if the
	// Resident was not built from a Pod object.
	allowedDomains map[string]map[string]bool
}

// waitOptions says which future events a pod's move may wait for. The options matter only for a hard spread constraint by host name. The
// scheduler counts a drained node until the node is deleted, so a successor may stay pending until then.
type waitOptions struct {
	// forOwnNodeDeletion is true if the successor may wait until the pod's own node is deleted.
	forOwnNodeDeletion bool
	// forOtherNodeDeletions is true if the successor may wait until other drained nodes are deleted.
	forOtherNodeDeletions bool
	// forLaunches is true if the pod may stay on its node until the autoscaler has launched more nodes.
	forLaunches bool
}

// newSpreadCheck returns the check for a pod that leaves the source host. The caller must already have removed the pod from sourceHost.node.
// For a pending pod, sourceHost is nil, and the check allows every host.
func newSpreadCheck(sim *simulation, sourceHost *simulatedHost, pod Resident, wait waitOptions) *spreadCheck {
	c := &spreadCheck{
		sourceHost:     sourceHost,
		pod:            pod,
		width:          newWidthCheck(sim, sourceHost, pod),
		wait:           wait,
		allowedDomains: map[string]map[string]bool{},
	}
	if sourceHost == nil {
		return c
	}
	for _, constraint := range pod.Spread {
		if constraint.WhenUnsatisfiable != corev1.DoNotSchedule {
			continue
		}
		isIgnored := func(node string) bool { return c.ignoresHost(constraint, sim.hostByName[node]) }
		c.allowedDomains[constraint.TopologyKey] = sourceHost.node.SpreadDomains(&pod.Pod, constraint, isIgnored)
	}
	return c
}

// ignoresHost reports whether to leave out the host when computing the skew of a constraint. There are two reasons for that:
//
//   - The constraint honors taints and the host is closed, so the scheduler does not count the host either.
//   - The host is being drained, and the pod may wait until the host is deleted.
func (c *spreadCheck) ignoresHost(constraint podneeds.Spread, host *simulatedHost) bool {
	if constraint.HonorTaints && host.closedInSimulation {
		return true
	}
	if constraint.TopologyKey != corev1.LabelHostname || !host.isBeingDrained() {
		return false
	}
	if host == c.sourceHost {
		return c.mayWaitForOwnNode()
	}
	return c.mayWaitForOtherNode(host)
}

// mayWaitForOwnNode reports whether the check may assume that the pod's current node has already been deleted. The successor may then stay
// pending until that happens.
func (c *spreadCheck) mayWaitForOwnNode() bool {
	if !c.sourceHost.hasRolloutBrake() {
		return true
	}
	if c.wait.forLaunches && c.expectsLaunchesDuringDrain() {
		return true
	}
	// The Rollout brake normally forbids leaving the successor pending. It is allowed if the node is being replaced by a cheaper one and
	// this is the workload's last pod on it. Without this exception, the replacement would need a separate node for each pod.
	isLastPodOnNode := !c.width.siblingHosts.Has(c.sourceHost)
	isExchangedForCheaperNode := c.sourceHost.isRemovedToSaveCost() && len(c.sourceHost.instruction.Targets) > 0
	return c.wait.forOwnNodeDeletion && isLastPodOnNode && isExchangedForCheaperNode
}

// mayWaitForOtherNode reports whether the check may assume that another draining host has already been deleted. The pod's move may then have
// to wait until that happens.
func (c *spreadCheck) mayWaitForOtherNode(host *simulatedHost) bool {
	if !c.wait.forOtherNodeDeletions {
		return false
	}
	if !c.sourceHost.hasRolloutBrake() || len(host.Residents) == 0 {
		return true
	}
	// If the host has only pods of other workloads, its drain might in turn wait for this pod's node. Both drains would then be stuck.
	return slices.ContainsFunc(host.Residents, func(other Resident) bool { return other.workload == c.pod.workload })
}

// expectsLaunchesDuringDrain reports whether the autoscaler launches more nodes for the pod's workload while the drain runs. That happens if the
// host has several pods with this profile, unless the drain only saves cost.
func (c *spreadCheck) expectsLaunchesDuringDrain() bool {
	return !c.sourceHost.isRemovedToSaveCost() && countProfile(c.sourceHost.Residents, c.pod.ProfileID) > 1
}

// refusal returns why the pod must not move to the host, or "" if it may. It checks the hard constraints, and that the workload stays in
// enough zones and on enough nodes.
func (c *spreadCheck) refusal(host *simulatedHost) string {
	return cmp.Or(c.hardConstraintRefusal(host), c.width.refusal(host))
}

// hardConstraintRefusal returns why moving the pod to the host would break a hard spread constraint. It returns "" if it would not.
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
	return !c.sourceHost.hasRolloutBrake() && c.keepsSkew(topologyKey, host)
}

// keepsSkew reports whether a move to the host is certain not to raise the skew for a topology key.
func (c *spreadCheck) keepsSkew(topologyKey string, host *simulatedHost) bool {
	if topologyKey == corev1.LabelHostname {
		// The move is harmless if the new host has fewer pods with this profile than the old host.
		return countProfile(host.pods, c.pod.ProfileID) < countProfile(c.sourceHost.pods, c.pod.ProfileID)
	}
	// A move within the same domain changes no count.
	return host.Labels[topologyKey] == c.sourceHost.Labels[topologyKey]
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
