package simulate

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	fwk "k8s.io/kube-scheduler/framework"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/exclusions"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// unknownPlugin is the name of the filter that applies NodeBehaviour.Rejects.
const unknownPlugin = "Unknown"

// rejectedByScenario is the status of that filter.
func rejectedByScenario() *fwk.Status {
	return fwk.NewStatus(fwk.Unschedulable, "node(s) cannot run the pod").WithPlugin(unknownPlugin)
}

// rejects reports whether nodes with this behaviour reject the pod.
func (b *NodeBehaviour) rejects(pod *corev1.Pod) bool {
	return len(b.Rejects) > 0 && labels.SelectorFromSet(b.Rejects).Matches(labels.Set(pod.Labels))
}

// asking asks the scheduler's filters about new nodes, as the plugin CapacityRequest does. To the FilterRunner, it is a framework that also has
// the filter of the scenario.
type asking struct {
	c       *cluster
	cloud   *cloud
	filters *exclusions.FilterRunner
	// filtered: the scenario has a filter.
	filtered bool
}

// startAsking makes Drover's scheduler ask its filters. kube-scheduler has no plugin that could.
func startAsking(c *cluster, cloud *cloud) {
	if c.Scheduler != schedulerDrover {
		return
	}
	a := &asking{c: c, cloud: cloud,
		filtered: slices.ContainsFunc(slices.Collect(maps.Values(cloud.behaviours)), func(b *NodeBehaviour) bool { return len(b.Rejects) > 0 })}
	a.filters = exclusions.NewFilterRunner(a, offeredTo(c), c.judge.Profile, c.agenda)
	c.scheduler.asking = a
}

// offeredTo returns a function that lists the cluster's AvailableCapacity.
func offeredTo(c *cluster) func() []*fleetv1alpha1.AvailableCapacity {
	return func() []*fleetv1alpha1.AvailableCapacity { return offered(c.published) }
}

// ListPlugins implements exclusions.Framework.
func (a *asking) ListPlugins() *schedulerconfig.Plugins {
	plugins := a.c.scheduler.framework.ListPlugins()
	if a.filtered {
		plugins.Filter.Enabled = append(plugins.Filter.Enabled, schedulerconfig.Plugin{Name: unknownPlugin})
	}
	return plugins
}

// RunFilterPlugins implements exclusions.Framework.
func (a *asking) RunFilterPlugins(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, info fwk.NodeInfo) *fwk.Status {
	status := a.c.scheduler.framework.RunFilterPlugins(ctx, state, pod, info)
	if status.IsSuccess() && a.filtered && !state.GetSkipFilterPlugins().Has(unknownPlugin) && a.cloud.behaviours.of(a.poolOf(info.Node())).rejects(pod) {
		return rejectedByScenario()
	}
	return status
}

// poolOf returns the pool of a template node. If its labels are those of no domain, the pool is that of its zone.
func (a *asking) poolOf(node *corev1.Node) pool {
	p := pool{offering: node.Annotations[exclusions.AnnotationOffering], domain: node.Labels[corev1.LabelTopologyZone]}
	matched := 0
	for i := range a.cloud.offerings {
		if o := &a.cloud.offerings[i]; o.Name == p.offering {
			for _, d := range o.Domains {
				if len(d.Labels) > matched && labels.SelectorFromSet(d.Labels).Matches(labels.Set(node.Labels)) {
					p.domain = d.Name
					matched = len(d.Labels)
				}
			}
		}
	}
	return p
}

// offered returns what the manager writes into AvailableCapacity about the nodes of the feed's offerings. No event of a scenario changes that.
func offered(feed *fleetpb.FeedState) (all []*fleetv1alpha1.AvailableCapacity) {
	for _, o := range feed.GetOfferings() {
		shape := feed.GetShapes()[o.GetShape()]
		allocatable, err := capacity.ParseResources(shape.GetResources())
		must(err)
		ac := &fleetv1alpha1.AvailableCapacity{}
		ac.Name = o.GetName()
		ac.Spec.Resources = fleetv1alpha1.ResourceList(allocatable.List())
		ac.Spec.NodeTemplate.Labels = shape.GetLabels()
		ac.Spec.Requirements = podneeds.Profile{Requirements: wire.RequirementsFromProto(o.GetRequirements())}.RequestSpec().Requirements
		ac.Spec.OptionalLabels = o.GetOptionalLabels()
		ac.Spec.Summarizes = o.GetSummarizes()
		ac.Spec.NodeTemplate.Taints, err = wire.TaintsFromProto(shape.GetTaints())
		must(err)
		all = append(all, ac)
	}
	return all
}

// postFilter asks about a pod that fits on no node, and updates the requests of the pods whose answer has changed. Without nodes, a scheduler
// calls no plugin.
func (a *asking) postFilter(ctx context.Context, state fwk.CycleState, failed *corev1.Pod, statuses *framework.NodeToStatus) {
	if a == nil || statuses.Len() == 0 || podneeds.IsDaemonPod(failed) {
		return
	}
	for _, changed := range a.filters.Ask(ctx, state, failed) {
		if p := a.c.pod(client.ObjectKeyFromObject(changed)); p != nil && p.phase == unbound && p.requested {
			if decision := a.c.decide(p, nil); decision.Request {
				a.c.writeRequest(p, decision)
			}
		}
	}
}

// answered returns the profile with the exclusions for the pod, if they are known.
func (a *asking) answered(pod *corev1.Pod, profile podneeds.Profile) podneeds.Profile {
	if a == nil {
		return profile
	}
	if answer := a.filters.Answer(pod); answer != nil {
		profile.Exclusions = answer.Exclusions
	}
	return profile
}
