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

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// View is the cluster during a step. Its objects are read only.
type View interface {
	// Node returns the node of that name; nil if there is none.
	Node(name string) *corev1.Node
	// NodesOf returns the nodes with the label of a machine.
	NodesOf(machine string) []*corev1.Node
	// PodsOn returns the pods that are bound to a node.
	PodsOn(node string) []*corev1.Pod
	// Replicas returns the pods of the pod's ReplicaSet, including the pod.
	Replicas(pod *corev1.Pod) iter.Seq[*corev1.Pod]
}

// Marker has the retiring machines, the nodes that have to be looked at, and the budget of writes to pods. All else is on the objects, so
// a new Marker continues the work of an earlier one, after the caller has called Touch for each node.
type Marker struct {
	retiring map[string]Figures
	// machines and nodes may need writes.
	machines, nodes sets.Set[string]
	// steers is false if pods get no costs. budget then only limits their removal.
	steers bool
	budget *rate.Limiter
	// refused has the objects that get no writes for a while.
	refused map[types.UID]refusal
}

type refusal struct {
	node  string
	until time.Time
}

// refusalPause is how long an object gets no write after a failure. Pods that a webhook protects would otherwise use up the budget.
const refusalPause = 2 * time.Minute

// cleanupRate is how many costs are removed per second if pods get none. They are left from an earlier configuration.
const cleanupRate = 5

// New returns a Marker that writes to at most so many pods per second. With 0, pods get no costs.
func New(podWritesPerSecond float64) *Marker {
	limit := cmp.Or(podWritesPerSecond, cleanupRate)
	return &Marker{machines: sets.New[string](), nodes: sets.New[string](), refused: map[types.UID]refusal{}, steers: podWritesPerSecond > 0,
		budget: rate.NewLimiter(rate.Limit(limit), int(math.Ceil(min(limit, math.MaxInt32))))}
}

// Receive takes the retiring machines of the feed, by ID.
func (m *Marker) Receive(machines map[string]Figures) {
	before := m.retiring
	m.retiring = make(map[string]Figures, len(machines))
	for id, figures := range machines {
		figures = figures.rounded()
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

// Touch makes the next step look at a node: it, one of its pods or another pod of their ReplicaSets has changed.
func (m *Marker) Touch(node string) { m.nodes.Insert(node) }

// Refused reports that a write to a node or to a pod on it has failed. The first step after a pause repeats it.
func (m *Marker) Refused(now time.Time, object types.UID, node string) {
	m.refused[object] = refusal{node: node, until: now.Add(refusalPause)}
}

func (m *Marker) pauses(object types.UID) bool {
	_, ok := m.refused[object]
	return ok
}

// Output is the result of a step.
type Output struct {
	// Examined has the names of the nodes that the step has looked at.
	Examined []string
	Nodes    []NodeWrite
	// Pods has the writes that the budget allows, the most valuable first.
	Pods []PodWrite
	// Deferred counts the writes to pods that wait for the budget. If there are any, the next step is due after Wait.
	Deferred int
	Wait     time.Duration
}

// Step returns the writes for the nodes that have changed since the last step.
func (m *Marker) Step(now time.Time, view View) (out Output) {
	for uid, r := range m.refused {
		if !now.Before(r.until) {
			delete(m.refused, uid)
			m.Touch(r.node)
		}
	}
	if len(m.machines)+len(m.nodes) == 0 {
		return out
	}
	for id := range m.machines {
		for _, node := range view.NodesOf(id) {
			m.nodes.Insert(node.Name)
		}
	}
	out.Examined = sets.List(m.nodes)
	clear(m.machines)
	clear(m.nodes)
	s := step{Marker: m, view: view, sets: map[setKey]costRule{}, costs: map[string]int32{}, byName: map[string]*knownNode{}}
	for _, name := range out.Examined {
		// A node that is drained loses its pods anyway. It is touched again if the drain is cancelled.
		if node := view.Node(name); node != nil && !leaves(node) {
			if w := (NodeWrite{Node: node, Figures: s.figuresFor(node)}); w.needed() && !m.pauses(node.UID) {
				out.Nodes = append(out.Nodes, w)
			}
			out.Pods = append(out.Pods, s.podWrites(node)...)
		}
	}
	m.spend(now, &out)
	return out
}

// leaves reports whether a node is being drained or deleted.
func leaves(node *corev1.Node) bool {
	return node.DeletionTimestamp != nil || drain.ReclaimOf(node) != ""
}

// spend defers the writes to pods that exceed the budget.
func (m *Marker) spend(now time.Time, out *Output) {
	slices.SortFunc(out.Pods, func(a, b PodWrite) int {
		return cmp.Or(podneeds.CompareBools(b.urgent, a.urgent), cmp.Compare(a.Change, b.Change), cmp.Compare(a.Cost, b.Cost),
			cmp.Compare(a.Pod.Spec.NodeName, b.Pod.Spec.NodeName), cmp.Compare(a.Pod.Namespace, b.Pod.Namespace), cmp.Compare(a.Pod.Name, b.Pod.Name))
	})
	allowed := min(len(out.Pods), max(0, int(m.budget.TokensAt(now))))
	m.budget.ReserveN(now, allowed)
	for _, w := range out.Pods[allowed:] {
		m.nodes.Insert(w.Pod.Spec.NodeName)
	}
	out.Deferred = len(out.Pods) - allowed
	out.Pods = out.Pods[:allowed]
	if out.Deferred > 0 {
		out.Wait = time.Duration(min(max(1, 1/float64(m.budget.Limit())), time.Hour.Seconds()) * float64(time.Second))
	}
}
