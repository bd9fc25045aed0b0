// Package podspread says how pods ask to be kept apart. The planner, the drain and the deletion costs all ask here, so that they agree on the
// workloads whose spread must not get worse. It places no pod. Start reading at SpreadRules.
package podspread

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// SpreadRules says what a pod's spread constraints and its anti-affinity to its own kind ask for, hard or soft.
type SpreadRules struct {
	// Nodes: its workload should not be on a single node.
	Nodes bool
	// Zones: it should not lose a zone. A rule by host name alone does not ask for that, and no scheduler would follow it.
	Zones bool
	// Default: the pod has no rule. Only a saving has to keep its second node, and no node is launched for that.
	Default bool
	// prefersNodes and prefersZones: a soft rule with a skew of one gives a node or zone without such pods more points than the scheduler's
	// scores for resources do. A hard rule gives none, and a larger skew fewer.
	prefersNodes, prefersZones bool
	// requiresNodes and requiresZones: a hard rule allows no other node or zone while one has no such pods.
	requiresNodes, requiresZones bool
}

// DefaultRules returns the rules for a replica of a service that has none. The scheduler's default spread has a skew above one, so it may
// not keep the replicas apart.
func DefaultRules() SpreadRules { return SpreadRules{Nodes: true, Default: true} }

func isZone(key string) bool {
	return strings.HasSuffix(key, "/zone") || strings.HasSuffix(key, "/zone-id")
}

// PortSet begins the set of an anti-affinity that stands for a host port. It asks for no spread.
const PortSet = "port/"

// spread has the fields of podneeds.Spread. This package cannot name that type, as capacity imports it.
type spread = struct {
	TopologyKey       string
	MaxSkew           int32
	WhenUnsatisfiable corev1.UnsatisfiableConstraintAction
	MinDomains        int32
	HonorTaints       bool
	IgnoreAffinity    bool
	Set               string
}

// RulesOf reads the fields Spread and AntiAffinity of a profile.
func RulesOf[S ~spread](spreads []S, antiAffinity []fleetv1alpha1.AntiAffinity) (w SpreadRules) {
	for i := range spreads {
		s := spread(spreads[i])
		w.add(s.TopologyKey, s.MaxSkew, s.WhenUnsatisfiable)
	}
	for _, a := range antiAffinity {
		if !strings.HasPrefix(a.Set, PortSet) {
			w.add(a.TopologyKey, 1, corev1.DoNotSchedule)
		}
	}
	return w
}

func (w *SpreadRules) add(key string, maxSkew int32, when corev1.UnsatisfiableConstraintAction) {
	w.Nodes = true
	w.Zones = w.Zones || isZone(key)
	switch {
	case maxSkew > 1:
	case when == corev1.ScheduleAnyway:
		w.prefersNodes = w.prefersNodes || key == corev1.LabelHostname
		w.prefersZones = w.prefersZones || isZone(key)
	default:
		w.requiresNodes = w.requiresNodes || key == corev1.LabelHostname
		w.requiresZones = w.requiresZones || isZone(key)
	}
}

// Unfiltered returns the rules for a caller that does not know which places the hard rules will exclude at the eviction.
func (w SpreadRules) Unfiltered() SpreadRules {
	w.prefersNodes = w.prefersNodes || w.requiresNodes
	w.prefersZones = w.prefersZones || w.requiresZones
	return w
}

// Width is in how many zones a workload runs, and on how many nodes.
type Width struct{ Zones, Nodes int }

// Narrows reports whether a change of the width is against the rules.
func (w SpreadRules) Narrows(before, after Width) bool {
	return (w.Zones && after.Zones < before.Zones) || (w.Nodes && after.Nodes < min(before.Nodes, 2))
}

// Prefers reports whether the scheduler chooses a place that gives one width over a place that gives another.
func (w SpreadRules) Prefers(wide, narrow Width) bool {
	if w.Zones && wide.Zones > narrow.Zones {
		return w.prefersZones
	}
	return w.prefersNodes && wide.Nodes > narrow.Nodes
}

// PrefersZones reports whether the scheduler's scores lead a pod to a zone that its workload lacks.
func (w SpreadRules) PrefersZones() bool { return w.prefersZones }
