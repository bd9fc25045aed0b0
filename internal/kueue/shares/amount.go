package shares

import (
	"math/bits"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/kueue/describe"
)

// Cell is a resource in a flavor. Kueue has a quota for each.
type Cell struct {
	Flavor   string              `json:"flavor"`
	Resource corev1.ResourceName `json:"resource"`
	// Beside is empty for a quota. In a supply, it selects the machines that have this other resource.
	Beside corev1.ResourceName `json:"-"`
}

// accelerators are parts of their resource names.
var accelerators = []string{"gpu", "tpu", "mig-", "neuron", "gaudi"}

// rank is lower for a resource by which machines are shared: accelerators, then other devices such as network cards, then CPUs.
func (c Cell) rank() int {
	if slices.ContainsFunc(accelerators, func(part string) bool { return strings.Contains(string(c.Resource), part) }) {
		return 0
	}
	return 1 + describe.Rank(c.Resource)
}

// Amounts have the units of capacity.Resources.
type Amounts map[Cell]int64

func (a Amounts) of(cell Cell) int64 { return a[cell] }

func (a Amounts) add(more Amounts, factor int64) {
	for cell, amount := range more {
		a[cell] += factor * amount
	}
}

// Quota is what an object has in one cell. A limit that is nil is not set.
type Quota struct {
	Nominal int64
	Lending *int64
}

// maxAmount stands for any larger amount, so that sums do not overflow.
const maxAmount = 1 << 52

const mebibyte = 1 << 20

func (c Cell) amount(q resource.Quantity) int64 {
	return min(capacity.ResourcesOf(corev1.ResourceList{c.Resource: q})[c.Resource], maxAmount)
}

// quantity rounds bytes up to whole mebibytes, as people read them.
func (c Cell) quantity(amount int64) resource.Quantity {
	if c.Resource == corev1.ResourceMemory || c.Resource == corev1.ResourceEphemeralStorage {
		amount = (amount + mebibyte - 1) / mebibyte * mebibyte
	}
	return capacity.Resources{c.Resource: amount}.List()[c.Resource]
}

// scale returns the part n/of of an amount, rounded up. n is at most of.
func scale(amount, n, of int64) int64 {
	if n >= of {
		return amount
	}
	high, low := bits.Mul64(uint64(amount), uint64(n))
	part, rest := bits.Div64(high, low, uint64(of))
	return int64(part + min(rest, 1))
}

// split divides a total in the proportions of the weights. The parts add up to it, and none is above its weight.
func split(total int64, weights []int64) []int64 {
	var sum, counted, given int64
	for _, w := range weights {
		sum += w
	}
	parts := make([]int64, len(weights))
	for i, w := range weights {
		counted += w
		parts[i] = scale(counted, total, sum) - given
		given += parts[i]
	}
	return parts
}
