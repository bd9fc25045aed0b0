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
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/volumes"
)

// Volumes determines what a pod's volumes require of the pod's node.
//
// The function fields must only read caches. For an object that does not exist, they must return a NotFound error, as the API server does.
// Each function may be nil.
type Volumes struct {
	Claim  func(namespace, name string) (*corev1.PersistentVolumeClaim, error)
	Volume func(name string) (*corev1.PersistentVolume, error)
	Class  func(name string) (*storagev1.StorageClass, error)
}

// Of returns a description of each PersistentVolumeClaim that the pod uses. It skips volumes that cannot be read, and returns nil if v.Claim is nil.
func (v Volumes) Of(pod *corev1.Pod) []podneeds.Volume {
	if v.Claim == nil {
		return nil
	}
	var result []podneeds.Volume
	for i := range pod.Spec.Volumes {
		podVolume := &pod.Spec.Volumes[i]
		claimName := podneeds.ClaimOf(pod, podVolume)
		if claimName == "" {
			continue
		}
		if described, known := v.describeClaim(pod.Namespace, claimName); known {
			described.Ephemeral = podVolume.Ephemeral != nil
			result = append(result, described)
		}
	}
	return result
}

// volumeClaimNames returns the names of the pod's PersistentVolumeClaims.
func volumeClaimNames(pod *corev1.Pod) sets.Set[string] {
	names := sets.New[string]()
	for i := range pod.Spec.Volumes {
		if name := podneeds.ClaimOf(pod, &pod.Spec.Volumes[i]); name != "" {
			names.Insert(name)
		}
	}
	return names
}

// readWriteOncePodClaims returns the names of the pod's PersistentVolumeClaims that have the access mode ReadWriteOncePod.
func (v Volumes) readWriteOncePodClaims(pod *corev1.Pod) sets.Set[string] {
	names := sets.New[string]()
	for name := range volumeClaimNames(pod) {
		claim, err := v.Claim(pod.Namespace, name)
		if err == nil && slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteOncePod) {
			names.Insert(name)
		}
	}
	return names
}

// describeClaim returns the state and the node requirements of a PersistentVolumeClaim. It returns false if reading the claim, its volume
// or its StorageClass fails. A NotFound error does not count as a failure: the returned state reflects the missing object.
func (v Volumes) describeClaim(namespace, name string) (described podneeds.Volume, known bool) {
	claim, err := v.Claim(namespace, name)
	switch {
	case err != nil:
		return podneeds.Volume{Claim: name, State: podneeds.VolumeNoClaim}, apierrors.IsNotFound(err)
	case claim.DeletionTimestamp != nil:
		return podneeds.Volume{Claim: name, State: podneeds.VolumeTerminating}, true
	case claim.Status.Phase == corev1.ClaimLost:
		return podneeds.Volume{Claim: name, State: podneeds.VolumeLost}, true
	case claim.Spec.VolumeName != "":
		return v.describeBoundClaim(name, claim.Spec.VolumeName)
	default:
		return v.describeUnboundClaim(name, claim)
	}
}

// describeBoundClaim describes a bound claim, based on its PersistentVolume. It returns false if the PersistentVolume could not be read.
func (v Volumes) describeBoundClaim(claimName, volumeName string) (described podneeds.Volume, known bool) {
	if v.Volume == nil {
		return podneeds.Volume{}, false
	}
	persistentVolume, err := v.Volume(volumeName)
	if err != nil {
		return podneeds.Volume{Claim: claimName, State: podneeds.VolumeLost}, apierrors.IsNotFound(err)
	}
	return volumes.Bound(claimName, persistentVolume), true
}

// describeUnboundClaim describes an unbound claim, based on its StorageClass. It returns false if reading the StorageClass failed.
func (v Volumes) describeUnboundClaim(claimName string, claim *corev1.PersistentVolumeClaim) (described podneeds.Volume, known bool) {
	described = podneeds.Volume{Claim: claimName, State: podneeds.VolumeUnbound}
	className := volume.GetPersistentVolumeClaimClass(claim)
	if className == "" || v.Class == nil {
		return described, true
	}
	class, err := v.Class(className)
	if err != nil {
		return described, apierrors.IsNotFound(err)
	}
	if ptr.Deref(class.VolumeBindingMode, "") != storagev1.VolumeBindingWaitForFirstConsumer {
		return described, true
	}
	if claim.Annotations[volume.AnnSelectedNode] != "" {
		// The claim is tied to the selected node until the provisioner succeeds or fails. In both cases the claim is updated.
		described.State = podneeds.VolumeProvisioning
		return described, true
	}
	described.State = podneeds.VolumeDelayed
	described.Requirements, described.AnyOf = volumes.Choice(allowedTopologies(class))
	return described, true
}

// allowedTopologies converts each term in the class's allowedTopologies to a list of node requirements. A node has to meet one of the lists.
// It returns nil if a term is empty, because such a term allows all nodes.
func allowedTopologies(class *storagev1.StorageClass) [][]capacity.Requirement {
	var alternatives [][]capacity.Requirement
	for _, term := range class.AllowedTopologies {
		var requirements []capacity.Requirement
		for _, expression := range term.MatchLabelExpressions {
			requirement := capacity.Requirement{Key: expression.Key, Operator: capacity.OperatorIn, Values: slices.Clone(expression.Values)}
			requirements = append(requirements, requirement)
		}
		if len(requirements) == 0 {
			return nil
		}
		alternatives = append(alternatives, requirements)
	}
	return alternatives
}
