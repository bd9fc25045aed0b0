package vnaffinity

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// membersRole implements the Members role. It spreads the pods of a WatchGroup over failure domains.
type membersRole struct {
	handle     fwk.Handle
	groups     *groupCache
	podIndexer cache.Indexer
	// topologyKeys are the keys by which nodes are scored. The most important key comes first.
	topologyKeys []string
	limits       []shareLimit
	logger       logr.Logger
}

// shareLimit is an entry of maxShareLostPerDomain.
type shareLimit struct {
	topologyKey string
	// maxShare is the largest fraction of a group's Virtual Nodes that the members in one domain may own.
	maxShare float64
}

var _ role = &membersRole{}

func newMembersRole(
	args *configv1alpha1.VNAffinityMembers, handle fwk.Handle, groups *groupCache, logger logr.Logger,
) (*membersRole, error) {
	podInformer := handle.SharedInformerFactory().Core().V1().Pods().Informer()
	if err := addIndexer(podInformer, memberIndex, memberIndexFunc); err != nil {
		return nil, err
	}
	r := &membersRole{
		handle:       handle,
		groups:       groups,
		podIndexer:   podInformer.GetIndexer(),
		topologyKeys: args.TopologyKeys,
		logger:       logger,
	}
	for _, key := range slices.Sorted(maps.Keys(args.MaxShareLostPerDomain)) {
		r.limits = append(r.limits, shareLimit{topologyKey: key, maxShare: args.MaxShareLostPerDomain[key]})
	}
	if len(r.limits) > 0 {
		groups.addListener(r.activatePendingPods)
	}
	return r, nil
}

// memberIndex is the name of the index of pods by their WatchGroup.
const memberIndex = "vnaffinity.members"

func memberIndexFunc(obj any) ([]string, error) {
	if pod, ok := obj.(*corev1.Pod); ok {
		if group, ok := groupOf(pod); ok {
			return []string{group.String()}, nil
		}
	}
	return nil, nil
}

// addIndexer adds an index to the pod informer, unless the plugin instance of another scheduler profile has already added it.
func addIndexer(informer cache.SharedIndexInformer, name string, indexFunc cache.IndexFunc) error {
	if _, ok := informer.GetIndexer().GetIndexers()[name]; ok {
		return nil
	}
	if err := informer.AddIndexers(cache.Indexers{name: indexFunc}); err != nil {
		return fmt.Errorf("adding index %s to the pod informer: %w", name, err)
	}
	return nil
}

// groupOf returns the pod's WatchGroup, and whether the pod has one.
func groupOf(pod *corev1.Pod) (types.NamespacedName, bool) {
	name := pod.Labels[lbv1alpha1.LabelWatchGroup]
	return types.NamespacedName{Namespace: pod.Namespace, Name: name}, name != ""
}

// isInGroup reports whether the pod belongs to the WatchGroup.
func isInGroup(pod *corev1.Pod, group types.NamespacedName) bool {
	podGroup, ok := groupOf(pod)
	return ok && podGroup == group
}

func (r *membersRole) appliesTo(pod *corev1.Pod) bool {
	_, ok := groupOf(pod)
	return ok
}

// hasEnded reports whether the pod is terminating or has terminated.
func hasEnded(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp != nil || podneeds.IsTerminal(pod)
}

// memberOf converts a pod of the group to a member. isActive is false if the pod has ended or is leaving the group.
func (r *membersRole) memberOf(group types.NamespacedName, pod *corev1.Pod) (m member, isActive bool) {
	slice, _ := r.groups.sliceOfMember(group, pod.Name)
	workload, revision := workloadOf(pod)
	m = member{id: pod.UID, workload: workload, revision: revision, weight: weightOf(pod)}
	if slice.leaving {
		return m, false
	}
	m.owned = slice.virtualNodeCount
	return m, !hasEnded(pod)
}

// workloadOf returns a name for the pod's workload, and the hash of its pod template. It removes the hash from the name of a ReplicaSet, so
// that all revisions of a Deployment get the same name. Both results are empty if the pod has no controller or no hash.
func workloadOf(pod *corev1.Pod) (workload, revision string) {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return "", ""
	}
	for _, label := range []string{"pod-template-hash", "controller-revision-hash"} {
		if hash := pod.Labels[label]; hash != "" {
			return owner.Kind + "/" + strings.TrimSuffix(owner.Name, "-"+hash), hash
		}
	}
	return "", ""
}

// maxWeight is the highest weight of a member that the coordinator accepts.
const maxWeight = 1000

// weightOf returns the weight in the pod's annotation. If the annotation is missing or invalid, it returns 1, as the coordinator does.
//
// The coordinator reads the weight from the member's Lease, but a pending pod has no Lease yet. The two values should be the same.
func weightOf(pod *corev1.Pod) int64 {
	weight, err := strconv.ParseInt(pod.Annotations[lbv1alpha1.AnnotationWeight], 10, 64)
	inRange := weight >= 1 && weight <= maxWeight
	if err != nil || !inRange {
		return 1
	}
	return weight
}

// logInvalidWeight logs an error if the pod's annotation has an invalid weight.
func (r *membersRole) logInvalidWeight(pod *corev1.Pod) {
	value, ok := pod.Annotations[lbv1alpha1.AnnotationWeight]
	if !ok {
		return
	}
	fellBackToDefault := weightOf(pod) == 1 && value != "1"
	if fellBackToDefault {
		r.logger.Error(nil, "The member's weight is not a number from 1 to 1000; it counts as 1", "pod", klog.KObj(pod),
			"annotation", lbv1alpha1.AnnotationWeight, "value", value)
	}
}

// domainOf returns the node's domain, which is the value of its label for the topology key. All nodes without that label share the domain
// "". The exception is the hostname label: if it is missing, the domain is the node's name.
func domainOf(node *corev1.Node, topologyKey string) string {
	domain, ok := node.Labels[topologyKey]
	if !ok && topologyKey == corev1.LabelHostname {
		return node.Name
	}
	return domain
}

// addToDomains adds the member to all domains of its node if delta is 1, and removes it from them if delta is -1.
func (r *membersRole) addToDomains(s *spread, node *corev1.Node, m member, delta int) {
	for _, key := range r.topologyKeys {
		s.addMember(key, domainOf(node, key), m, delta)
	}
	for _, limit := range r.limits {
		if !slices.Contains(r.topologyKeys, limit.topologyKey) {
			s.addMember(limit.topologyKey, domainOf(node, limit.topologyKey), m, delta)
		}
	}
}

// computeSpread returns how the pod's group is currently spread over the domains. Bound and assumed members come from the scheduler's
// snapshot, and pending members from the informer.
func (r *membersRole) computeSpread(ctx context.Context, pod *corev1.Pod, group types.NamespacedName) (*spread, error) {
	nodes, err := r.handle.SnapshotSharedLister().NodeInfos().List()
	if err != nil {
		return nil, fmt.Errorf("listing the snapshot's nodes: %w", err)
	}
	r.logInvalidWeight(pod)
	self, _ := r.memberOf(group, pod)
	scheduled := r.listScheduledMembers(ctx, nodes, group, pod.UID)

	members := []member{self}
	seen := sets.New(self.id)
	for _, other := range scheduled {
		seen.Insert(other.id)
		if other.isActive {
			members = append(members, other.member)
		}
	}
	members, err = r.appendPendingMembers(members, group, seen)
	if err != nil {
		return nil, err
	}

	s := newSpread(self, members)
	for _, other := range scheduled {
		if other.isActive {
			r.addToDomains(s, other.node, other.member, 1)
		}
	}
	return s, nil
}

// scheduledMember is a member that is bound to a node, or assumed on it.
type scheduledMember struct {
	member
	node *corev1.Node
	// isActive is false if the pod has ended or is leaving the group.
	isActive bool
}

// listScheduledMembers returns the group's members on the given nodes, except for the pod with skipUID.
func (r *membersRole) listScheduledMembers(
	ctx context.Context, nodes []fwk.NodeInfo, group types.NamespacedName, skipUID types.UID,
) []scheduledMember {
	var (
		mu        sync.Mutex
		scheduled []scheduledMember
	)
	processNode := func(i int) {
		for _, podInfo := range nodes[i].GetPods() {
			pod := podInfo.GetPod()
			if !isInGroup(pod, group) || pod.UID == skipUID {
				continue
			}
			m, isActive := r.memberOf(group, pod)
			mu.Lock()
			scheduled = append(scheduled, scheduledMember{member: m, node: nodes[i].Node(), isActive: isActive})
			mu.Unlock()
		}
	}
	r.handle.Parallelizer().Until(ctx, len(nodes), processNode, Name)
	return scheduled
}

// appendPendingMembers appends the group's active members from the informer's cache, except for those whose UIDs were already seen.
func (r *membersRole) appendPendingMembers(members []member, group types.NamespacedName, seen sets.Set[types.UID]) ([]member, error) {
	objs, err := r.podIndexer.ByIndex(memberIndex, group.String())
	if err != nil {
		return nil, fmt.Errorf("listing the pods of WatchGroup %s: %w", group, err)
	}
	for _, obj := range objs {
		pod := obj.(*corev1.Pod)
		if seen.Has(pod.UID) {
			continue
		}
		if m, isActive := r.memberOf(group, pod); isActive {
			members = append(members, m)
		}
	}
	return members, nil
}

// membersKey is the key of membersState in CycleState.
const membersKey = "Members" + Name

// membersState holds the spread of the pod's group during a scheduling cycle.
type membersState struct{ *spread }

// Clone implements fwk.StateData.
func (s membersState) Clone() fwk.StateData { return membersState{spread: s.clone()} }

// getSpread returns the spread in the cycle's state, or nil if there is none.
func getSpread(state fwk.CycleState) *spread {
	data, err := state.Read(membersKey)
	if err != nil {
		return nil
	}
	return data.(membersState).spread
}

// ensureSpread computes the spread of the pod's group and writes it to the cycle's state, unless it is already there. It returns Skip if
// the pod has no group.
func (r *membersRole) ensureSpread(ctx context.Context, state fwk.CycleState, pod *corev1.Pod) *fwk.Status {
	group, ok := groupOf(pod)
	if !ok {
		return fwk.NewStatus(fwk.Skip)
	}
	if getSpread(state) != nil {
		return nil
	}
	s, err := r.computeSpread(ctx, pod, group)
	if err != nil {
		return fwk.AsStatus(err)
	}
	state.Write(membersKey, membersState{spread: s})
	return nil
}

// updateSpread adds otherPod to the cycle's spread if delta is 1, and removes it if delta is -1. It does nothing unless otherPod is another
// active member of the group that is being scheduled.
func (r *membersRole) updateSpread(state fwk.CycleState, pod, otherPod *corev1.Pod, nodeInfo fwk.NodeInfo, delta int) {
	s := getSpread(state)
	if s == nil {
		return
	}
	group, _ := groupOf(pod)
	if !isInGroup(otherPod, group) || otherPod.UID == pod.UID {
		return
	}
	if m, isActive := r.memberOf(group, otherPod); isActive {
		r.addToDomains(s, nodeInfo.Node(), m, delta)
	}
}

// filter rejects a node if one of its domains would exceed a limit. The status is Unschedulable, because preempting another member can help.
func (r *membersRole) filter(state fwk.CycleState, pod *corev1.Pod, nodeInfo fwk.NodeInfo) *fwk.Status {
	s := getSpread(state)
	if s == nil {
		return nil
	}
	for _, limit := range r.limits {
		domain := domainOf(nodeInfo.Node(), limit.topologyKey)
		if s.exceedsLimit(limit.topologyKey, domain, limit.maxShare) {
			group, _ := groupOf(pod)
			percent := strconv.FormatFloat(100*limit.maxShare, 'f', -1, 64)
			return fwk.NewStatus(fwk.Unschedulable, fmt.Sprintf(
				"node(s) would put more than %s%% of the shards of WatchGroup %s into one %s (maxShareLostPerDomain)",
				percent, group, limit.topologyKey))
		}
	}
	return nil
}

func (r *membersRole) preScore(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo) *fwk.Status {
	return r.ensureSpread(ctx, state, pod)
}

// score returns the share of Virtual Nodes that would be lost if the node's domain failed. It only considers the most important topology
// key.
func (r *membersRole) score(state fwk.CycleState, _ *corev1.Pod, nodeInfo fwk.NodeInfo) (int64, *fwk.Status) {
	key := r.topologyKeys[0]
	return getSpread(state).shareLost(key, domainOf(nodeInfo.Node(), key)), nil
}

// normalizeScore computes the final scores, from 0 to 100. It discards the raw scores, which only reflect the first topology key, and
// considers all keys.
func (r *membersRole) normalizeScore(state fwk.CycleState, _ *corev1.Pod, scores fwk.NodeScoreList) *fwk.Status {
	s := getSpread(state)
	candidates := make([]candidateNode, len(scores))
	for i := range scores {
		nodeInfo, err := r.handle.SnapshotSharedLister().NodeInfos().Get(scores[i].Name)
		if err != nil {
			return fwk.AsStatus(fmt.Errorf("getting node %s from the snapshot: %w", scores[i].Name, err))
		}
		for _, key := range r.topologyKeys {
			domain := domainOf(nodeInfo.Node(), key)
			candidates[i].domains = append(candidates[i].domains, domain)
			candidates[i].costs = append(candidates[i].costs, s.cost(key, domain))
		}
	}
	for i, score := range scoreCandidates(candidates) {
		scores[i].Score = score
	}
	return nil
}

// events returns the events after which a rejected member may fit. Changes to the group's pods matter because each member owns fewer Virtual
// Nodes when there are more members. Changes to nodes matter because they can add a domain.
func (r *membersRole) events() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{
			Event:          fwk.ClusterEvent{Resource: fwk.Pod, ActionType: fwk.Add | fwk.Delete | fwk.UpdatePodLabel},
			QueueingHintFn: r.isSchedulableAfterPodChange,
		},
		{
			Event:          fwk.ClusterEvent{Resource: fwk.Node, ActionType: fwk.Add | fwk.UpdateNodeLabel},
			QueueingHintFn: r.isSchedulableAfterNodeChange,
		},
	}
}

// isSchedulableAfterPodChange queues the rejected pod if the changed pod belongs to the same group, or did before the change.
func (r *membersRole) isSchedulableAfterPodChange(_ klog.Logger, pod *corev1.Pod, oldObj, newObj any) (fwk.QueueingHint, error) {
	group, _ := groupOf(pod)
	for _, obj := range []any{oldObj, newObj} {
		if changedPod, ok := obj.(*corev1.Pod); ok && isInGroup(changedPod, group) {
			return fwk.Queue, nil
		}
	}
	return fwk.QueueSkip, nil
}

// isSchedulableAfterNodeChange queues the rejected pod if the node is new, or if its domain has changed for a topology key that has a limit.
func (r *membersRole) isSchedulableAfterNodeChange(_ klog.Logger, _ *corev1.Pod, oldObj, newObj any) (fwk.QueueingHint, error) {
	oldNode, _ := oldObj.(*corev1.Node)
	newNode, _ := newObj.(*corev1.Node)
	if oldNode == nil || newNode == nil {
		return fwk.Queue, nil
	}
	for _, limit := range r.limits {
		if domainOf(oldNode, limit.topologyKey) != domainOf(newNode, limit.topologyKey) {
			return fwk.Queue, nil
		}
	}
	return fwk.QueueSkip, nil
}

// activatePendingPods makes the scheduler retry the group's pending pods. It is called when the members' shares of the Virtual Nodes change.
//
// The plugin does not register a cluster event for this. The scheduler would start a second informer for that event, which could lag behind
// the plugin's informer.
func (r *membersRole) activatePendingPods(group types.NamespacedName) {
	objs, err := r.podIndexer.ByIndex(memberIndex, group.String())
	if err != nil {
		return
	}
	pendingPods := map[string]*corev1.Pod{}
	for _, obj := range objs {
		if pod := obj.(*corev1.Pod); pod.Spec.NodeName == "" && !hasEnded(pod) {
			pendingPods[pod.Namespace+"/"+pod.Name] = pod
		}
	}
	if len(pendingPods) > 0 {
		r.handle.Activate(r.logger, pendingPods)
	}
}
