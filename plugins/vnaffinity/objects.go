package vnaffinity

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	fwk "k8s.io/kube-scheduler/framework"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// objectsRole implements the Objects role. It ranks the domains for a pod that has a Virtual Node label or a hash key.
//
// In Owners mode, the pod prefers the domain of the member that owns its Virtual Node. In Domains mode, the preferred domain is chosen by
// hashing the Virtual Node.
type objectsRole struct {
	handle     fwk.Handle
	groups     *groupCache
	podIndexer cache.Indexer
	podLister  corelisters.PodLister

	topologyKey string
	bound       loadBound
	// ownerGroup is the WatchGroup whose members own the Virtual Nodes. It is empty in Domains mode.
	ownerGroup types.NamespacedName
	// virtualNodes is the number of Virtual Nodes. It is only used in Domains mode.
	virtualNodes int
	// nodeSelector limits the ranking to the domains of matching nodes. It is only used in Domains mode.
	nodeSelector labels.Selector

	mu sync.Mutex
	// hashOrders caches each Virtual Node's order of preference among the domains.
	hashOrders map[sharding.VirtualNode][]string
	// hashedDomains is the sorted list of domains from which hashOrders was computed.
	hashedDomains []string
	// seenVNs holds every Virtual Node that has ever had a pod.
	seenVNs sets.Set[sharding.VirtualNode]
	// sortedVNs holds the same Virtual Nodes as seenVNs, sorted by hash.
	sortedVNs []sharding.VirtualNode
}

var _ role = &objectsRole{}

func newObjectsRole(args *configv1alpha1.VNAffinityObjects, handle fwk.Handle, groups *groupCache) (*objectsRole, error) {
	pods := handle.SharedInformerFactory().Core().V1().Pods()
	if err := addIndexer(pods.Informer(), objectIndex, objectIndexFunc); err != nil {
		return nil, err
	}
	r := &objectsRole{
		handle:       handle,
		groups:       groups,
		podIndexer:   pods.Informer().GetIndexer(),
		podLister:    pods.Lister(),
		topologyKey:  args.TopologyKey,
		bound:        loadBound{factor: args.LoadFactor, minPodLimit: int(*args.MinLoad)},
		virtualNodes: int(args.VirtualNodes),
		nodeSelector: labels.SelectorFromSet(args.NodeSelector),
		seenVNs:      sets.New[sharding.VirtualNode](),
	}
	if args.Mode == configv1alpha1.ObjectsNearOwners {
		r.ownerGroup = types.NamespacedName{Namespace: args.Namespace, Name: args.WatchGroup}
	}
	return r, nil
}

// isOwnersMode reports whether the role is in Owners mode, as opposed to Domains mode.
func (r *objectsRole) isOwnersMode() bool { return r.ownerGroup.Name != "" }

const (
	// objectIndex is the name of an index of the running and pending pods that have a Virtual Node or a hash key. A value in the index has
	// three parts: the pod's scheduler name, its hash key, and its Virtual Node label.
	objectIndex = "vnaffinity.objects"
	// indexSeparator separates the parts of a value in objectIndex. Names and labels cannot contain it.
	indexSeparator = "\x00"
)

func objectIndexFunc(obj any) ([]string, error) {
	pod, ok := obj.(*corev1.Pod)
	if !ok || !countsAsLoad(pod) {
		return nil, nil
	}
	parts := []string{pod.Spec.SchedulerName, pod.Annotations[sharding.AnnotationHashKey], pod.Labels[sharding.LabelVirtualNode]}
	return []string{strings.Join(parts, indexSeparator)}, nil
}

// hasVirtualNode reports whether the pod has a Virtual Node or a hash key.
func hasVirtualNode(pod *corev1.Pod) bool {
	return pod.Labels[sharding.LabelVirtualNode] != "" || pod.Annotations[sharding.AnnotationHashKey] != ""
}

// countsAsLoad reports whether the pod counts against a domain's pod limit.
func countsAsLoad(pod *corev1.Pod) bool { return hasVirtualNode(pod) && !hasEnded(pod) }

func (r *objectsRole) appliesTo(pod *corev1.Pod) bool { return hasVirtualNode(pod) }

// virtualNodeOf returns the pod's Virtual Node. vnCount is the total number of Virtual Nodes.
func virtualNodeOf(pod *corev1.Pod, vnCount int) (sharding.VirtualNode, error) {
	return resolveVirtualNode(pod.Annotations[sharding.AnnotationHashKey], pod.Labels[sharding.LabelVirtualNode], vnCount)
}

// resolveVirtualNode returns the Virtual Node for the hash key. If the hash key is empty, it parses the label instead.
func resolveVirtualNode(hashKey, label string, vnCount int) (sharding.VirtualNode, error) {
	if hashKey != "" {
		return sharding.VirtualNodeOf(hashKey, vnCount), nil
	}
	return sharding.ParseVirtualNode(label, vnCount)
}

// objectsKey is the key of objectsState in CycleState.
const objectsKey = "Objects" + Name

// objectsState holds the rank of each domain for the pod during a scheduling cycle.
type objectsState struct{ rankByDomain map[string]int64 }

// Clone implements fwk.StateData. The state is immutable.
func (s objectsState) Clone() fwk.StateData { return s }

// preScore ranks the domains for the pod, and writes the ranks to the cycle's state. It returns Skip if the pod has no valid Virtual Node,
// or if there are no domains.
func (r *objectsRole) preScore(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo) *fwk.Status {
	if !hasVirtualNode(pod) {
		return fwk.NewStatus(fwk.Skip)
	}
	vnCount := r.virtualNodes
	if r.isOwnersMode() {
		vnCount = r.groups.totalVirtualNodes(r.ownerGroup)
	}
	if vnCount == 0 {
		return fwk.NewStatus(fwk.Skip, "WatchGroup "+r.ownerGroup.String()+" does not exist")
	}
	vn, err := virtualNodeOf(pod, vnCount)
	if err != nil {
		return fwk.NewStatus(fwk.Skip, err.Error())
	}
	nodes, err := r.handle.SnapshotSharedLister().NodeInfos().List()
	if err != nil {
		return fwk.AsStatus(fmt.Errorf("listing the snapshot's nodes: %w", err))
	}
	weights := r.domainWeights(nodes)
	if len(weights) == 0 {
		return fwk.NewStatus(fwk.Skip, "there are no domains")
	}
	ranks, err := r.computeRanks(ctx, objectPod{schedulerName: pod.Spec.SchedulerName, vn: vn, vnCount: vnCount}, nodes, weights)
	if err != nil {
		return fwk.AsStatus(err)
	}
	state.Write(objectsKey, objectsState{rankByDomain: ranks})
	return nil
}

// objectPod describes the pod that is being scheduled.
type objectPod struct {
	schedulerName string
	vn            sharding.VirtualNode
	// vnCount is the total number of Virtual Nodes.
	vnCount int
}

// computeRanks returns the rank of each domain for the pod. It looks at all pods of the same Virtual Node, and compares where they should
// run with where they are running.
func (r *objectsRole) computeRanks(
	ctx context.Context, pod objectPod, nodes []fwk.NodeInfo, weights map[string]int64,
) (map[string]int64, error) {
	podCounts, totalPods, err := r.countPodsByVirtualNode(pod.schedulerName, pod.vnCount)
	if err != nil {
		return nil, err
	}
	var totalWeight int64
	for _, weight := range weights {
		totalWeight += weight
	}
	podLimitOf := func(domain string) int { return r.bound.podLimit(totalPods, weights[domain], totalWeight) }
	preferredDomains := r.preferredDomainsFunc(slices.Sorted(maps.Keys(weights)))
	allotted := allotPods(pod.vn, r.updateSortedVNs(podCounts), podCounts, preferredDomains, podLimitOf)

	allPods, podsOfSameVN := r.countPodsByDomain(ctx, pod, nodes, weights)
	lacksAllottedPods := func(domain string) bool { return podsOfSameVN[domain] < allotted[domain] }
	hasRoom := func(domain string) bool { return allPods[domain] < podLimitOf(domain) }
	return rankDomains(preferredDomains(pod.vn), lacksAllottedPods, hasRoom), nil
}

// domainWeights maps each domain to a weight, which determines the domain's fair share of the pods. In Owners mode, the weight is the number
// of Virtual Nodes owned by the members in that domain. In Domains mode, it is always 1.
func (r *objectsRole) domainWeights(nodes []fwk.NodeInfo) map[string]int64 {
	weights := map[string]int64{}
	if r.isOwnersMode() {
		for member, owned := range r.groups.virtualNodeCounts(r.ownerGroup) {
			if domain, ok := r.domainOfMember(member); ok && owned > 0 {
				weights[domain] += owned
			}
		}
		return weights
	}
	for _, nodeInfo := range nodes {
		nodeLabels := nodeInfo.Node().Labels
		if domain, ok := nodeLabels[r.topologyKey]; ok && r.nodeSelector.Matches(labels.Set(nodeLabels)) {
			weights[domain] = 1
		}
	}
	return weights
}

// domainOfMember returns the domain in which a member runs, and whether that is known. A member has the same name as its pod.
func (r *objectsRole) domainOfMember(member string) (string, bool) {
	pod, err := r.podLister.Pods(r.ownerGroup.Namespace).Get(member)
	if err != nil || pod.Spec.NodeName == "" {
		return "", false
	}
	nodeInfo, err := r.handle.SnapshotSharedLister().NodeInfos().Get(pod.Spec.NodeName)
	if err != nil {
		return "", false
	}
	domain, ok := nodeInfo.Node().Labels[r.topologyKey]
	return domain, ok
}

// preferredDomainsFunc returns a function that lists the domains for a Virtual Node, most preferred first. In Owners mode, the domain of the
// Virtual Node's owner comes first. All other domains are ordered by hash.
func (r *objectsRole) preferredDomainsFunc(sortedDomains []string) func(sharding.VirtualNode) []string {
	hashOrderOf := r.cachedHashOrderFunc(sortedDomains)
	if !r.isOwnersMode() {
		return hashOrderOf
	}
	owners := r.groups.ownersOf(r.ownerGroup)
	domainByOwner := map[string]string{}
	for _, owner := range owners {
		if _, ok := domainByOwner[owner]; !ok {
			domainByOwner[owner], _ = r.domainOfMember(owner)
		}
	}
	return func(vn sharding.VirtualNode) []string {
		return withDomainFirst(hashOrderOf(vn), domainByOwner[owners[vn]])
	}
}

// withDomainFirst returns the list with the given domain moved to the front, if the list contains it. It does not modify its argument.
func withDomainFirst(domains []string, first string) []string {
	i := slices.Index(domains, first)
	if i <= 0 {
		return domains
	}
	return slices.Concat(domains[i:i+1], domains[:i], domains[i+1:])
}

// cachedHashOrderFunc returns a function that orders the domains by hash for a Virtual Node. The results are cached across scheduling
// cycles, until the set of domains changes.
func (r *objectsRole) cachedHashOrderFunc(sortedDomains []string) func(sharding.VirtualNode) []string {
	r.mu.Lock()
	if !slices.Equal(r.hashedDomains, sortedDomains) {
		r.hashedDomains = sortedDomains
		r.hashOrders = map[sharding.VirtualNode][]string{}
	}
	hashOrders := r.hashOrders
	r.mu.Unlock()

	return func(vn sharding.VirtualNode) []string {
		r.mu.Lock()
		defer r.mu.Unlock()
		order, ok := hashOrders[vn]
		if !ok {
			order = domainsByHash(vn, sortedDomains)
			hashOrders[vn] = order
		}
		return order
	}
}

// updateSortedVNs adds the Virtual Nodes in podCounts to r.sortedVNs, and returns that list. It only sorts again if a Virtual Node is new.
func (r *objectsRole) updateSortedVNs(podCounts map[sharding.VirtualNode]int) []sharding.VirtualNode {
	r.mu.Lock()
	defer r.mu.Unlock()
	var newVNs []sharding.VirtualNode
	for vn := range podCounts {
		if !r.seenVNs.Has(vn) {
			r.seenVNs.Insert(vn)
			newVNs = append(newVNs, vn)
		}
	}
	if len(newVNs) > 0 {
		r.sortedVNs = slices.Concat(r.sortedVNs, newVNs)
		sortByHash(r.sortedVNs)
	}
	return r.sortedVNs
}

// countPodsByVirtualNode counts the pods with the given scheduler name, per Virtual Node and in total. The total is at least 1.
//
// Pending pods count too, because each domain's pod limit is derived from the total. If many pods were created at once and only bound pods
// counted, the limits would be too low while the first pods are scheduled.
func (r *objectsRole) countPodsByVirtualNode(schedulerName string, vnCount int) (counts map[sharding.VirtualNode]int, total int, err error) {
	counts = map[sharding.VirtualNode]int{}
	for _, indexValue := range r.podIndexer.ListIndexFuncValues(objectIndex) {
		hashKeyAndLabel, ok := strings.CutPrefix(indexValue, schedulerName+indexSeparator)
		if !ok {
			continue // these pods belong to another scheduler
		}
		podKeys, err := r.podIndexer.IndexKeys(objectIndex, indexValue)
		if err != nil {
			return nil, 0, fmt.Errorf("listing the pods with shards: %w", err)
		}
		total += len(podKeys)
		// Split at the last separator. The hash key comes from an annotation, so it may contain the separator too.
		i := strings.LastIndex(hashKeyAndLabel, indexSeparator)
		hashKey := hashKeyAndLabel[:i]
		label := hashKeyAndLabel[i+1:]
		if vn, err := resolveVirtualNode(hashKey, label, vnCount); err == nil {
			counts[vn] += len(podKeys)
		}
	}
	return counts, max(total, 1), nil
}

// countPodsByDomain counts the bound and assumed pods in each domain that has a weight. It only considers pods that have a Virtual Node and
// use the same scheduler as the given pod. allPods counts all of these, and podsOfSameVN only those in the given pod's Virtual Node.
func (r *objectsRole) countPodsByDomain(
	ctx context.Context, pod objectPod, nodes []fwk.NodeInfo, weights map[string]int64,
) (allPods, podsOfSameVN map[string]int) {
	type domainCounter struct{ all, sameVN atomic.Int64 }
	counters := make(map[string]*domainCounter, len(weights))
	for domain := range weights {
		counters[domain] = &domainCounter{}
	}
	processNode := func(i int) {
		counter := counters[nodes[i].Node().Labels[r.topologyKey]]
		if counter == nil {
			return
		}
		for _, podInfo := range nodes[i].GetPods() {
			other := podInfo.GetPod()
			if other.Spec.SchedulerName != pod.schedulerName || !countsAsLoad(other) {
				continue
			}
			counter.all.Add(1)
			if otherVN, err := virtualNodeOf(other, pod.vnCount); err == nil && otherVN == pod.vn {
				counter.sameVN.Add(1)
			}
		}
	}
	r.handle.Parallelizer().Until(ctx, len(nodes), processNode, Name)

	allPods = make(map[string]int, len(counters))
	podsOfSameVN = make(map[string]int, len(counters))
	for domain, counter := range counters {
		allPods[domain] = int(counter.all.Load())
		podsOfSameVN[domain] = int(counter.sameVN.Load())
	}
	return allPods, podsOfSameVN
}

func getObjectsState(state fwk.CycleState) (objectsState, *fwk.Status) {
	data, err := state.Read(objectsKey)
	if err != nil {
		return objectsState{}, fwk.AsStatus(fmt.Errorf("reading %q from the cycle's state: %w", objectsKey, err))
	}
	return data.(objectsState), nil
}

// score returns the rank of the node's domain. A node that is not in any ranked domain is ranked as if its domain were full.
func (r *objectsRole) score(state fwk.CycleState, _ *corev1.Pod, nodeInfo fwk.NodeInfo) (int64, *fwk.Status) {
	s, status := getObjectsState(state)
	if status != nil {
		return 0, status
	}
	if domain, ok := nodeInfo.Node().Labels[r.topologyKey]; ok {
		if rank, ok := s.rankByDomain[domain]; ok {
			return rank, nil
		}
	}
	return fullDomainRank, nil
}

// normalizeScore converts the ranks to scores. The highest score goes to the best domain that has a feasible node.
func (r *objectsRole) normalizeScore(_ fwk.CycleState, _ *corev1.Pod, scores fwk.NodeScoreList) *fwk.Status {
	ranks := make([]int64, len(scores))
	for i := range scores {
		ranks[i] = scores[i].Score
	}
	for i, score := range scoresFromRanks(ranks) {
		scores[i].Score = score
	}
	return nil
}
