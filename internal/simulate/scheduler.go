package simulate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"
	resourceslicetracker "k8s.io/dynamic-resource-allocation/resourceslice/tracker"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/latest"
	configscheme "k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/dynamicresources"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/nodevolumelimits"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	"k8s.io/kubernetes/pkg/scheduler/metrics"
	"k8s.io/kubernetes/pkg/scheduler/util/assumecache"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/scheduling/podindex"
	"github.com/drover-sh/drover/internal/scheduling/search"
	"github.com/drover-sh/drover/manifests"
	"github.com/drover-sh/drover/plugins/capacityrequest"
	"github.com/drover-sh/drover/plugins/plannednodes"
	"github.com/drover-sh/drover/plugins/sharednodes"
	"github.com/drover-sh/drover/plugins/untriedfirst"
)

// scheduler places pods with the plugins of kube-scheduler, but without preemption.
type scheduler struct {
	framework framework.Framework
	cache     internalcache.Cache
	snapshot  *internalcache.Snapshot
	// plugins runs the filters and scores of the framework, less often. That changes no result, so kube-scheduler has it, too.
	plugins *search.Runner
	logger  klog.Logger
	random  *rand.Rand
	// percentage of the nodes that have to be feasible for the search to end; 0: it depends on their number, as in kube-scheduler.
	percentage int
	// next is the node at which the search for the next pod starts.
	next int
	// lists are those of the last attempt.
	lists nodeLists
	// devices allocates devices to claims. allocated has these claims until the pod is bound.
	devices   devicePlugin
	allocated []*resourcev1.ResourceClaim
	// planned is Drover's plugin PlannedNodes; nil for a stock kube-scheduler.
	planned *plannednodes.PlannedNodes
	// asking is nil for a stock kube-scheduler, too.
	asking *asking
	// reservation is how long that plugin keeps the room of a plan.
	reservation time.Duration
	// activated: the plugin has requested another attempt.
	activated bool
	// nominated has the pods that the manager has nominated.
	nominated nominated
	// refuses reports whether a node rejects the pod for a reason that no plugin knows. It is nil as long as no node does.
	refuses func(node *corev1.Node, pod *corev1.Pod) bool
}

// devicePlugin is kube-scheduler's plugin DynamicResources.
type devicePlugin interface {
	fwk.PreEnqueuePlugin
	fwk.ReservePlugin
}

// configOf returns the configuration of a scheduler: kube-scheduler's defaults, or the file of the chart.
func configOf(name string) (*schedulerconfig.KubeSchedulerConfiguration, error) {
	if name != schedulerDrover {
		return latest.Default()
	}
	config := &schedulerconfig.KubeSchedulerConfiguration{}
	if err := runtime.DecodeInto(configscheme.Codecs.UniversalDecoder(), manifests.SchedulerConfig(), config); err != nil {
		return nil, err
	}
	// This plugin writes to the API server. cluster.request takes its place, with the same Judge.
	postFilter := &config.Profiles[0].Plugins.PostFilter
	postFilter.Enabled = slices.DeleteFunc(postFilter.Enabled, func(p schedulerconfig.Plugin) bool { return p.Name == capacityrequest.Name })
	// A simulated cluster has only one scheduler.
	isSharedNodes := func(p schedulerconfig.Plugin) bool { return p.Name == sharednodes.Name }
	postFilter.Enabled = slices.DeleteFunc(postFilter.Enabled, isSharedNodes)
	multiPoint := &config.Profiles[0].Plugins.MultiPoint
	multiPoint.Enabled = slices.DeleteFunc(multiPoint.Enabled, isSharedNodes)
	return config, nil
}

func newScheduler(ctx context.Context, name string, o *objects, random *rand.Rand, clock clock.WithTicker) (*scheduler, error) {
	metrics.Register() // the cache counts
	config, err := configOf(name)
	if err != nil {
		return nil, fmt.Errorf("reading the configuration of scheduler %s: %w", name, err)
	}
	registry := plugins.NewInTreeRegistry()
	maps.Copy(registry, podindex.Registry())
	profile := &config.Profiles[0]
	podindex.Enable(profile)
	all := &profile.Plugins.MultiPoint
	all.Enabled = slices.DeleteFunc(all.Enabled, func(p schedulerconfig.Plugin) bool { return p.Name == defaultpreemption.Name })
	s := &scheduler{cache: newCache(ctx), snapshot: internalcache.NewEmptySnapshot(), random: random,
		logger: klog.FromContext(ctx), percentage: int(ptr.Deref(cmp.Or(profile.PercentageOfNodesToScore, config.PercentageOfNodesToScore), 0))}
	tracker, err := resourceslicetracker.StartTracker(ctx, o.trackerOptions())
	if err != nil {
		return nil, fmt.Errorf("watching ResourceSlices: %w", err)
	}
	claims := assumecache.NewAssumeCache(s.logger, o.factory.Resource().V1().ResourceClaims().Informer(), "ResourceClaim", "", nil)
	dra := dynamicresources.NewDRAManager(ctx, claims, tracker, o.factory)
	if byResource, ok := dra.DeviceClassResolver().(cache.ResourceEventHandler); ok {
		if _, err := o.factory.Resource().V1().DeviceClasses().Informer().AddEventHandler(byResource); err != nil {
			return nil, fmt.Errorf("watching DeviceClasses: %w", err)
		}
	}
	newDevices := registry[dynamicresources.Name]
	registry[dynamicresources.Name] = func(ctx context.Context, args runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
		plugin, err := newDevices(ctx, args, handle)
		s.devices, _ = plugin.(devicePlugin)
		return plugin, err
	}
	registry[untriedfirst.Name] = untriedfirst.New
	registry[plannednodes.Name] = func(ctx context.Context, raw runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
		args, err := configv1alpha1.DecodeArgs[configv1alpha1.PlannedNodesArgs](raw)
		if err != nil {
			return nil, err
		}
		s.reservation = args.ReservationTime.Duration
		s.planned, err = plannednodes.NewPlugin(ctx, handle, s.reservation, clock)
		return s.planned, err
	}
	instances := search.RecordInstances(registry)
	s.framework, err = frameworkruntime.NewFramework(ctx, registry, profile,
		frameworkruntime.WithPodActivator(s),
		frameworkruntime.WithPodNominator(&s.nominated),
		frameworkruntime.WithParallelism(1),
		frameworkruntime.WithInformerFactory(o.factory),
		frameworkruntime.WithSnapshotSharedLister(s.snapshot),
		frameworkruntime.WithSharedDRAManager(draManager{
			SharedDRAManager: dra,
			allocated:        func(c *resourcev1.ResourceClaim) { s.allocated = append(s.allocated, c) },
		}),
		frameworkruntime.WithSharedCSIManager(nodevolumelimits.NewCSIManager(o.factory.Storage().V1().CSINodes().Lister())),
		frameworkruntime.WithLogger(s.logger),
	)
	if err != nil {
		return nil, fmt.Errorf("creating kube-scheduler's plugins: %w", err)
	}
	if s.plugins, err = search.NewRunner(ctx, s.framework, profile, instances); err != nil {
		return nil, fmt.Errorf("preparing kube-scheduler's plugins: %w", err)
	}
	return s, nil
}

// Activate implements PodActivator.
func (s *scheduler) Activate(klog.Logger, map[string]*corev1.Pod) { s.activated = true }

// held reports whether a plugin or a gate keeps the pod out of the queue.
func (s *scheduler) held(ctx context.Context, pod *corev1.Pod) bool {
	return len(pod.Spec.SchedulingGates) > 0 || (s.planned != nil && !s.planned.PreEnqueue(ctx, pod).IsSuccess())
}

// lacksClaim reports whether a ResourceClaim of the pod does not exist. kube-scheduler keeps such a pod out of its queue, and so never
// marks it as unschedulable.
func (s *scheduler) lacksClaim(ctx context.Context, pod *corev1.Pod) bool {
	return !s.devices.PreEnqueue(ctx, pod).IsSuccess()
}

func (s *scheduler) unreserve(ctx context.Context, pod *corev1.Pod, node string) {
	if s.planned != nil {
		s.planned.Unreserve(ctx, nil, pod, node)
	}
}
