package karpenter

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// share returns the offerings of an EC2NodeClass with the memory of those that are known already, as far as they are equal. Most classes
// differ only in their images, roles or disks. It modifies the list.
func (t *instanceTypes) share(offerings []provider.Offering) []provider.Offering {
	seen := map[*provider.Offering]bool{}
	for _, class := range t.last {
		known := class.offerings
		if len(known) == 0 || seen[&known[0]] {
			continue
		}
		seen[&known[0]] = true
		equal := len(known) == len(offerings)
		for i := range offerings {
			o := &offerings[i]
			at, found := slices.BinarySearchFunc(known, o.Name, func(k provider.Offering, name string) int { return cmp.Compare(k.Name, name) })
			if found {
				shareMap(&o.Labels, known[at].Labels)
				shareMap(&o.Allocatable, known[at].Allocatable)
				shareMap(&o.Capacity, known[at].Capacity)
			}
			equal = equal && reflect.DeepEqual(o, &known[i])
		}
		if equal {
			return known
		}
	}
	return offerings
}

func shareMap[M ~map[K]V, K, V comparable](own *M, known M) {
	if maps.Equal(*own, known) {
		*own = known
	}
}
