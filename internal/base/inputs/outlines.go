package inputs

import (
	"embed"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"sigs.k8s.io/yaml"
)

// outlines describe the kinds whose Go modules Drover does not depend on. A file maps "apiVersion kind" to the outline of the spec, or to
// nothing if the fields are not checked. The key of a version that is no longer served ends with "(removed)". An outline is one of these:
//
//	{a, b: OUTLINE}   an object with the fields a and b; a may have any value
//	[OUTLINE]         a list
//	{"*": OUTLINE}    a map
//	PodTemplateSpec   one of namedTypes
//
//go:embed outlines/*.yaml
var outlines embed.FS

var anyValue = reflect.TypeFor[any]()

var namedTypes = map[string]reflect.Type{
	"HorizontalPodAutoscalerSpec": reflect.TypeFor[autoscalingv2.HorizontalPodAutoscalerSpec](),
	"JobTemplateSpec":             reflect.TypeFor[batchv1.JobTemplateSpec](),
	"PersistentVolumeClaim":       reflect.TypeFor[corev1.PersistentVolumeClaim](),
	"PodTemplateSpec":             reflect.TypeFor[corev1.PodTemplateSpec](),
	"Quantity":                    reflect.TypeFor[resource.Quantity](),
	"ResourceList":                reflect.TypeFor[corev1.ResourceList](),
	"ResourceRequirements":        reflect.TypeFor[corev1.ResourceRequirements](),
	"Taint":                       reflect.TypeFor[corev1.Taint](),
	"ObjectMeta":                  reflect.TypeFor[metav1.ObjectMeta](),
	// Karpenter also allows expressions in place of numbers.
	"KubeletConfiguration": withAnyValues(reflect.TypeFor[kubeletv1beta1.KubeletConfiguration]()),
}

// withOutlines adds the kinds in a file.
func (k *Kinds) withOutlines(file string) *Kinds {
	data, err := outlines.ReadFile("outlines/" + file)
	utilruntime.Must(err)
	var specs map[string]any
	utilruntime.Must(yaml.UnmarshalStrict(data, &specs))
	for key, spec := range specs {
		var known kind
		if spec != nil {
			object := map[string]any{"apiVersion": nil, "kind": nil, "metadata": "ObjectMeta", "spec": spec, "status": nil}
			known = kind{goType: typeOf(object), needsValidValues: true}
		}
		key, known.removed = strings.CutSuffix(key, " (removed)")
		apiVersion, name, _ := strings.Cut(key, " ")
		k.add(schema.FromAPIVersionAndKind(apiVersion, name), known)
	}
	return k
}

// typeOf returns the Go type for an outline, with which the strict decoder can check an object.
func typeOf(outline any) reflect.Type {
	switch o := outline.(type) {
	case string:
		return namedTypes[o]
	case []any:
		return reflect.SliceOf(typeOf(o[0]))
	case map[string]any:
		if value, isMap := o["*"]; isMap {
			return reflect.MapOf(reflect.TypeFor[string](), typeOf(value))
		}
		var fields []reflect.StructField
		for i, name := range slices.Sorted(maps.Keys(o)) {
			tag := reflect.StructTag(fmt.Sprintf("json:%q", name))
			fields = append(fields, reflect.StructField{Name: fmt.Sprint("Field", i), Type: typeOf(o[name]), Tag: tag})
		}
		return reflect.StructOf(fields)
	default:
		return anyValue
	}
}

// withAnyValues returns a struct with the same fields, which may have any value.
func withAnyValues(original reflect.Type) reflect.Type {
	var fields []reflect.StructField
	for field := range original.Fields() {
		fields = append(fields, reflect.StructField{Name: field.Name, Type: anyValue, Tag: field.Tag})
	}
	return reflect.StructOf(fields)
}
