package kubectl

import (
	"cmp"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// typeDevices knows the devices of instance types.
type typeDevices struct {
	// listed are those of the price list, and running those of the cluster's nodes. Both are by instance type.
	listed, running map[string][]deviceSet
	// alike has the results of typesLike, by node.
	alike map[string][]string
}

// deviceSet is the devices of a node, or of an entry of the price list.
type deviceSet struct {
	labels map[string]string
	pools  []devices.Pool
	// template returns nil if the pools are invalid or too large.
	template func() *fleetpb.DeviceTemplate
}

func newDeviceSet(labels map[string]string, pools []devices.Pool) deviceSet {
	return deviceSet{labels: labels, pools: pools, template: sync.OnceValue(func() *fleetpb.DeviceTemplate {
		t, err := devices.Pack(pools)
		if err != nil {
			return nil
		}
		return &fleetpb.DeviceTemplate{Id: t.ID, Pools: t.Packed, Devices: t.Devices}
	})}
}

func newTypeDevices(p *prices, nodes []*corev1.Node, d *clusterDevices) typeDevices {
	known := typeDevices{listed: map[string][]deviceSet{}, running: map[string][]deviceSet{}, alike: map[string][]string{}}
	for _, o := range p.offerings {
		if len(o.Devices) > 0 {
			known.listed[o.InstanceType] = append(known.listed[o.InstanceType], newDeviceSet(o.Labels, o.Devices))
		}
	}
	for _, node := range nodes {
		if pools := devices.PoolsOf(d.byNode[node.Name]); len(pools) > 0 {
			name := node.Labels[corev1.LabelInstanceTypeStable]
			known.running[name] = append(known.running[name], newDeviceSet(node.Labels, pools))
		}
	}
	return known
}

// of returns the devices of a new node with these labels, and whether they are known. Nodes of one type may differ, for example in their
// partitions. So it takes those with the most equal labels, and among these the most devices.
func (t typeDevices) of(labels map[string]string) (deviceSet, bool) {
	name := labels[corev1.LabelInstanceTypeStable]
	sets := t.listed[name]
	if len(sets) == 0 {
		sets = t.running[name]
	}
	if len(sets) == 0 {
		return deviceSet{}, false
	}
	equal := func(s deviceSet) (n int) {
		for key, value := range labels {
			if s.labels[key] == value {
				n++
			}
		}
		return n
	}
	return slices.MaxFunc(sets, func(a, b deviceSet) int {
		return cmp.Or(cmp.Compare(equal(a), equal(b)), cmp.Compare(countDevices(a.pools), countDevices(b.pools)))
	}), true
}

// typesLike returns the node's instance type, and those whose devices are known to be of the same models.
func (pb *planBuilder) typesLike(node *corev1.Node) []string {
	if pb.typeDevices.alike[node.Name] == nil {
		pb.typeDevices.alike[node.Name] = pb.findTypesLike(node)
	}
	return pb.typeDevices.alike[node.Name]
}

func (pb *planBuilder) findTypesLike(node *corev1.Node) []string {
	types := []string{node.Labels[corev1.LabelInstanceTypeStable]}
	models := attributeValues(devices.PoolsOf(pb.devices.byNode[node.Name]), modelAttributes...)
	if len(models) == 0 {
		return types
	}
	for i := range pb.prices.types {
		t := &pb.prices.types[i]
		if set, known := pb.typeDevices.of(t.Labels); known && slices.Equal(attributeValues(set.pools, modelAttributes...), models) {
			types = append(types, t.name)
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}
