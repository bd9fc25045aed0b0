package dispatch

import (
	"slices"
	"time"

	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/dra"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// workerDevices is what the allocator needs to judge claims for one worker.
type workerDevices struct {
	// claims reads the ResourceClaimTemplates of the manager cluster, and the DeviceClasses of the worker.
	claims  demand.Devices
	classes *allocation.Classes
	// offered are the templates of the pools by ID. existing are the templates of the Ready nodes; nil if the worker reports no devices.
	offered, existing map[string][]byte
}

// newWorkerDevices reads the devices of a worker. If it reports none, the DeviceClasses of the manager cluster stand for its own.
func newWorkerDevices(v *fleetpb.ClusterView, manager demand.Devices) workerDevices {
	d := workerDevices{claims: manager, offered: templatesByID(v.GetDeviceTemplates())}
	var classes []*resourcev1.DeviceClass
	if reported := v.GetRoom().GetDevices(); reported != nil {
		classes = classesFromProto(reported.GetClasses())
		d.existing = templatesByID(reported.GetTemplates())
		d.claims.Class = classGetter(classes)
	} else if manager.Classes != nil {
		classes, _ = manager.Classes() // without them, devices are only counted
	}
	d.classes = allocation.NewClasses(classes)
	return d
}

func templatesByID(templates []*fleetpb.DeviceTemplate) map[string][]byte {
	byID := map[string][]byte{}
	for _, t := range templates {
		byID[t.GetId()] = t.GetPools()
	}
	return byID
}

func classesFromProto(rows []*fleetpb.WorkerDeviceClass) (classes []*resourcev1.DeviceClass) {
	for _, row := range rows {
		class := &resourcev1.DeviceClass{}
		class.Name = row.GetName()
		class.CreationTimestamp = metav1.NewTime(time.Unix(row.GetCreated(), 0))
		class.Spec.ExtendedResourceName = new(row.GetExtendedResourceName())
		for _, expression := range row.GetSelectors() {
			class.Spec.Selectors = append(class.Spec.Selectors, resourcev1.DeviceSelector{CEL: &resourcev1.CELDeviceSelector{Expression: expression}})
		}
		classes = append(classes, class)
	}
	return classes
}

func classGetter(classes []*resourcev1.DeviceClass) func(string) (*resourcev1.DeviceClass, error) {
	return func(name string) (*resourcev1.DeviceClass, error) {
		if i := slices.IndexFunc(classes, func(c *resourcev1.DeviceClass) bool { return c.Name == name }); i >= 0 {
			return classes[i], nil
		}
		return nil, apierrors.NewNotFound(resourcev1.Resource("deviceclasses"), name)
	}
}

// ofPool returns the devices of a new node with these resources. The result may be nil.
func (d *workerDevices) ofPool(p *fleetpb.Pool, resources capacity.Resources) fit.Devices {
	return dra.Offered(d.classes, &podneeds.Template{Allocatable: resources, Devices: d.offered[p.GetDeviceTemplate()]})
}

// ofNode returns the free devices of a Ready node; nil if they are only counted.
func (d *workerDevices) ofNode(row *fleetpb.FreeRoom) fit.Devices {
	if d.classes == nil || d.existing == nil {
		return nil
	}
	return allocation.OfUsage(d.classes, d.existing[row.GetDeviceTemplate()], row.GetTakenDevices())
}

// guessed reports whether the nodes of the pool have the devices of one of the sets only by a guess.
func (p *pool) guessed(sets []nodefit.PodSet) bool {
	return slices.ContainsFunc(sets, func(s nodefit.PodSet) bool { return dra.Guessed(&p.node, &s.Profile) })
}

// claimFailure returns a clause for a message if the allocator fails for the set in the option's worker, and otherwise an empty string.
func (o *option) claimFailure(set *nodefit.PodSet, nodes []fit.Node) string {
	if set.Profile.Devices == nil {
		return ""
	}
	nodes = slices.Clip(nodes)
	for _, from := range launchedFor(o.sets, o.worker.pools) {
		nodes = append(nodes, from.node)
	}
	for i := range nodes {
		if !set.Profile.MatchesLabels(nodes[i].Labels) {
			continue
		}
		if failure := dra.Failure(&nodes[i], &set.Profile); failure != "" {
			return failure
		}
	}
	return ""
}
