package nodepool

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// This file finds what Karpenter would launch for a NodePool, and Drover would not.

// AllowsUnknown returns advice if the NodePool allows one of the instance types that Drover does not know; empty if it allows none.
func (p *Pool) AllowsUnknown(unknown []provider.Offering) string {
	key := p.Class.Group + "/instance-family"
	families := sets.New[string]()
	for _, o := range p.Offerings(unknown) {
		families.Insert(o.Labels[key])
	}
	if families.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("spec.template.spec.requirements: they allow instance types whose accelerators this release does not know. "+
		"If no pod needs these, add {key: %s, operator: NotIn, values: [%s]}", key, strings.Join(sets.List(families), ", "))
}

// overlay has the fields of a NodeOverlay.
type overlay struct {
	Spec struct {
		Requirements    []requirement  `json:"requirements"`
		Capacity        map[string]any `json:"capacity"`
		Price           string         `json:"price"`
		PriceAdjustment string         `json:"priceAdjustment"`
	} `json:"spec"`
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

// Overlaid returns how NodeOverlays change the NodePool's offerings in ways that Karpenter's metrics do not show. unsupported is why pods
// might get no node from Drover, and the notes are about prices.
func (p *Pool) Overlaid(overlays map[string]*unstructured.Unstructured, offerings []provider.Offering) (unsupported string, notes []string) {
	for _, name := range slices.Sorted(maps.Keys(overlays)) {
		o, selector, err := parseOverlay(overlays[name])
		if err != nil {
			return fmt.Sprintf("NodeOverlay %s: %v", name, err), nil
		}
		if meta.IsStatusConditionFalse(o.Status.Conditions, "ValidationSucceeded") { // Karpenter ignores it
			continue
		}
		if len(o.Spec.Capacity) > 0 && selectsAny(selector, offerings) {
			return fmt.Sprintf("NodeOverlay %s: spec.capacity: Drover does not plan with the resources of an overlay", name), nil
		}
		ofTypes := slices.DeleteFunc(slices.Clone(selector), func(r capacity.Requirement) bool { return r.Key == LabelNodePool || !WellKnown(r.Key, p.Class) })
		if o.Spec.Price+o.Spec.PriceAdjustment != "" && len(ofTypes) < len(selector) && selectsAny(ofTypes, offerings) {
			notes = append(notes, fmt.Sprintf("NodeOverlay %s: spec.requirements: its price is for some NodePools only, but Karpenter's metrics have "+
				"one price for all: Drover may choose other instance types", name))
		}
	}
	return "", notes
}

func parseOverlay(object *unstructured.Unstructured) (o overlay, selector []capacity.Requirement, err error) {
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &o); err != nil {
		return o, nil, err
	}
	for i, in := range o.Spec.Requirements {
		r, err := in.convert()
		if err != nil {
			return o, nil, fmt.Errorf("spec.requirements[%d].%w", i, err)
		}
		selector = append(selector, r)
	}
	return o, selector, nil
}

// selectsAny reports whether a node of one of the offerings may meet all requirements.
func selectsAny(selector []capacity.Requirement, offerings []provider.Offering) bool {
	for i := range offerings {
		o := &offerings[i]
		for _, d := range o.Domains {
			excludes := func(r capacity.Requirement) bool {
				if _, ofDomain := d.Labels[r.Key]; ofDomain {
					return !r.Matches(d.Labels)
				}
				return !r.Matches(o.Labels) && !slices.ContainsFunc(o.Choices, func(c capacity.Requirement) bool { return c.Key == r.Key })
			}
			if !slices.ContainsFunc(selector, excludes) {
				return true
			}
		}
	}
	return false
}
