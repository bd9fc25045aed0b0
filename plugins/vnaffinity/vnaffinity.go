// Package vnaffinity is the scheduler plugin VNAffinity. It schedules pods by Virtual Nodes, in two roles that the plugin's args enable
// separately.
//
//   - Members distributes the pods of a WatchGroup so that the loss of a failure domain affects as few Virtual Nodes as possible.
//   - Objects schedules pods with a Virtual Node or a hash key near the member that owns the Virtual Node, or into a domain of its own.
//
// # Extension points
//
//   - PreFilter, AddPod, RemovePod and Filter enforce the limits of Members. They are skipped for other pods.
//   - PreScore reads the scheduler's snapshot once per pod. It is skipped for pods without a role.
//   - Score returns a cost for each node: the share of Virtual Nodes that would be lost with it, or the rank of its domain. NormalizeScore
//     compares the costs of all nodes.
//   - SignPod excludes pods with a role from batches, as each of them changes the scores of the next one.
//   - EventsToRegister returns the events after which a rejected pod may fit. The scheduler has no events of VirtualNodeSlices: the
//     plugin's own informer activates the pods.
//
// The plugin only reads caches.
//
// Start reading at spread and standings, which decide; members and objects provide their input.
package vnaffinity

import (
	"context"
	"fmt"
	"io"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Name of the plugin in the registry and in configurations.
const Name = "VNAffinity"

var decodeArgs = configv1alpha1.DecodeArgs[configv1alpha1.VNAffinityArgs]

// VNAffinity is a plugin that places pods by Virtual Nodes.
type VNAffinity struct {
	members *members // nil: disabled
	objects *objects // nil: disabled

	scorers []scorer

	stopped sync.WaitGroup
	stop    context.CancelFunc
}

// scorer is a role that prefers nodes. A pod is scored by the first role that does not skip it.
type scorer interface {
	preScore(context.Context, fwk.CycleState, *corev1.Pod, []fwk.NodeInfo) *fwk.Status
	score(fwk.CycleState, *corev1.Pod, fwk.NodeInfo) (int64, *fwk.Status)
	normalizeScore(fwk.CycleState, *corev1.Pod, fwk.NodeScoreList) *fwk.Status
	// serves returns whether the pod has the role.
	serves(*corev1.Pod) bool
}

var (
	_ fwk.PreFilterPlugin     = &VNAffinity{}
	_ fwk.PreFilterExtensions = &VNAffinity{}
	_ fwk.FilterPlugin        = &VNAffinity{}
	_ fwk.PreScorePlugin      = &VNAffinity{}
	_ fwk.ScorePlugin         = &VNAffinity{}
	_ fwk.ScoreExtensions     = &VNAffinity{}
	_ fwk.SignPlugin          = &VNAffinity{}
	_ fwk.EnqueueExtensions   = &VNAffinity{}
	_ io.Closer               = &VNAffinity{}
)

// Factory returns the plugin's factory. configFile returns the path of the scheduler's configuration, for errors; it may be nil.
func Factory(configFile func() string) func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
	return func(ctx context.Context, obj runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
		plugin, err := New(ctx, obj, handle)
		if err != nil && configFile != nil && configFile() != "" {
			return nil, fmt.Errorf("configuration file %s: pluginConfig %s: %w", configFile(), Name, err)
		}
		return plugin, err
	}
}

// New returns the plugin and starts its informers, which run until ctx ends.
func New(ctx context.Context, obj runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
	args, err := decodeArgs(obj)
	if err != nil {
		return nil, fmt.Errorf("args: %w", err)
	}
	logger := klog.LoggerWithName(klog.FromContext(ctx), Name)
	p := &VNAffinity{}
	ctx, p.stop = context.WithCancel(ctx)
	if args.Members == nil && args.Objects == nil {
		return p, nil
	}
	groups := newGroups(logger)
	if err := p.addRoles(args, handle, groups, logger); err != nil {
		return nil, err
	}
	run, err := groups.watch(handle.KubeConfig(), args)
	if err != nil {
		return nil, err
	}
	for _, informer := range run {
		p.stopped.Go(func() { informer(ctx) })
	}
	return p, nil
}

// addRoles adds the roles that the args enable.
func (p *VNAffinity) addRoles(
	args *configv1alpha1.VNAffinityArgs, handle fwk.Handle, groups *groups, logger klog.Logger,
) (err error) {
	if args.Members != nil {
		if p.members, err = newMembers(args.Members, handle, groups, logger); err != nil {
			return err
		}
		p.scorers = append(p.scorers, p.members)
	}
	if args.Objects != nil {
		if p.objects, err = newObjects(args.Objects, handle, groups); err != nil {
			return err
		}
		p.scorers = append(p.scorers, p.objects)
	}
	return nil
}

// Name returns name of the plugin. It is used in logs, etc.
func (p *VNAffinity) Name() string {
	return Name
}

// Close stops the plugin's informers.
func (p *VNAffinity) Close() error {
	p.stop()
	p.stopped.Wait()
	return nil
}

// hasLimits returns whether the plugin can reject nodes.
func (p *VNAffinity) hasLimits() bool {
	return p.members != nil && len(p.members.limits) > 0
}

// PreFilter reads the spread of a member's group. It skips other pods, and all pods if there are no limits.
func (p *VNAffinity) PreFilter(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo,
) (*fwk.PreFilterResult, *fwk.Status) {
	if !p.hasLimits() {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	return nil, p.members.prepare(ctx, state, pod)
}

// PreFilterExtensions returns AddPod and RemovePod.
func (p *VNAffinity) PreFilterExtensions() fwk.PreFilterExtensions {
	return p
}

// AddPod adds a pod to the node, for a simulation by preemption.
func (p *VNAffinity) AddPod(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, added fwk.PodInfo, node fwk.NodeInfo,
) *fwk.Status {
	if p.hasLimits() {
		p.members.count(state, pod, added.GetPod(), node, 1)
	}
	return nil
}

// RemovePod removes a pod from the node, for a simulation by preemption.
func (p *VNAffinity) RemovePod(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, removed fwk.PodInfo, node fwk.NodeInfo,
) *fwk.Status {
	if p.hasLimits() {
		p.members.count(state, pod, removed.GetPod(), node, -1)
	}
	return nil
}

// Filter rejects a node whose domain would exceed a limit.
func (p *VNAffinity) Filter(_ context.Context, state fwk.CycleState, pod *corev1.Pod, node fwk.NodeInfo) *fwk.Status {
	if p.hasLimits() {
		return p.members.filter(state, pod, node)
	}
	return nil
}

const scorerKey = "PreScore" + Name

// chosenScorer is the role that scores the pod of a scheduling cycle.
type chosenScorer struct{ scorer }

// Clone implements fwk.StateData. The state is immutable.
func (c chosenScorer) Clone() fwk.StateData { return c }

// PreScore chooses the role that scores the pod. It skips if there is none.
func (p *VNAffinity) PreScore(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, nodes []fwk.NodeInfo,
) *fwk.Status {
	for _, role := range p.scorers {
		if status := role.preScore(ctx, state, pod, nodes); !status.IsSkip() {
			state.Write(scorerKey, chosenScorer{scorer: role})
			return status
		}
	}
	return fwk.NewStatus(fwk.Skip)
}

func scorerOf(state fwk.CycleState) (scorer, *fwk.Status) {
	data, err := state.Read(scorerKey)
	if err != nil {
		return nil, fwk.AsStatus(fmt.Errorf("reading %q from the cycle's state: %w", scorerKey, err))
	}
	return data.(chosenScorer).scorer, nil
}

// Score returns the cost of a node.
func (p *VNAffinity) Score(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, node fwk.NodeInfo,
) (int64, *fwk.Status) {
	role, status := scorerOf(state)
	if status != nil {
		return 0, status
	}
	return role.score(state, pod, node)
}

// ScoreExtensions returns NormalizeScore.
func (p *VNAffinity) ScoreExtensions() fwk.ScoreExtensions {
	return p
}

// NormalizeScore converts costs to scores from 0 to 100.
func (p *VNAffinity) NormalizeScore(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, scores fwk.NodeScoreList,
) *fwk.Status {
	role, status := scorerOf(state)
	if status != nil {
		return status
	}
	return role.normalizeScore(state, pod, scores)
}

// SignPod adds nothing to the signature of a pod without a role. A pod with a role gets none, which excludes it from batches.
func (p *VNAffinity) SignPod(_ context.Context, pod *corev1.Pod) ([]fwk.SignFragment, *fwk.Status) {
	for _, role := range p.scorers {
		if role.serves(pod) {
			return nil, fwk.NewStatus(fwk.Unschedulable, "the pod's node depends on those of other pods with Virtual Nodes")
		}
	}
	return nil, nil
}

// EventsToRegister returns the events after which a rejected pod may fit.
func (p *VNAffinity) EventsToRegister(context.Context) ([]fwk.ClusterEventWithHint, error) {
	if !p.hasLimits() {
		return nil, nil
	}
	return p.members.events(), nil
}
