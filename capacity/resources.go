package capacity

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// ResourcesOf converts a Kubernetes resource list. Fractions are rounded up like in the scheduler, amounts larger than an
// int64 are capped, and amounts that are zero or negative are left out.
func ResourcesOf(list corev1.ResourceList) Resources {
	r := make(Resources, len(list))
	for name, q := range list {
		if v := amount(name, q); v > 0 {
			r[name] = v
		}
	}
	return r
}

// The largest quantities whose Value or MilliValue fits into an int64. Larger ones would overflow silently.
var (
	maxUnits = resource.NewQuantity(math.MaxInt64, resource.DecimalSI)
	maxMilli = resource.NewMilliQuantity(math.MaxInt64, resource.DecimalSI)
)

func amount(name corev1.ResourceName, q resource.Quantity) int64 {
	switch {
	case isHuge(q), name == corev1.ResourceCPU && q.Cmp(*maxMilli) > 0, q.Cmp(*maxUnits) > 0:
		return math.MaxInt64
	case name == corev1.ResourceCPU:
		return q.MilliValue()
	default:
		return q.Value()
	}
}

// isHuge reports whether a quantity has an exponent so large that arithmetic takes too long. Only quantities of pods can be
// like that: all others are parsed by fleetv1alpha1.ParseQuantity.
func isHuge(q resource.Quantity) bool {
	return q.Format == resource.DecimalExponent && q.Sign() > 0 && q.AsDec().Scale() < -fleetv1alpha1.MaxExponent
}

// RequestsOf returns a pod's requests, counted like in the scheduler's plugin NodeResourcesFit. The spec may be that of a template: a limit
// without a request counts as the request, as it will in the pods.
func RequestsOf(spec *corev1.PodSpec) Resources {
	spec = withDefaultRequests(spec)
	if slices.ContainsFunc(requestLists(spec), hasHuge) {
		spec = spec.DeepCopy()
		for _, list := range requestLists(spec) {
			for name, q := range list {
				if isHuge(q) {
					list[name] = *maxUnits
				}
			}
		}
	}
	return ResourcesOf(resourcehelper.PodRequests(&corev1.Pod{Spec: *spec}, resourcehelper.PodResourcesOptions{}))
}

func hasHuge(list corev1.ResourceList) bool {
	for _, q := range list {
		if isHuge(q) {
			return true
		}
	}
	return false
}

func requestLists(spec *corev1.PodSpec) []corev1.ResourceList {
	lists := make([]corev1.ResourceList, 0, 4)
	for i := range spec.Containers {
		lists = append(lists, spec.Containers[i].Resources.Requests)
	}
	for i := range spec.InitContainers {
		lists = append(lists, spec.InitContainers[i].Resources.Requests)
	}
	if spec.Resources != nil {
		lists = append(lists, spec.Resources.Requests)
	}
	return append(lists, spec.Overhead)
}

// ParseResources parses a map of resource names to Kubernetes quantities. Zero amounts are left out. An error names the
// resource and its invalid or negative value.
func ParseResources(m map[string]string) (Resources, error) {
	r := make(Resources, len(m))
	// Sorted, so that the same input always gives the same error.
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if name == "" {
			return nil, fmt.Errorf("resources[%q]: the resource has no name", name)
		}
		q, err := fleetv1alpha1.ParseQuantity(m[name])
		if err != nil {
			return nil, fmt.Errorf("resources[%.40q]: %.40q is not a quantity: %w", name, m[name], err)
		}
		if q.Sign() < 0 {
			return nil, fmt.Errorf("resources[%.40q]: %.40q is negative", name, m[name])
		}
		if v := amount(corev1.ResourceName(name), q); v > 0 {
			r[corev1.ResourceName(name)] = v
		}
	}
	return r, nil
}

// List converts to a Kubernetes resource list: bytes with binary suffixes, everything else with decimal ones. Amounts that
// are zero or negative are left out.
func (r Resources) List() corev1.ResourceList {
	list := make(corev1.ResourceList, len(r))
	for name, v := range r {
		if v > 0 {
			list[name] = quantity(name, v)
		}
	}
	return list
}

// Strings is the inverse of ParseResources.
func (r Resources) Strings() map[string]string {
	m := make(map[string]string, len(r))
	for name, q := range r.List() {
		m[string(name)] = q.String()
	}
	return m
}

func quantity(name corev1.ResourceName, v int64) resource.Quantity {
	switch {
	case name == corev1.ResourceCPU:
		return *resource.NewMilliQuantity(v, resource.DecimalSI)
	case name == corev1.ResourceMemory, name == corev1.ResourceEphemeralStorage, name == corev1.ResourceStorage,
		strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix):
		return *resource.NewQuantity(v, resource.BinarySI)
	default:
		return *resource.NewQuantity(v, resource.DecimalSI)
	}
}

// Add returns r + o, capped instead of overflowing. It changes neither operand.
func (r Resources) Add(o Resources) Resources {
	sum := make(Resources, len(r)+len(o))
	for _, operand := range []Resources{r, o} {
		for name, v := range operand {
			sum[name] = addCapped(sum[name], v)
			if sum[name] == 0 {
				delete(sum, name)
			}
		}
	}
	return sum
}

// Sub returns r - o. Amounts may become negative. It changes neither operand.
func (r Resources) Sub(o Resources) Resources {
	negative := make(Resources, len(o))
	for name, v := range o {
		negative[name] = -max(v, -math.MaxInt64)
	}
	return r.Add(negative)
}

func addCapped(a, b int64) int64 {
	switch s := a + b; {
	case a > 0 && b > 0 && s < 0:
		return math.MaxInt64
	case a < 0 && b < 0 && s >= 0:
		return math.MinInt64
	default:
		return s
	}
}

// Fits reports whether the other has at least as much of every resource. Resources that it does not list count as zero.
func (r Resources) Fits(in Resources) bool {
	for name, v := range r {
		if v > 0 && v > in[name] {
			return false
		}
	}
	return true
}

// Lacking returns the resources that the other has too little of, sorted by name.
func (r Resources) Lacking(in Resources) []corev1.ResourceName {
	var names []corev1.ResourceName
	for name, v := range r {
		if v > 0 && v > in[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Clone returns a copy without zero amounts. It is never nil.
func (r Resources) Clone() Resources {
	return r.Add(nil)
}
