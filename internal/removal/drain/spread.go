package drain

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// spreadCheck decides to which hosts a pod may move without breaking its spread constraints or narrowing its workload.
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

// waitOptions says what a pod with a hard spread by host name may wait for. The scheduler counts a drained node until the node is deleted,
// so such a pod may become schedulable only after that.
type waitOptions struct {
	// forOwnNode is true if the successor may wait until the pod's own node is deleted.
	forOwnNode bool
	// forOtherNodes is true if the successor may wait until other drained nodes are deleted.
	forOtherNodes bool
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

// ignoresHost reports whether the host is left out when the skew of a constraint is computed. A host is left out if the scheduler does not
// count it, or if it is being drained and the pod may wait until it is deleted.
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

// mayWaitForOwnNode reports whether the pod's move may wait until its own node is deleted. The spread then does not count that node.
func (c *spreadCheck) mayWaitForOwnNode() bool {
	if !c.from.hasRolloutBrake() {
		return true
	}
	if c.wait.forLaunches && c.getsNodesDuringDrain() {
		return true
	}
	// With the Rollout brake, only the workload's last pod on the node may wait, and only if the autoscaler exchanges the node for a cheaper
	// one. Without that wait, the exchange would need a separate node for each pod.
	isLastPodOnNode := !c.width.siblingHosts.Has(c.from)
	isExchangedForCheaperNode := c.from.isRemovedToSaveCost() && len(c.from.instruction.Targets) > 0
	return c.wait.forOwnNode && isLastPodOnNode && isExchangedForCheaperNode
}

// mayWaitForOtherNode reports whether the pod's move may wait until another drained node is deleted. The spread then does not count that node.
func (c *spreadCheck) mayWaitForOtherNode(host *simulatedHost) bool {
	if !c.wait.forOtherNodes {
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

// refusal returns why the pod must not move to the host, or "" if it may. It checks the hard constraints and the width of the workload.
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

// keepsSkew reports whether a move to the host cannot raise the skew for a topology key. For the host name, the host must have fewer pods
// with this profile than the pod's current host. For any other key, the host must be in the pod's current domain.
func (c *spreadCheck) keepsSkew(topologyKey string, host *simulatedHost) bool {
	if topologyKey == corev1.LabelHostname {
		return countProfile(host.pods, c.pod.ProfileID) < countProfile(c.from.pods, c.pod.ProfileID)
	}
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
