package demand

import (
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	"github.com/drover-sh/drover/internal/model/devices"
	"github.com/drover-sh/drover/internal/model/devices/allocation"
)

// NodeWithDevices returns a copy of the node whose allocatable resources include the devices in its ResourceSlices. ResourceOf gives the
// resource names. Resources that the node reports itself are kept as they are. A node without devices is returned unchanged.
//
// A device counts once for each class that selects it, so these amounts do not tell which pods fit on the node together. Use
// fit.Cluster.Devices for that.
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
