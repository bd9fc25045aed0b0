package main

import (
	"math"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	schedulerv1 "k8s.io/kube-scheduler/config/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

const (
	durationPattern = `^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$`
	quantityPattern = `^ *[-+]?[0-9]*[.]?[0-9]*([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)? *$`
	taintPattern    = `^[^:]+:(NoSchedule|PreferNoSchedule|NoExecute)$`
)

// scalars are the definitions that are not structs.
var scalars = definitions{
	"Duration": {"type": orNull("string"), "pattern": durationPattern},
	"Int32":    {"type": orNull("integer"), "minimum": math.MinInt32, "maximum": math.MaxInt32},
	"Nodes":    {"type": orNull("integer", "string"), "minimum": 0, "maximum": math.MaxInt32, "pattern": `^([+]?[0-9]+|-0+)%?$`},
	"Quantity": {"type": orNull("number", "string"), "minLength": 1, "pattern": quantityPattern},
}

// specialTypes have their own decoder, or a fixed set of values.
var specialTypes = map[reflect.Type]schema{
	reflect.TypeFor[[]byte]():               {"type": orNull("string", "array")},
	reflect.TypeFor[intstr.IntOrString]():   {"type": orNull("integer", "string"), "minimum": math.MinInt32, "maximum": math.MaxInt32},
	reflect.TypeFor[*metav1.Duration]():     ref("Duration"),
	reflect.TypeFor[metav1.Duration]():      {"type": "string", "pattern": durationPattern}, // its decoder refuses null
	reflect.TypeFor[metav1.FieldsV1]():      {},
	reflect.TypeFor[metav1.Time]():          {"type": orNull("string"), "pattern": `^[0-9]{4}-[0-9]{2}-[0-9]{2}T`},
	reflect.TypeFor[resource.Quantity]():    ref("Quantity"),
	reflect.TypeFor[runtime.RawExtension](): {},

	reflect.TypeFor[configv1alpha1.ObjectsMode](): enum(configv1alpha1.ObjectsNearOwners, configv1alpha1.ObjectsInDomains),

	reflect.TypeFor[schedulerv1.PodTopologySpreadConstraintsDefaulting](): enum("System", "List"),
	reflect.TypeFor[schedulerv1.ScoringStrategyType]():                    enum("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio"),

	reflect.TypeFor[corev1.DNSPolicy]():                     enum("ClusterFirst", "ClusterFirstWithHostNet", "Default", "None"),
	reflect.TypeFor[corev1.NodeInclusionPolicy]():           enum("Honor", "Ignore"),
	reflect.TypeFor[corev1.NodeSelectorOperator]():          enum("In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"),
	reflect.TypeFor[corev1.PersistentVolumeAccessMode]():    enum("ReadWriteOnce", "ReadWriteOncePod", "ReadWriteMany", "ReadOnlyMany"),
	reflect.TypeFor[corev1.PersistentVolumeMode]():          enum("Filesystem", "Block"),
	reflect.TypeFor[corev1.SeccompProfileType]():            enum("RuntimeDefault", "Localhost", "Unconfined"),
	reflect.TypeFor[corev1.TaintEffect]():                   enum("NoSchedule", "PreferNoSchedule", "NoExecute"),
	reflect.TypeFor[corev1.TolerationOperator]():            enum("Equal", "Exists", "Gt", "Lt"),
	reflect.TypeFor[corev1.UnsatisfiableConstraintAction](): enum("DoNotSchedule", "ScheduleAnyway"),
	reflect.TypeFor[metav1.LabelSelectorOperator]():         enum("In", "NotIn", "Exists", "DoesNotExist"),
}

// enum also allows the values that select the default.
func enum(values ...any) schema { return schema{"enum": append(values, "", nil)} }

var allocatable = schema{"type": orNull("object"), "additionalProperties": ref("Quantity")}

// specialFields accept less than their Go type, or have an earlier form in api/config/v1alpha1/convert.go.
var specialFields = map[reflect.Type]schema{
	reflect.TypeFor[configv1alpha1.DisruptionBudget](): {"nodes": ref("Nodes")},
	reflect.TypeFor[configv1alpha1.Replacement]():      {"maxNodes": ref("Nodes")},
	reflect.TypeFor[configv1alpha1.VNAffinityArgs]():   {"schedulers": schema{"type": "null"}},
	reflect.TypeFor[configv1alpha1.Offering](): {
		"allocatable":  allocatable,
		"resources":    allocatable,
		"availability": enum("High", "Medium", "Low", "None"),
		"taints": schema{"type": orNull("array"), "items": schema{
			"if":   schema{"type": "string"},
			"then": schema{"pattern": taintPattern},
			"else": ref(nameOf(reflect.TypeFor[corev1.Taint]())),
		}},
	},
	reflect.TypeFor[configv1alpha1.OfferingDomain](): {
		"zone":  schema{"type": "string"},
		"rack":  schema{"type": orNull("string")},
		"count": ref("Int32"),
	},
}

func isConfiguration(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[configv1alpha1.Configuration]())
}

// typeFields returns apiVersion and kind, if the type has them.
func typeFields(t reflect.Type) schema {
	if isConfiguration(t) {
		return schema{"apiVersion": schema{"const": configv1alpha1.GroupVersion.String()}, "kind": schema{"const": t.Name()}}
	}
	if t == reflect.TypeFor[schedulerv1.KubeSchedulerConfiguration]() || slices.Contains(pluginArgs, t) {
		return schema{"apiVersion": enum(schedulerv1.SchemeGroupVersion.String()), "kind": enum(t.Name())}
	}
	return nil
}
