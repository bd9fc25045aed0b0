package simulate

import (
	"cmp"
	"context"
	"errors"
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
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/scheduling"
	"github.com/drover-sh/drover/internal/scheduling/podindex"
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
	// index spares the plugins for spreads and affinity a scan of all pods. It changes no result, so kube-scheduler has it, too.
	index  *podindex.Cluster
	logger klog.Logger
	random *rand.Rand
	// percentage of the nodes that have to be feasible for the search to end; 0: it depends on their number, as in kube-scheduler.
	percentage int
	// next is the node at which the search for the next pod starts.
	next int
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
	// refuses reports whether a node rejects the pod for a reason that no plugin knows.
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
	s := &scheduler{cache: newCache(ctx), snapshot: internalcache.NewEmptySnapshot(), index: podindex.NewCluster(), random: random,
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

// place selects a node for the pod like kube-scheduler. If there is none, it returns why each node was rejected, or nil if
// the next attempt tries other nodes.
func (s *scheduler) place(ctx context.Context, pod *corev1.Pod) (node string, statuses *framework.NodeToStatus, err error) {
	state := framework.NewCycleState()
	feasible, statuses, err := s.filter(ctx, state, pod)
	if err != nil {
		return "", nil, err
	}
	if len(feasible) == 0 {
		if _, missing := state.Read(podneeds.NodesLeftKey); missing == nil {
			return "", nil, nil
		}
		s.asking.postFilter(ctx, state, pod, statuses)
		return "", statuses, nil
	}
	if node, err = s.best(ctx, state, pod, feasible); err != nil {
		return "", nil, err
	}
	if s.planned != nil {
		s.planned.Reserve(ctx, state, pod, node)
	}
	return node, nil, s.devices.Reserve(ctx, state, pod, node).AsError()
}

func (s *scheduler) unreserve(ctx context.Context, pod *corev1.Pod, node string) {
	if s.planned != nil {
		s.planned.Unreserve(ctx, nil, pod, node)
	}
}

// errFilter ends an attempt although other nodes may be feasible, as in kube-scheduler. A selector of a claim can cause it.
var errFilter = errors.New("a filter has failed")

// filter returns as many feasible nodes as kube-scheduler looks for. If there is none, it returns why each node was rejected.
func (s *scheduler) filter(ctx context.Context, state fwk.CycleState, pod *corev1.Pod) ([]fwk.NodeInfo, *framework.NodeToStatus, error) {
	updateErr := s.cache.UpdateSnapshot(s.logger, s.snapshot)
	nodes, err := s.snapshot.NodeInfos().List()
	if err := cmp.Or(updateErr, err); err != nil {
		return nil, nil, err
	}
	s.index.Sync(state, nodes)
	statuses := framework.NewDefaultNodeToStatus()
	only, status, _ := s.framework.RunPreFilterPlugins(ctx, state, pod)
	if !status.IsSuccess() {
		statuses.SetAbsentNodesStatus(status)
		return nil, statuses, nil
	}
	if !only.AllNodes() {
		statuses.SetAbsentNodesStatus(fwk.NewStatus(fwk.UnschedulableAndUnresolvable, "node(s) were left out by a plugin"))
	}
	var feasible, full []fwk.NodeInfo
	var failure error
	try := func(info fwk.NodeInfo) {
		run := s.framework.RunFilterPlugins
		if len(s.nominated.pods[info.Node().Name]) > 0 {
			run = s.framework.RunFilterPluginsWithNominatedPods // it is slower
		}
		switch status := run(ctx, state, pod, info); {
		case status.Code() == fwk.Error:
			failure = fmt.Errorf("%w: %s", errFilter, status.Message())
		case !status.IsSuccess():
			statuses.Set(info.Node().Name, status)
		case s.refuses(info.Node(), pod):
			statuses.Set(info.Node().Name, rejectedByScenario())
		default:
			feasible = append(feasible, info)
		}
	}
	if name, ok := s.nominated.nodes[pod.UID]; ok {
		if info, err := s.snapshot.NodeInfos().Get(name); err == nil {
			try(info)
			if len(feasible) > 0 {
				return feasible, statuses, nil
			}
		}
	}
	requests := podneeds.RequestsOf(&pod.Spec)
	cpu := requests[corev1.ResourceCPU]
	memory := requests[corev1.ResourceMemory]
	enough := scheduling.FeasibleNodesToFind(len(nodes), s.percentage)
	for seen := 0; seen < len(nodes) && len(feasible) < enough; seen++ {
		info := nodes[s.next%len(nodes)]
		s.next = (s.next + 1) % len(nodes)
		all := info.GetAllocatable()
		used := info.GetRequested()
		switch {
		case !only.AllNodes() && !only.NodeNames.Has(info.Node().Name):
		case cpu > 0 && cpu > all.GetMilliCPU()-used.GetMilliCPU(), memory > 0 && memory > all.GetMemory()-used.GetMemory():
			full = append(full, info)
		default:
			try(info)
		}
	}
	// Most nodes are full. The plugins would reject them, too, but are much slower. Their reasons matter only if no node is feasible.
	if len(feasible) == 0 {
		for _, info := range full {
			try(info)
		}
	}
	return feasible, statuses, failure
}

// best returns one of the nodes with the highest score.
func (s *scheduler) best(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, feasible []fwk.NodeInfo) (node string, err error) {
	if len(feasible) == 1 {
		return feasible[0].Node().Name, nil
	}
	if status := s.framework.RunPreScorePlugins(ctx, state, pod, feasible); !status.IsSuccess() {
		return "", status.AsError()
	}
	scores, status := s.framework.RunScorePlugins(ctx, state, pod, feasible)
	best := int64(-1)
	equal := 0
	for _, score := range scores {
		switch {
		case score.TotalScore > best:
			node = score.Name
			best = score.TotalScore
			equal = 1
		case score.TotalScore == best:
			equal++
			if s.random.IntN(equal) == 0 {
				node = score.Name
			}
		}
	}
	return node, status.AsError()
}
