package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/eviction"
)

const (
	// steeredFor bounds a steering, as the taints also turn other pods away.
	steeredFor = 5 * time.Minute
	// unsteeredFor is how long no pod is steered after a node could not be tainted.
	unsteeredFor = 10 * time.Minute
)

// steerer taints the nodes that would narrow a workload, from before a pod's eviction until its successor has a node. It steers one pod at a
// time, as a bad node for one may be the only good one for another.
type steerer struct {
	current *steering // nil: no pod is steered
	// busy has the nodes whose action has no result yet.
	busy map[string]bool
	// No node is written before retryAt, and no pod is steered before failedUntil.
	retryAt, failedUntil time.Time
}

type steering struct {
	pod   *corev1.Pod
	nodes sets.Set[string]
	// bound are the pods of its workload that had a node at the start.
	bound sets.Set[types.UID]
	// seenAt is the start, or when the pod was last seen to terminate.
	startedAt, seenAt time.Time
}

// blocks reports whether a pod has to wait for the steering of another one.
func (t *steerer) blocks(pod Resident) bool {
	return t.current != nil && pod.wish.Nodes && nameOf(t.current.pod) != pod.Name
}

// avoid asks to keep the successor of a pod off the hosts.
func (t *steerer) avoid(s *step, pod *corev1.Pod, hosts []*simulatedHost) {
	if t.current == nil {
		t.current = &steering{pod: pod, nodes: sets.New[string](), bound: boundPods(s, pod), startedAt: s.now, seenAt: s.now}
	}
	for _, h := range hosts {
		t.current.nodes.Insert(h.Name)
	}
}

// inEffect reports whether the view shows the taints of the current steering, and no others.
func (t *steerer) inEffect(s *step) bool {
	tainted := sets.New[string]()
	for _, node := range s.view.Steered() {
		tainted.Insert(node.Name)
	}
	return len(t.busy) == 0 && tainted.Equal(t.current.nodes)
}

func boundPods(s *step, of *corev1.Pod) sets.Set[types.UID] {
	bound := sets.New[types.UID]()
	for _, pod := range s.workloads.podsOf(eviction.WorkloadOf(of)) {
		if pod.Spec.NodeName != "" {
			bound.Insert(pod.UID)
		}
	}
	return bound
}

// ended reports whether the successor has a node, or is not expected any more.
func (c *steering) ended(s *step) bool {
	pods := s.workloads.podsOf(eviction.WorkloadOf(c.pod))
	i := slices.IndexFunc(pods, same(c.pod))
	if i >= 0 && terminating(pods[i]) {
		c.seenAt = s.now
	}
	evicted := i < 0 || terminating(pods[i])
	if evicted && !c.bound.IsSuperset(boundPods(s, c.pod)) {
		return true
	}
	s.reached(s.now.Add(shortPause)) // Step is not called when a pod is bound to another node
	return s.reached(c.seenAt.Add(createdWithin)) || s.reached(c.startedAt.Add(steeredFor))
}

// run writes the taints. It also removes those of an earlier Drainer.
func (t *steerer) run(s *step) {
	if t.current != nil && t.current.ended(s) {
		t.current = nil
	}
	wanted := sets.New[string]()
	if t.current != nil {
		wanted = t.current.nodes
	}
	for _, node := range sortedNodes(s.view.Steered()) {
		if !wanted.Has(node.Name) {
			t.act(s, Unsteer, node)
		}
	}
	for _, name := range sets.List(wanted) {
		if node := s.view.Node(name); node != nil && !Steered(node) {
			t.act(s, Steer, node)
		}
	}
}

func (t *steerer) act(s *step, verb Verb, node *corev1.Node) {
	if !t.busy[node.Name] && s.reached(t.retryAt) {
		t.busy[node.Name] = true
		s.out.Actions = append(s.out.Actions, &Action{Verb: verb, Node: node, Instruction: &Instruction{}})
	}
}

func (t *steerer) finish(s *step, a *Action) {
	delete(t.busy, a.Node.Name)
	switch {
	case a.Err == nil:
	case apierrors.IsConflict(a.Err), apierrors.IsNotFound(a.Err):
		t.retryAt = s.now.Add(shortPause)
	case a.Verb == Steer:
		t.current = nil
		t.failedUntil = s.now.Add(unsteeredFor)
	default:
		t.retryAt = s.now.Add(s.config.EvictionRetry.Duration)
	}
}
