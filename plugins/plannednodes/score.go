package plannednodes

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

var (
	_ fwk.PreScorePlugin = &PlannedNodes{}
	_ fwk.ScorePlugin    = &PlannedNodes{}
)

// preferredNodesKey is the key in CycleState of the nodes that get the highest score.
const preferredNodesKey = Name + "/preferred"

// PreScore chooses how Score rates the nodes. A pod with several hard spread constraints prefers the domains that have the most planned room
// left for it. For an unmovable pod, or in a cluster with accelerators, Score rates how well a node suits the pod. A replica whose
// service runs on a single node prefers the others. All other pods skip Score.
func (p *PlannedNodes) PreScore(_ context.Context, state fwk.CycleState, pod *corev1.Pod, nodes []fwk.NodeInfo) *fwk.Status {
	if preferred := p.preferredNodesForSpread(pod, nodes); preferred != nil {
		p.removeNodesToAvoid(pod, preferred)
		state.Write(preferredNodesKey, nodeNamesState{Set: preferred})
		return nil
	}
	onlyNode := p.onlyNodeOf(state, pod)
	if onlyNode != "" {
		state.Write(onlyNodeKey, onlyNodeState(onlyNode))
	}
	unmovable := isUnmovable(pod, p.cluster)
	accelerators := p.specialNodes.knownAccelerators()
	if !unmovable && len(accelerators) == 0 && onlyNode == "" {
		return fwk.NewStatus(fwk.Skip)
	}
	state.Write(suitabilityKey, &suitabilityState{
		requests:     podneeds.RequestsOf(&pod.Spec),
		unmovable:    unmovable,
		accelerators: accelerators,
	})
	return nil
}

// preferredNodesForSpread returns the best nodes for a pod with several hard spread constraints, for example over zones and over capacity
// types. It groups the nodes by their combination of domains, and picks the combinations with the most planned room left for the pod. It
// returns nil for other pods, and if no planned room is left.
//
// The pods then fill the planned nodes evenly. If one combination filled up first, the constraints could force a later pod into exactly that
// combination. That pod would stay pending even though other planned nodes have room.
func (p *PlannedNodes) preferredNodesForSpread(pod *corev1.Pod, nodes []fwk.NodeInfo) sets.Set[string] {
	keys := hardSpreadKeys(pod)
	if len(keys) < 2 {
		return nil
	}
	openByNode := p.plans.openPlacesByNode(pod.UID)
	combinations := domainCombinations(nodes, keys)
	openByCombination := map[string]int{}
	mostOpen := 0
	for i, nodeInfo := range nodes {
		openByCombination[combinations[i]] += openByNode[nodeInfo.Node().Name]
		mostOpen = max(mostOpen, openByCombination[combinations[i]])
	}
	if mostOpen == 0 {
		return nil
	}
	preferred := sets.New[string]()
	for i, nodeInfo := range nodes {
		if openByCombination[combinations[i]] == mostOpen {
			preferred.Insert(nodeInfo.Node().Name)
		}
	}
	return preferred
}

// hardSpreadKeys returns the topology keys of the pod's hard spread constraints, except for the hostname.
func hardSpreadKeys(pod *corev1.Pod) []string {
	var keys []string
	for i := range pod.Spec.TopologySpreadConstraints {
		constraint := &pod.Spec.TopologySpreadConstraints[i]
		if constraint.WhenUnsatisfiable == corev1.DoNotSchedule && constraint.TopologyKey != corev1.LabelHostname {
			keys = append(keys, constraint.TopologyKey)
		}
	}
	return keys
}

// domainCombinations returns one string per node: the node's values for the given label keys, joined by slashes, such as "us-east-1a/spot".
func domainCombinations(nodes []fwk.NodeInfo, keys []string) []string {
	combinations := make([]string, len(nodes))
	domains := make([]string, len(keys))
	for i, nodeInfo := range nodes {
		for j, key := range keys {
			domains[j] = nodeInfo.Node().Labels[key]
		}
		combinations[i] = strings.Join(domains, "/")
	}
	return combinations
}

// Score gives the highest score to the nodes that PreScore prefers. If PreScore prefers no nodes, Score rates how well the node suits the pod.
func (p *PlannedNodes) Score(_ context.Context, state fwk.CycleState, _ *corev1.Pod, nodeInfo fwk.NodeInfo) (int64, *fwk.Status) {
	if suitability, err := state.Read(suitabilityKey); err == nil {
		return suitability.(*suitabilityState).score(nodeInfo, &p.unmovable, p.cluster) + secondNodeScoreOf(state, nodeInfo), nil
	}
	preferred, err := state.Read(preferredNodesKey)
	if err == nil && preferred.(nodeNamesState).Has(nodeInfo.Node().Name) {
		return fwk.MaxScore, nil
	}
	return 0, nil
}

// ScoreExtensions returns nil, because the scores need no normalization.
func (p *PlannedNodes) ScoreExtensions() fwk.ScoreExtensions { return nil }

// openPlacesByNode returns, by node name, how many more pods with this pod's profile each node's plan has room for.
func (t *planTracker) openPlacesByNode(uid types.UID) map[string]int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	openPlaces := map[string]int{}
	if p := t.pods[uid]; p != nil && p.need != nil {
		for _, places := range t.index.byNeed[needID{profile: p.need.profile}] {
			openPlaces[places.machine.nodeName] += max(0, places.open())
		}
	}
	return openPlaces
}
