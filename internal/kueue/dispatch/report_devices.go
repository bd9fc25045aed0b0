package dispatch

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// maxDeviceBytes keeps the devices in a report within the autoscaler's limit.
const maxDeviceBytes = 1 << 20

// Nodes returns the rows and the devices of a worker's report. If the devices are too large for it, it leaves them out. states
// may be nil.
func Nodes(nodes []fit.Node, states map[string][]timeline.State, classes []*resourcev1.DeviceClass) ([]*fleetpb.FreeRoom, *fleetpb.WorkerDevices) {
	templates := map[string]*fleetpb.DeviceTemplate{}
	later := lastStates(nodes, states)
	rows := freeRoom(nodes, later, func(n *fit.Node, row *fleetpb.FreeRoom) {
		free, known := n.Devices.(allocation.Node)
		if !known {
			return
		}
		if t, taken := free.Usage(); t != nil {
			row.DeviceTemplate = t.ID
			row.TakenDevices = taken
			templates[t.ID] = &fleetpb.DeviceTemplate{Id: t.ID, Pools: t.Packed, Devices: t.Devices}
		}
	})
	devices := &fleetpb.WorkerDevices{Classes: classesToProto(classes)}
	for _, id := range slices.Sorted(maps.Keys(templates)) {
		devices.Templates = append(devices.Templates, templates[id])
	}
	size := proto.Size(devices)
	for _, row := range rows {
		size += proto.Size(&fleetpb.FreeRoom{TakenDevices: slices.Concat(row.TakenDevices, row.GetLater().GetTakenDevices())})
	}
	if size > maxDeviceBytes {
		return freeRoom(nodes, later, func(*fit.Node, *fleetpb.FreeRoom) {}), nil
	}
	return rows, devices
}

func classesToProto(classes []*resourcev1.DeviceClass) (rows []*fleetpb.WorkerDeviceClass) {
	for _, class := range classes {
		row := &fleetpb.WorkerDeviceClass{Name: class.Name, Created: class.CreationTimestamp.Unix(),
			ExtendedResourceName: ptr.Deref(class.Spec.ExtendedResourceName, "")}
		for _, s := range class.Spec.Selectors {
			row.Selectors = append(row.Selectors, ptr.Deref(s.CEL, resourcev1.CELDeviceSelector{}).Expression)
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b *fleetpb.WorkerDeviceClass) int { return cmp.Compare(a.Name, b.Name) })
	return rows
}
