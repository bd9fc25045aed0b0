package plannednodes

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// machine is a new machine that has a plan.
type machine struct {
	// upcoming is the latest version of the machine's UpcomingNode. It is kept after the UpcomingNode is deleted.
	upcoming *fleetv1alpha1.UpcomingNode
	// upcomingExists is true until the UpcomingNode is deleted.
	upcomingExists bool
	// places is the machine's plan, with one entry per profile ID.
	places map[string]*needPlaces

	// nodeName is empty until the machine's Node exists.
	nodeName string
	// ready is true if pods can run on the Node, according to the informer.
	ready bool
	// firstReadyAt is when ready was first true.
	firstReadyAt time.Time
	// readyInSnapshot is true once a scheduling attempt has also seen the ready Node in the scheduler's snapshot.
	readyInSnapshot bool
	// estimatedReadyAt is when the Node is expected to be ready.
	estimatedReadyAt time.Time

	// expiresAt is when the plan ends. It is zero until the Node is ready or the UpcomingNode is deleted.
	expiresAt time.Time
	// expired is true once the plan has ended. The machine is then no longer in the index.
	expired bool
	// extendableUntil is the deadline for postponing expiresAt. It is zero as long as expiresAt is zero.
	extendableUntil time.Time
	// lastOpenPlaces is how many planned pods were still missing at the last check. A change extends the plan.
	lastOpenPlaces int
}

// needPlaces is one entry of a machine's plan. It counts the planned and the scheduled pods of one need.
type needPlaces struct {
	machine *machine
	// planned is the number of pods that the plan puts on the machine.
	planned int
	// taken is how many of the planned pods are already assumed or bound.
	taken int
	// hadPendingPod is true if a pod of the need was pending before the Node became ready.
	hadPendingPod bool
	// attempted is true if the scheduler has tried a member of the group since the Node became ready.
	attempted bool
}

// open returns how many more pods the plan has room for. It is negative if the plan has shrunk below the number of pods already scheduled.
func (p *needPlaces) open() int { return p.planned - p.taken }

// setPlan sets the number of planned pods for each profile. Pods that are already scheduled still count against the new plan.
func (m *machine) setPlan(plan map[string]int32) {
	for _, places := range m.places {
		places.planned = 0
	}
	for profile, count := range plan {
		if m.places[profile] == nil {
			m.places[profile] = &needPlaces{machine: m}
		}
		m.places[profile].planned = int(count)
	}
}

// setMachine handles a new or changed UpcomingNode, and reports whether it has added a machine.
//
// The Node of a new machine may already exist, so setMachine looks for it with findNodes. The lookup runs under the lock, so that a stale
// result cannot overwrite a newer event for that Node.
func (t *planTracker) setMachine(
	upcoming *fleetv1alpha1.UpcomingNode, findNodes func(identity string) []*corev1.Node, now time.Time,
) (added bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.machines[upcoming.Name]
	if upcoming.Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
		t.removeMachine(m)
		return false
	}
	if m == nil {
		if len(upcoming.Spec.Plan) == 0 {
			return false
		}
		m = &machine{upcoming: &fleetv1alpha1.UpcomingNode{}, places: map[string]*needPlaces{}, estimatedReadyAt: now}
		t.machines[upcoming.Name] = m
		added = true
	}
	t.updateMachine(m, upcoming)
	if estimate := upcoming.Status.EstimatedReadyTime; estimate != nil {
		m.estimatedReadyAt = estimate.Time
	}
	if added {
		for _, identity := range machineIdentities(upcoming) {
			for _, node := range findNodes(identity) {
				t.setMachineNode(m, node, now)
			}
		}
	}
	return added
}

// updateMachine stores a new version of the machine's UpcomingNode, and updates the machine's plan and the index.
func (t *planTracker) updateMachine(m *machine, upcoming *fleetv1alpha1.UpcomingNode) {
	m.upcomingExists = true
	if m.expired {
		m.upcoming = upcoming
		return
	}
	if !maps.Equal(m.upcoming.Spec.Plan, upcoming.Spec.Plan) {
		t.index.removePlaces(m)
		m.setPlan(upcoming.Spec.Plan)
		t.index.addPlaces(m)
		t.planChanged()
	}
	t.index.removeIdentities(m)
	m.upcoming = upcoming
	t.index.addIdentities(m)
}

// deleteMachine handles the deletion of an UpcomingNode. If the launch has failed, the plan ends at once. Otherwise it stays valid until it
// expires.
func (t *planTracker) deleteMachine(name string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.machines[name]
	if m == nil {
		return
	}
	launchFailed := m.nodeName == "" && m.upcoming.Status.Phase != fleetv1alpha1.UpcomingNodeReady
	if launchFailed {
		t.removeMachine(m)
		return
	}
	m.upcomingExists = false
	if m.expiresAt.IsZero() {
		m.expiresAt = now.Add(t.reservationTime)
	}
}

// removeMachine removes the machine and its plan. It does nothing if m is nil.
func (t *planTracker) removeMachine(m *machine) {
	if m == nil {
		return
	}
	delete(t.machines, m.upcoming.Name)
	t.index.remove(m)
	t.planChanged()
}

// planChanged triggers a retry of waiting pods after a plan was added, changed or removed.
func (t *planTracker) planChanged() {
	t.scheduleProbes()
	t.requestRelease()
}

// setNode handles a new or changed Node.
func (t *planTracker) setNode(node *corev1.Node, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scheduleProbes()
	for _, identity := range nodeIdentities(node) {
		for _, m := range t.index.byIdentity[identity] {
			t.setMachineNode(m, node, now)
		}
	}
}

// setMachineNode links the machine to its Node, and records whether the Node is ready. The plan's timeout starts when the Node first becomes
// ready.
func (t *planTracker) setMachineNode(m *machine, node *corev1.Node, now time.Time) {
	if m.nodeName != node.Name {
		t.index.byNode.remove(m.nodeName, m)
		m.nodeName = node.Name
		t.index.byNode.add(m.nodeName, m)
		t.planChanged()
	}
	m.ready = isReadyForPods(t.withDevices(node), m.upcoming)
	if m.ready && m.firstReadyAt.IsZero() {
		m.firstReadyAt = now
	}
	if m.ready && m.expiresAt.IsZero() {
		m.expiresAt = now.Add(t.reservationTime)
	}
	t.requestRelease()
}

// isReadyForPods reports whether the planned pods can run on the node. The node has to be schedulable, have no hard taints apart from the
// UpcomingNode's taints, and report every resource that the UpcomingNode lists.
func isReadyForPods(node *corev1.Node, upcoming *fleetv1alpha1.UpcomingNode) bool {
	if node.Spec.Unschedulable || node.DeletionTimestamp != nil {
		return false
	}
	for i := range node.Spec.Taints {
		taint := &node.Spec.Taints[i]
		if taint.Effect == corev1.TaintEffectPreferNoSchedule || simulated.IsTaint(*taint) { // the second is never removed
			continue
		}
		isExpected := slices.ContainsFunc(upcoming.Spec.Taints, func(expected corev1.Taint) bool { return expected.MatchTaint(taint) })
		if !isExpected {
			return false
		}
	}
	for name, expected := range upcoming.Spec.Resources {
		reported := node.Status.Allocatable[name]
		if !expected.IsZero() && reported.IsZero() {
			return false
		}
	}
	return true
}

// deleteNode handles the deletion of a Node.
func (t *planTracker) deleteNode(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range slices.Clone(t.index.byNode[name]) {
		t.removeMachine(m)
	}
}
