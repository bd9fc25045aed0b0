// Package limits counts new nodes against the limits that several offerings of a cluster share. The check and the dispatcher use it.
// Its figures are upper bounds: no launch that a limit allows is ruled out. Start reading at Budget.
package limits

import (
	"math"
	"slices"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// List has the limits of one offering, or of one of its pools.
type List = []fleetv1alpha1.OfferingLimit

// Budget is what is left of the limits of one cluster, by name. It is negative for a limit that is exceeded.
type Budget map[string]float64

// Include adds the limits of an offering. Offerings are described one by one, so the lowest figure for a limit counts.
func (b Budget) Include(limits List) {
	for _, l := range limits {
		if left, known := b[l.Name]; !known || l.Left < left {
			b[l.Name] = l.Left
		}
	}
}

// Allows returns how many more nodes an offering may get after those that it has taken, and the name of the tightest limit.
func (b Budget) Allows(limits List, taken int32) (nodes int32, tightest string) {
	nodes = math.MaxInt32
	for _, l := range limits {
		l.Left = b[l.Name]
		l.Exempt = max(l.Exempt-taken, 0)
		if n := podneeds.NodesWithinLimit(l); n < nodes {
			nodes = n
			tightest = l.Name
		}
	}
	return nodes, tightest
}

// Take counts further nodes of an offering, after those that it has taken.
func (b Budget) Take(limits List, taken, nodes int32) {
	for _, l := range limits {
		l.Exempt = max(l.Exempt-taken, 0)
		b[l.Name] -= use(l, nodes)
	}
}

// Return undoes Take for the first nodes of an offering.
func (b Budget) Return(limits List, nodes int32) {
	for _, l := range limits {
		b[l.Name] += use(l, nodes)
	}
}

// Yield returns how many pods the limits would allow if all were spent on nodes of one offering, each with so many pods.
func (b Budget) Yield(limits List, podsPerNode int32) float64 {
	nodes := float64(math.MaxInt32)
	for _, l := range limits {
		if l.PerNode > 0 {
			nodes = min(nodes, float64(l.Exempt)+b[l.Name]/l.PerNode)
		}
	}
	return nodes * float64(podsPerNode)
}

// After returns the limits of an offering after launches that they do not include.
func After(limits List, launches int32) List {
	limits = slices.Clone(limits)
	for i, l := range limits {
		limits[i].Left = max(l.Left-use(l, launches), 0)
		limits[i].Exempt = max(l.Exempt-launches, 0)
	}
	return limits
}

// use returns the least that so many nodes use of a limit.
func use(l fleetv1alpha1.OfferingLimit, nodes int32) float64 {
	return float64(max(nodes-l.Exempt, 0)) * l.PerNode
}
