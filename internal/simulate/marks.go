package simulate

import (
	"iter"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// marks carries out the manager's writes to retiring nodes and their pods, with its default budget. It is also their retire.View.
type marks struct {
	c      *cluster
	marker *retire.Marker
}

func newMarks(c *cluster) marks {
	var config configv1alpha1.ManagerConfiguration
	config.Default()
	if !ptr.Deref(c.DeletionCosts, true) {
		return marks{c: c, marker: retire.New(0)}
	}
	return marks{c: c, marker: retire.New(*config.Reclaim.DeletionCostQPS)}
}

// podChanged queues the nodes whose marks may change when a pod is bound, becomes Ready or is deleted.
func (m *marks) podChanged(p *pod, on *node) {
	if retire.Marked(on.Node) {
		m.marker.Touch(on.Name)
	}
	if retire.ReplicaSetOf(p.Pod) == "" {
		return
	}
	// Without an anti-affinity, the others only matter if they are all on one node. Then the first one stands for all.
	allMatter := p.Spec.Affinity != nil && p.Spec.Affinity.PodAntiAffinity != nil
	for _, other := range p.workload.pods {
		if other == p || other.revision != p.revision || other.node == nil || other.phase >= stopping {
			continue
		}
		if retire.Marked(other.node.Node) {
			m.marker.Touch(other.node.Name)
		}
		if !allMatter {
			return
		}
	}
}

// step does not make the scheduler try again, and is no news for the autoscaler: the marks do not change where a pod fits.
func (m *marks) step() {
	c := m.c
	out := m.marker.Step(c.now(), m)
	for _, w := range out.Nodes {
		n := c.nodes[w.Node.Name]
		n.Node = w.Result()
		c.scheduler.cache.UpdateNode(c.scheduler.logger, w.Node, n.Node)
		c.objects.set(n.Node)
	}
	for _, w := range out.Pods {
		p := c.pod(client.ObjectKeyFromObject(w.Pod))
		p.Pod = w.Result()
		c.objects.set(p.Pod)
	}
	if len(out.Pods) > 0 {
		c.record(func(f *figures) { f.DeletionCostWrites += len(out.Pods) })
	}
	if out.Deferred > 0 {
		c.wakeAfter(out.Wait)
	}
}

func (m *marks) Node(name string) *corev1.Node {
	if n := m.c.nodes[name]; n != nil {
		return n.Node
	}
	return nil
}

// NodesOf relies on the simulated cloud, which names a node after its machine.
func (m *marks) NodesOf(machine string) []*corev1.Node {
	if node := m.Node(machine); node != nil {
		return []*corev1.Node{node}
	}
	return nil
}

func (m *marks) PodsOn(node string) []*corev1.Pod {
	pods := make([]*corev1.Pod, len(m.c.nodes[node].pods))
	for i, p := range m.c.nodes[node].pods {
		pods[i] = p.Pod
	}
	return pods
}

func (m *marks) Replicas(object *corev1.Pod) iter.Seq[*corev1.Pod] {
	of := m.c.pod(client.ObjectKeyFromObject(object))
	return func(yield func(*corev1.Pod) bool) {
		for _, p := range of.workload.pods {
			if p.revision == of.revision && p.phase < stopping && !yield(p.Pod) {
				return
			}
		}
	}
}
