package dispatch

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/dra/dratest"
)

// deviceFleet is a fleet whose workers have DeviceClasses. The manager cluster has only the ResourceClaimTemplates.
type deviceFleet struct {
	*fleet
	requests map[string]*resourcev1.ExactDeviceRequest
}

func newDeviceFleet(t *testing.T) *deviceFleet {
	f := &deviceFleet{newFleet(t), map[string]*resourcev1.ExactDeviceRequest{}}
	f.dispatcher.Devices = demand.Devices{
		Claim: func(string, string) (*resourcev1.ResourceClaim, error) { return &resourcev1.ResourceClaim{}, nil },
		Class: classGetter(nil),
		Template: func(namespace, name string) (*resourcev1.ResourceClaimTemplate, error) {
			return dratest.Template(namespace, name, f.requests[name]), nil
		},
	}
	for _, v := range f.views {
		_, v.Room.Devices = Nodes(nil, nil, dratest.Classes())
	}
	return f
}

// describe gives the last pool of a cluster a template.
func (f *deviceFleet) describe(cluster string, pools []devices.Pool) {
	v := f.views[cluster]
	template := dratest.Pack(f.t, pools)
	v.DeviceTemplates = append(v.DeviceTemplates, &fleetpb.DeviceTemplate{Id: template.ID, Pools: template.Packed})
	v.Pools[len(v.Pools)-1].DeviceTemplate = template.ID
}

// claim adds a workload whose pods have a claim with the request.
func (f *deviceFleet) claim(name string, pods int32, r *resourcev1.ExactDeviceRequest) {
	f.requests[name] = r
	wl := f.submit(name, pods)
	wl.Spec.PodSets[0].Template = claimingTemplate(name)
	wl.Status.ResourceRequests = []kueue.PodSetRequest{{Name: "main", Resources: capacity.Resources{gpu: int64(pods)}.List()}}
}

func claimingTemplate(name string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{Spec: corev1.PodSpec{ResourceClaims: []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimTemplateName: &name}}}}
}

// report makes a worker report a Ready node with these slices, on which so many pods with the request have room reserved.
func (f *deviceFleet) report(cluster string, published []*resourcev1.ResourceSlice, pods int32, r *resourcev1.ExactDeviceRequest) {
	classes := dratest.Classes()
	claims := f.dispatcher.Devices
	claims.Class = classGetter(classes)
	c := fit.Cluster{Devices: allocation.OfNodes(allocation.NewClasses(classes), claims.Claim, func(string) []*resourcev1.ResourceSlice { return published })}
	n := c.Node(builders.Node("n").Label(labelKind, "h100").Allocatable("cpu", "96").Obj(), nil)
	f.requests["promised"] = r
	n.Take(&fit.Pod{Profile: podneeds.ProfileOfPod(demand.PodOf("ns", new(claimingTemplate("promised")), claims))}, pods)
	report := f.views[cluster].Room
	report.Nodes, report.Devices = Nodes([]fit.Node{n}, nil, classes)
}

var anH100 = dratest.One(dratest.GPUClass, dratest.Is("model", "H100"))

func TestAJobGoesToTheClusterWhoseOfferingHasItsDevices(t *testing.T) {
	for name, c := range map[string]struct {
		east []devices.Pool
		says string
	}{
		"another model":   {dratest.GPUs("A100"), "no offering of the cluster fits them"},
		"unknown devices": {nil, "its devices are unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newDeviceFleet(t)
			f.offer("h100-cheap", "r1", 4, time.Minute, 1, "east")
			if c.east != nil {
				f.describe("east", c.east)
			}
			f.offer("h100-dear", "r1", 4, time.Minute, 9, "west")
			f.describe("west", dratest.GPUs("H100"))
			f.claim("a", 16, anH100)
			mentions(t, f.expect("a: west h100, 2 h100-dear/r1 for west")["a"], c.says)
		})
	}
}

func TestAJobGoesToAClusterThatCanLearnItsDevices(t *testing.T) {
	f := newDeviceFleet(t)
	f.offer("h100", "r1", 1, time.Minute, 1, "east")
	f.claim("a", 32, dratest.Share("20Gi"))
	f.expect("a: east h100, 1 h100/r1 for east")
}

func TestTheDispatcherKnowsTheFreeDevicesOfReadyNodes(t *testing.T) {
	tainted := devices.Slices(dratest.GPUs("H100"), "n")
	tainted[0].Spec.Devices[7].Taints = []resourcev1.DeviceTaint{{Key: "broken", Effect: resourcev1.DeviceTaintEffectNoSchedule}}
	for name, c := range map[string]struct {
		published      []*resourcev1.ResourceSlice
		reserved, free int32
		held, asked    *resourcev1.ExactDeviceRequest
	}{
		"GPUs of two classes": {devices.Slices(dratest.GPUs("H100"), "n"), 5, 3, dratest.One(dratest.GPUClass), dratest.One(dratest.H100Class)},
		"shares":              {devices.Slices(dratest.SharedGPUs(), "n"), 3, 26, dratest.Share("40Gi"), dratest.Share("20Gi")},
		"a tainted GPU":       {tainted, 1, 6, anH100, anH100},
	} {
		t.Run(name, func(t *testing.T) {
			f := newDeviceFleet(t)
			f.report("west", c.published, c.reserved, c.held)
			f.claim("a", c.free, c.asked)
			f.claim("b", 1, c.asked)
			f.expect("a: west h100", "b: NoCapacity")
		})
	}
}

func TestAJobWhoseClaimsCannotBeJudgedSaysWhyAndDelaysNoOther(t *testing.T) {
	f := newDeviceFleet(t)
	f.offer("h100", "r1", 1, time.Minute, 1, "east")
	f.describe("east", dratest.GPUs("H100"))
	f.claim("broken", 1, dratest.One(dratest.GPUClass, dratest.Is("colour", "green")))
	f.claim("classless", 1, dratest.One("missing"))
	f.claim("a", 8, anH100)
	lines := f.expect("broken: NoCapacity", "classless: NoCapacity", "a: east h100, 1 h100/r1 for east")
	mentions(t, lines["broken"], "no such key: colour")
	mentions(t, lines["classless"], "it has no DeviceClass")
}

func TestAWorkerThatReportsNoDevicesIsJudgedByCounts(t *testing.T) {
	f := newDeviceFleet(t)
	f.dispatcher.Devices.Class = classGetter(dratest.Classes())
	f.dispatcher.Devices.Classes = func() ([]*resourcev1.DeviceClass, error) { return dratest.Classes(), nil }
	f.views["west"].Room.Devices = nil
	f.empty("west", "h100", "r1", 1)
	f.offer("h100", "r1", 0, time.Minute, 1, "west")
	f.claim("a", 8, anH100)
	f.claim("b", 1, anH100)
	f.expect("a: west h100", "b: NoCapacity")
}

func TestAReportLeavesOutDevicesThatAreTooLarge(t *testing.T) {
	classes := dratest.Classes()
	classes[0].Spec.Selectors[0].CEL.Expression += strings.Repeat(" ", maxDeviceBytes)
	if rows, reported := Nodes([]fit.Node{{Free: capacity.Resources{"pods": 1}}}, nil, classes); len(rows) != 1 || reported != nil {
		t.Errorf("%d rows, devices: %t; want the row without devices", len(rows), reported != nil)
	}
}
