package wellknown

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
)

var standard = map[string]string{
	"topology.ebs.csi.aws.com/zone":     corev1.LabelTopologyZone,
	"topology.disk.csi.azure.com/zone":  corev1.LabelTopologyZone,
	"topology.gke.io/zone":              corev1.LabelTopologyZone,
	corev1.LabelFailureDomainBetaZone:   corev1.LabelTopologyZone,
	corev1.LabelFailureDomainBetaRegion: corev1.LabelTopologyRegion,
	corev1.LabelInstanceType:            corev1.LabelInstanceTypeStable,
	"beta.kubernetes.io/arch":           corev1.LabelArchStable,
	"beta.kubernetes.io/os":             corev1.LabelOSStable,
}

// Standard returns the label that key repeats, or else key.
func Standard(key string) string {
	if repeated, is := standard[key]; is {
		return repeated
	}
	return key
}

// AddAliases returns a copy of the labels with the aliases that they lack.
func AddAliases(labels map[string]string) map[string]string {
	out := make(map[string]string, len(labels)+len(standard))
	for alias, repeated := range standard {
		if value, has := labels[repeated]; has {
			out[alias] = value
		}
	}
	maps.Copy(out, labels)
	return out
}
