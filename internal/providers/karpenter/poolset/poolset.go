// Package poolset makes offerings from a set of NodePools, EC2NodeClasses and NodeOverlays, as an installation would. It is for the commands
// that run without an installation: `kubectl drover plan` and `drover-autoscaler simulate`. It does no I/O.
//
// Start reading at Set.Offerings.
package poolset

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// The kinds in a Set.
var (
	NodePoolKind = schema.GroupVersionKind{Group: "karpenter.sh", Version: "v1", Kind: "NodePool"}
	EC2ClassKind = schema.GroupVersionKind{Group: "karpenter.k8s.aws", Version: "v1", Kind: "EC2NodeClass"}
	OverlayKind  = schema.GroupVersionKind{Group: "karpenter.sh", Version: "v1alpha1", Kind: "NodeOverlay"}
)

// Set has the objects of Karpenter, by name. A caller puts those of a cluster into the maps, and calls Add for those of files.
type Set struct {
	Pools, Classes, Overlays map[string]*unstructured.Unstructured
	// Partitioned are the names of the NodePools that have nodes in placement groups with partitions.
	Partitioned []string
	// ClassesFromFiles are the names of classes whose status Karpenter may not have written.
	ClassesFromFiles []string
	// Notes are sentences about what is left out, or not honoured in full.
	Notes []string
}

// New returns an empty set.
func New() *Set {
	type byName = map[string]*unstructured.Unstructured
	return &Set{Pools: byName{}, Classes: byName{}, Overlays: byName{}}
}

// IsKarpenterObject reports whether an object of a file is for Add.
func IsKarpenterObject(o decoding.Object) bool {
	return o.Kind == NodePoolKind.Kind || o.Kind == EC2ClassKind.Kind || o.GroupVersionKind() == OverlayKind
}

// Add adds an object of a file. It replaces one of the same kind and name.
func (s *Set) Add(object *unstructured.Unstructured) error {
	name := object.GetName()
	kind := object.GroupVersionKind()
	switch {
	case name == "":
		return fmt.Errorf("%s: metadata.name: Required value", kind.Kind)
	case kind == NodePoolKind:
		s.Pools[name] = object
		if _, err := nodepool.Parse(object); err != nil {
			return err
		}
		return checkTaints(object)
	case kind == OverlayKind:
		s.Overlays[name] = object
		return nil
	case kind == EC2ClassKind:
		if old := s.Classes[name]; old != nil && object.Object["status"] == nil {
			object.Object["status"] = old.Object["status"]
		}
		s.Classes[name] = object
		s.ClassesFromFiles = append(s.ClassesFromFiles, name)
		return nil
	default:
		return fmt.Errorf("%s %s: apiVersion: %q: must be version v1 of Karpenter's API", kind.Kind, name, object.GetAPIVersion())
	}
}

// checkTaints does for a NodePool from a file what the API server would do.
func checkTaints(pool *unstructured.Unstructured) error {
	taints, _, _ := unstructured.NestedSlice(pool.Object, "spec", "template", "spec", "taints")
	for i, taint := range taints {
		fields, _ := taint.(map[string]any)
		if key, _ := fields["key"].(string); key == "" {
			return fmt.Errorf("NodePool %s: spec.template.spec.taints[%d].key: Required value", pool.GetName(), i)
		}
		if effect, _ := fields["effect"].(string); !podneeds.KnownEffect(corev1.TaintEffect(effect)) {
			return fmt.Errorf("NodePool %s: spec.template.spec.taints[%d].effect: %q: must be NoSchedule, PreferNoSchedule or NoExecute", pool.GetName(), i, effect)
		}
	}
	return nil
}

// SubnetZones returns the zones in which the classes have subnets.
func (s *Set) SubnetZones() (zones []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Classes)) {
		subnets, _, _ := unstructured.NestedSlice(s.Classes[name].Object, "status", "subnets")
		for _, subnet := range subnets {
			fields, _ := subnet.(map[string]any)
			if zone, _ := fields["zone"].(string); zone != "" && !slices.Contains(zones, zone) {
				zones = append(zones, zone)
			}
		}
	}
	return zones
}

// Note adds a sentence once.
func (s *Set) Note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...) + "."; !slices.Contains(s.Notes, text) {
		s.Notes = append(s.Notes, text)
	}
}
