package apart

import (
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// Move is the eviction of one pod. It judges the places of the successor, for the planner and for the drain.
type Move struct {
	Wish Wish
	// Before is the width that the workload has to keep, and Others that of its other pods.
	Before, Others Width
}

// Place is a node that would take the successor.
type Place struct {
	// NewZone and NewNode: no other pod of the workload is in its zone, or on it.
	NewZone, NewNode bool
}

// With returns the width if the successor goes to a place.
func (m Move) With(p Place) Width {
	w := m.Others
	if p.NewZone {
		w.Zones++
	}
	if p.NewNode {
		w.Nodes++
	}
	return w
}

// Narrows reports whether the successor must not go to a place.
func (m Move) Narrows(p Place) bool { return m.Wish.Narrows(m.Before, m.With(p)) }

// Tempts reports whether the scheduler might choose a place that narrows the workload, although another one does not.
func (m Move) Tempts(p Place) bool { return m.Narrows(p) && !m.Wish.Prefers(m.Before, m.With(p)) }

// Steering is the taint that tempting nodes have while a pod moves. It outweighs the scores for resources, and leaves no pod pending.
var Steering = corev1.Taint{Key: fleetv1alpha1.TaintSteering, Effect: corev1.TaintEffectPreferNoSchedule}

// maxSteered bounds the writes for one eviction. It is below the 100 nodes that a scheduler compares at least, so a good one is among these.
const maxSteered = 64

// Safe reports whether the successor can be kept off so many tempting nodes.
func (m Move) Safe(tempting int) bool {
	return tempting == 0 || tempting <= maxSteered && !m.Wish.ignoresSteering
}

// OfPod is Of for a pod that is known. A profile shows a preferred anti-affinity as a spread. But unlike a spread, that counts the pod while it
// terminates, so it does not lead a successor that is scheduled meanwhile to the same zone.
func OfPod(p *capacity.Profile, spec *corev1.PodSpec, overlaps bool) Wish {
	w := Of(p)
	if a := spec.Affinity; overlaps && a != nil && a.PodAntiAffinity != nil {
		for _, t := range a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
			if t.PodAffinityTerm.TopologyKey != corev1.LabelHostname {
				w.prefersZones, w.prefersNodes = false, false
			}
		}
	}
	return w
}
