package search

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/features"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	intree "k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/scheduling"
)

// A reuse says for which other pods or nodes a result of a plugin holds.
type reuse int

const (
	// noneInParallel is for plugins that the search does not know. They run for each node, in parallel, as in kube-scheduler.
	noneInParallel reuse = iota
	// noneInOrder is for plugins that read state outside of the snapshot, and are too quick to gain from goroutines.
	noneInOrder
	// forEqualPods is for plugins that read only the pod and the node.
	forEqualPods
	// forEqualNodes is for plugins that have a podindex.View.
	forEqualNodes
)

// filterReuse and scoreReuse have the plugins that the search knows. Read a plugin's source again when Kubernetes is updated.
var (
	filterReuse = map[string]reuse{
		names.NodeUnschedulable: forEqualPods,
		names.NodeName:          forEqualPods,
		names.TaintToleration:   forEqualPods,
		names.NodeAffinity:      forEqualPods,
		names.NodePorts:         forEqualPods,
		names.NodeResourcesFit:  forEqualPods,
		names.PodTopologySpread: forEqualNodes,
		names.InterPodAffinity:  forEqualNodes,
		"PlannedNodes":          noneInOrder,
		"SharedNodes":           noneInOrder,
	}
	scoreReuse = map[string]reuse{
		names.TaintToleration:                 forEqualPods,
		names.NodeAffinity:                    forEqualPods,
		names.NodeResourcesFit:                forEqualPods,
		names.NodeResourcesBalancedAllocation: forEqualPods,
		names.ImageLocality:                   forEqualPods, // it also reads the number of nodes: see class.setNodeCount
		names.DynamicResources:                forEqualPods, // for a pod without devices: see canSearchFor
		names.PodTopologySpread:               forEqualNodes,
		names.InterPodAffinity:                forEqualNodes,
		names.VolumeBinding:                   noneInOrder,
		"PlannedNodes":                        noneInOrder,
	}
	// knownPostFilters neither keep nor change the statuses of the nodes, and preempt only pods with a lower priority.
	knownPostFilters = sets.New(names.DefaultPreemption, names.DynamicResources, "CapacityRequest", "SharedNodes", "Coscheduling")
)

// profile has the plugins of one scheduler profile, sorted by how their results can be reused.
type profile struct {
	framework  framework.Framework
	percentage int
	// localFilters are the leading filters whose results hold for equal pods. otherFilters are the remaining ones. Both are in
	// the profile's order, because the first filter that rejects a node gives the reason.
	localFilters []fwk.FilterPlugin
	otherFilters []*filter
	scorers      []*scorer

	hasOnlyKnownPostFilters bool
	classes                 *classes
	lastFailure             failure
}

type filter struct {
	name   string
	reuse  reuse
	plugin fwk.FilterPlugin // nil if only the framework can call it
	memo   memo[*fwk.Status]
}

type scorer struct {
	name   string
	reuse  reuse
	plugin fwk.ScorePlugin // nil with noneInParallel, which the framework calls
	weight int64
	// column is the plugin's place in nodeResults.scores, if it is reused for equal pods.
	column int
	memo   memo[int64]
}

func newProfile(ctx context.Context, f framework.Framework, settings *config.KubeSchedulerProfile, options Options) (*profile, error) {
	p := &profile{framework: f, percentage: int(ptr.Deref(cmp.Or(f.PercentageOfNodesToScore(), options.PercentageOfNodesToScore), 0))}
	plugins := options.Instances.of(f)
	enabled := f.ListPlugins()
	for _, e := range enabled.Filter.Enabled {
		p.addFilter(e.Name, plugins)
	}
	imageColumn := noColumn
	columns := 0
	for _, e := range enabled.Score.Enabled {
		s := &scorer{name: e.Name, reuse: scoreReuse[e.Name], weight: int64(e.Weight)}
		if err := s.findPlugin(ctx, f, settings, plugins); err != nil {
			return nil, err
		}
		if s.reuse == forEqualPods {
			s.column = columns
			columns++
		}
		if s.name == names.ImageLocality {
			imageColumn = s.column
		}
		p.scorers = append(p.scorers, s)
	}
	p.classes = newClasses(imageColumn)
	isUnknown := func(e config.Plugin) bool { return !knownPostFilters.Has(e.Name) }
	p.hasOnlyKnownPostFilters = !slices.ContainsFunc(enabled.PostFilter.Enabled, isUnknown)
	return p, nil
}

func (p *profile) addFilter(name string, plugins []fwk.Plugin) {
	plugin, found := find[fwk.FilterPlugin](plugins, name)
	switch how := filterReuse[name]; {
	case !found:
		p.otherFilters = append(p.otherFilters, &filter{name: name})
	case how != forEqualPods:
		p.otherFilters = append(p.otherFilters, &filter{name: name, reuse: how, plugin: plugin})
	case len(p.otherFilters) == 0:
		p.localFilters = append(p.localFilters, plugin)
	default:
		p.otherFilters = append(p.otherFilters, &filter{name: name, reuse: noneInOrder, plugin: plugin})
	}
}

// findPlugin sets the plugin. The framework does not show in-tree plugins that only score, so those get a second instance with the same args.
func (s *scorer) findPlugin(ctx context.Context, f framework.Framework, settings *config.KubeSchedulerProfile, plugins []fwk.Plugin) error {
	if s.reuse == noneInParallel {
		return nil
	}
	if plugin, found := find[fwk.ScorePlugin](plugins, s.name); found {
		s.plugin = plugin
		return nil
	}
	factory := intree.NewInTreeRegistry()[s.name]
	if factory == nil {
		s.reuse = noneInParallel
		return nil
	}
	plugin, err := factory(ctx, scheduling.ArgsOf(settings, s.name), f)
	if err != nil {
		return fmt.Errorf("creating plugin %s: %w", s.name, err)
	}
	s.plugin = plugin.(fwk.ScorePlugin)
	return nil
}

// canSearchFor reports whether the search handles the pod. Otherwise kube-scheduler's own search does, with the index.
func (p *profile) canSearchFor(pod *corev1.Pod) bool {
	f := p.framework
	if !f.HasFilterPlugins() || !f.HasScorePlugins() {
		return false
	}
	isResize := pod.Spec.NodeName != ""
	isAsked := func(e fwk.Extender) bool { return (e.IsFilter() || e.IsPrioritizer()) && e.IsInterested(pod) }
	return !isResize && !slices.ContainsFunc(f.Extenders(), isAsked) && !p.usesDevices(pod)
}

// usesDevices reports whether the pod gets devices by dynamic resource allocation. Their use does not change a node's generation.
func (p *profile) usesDevices(pod *corev1.Pod) bool {
	if len(pod.Spec.ResourceClaims) > 0 {
		return true
	}
	manager := p.framework.SharedDRAManager()
	if manager == nil || !utilfeature.DefaultFeatureGate.Enabled(features.DRAExtendedResource) {
		return false
	}
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			for name := range containers[i].Resources.Requests {
				if manager.DeviceClassResolver().GetDeviceClass(name) != nil {
					return true
				}
			}
		}
	}
	return false
}
