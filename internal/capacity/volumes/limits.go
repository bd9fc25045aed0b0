package volumes

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
)

// Limits follows how many volumes the nodes of a cluster attach.
type Limits struct {
	// classOf has the StorageClass of each claim, and claims counts these by class.
	classOf map[types.NamespacedName]string
	claims  map[string]int
	// driverOf has the CSI driver of each class that has had a volume.
	driverOf map[string]string
	nodes    map[string][]storagev1.CSINodeDriver
}

// NewLimits returns the limits of an empty cluster.
func NewLimits() Limits {
	return Limits{
		classOf:  map[types.NamespacedName]string{},
		claims:   map[string]int{},
		driverOf: map[string]string{},
		nodes:    map[string][]storagev1.CSINodeDriver{},
	}
}

// SeeVolume learns the driver of a volume's class.
func (l Limits) SeeVolume(v *corev1.PersistentVolume) {
	if csi := v.Spec.CSI; csi != nil {
		l.driverOf[v.Spec.StorageClassName] = csi.Driver
	}
}

// SetClaim adds or updates a claim.
func (l Limits) SetClaim(c *corev1.PersistentVolumeClaim) {
	key := types.NamespacedName{Namespace: c.Namespace, Name: c.Name}
	l.DeleteClaim(key)
	l.classOf[key] = ptr.Deref(c.Spec.StorageClassName, "")
	l.claims[l.classOf[key]]++
}

// DeleteClaim removes a claim if it is known.
func (l Limits) DeleteClaim(key types.NamespacedName) {
	class, known := l.classOf[key]
	if !known {
		return
	}
	delete(l.classOf, key)
	l.claims[class]--
	if l.claims[class] == 0 {
		delete(l.claims, class)
	}
}

// mainDriver returns the driver with most claims; empty if that is unknown.
func (l Limits) mainDriver() (main string) {
	claims := map[string]int{}
	for class, n := range l.claims {
		claims[l.driverOf[class]] += n
	}
	for _, driver := range slices.Sorted(maps.Keys(claims)) {
		if claims[driver] > claims[main] {
			main = driver
		}
	}
	return main
}

// SetNode adds or updates a CSINode.
func (l Limits) SetNode(n *storagev1.CSINode) { l.nodes[n.Name] = n.Spec.Drivers }

// DeleteNode removes a CSINode if it is known.
func (l Limits) DeleteNode(name string) { delete(l.nodes, name) }

// LowestOn returns the lowest limit that a driver has on a node. It is math.MaxInt32 if there is none.
func (l Limits) LowestOn(node string) int32 {
	lowest := int32(math.MaxInt32)
	for _, d := range l.nodes[node] {
		if d.Allocatable != nil {
			lowest = min(lowest, ptr.Deref(d.Allocatable.Count, lowest))
		}
	}
	return lowest
}

// ByInstanceType returns the driver with most claims, and its lowest limit on the nodes of each type.
func (l Limits) ByInstanceType(nodes iter.Seq[*corev1.Node]) (driver string, limits map[string]int32) {
	driver = l.mainDriver()
	for node := range nodes {
		for _, d := range l.nodes[node.Name] {
			if d.Allocatable == nil || ptr.Deref(d.Allocatable.Count, 0) <= 0 || d.Name != driver {
				continue
			}
			if limits == nil {
				limits = map[string]int32{}
			}
			name := node.Labels[corev1.LabelInstanceTypeStable]
			limits[name] = min(cmp.Or(limits[name], math.MaxInt32), *d.Allocatable.Count)
		}
	}
	return driver, limits
}
