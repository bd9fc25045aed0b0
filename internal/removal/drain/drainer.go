package drain

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// DefaultHold is how long, by default, a drained node stays cordoned after the autoscaler withdraws its instruction.
const DefaultHold = time.Minute

// shortDelay is how long the Drainer waits for a cache to catch up. It also limits how often unschedulable pods can trigger a scan of the
// whole cluster (a pass).
const shortDelay = time.Second

// Drainer is the state machine for all drains of a cluster. It is not safe for concurrent use.
//
// The state that has to survive a restart is stored in the taints of the nodes. So a new Drainer continues the drains of an earlier Drainer.
type Drainer struct {
	// Describe converts a pod to a Resident. The default is ResidentOf. A caller may set a faster function with the same results, for example
	// one that reuses its work for equal pods.
	Describe describeFunc

	config configv1alpha1.ReclaimConfig
	// holdPeriod is how long a drained node stays cordoned after the autoscaler withdraws its instruction.
	holdPeriod time.Duration

	feed Feed
	// drains maps a node's name to its drain. It contains the nodes that have the reclaim taint or are being cordoned.
	drains map[string]*nodeDrain
	// backoffUntil maps a node's name to the earliest time to choose the node again. A node gets an entry when it could not be drained.
	backoffUntil map[string]time.Time
	evictions    recentEvictions
	restorer     restorer
	closer       closer
	steerer      steerer
	// history has an entry for each workload that a drain is working on, or has recently worked on.
	history map[eviction.Workload]workloadHistory
	// evictionSeries tracks, for each workload, whether its evicted pods have been replaced.
	evictionSeries map[eviction.Workload]*evictionSeries
	// failures tracks whether the successors of several workloads fail together.
	failures commonFailure
	// undrained is the set of terminating machines that no drain has emptied. Their pods are in evictionSeries.
	undrained sets.Set[string]
	// hasReadFeed is true once a step has had a feed that is not Unknown.
	hasReadFeed bool
	// advisedAt maps a workload to the time of its last SpreadAdvice. Entries expire after adviceInterval.
	advisedAt map[eviction.Workload]time.Time

	// lastPassAt is when the last pass ran. A pass chooses the nodes to drain, and starts their drains.
	lastPassAt time.Time
	// nextPassAt is when the next pass is due, or zero if no pass is scheduled. Passes run only on demand, because a pass may have to
	// simulate the whole cluster.
	nextPassAt time.Time
	// nextPlaceCheckAt limits how often the Drainer checks that the pods to evict fit on other nodes. It is the earliest time for the next
	// such check, which reads all pods.
	nextPlaceCheckAt time.Time
	// unschedulablePods is the set of unschedulable pods that have already triggered a pass.
	unschedulablePods map[types.UID]bool
	// hasUncheckedPendingPods is true from the time a pod becomes unschedulable until a pass has checked whether that pod needs a draining
	// node.
	hasUncheckedPendingPods bool
}

// New returns a Drainer. The config must already have its defaults applied. holdPeriod is how long a drained node stays cordoned after the
// autoscaler withdraws its instruction, usually DefaultHold.
func New(config configv1alpha1.ReclaimConfig, holdPeriod time.Duration) *Drainer {
	return &Drainer{
		Describe:       ResidentOf,
		config:         config,
		holdPeriod:     holdPeriod,
		drains:         map[string]*nodeDrain{},
		backoffUntil:   map[string]time.Time{},
		evictions:      newRecentEvictions(),
		restorer:       newRestorer(),
		closer:         newCloser(),
		steerer:        newSteerer(),
		history:        map[eviction.Workload]workloadHistory{},
		evictionSeries: map[eviction.Workload]*evictionSeries{},
		advisedAt:      map[eviction.Workload]time.Time{},
	}
}

// step holds the state of one call of Step.
type step struct {
	*Drainer
	now       time.Time
	view      View
	out       Output
	workloads workloads
	// placeCheck checks that the pods to evict fit on other nodes. It is built on first use.
	placeCheck *placeCheck
	// expectedPods maps a node's name to the unbound pods that wait for a volume on that node. It is nil until expectedPodsOn fills it.
	expectedPods map[string][]*corev1.Pod
	// localClaims is nil until claims reads the volumes.
	localClaims *eviction.LocalClaims
}

// Step records the results of the finished actions, and decides what to do next. Call it:
//
//   - when the feed has changed;
//   - when a node with the reclaim taint, or a pod on such a node, has changed;
//   - when a pod is Unschedulable while any node has the reclaim taint;
//   - when a pod that is detached from its ReplicaSet has changed (see Released);
//   - when a volume that may be local has changed;
//   - when an action has ended;
//   - at the time in Output.Next.
//
// Additional calls are cheap.
func (d *Drainer) Step(now time.Time, feed Feed, view View, finishedActions []*Action) Output {
	s := &step{Drainer: d, now: now, view: view}
	s.workloads = newWorkloads(s)
	s.inheritEvictions(feed)
	s.setFeed(feed)
	for _, action := range finishedActions {
		s.handleResult(action)
	}
	if !feed.Unknown {
		s.runDrains()
		s.out.Successors = s.describeSuccessors()
	}
	d.restorer.run(s)
	d.closer.run(s)
	d.steerer.run(s)
	if !feed.Unknown {
		s.requeueAt(d.nextPassAt)
	}
	return s.out
}

// setFeed stores the feed, and schedules the checks that its changes require.
func (s *step) setFeed(feed Feed) {
	instructionsChanged := !reflect.DeepEqual(feed.Instructions, s.feed.Instructions)
	if instructionsChanged || !maps.Equal(feed.Terminating, s.feed.Terminating) {
		s.schedulePassIn(0)
	}
	if !slices.Equal(feed.Closed, s.feed.Closed) {
		s.closer.nextCheckAt = s.now
	}
	s.feed = feed
}

// runDrains ends the drains that the autoscaler has withdrawn, runs a pass if one is due, and advances the remaining drains.
func (s *step) runDrains() {
	drains := s.syncDrains()
	s.pruneHistory()
	s.workloads.pruneEvictionSeries()
	s.workloads.startSuccessorTimeouts()
	s.updateFailures()
	for _, dr := range drains {
		if !dr.listedInFeed {
			s.withdraw(dr)
		}
	}
	s.schedulePassForUnschedulablePods(drains)
	s.runPassIfDue(drains)
	cordonsInFlight := s.anyCordonInFlight()
	for _, dr := range drains {
		if dr.listedInFeed && !dr.cordonInFlight {
			s.advance(dr, cordonsInFlight)
		}
	}
}

// syncDrains makes s.drains match the nodes that have the reclaim taint. It schedules a pass if a drain has appeared or ended.
//
// It returns the drains sorted by node name. The result leaves out the nodes that are being cordoned or uncordoned.
func (s *step) syncDrains() (drains []*nodeDrain) {
	tainted := map[string]bool{}
	for _, node := range s.view.Tainted() {
		if s.isGoingAway(node) {
			continue
		}
		tainted[node.Name] = true
		if dr := s.drains[node.Name]; dr == nil || !dr.cordonInFlight {
			drains = append(drains, s.syncDrain(node))
		}
	}
	for name, dr := range s.drains {
		if !tainted[name] && !dr.cordonInFlight {
			delete(s.drains, name)
			s.schedulePassIn(0)
		}
	}
	slices.SortFunc(drains, func(a, b *nodeDrain) int { return cmp.Compare(a.node.Name, b.node.Name) })
	return drains
}

// syncDrain updates and returns the drain of a node that has the reclaim taint. It creates the drain if this Drainer does not know it yet.
// Only a pass can start evictions, so it schedules one if the drain is new or its pods have not been examined yet.
func (s *step) syncDrain(node *corev1.Node) *nodeDrain {
	instructionID := ReclaimOf(node)
	dr := s.drains[node.Name]
	if dr == nil || dr.instruction.ID != instructionID {
		dr = &nodeDrain{instruction: &Instruction{ID: instructionID}, phase: phaseInherited}
		s.drains[node.Name] = dr
		s.schedulePassIn(0)
	}
	dr.update(node, evictablePods(s.view.PodsOn(node.Name)), s.feed.Instructions, s.now)
	hasUnexaminedPods := dr.phase == phaseCordoned && len(dr.pods) > 0
	if dr.listedInFeed && hasUnexaminedPods {
		s.schedulePassIn(0)
	}
	return dr
}

// isGoingAway reports whether the node is being deleted, or its machine is being terminated.
func (s *step) isGoingAway(node *corev1.Node) bool {
	return node.DeletionTimestamp != nil || s.feed.Terminating[machineOf(node)]
}

// schedulePassForUnschedulablePods schedules a pass if a pod has become unschedulable since the last step. The pass cancels a drain if the
// pod needs that node.
func (s *step) schedulePassForUnschedulablePods(drains []*nodeDrain) {
	alreadySeen := s.unschedulablePods
	s.unschedulablePods = nil
	yieldsToPendingPods := func(dr *nodeDrain) bool { return dr.isReversible() && dr.instruction.Obeys(removal.Room) }
	if !slices.ContainsFunc(drains, yieldsToPendingPods) {
		return
	}
	s.unschedulablePods = map[types.UID]bool{}
	for _, pod := range s.view.Pending() {
		if !conditions.IsUnschedulable(pod) || !mustLeaveRoomFor(pod, s.now) {
			continue
		}
		s.unschedulablePods[pod.UID] = true
		if !alreadySeen[pod.UID] {
			s.hasUncheckedPendingPods = true
			s.schedulePassIn(max(0, shortDelay-s.now.Sub(s.lastPassAt)))
		}
	}
}

// runPassIfDue runs the scheduled pass once its time has come. It waits while any node is being cordoned or uncordoned, because a pass
// needs a view that shows all cordons.
func (s *step) runPassIfDue(drains []*nodeDrain) {
	if s.nextPassAt.IsZero() || s.anyCordonInFlight() {
		return
	}
	if !s.reachedOrRequeue(s.nextPassAt) {
		return
	}
	s.lastPassAt = s.now
	s.nextPassAt = time.Time{}
	s.hasUncheckedPendingPods = false
	if len(s.feed.Instructions) > 0 {
		newPass(s).run(drains)
	}
}

// anyCordonInFlight reports whether any Cordon or Uncordon action has no result yet.
func (s *step) anyCordonInFlight() bool {
	for _, dr := range s.drains {
		if dr.cordonInFlight {
			return true
		}
	}
	return false
}

// schedulePassIn schedules a pass after the delay, unless an earlier pass is already scheduled.
func (s *step) schedulePassIn(delay time.Duration) {
	s.nextPassAt = timeutil.Earliest(s.nextPassAt, s.now.Add(delay))
}

// requeueAt asks the caller to call Step again at t. It does nothing unless t is in the future.
func (s *step) requeueAt(t time.Time) {
	if s.now.Before(t) {
		s.out.Next = timeutil.Earliest(s.out.Next, t)
	}
}

// reachedOrRequeue reports whether the time t has been reached. If t is still in the future, it also asks the caller to call Step again at
// t. Use it for timed waits, so that the Drainer wakes up when they end.
func (s *step) reachedOrRequeue(t time.Time) bool {
	s.requeueAt(t)
	return !s.now.Before(t)
}

// report adds a Report about the node to the step's output.
func (s *step) report(state State, node *corev1.Node, instruction *Instruction, refusal string) {
	report := Report{State: state, Machine: machineOf(node), Node: node, Instruction: instruction, Refusal: refusal}
	s.out.Reports = append(s.out.Reports, report)
}
