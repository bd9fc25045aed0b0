package plannednodes

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/capacity"
)

var (
	_ fwk.PreScorePlugin = &PlannedNodes{}
	_ fwk.ScorePlugin    = &PlannedNodes{}
)

// preferredKey is the key of the nodes that Score prefers in the cycle's state.
const preferredKey = Name + "/preferred"

// PreScore prepares Score. Most pods are not scored.
func (p *PlannedNodes) PreScore(_ context.Context, state fwk.CycleState, pod *corev1.Pod, nodes []fwk.NodeInfo) *fwk.Status {
	if preferred := p.evenPlaces(pod, nodes); preferred != nil {
		p.dropSteered(pod, preferred)
		state.Write(preferredKey, ownNodes{Set: preferred})
		return nil
	}
	stays := unmovable(pod, p.evictions)
	accelerators := p.kinds.knownAccelerators()
	if !stays && len(accelerators) == 0 {
		return fwk.NewStatus(fwk.Skip)
	}
	state.Write(suitabilityKey, &suitability{requests: capacity.RequestsOf(&pod.Spec), unmovable: stays, accelerators: accelerators})
	return nil
}

// evenPlaces selects nodes for a pod with several hard spread constraints by domain, such as zone and capacity type. If the places of one
// combination of domains were taken first, a later pod could need just that one, and would wait beside free places. So the pod prefers the
// combination with most open places. It returns nil for other pods.
func (p *PlannedNodes) evenPlaces(pod *corev1.Pod, nodes []fwk.NodeInfo) sets.Set[string] {
	var keys []string
	for i := range pod.Spec.TopologySpreadConstraints {
		if c := &pod.Spec.TopologySpreadConstraints[i]; c.WhenUnsatisfiable == corev1.DoNotSchedule && c.TopologyKey != corev1.LabelHostname {
			keys = append(keys, c.TopologyKey)
		}
	}
	if len(keys) < 2 {
		return nil
	}
	byNode := p.plans.openPlaces(pod.UID)
	open := map[string]int{}
	most := 0
	domains := make([]string, len(nodes))
	values := make([]string, len(keys))
	for i, info := range nodes {
		for j, key := range keys {
			values[j] = info.Node().Labels[key]
		}
		domains[i] = strings.Join(values, "/")
		open[domains[i]] += byNode[info.Node().Name]
		most = max(most, open[domains[i]])
	}
	if most == 0 {
		return nil
	}
	preferred := sets.New[string]()
	for i, info := range nodes {
		if open[domains[i]] == most {
			preferred.Insert(info.Node().Name)
		}
	}
	return preferred
}

// Score gives the nodes that PreScore has selected the highest score. If it has selected none, the score says how the node suits the pod.
func (p *PlannedNodes) Score(_ context.Context, state fwk.CycleState, _ *corev1.Pod, info fwk.NodeInfo) (int64, *fwk.Status) {
	if s, err := state.Read(suitabilityKey); err == nil {
		return s.(*suitability).score(info, p.evictions), nil
	}
	if preferred, err := state.Read(preferredKey); err == nil && preferred.(ownNodes).Has(info.Node().Name) {
		return fwk.MaxScore, nil
	}
	return 0, nil
}

// ScoreExtensions returns nil, as the scores need no normalization.
func (p *PlannedNodes) ScoreExtensions() fwk.ScoreExtensions { return nil }

// openPlaces returns how many open places each node has for the pod.
func (c *plans) openPlaces(uid types.UID) map[string]int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	open := map[string]int{}
	if p := c.pods[uid]; p != nil && p.need != nil {
		for _, place := range c.index.byNeed[needID{profile: p.need.profile}] {
			open[place.machine.node] += max(0, place.open())
		}
	}
	return open
}
