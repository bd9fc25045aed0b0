package capacity

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/quantities"
)

// Resources are amounts by resource name: cpu in millicores, everything else in its base unit (bytes, devices), rounded up.
// Zero amounts are left out.
type Resources map[corev1.ResourceName]int64

// ResourceNodes is the number of nodes in a limit, such as that of a provider.NodeGroup.
const ResourceNodes corev1.ResourceName = "nodes"

// ResourcesOf converts a Kubernetes resource list. Fractions are rounded up like in the scheduler, amounts larger than an
// int64 are capped, and amounts that are zero or negative are left out.
func ResourcesOf(list corev1.ResourceList) Resources {
	r := make(Resources, len(list))
	for name, q := range list {
		if v := quantities.Amount(name, q); v > 0 {
			r[name] = v
		}
	}
	return r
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
		if v := quantities.Amount(corev1.ResourceName(name), q); v > 0 {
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
			sum[name] = quantities.AddCapped(sum[name], v)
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
	clone := make(Resources, len(r))
	for name, v := range r {
		if v != 0 {
			clone[name] = v
		}
	}
	return clone
}
