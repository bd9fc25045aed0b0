package plannednodes

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// machine is a machine with a plan.
type machine struct {
	upcoming *fleetv1alpha1.UpcomingNode // last version
	// announced: the UpcomingNode exists.
	announced bool
	places    map[string]*place // by need
	node      string            // "" until the Node exists
	// ready: pods can run on the Node. visible: the scheduler's snapshot shows that, too.
	ready, visible bool
	// due is the estimated time when the Node is ready.
	due time.Time
	// expires is the end of the plan; zero until the Node is ready.
	expires time.Time
	expired bool
	// waitsUntil is until when the plan may wait for further pods; zero until the Node is ready. open is how many places were open at the last check.
	waitsUntil time.Time
	open       int
}

// place has the places of a need on a machine.
type place struct {
	machine         *machine
	planned, placed int
	// wasPending: a pod of the need was pending before the Node became ready.
	wasPending bool
}

func (p *place) open() int { return p.planned - p.placed }

// setPlan updates the places.
func (m *machine) setPlan(plan map[string]int32) {
	for _, p := range m.places {
		p.planned = 0
	}
	for need, n := range plan {
		if m.places[need] == nil {
			m.places[need] = &place{machine: m}
		}
		m.places[need].planned = int(n)
	}
}

// setMachine handles a new or changed UpcomingNode, and reports whether it is new. Then its Node may already exist: nodes returns the
// Nodes with an identity. It is called with the lock held, so that no later event of the Node is overwritten.
func (c *plans) setMachine(un *fleetv1alpha1.UpcomingNode, nodes func(identity string) []*corev1.Node, now time.Time) (added bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.machines[un.Name]
	if un.Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
		c.drop(m)
		return false
	}
	if m == nil {
		if len(un.Spec.Plan) == 0 {
			return false
		}
		m = &machine{upcoming: &fleetv1alpha1.UpcomingNode{}, places: map[string]*place{}, due: now}
		c.machines[un.Name] = m
		added = true
	}
	c.update(m, un)
	if at := un.Status.EstimatedReadyTime; at != nil {
		m.due = at.Time
	}
	if added {
		for _, identity := range machineIdentities(un) {
			for _, node := range nodes(identity) {
				c.setNodeOf(m, node, now)
			}
		}
	}
	return added
}

// update gives a machine a new version of its UpcomingNode.
func (c *plans) update(m *machine, un *fleetv1alpha1.UpcomingNode) {
	m.announced = true
	if m.expired {
		m.upcoming = un
		return
	}
	if !maps.Equal(m.upcoming.Spec.Plan, un.Spec.Plan) {
		c.index.removePlaces(m)
		m.setPlan(un.Spec.Plan)
		c.index.addPlaces(m)
		c.planChanged()
	}
	c.index.removeIdentities(m)
	m.upcoming = un
	c.index.addIdentities(m)
}

// deleteMachine handles the deletion of an UpcomingNode: its Node is ready, or was not launched.
func (c *plans) deleteMachine(id string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.machines[id]
	switch {
	case m == nil:
	case m.node == "" && m.upcoming.Status.Phase != fleetv1alpha1.UpcomingNodeReady:
		c.drop(m)
	default:
		m.announced = false
		if m.expires.IsZero() {
			m.expires = now.Add(c.reservation)
		}
	}
}

func (c *plans) drop(m *machine) {
	if m != nil {
		delete(c.machines, m.upcoming.Name)
		c.index.remove(m)
		c.planChanged()
	}
}

// planChanged makes release retry pods after a plan was added, changed or removed.
func (c *plans) planChanged() {
	c.roomChanged()
	c.change()
}

// setNode handles a new or changed Node.
func (c *plans) setNode(node *corev1.Node, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.roomChanged()
	for _, identity := range nodeIdentities(node) {
		for _, m := range c.index.byIdentity[identity] {
			c.setNodeOf(m, node, now)
		}
	}
}

func (c *plans) setNodeOf(m *machine, node *corev1.Node, now time.Time) {
	if m.node != node.Name {
		c.index.byNode.remove(m.node, m)
		m.node = node.Name
		c.index.byNode.add(m.node, m)
		c.planChanged()
	}
	m.ready = takesPods(c.withDevices(node), m.upcoming)
	if m.ready && m.expires.IsZero() {
		m.expires = now.Add(c.reservation)
	}
	c.change()
}

// takesPods reports whether pods can run on the node: it has no other taints than the UpcomingNode, and all of its resources.
func takesPods(node *corev1.Node, upcoming *fleetv1alpha1.UpcomingNode) bool {
	if node.Spec.Unschedulable || node.DeletionTimestamp != nil {
		return false
	}
	for i := range node.Spec.Taints {
		taint := &node.Spec.Taints[i]
		if taint.Effect != corev1.TaintEffectPreferNoSchedule &&
			!slices.ContainsFunc(upcoming.Spec.Taints, func(t corev1.Taint) bool { return t.MatchTaint(taint) }) {
			return false
		}
	}
	for name, expected := range upcoming.Spec.Resources {
		if reported := node.Status.Allocatable[name]; !expected.IsZero() && reported.IsZero() {
			return false
		}
	}
	return true
}

// deleteNode handles the deletion of a Node.
func (c *plans) deleteNode(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range slices.Clone(c.index.byNode[name]) {
		c.drop(m)
	}
}
