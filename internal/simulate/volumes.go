package simulate

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/volumes"
)

// csiNodeOf returns the object with the node's limits for volumes.
func csiNodeOf(n *node) *storagev1.CSINode {
	csi := &storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: n.Name}}
	for _, driver := range slices.Sorted(maps.Keys(n.behaviour.AttachLimits)) {
		csi.Spec.Drivers = append(csi.Spec.Drivers, storagev1.CSINodeDriver{Name: driver, NodeID: n.Name,
			Allocatable: &storagev1.VolumeNodeResources{Count: ptr.To(n.behaviour.AttachLimits[driver])}})
	}
	return csi
}

func attachLimitsOf(o *objects) volumes.Limits {
	limits := volumes.NewLimits()
	nodes := list[*storagev1.CSINode](o)
	if len(nodes) == 0 {
		return limits
	}
	for _, n := range nodes {
		limits.SetNode(n)
	}
	for _, v := range list[*corev1.PersistentVolume](o) {
		limits.SeeVolume(v)
	}
	for _, claim := range list[*corev1.PersistentVolumeClaim](o) {
		limits.SetClaim(claim)
	}
	return limits
}

// makeVolumeClaims creates the claims of the pod's ephemeral volumes.
func makeVolumeClaims(o *objects, p *pod) {
	for i := range p.Spec.Volumes {
		if v := &p.Spec.Volumes[i]; v.Ephemeral != nil {
			template := v.Ephemeral.VolumeClaimTemplate.DeepCopy()
			claim := &corev1.PersistentVolumeClaim{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
			claim.Namespace = p.Namespace
			claim.Name = podneeds.ClaimOf(p.Pod, v)
			claim.Status.Phase = corev1.ClaimPending
			claim.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(p, podKind)}
			o.set(claim)
		}
	}
}

var podKind = corev1.SchemeGroupVersion.WithKind("Pod")

func volumeClaimsOf(o *objects, p *pod) (claims []*corev1.PersistentVolumeClaim) {
	for i := range p.Spec.Volumes {
		if claim, ok := get[*corev1.PersistentVolumeClaim](o, p.Namespace, podneeds.ClaimOf(p.Pod, &p.Spec.Volumes[i])); ok {
			claims = append(claims, claim)
		}
	}
	return claims
}

// volumeNameOf returns a name that differs between namespaces.
func volumeNameOf(claim *corev1.PersistentVolumeClaim) string {
	if claim.Namespace == namespace {
		return "pv-" + claim.Name
	}
	return "pv." + claim.Namespace + "." + claim.Name
}

// removeVolumeClaims removes the pod's ephemeral volumes and their claims.
func removeVolumeClaims(o *objects, p *pod) {
	for _, claim := range volumeClaimsOf(o, p) {
		if metav1.IsControlledBy(claim, p) {
			o.remove(claim)
			o.remove(&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: volumeNameOf(claim)}})
		}
	}
}

// provisionVolumes creates the missing volumes of a pod in the zone of its node, or in the domain of the parameter topologyKey of their class.
func provisionVolumes(o *objects, p *pod) {
	for _, claim := range volumeClaimsOf(o, p) {
		if claim.Spec.VolumeName != "" {
			continue
		}
		claim = claim.DeepCopy()
		volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: volumeNameOf(claim)}}
		volume.Spec.StorageClassName = ptr.Deref(claim.Spec.StorageClassName, "")
		volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID}
		volume.Spec.Capacity = claim.Spec.Resources.Requests
		volume.Spec.AccessModes = claim.Spec.AccessModes
		key := corev1.LabelTopologyZone
		if class, ok := get[*storagev1.StorageClass](o, "", volume.Spec.StorageClassName); ok {
			volume.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: class.Provisioner, VolumeHandle: volume.Name}
			key = cmp.Or(class.Parameters["topologyKey"], key)
		}
		if domain := p.node.Labels[key]; domain != "" {
			volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn,
					Values: []string{domain}}}}}}}
		}
		volume.Status.Phase = corev1.VolumeBound
		claim.Spec.VolumeName = volume.Name
		claim.Status.Phase = corev1.ClaimBound
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, "pv.kubernetes.io/bind-completed", "yes")
		o.set(volume)
		o.set(claim)
	}
}
