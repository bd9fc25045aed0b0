package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// LowerBound returns a lower bound for the cost of nodes that together have the resources in need. It assumes that nodes and pods can be divided.
// Resources that no offering has are ignored.
//
// It solves the dual of the linear program with the simplex method: it finds the highest prices of resources at which no node costs less than its resources.
func LowerBound(offerings []capacity.Offering, need capacity.Resources) float64 {
	largest := map[corev1.ResourceName]float64{}
	for name := range need {
		for i := range offerings {
			largest[name] = max(largest[name], float64(offerings[i].Allocatable[name]))
		}
	}
	names := slices.DeleteFunc(mathutil.SortedKeys(largest), func(name corev1.ResourceName) bool { return largest[name] == 0 })
	// The variables are the prices of resources. The unit of a resource is what the largest node has.
	prices := mathutil.NewLinearProgram(len(offerings), len(names))
	values := make([]float64, len(names))
	for j, name := range names {
		for i := range offerings {
			prices.Table[i][j] = float64(offerings[i].Allocatable[name]) / largest[name]
		}
		values[j] = float64(need[name]) / largest[name]
	}
	for i := range offerings {
		prices.Table[i][len(names)] = mathutil.Price(offerings[i].Cost)
	}
	return prices.Maximize(values)
}
