package demand

import (
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
)

// NodeWithDevices returns a copy of the node, with the devices from its ResourceSlices added to the allocatable resources. The resource names
// come from ResourceOf. Resources that the node itself reports are not changed. A node without devices is returned unchanged.
//
// A device is counted once for each class that selects it, so the counts do not show which pods fit on the node together. Use
// fit.Cluster.Devices to check that.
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
