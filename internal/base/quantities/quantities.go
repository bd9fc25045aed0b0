// Package quantities converts Kubernetes quantities to integers, and adds these, without an overflow. Start reading at Amount.
package quantities

import (
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// The largest quantities whose Value or MilliValue fits into an int64. Larger ones would overflow silently.
var (
	maxUnits = resource.NewQuantity(math.MaxInt64, resource.DecimalSI)
	maxMilli = resource.NewMilliQuantity(math.MaxInt64, resource.DecimalSI)
)

// Amount returns a quantity as an integer: cpu in millicores, everything else in its base unit. It rounds up, and caps what is too large.
func Amount(name corev1.ResourceName, q resource.Quantity) int64 {
	switch {
	case IsHuge(q), name == corev1.ResourceCPU && q.Cmp(*maxMilli) > 0, q.Cmp(*maxUnits) > 0:
		return math.MaxInt64
	case name == corev1.ResourceCPU:
		return q.MilliValue()
	default:
		return q.Value()
	}
}

// IsHuge reports whether a quantity has an exponent so large that arithmetic takes too long. Only quantities of pods can be
// like that: all others are parsed by fleetv1alpha1.ParseQuantity.
func IsHuge(q resource.Quantity) bool {
	return q.Format == resource.DecimalExponent && q.Sign() > 0 && q.AsDec().Scale() < -fleetv1alpha1.MaxExponent
}

// AddCapped returns a + b, or the nearest int64 if that overflows.
func AddCapped(a, b int64) int64 {
	switch s := a + b; {
	case a > 0 && b > 0 && s < 0:
		return math.MaxInt64
	case a < 0 && b < 0 && s >= 0:
		return math.MinInt64
	default:
		return s
	}
}
