package exclusions

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
	fwk "k8s.io/kube-scheduler/framework"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/latest"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	"k8s.io/kubernetes/pkg/scheduler/metrics"
	clocktesting "k8s.io/utils/clock/testing"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const (
	zone         = corev1.LabelTopologyZone
	rack         = fleetv1alpha1.LabelRack
	instanceType = corev1.LabelInstanceTypeStable
)

// rule is the Filter method of a plugin.
type rule func(*corev1.Pod, *corev1.Node) *fwk.Status

// rejects returns a rule that rejects the nodes with a value of a label.
func rejects(key, value string) rule {
	return func(_ *corev1.Pod, node *corev1.Node) *fwk.Status {
		if node.Labels[key] == value {
			return fwk.NewStatus(fwk.Unschedulable, "not "+value)
		}
		return nil
	}
}

type filterPlugin struct {
	name string
	rule rule
}

func (p filterPlugin) Name() string { return p.name }
func (p filterPlugin) Filter(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, info fwk.NodeInfo) *fwk.Status {
	return p.rule(pod, info.Node())
}

// rig is a FilterRunner with the default plugins of kube-scheduler, and one more for each rule.
type rig struct {
	framework.Framework
	t       testing.TB
	runner  *FilterRunner
	clock   *clocktesting.FakePassiveClock
	offered []*fleetv1alpha1.AvailableCapacity
	// runs counts the nodes on which filters were run.
	runs int
}

type options struct {
	rules   []rule
	args    map[string]runtime.Object
	nodes   []*corev1.Node
	pods    []*corev1.Pod
	objects []runtime.Object
}

func offering(name, cpu string, zones ...string) *builders.AvailableCapacityBuilder {
	return builders.AvailableCapacity(name, 1).Resources("cpu", cpu).Label(instanceType, name).
		Requires(instanceType, capacity.OperatorIn, name).Requires(zone, capacity.OperatorIn, zones...)
}

func newRig(t testing.TB, o options) *rig {
	t.Helper()
	metrics.Register()
	config, err := latest.Default()
	if err != nil {
		t.Fatal(err)
	}
	profile := &config.Profiles[0]
	registry := plugins.NewInTreeRegistry()
	var enabled []schedulerconfig.Plugin
	for _, p := range profile.Plugins.MultiPoint.Enabled {
		if p.Name != names.DynamicResources && p.Name != names.NodeVolumeLimits { // they need managers
			enabled = append(enabled, p)
		}
	}
	for i, rule := range o.rules {
		p := filterPlugin{fmt.Sprint("Rule", i), rule}
		registry[p.name] = func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) { return p, nil }
		enabled = append(enabled, schedulerconfig.Plugin{Name: p.name})
	}
	profile.Plugins.MultiPoint.Enabled = enabled
	for i, c := range profile.PluginConfig {
		if args := o.args[c.Name]; args != nil {
			profile.PluginConfig[i].Args = args
		}
	}
	client := fake.NewClientset(o.objects...)
	factory := informers.NewSharedInformerFactory(client, 0)
	r := &rig{t: t, clock: clocktesting.NewFakePassiveClock(time.Unix(1_000_000, 0)), offered: []*fleetv1alpha1.AvailableCapacity{
		offering("small", "4", "a", "b", "c").Obj(), offering("large", "16", "a", "b", "c").Obj(),
	}}
	r.Framework, err = frameworkruntime.NewFramework(t.Context(), registry, profile, frameworkruntime.WithClientSet(client),
		frameworkruntime.WithInformerFactory(factory), frameworkruntime.WithSnapshotSharedLister(internalcache.NewSnapshot(o.pods, o.nodes)))
	if err != nil {
		t.Fatal(err)
	}
	factory.Start(t.Context().Done())
	factory.WaitForCacheSync(t.Context().Done())
	t.Cleanup(factory.Shutdown)
	r.runner = NewFilterRunner(r, func() []*fleetv1alpha1.AvailableCapacity { return r.offered }, podneeds.ProfileOfPod, r.clock)
	return r
}

func (r *rig) RunFilterPlugins(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, info fwk.NodeInfo) *fwk.Status {
	r.runs++
	return r.Framework.RunFilterPlugins(ctx, state, pod, info)
}

// fail is a scheduling cycle in which the pod fits on no node. It returns the answer, and how many pods have another one than before.
func (r *rig) fail(pod *corev1.Pod) (answer *demand.Answer, changed int) {
	r.t.Helper()
	state := framework.NewCycleState()
	if _, status, _ := r.RunPreFilterPlugins(r.t.Context(), state, pod); !status.IsSuccess() {
		r.t.Fatal(status)
	}
	skipped := state.GetSkipFilterPlugins().Clone()
	changed = len(r.runner.Ask(r.t.Context(), state, pod))
	if !skipped.Equal(state.GetSkipFilterPlugins()) {
		r.t.Error("the state of the cycle was changed")
	}
	return r.runner.Answer(pod), changed
}

func (r *rig) wait(d time.Duration) { r.clock.SetTime(r.clock.Now().Add(d)) }

func web(name string) *corev1.Pod {
	pod := builders.Pod("ns", name).UID(name).Requests("cpu", "1").Obj()
	pod.Labels = map[string]string{"app": "web"}
	return pod
}

func inZones(zones ...string) []podneeds.Exclusion {
	return []podneeds.Exclusion{{Requirements: []capacity.Requirement{{Key: zone, Operator: capacity.OperatorIn, Values: zones}}}}
}
