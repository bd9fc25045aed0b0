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

// conversionTo returns the conversion that suits target, which is an object or a list. If target is neither partial metadata nor
// unstructured, the conversion returns the cached object as it is.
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

// shallowCopyInto converts obj to the Go type of out, and copies it into out. Afterwards, both objects may share maps, slices and pointers.
func (k *kind) shallowCopyInto(obj, out client.Object) error {
	convert := k.conversionTo(out)
	converted, err := convert(obj)
	if err != nil {
		return err
	}
	from := reflect.ValueOf(converted)
	to := reflect.ValueOf(out)
	if !from.Type().AssignableTo(to.Type()) {
		return fmt.Errorf("%s is cached as %s, and was asked for as %s", k.resource, from.Type(), to.Type())
	}
	reflect.Indirect(to).Set(reflect.Indirect(from))
	// Avoid a needless write, because out may share its content with the cache.
	if out.GetObjectKind().GroupVersionKind() != k.gvk {
		out.GetObjectKind().SetGroupVersionKind(k.gvk)
	}
	return nil
}
