package integration

import (
	"context"
	"reflect"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/events"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	schedulerscheme "k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	"k8s.io/kubernetes/pkg/scheduler/profile"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/go-logr/logr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/manifests"
	"github.com/drover-sh/drover/plugins/capacityrequest"
	"github.com/drover-sh/drover/plugins/plannednodes"
	"github.com/drover-sh/drover/plugins/sharednodes"
	"github.com/drover-sh/drover/plugins/untriedfirst"
)

// closedZone is a Filter plugin that no part of Drover knows. It rejects the nodes of zone-a.
type closedZone struct{}

func (closedZone) Name() string { return "ClosedZone" }

func (closedZone) Filter(_ context.Context, _ fwk.CycleState, _ *corev1.Pod, info fwk.NodeInfo) *fwk.Status {
	if info.Node().Labels[corev1.LabelTopologyZone] == "zone-a" {
		return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, "node(s) were in a closed zone")
	}
	return nil
}

// The cheap nodes are in zone-a.
const offeringsWithAClosedZone = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: cheap, allocatable: {cpu: "16", memory: 64Gi}, cost: 1, domains: [{name: zone-a, stock: 20}]}
- {name: dear, allocatable: {cpu: "16", memory: 64Gi}, cost: 2, domains: [{name: zone-a, stock: 20}, {name: zone-b, stock: 20}]}
`

func TestPodsRunAlthoughAnUnknownFilterRefusesAZone(t *testing.T) {
	f := startFleet(t, fleetOptions{without: []string{"scheduler"}, offerings: offeringsWithAClosedZone,
		autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
			// The autoscaler must not find the zone by its own trials, and launches only for pending pods.
			c.Policy.SettleTime.Duration = 2 * waitTimeout
			c.Policy.ConsolidationDelay.Duration = time.Hour
		},
		manager: func(c *configv1alpha1.ManagerConfiguration) { c.Backstop.Delay.Duration = waitTimeout }})
	ns := namespace(t, "unknown-filter")
	waitAvailable(t, "dear", 40)
	waitAvailable(t, "cheap", 20)
	f.runSchedulerWith(closedZone{})

	// Without nodes the scheduler calls no plugin, so the back-stop writes the request, and the first node is in zone-a.
	replicas(t, ns, "first", 1, requests("cpu", "15"))
	waitRunning(t, ns, "first", 1)
	var all fleetv1alpha1.CapacityRequestList
	failure := list(t.Context(), &all, client.InNamespace(ns))
	want := []fleetv1alpha1.Exclusion{{Requirements: []fleetv1alpha1.NodeSelectorRequirement{
		{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{"zone-a"}}}}}
	if len(all.Items) != 1 || !reflect.DeepEqual(all.Items[0].Spec.Exclusions, want) {
		t.Errorf("requests %+v %s, want one with the exclusions %+v", all.Items, failure, want)
	}

	// With nodes it is asked before the first request.
	replicas(t, ns, "second", 4, requests("cpu", "14"))
	waitRunning(t, ns, "second", 4)
	found, failure := nodes(t.Context())
	if zones := valuesOf(found, corev1.LabelTopologyZone); zones["zone-a"] > 1 || zones["zone-b"] != 5 {
		t.Errorf("nodes by zone: %v %s, want five in zone-b and at most the first in zone-a", zones, failure)
	}
}

// runSchedulerWith runs the scheduler of the chart with one more plugin in this process, with the permissions of its ServiceAccount.
func (f *fleet) runSchedulerWith(plugin fwk.Plugin) {
	t := f.t
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	config := &schedulerconfig.KubeSchedulerConfiguration{}
	must(runtime.DecodeInto(schedulerscheme.Codecs.UniversalDecoder(), manifests.SchedulerConfig(), config))
	enabled := &config.Profiles[0].Plugins.MultiPoint.Enabled
	*enabled = append(*enabled, schedulerconfig.Plugin{Name: plugin.Name()})
	rest, err := clientcmd.BuildConfigFromFlags("", f.kubeconfig("scheduler"))
	must(err)
	rest.QPS = -1 // no limit
	clients := kubernetes.NewForConfigOrDie(rest)
	informers := scheduler.NewInformerFactory(clients, 0)
	broadcaster := events.NewBroadcaster(&events.EventSinkImpl{Interface: clients.EventsV1()}) // not started, so that there are no events

	ctx, stop := context.WithCancel(klog.NewContext(context.Background(), logr.Discard()))
	var running sync.WaitGroup
	t.Cleanup(func() {
		stop()
		running.Wait()
		informers.Shutdown()
		broadcaster.Shutdown()
	})
	var planned plannednodes.Profiles
	s, err := scheduler.New(ctx, clients, informers, nil, profile.NewRecorderFactory(broadcaster), scheduler.WithKubeConfig(rest),
		scheduler.WithProfiles(config.Profiles...), scheduler.WithFrameworkOutOfTreeRegistry(frameworkruntime.Registry{
			capacityrequest.Name: capacityrequest.Factory(nil, planned.Requested),
			plannednodes.Name:    planned.New,
			sharednodes.Name:     sharednodes.Factory(),
			untriedfirst.Name:    untriedfirst.New,
			plugin.Name():        func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) { return plugin, nil },
		}))
	must(err)
	informers.Start(ctx.Done())
	informers.WaitForCacheSync(ctx.Done())
	must(s.WaitForHandlersSync(ctx))
	running.Go(func() { s.Run(ctx) })
}
