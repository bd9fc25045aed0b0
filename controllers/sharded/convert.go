package sharded

import (
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A conversion converts a cached object to the Go type that a caller has asked for. Conversions are needed because each kind is cached
// only once, in one Go type.
type conversion func(client.Object) (client.Object, error)

// conversionTo returns a function that converts cached objects to the form of the target object or list: partial metadata or unstructured.
// For any other target, the function returns the cached object unchanged.
func (k *kind) conversionTo(target runtime.Object) conversion {
	switch target.(type) {
	case *metav1.PartialObjectMetadata, *metav1.PartialObjectMetadataList:
		return k.toPartialMetadata
	case runtime.Unstructured:
		return k.toUnstructured
	default:
		return func(obj client.Object) (client.Object, error) { return obj, nil }
	}
}

func (k *kind) toPartialMetadata(obj client.Object) (client.Object, error) {
	metadata := meta.AsPartialObjectMetadata(obj)
	metadata.SetGroupVersionKind(k.gvk)
	return metadata, nil
}

func (k *kind) toUnstructured(obj client.Object) (client.Object, error) {
	if _, ok := obj.(runtime.Unstructured); ok {
		return obj, nil
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return nil, fmt.Errorf("convert %s %s: %w", k.resource, client.ObjectKeyFromObject(obj), err)
	}
	converted := &unstructured.Unstructured{Object: content}
	converted.SetGroupVersionKind(k.gvk)
	return converted, nil
}

// shallowCopyInto converts obj to the Go type of dst, and copies it into dst. Afterwards, both objects may share maps, slices and pointers.
func (k *kind) shallowCopyInto(obj, dst client.Object) error {
	convert := k.conversionTo(dst)
	converted, err := convert(obj)
	if err != nil {
		return err
	}
	srcValue := reflect.ValueOf(converted)
	dstValue := reflect.ValueOf(dst)
	if !srcValue.Type().AssignableTo(dstValue.Type()) {
		return fmt.Errorf("%s is cached as %s, and was asked for as %s", k.resource, srcValue.Type(), dstValue.Type())
	}
	reflect.Indirect(dstValue).Set(reflect.Indirect(srcValue))
	// Set the kind only if it differs, because dst may share its content with the cached object.
	if dst.GetObjectKind().GroupVersionKind() != k.gvk {
		dst.GetObjectKind().SetGroupVersionKind(k.gvk)
	}
	return nil
}
