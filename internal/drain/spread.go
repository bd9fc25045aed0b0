package drain

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// spreadCheck checks the hard spread constraints of a pod that leaves a host.
type spreadCheck struct {
	from *simulatedHost
	pod  Resident
	// allowed has, by topology key, the domains that the skew allows. While it is empty, only moves that cannot raise the skew pass.
	allowed map[string]map[string]bool
}

// widen lets the pod move to all domains that the skew allows, as the planner does. It reports whether there are any.
func (c *spreadCheck) widen(hosts map[string]*simulatedHost) (found bool) {
	if c.from == nil {
		return false
	}
	c.allowed = map[string]map[string]bool{}
	for _, s := range c.pod.Spread {
		if s.WhenUnsatisfiable == corev1.DoNotSchedule {
			c.allowed[s.TopologyKey] = c.from.node.SpreadDomains(&c.pod.Pod, s, func(node string) bool { return c.ignores(s, hosts[node]) })
			found = found || len(c.allowed[s.TopologyKey]) > 0
		}
	}
	return found
}

// ignores reports whether a host is not counted. The scheduler counts a drained node until it is gone, unless the constraint honors its
// taint. By host name, the pod then waits for that moment. The planner launches no node to prevent this, so only a saving is given up for it.
func (c *spreadCheck) ignores(s capacity.Spread, h *simulatedHost) bool {
	drained := h.closed && (h.Reclaiming || !h.Closed)
	return s.HonorTaints && h.closed || s.TopologyKey == corev1.LabelHostname && drained && !c.from.savesCost()
}

// refuses returns why the pod must not move to r; empty if it may.
func (c *spreadCheck) refuses(r *simulatedHost) string {
	for _, s := range c.pod.Spread {
		switch key := s.TopologyKey; {
		case c.from == nil || s.WhenUnsatisfiable != corev1.DoNotSchedule:
		case key == corev1.LabelHostname:
			// The skew does not grow if r gets no more of these pods than from had.
			if countProfile(r, c.pod) >= countProfile(c.from, c.pod) && !c.allowed[key][r.Name] {
				return "would carry too many pods of its spread"
			}
		case r.Labels[key] != c.from.Labels[key] && !c.allowed[key][r.Labels[key]]:
			return "are in another " + key + ", which could break its spread"
		}
	}
	return ""
}
