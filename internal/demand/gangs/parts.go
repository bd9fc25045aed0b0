package gangs

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// partOf returns the pod's task of Volcano, or its subgroup of KAI.
func partOf(m *member) string {
	return cmp.Or(m.pod.Labels["kai.scheduler/subgroup-name"], m.pod.Labels["volcano.sh/task-spec"])
}

// dropOptionalParts forgets the parts unless their minimums are exactly the group's.
func (g *podGroup) dropOptionalParts() {
	sum := 0
	for _, least := range g.parts {
		sum += least
	}
	if sum != g.minMember {
		g.parts = nil
	}
}

// holdSpares removes the pods beyond the minimum of their part from a gang that has yet to start. The planner knows only the gang's
// minimum, and would reach it with the spare pods of one part while another lacks nodes.
func (p *pass) holdSpares(g *gang) {
	if len(g.parts) < 2 || g.missing() <= 0 {
		return
	}
	left := maps.Clone(g.parts)
	for _, m := range g.bound {
		left[partOf(m)]--
	}
	for _, m := range g.members {
		if m.pod.Status.Phase == corev1.PodSucceeded {
			left[partOf(m)]--
		}
	}
	for _, m := range g.pending {
		part := partOf(m)
		left[part]--
		if _, known := g.parts[part]; known && left[part] < 0 {
			p.hold(Waiting, "the pod is beyond the minimum of "+part+", and waits until its gang has started", m)
		}
	}
	g.pending = slices.DeleteFunc(g.pending, p.held)
}
