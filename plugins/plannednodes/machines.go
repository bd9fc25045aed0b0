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

// setMachine handles a new or changed UpcomingNode, and reports whether it is new. Then its Node may already exist: nodes returns all
// Nodes. It is called with the lock held, so that no later event of the Node is overwritten.
func (c *plans) setMachine(un *fleetv1alpha1.UpcomingNode, nodes func() []*corev1.Node, now time.Time) (added bool) {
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
	changed := !maps.Equal(m.upcoming.Spec.Plan, un.Spec.Plan)
	m.upcoming, m.announced = un, true
	m.setPlan(un.Spec.Plan)
	if at := un.Status.EstimatedReadyTime; at != nil {
		m.due = at.Time
	}
	if added {
		for _, node := range nodes() {
			if isNodeOf(node, un) {
				c.setNodeOf(m, node, now)
			}
		}
	}
	if changed {
		c.index()
	}
	return added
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
		c.index()
	}
}

// index updates byNode and byNeed after a plan was added, changed or removed.
func (c *plans) index() {
	c.byNode, c.byNeed = map[string]*machine{}, map[needID][]*place{}
	for _, m := range c.machines {
		if m.expired {
			continue
		}
		if m.node != "" {
			c.byNode[m.node] = m
		}
		for id, p := range m.places {
			if p.planned > 0 {
				need := needID{profile: id}
				c.byNeed[need] = append(c.byNeed[need], p)
			}
		}
	}
	c.roomChanged()
	c.change()
}

// setNode handles a new or changed Node.
func (c *plans) setNode(node *corev1.Node, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.roomChanged()
	for _, m := range c.machines {
		if isNodeOf(node, m.upcoming) {
			c.setNodeOf(m, node, now)
			return
		}
	}
}

func (c *plans) setNodeOf(m *machine, node *corev1.Node, now time.Time) {
	if m.expired {
		return
	}
	if m.node != node.Name {
		m.node = node.Name
		c.index()
	}
	m.ready = takesPods(c.withDevices(node), m.upcoming)
	if m.ready && m.expires.IsZero() {
		m.expires = now.Add(c.reservation)
	}
	c.change()
}

// isNodeOf reports whether the node belongs to the machine: by its labels, or by the UpcomingNode's status.
func isNodeOf(node *corev1.Node, un *fleetv1alpha1.UpcomingNode) bool {
	return node.Labels[fleetv1alpha1.LabelProvisioned] == un.Name || node.Labels[fleetv1alpha1.LabelMachine] == un.Name ||
		un.Status.ProviderID != "" && un.Status.ProviderID == node.Spec.ProviderID ||
		un.Status.NodeRef != nil && un.Status.NodeRef.Name == node.Name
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
	c.drop(c.byNode[name])
}
