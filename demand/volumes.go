package demand

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-helpers/storage/volume"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/volumes"
)

// Volumes determines the requirements of a pod's volumes on its node. The functions must only read caches, and return NotFound errors like the
// API server. Each may be nil.
type Volumes struct {
	Claim  func(namespace, name string) (*corev1.PersistentVolumeClaim, error)
	Volume func(name string) (*corev1.PersistentVolume, error)
	Class  func(name string) (*storagev1.StorageClass, error)
}

// Of returns the volumes of the pod's claims; nil if claims are unknown.
func (v Volumes) Of(pod *corev1.Pod) []capacity.Volume {
	if v.Claim == nil {
		return nil
	}
	var out []capacity.Volume
	for i := range pod.Spec.Volumes {
		if name := capacity.ClaimOf(pod, &pod.Spec.Volumes[i]); name != "" {
			if described, ok := v.describe(pod.Namespace, name); ok {
				described.Ephemeral = pod.Spec.Volumes[i].Ephemeral != nil
				out = append(out, described)
			}
		}
	}
	return out
}

// mounted returns the names of the pod's claims.
func mounted(pod *corev1.Pod) sets.Set[string] {
	names := sets.New[string]()
	for i := range pod.Spec.Volumes {
		if name := capacity.ClaimOf(pod, &pod.Spec.Volumes[i]); name != "" {
			names.Insert(name)
		}
	}
	return names
}

// describe reads a claim. It returns false if the volume is unknown.
func (v Volumes) describe(namespace, name string) (capacity.Volume, bool) {
	out := capacity.Volume{Claim: name}
	claim, err := v.Claim(namespace, name)
	switch {
	case err != nil:
		out.State = capacity.VolumeNoClaim
		return out, apierrors.IsNotFound(err)
	case claim.DeletionTimestamp != nil:
		out.State = capacity.VolumeTerminating
	case claim.Status.Phase == corev1.ClaimLost:
		out.State = capacity.VolumeLost
	case claim.Spec.VolumeName != "":
		return v.bound(out, claim.Spec.VolumeName)
	default:
		return v.unbound(out, claim)
	}
	return out, true
}

func (v Volumes) bound(out capacity.Volume, name string) (capacity.Volume, bool) {
	if v.Volume == nil {
		return out, false
	}
	found, err := v.Volume(name)
	if err != nil {
		out.State = capacity.VolumeLost
		return out, apierrors.IsNotFound(err)
	}
	return volumes.Bound(out.Claim, found), true
}

func (v Volumes) unbound(out capacity.Volume, claim *corev1.PersistentVolumeClaim) (capacity.Volume, bool) {
	out.State = capacity.VolumeUnbound
	name := volume.GetPersistentVolumeClaimClass(claim)
	if name == "" || v.Class == nil {
		return out, true
	}
	class, err := v.Class(name)
	switch {
	case err != nil:
		return out, apierrors.IsNotFound(err)
	case ptr.Deref(class.VolumeBindingMode, "") != storagev1.VolumeBindingWaitForFirstConsumer:
	case claim.Annotations[volume.AnnSelectedNode] != "":
		// The claim is bound to this node until its provisioner has succeeded or failed. Both change the claim.
		out.State = capacity.VolumeProvisioning
	default:
		out.State = capacity.VolumeDelayed
		out.Requirements, out.AnyOf = volumes.Choice(allowed(class))
	}
	return out, true
}

// allowed returns the alternative topologies of a class; nil if one of them allows all nodes.
func allowed(class *storagev1.StorageClass) [][]capacity.Requirement {
	var sets [][]capacity.Requirement
	for _, term := range class.AllowedTopologies {
		var set []capacity.Requirement
		for _, e := range term.MatchLabelExpressions {
			set = append(set, capacity.Requirement{Key: e.Key, Operator: capacity.OperatorIn, Values: slices.Clone(e.Values)})
		}
		if len(set) == 0 {
			return nil
		}
		sets = append(sets, set)
	}
	return sets
}
