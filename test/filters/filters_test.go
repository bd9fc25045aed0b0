// Package filters compares internal/capacity/fit and the planner with the filter plugins of kube-scheduler, in small random clusters.
// differences_test.go lists where they may differ.
//
// Start reading at TestFitAgreesWithTheFilters and TestThePlannerAgreesWithTheFilters.
package filters

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"k8s.io/client-go/informers"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/testing/defaults"
	"k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	"k8s.io/kubernetes/pkg/scheduler/metrics"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// filters runs kube-scheduler's own plugins, except those for volumes and devices.
type filters struct {
	ctx       context.Context
	framework framework.Framework
	// view is the cluster that the plugins see. Each call replaces it.
	view *view
}

type view struct{ *cache.Snapshot }

func newFilters(t *testing.T) *filters {
	t.Helper()
	metrics.Register() // the framework counts
	factory := informers.NewSharedInformerFactory(nil, 0)
	for _, n := range namespaces {
		if err := factory.Core().V1().Namespaces().Informer().GetStore().Add(n); err != nil {
			t.Fatal(err)
		}
	}
	enabled := &config.Plugins{}
	for _, name := range []string{names.PrioritySort, names.DefaultBinder, names.NodeUnschedulable, names.TaintToleration, names.NodeAffinity,
		names.NodePorts, names.NodeResourcesFit, names.PodTopologySpread, names.InterPodAffinity} {
		enabled.MultiPoint.Enabled = append(enabled.MultiPoint.Enabled, config.Plugin{Name: name})
	}
	f := &filters{ctx: t.Context(), view: &view{cache.NewEmptySnapshot()}}
	var err error
	f.framework, err = frameworkruntime.NewFramework(f.ctx, plugins.NewInTreeRegistry(),
		&config.KubeSchedulerProfile{SchedulerName: "default", Plugins: enabled, PluginConfig: defaults.PluginConfigsV1},
		frameworkruntime.WithInformerFactory(factory), frameworkruntime.WithSnapshotSharedLister(f.view), frameworkruntime.WithParallelism(1))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// refusals returns why the filters refuse the pending pod, by node. The reason is empty if they accept it.
func (f *filters) refusals(c *cluster) map[string]string {
	f.view.Snapshot = cache.NewSnapshot(slices.DeleteFunc(slices.Clone(c.running), podneeds.IsTerminal), c.nodes)
	state := framework.NewCycleState()
	_, before, _ := f.framework.RunPreFilterPlugins(f.ctx, state, c.pending)
	refusals := map[string]string{}
	for _, n := range c.nodes {
		status := before
		if status.IsSuccess() {
			info, _ := f.view.NodeInfos().Get(n.Name)
			status = f.framework.RunFilterPlugins(f.ctx, state, c.pending, info)
		}
		if status.Code() == fwk.Error {
			panic(fmt.Sprintf("%v in\n%s", status.AsError(), c)) // the generator has made an invalid pod
		}
		refusals[n.Name] = status.Message()
	}
	return refusals
}

// accepting returns the names of the nodes on which the filters accept the pending pod.
func (f *filters) accepting(c *cluster) (nodes []string) {
	refusals := f.refusals(c)
	for _, n := range c.nodes {
		if refusals[n.Name] == "" {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// admitted returns how many pods like the pending one the filters accept on a node, one after the other, up to c.replicas.
func (f *filters) admitted(c *cluster, node string) (pods int32) {
	for ; pods < c.replicas && f.refusals(c)[node] == ""; pods++ {
		c = c.withReplicaOn(node)
	}
	return pods
}
