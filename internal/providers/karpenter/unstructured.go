package karpenter

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/capacity"
)

// Karpenter's types are not imported, as its module would become a dependency of every user of Drover's. The API server has validated the
// objects, so these functions return the zero value for a field that is missing or has another type.

func text(object map[string]any, path ...string) string {
	value, _, _ := unstructured.NestedString(object, path...)
	return value
}

// items returns the objects in a list. They are not copied.
func items(object map[string]any, path ...string) (out []map[string]any) {
	field, _, _ := unstructured.NestedFieldNoCopy(object, path...)
	list, _ := field.([]any)
	for _, item := range list {
		if item, is := item.(map[string]any); is {
			out = append(out, item)
		}
	}
	return out
}

func amounts(object map[string]any, path ...string) capacity.Resources {
	texts, _, _ := unstructured.NestedStringMap(object, path...)
	out, _ := capacity.ParseResources(texts)
	return out
}

func condition(object *unstructured.Unstructured, name string) metav1.Condition {
	for _, c := range items(object.Object, "status", "conditions") {
		if c["type"] == name {
			generation, _ := c["observedGeneration"].(int64)
			return metav1.Condition{Status: metav1.ConditionStatus(text(c, "status")), Reason: text(c, "reason"), Message: text(c, "message"), ObservedGeneration: generation}
		}
	}
	return metav1.Condition{}
}

func label(object *unstructured.Unstructured, key string) string {
	return text(object.Object, "metadata", "labels", key)
}

func annotation(object *unstructured.Unstructured, key string) string {
	return text(object.Object, "metadata", "annotations", key)
}
