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
	"github.com/drover-sh/drover/capacity"
)

// GroupFacts are the constraints of a PodGroup.
type GroupFacts struct {
	// MinCount is how many members have to run together; 0: unknown or not limited.
	MinCount int32
	// TopologyKey is the node label that must have the same value for all members; may be empty.
	TopologyKey string
}

// Groups reads PodGroups from a cache.
type Groups interface {
	// GroupOf returns the zero value if the pod has no group, or the PodGroup does not exist.
	GroupOf(pod *corev1.Pod) GroupFacts
}

// Judge decides whether a new node could help a pod, and what the node has to provide. It reads the objects that the pod depends on, and
// package capacity decides. The functions must only read caches. Each may be nil: its result is then unknown.
type Judge struct {
	Groups  Groups // may be nil
	Volumes Volumes
	Devices Devices
	// Templates lists AvailableCapacity. These objects are optional: if there are none, the offerings are unknown.
	Templates func() []*fleetv1alpha1.AvailableCapacity
	// Freshness is the maximal age of observedTime. If one of the objects is older, the offerings are unknown.
	Freshness time.Duration
	// Pods lists a namespace's pods.
	Pods func(namespace string) ([]*corev1.Pod, error)
	// DaemonSets lists a namespace's DaemonSets. If it is nil, only those that have a pod count. If it fails, any may exist.
	DaemonSets func(namespace string) ([]*appsv1.DaemonSet, error)
	Node       func(name string) (*corev1.Node, error)
	Clock      clock.PassiveClock

	// converted has a map[specVersion]capacity.Template with the last offerings. A summary has too many label values to be read for each pod.
	converted atomic.Value
}

type specVersion struct {
	uid        types.UID
	generation int64
}

// Decide returns whether a new node could help the pod. rejections are the scheduler's reasons, if known.
func (j *Judge) Decide(pod *corev1.Pod, rejections []capacity.Rejection) capacity.Decision {
	if j.heldElsewhere(pod) {
		rejections = append(slices.Clone(rejections), inUse)
	}
	alone := j.Devices
	alone.Pods = nil // no pod with a shared claim can run unless a node serves the claim
	claimed := alone.of(pod)
	return j.Devices.classify(claimed.addTo(pod), capacity.Facts{
		Rejections:    rejections,
		Templates:     j.Offerings(),
		Volumes:       slices.Concat(j.Volumes.Of(pod), claimed.places),
		Affinity:      j.affinity(pod),
		MissingClaims: claimed.missing,
		PendingClaim:  claimed.pending,
		Node:          j.Node,
	})
}

// inUse is the scheduler's rejection if another pod uses a volume that only one pod may use.
var inUse = capacity.Rejection{
	Plugin: "VolumeRestrictions",
	Reason: "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod",
}

// Offerings returns the available nodes; nil if unknown. The caller must not change their contents.
func (j *Judge) Offerings() []capacity.Template {
	if j.Templates == nil {
		return nil
	}
	var out []capacity.Template
	all := j.Templates()
	last, _ := j.converted.Load().(map[specVersion]capacity.Template)
	next := make(map[specVersion]capacity.Template, len(all))
	for _, ac := range all {
		if at := ac.Status.ObservedTime; at != nil && j.Freshness > 0 && j.Clock.Since(at.Time) > j.Freshness {
			return nil
		}
		version := specVersion{uid: ac.UID, generation: ac.Generation}
		t, known := last[version]
		if !known || ac.Generation == 0 { // only an API server counts generations
			t = capacity.TemplateOf(ac)
		}
		out = append(out, t)
		next[version] = t
	}
	j.converted.Store(next)
	return out
}

// SameTemplate reports whether two versions of an AvailableCapacity describe the same node.
func SameTemplate(before, after any) bool {
	a, okA := before.(*fleetv1alpha1.AvailableCapacity)
	b, okB := after.(*fleetv1alpha1.AvailableCapacity)
	return okA && okB && reflect.DeepEqual(capacity.TemplateOf(a), capacity.TemplateOf(b))
}

// Profile returns the pod's profile, including its volumes, devices and PodGroup.
func (j *Judge) Profile(pod *corev1.Pod) capacity.Profile {
	claimed := j.Devices.of(pod)
	p := capacity.ProfileOfPod(claimed.addTo(pod)).WithVolumes(slices.Concat(j.Volumes.Of(pod), claimed.places))
	if claim := claimed.shared; claim != nil && p.Group == nil {
		p.Group = &capacity.Group{Name: fmt.Sprintf("%s/claim/%s", pod.Namespace, claim.UID), TopologyKey: corev1.LabelHostname}
	} else if p.Group != nil {
		j.completeGroup(pod, p.Group)
	}
	return p
}

// completeGroup adds the constraints of the pod's PodGroup. The topology key is that of the pod's annotation, else that of the PodGroup, else
// that of the pod's spec or Kueue's annotation. Without a group, the annotation has no effect.
func (j *Judge) completeGroup(pod *corev1.Pod, group *capacity.Group) {
	var facts GroupFacts
	if j.Groups != nil {
		facts = j.Groups.GroupOf(pod)
	}
	group.MinCount = facts.MinCount
	group.TopologyKey = cmp.Or(pod.Annotations[AnnotationSameTopology], facts.TopologyKey, group.TopologyKey)
}

// heldElsewhere reports whether the pod has a ReadWriteOncePod claim that another bound pod uses.
func (j *Judge) heldElsewhere(pod *corev1.Pod) bool {
	if j.Pods == nil || j.Volumes.Claim == nil {
		return false
	}
	single := mounted(pod)
	for name := range single {
		if claim, err := j.Volumes.Claim(pod.Namespace, name); err != nil || !slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteOncePod) {
			single.Delete(name)
		}
	}
	if single.Len() == 0 {
		return false
	}
	others, err := j.Pods(pod.Namespace)
	return err == nil && slices.ContainsFunc(others, func(other *corev1.Pod) bool {
		return other.UID != pod.UID && other.Spec.NodeName != "" && !capacity.IsTerminal(other) &&
			mounted(other).Intersection(single).Len() > 0
	})
}
