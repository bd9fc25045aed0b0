// Package volumes says which nodes can use a PersistentVolume. It reads no object itself. Start reading at Bound.
package volumes

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Bound describes the volume of a claim.
func Bound(claim string, v *corev1.PersistentVolume) podneeds.Volume {
	out := podneeds.Volume{Claim: claim, State: podneeds.VolumeBound}
	if affinity := v.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
		out.Requirements, out.AnyOf = Choice(podneeds.TermsOf(affinity.Required))
	}
	out.Requirements = append(zonesOf(v), out.Requirements...)
	return out
}

// Upsert passes a volume to a roll-up. One that is released still names its claim, which may have another volume by now.
func Upsert(r *podneeds.Rollup, v *corev1.PersistentVolume) {
	claim := v.Spec.ClaimRef
	if claim == nil || v.Status.Phase == corev1.VolumeReleased || v.Status.Phase == corev1.VolumeFailed {
		r.DeleteVolume(v.Name)
		return
	}
	r.UpsertVolume(v.Name, claim.Namespace, Bound(claim.Name, v))
	r.SetLocalVolume(v.Name, v)
}

// volumeZoneSeparator separates the zones of a regional volume in a label's value.
const volumeZoneSeparator = "__"

// zoneLabels are the labels of a volume that the scheduler's plugin VolumeZone compares with node labels. New nodes have the topology
// labels only, which the plugin also compares with the beta labels of volumes.
var zoneLabels = []struct{ volume, node string }{
	{volume: corev1.LabelTopologyZone, node: corev1.LabelTopologyZone},
	{volume: corev1.LabelTopologyRegion, node: corev1.LabelTopologyRegion},
	{volume: corev1.LabelFailureDomainBetaZone, node: corev1.LabelTopologyZone},
	{volume: corev1.LabelFailureDomainBetaRegion, node: corev1.LabelTopologyRegion},
}

func zonesOf(v *corev1.PersistentVolume) []capacity.Requirement {
	var reqs []capacity.Requirement
	for _, key := range zoneLabels {
		if value := v.Labels[key.volume]; value != "" {
			reqs = append(reqs, capacity.Requirement{
				Key: key.node, Operator: capacity.OperatorIn, Values: strings.Split(value, volumeZoneSeparator),
			})
		}
	}
	return reqs
}

// Choice simplifies alternative sets of requirements. It returns a single set as reqs, also for several sets with values of the same key only.
// Otherwise it returns the sets as anyOf.
func Choice(sets [][]capacity.Requirement) (reqs []capacity.Requirement, anyOf [][]capacity.Requirement) {
	if len(sets) <= 1 {
		return slices.Concat(sets...), nil
	}
	if slices.ContainsFunc(sets, func(set []capacity.Requirement) bool { return len(set) == 0 }) {
		return nil, nil // all nodes are allowed
	}
	all := capacity.Requirement{Key: sets[0][0].Key, Operator: capacity.OperatorIn}
	for _, set := range sets {
		if len(set) != 1 || set[0].Key != all.Key || set[0].Operator != capacity.OperatorIn {
			return nil, sets
		}
		all.Values = append(all.Values, set[0].Values...)
	}
	return []capacity.Requirement{all}, nil
}
