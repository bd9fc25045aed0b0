package drain

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/conditions"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// DefaultHold is the default for how long a drained node stays cordoned after its instruction was withdrawn.
const DefaultHold = time.Minute

// shortPause is the wait for a cache to catch up, and the least time between two passes for unschedulable pods.
const shortPause = time.Second

// Drainer is the state machine of a cluster's drains. What has to survive a restart is in the taints of the nodes, so a new Drainer
// continues the drains of an earlier one. It is not safe for concurrent use.
type Drainer struct {
	// Describe is ResidentOf. A caller that knows which pods are equal may replace it by a faster function with the same results.
	Describe describer

	config configv1alpha1.ReclaimConfig
	hold   time.Duration

	feed Feed
	// drains has the nodes that are tainted or are being cordoned, by name.
	drains map[string]*drain
	// refusedUntil has the nodes that could not be drained, with the time until which they are not chosen again.
	refusedUntil map[string]time.Time
	leaving      leaving
	restorer     restorer
	closer       closer
	steerer      steerer
	// history has the workloads whose pods the running drains have evicted.
	history     map[eviction.Workload]history
	successions map[eviction.Workload]*evictionSeries
	// advisedAt has the workloads that have recently got a SpreadAdvice.
	advisedAt map[eviction.Workload]time.Time

	// A pass may pack the whole cluster, so it runs only when it is due. nextPass is zero if none is.
	lastPass, nextPass time.Time
	// nextPlaces is when places may be built again.
	nextPlaces time.Time
	// unschedulable has the pods that a pass was requested for. unchecked: that pass has not run yet.
	unschedulable map[types.UID]bool
	unchecked     bool
}

// New returns a Drainer. config must have its defaults. For hold, see DefaultHold.
func New(config configv1alpha1.ReclaimConfig, hold time.Duration) *Drainer {
	return &Drainer{Describe: ResidentOf, config: config, hold: hold, drains: map[string]*drain{}, refusedUntil: map[string]time.Time{},
		leaving: newLeaving(), restorer: newRestorer(), closer: newCloser(), steerer: steerer{busy: map[string]bool{}},
		history: map[eviction.Workload]history{}, successions: map[eviction.Workload]*evictionSeries{}, advisedAt: map[eviction.Workload]time.Time{}}
}

// step is one call of Step.
type step struct {
	*Drainer
	now       time.Time
	view      View
	out       Output
	workloads workloads
	// places is nil until a pod is about to be evicted.
	places *places
	// expected has, by node, the unbound pods that wait for a volume there. It is nil until it is needed.
	expected map[string][]*corev1.Pod
}

// Step takes the actions that have ended, and decides what to do. Call it when the feed, a tainted node or one of its pods has changed,
// when a pod is Unschedulable while a node is tainted, when a Released pod has changed, when an action has ended, and at Output.Next.
// Further calls are cheap.
func (d *Drainer) Step(now time.Time, feed Feed, view View, done []*Action) Output {
	s := &step{Drainer: d, now: now, view: view}
	s.workloads = workloads{s: s, cluster: view.Evictions(), pods: map[eviction.Workload][]*corev1.Pod{}, outcomes: map[eviction.Workload]outcome{}}
	if !reflect.DeepEqual(feed.Instructions, d.feed.Instructions) || !maps.Equal(feed.Terminating, d.feed.Terminating) {
		s.passIn(0)
	}
	if !slices.Equal(feed.Closed, d.feed.Closed) {
		d.closer.checkAt = now
	}
	d.feed = feed
	for _, a := range done {
		s.finish(a)
	}
	if feed.Unknown {
		d.restorer.run(s)
		d.closer.run(s)
		d.steerer.run(s)
		return s.out
	}
	drains := s.readNodes()
	maps.DeleteFunc(d.history, func(_ eviction.Workload, h history) bool {
		return now.Sub(h.neededAt) > leavingFor+d.config.EvictionRetry.Duration
	})
	s.workloads.forgetEvictionSeries()
	for _, dr := range drains {
		if !dr.listed {
			s.withdraw(dr)
		}
	}
	s.readPending(drains)
	// A pass needs a view that shows all cordons.
	if !d.nextPass.IsZero() && !s.writing() && s.reached(d.nextPass) {
		d.lastPass = now
		d.nextPass = time.Time{}
		d.unchecked = false
		if len(feed.Instructions) > 0 {
			newPass(s).run(drains)
		}
	}
	writing := s.writing()
	for _, dr := range drains {
		if dr.listed && !dr.writing {
			s.advance(dr, writing)
		}
	}
	d.restorer.run(s)
	d.closer.run(s)
	d.steerer.run(s)
	if d.nextPass.After(now) {
		s.out.Next = timeutil.Earliest(s.out.Next, d.nextPass)
	}
	return s.out
}

// readNodes updates the drains from the tainted nodes. It returns them by name, except those whose node is being written.
func (s *step) readNodes() (drains []*drain) {
	current := map[string]bool{}
	for _, node := range s.view.Tainted() {
		if s.ending(node) {
			continue
		}
		current[node.Name] = true
		dr := s.drains[node.Name]
		id := ReclaimOf(node)
		if dr != nil && dr.writing {
			continue
		}
		if dr == nil || dr.instruction.ID != id {
			dr = &drain{instruction: &Instruction{ID: id}, phase: found}
			s.drains[node.Name] = dr
			s.passIn(0)
		}
		dr.update(node, evictablePods(s.view.PodsOn(node.Name)), s.feed.Instructions, s.now)
		if dr.listed && dr.phase == cordoned && len(dr.pods) > 0 {
			s.passIn(0)
		}
		drains = append(drains, dr)
	}
	for name, dr := range s.drains {
		if !current[name] && !dr.writing {
			delete(s.drains, name)
			s.passIn(0)
		}
	}
	slices.SortFunc(drains, func(a, b *drain) int { return cmp.Compare(a.node.Name, b.node.Name) })
	return drains
}

// ending reports whether a node is being deleted, or its machine terminated.
func (s *step) ending(node *corev1.Node) bool {
	return node.DeletionTimestamp != nil || s.feed.Terminating[machineOf(node)]
}

// readPending requests a pass for pods that have become unschedulable, as they may need a node that is being drained.
func (s *step) readPending(drains []*drain) {
	before := s.unschedulable
	s.unschedulable = nil
	if !slices.ContainsFunc(drains, func(dr *drain) bool { return dr.reversible() && dr.instruction.Obeys(removal.Room) }) {
		return
	}
	s.unschedulable = map[types.UID]bool{}
	for _, pod := range s.view.Pending() {
		if !conditions.IsUnschedulable(pod) || !waitsForRoom(pod, s.now) {
			continue
		}
		s.unschedulable[pod.UID] = true
		if !before[pod.UID] {
			s.unchecked = true
			s.passIn(max(0, shortPause-s.now.Sub(s.lastPass)))
		}
	}
}

// writing reports whether a Cordon or an Uncordon has no result yet.
func (s *step) writing() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.drains)), func(dr *drain) bool { return dr.writing })
}

// passIn requests a pass, at the latest after the delay.
func (s *step) passIn(delay time.Duration) {
	s.nextPass = timeutil.Earliest(s.nextPass, s.now.Add(delay))
}

// reached reports whether it is t or later. If not, it requests a step at t. Every rule waits through it, so no deadline is forgotten.
func (s *step) reached(t time.Time) bool {
	if !s.now.Before(t) {
		return true
	}
	s.out.Next = timeutil.Earliest(s.out.Next, t)
	return false
}

func (s *step) report(state State, node *corev1.Node, instruction *Instruction, refusal string) {
	s.out.Reports = append(s.out.Reports, Report{State: state, Machine: machineOf(node), Node: node, Instruction: instruction, Refusal: refusal})
}
