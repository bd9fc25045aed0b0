package catalogue

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Outline describes the nodes of one or more offerings. It never excludes a pod that one of these nodes could run.
type Outline struct {
	NodeShape
	// Requirements are about the labels that differ between the nodes, and the instance type. Some nodes lack the labels in Optional.
	Requirements []*fleetpb.NodeSelectorRequirement
	Optional     []string
}

// NodeShape is what a feed says about a kind of node.
type NodeShape struct {
	Labels      map[string]string
	Allocatable capacity.Resources
	Taints      []corev1.Taint
}

func outlineOf(offerings ...provider.Offering) Outline {
	first := &offerings[0]
	out := Outline{NodeShape: NodeShape{
		Labels:      maps.Clone(nodelabels.Expand(first.Offering).Labels),
		Allocatable: capacity.Resources{},
		Taints:      slices.Clone(first.Taints),
	}}
	varying := sets.New[string]()
	unlimited := sets.New[corev1.ResourceName]()
	for i := range offerings {
		o := &offerings[i]
		for name, amount := range o.Allocatable {
			out.Allocatable[name] = max(out.Allocatable[name], amount)
		}
		for _, name := range []corev1.ResourceName{corev1.ResourcePods, corev1.ResourceEphemeralStorage} {
			if _, stated := o.Allocatable[name]; !stated {
				unlimited.Insert(name)
			}
		}
		out.Taints = slices.DeleteFunc(out.Taints, func(t corev1.Taint) bool {
			return !slices.ContainsFunc(o.Taints, func(own corev1.Taint) bool { return SameTaint(own, t) })
		})
		addVarying(varying, o, out.Labels)
	}
	maps.DeleteFunc(out.Allocatable, func(name corev1.ResourceName, _ int64) bool { return unlimited.Has(name) })
	maps.DeleteFunc(out.Labels, func(key, _ string) bool { return varying.Has(key) })
	if first.InstanceType != "" {
		varying.Insert(corev1.LabelInstanceTypeStable)
	}
	out.Requirements, out.Optional = rangesOf(sets.List(varying), offerings)
	return out
}

// rangesOf describes the labels as far as the limits of an AvailableCapacity allow, which are those of a profile. A label that does not fit
// may have any value. Those with a single value come last, except the instance type.
func rangesOf(keys []string, offerings []provider.Offering) (rows []*fleetpb.NodeSelectorRequirement, optional []string) {
	var all []capacity.Requirement
	rules := map[string][]capacity.Requirement{}
	lacking := sets.New[string]()
	for _, key := range keys {
		var lacks bool
		rules[key], lacks = rangeOf(key, offerings)
		if lacks {
			lacking.Insert(key)
		}
	}
	last := func(key string) bool { return len(rules[key][0].Values) == 1 && key != corev1.LabelInstanceTypeStable }
	slices.SortStableFunc(keys, func(a, b string) int { return podneeds.CompareBools(last(a), last(b)) })
	add := func(more ...capacity.Requirement) bool {
		with := podneeds.Profile{Requirements: slices.Concat(all, more)}
		if with.Check() != nil {
			return false
		}
		all = with.Requirements
		return true
	}
	for _, key := range keys {
		if !add(rules[key]...) && !add(capacity.Requirement{Key: key, Operator: capacity.OperatorExists}) {
			lacking.Insert(key)
		}
	}
	slices.SortStableFunc(all, func(a, b capacity.Requirement) int { return cmp.Compare(a.Key, b.Key) })
	return RequirementRows(all), sets.List(lacking)
}

// SameTaint reports whether two taints have the same key, value and effect.
func SameTaint(a, b corev1.Taint) bool { return a.MatchTaint(&b) && a.Value == b.Value }

// addVarying adds the keys in which nodes of an offering may differ from these labels.
func addVarying(keys sets.Set[string], o *provider.Offering, labels map[string]string) {
	for key, value := range nodelabels.All(&o.Offering) {
		if !inventory.HasLabel(labels, key, value) {
			keys.Insert(key)
		}
	}
	for key, value := range labels {
		if !keys.Has(key) && !inventory.HasLabel(nodelabels.Source(&o.Offering, key), key, value) {
			keys.Insert(key)
		}
	}
	for _, d := range o.Domains {
		for key := range nodelabels.OfDomain(d) {
			keys.Insert(key)
		}
	}
	for _, r := range o.Choices {
		keys.Insert(r.Key)
	}
}

// rangeOf returns requirements that a label meets on all nodes that have it, and whether some lack it.
func rangeOf(key string, offerings []provider.Offering) (rules []capacity.Requirement, optional bool) {
	values := sets.New[string]()
	alike := true
	for i := range offerings {
		o := &offerings[i]
		var own []capacity.Requirement
		for _, r := range o.Choices {
			if r.Key == key {
				own = append(own, r)
			}
		}
		alike = alike && (i == 0 || slices.EqualFunc(own, rules, func(a, b capacity.Requirement) bool {
			return a.Operator == b.Operator && slices.Equal(a.Values, b.Values)
		}))
		rules = own
		value, has := nodelabels.Source(&o.Offering, key)[key]
		if key == corev1.LabelInstanceTypeStable && o.InstanceType != "" {
			value = o.InstanceType
			has = true
		}
		if has {
			values.Insert(value)
		}
		for _, d := range o.Domains {
			if value, inDomain := d.Labels[key]; inDomain {
				values.Insert(value)
			} else if !has {
				optional = true
			}
		}
	}
	switch {
	case !alike:
		return []capacity.Requirement{{Key: key, Operator: capacity.OperatorExists}}, optional
	case len(rules) > 0:
		return rules, optional
	}
	return []capacity.Requirement{{Key: key, Operator: capacity.OperatorIn, Values: sets.List(values)}}, optional
}

// RequirementRows converts requirements to their messages.
func RequirementRows(rules []capacity.Requirement) (out []*fleetpb.NodeSelectorRequirement) {
	for _, r := range rules {
		out = append(out, &fleetpb.NodeSelectorRequirement{Key: r.Key, Operator: string(r.Operator), Values: r.Values})
	}
	return out
}
