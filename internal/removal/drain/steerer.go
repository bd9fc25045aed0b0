package drain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

// unsteeredFor is how long no pod is steered after a taint was forbidden.
const unsteeredFor = 10 * time.Minute

// steerer taints the nodes that would narrow a workload, from before a pod's eviction until its successor has a node. A bad node for one pod
// may be the only good one for another, so such pods take turns.
type steerer struct {
	// running has the steerings by the name of their pod. It is nil before the first step.
	running map[string]*steering
	// next has waited for longest. No steering starts that would delay it.
	next *steering
	// advancedAt is when a steered pod was last seen on its way.
	advancedAt time.Time
	// busy has the nodes whose action has no result yet.
	busy map[string]bool
	// No node is written before retryAt, and no pod is steered before failedUntil.
	retryAt, failedUntil time.Time
}

// inherit keeps the taints of an earlier Drainer for the pods that are still on their way.
func (t *steerer) inherit(s *step) {
	if t.running != nil {
		return
	}
	t.running = map[string]*steering{}
	tainted := steeredNodes(s)
	if tainted.Len() == 0 {
		return
	}
	pods := slices.Clone(s.view.Pending())
	for _, node := range s.view.Tainted() {
		for _, pod := range s.view.PodsOn(node.Name) {
			if terminating(pod) {
				pods = append(pods, pod)
			}
		}
	}
	for _, pod := range pods {
		t.running[nameOf(pod)] = newSteering(s, pod, tainted, nil)
	}
}

// start reports whether it is the turn of a steering, and if so, asks for its taints.
func (t *steerer) start(s *step, c *steering) bool {
	t.inherit(s)
	name := nameOf(c.pod)
	_, begun := t.running[name]
	delete(t.running, name)
	if t.next != nil && (nameOf(t.next.pod) == name || s.now.Sub(t.next.startedAt) > createdWithin) {
		t.next = nil
	}
	all := append(slices.Collect(maps.Values(t.running)), c)
	if !compatible(all...) || (!begun && t.next != nil && !compatible(c, t.next)) {
		t.next = cmp.Or(t.next, c)
		return false
	}
	t.running[name] = c
	return true
}

// inEffect reports whether the view shows the taints that a steering needs, and none of ended ones on its good nodes.
func (t *steerer) inEffect(s *step, c *steering) bool {
	tainted := steeredNodes(s)
	for name := range t.busy {
		if c.bad.Has(name) {
			return false
		}
	}
	return tainted.IsSuperset(c.bad) && c.survives(tainted, len(t.running))
}

// needs returns a reason if a node is the only good one for a successor.
func (t *steerer) needs(node string) string {
	for _, name := range slices.Sorted(maps.Keys(t.running)) {
		if good := t.running[name].good; len(good) == 1 && good[node] > 0 {
			return "the successor of pod " + name + " needs it to keep its spread"
		}
	}
	return ""
}

func steeredNodes(s *step) sets.Set[string] {
	names := sets.New[string]()
	for _, node := range s.view.Steered() {
		names.Insert(node.Name)
	}
	return names
}

// run writes the taints.
func (t *steerer) run(s *step) {
	t.inherit(s)
	maps.DeleteFunc(t.running, func(_ string, c *steering) bool { return c.ended(s) })
	for _, c := range t.running {
		t.advancedAt = timeutil.Latest(t.advancedAt, c.seenAt)
	}
	wanted := badNodes(slices.Collect(maps.Values(t.running)))
	if wanted.Len() > 0 {
		s.reached(s.now.Add(shortPause)) // Step is not called when a pod is bound to another node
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
	case a.Verb == Steer && (apierrors.IsForbidden(a.Err) || apierrors.IsInvalid(a.Err) || apierrors.IsBadRequest(a.Err)):
		maps.DeleteFunc(t.running, func(_ string, c *steering) bool { return c.bad.Has(a.Node.Name) })
		t.failedUntil = s.now.Add(unsteeredFor)
	default:
		t.retryAt = s.now.Add(s.config.EvictionRetry.Duration)
	}
}
