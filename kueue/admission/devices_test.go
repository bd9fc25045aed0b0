package admission

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/dra/dratest"
)

var (
	anH100     = dratest.One(dratest.GPUClass, dratest.Is("model", "H100"))
	aPartition = dratest.One(dratest.MIGClass, dratest.Is("profile", "1g.10gb"))
	aQuarter   = dratest.Share("20Gi")
)

// withDriver returns a fleetOverTime with the DeviceClasses, and an offering with so many nodes whose devices are unknown.
func withDriver(t *testing.T, spec fleetv1alpha1.CapacityCheckConfigSpec, stock int32) *fleetOverTime {
	t.Helper()
	l := newTimeline(t, spec, exact, stock)
	l.cluster.Devices = booking.DevicesOf(l.client)
	for _, class := range dratest.Classes() {
		l.create(class)
	}
	return l
}

// describe gives the offering a template.
func (l *fleetOverTime) describe(pools []devices.Pool) {
	l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) {
		ac.Spec.NodeTemplate.Devices = dratest.Pack(l.t, pools).Packed
	})
}

// readyWithoutDriver adds a Ready node that has no GPUs among its allocatable resources.
func (l *fleetOverTime) readyWithoutDriver(name string) {
	l.create(builders.Node(name).Label("type", "h100").Machine(name).Allocatable("cpu", "96", "pods", "110").Ready().Obj())
}

func (l *fleetOverTime) publish(node string, pools []devices.Pool) {
	for _, slice := range devices.Slices(pools, node) {
		l.create(slice)
	}
}

// claiming returns a workload whose pods have a claim with the request.
func (l *fleetOverTime) claiming(name string, pods int32, r *resourcev1.ExactDeviceRequest) *kueue.Workload {
	l.create(dratest.Template(name, "gpu", r))
	wl := changed(reservedFor(name, pods, 0), requesting("cpu", "1"))
	podSpec(wl).ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimTemplateName: new("gpu")}}
	return wl
}

// claimCases are pods that fill one node.
var claimCases = map[string]struct {
	request *resourcev1.ExactDeviceRequest
	pools   []devices.Pool
	pods    int32
}{
	"a model":                    {anH100, dratest.GPUs("H100"), 8},
	"a class that is not listed": {dratest.One(dratest.H100Class), dratest.GPUs("H100"), 8},
	"a MIG profile":              {aPartition, dratest.Partitions(), 56},
	"a share of memory":          {aQuarter, dratest.SharedGPUs(), 32},
}

func TestTheTemplateOfAnOfferingSaysHowManyPodsFit(t *testing.T) {
	for name, c := range claimCases {
		t.Run(name, func(t *testing.T) {
			l := withDriver(t, defaultSpec, 1)
			l.describe(c.pools)
			l.submit(l.claiming("w", c.pods, c.request))
			l.expect("w", kueue.CheckStateReady, "1 × gpu-h100")
			l.submit(l.claiming("more", 1, c.request))
			l.is("more", assess.ReasonCapacityShort, 0, keepsQuota)
		})
	}
}

// The stock has one node, and its driver needs minutes.
func TestAWorkloadLaunchesANodeWithUnknownDevicesAndWaitsForItsDriver(t *testing.T) {
	for name, c := range claimCases {
		for _, spec := range []fleetv1alpha1.CapacityCheckConfigSpec{defaultSpec, provisionMode} {
			t.Run(fmt.Sprint(name, spec.Mode), func(t *testing.T) {
				l := withDriver(t, spec, 1)
				l.submit(l.claiming("w", c.pods, c.request))
				l.is("w", assess.ReasonProvisioning, int(c.pods), keepsQuota)
				for _, cr := range l.requests() {
					if cr.Spec.Devices == nil {
						t.Fatalf("request %s has no claims", cr.Name)
					}
				}
				l.acknowledge()
				l.count(0)
				l.launch("learning", 1, fleetv1alpha1.UpcomingNodeLaunched)
				l.pass()
				l.after(time.Minute)
				l.is("w", assess.ReasonProvisioning, int(c.pods), keepsQuota)

				l.remove(&fleetv1alpha1.UpcomingNode{ObjectMeta: metav1.ObjectMeta{Namespace: "fleet-system", Name: "n1"}})
				l.readyWithoutDriver("n1")
				l.pass()
				l.after(2 * time.Minute)
				l.is("w", assess.ReasonProvisioning, int(c.pods), keepsQuota)

				l.publish("n1", c.pools)
				l.pass()
				l.expect("w", kueue.CheckStateReady, "1 node is Ready and has room: n1")
			})
		}
	}
}

func TestUpcomingNodesHaveTheDevicesOfTheirOffering(t *testing.T) {
	l := withDriver(t, provisionMode, 1)
	l.describe(dratest.SharedGPUs())
	l.submit(l.claiming("w", 32, aQuarter))
	l.acknowledge()
	l.count(0)
	l.launch("w", 1, fleetv1alpha1.UpcomingNodeLaunched)
	l.pass()
	l.after(time.Minute)
	l.is("w", assess.ReasonProvisioning, 32, keepsQuota)
}

func TestAGuessAdmitsNoWorkloadOnTheNewNodeOfAnother(t *testing.T) {
	l := withDriver(t, defaultSpec, 1)
	l.submit(changed(reservedFor("first", 1, 0), requesting("cpu", "1")))
	l.expect("first", kueue.CheckStateReady, "1 × gpu-h100")
	l.submit(l.claiming("w", 1, anH100))
	l.is("w", assess.ReasonProvisioning, 1, keepsQuota)
	l.expect("w", kueue.CheckStatePending, "the devices of its new nodes are unknown")
}

func TestTwoClassesShareTheGPUsOfAReadyNode(t *testing.T) {
	l := withDriver(t, defaultSpec, 0)
	l.readyWithoutDriver("n")
	l.publish("n", dratest.GPUs("H100"))
	claim := &resourcev1.ResourceClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "other", Name: "gpu"}}
	claim.Status.Allocation = &resourcev1.AllocationResult{}
	claim.Status.Allocation.Devices.Results = []resourcev1.DeviceRequestAllocationResult{{Driver: "gpu.nvidia.com", Pool: "n-0000", Device: "gpu-3"}}
	pod := builders.Pod("other", "running").Node("n").Obj()
	pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimName: &claim.Name}}
	l.create(claim, pod)

	l.submit(l.claiming("any", 4, dratest.One(dratest.GPUClass)))
	l.expect("any", kueue.CheckStateReady, "Ready nodes have room")
	l.submit(l.claiming("four", 4, dratest.One(dratest.H100Class)))
	l.is("four", assess.ReasonCapacityShort, 0, keepsQuota)
	l.submit(l.claiming("three", 3, dratest.One(dratest.H100Class)))
	l.expect("three", kueue.CheckStateReady, "Ready nodes have room")
}

func TestDevicesRejectAWorkloadOnlyIfTheOfferingListsTooFew(t *testing.T) {
	claims := func(r *resourcev1.ExactDeviceRequest) func(*fleetOverTime) *kueue.Workload {
		return func(l *fleetOverTime) *kueue.Workload { return l.claiming("w", 1, r) }
	}
	requests := func(name corev1.ResourceName, amount string) func(*fleetOverTime) *kueue.Workload {
		return func(*fleetOverTime) *kueue.Workload { return changed(reservedFor("w", 1, 0), requesting(name, amount)) }
	}
	for name, c := range map[string]struct {
		workload func(*fleetOverTime) *kueue.Workload
		pools    []devices.Pool
		offering func(*fleetv1alpha1.AvailableCapacity)

		reason   string
		requests int
	}{
		"another model": {workload: claims(anH100), pools: dratest.GPUs("A100"), reason: reasonNoDevices},
		"nothing suggests GPUs": {workload: claims(anH100), reason: reasonNoDevices,
			offering: func(ac *fleetv1alpha1.AvailableCapacity) { delete(ac.Spec.Resources, "nvidia.com/gpu") }},
		"a summary with another model": {workload: claims(anH100), pools: dratest.GPUs("A100"), reason: assess.ReasonProvisioning, requests: 1,
			offering: func(ac *fleetv1alpha1.AvailableCapacity) {
				ac.Spec.Summarizes = 2
				ac.Spec.Stock = unknown
			}},
		"a missing class":                  {workload: claims(dratest.One("missing")), reason: reasonClassMissing},
		"a container asks for a class":     {workload: requests("deviceclass.resource.kubernetes.io/h100", "1"), reason: reasonNoDevices},
		"the template has that class":      {workload: requests("deviceclass.resource.kubernetes.io/h100", "1"), pools: dratest.GPUs("H100"), reason: assess.ReasonCapacityPromised},
		"more GPUs than an offering lists": {workload: requests("nvidia.com/gpu", "9"), pools: dratest.GPUs("H100"), reason: assess.ReasonPodTooLarge},
		"a resource of no class":           {workload: requests("example.com/fpga", "1"), reason: assess.ReasonCapacityShort},
	} {
		t.Run(name, func(t *testing.T) {
			l := withDriver(t, defaultSpec, 9)
			if c.pools != nil {
				l.describe(c.pools)
			}
			if c.offering != nil {
				l.changeOffering(c.offering)
			}
			l.submit(c.workload(l))
			l.is("w", c.reason, c.requests, c.reason != assess.ReasonPodTooLarge)
		})
	}
}

func TestAnErrorOfASelectorShowsInItsWorkloadAndDelaysNoOther(t *testing.T) {
	for name, prepare := range map[string]func(*fleetOverTime){
		"on an offering": func(l *fleetOverTime) {
			l.count(1)
			l.describe(dratest.GPUs("H100"))
		},
		"on a Ready node": func(l *fleetOverTime) {
			l.readyWithoutDriver("n")
			l.publish("n", dratest.GPUs("H100"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := withDriver(t, defaultSpec, 0)
			prepare(l)
			l.submit(l.claiming("broken", 8, dratest.One(dratest.GPUClass, dratest.Is("colour", "green"))))
			l.expect("broken", kueue.CheckStatePending, "its ResourceClaims cannot be evaluated")
			l.expect("broken", kueue.CheckStatePending, "no such key: colour")
			l.submit(l.claiming("w", 8, anH100))
			l.expect("w", kueue.CheckStateReady, "")
		})
	}
}

// Kueue may charge several classes, or the memory of a share, under the name of one resource.
func TestTheQuotaOfAClaimAddsNoDevices(t *testing.T) {
	l := withDriver(t, defaultSpec, 1)
	l.describe(dratest.SharedGPUs())
	wl := l.claiming("w", 32, aQuarter)
	wl.Status.Admission.PodSetAssignments[0].ResourceUsage = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("640")}
	l.submit(wl)
	l.expect("w", kueue.CheckStateReady, "1 × gpu-h100")
}

func TestPodsTakeOverRequestsThatWereWrittenWithoutClaims(t *testing.T) {
	l := withDriver(t, provisionMode, 1)
	l.submit(l.claiming("w", 1, dratest.One(dratest.GPUClass)))
	for _, cr := range l.requests() {
		l.update(&cr, func() { cr.Spec.Devices = nil })
	}
	l.acknowledge()
	l.readyWithoutDriver("n")
	l.publish("n", dratest.GPUs("H100"))
	l.pass()
	l.expect("w", kueue.CheckStateReady, "has room")
	l.admit("w")
	pod := l.podOf("w", "p", "")
	pod.Spec.ResourceClaims = podSpec(l.workload("w")).ResourceClaims
	l.create(pod)
	l.pass()
	l.is("w", assess.ReasonNodesReady, 1, keepsQuota)
	for _, cr := range l.requests() {
		if owner := cr.OwnerReferences[0].Name; owner != "p" || cr.Spec.Devices != nil {
			t.Errorf("the request belongs to %s and has the claims %v, expected the same request for pod p", owner, cr.Spec.Devices)
		}
	}
}

func TestTheSchedulerPreemptsForCPUsAndNotForClaims(t *testing.T) {
	for pods, want := range map[int32]string{7: reasonPreempting, 8: assess.ReasonCapacityShort} {
		l := withDriver(t, defaultSpec, 0)
		l.create(priorityClasses()...)
		l.describe(dratest.GPUs("H100"))
		l.readyWithoutDriver("n")
		l.publish("n", dratest.GPUs("H100"))
		slice := devices.Slices(dratest.GPUs("H100"), "n")[0].Spec
		claim := &resourcev1.ResourceClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "low", Name: "gpu"}, Spec: dratest.Template("", "", anH100).Spec.Spec}
		claim.Status.Allocation = &resourcev1.AllocationResult{Devices: resourcev1.DeviceAllocationResult{Results: []resourcev1.DeviceRequestAllocationResult{
			{Request: claim.Spec.Devices.Requests[0].Name, Driver: slice.Driver, Pool: slice.Pool.Name, Device: slice.Devices[0].Name},
		}}}
		low := builders.Pod("low", "low").Requests("cpu", "96").Node("n").Obj()
		low.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimName: &claim.Name}}
		l.create(claim, low)
		l.submit(changed(l.claiming("w", pods, anH100), podsOfClass("urgent")))
		l.is("w", want, 0, keepsQuota)
	}
}
