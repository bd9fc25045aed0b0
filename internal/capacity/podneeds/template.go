package podneeds

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// Template describes the nodes of an AvailableCapacity.
type Template struct {
	Name string
	// Labels of every node of the template.
	Labels map[string]string
	// Requirements that further labels meet, for example one of three zones.
	Requirements []capacity.Requirement
	Taints       []corev1.Taint
	Allocatable  capacity.Resources
	// Optional are labels that a node may lack. Their requirements apply to the nodes that have them.
	Optional []string
	// Summary: the template stands for several offerings, and has the most of each resource.
	Summary bool
	// Devices as in a NodeTemplate.
	Devices []byte
}

// TemplateOf reads an AvailableCapacity. It ignores how many nodes are available now, as the stock changes and pods that
// wait for it need their requests.
func TemplateOf(ac *fleetv1alpha1.AvailableCapacity) Template {
	t := Template{
		Name:         ac.Name,
		Labels:       map[string]string{},
		Requirements: canonicalRequirements(requirementsFromAPI(ac.Spec.Requirements)),
		Taints:       ac.Spec.NodeTemplate.Taints,
		Allocatable:  capacity.ResourcesOf(corev1.ResourceList(ac.Spec.Resources)),
		Optional:     ac.Spec.OptionalLabels,
		Summary:      ac.Spec.Summarizes > 0,
		Devices:      ac.Spec.NodeTemplate.Devices,
	}
	for _, r := range t.Requirements {
		if r.Operator == capacity.OperatorIn && len(r.Values) == 1 && !slices.Contains(t.Optional, r.Key) {
			t.Labels[r.Key] = r.Values[0]
		}
	}
	maps.Copy(t.Labels, ac.Spec.NodeTemplate.Labels)
	return t
}

// Yields reports whether a node with these labels can be one of the template.
func (t Template) Yields(labels map[string]string) bool {
	for key, value := range t.Labels {
		if labels[key] != value {
			return false
		}
	}
	return !slices.ContainsFunc(t.Requirements, func(r capacity.Requirement) bool {
		_, has := labels[r.Key]
		return (has || !slices.Contains(t.Optional, r.Key)) && !r.Matches(labels)
	})
}

// Room returns the most that pods can request of a node. If the template states no ephemeral storage, any amount may fit: every node has a
// disk, and only a launch shows its size.
func (t Template) Room() capacity.Resources {
	const anyStorage = 1 << 50
	if t.Allocatable[corev1.ResourceEphemeralStorage] > 0 {
		return t.Allocatable
	}
	return t.Allocatable.Add(capacity.Resources{corev1.ResourceEphemeralStorage: anyStorage})
}

// Admits reports whether the pod can run on some nodes of the template, as far as labels and taints decide.
func (t Template) Admits(p Profile) bool {
	return len(t.nearestUnmet(p)) == 0 && Tolerates(p.Tolerations, t.Taints)
}

// CouldMeet reports whether a node of the template can meet the requirement. Labels that the template does not mention are missing, except
// those that every node gets: the host name, aliases such as the beta labels, and the operating system, the architecture and
// fleet.lucy.sh/provisioned, which may have the required value.
func (t Template) CouldMeet(r capacity.Requirement) bool {
	if _, known := t.Labels[r.Key]; known {
		return r.Matches(t.Labels)
	}
	if r.Key == corev1.LabelHostname {
		return r.Operator == capacity.OperatorExists || r.Operator == capacity.OperatorNotIn || r.Operator == capacity.OperatorSame
	}
	mentioned := slices.Contains(t.Optional, r.Key)
	if mentioned && r.Matches(nil) {
		return true
	}
	for _, own := range t.Requirements {
		if own.Key != r.Key {
			continue
		}
		mentioned = true
		if !overlaps(own, r) {
			return false
		}
	}
	switch {
	case mentioned:
		return true
	case r.Key == corev1.LabelOSStable || r.Key == corev1.LabelArchStable || r.Key == fleetv1alpha1.LabelProvisioned:
		return r.Operator != capacity.OperatorDoesNotExist
	case wellknown.Standard(r.Key) != r.Key:
		r.Key = wellknown.Standard(r.Key)
		return t.CouldMeet(r)
	default:
		return r.Matches(nil)
	}
}

// overlaps reports whether a label can meet both the template's requirement and the pod's.
func overlaps(template, pod capacity.Requirement) bool {
	matches := func(value string) bool { return pod.Matches(map[string]string{pod.Key: value}) }
	switch template.Operator {
	case capacity.OperatorIn:
		return slices.ContainsFunc(template.Values, matches)
	case capacity.OperatorDoesNotExist:
		return pod.Matches(nil)
	case capacity.OperatorNotIn:
		if pod.Operator == capacity.OperatorIn {
			return slices.ContainsFunc(pod.Values, func(v string) bool { return !slices.Contains(template.Values, v) })
		}
		return true
	default: // Exists, Gt, Lt: the label has a value.
		return pod.Operator != capacity.OperatorDoesNotExist
	}
}

// nearestUnmet returns the unmet requirements of the alternative with the fewest. It is empty if the labels match.
func (t Template) nearestUnmet(p Profile) []capacity.Requirement {
	var unmet [][]capacity.Requirement
	for _, set := range p.Sets() {
		unmet = append(unmet, slices.DeleteFunc(slices.Clone(set), t.CouldMeet))
	}
	return slices.MinFunc(unmet, func(a, b []capacity.Requirement) int { return cmp.Compare(len(a), len(b)) })
}
