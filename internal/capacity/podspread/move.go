package podspread

import corev1 "k8s.io/api/core/v1"

// Move is the eviction of one pod. It judges the places of the successor, for the planner and for the drain.
type Move struct {
	Rules SpreadRules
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
func (m Move) Narrows(p Place) bool { return m.Rules.Narrows(m.Before, m.With(p)) }

// Tempts reports whether the scheduler might choose a place that narrows the workload, although another one does not.
func (m Move) Tempts(p Place) bool { return m.Narrows(p) && !m.Rules.Prefers(m.Before, m.With(p)) }

// OfPod corrects the rules of a profile for a pod. A profile shows a preferred anti-affinity as a spread. But unlike a spread, that counts the pod while it
// terminates, so it does not lead a successor that is scheduled meanwhile to the same zone.
func (w SpreadRules) OfPod(spec *corev1.PodSpec, overlaps bool) SpreadRules {
	if a := spec.Affinity; overlaps && a != nil && a.PodAntiAffinity != nil {
		for _, t := range a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
			if t.PodAffinityTerm.TopologyKey != corev1.LabelHostname {
				w.prefersZones = false
				w.prefersNodes = false
			}
		}
	}
	return w
}
