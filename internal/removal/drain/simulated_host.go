package drain

import (
	"github.com/drover-sh/drover/internal/capacity/fit"
)

// simulatedHost is the state of a host in a simulation. The simulation never changes the embedded Host.
//
// The methods whose names end in Refusal return why a pod cannot move to the host, or "" if it can. Each reason is phrased so that a node
// count can be put in front of it, as in "3 are closed to pods".
type simulatedHost struct {
	*Host
	// node tracks the host's free resources in the simulation.
	node *fit.Node
	// pods are the host's Residents, plus the pods that the simulation has placed there. Never write to an element: the host may share it.
	pods []Resident
	// closedInSimulation is true if the host takes no pods. It starts as Host.Closed, and changes when the simulation drains or reopens the host.
	closedInSimulation bool
	initialWidths      workloadWidths
}

func (h *simulatedHost) addPod(pod Resident) {
	h.node.Take(&pod.Pod, 1)
	h.pods = append(h.pods, pod)
}

// removeLastPod undoes the last call of addPod.
func (h *simulatedHost) removeLastPod() {
	last := len(h.pods) - 1
	h.node.Release(&h.pods[last].Pod, 1)
	h.pods = h.pods[:last]
}

// isBeingDrained reports whether the host is closed for a drain, either in the real cluster or only in the simulation.
func (h *simulatedHost) isBeingDrained() bool {
	if !h.closedInSimulation {
		return false
	}
	drainedBySimulation := !h.Closed
	return drainedBySimulation || h.Reclaiming || h.hasReclaimTaint
}

// awaitsPlannedPod reports whether the host has fewer pods with this profile than the autoscaler has planned for it.
func (h *simulatedHost) awaitsPlannedPod(pod Resident) bool {
	planned := int(h.plannedPods[pod.ProfileID])
	return planned > 0 && planned > countProfile(h.pods, pod.ProfileID)
}

// fitRefusal returns why the pod does not fit on the host, or "" if it fits. sourceHost is the pod's current host, or nil if the pod is
// pending.
func (h *simulatedHost) fitRefusal(sourceHost *simulatedHost, pod *Resident) string {
	_, refusal := h.slotsFor(sourceHost, pod)
	return refusal
}

// slotsFor returns how many such pods fit on the host. The number is valid only if there is no fitRefusal.
func (h *simulatedHost) slotsFor(sourceHost *simulatedHost, pod *Resident) (slots int32, refusal string) {
	if h.closedInSimulation {
		return 0, "take no new pods"
	}
	slots, refusal = h.node.Fits(&pod.Pod)
	if refusal != "" {
		return 0, refusal
	}
	return slots, h.locationRefusal(sourceHost, pod)
}

// locationRefusal returns why the pod's volumes, its group or its affinity keep it off the host, or "" if they do not.
func (h *simulatedHost) locationRefusal(sourceHost *simulatedHost, pod *Resident) string {
	volumesKnown := pod.profileWithVolumes != nil
	if volumesKnown && !pod.profileWithVolumes.MatchesLabels(h.Labels) {
		return "cannot use its volumes"
	}
	if sourceHost == nil {
		return h.affinityRefusal(pod)
	}
	mustStayInZone := pod.Zonal && !volumesKnown
	if mustStayInZone && h.zone() != sourceHost.zone() {
		return "are in another zone than its volumes"
	}
	if pod.Group != nil {
		if key := pod.Group.TopologyKey; key != "" && h.Labels[key] != sourceHost.Labels[key] {
			return "are in another " + key + " than its group"
		}
	}
	return ""
}

// affinityRefusal returns a refusal if the host does not satisfy the pod's required pod affinity. Otherwise it returns "".
func (h *simulatedHost) affinityRefusal(pod *Resident) string {
	if h.node.MeetsAffinity(&pod.Pod) {
		return ""
	}
	return "are not near a pod that its affinity selects"
}

// unplannedMoveRefusal applies the extra rules for a move that is not in the autoscaler's plan. It returns why the pod must not move to the
// host, or "" if it may. sourceHost is the pod's current host, or nil if the pod is pending.
//
// A drain that saves cost must not fill an empty machine, because removing that machine would be the simpler saving. The host also has to
// satisfy the pod's required affinity.
func (h *simulatedHost) unplannedMoveRefusal(sourceHost *simulatedHost, pod *Resident) string {
	if sourceHost == nil {
		return ""
	}
	if sourceHost.isRemovedToSaveCost() && h.isUnusedMachine() {
		return "are empty and should go first"
	}
	if len(pod.Joins) > 0 {
		return h.affinityRefusal(pod)
	}
	return ""
}

// isUnusedMachine reports whether the autoscaler manages the host, and the host has neither running nor planned pods.
func (h *Host) isUnusedMachine() bool {
	return h.Machine != "" && len(h.Residents) == 0 && h.plannedPods == nil
}

// countProfile returns how many of the pods have the given profile.
func countProfile(pods []Resident, profileID string) (count int) {
	for i := range pods {
		if pods[i].ProfileID == profileID {
			count++
		}
	}
	return count
}
