package allocation

import (
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// Usage describes an existing node to another process: the template of its devices, and which of them are taken, also by the pods of With.
// A template has no taints, so a tainted device counts as taken. The template is nil if the node has no devices, or too many.
func (n Node) Usage() (template *devices.Template, taken []*fleetpb.TakenDevice) {
	s := n.current()
	if slices.ContainsFunc(n.ofPlugins, func(name corev1.ResourceName) bool { return s.has(n.classes.byResource[name].Name) }) {
		return nil, nil // no claim shows which of them a device plugin has given away
	}
	type key string
	hardware := cached(key(s.id), func() *Hardware { return HardwareOf(s.slices) })
	if hardware == nil || hardware.template == nil {
		return nil, nil
	}
	grants := map[[3]string][]grant{}
	for _, g := range s.taken {
		if id := [3]string{g.Driver, g.Pool, g.Device}; !ptr.Deref(g.AdminAccess, false) {
			grants[id] = append(grants[id], g)
		}
	}
	for i, d := range s.devices { // the template has the same order
		own := grants[[3]string{d.driver, d.pool, d.Name}]
		switch {
		case anyRepels(d.Taints, nil) || slices.ContainsFunc(own, func(g grant) bool { return g.ShareID == nil }):
			taken = append(taken, &fleetpb.TakenDevice{Index: int32(i)})
		case len(own) > 0:
			taken = append(taken, &fleetpb.TakenDevice{Index: int32(i), Shared: true, Consumed: consumedBy(own)})
		}
	}
	return hardware.template, taken
}

// consumedBy returns the sum of the shares, in thousandths.
func consumedBy(shares []grant) map[string]int64 {
	sums := map[string]int64{}
	for i := range shares {
		for name, amount := range shares[i].ConsumedCapacity {
			sums[string(name)] += amount.MilliValue()
		}
	}
	return sums
}

// OfUsage is the inverse of Usage. packed is nil for a node without devices. classes must not be nil.
func OfUsage(classes *Classes, packed []byte, taken []*fleetpb.TakenDevice) Node {
	return Node{classes: classes, start: sync.OnceValue(func() state {
		s := state{inventory: unpack(packed), classes: classes}
		var texts []string
		for _, t := range taken {
			if i := int(t.GetIndex()); i >= 0 && i < len(s.devices) {
				s.taken = append(s.taken, grantOf(s.devices[i], t))
				texts = append(texts, fmt.Sprint(i, t.GetShared(), t.GetConsumed()))
			}
		}
		s.takenID = digest(texts...)
		return s
	})}
}

func grantOf(d device, t *fleetpb.TakenDevice) grant {
	g := grant{Driver: d.driver, Pool: d.pool, Device: d.Name}
	if !t.GetShared() {
		return g
	}
	g.ShareID = new(types.UID("reported"))
	g.ConsumedCapacity = map[resourcev1.QualifiedName]resource.Quantity{}
	for name, amount := range t.GetConsumed() {
		g.ConsumedCapacity[resourcev1.QualifiedName(name)] = *resource.NewMilliQuantity(max(amount, 0), resource.DecimalSI)
	}
	return g
}
