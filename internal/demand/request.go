package demand

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// RequestFor builds the CapacityRequest for a pod that has the given profile. The pod is the owner of the request.
func RequestFor(pod *corev1.Pod, profile podneeds.Profile) *fleetv1alpha1.CapacityRequest {
	return &fleetv1alpha1.CapacityRequest{
		TypeMeta: metav1.TypeMeta{APIVersion: fleetv1alpha1.GroupVersion.String(), Kind: "CapacityRequest"},
		ObjectMeta: metav1.ObjectMeta{
			Namespace: pod.Namespace,
			Name:      Name(pod.Name, pod.UID),
			Labels:    map[string]string{fleetv1alpha1.LabelPodUID: string(pod.UID)},
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID,
			}},
		},
		Spec: profile.RequestSpec(),
	}
}

// mergeSpec updates the spec of an existing request with the desired spec.
//
// mergeSpec never removes information that came from other objects, such as the pod's PodGroup or volumes. The scheduler plugin and the
// back-stop may have different permissions to read these objects, and neither may undo the other's changes.
func mergeSpec(spec *fleetv1alpha1.CapacityRequestSpec, desired fleetv1alpha1.CapacityRequestSpec) {
	existingProfile := podneeds.ProfileOfRequest(spec)
	desiredProfile := podneeds.ProfileOfRequest(&desired)

	wasResized := !maps.Equal(existingProfile.Resources, desiredProfile.Resources)
	if wasResized {
		spec.Resources = desired.Resources
	}
	if wasResized || desired.Devices != nil {
		spec.Devices = desired.Devices
	}
	// Kubernetes only allows adding tolerations to a pod, so the longer list is the newer one.
	if len(desiredProfile.Tolerations) > len(existingProfile.Tolerations) {
		spec.Tolerations = desired.Tolerations
	}
	// Always replace the spread and affinity rules, because they depend on the pod's labels, which can change. Also, older Drover versions
	// wrote these rules without saying which pods they select.
	spec.TopologySpread = desired.TopologySpread
	spec.AntiAffinity = desired.AntiAffinity
	spec.Joins = desired.Joins
	spec.Avoids = desired.Avoids
	// Older Drover versions did not write these.
	spec.OrderedTerms = desired.OrderedTerms
	spec.LighterPreferences = desired.LighterPreferences
	// A pod waits for a new node only once.
	spec.PreemptAfter = cmp.Or(spec.PreemptAfter, desired.PreemptAfter)
	if desired.PreemptAfter != nil { // the back-stop knows no waits
		spec.SlowOfferings = desired.SlowOfferings
	}
	if shouldReplaceRequirements(existingProfile, desiredProfile) {
		spec.Requirements = desired.Requirements
		spec.Alternatives = desired.Alternatives
	}
	switch {
	case spec.Group == nil:
		spec.Group = desired.Group
	case desired.Group != nil && spec.Group.Name == desired.Group.Name:
		spec.Group.MinCount = cmp.Or(desired.Group.MinCount, spec.Group.MinCount)
		spec.Group.TopologyKey = cmp.Or(spec.Group.TopologyKey, desired.Group.TopologyKey)
	}
}

// shouldReplaceRequirements reports whether the desired node requirements should replace the existing ones, because they have different
// values or additional label keys. This happens when a volume is bound in a zone, or when the pods selected by an affinity have moved.
//
// It returns false if the desired requirements lack one of the existing keys. A missing key means that this Writer could not read some object.
func shouldReplaceRequirements(existing, desired podneeds.Profile) bool {
	desiredKeys := requirementKeys(desired)
	// Older Drover versions stored a pod affinity as node requirements on its topology key, instead of in the Joins field. Those requirements
	// are replaced by desired.Joins, so do not treat their keys as missing.
	if len(existing.Joins) == 0 {
		for _, term := range desired.Joins {
			desiredKeys.Insert(term.TopologyKey)
		}
	}
	if !desiredKeys.IsSuperset(requirementKeys(existing)) {
		return false
	}
	return !reflect.DeepEqual(existing.Sets(), desired.Sets())
}

// requirementKeys returns the label keys of all node requirements in the profile.
func requirementKeys(profile podneeds.Profile) sets.Set[string] {
	keys := sets.New[string]()
	for _, requirement := range slices.Concat(profile.Sets()...) {
		keys.Insert(requirement.Key)
	}
	return keys
}
