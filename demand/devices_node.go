package demand

import (
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	"github.com/drover-sh/drover/internal/model/devices"
	"github.com/drover-sh/drover/internal/model/devices/allocation"
)

// NodeWithDevices returns the node with the devices of its ResourceSlices in its allocatable resources; see ResourceOf. Resources that the node
// reports itself do not change. A node without devices is returned unchanged.
//
// A device counts for each class that selects it, so the amounts do not say which pods fit together. fit.Cluster.Devices does.
func NodeWithDevices(node *corev1.Node, slices []*resourcev1.ResourceSlice, classes []*resourcev1.DeviceClass) *corev1.Node {
	if len(slices) == 0 {
		return node
	}
	counts := allocation.Count(slices, allocation.NewClasses(classes))
	if len(counts) == 0 {
		return node
	}
	return devices.AddCounts(node, counts.List())
}
