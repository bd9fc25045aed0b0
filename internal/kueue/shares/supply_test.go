package shares

import (
	"errors"
	"math"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/dra/dratest"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

const staleAfter = 3 * time.Minute

type offeringOption func(*fleetv1alpha1.AvailableCapacity)

// offering returns an offering with machines of 8 GPUs, which was observed a minute ago.
func available(kind string, machines int32, options ...offeringOption) fleetv1alpha1.AvailableCapacity {
	ac := builders.AvailableCapacity(kind, machines).Requires("kind", corev1.NodeSelectorOpIn, kind).Resources("nvidia.com/gpu", "8").Obj()
	ac.Status.ObservedTime = new(metav1.NewTime(now.Add(-time.Minute)))
	for _, option := range options {
		option(ac)
	}
	return *ac
}

func node(kind string) *builders.NodeBuilder {
	return builders.Node("n").Label("kind", kind).Provisioned().Allocatable("nvidia.com/gpu", "8")
}

func podWithTwoGPUs() *builders.PodBuilder {
	return builders.Pod("ns", "p").Requests("nvidia.com/gpu", "2").Node("n")
}

func upcoming(phase fleetv1alpha1.UpcomingNodePhase, node string) []fleetv1alpha1.UpcomingNode {
	u := builders.UpcomingNode("u").Resources("nvidia.com/gpu", "8").Phase(phase).Obj()
	u.Spec.Labels = map[string]string{"kind": "h100"}
	if node != "" {
		u.Status.NodeRef = &corev1.LocalObjectReference{Name: node}
	}
	return []fleetv1alpha1.UpcomingNode{*u}
}

var flavorsByKind = map[string]*kueue.ResourceFlavor{"h100": {Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"kind": "h100"}}}}

func TestMeasureCountsTheStock(t *testing.T) {
	type offerings = []fleetv1alpha1.AvailableCapacity
	const unknown = -1
	stale := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Status.ObservedTime.Time = now.Add(-time.Hour) }
	unobserved := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Status.ObservedTime = nil }
	rounded := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Stock = fleetv1alpha1.StockRounded }
	cloud := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Stock = fleetv1alpha1.StockUnknown }
	soldOut := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Availability = fleetv1alpha1.AvailabilityNone }
	under := func(name string, resource corev1.ResourceName, left, perNode float64) offeringOption {
		return func(ac *fleetv1alpha1.AvailableCapacity) {
			ac.Spec.Limits = append(ac.Spec.Limits, fleetv1alpha1.OfferingLimit{Name: name, Resource: resource, Left: left, PerNode: perNode})
		}
	}
	twoMachines := under("machines", "", 2, 1)
	pool := under("pool", gpus.Resource, 12, 8)
	oneExempt := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Limits[0].Exempt = 1 }
	noGPUs := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Resources = nil }
	for name, test := range map[string]struct {
		offerings offerings
		want      int64
	}{
		"the flavor's offerings":      {offerings{available("h100", 2), available("h100", 1), available("a100", 4)}, 24},
		"a shared limit of machines":  {offerings{available("h100", 2, twoMachines), available("h100", 2, twoMachines), available("h100", 1)}, 24},
		"a shared limit of GPUs":      {offerings{available("h100", 1, pool), available("h100", 1, pool)}, 8},
		"two separate limits":         {offerings{available("h100", 2, twoMachines), available("h100", 2, twoMachines), available("h100", 1, pool), available("h100", 1, pool)}, 24},
		"a limit above the others":    {offerings{available("h100", 1, pool, twoMachines), available("h100", 2, twoMachines)}, 16},
		"a limit of one zone":         {offerings{available("h100", 3, twoMachines, oneExempt), available("h100", 3, twoMachines, oneExempt)}, 32},
		"GPUs of one zone":            {offerings{available("h100", 2, pool, oneExempt), available("h100", 1, pool)}, 16},
		"a summary under a limit":     {offerings{available("h100", 1e6, cloud, under("pool", gpus.Resource, 4, 0))}, 4},
		"a rounded count":             {offerings{available("h100", 16, rounded)}, 19 * 8},
		"a cloud without a limit":     {offerings{available("h100", math.MaxInt32, cloud)}, math.MaxInt32 * 8},
		"a sold-out cloud":            {offerings{available("h100", 5, cloud, soldOut)}, 0},
		"a stale hint":                {offerings{available("h100", 2), available("h100", 1, stale)}, unknown},
		"a hint without a time":       {offerings{available("h100", 2, unobserved)}, unknown},
		"a stale one of other nodes":  {offerings{available("h100", 2), available("a100", 1, stale)}, 16},
		"no offering":                 {offerings{available("a100", 2)}, unknown},
		"no offering of the resource": {offerings{available("h100", 2, noGPUs)}, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			f := Fleet{Cluster: &booking.Cluster{Available: test.offerings, Nodes: func() []*corev1.Node { return nil }}, StaleAfter: staleAfter}
			supply, until := Measure(f, []Cell{gpus, {Flavor: "no such flavor", Resource: gpus.Resource}}, flavorsByKind, now)
			if test.want == unknown {
				if len(supply) > 0 || !until.IsZero() {
					t.Errorf("got %v until %s, want no supply", supply, until)
				}
				return
			}
			if len(supply) != 1 || supply[gpus] != (Supply{Total: test.want}) || until.Sub(now) != staleAfter-time.Minute {
				t.Errorf("got %v until %s, want %d until the hint is stale", supply, until, test.want)
			}
		})
	}
}

func TestMeasureCountsWhatKueueCanUseOfANode(t *testing.T) {
	ready := node("h100").Ready().Obj()
	ofKueue := podWithTwoGPUs().Label(podsets.LabelPodSet, "main").Obj()
	for name, test := range map[string]struct {
		node     *corev1.Node
		pod      *corev1.Pod
		upcoming []fleetv1alpha1.UpcomingNode
		// want is on nodes, and launched on those that arrive.
		want, launched int64
	}{
		"an empty node":                 {node: ready, want: 8},
		"another flavor":                {node: node("a100").Ready().Obj(), want: 0},
		"a pod of a workload":           {node: ready, pod: ofKueue, want: 8},
		"a foreign pod":                 {node: ready, pod: podWithTwoGPUs().Obj(), want: 6},
		"one that can be preempted":     {node: ready, pod: podWithTwoGPUs().Priority(-1).Obj(), want: 8},
		"one that is terminating":       {node: ready, pod: podWithTwoGPUs().Terminating(now).Obj(), want: 8},
		"one that has ended":            {node: ready, pod: podWithTwoGPUs().Phase(corev1.PodSucceeded).Obj(), want: 8},
		"a pod of a DaemonSet":          {node: ready, pod: podWithTwoGPUs().Priority(-1).Daemon("d").Obj(), want: 6},
		"a cordoned node":               {node: node("h100").Ready().Unschedulable().Obj(), want: 0},
		"a cordoned node of a workload": {node: node("h100").Ready().Unschedulable().Obj(), pod: ofKueue, want: 2},
		"a node that is not Ready":      {node: node("h100").Obj(), want: 0},
		"a node that returns to the stock": {
			node: node("h100").Ready().Unschedulable().Taint(fleetv1alpha1.TaintReclaiming, "", corev1.TaintEffectNoSchedule).Obj(), want: 8,
		},
		"a launch":                    {upcoming: upcoming(fleetv1alpha1.UpcomingNodeProvisioning, ""), launched: 8},
		"a failed launch":             {upcoming: upcoming(fleetv1alpha1.UpcomingNodeFailed, ""), want: 0},
		"a launch that has its Node":  {node: node("h100").Obj(), upcoming: upcoming(fleetv1alpha1.UpcomingNodeProvisioning, "n"), launched: 8},
		"a launch that has succeeded": {node: ready, upcoming: upcoming(fleetv1alpha1.UpcomingNodeReady, "n"), want: 8},
	} {
		t.Run(name, func(t *testing.T) {
			c := &booking.Cluster{Available: []fleetv1alpha1.AvailableCapacity{available("h100", 1)}, Upcoming: test.upcoming}
			c.Nodes = func() []*corev1.Node {
				if test.node == nil {
					return nil
				}
				return []*corev1.Node{test.node}
			}
			if test.pod != nil {
				c.Pods = []*corev1.Pod{test.pod}
			}
			supply, _ := Measure(Fleet{Cluster: c, StaleAfter: staleAfter}, []Cell{gpus}, flavorsByKind, now)
			if want := (Supply{Total: test.want + test.launched + 8, OnNodes: test.want}); supply[gpus] != want {
				t.Errorf("got %+v, want %+v", supply[gpus], want)
			}
		})
	}
}

func TestMeasureCountsTheDevicesOfMappedClasses(t *testing.T) {
	described := func(ac *fleetv1alpha1.AvailableCapacity) {
		ac.Spec.NodeTemplate.Devices = dratest.Pack(t, dratest.GPUs("H100")).Packed
	}
	cell := Cell{Flavor: "h100", Resource: "example.com/gpu"}
	for name, test := range map[string]struct {
		mapping  string
		offering fleetv1alpha1.AvailableCapacity
		want     int64
		invalid  bool
	}{
		"the stock, a launch and a node": {"example.com/gpu=" + dratest.GPUClass, available("h100", 2, described), 32, false},
		"unknown devices":                {"example.com/gpu=" + dratest.GPUClass, available("h100", 2), 0, false},
		"no mapping":                     {"", available("h100", 2, described), 0, false},
		"no such class":                  {"example.com/gpu=other", available("h100", 2, described), 0, true},
	} {
		scheme := runtime.NewScheme()
		utilruntime.Must(errors.Join(clientgoscheme.AddToScheme(scheme), fleetv1alpha1.AddToScheme(scheme)))
		launch := upcoming(fleetv1alpha1.UpcomingNodeProvisioning, "")[0]
		launch.Spec.Resources = nil
		objects := fake.NewClientBuilder().WithScheme(scheme).WithObjects(&test.offering, &launch,
			builders.Node("n").Label("kind", "h100").Ready().Obj(), devices.Slices(dratest.GPUs("H100"), "n")[0])
		for _, class := range dratest.Classes() {
			objects.WithObjects(class)
		}
		reader := objects.Build()
		clusterReader := booking.ClusterReader{Devices: booking.DevicesOf(reader)}
		cluster, err := clusterReader.Read(t.Context(), reader)
		if err != nil {
			t.Fatal(err)
		}
		flavor := flavorsByKind["h100"].DeepCopy()
		flavor.Name = "h100"
		flavor.Annotations = map[string]string{AnnotationDeviceClasses: test.mapping}
		classes, err := DeviceClassesOf(flavor, cluster.DeviceClasses())
		fleet := Fleet{Cluster: cluster, StaleAfter: staleAfter, Classes: map[string]DeviceClasses{"h100": classes}}
		supply, _ := Measure(fleet, []Cell{cell}, map[string]*kueue.ResourceFlavor{"h100": flavor}, now)
		if got, known := supply[cell]; got.Total != test.want || known != (test.want > 0) || (err != nil) != test.invalid {
			t.Errorf("%s: got %v and the error %v, want %d", name, supply, err, test.want)
		}
	}
}
