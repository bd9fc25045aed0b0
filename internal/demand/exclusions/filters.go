package exclusions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// Framework runs the plugins of a scheduler profile. The Handle that kube-scheduler gives to a plugin has these methods.
type Framework interface {
	ListPlugins() *schedulerconfig.Plugins
	RunFilterPlugins(context.Context, fwk.CycleState, *corev1.Pod, fwk.NodeInfo) *fwk.Status
}

// neverAsked are the plugins whose rules a profile expresses, and those that can only judge a node that exists.
var neverAsked = sets.New(
	names.NodeName, names.NodeUnschedulable, names.TaintToleration, names.NodePorts, names.NodeResourcesFit, names.VolumeZone, "PlannedNodes",
	names.VolumeRestrictions, names.VolumeBinding, names.NodeVolumeLimits, names.DynamicResources, names.NodeDeclaredFeatures, "SharedNodes",
)

// filters runs Filter plugins on template nodes.
type filters struct {
	framework Framework
	// all has the names of the Filter plugins. It is set at the first use, as the framework is not complete while it creates plugins.
	all []string
	// addsAffinity: the addedAffinity of NodeAffinity rejects some of the templates in affinityOf.
	addsAffinity bool
	affinityOf   *templates
}

// unexpressed returns the plugins that have a rule for the pod that its profile does not express.
func (f *filters) unexpressed(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, current func() *templates) (plugins []string) {
	if f.all == nil {
		for _, p := range f.framework.ListPlugins().Filter.Enabled {
			f.all = append(f.all, p.Name)
		}
	}
	for _, name := range f.all {
		switch {
		case neverAsked.Has(name), state.GetSkipFilterPlugins().Has(name):
		case name == names.PodTopologySpread && len(pod.Spec.TopologySpreadConstraints) > 0: // else it has default constraints
		case name == names.InterPodAffinity && expressesAffinity(pod):
		case name == names.NodeAffinity && !f.hasAddedAffinity(ctx, current()):
		default:
			plugins = append(plugins, name)
		}
	}
	return plugins
}

// maxTerms is how many terms of affinity, or of anti-affinity, every profile has room for.
const maxTerms = 8

// expressesAffinity reports whether the pod's profile has all of its required affinity and anti-affinity to pods.
func expressesAffinity(pod *corev1.Pod) bool {
	a := pod.Spec.Affinity
	switch {
	case a == nil:
		return true
	case a.PodAntiAffinity != nil && len(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > maxTerms:
		return false
	case a.PodAffinity == nil || len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) == 0:
		return true
	}
	// A profile has no terms of which it depends on the labels of the namespace whether they select the pod itself.
	p := podneeds.ProfileOfPod(pod)
	return len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) <= maxTerms && (len(p.Joins) > 0 || (p.Group != nil && p.Group.TopologyKey != ""))
}

// hasAddedAffinity reports whether NodeAffinity rejects a template for a pod without rules. A plugin cannot read the arguments of another.
func (f *filters) hasAddedAffinity(ctx context.Context, t *templates) bool {
	if t != nil && t != f.affinityOf {
		rejected, _ := f.run(ctx, framework.NewCycleState(), &corev1.Pod{}, names.NodeAffinity, t)
		f.addsAffinity = slices.Contains(rejected, true)
		f.affinityOf = t
	}
	return f.addsAffinity
}

// ask returns the answer of the plugins. It ignores a plugin that rejects all nodes that suit the profile, as the plugin may only be unable
// to judge a node that does not exist. The autoscaler then finds out by launching nodes.
func (f *filters) ask(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, profile podneeds.Profile, plugins []string, t *templates,
) *demand.Answer {
	var suitable []int
	for i, node := range t.nodes {
		if node.suits(&profile) {
			suitable = append(suitable, i)
		}
	}
	if len(suitable) == 0 {
		return &demand.Answer{} // the profile says that already
	}
	leavesNone := func(rejected []bool) bool {
		return !slices.ContainsFunc(suitable, func(i int) bool { return !rejected[i] })
	}
	refused := make([]bool, len(t.nodes))
	var ignored, reasons []string
	for _, plugin := range plugins {
		rejected, why := f.run(ctx, state.Clone(), pod, plugin, t)
		first := slices.IndexFunc(suitable, func(i int) bool { return rejected[i] })
		if first >= 0 {
			reasons = append(reasons, plugin+": "+why[suitable[first]].Message())
		}
		if leavesNone(rejected) {
			ignored = append(ignored, reasons[len(reasons)-1])
			continue
		}
		for i := range refused {
			refused[i] = refused[i] || rejected[i]
		}
	}
	if t.partial { // the filters may accept an offering that they have not seen
		ignored = nil
		reasons = nil
	}
	if leavesNone(refused) {
		return &demand.Answer{Warning: warning(reasons)}
	}
	return &demand.Answer{Exclusions: profile.WithExclusions(compress(t, refused)...).Exclusions, Warning: warning(ignored)}
}

func warning(reasons []string) string {
	if len(reasons) == 0 {
		return ""
	}
	return fmt.Sprintf("the scheduler rejects a template of every new node that the pod could use (%s); "+
		"the autoscaler tries nodes all the same, as a real node may be accepted", strings.Join(reasons, "; "))
}

// run runs one plugin on all templates, and changes the state. A node on which the plugin fails is not rejected, and after a panic neither
// are the remaining ones: the plugin was not written for nodes that do not exist.
func (f *filters) run(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, plugin string, t *templates,
) (rejected []bool, why []*fwk.Status) {
	rejected = make([]bool, len(t.nodes))
	why = make([]*fwk.Status, len(t.nodes))
	var failure error
	defer func() {
		if r := recover(); r != nil {
			failure = fmt.Errorf("panic: %v", r)
		}
		if failure != nil {
			klog.FromContext(ctx).Error(failure, "A Filter plugin failed on a template node", "plugin", plugin, "pod", klog.KObj(pod))
		}
	}()
	state.SetSkipFilterPlugins(sets.New(f.all...).Delete(plugin))
	for i, node := range t.nodes {
		why[i] = f.framework.RunFilterPlugins(ctx, state, pod, node.info)
		rejected[i] = why[i].IsRejected()
		if !rejected[i] {
			failure = cmp.Or(failure, why[i].AsError())
		}
	}
	return rejected, why
}
