package drain

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// spreadCheck checks the spread of a pod that leaves a host.
type spreadCheck struct {
	from  *simulatedHost
	pod   Resident
	width widthCheck
	wait  wait
	// allowed has, by topology key, the domains that a hard constraint allows. An entry is nil for a pod that was not read from its object.
	allowed map[string]map[string]bool
}

// wait says for which drained nodes a pod with a hard spread by host name may wait. The scheduler counts them until they are gone.
// forLaunches: it may stay until the plan has launched more nodes.
type wait struct{ forOwn, forOthers, forLaunches bool }

// newSpreadCheck returns the check for a pod that its host has released. from is nil for a pending pod, which passes.
func newSpreadCheck(sim *simulation, from *simulatedHost, pod Resident, w wait) *spreadCheck {
	c := &spreadCheck{from: from, pod: pod, wait: w, width: newWidthCheck(sim, from, pod), allowed: map[string]map[string]bool{}}
	for _, s := range pod.Spread {
		if from != nil && s.WhenUnsatisfiable == corev1.DoNotSchedule {
			c.allowed[s.TopologyKey] = from.node.SpreadDomains(&pod.Pod, s, func(node string) bool { return c.ignores(s, sim.byName[node]) })
		}
	}
	return c
}

// ignores reports whether a host is not counted. In a careful drain, only the last pod of its workload on a node waits for that node to go, and only
// if the plan has exchanged the node for a cheaper one: any other way would take a node for each pod.
func (c *spreadCheck) ignores(s capacity.Spread, h *simulatedHost) bool {
	drained := h.closed && (h.Reclaiming || h.tainted || !h.Closed)
	switch {
	case s.HonorTaints && h.closed:
		return true
	case s.TopologyKey != corev1.LabelHostname || !drained:
		return false
	case h != c.from:
		// A node with only other pods might wait for this one in turn.
		ends := len(h.Residents) == 0 || slices.ContainsFunc(h.Residents, func(r Resident) bool { return r.workload == c.pod.workload })
		return c.wait.forOthers && (ends || !c.from.careful())
	case !h.careful(), c.wait.forLaunches && c.movesInSteps():
		return true
	}
	return c.wait.forOwn && h.savesCost() && len(h.instruction.Targets) > 0 && !c.width.hosts.Has(h)
}

// movesInSteps reports whether the plan launches nodes for the pod's workload during the drain.
func (c *spreadCheck) movesInSteps() bool {
	pods := int32(0)
	for _, r := range c.from.Residents {
		if r.ProfileID == c.pod.ProfileID {
			pods++
		}
	}
	return !c.from.savesCost() && pods > 1
}

// refuses returns why the pod must not move to r; empty if it may.
func (c *spreadCheck) refuses(r *simulatedHost) string {
	return cmp.Or(c.forbids(r), c.width.refuses(r))
}

// forbids is the part of refuses for hard constraints. A pod that has to leave may also make a move that cannot raise the skew.
func (c *spreadCheck) forbids(r *simulatedHost) string {
	for _, s := range c.pod.Spread {
		key := s.TopologyKey
		switch allowed, hard := c.allowed[key]; {
		case !hard || allowed[r.domain(key)] || (!c.from.careful() && c.keepsSkew(key, r)):
		case key == corev1.LabelHostname:
			return "would carry too many pods of its spread"
		case c.keepsSkew(key, r):
			return "are in a " + key + " that has too many pods of its spread"
		default:
			return "are in another " + key + ", which could break its spread"
		}
	}
	return ""
}

// keepsSkew reports whether r is in the pod's domain. By host name, it must get no more of these pods than the pod's host had.
func (c *spreadCheck) keepsSkew(key string, r *simulatedHost) bool {
	if key == corev1.LabelHostname {
		return countProfile(r, c.pod) < countProfile(c.from, c.pod)
	}
	return r.Labels[key] == c.from.Labels[key]
}

// keepsSkews is keepsSkew for all hard constraints.
func (c *spreadCheck) keepsSkews(r *simulatedHost) bool {
	for key := range c.allowed {
		if !c.keepsSkew(key, r) {
			return false
		}
	}
	return true
}

func (h *Host) domain(key string) string {
	if key == corev1.LabelHostname {
		return h.Name
	}
	return h.Labels[key]
}
