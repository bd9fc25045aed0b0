package demand

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// GroupFacts are the constraints of a PodGroup.
type GroupFacts struct {
	// MinCount is the number of members that have to run together. It is 0 if the number is unknown, or if there is no minimum.
	MinCount int32
	// TopologyKey is the node label that must have the same value on the nodes of all members. It is empty if there is no such label.
	TopologyKey string
}

// Groups reads PodGroups from a cache.
type Groups interface {
	// GroupOf returns the constraints of the pod's PodGroup. It returns the zero value if the pod has no group, or if the PodGroup does
	// not exist.
	GroupOf(pod *corev1.Pod) GroupFacts
}

// Judge decides whether a new node could help a pod, and what the node has to provide. It reads the objects that the pod depends on, and
// passes them to package podneeds, which has the rules.
//
// The function fields must only read from caches. If a field is nil, the Judge treats that kind of object as unknown.
type Judge struct {
	// Groups reads the pod's PodGroup. It may be nil.
	Groups Groups
	// Volumes reads the pod's PersistentVolumeClaims.
	Volumes Volumes
	// Devices reads the pod's ResourceClaims.
	Devices Devices
	// Templates lists the AvailableCapacity objects, which describe the nodes that can be launched. These objects are optional. If there
	// are none, the offerings are unknown.
	Templates func() []*fleetv1alpha1.AvailableCapacity
	// Freshness is the maximum age of status.observedTime in an AvailableCapacity. If even one of them is older, the Judge treats all
	// offerings as unknown. Zero means no limit.
	Freshness time.Duration
	// Pods lists the pods of a namespace.
	Pods func(namespace string) ([]*corev1.Pod, error)
	// DaemonSets lists the DaemonSets of a namespace, for pod affinities that select DaemonSet pods. If the field is nil, the Judge looks
	// only at existing pods. If listing fails, the Judge assumes that a matching DaemonSet exists.
	DaemonSets func(namespace string) ([]*appsv1.DaemonSet, error)
	// Node returns the Node with the given name.
	Node func(name string) (*corev1.Node, error)
	// Clock gives the current time. The Judge compares the age of each AvailableCapacity with Freshness.
	Clock clock.PassiveClock

	// templateCache holds the templates that the Offerings method last returned, as a map[specVersion]podneeds.Template. Converting the
	// AvailableCapacity objects for each pod would be too slow: one object can summarize many offerings, and then has many label values.
	templateCache atomic.Value
}

// specVersion identifies one version of the spec of an AvailableCapacity.
type specVersion struct {
	uid        types.UID
	generation int64
}

// volumeInUseRejection is what the scheduler reports if a pod's ReadWriteOncePod volume is in use by another pod.
var volumeInUseRejection = podneeds.Rejection{
	Plugin: "VolumeRestrictions",
	Reason: "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod",
}

// Decide returns whether a new node could help the pod. The rejections argument lists the scheduler's reasons for rejecting the existing
// nodes. Pass nil if the reasons are unknown.
func (j *Judge) Decide(pod *corev1.Pod, rejections []podneeds.Rejection) podneeds.Decision {
	return j.decide(pod, rejections, j.Offerings())
}

// CanUse reports whether a new node of one of these offerings could help the pod.
func (j *Judge) CanUse(pod *corev1.Pod, offerings []podneeds.Template) bool {
	return len(offerings) > 0 && j.decide(pod, nil, offerings).Request
}

func (j *Judge) decide(pod *corev1.Pod, rejections []podneeds.Rejection, offerings []podneeds.Template) podneeds.Decision {
	if j.hasExclusiveVolumeInUse(pod) {
		rejections = append(slices.Clone(rejections), volumeInUseRejection)
	}
	// Count the devices of a shared ResourceClaim as if only this pod used the claim. None of the sharing pods can run unless a node has
	// the devices. With Pods set to nil, resolveClaims does not look for other pods.
	withoutSharing := j.Devices
	withoutSharing.Pods = nil
	claims := withoutSharing.resolveClaims(pod)
	return j.Devices.classify(claims.addTo(pod), podneeds.Facts{
		Rejections:    rejections,
		Templates:     offerings,
		Volumes:       slices.Concat(j.Volumes.Of(pod), claims.claimsAsVolumes),
		Affinity:      j.describeAffinity(pod),
		MissingClaims: claims.missingObjects,
		PendingClaim:  claims.pendingClaimName,
		Node:          j.Node,
	})
}

// Offerings returns templates of the nodes that can be launched. It returns nil if they are unknown. The caller must not change the contents
// of the templates.
func (j *Judge) Offerings() []podneeds.Template {
	if j.Templates == nil {
		return nil
	}
	var templates []podneeds.Template
	objects := j.Templates()
	oldCache, _ := j.templateCache.Load().(map[specVersion]podneeds.Template)
	newCache := make(map[specVersion]podneeds.Template, len(objects))
	for _, object := range objects {
		if j.isStale(object) {
			return nil
		}
		version := specVersion{uid: object.UID, generation: object.Generation}
		template, cached := oldCache[version]
		// An object that does not come from an API server has generation 0, so the cache cannot tell whether it has changed.
		if !cached || object.Generation == 0 {
			template = podneeds.TemplateOf(object)
		}
		templates = append(templates, template)
		newCache[version] = template
	}
	j.templateCache.Store(newCache)
	return templates
}

// isStale reports whether the object's status.observedTime is older than j.Freshness.
func (j *Judge) isStale(object *fleetv1alpha1.AvailableCapacity) bool {
	observed := object.Status.ObservedTime
	if observed == nil || j.Freshness <= 0 {
		return false
	}
	return j.Clock.Since(observed.Time) > j.Freshness
}

// SameTemplate reports whether two versions of an AvailableCapacity describe the same node. It returns false for objects of other types.
func SameTemplate(before, after any) bool {
	oldObject, oldOK := before.(*fleetv1alpha1.AvailableCapacity)
	newObject, newOK := after.(*fleetv1alpha1.AvailableCapacity)
	if !oldOK || !newOK {
		return false
	}
	return reflect.DeepEqual(podneeds.TemplateOf(oldObject), podneeds.TemplateOf(newObject))
}

// Profile returns what the pod needs from a node, including the needs of its volumes, devices and PodGroup.
func (j *Judge) Profile(pod *corev1.Pod) podneeds.Profile {
	claims := j.Devices.resolveClaims(pod)
	profile := podneeds.ProfileOfPod(claims.addTo(pod))
	profile = profile.WithVolumes(slices.Concat(j.Volumes.Of(pod), claims.claimsAsVolumes))
	switch {
	case profile.Group != nil:
		j.addGroupConstraints(pod, profile.Group)
	case claims.sharedClaim != nil:
		// Pods that share a ResourceClaim have to run on the same node, so they form a group.
		name := fmt.Sprintf("%s/claim/%s", pod.Namespace, claims.sharedClaim.UID)
		profile.Group = &podneeds.Group{Name: name, TopologyKey: corev1.LabelHostname}
	}
	return profile
}

// addGroupConstraints copies the constraints of the pod's PodGroup into the group argument. The topology key is taken from the first of
// these sources that sets one:
//
//  1. AnnotationSameTopology on the pod. This annotation has no effect on a pod without a group.
//  2. The PodGroup.
//  3. The current value of group.TopologyKey, which comes from the pod's spec or from Kueue's annotation.
func (j *Judge) addGroupConstraints(pod *corev1.Pod, group *podneeds.Group) {
	var facts GroupFacts
	if j.Groups != nil {
		facts = j.Groups.GroupOf(pod)
	}
	group.MinCount = facts.MinCount
	group.TopologyKey = cmp.Or(pod.Annotations[AnnotationSameTopology], facts.TopologyKey, group.TopologyKey)
}

// hasExclusiveVolumeInUse reports whether one of the pod's ReadWriteOncePod claims is in use by another pod that is bound to a node.
func (j *Judge) hasExclusiveVolumeInUse(pod *corev1.Pod) bool {
	if j.Pods == nil || j.Volumes.Claim == nil {
		return false
	}
	exclusiveClaims := j.Volumes.readWriteOncePodClaims(pod)
	if exclusiveClaims.Len() == 0 {
		return false
	}
	pods, err := j.Pods(pod.Namespace)
	if err != nil {
		return false
	}
	for _, other := range pods {
		occupiesNode := other.Spec.NodeName != "" && !podneeds.IsTerminal(other)
		if other.UID == pod.UID || !occupiesNode {
			continue
		}
		if volumeClaimNames(other).Intersection(exclusiveClaims).Len() > 0 {
			return true
		}
	}
	return false
}
