package publisher

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/convert"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// nodes keeps a pod in the demand while the manager's view of its Node is behind. Pods and Nodes have separate watches, and a roll-up counts
// a bound pod only on a Node with the autoscaler's labels. A smaller demand would make the autoscaler remove machines that are needed.
type nodes struct {
	rollup *podneeds.Rollup
	seen   map[string]*corev1.Node // shared with the cache: read only
	// launched has the names of Nodes that have no label yet, but belong to a machine that the feed has listed.
	launched sets.Set[string]
	// givenBack has the names of Nodes that have lost the provider's label. A feed that still lists their machine is behind.
	givenBack sets.Set[string]
	// early has the bound pods whose Node was not seen. They count as they did before their binding.
	early toolscache.ThreadSafeStore
	late  convert.LateTaints
}

func newNodes(rollup *podneeds.Rollup) nodes {
	byNode := func(pod any) ([]string, error) { return []string{pod.(*corev1.Pod).Spec.NodeName}, nil }
	return nodes{rollup: rollup, seen: map[string]*corev1.Node{}, launched: sets.New[string](), givenBack: sets.New[string](),
		early: toolscache.NewThreadSafeStore(toolscache.Indexers{operator.IndexPodNode: byNode}, toolscache.Indices{}), late: convert.LateTaints{}}
}

// holds reports whether the pod's change has to wait for its Node. If the Node never appears, Kubernetes deletes the pod.
func (n nodes) holds(pod *corev1.Pod) bool {
	key := client.ObjectKeyFromObject(pod).String()
	if pod.Spec.NodeName == "" || n.seen[pod.Spec.NodeName] != nil || pod.DeletionTimestamp != nil || podneeds.IsTerminal(pod) {
		n.early.Delete(key)
		return false
	}
	n.early.Add(key, pod)
	return true
}

// upsert passes a Node to the roll-up, and returns the pods that have waited for it.
func (n nodes) upsert(node *corev1.Node, state *fleetclient.State) (pods []any) {
	if last := n.seen[node.Name]; last != nil && metav1.HasLabel(last.ObjectMeta, fleetv1alpha1.LabelProvisioned) && !podneeds.IsManaged(node.Labels) {
		n.givenBack.Insert(node.Name)
	}
	n.seen[node.Name] = node
	if !podneeds.IsManaged(node.Labels) && !n.givenBack.Has(node.Name) && (n.launched.Has(node.Name) || state.MachineOf(node) != "") {
		n.launched.Insert(node.Name)
		node = node.DeepCopy()
		metav1.SetMetaDataLabel(&node.ObjectMeta, fleetv1alpha1.LabelProvisioned, "")
	} else {
		n.launched.Delete(node.Name)
	}
	n.rollup.UpsertNode(node)
	pods, _ = n.early.ByIndex(operator.IndexPodNode, node.Name) // it fails only for an unknown index
	return pods
}

// identify finds the Nodes of machines that the feed lists for the first time.
func (n nodes) identify(state *fleetclient.State) {
	for name, node := range n.seen {
		if !podneeds.IsManaged(node.Labels) && !n.launched.Has(name) && state.MachineOf(node) != "" {
			n.upsert(node, state)
		}
	}
}

func (n nodes) delete(key types.NamespacedName) {
	delete(n.late, key.Name)
	delete(n.seen, key.Name)
	n.launched.Delete(key.Name)
	n.givenBack.Delete(key.Name)
	n.rollup.LoseNode(key.Name)
}

func (n nodes) states(feed *fleetclient.State, hasPods func(*corev1.Node) bool) *fleetpb.NodeStates {
	view := convert.NodeStates{Nodes: maps.Values(n.seen), Late: n.late, MachineOf: feed.MachineOf, HasPods: hasPods}
	for id, m := range feed.Machines {
		view.Listed = append(view.Listed, convert.Listed{ID: id, NodeName: m.NodeName, Unnamed: m.NodeName == "" && m.Status.ProviderID == ""})
	}
	for id := range feed.Drains.Terminating {
		view.Listed = append(view.Listed, convert.Listed{ID: id})
	}
	return view.States()
}

// hasPodsIn returns convert.NodeStates.HasPods for a cache. In doubt, a Node has pods.
func hasPodsIn(ctx context.Context, cache client.Reader) func(*corev1.Node) bool {
	return func(node *corev1.Node) bool {
		pods, err := operator.PodsOn(ctx, cache, node.Name)
		return err != nil || slices.ContainsFunc(pods, drain.Evictable)
	}
}
