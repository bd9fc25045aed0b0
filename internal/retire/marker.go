package retire

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/drain"
)

// View is the cluster during a step. Its objects are read only.
type View interface {
	// Node returns the node of that name; nil if there is none.
	Node(name string) *corev1.Node
	// NodeOf returns the node of a machine; nil if there is none.
	NodeOf(machine string) *corev1.Node
	// PodsOn returns the pods that are bound to a node.
	PodsOn(node string) []*corev1.Pod
	// Replicas returns the pods of the pod's ReplicaSet, including the pod.
	Replicas(pod *corev1.Pod) iter.Seq[*corev1.Pod]
}

// Marker has the retiring machines, the nodes that have to be looked at, and the budget of writes to pods. All else is on the objects, so
// a new Marker continues where another has stopped, once it is told of each node with Touch.
type Marker struct {
	retiring map[string]Figures
	// machines and nodes may need writes.
	machines, nodes sets.Set[string]
	// steers is false if pods get no costs. budget then only limits their removal.
	steers bool
	budget *rate.Limiter
}

// cleanupRate is how many costs are removed per second if pods get none. They are left from an earlier configuration.
const cleanupRate = 5

// New returns a Marker that writes to at most so many pods per second. With 0, pods get no costs.
func New(podWritesPerSecond float64) *Marker {
	limit := cmp.Or(podWritesPerSecond, cleanupRate)
	return &Marker{machines: sets.New[string](), nodes: sets.New[string](), steers: podWritesPerSecond > 0,
		budget: rate.NewLimiter(rate.Limit(limit), int(math.Ceil(min(limit, math.MaxInt32))))}
}

// Receive takes the retiring machines of the feed.
func (m *Marker) Receive(machines []*fleetpb.RetiringMachine) {
	before := m.retiring
	m.retiring = make(map[string]Figures, len(machines))
	for _, machine := range machines {
		id, figures := machine.GetId(), Figures{machine.GetSavingPerHour(), machine.GetEvictionPrice()}.rounded()
		if id == "" { // it would match the nodes that have no machine
			continue
		}
		if was, ok := before[id]; !ok || was != figures {
			m.machines.Insert(id)
		}
		m.retiring[id] = figures
	}
	for id := range before {
		if _, ok := m.retiring[id]; !ok {
			m.machines.Insert(id)
		}
	}
}

// Touch makes the next step look at a node: it or one of its pods has changed, or a write to them has failed.
func (m *Marker) Touch(node string) { m.nodes.Insert(node) }

// Output is the result of a step.
type Output struct {
	Nodes []NodeWrite
	// Pods has the writes that the budget allows, the most valuable first.
	Pods []PodWrite
	// Deferred counts the writes to pods that wait for the budget. If there are any, the next step is due after Wait.
	Deferred int
	Wait     time.Duration
}

// Step returns the writes for the nodes that have changed since the last step.
func (m *Marker) Step(now time.Time, view View) (out Output) {
	if len(m.machines)+len(m.nodes) == 0 {
		return out
	}
	for id := range m.machines {
		if node := view.NodeOf(id); node != nil {
			m.nodes.Insert(node.Name)
		}
	}
	names := sets.List(m.nodes)
	clear(m.machines)
	clear(m.nodes)
	s := step{Marker: m, view: view, sets: map[types.UID]replicaSet{}, costs: map[string]int32{}}
	for _, name := range names {
		// A node that is drained loses its pods anyway. It is touched again if the drain is cancelled.
		if node := view.Node(name); node != nil && node.DeletionTimestamp == nil && drain.ReclaimOf(node) == "" {
			if w := (NodeWrite{node, s.figuresFor(node)}); w.needed() {
				out.Nodes = append(out.Nodes, w)
			}
			out.Pods = append(out.Pods, s.podWrites(node)...)
		}
	}
	m.spend(now, &out)
	return out
}

// spend defers the writes to pods that exceed the budget.
func (m *Marker) spend(now time.Time, out *Output) {
	slices.SortFunc(out.Pods, func(a, b PodWrite) int {
		return cmp.Or(cmp.Compare(a.Change, b.Change), cmp.Compare(a.Cost, b.Cost), cmp.Compare(a.Pod.Spec.NodeName, b.Pod.Spec.NodeName),
			cmp.Compare(a.Pod.Namespace, b.Pod.Namespace), cmp.Compare(a.Pod.Name, b.Pod.Name))
	})
	allowed := min(len(out.Pods), max(0, int(m.budget.TokensAt(now))))
	m.budget.ReserveN(now, allowed)
	for _, w := range out.Pods[allowed:] {
		m.nodes.Insert(w.Pod.Spec.NodeName)
	}
	if out.Pods, out.Deferred = out.Pods[:allowed], len(out.Pods)-allowed; out.Deferred > 0 {
		out.Wait = time.Duration(min(max(1, 1/float64(m.budget.Limit())), time.Hour.Seconds()) * float64(time.Second))
	}
}

// step remembers what several nodes of a step need to know.
type step struct {
	*Marker
	view  View
	sets  map[types.UID]replicaSet
	costs map[string]int32 // by node
}

// figuresFor returns nil if the node is not retiring.
func (s *step) figuresFor(node *corev1.Node) *Figures {
	if figures, ok := s.retiring[node.Labels[fleetv1alpha1.LabelMachine]]; ok {
		return &figures
	}
	return nil
}

// costOn returns the deletion cost for the pods of a node, and whether they should have one.
func (s *step) costOn(node *corev1.Node) (int32, bool) {
	figures := s.figuresFor(node)
	if figures == nil || !s.steers {
		return 0, false
	}
	if _, known := s.costs[node.Name]; !known {
		left := 0
		for _, pod := range s.view.PodsOn(node.Name) {
			if active(pod) && drain.Evictable(pod) {
				left++
			}
		}
		s.costs[node.Name] = costFor(figures.SavingPerHour, left)
	}
	return s.costs[node.Name], true
}

func (s *step) podWrites(node *corev1.Node) (writes []PodWrite) {
	cost, retiring := s.costOn(node)
	for _, pod := range s.view.PodsOn(node.Name) {
		switch {
		case !active(pod):
		case retiring && !setByUser(pod) && s.replicaSetOf(pod).steers(pod):
			if w, needed := steer(pod, cost); needed {
				writes = append(writes, w)
			}
		case PodMarked(pod):
			writes = append(writes, PodWrite{pod, Remove, DeletionCost(pod)})
		}
	}
	return writes
}
