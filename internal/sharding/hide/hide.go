// Package hide removes the two labels of a Virtual Node from what a sharded program reads. A program that saw them would take them for a
// change by a user, or copy them into its pods. The package never changes a request: if an update leaves the labels out, the label policy
// keeps them.
//
// FromObject handles decoded objects. Config and HTTPClient handle the responses of the API server, for clients that Drover has not built.
package hide

import (
	"maps"
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/drover-sh/drover/internal/sharding"
)

func isHidden(key, _ string) bool {
	return key == sharding.LabelVirtualNode || key == sharding.LabelBucket
}

// without returns a copy of labels that lacks the hidden ones. It is nil if no label is left, as for an object that never had any.
func without(labels map[string]string) map[string]string {
	rest := maps.Clone(labels)
	maps.DeleteFunc(rest, isHidden)
	if len(rest) == 0 {
		return nil
	}
	return rest
}

// FromObject removes the labels from obj. It does not change the map, which the caller may share with other objects.
func FromObject(obj metav1.Object) {
	labels := obj.GetLabels()
	if labels[sharding.LabelVirtualNode] != "" || labels[sharding.LabelBucket] != "" {
		obj.SetLabels(without(labels))
	}
}

// FromApplyConfiguration removes the labels from the response to an apply.
func FromApplyConfiguration(config runtime.ApplyConfiguration) {
	if obj, isUnstructured := config.(metav1.Object); isUnstructured {
		FromObject(obj)
		return
	}
	// Generated configurations have no method that removes a label.
	value := reflect.Indirect(reflect.ValueOf(config))
	field, hasLabels := value.Type().FieldByName("Labels")
	if !hasLabels {
		return
	}
	labelsValue, err := value.FieldByIndexErr(field.Index)
	if err != nil {
		return // it has no metadata
	}
	if labels, ok := labelsValue.Addr().Interface().(*map[string]string); ok {
		*labels = without(*labels)
	}
}
