// Package vnaffinity is the scheduler plugin VNAffinity. It schedules pods by Virtual Nodes. A Virtual Node is a part of the objects of a
// sharded controller, and a member is the replica of that controller that owns it.
//
// The plugin has two roles, which its args enable separately:
//
//   - Members spreads the pods of a WatchGroup, so that the loss of a failure domain affects as few Virtual Nodes as possible.
//   - Objects handles pods that have a Virtual Node label or a hash key. It schedules them near the member that owns the Virtual Node, or into a
//     domain chosen by hashing the Virtual Node.
//
// Members counts Virtual Nodes and not pods, because counting pods is wrong with weights, and after a crash or a scale-up. Pods of another revision
// only break ties: if they counted fully, a hard limit could block a rolling update. So a canary and the stable revision together may be uneven by
// one member.
//
// # In a profile
//
// The weight 20 outweighs the default plugins in most clusters. The hard limit does not depend on the weight. Set percentageOfNodesToScore to 100,
// or the scheduler may miss the best domain in a cluster with more than 100 nodes. If both roles apply to a pod, it is placed as a member.
// kube-scheduler can still batch pods without a role that fill a node each, if PodTopologySpread has defaultingType: List.
//
// # Figures
//
// In a simulation with 5,000 pods, 500 keys and 12 racks, 93% to 100% of the pods ran in the rack of their key, depending on their order:
//
//	go test -run 'CacheLocality|OrdersOfArrival' -v ./plugins/vnaffinity
//
// The plugin does not measurably slow down pods without a role (within about 5%, on 500 nodes and two Xeon cores):
//
//	go test -run '^$' -bench Affinity -benchtime 1x -timeout 30m ./bench/...
//
// # Extension points
//
//   - PreFilter, AddPod, RemovePod and Filter enforce the limits of the Members role. Pods that are not members skip them.
//   - PreScore reads the scheduler's snapshot once per pod. Pods without a role skip it.
//   - Score returns a cost for each node. For Members, the cost is the share of Virtual Nodes that would be lost with the node's domain. For
//     Objects, it is the rank of the node's domain. NormalizeScore converts the costs to scores.
//   - SignPod excludes pods with a role from batches, because each of these pods changes the scores for the next one.
//   - EventsToRegister returns the events after which a rejected pod may fit. The scheduler has no events for VirtualNodeSlices, so the
//     plugin's own informer activates the pods when a slice changes.
//
// The plugin only reads caches.
//
// Start reading at spread.go for Members, and at ranking.go for Objects. These files make the decisions. members.go and objects.go provide
// their input.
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

// Name is the name of the plugin used in the plugin registry and configurations.
const Name = "VNAffinity"

var decodeArgs = configv1alpha1.DecodeArgs[configv1alpha1.VNAffinityArgs]

// VNAffinity is a plugin that places pods by Virtual Nodes.
type VNAffinity struct {
	members *membersRole // nil if the role is disabled
	objects *objectsRole // nil if the role is disabled
	// roles lists the enabled roles. A pod is scored by the first role that does not skip it.
	roles []role

	// cancel stops the informers.
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
}

// role scores nodes for one kind of pod. It is implemented by membersRole and objectsRole.
type role interface {
	// appliesTo reports whether the role handles the pod.
	appliesTo(*corev1.Pod) bool
	preScore(context.Context, fwk.CycleState, *corev1.Pod, []fwk.NodeInfo) *fwk.Status
	score(fwk.CycleState, *corev1.Pod, fwk.NodeInfo) (int64, *fwk.Status)
	normalizeScore(fwk.CycleState, *corev1.Pod, fwk.NodeScoreList) *fwk.Status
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

// Factory returns the plugin's factory. configFile returns the path of the scheduler's configuration file, which is added to error
// messages. It may be nil.
func Factory(configFile func() string) func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
	return func(ctx context.Context, obj runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
		plugin, err := New(ctx, obj, handle)
		if err == nil {
			return plugin, nil
		}
		if configFile == nil || configFile() == "" {
			return nil, err
		}
		return nil, fmt.Errorf("configuration file %s: pluginConfig %s: %w", configFile(), Name, err)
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
	ctx, p.cancel = context.WithCancel(ctx)
	if args.Members == nil && args.Objects == nil {
		return p, nil
	}
	groups := newGroupCache(logger)
	if err := p.addRoles(args, handle, groups, logger); err != nil {
		return nil, err
	}
	informers, err := groups.newInformers(handle.KubeConfig(), args)
	if err != nil {
		return nil, err
	}
	for _, runInformer := range informers {
		p.goroutines.Go(func() { runInformer(ctx) })
	}
	return p, nil
}

// addRoles adds the roles that the args enable.
func (p *VNAffinity) addRoles(
	args *configv1alpha1.VNAffinityArgs, handle fwk.Handle, groups *groupCache, logger klog.Logger,
) (err error) {
	if args.Members != nil {
		if p.members, err = newMembersRole(args.Members, handle, groups, logger); err != nil {
			return err
		}
		p.roles = append(p.roles, p.members)
	}
	if args.Objects != nil {
		if p.objects, err = newObjectsRole(args.Objects, handle, groups); err != nil {
			return err
		}
		p.roles = append(p.roles, p.objects)
	}
	return nil
}

// Name returns name of the plugin. It is used in logs, etc.
func (p *VNAffinity) Name() string {
	return Name
}

// Close stops the plugin's informers.
func (p *VNAffinity) Close() error {
	p.cancel()
	p.goroutines.Wait()
	return nil
}

// hasLimits reports whether maxShareLostPerDomain is configured. Only then can the plugin reject nodes.
func (p *VNAffinity) hasLimits() bool {
	return p.members != nil && len(p.members.limits) > 0
}

// PreFilter computes how the pod's WatchGroup is spread over the failure domains. It returns Skip if the pod is not a member of a group, or
// if no limits are configured.
func (p *VNAffinity) PreFilter(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo,
) (*fwk.PreFilterResult, *fwk.Status) {
	if !p.hasLimits() {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	return nil, p.members.ensureSpread(ctx, state, pod)
}

// PreFilterExtensions returns the plugin itself, which implements AddPod and RemovePod.
func (p *VNAffinity) PreFilterExtensions() fwk.PreFilterExtensions {
	return p
}

// AddPod updates the cycle's state when the scheduler simulates adding a pod to the node, for example during preemption.
func (p *VNAffinity) AddPod(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, added fwk.PodInfo, node fwk.NodeInfo,
) *fwk.Status {
	if p.hasLimits() {
		p.members.updateSpread(state, pod, added.GetPod(), node, 1)
	}
	return nil
}

// RemovePod updates the cycle's state when preemption simulates removing a pod from the node.
func (p *VNAffinity) RemovePod(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, removed fwk.PodInfo, node fwk.NodeInfo,
) *fwk.Status {
	if p.hasLimits() {
		p.members.updateSpread(state, pod, removed.GetPod(), node, -1)
	}
	return nil
}

// Filter rejects a node if adding the pod would push the node's domain over maxShareLostPerDomain.
func (p *VNAffinity) Filter(_ context.Context, state fwk.CycleState, pod *corev1.Pod, node fwk.NodeInfo) *fwk.Status {
	if p.hasLimits() {
		return p.members.filter(state, pod, node)
	}
	return nil
}

// roleKey is the key of roleState in CycleState.
const roleKey = "PreScore" + Name

// roleState holds the role that scores the pod in this scheduling cycle.
type roleState struct{ role role }

// Clone implements fwk.StateData. The state is immutable.
func (s roleState) Clone() fwk.StateData { return s }

// PreScore chooses the role that scores the pod. It returns Skip if no role handles the pod.
func (p *VNAffinity) PreScore(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, nodes []fwk.NodeInfo,
) *fwk.Status {
	for _, role := range p.roles {
		if status := role.preScore(ctx, state, pod, nodes); !status.IsSkip() {
			state.Write(roleKey, roleState{role: role})
			return status
		}
	}
	return fwk.NewStatus(fwk.Skip)
}

// getRole returns the role that PreScore chose for this cycle.
func getRole(state fwk.CycleState) (role, *fwk.Status) {
	data, err := state.Read(roleKey)
	if err != nil {
		return nil, fwk.AsStatus(fmt.Errorf("reading %q from the cycle's state: %w", roleKey, err))
	}
	return data.(roleState).role, nil
}

// Score returns the cost of a node. Lower is better, until NormalizeScore converts the costs to scores.
func (p *VNAffinity) Score(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, node fwk.NodeInfo,
) (int64, *fwk.Status) {
	role, status := getRole(state)
	if status != nil {
		return 0, status
	}
	return role.score(state, pod, node)
}

// ScoreExtensions returns the plugin itself, which implements NormalizeScore.
func (p *VNAffinity) ScoreExtensions() fwk.ScoreExtensions {
	return p
}

// NormalizeScore converts costs to scores from 0 to 100.
func (p *VNAffinity) NormalizeScore(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, scores fwk.NodeScoreList,
) *fwk.Status {
	role, status := getRole(state)
	if status != nil {
		return status
	}
	return role.normalizeScore(state, pod, scores)
}

// SignPod refuses to sign a pod that a role handles, which excludes the pod from batches. It adds nothing to the signature of other pods.
func (p *VNAffinity) SignPod(_ context.Context, pod *corev1.Pod) ([]fwk.SignFragment, *fwk.Status) {
	for _, role := range p.roles {
		if role.appliesTo(pod) {
			return nil, fwk.NewStatus(fwk.Unschedulable, "the pod's node depends on those of other pods with shards")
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
