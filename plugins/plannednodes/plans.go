package plannednodes

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// plans has the plans of new machines, and the pending pods. It decides on which nodes a pod can be scheduled, and when it is retried. It
// does no I/O, has no clock, and is safe for concurrent use.
//
// A plan has a number of places for each need. A place is open until a pod of the need is assumed on the node. It can be any pod of the need.
type plans struct {
	// reservation is how long a plan is valid after the node became ready.
	reservation time.Duration
	// changed signals that release has to be called.
	changed chan struct{}
	// withDevices adds the devices of a node to its allocatable resources.
	withDevices func(*corev1.Node) *corev1.Node

	mu       sync.RWMutex
	machines map[string]*machine // by id, which is the name of the UpcomingNode
	byNode   map[string]*machine // with a valid plan, by Node
	byNeed   map[needID][]*place // of valid plans
	needs    map[needID]*need    // of pending pods
	pods     map[types.UID]*pod

	// probes is how many more times to retry pods because resources became free. probed is when that was last done.
	probes int
	probed time.Time
}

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
	// begun: the time of the plan runs, as a pod for it was seen or it has waited until waitsUntil.
	begun      bool
	waitsUntil time.Time
}

// place has the places of a need on a machine.
type place struct {
	machine         *machine
	planned, placed int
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

// needID identifies a need by its profile. refused: the pods did not fit on the nodes with places for them. As plans have no such needs,
// these pods are treated like pods without a plan.
type needID struct {
	profile string
	refused bool
}

// need has the pending pods with the same profile.
type need struct {
	needID
	priority int32
	requests capacity.Resources
	// grouped: the pods are members of one group.
	grouped bool
	pods    map[types.UID]*pod // pending
	waiting map[types.UID]*pod // of these, the ones that need a call of release
	failed  map[types.UID]*pod // of these, the ones that kube-scheduler's queue retries
	// foundRoom: one of the pods was scheduled without a place, so another one may fit, too.
	foundRoom bool
}

// pod is a pending pod, or one that is assumed on a node and not yet bound.
type pod struct {
	pod  *corev1.Pod
	need *need
	// requested: the pod has a CapacityRequest.
	requested bool
	// waits is why the pod is not being tried. released is when it was activated; zero after the attempt.
	waits    reason
	released time.Time
	// assumed: the pod has a node. on is its place there, if any.
	assumed bool
	on      *place
}

// reason is why a pod is not being tried. kube-scheduler's queue retries pods by itself only if the reason is failed.
type reason int

const (
	none         reason = iota
	failed              // the pod fitted on no node
	held                // PreEnqueue keeps the pod out of the queue until the machine with its place is ready
	heldForOther        // PreEnqueue keeps the pod out of the queue, as another pod of the need is retried
	restricted          // the last attempt was restricted to the nodes that have a place for the pod
	rejected            // Filter rejected a node for the pod
)

const (
	// probePeriod is the shortest time between two retries because resources became free.
	probePeriod = time.Second
	// releaseTimeout is after how long another pod is released if an activated one was not tried.
	releaseTimeout = 10 * time.Second
	// maxWait is how long a plan waits for its first pod. The pods of a consolidation are evicted only when all of its new nodes are
	// ready, and after a delay.
	maxWait = 30 * time.Minute
)

func newPlans(reservation time.Duration) *plans {
	return &plans{
		reservation: reservation,
		withDevices: func(node *corev1.Node) *corev1.Node { return node },
		changed:     make(chan struct{}, 1),
		machines:    map[string]*machine{},
		needs:       map[needID]*need{},
		pods:        map[types.UID]*pod{},
	}
}

func (c *plans) change() {
	select {
	case c.changed <- struct{}{}:
	default:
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

// podLeftNode handles the deletion of a bound pod.
func (c *plans) podLeftNode() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.roomChanged()
}

// roomChanged makes release retry pods, as resources became free. They are retried twice, as the scheduler's cache may be behind this plugin.
func (c *plans) roomChanged() { c.probes = 2 }

// setPod handles a new or changed pod.
func (c *plans) setPod(p *corev1.Pod) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.pods[p.UID]
	switch {
	case p.Spec.NodeName != "":
		if known != nil {
			c.assign(known, p.Spec.NodeName)
			delete(c.pods, p.UID)
		}
	case p.DeletionTimestamp != nil, capacity.IsTerminal(p), capacity.IsDaemonPod(p), len(p.Spec.SchedulingGates) > 0:
		c.forget(known)
	case known != nil && known.assumed: // if it fails, unassume handles it
	case known != nil && known.pod.Generation == p.Generation:
		known.pod = p
	default: // new or, for example, resized
		if known == nil {
			known = &pod{}
			c.pods[p.UID] = known
		}
		known.pod, known.requested = p, false
		profile := capacity.ProfileOfPod(p)
		c.setNeed(known, needID{profile: profile.ID()}, profile.Group != nil)
	}
}

// deletePod handles the deletion of a pod.
func (c *plans) deletePod(uid types.UID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forget(c.pods[uid])
}

func (c *plans) forget(p *pod) {
	if p != nil {
		c.removePending(p)
		c.freePlace(p)
		delete(c.pods, p.pod.UID)
	}
}

// removePending removes the pod from the pending pods of its need, for which resources are reserved.
func (c *plans) removePending(p *pod) {
	n := p.need
	if n == nil || n.pods[p.pod.UID] == nil {
		return // it is new, or assumed
	}
	delete(n.pods, p.pod.UID)
	delete(n.waiting, p.pod.UID)
	delete(n.failed, p.pod.UID)
	if len(n.pods) == 0 {
		delete(c.needs, n.needID)
	}
	c.roomChanged()
}

// addPending is the opposite of removePending.
func (c *plans) addPending(p *pod) {
	if known := c.needs[p.need.needID]; known != nil {
		p.need = known
	}
	c.needs[p.need.needID] = p.need
	p.need.pods[p.pod.UID] = p
	p.list()
}

// wait records why the pod is not being tried.
func (p *pod) wait(why reason) {
	p.waits, p.released = why, time.Time{}
	if !p.assumed {
		p.list()
	}
}

func (p *pod) list() {
	delete(p.need.waiting, p.pod.UID)
	delete(p.need.failed, p.pod.UID)
	switch p.waits {
	case none:
	case failed:
		p.need.failed[p.pod.UID] = p
	default:
		p.need.waiting[p.pod.UID] = p
	}
}

func (c *plans) setNeed(p *pod, id needID, grouped bool) {
	if p.need != nil && p.need.needID == id {
		return
	}
	c.removePending(p)
	if p.need = c.needs[id]; p.need == nil {
		p.need = &need{
			needID: id, priority: corev1helpers.PodPriority(p.pod), requests: capacity.RequestsOf(&p.pod.Spec),
			grouped: grouped, pods: map[types.UID]*pod{}, waiting: map[types.UID]*pod{}, failed: map[types.UID]*pod{},
		}
	}
	if !p.assumed {
		c.addPending(p)
	}
}

// setRequested records that the pod has a CapacityRequest with this profile. It can differ from the profile of the pod alone, as it depends
// on volumes, PodGroups and other pods, too.
func (c *plans) setRequested(uid types.UID, profile capacity.Profile) {
	id := needID{profile: profile.ID()}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.pods[uid]; p != nil && !p.assumed {
		id.refused = p.need.refused
		c.setNeed(p, id, profile.Group != nil)
		p.requested = true
	}
}

// places returns the number of places that pods of the need can take now. coming: there will be more.
func (c *plans) places(need needID, now time.Time) (open int, coming bool) {
	for _, p := range c.byNeed[need] {
		m := p.machine
		switch left := p.open(); {
		case left <= 0:
		case !m.ready:
			coming = coming || !now.After(m.due.Add(c.reservation))
		case m.visible:
			open += left
		default:
			open++ // for one pod, whose attempt shows whether the node is visible
			coming = true
		}
	}
	return open, coming
}

// hold reports whether to keep the pod out of the queue, because the machine with its place is not ready, or because another pod of the
// need is being retried. Otherwise thousands of pods that wait for the same nodes would be retried for each new node, and delay others.
//
// Only pods that have failed and have a CapacityRequest are kept out. Members of a group are not, as they are scheduled together, nor are
// nominated pods, nor those that have to be tried on all nodes next.
func (c *plans) hold(queued *corev1.Pod, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pods[queued.UID]
	if p == nil || p.need.grouped || !p.requested || p.waits == restricted || !p.released.IsZero() ||
		queued.Status.NominatedNodeName != "" {
		return false
	}
	others := len(p.need.failed)
	if p.waits == failed {
		others--
	}
	switch _, coming := c.places(p.need.needID, now); {
	case coming:
		p.wait(held)
	case others > 0:
		p.wait(heldForOther)
	default:
		return false
	}
	return true
}

// attempt handles the start of a scheduling attempt, and returns the nodes with an open place for the pod. lookUp returns a node of the
// scheduler's snapshot, or nil, and whether a pod with the requests fits there. planned is false if no node has a valid plan; then the
// plugin is skipped.
func (c *plans) attempt(
	uid types.UID, lookUp func(node string, requests capacity.Resources) (*corev1.Node, bool),
) (own sets.Set[string], planned bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, planned := c.pods[uid], len(c.byNode) > 0
	if p == nil {
		return nil, planned
	}
	if p.waits == restricted {
		c.refuse(p) // it did not fit on the nodes of the last attempt
	}
	p.wait(failed) // until it is assumed
	full := false
	own = sets.New[string]()
	for _, place := range c.byNeed[p.need.needID] {
		m := place.machine
		if !m.ready || place.open() <= 0 {
			continue
		}
		node, fits := lookUp(m.node, p.need.requests)
		if node == nil || !m.visible && !takesPods(c.withDevices(node), m.upcoming) {
			continue // the snapshot is not up to date
		}
		if !m.visible {
			m.visible = true
			c.change()
		}
		if fits {
			own.Insert(m.node)
		}
		full = full || !fits
	}
	switch {
	case len(own) > 0:
		p.wait(restricted)
	case full:
		c.refuse(p) // the node is full
	}
	return own, planned
}

func (c *plans) refuse(p *pod) { c.setNeed(p, needID{p.need.profile, true}, p.need.grouped) }

// kept returns the pod's requests, and the resources and number of places that are reserved on the node for pending pods of the same or a
// higher priority.
func (c *plans) kept(node string, pod *corev1.Pod) (requests, room capacity.Resources, pods int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	m := c.byNode[node]
	if m == nil {
		return nil, nil, 0
	}
	own := ""
	if p := c.pods[pod.UID]; p != nil {
		own, requests = p.need.profile, p.need.requests
	} else {
		requests = capacity.RequestsOf(&pod.Spec)
	}
	priority := corev1helpers.PodPriority(pod)
	for id, place := range m.places {
		if place.open() <= 0 || id == own {
			continue
		}
		n := c.needs[needID{profile: id}]
		if n == nil || n.priority < priority {
			continue
		}
		count := min(place.open(), len(n.pods))
		if room == nil {
			room = capacity.Resources{}
		}
		for name, amount := range n.requests {
			room[name] += amount * int64(count)
		}
		pods += count
	}
	return requests, room, pods
}

// reject records that Filter rejected a node for the pod, so that release retries the pod when resources are free.
func (c *plans) reject(uid types.UID) {
	c.mu.RLock()
	p := c.pods[uid]
	known := p == nil || p.waits == rejected // for another node
	c.mu.RUnlock()
	if known {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.pods[uid]; p != nil {
		p.wait(rejected)
	}
}

// assume records that the pod is assumed on the node.
func (c *plans) assume(uid types.UID, node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.pods[uid]; p != nil {
		c.assign(p, node)
	}
}

// assign assigns the pod to the node, and to an open place of its need. If no place is open, other pods of the need may fit there, too.
func (c *plans) assign(p *pod, node string) {
	if p.assumed {
		return
	}
	c.removePending(p)
	p.wait(none)
	p.assumed = true
	place := (*place)(nil)
	if m := c.byNode[node]; m != nil {
		place = m.places[p.need.profile]
	}
	if place != nil && place.open() > 0 {
		p.on = place
		place.placed++
	} else if len(p.need.waiting) > 0 {
		p.need.foundRoom = true
		c.change()
	}
}

func (c *plans) freePlace(p *pod) {
	if p.assumed {
		c.roomChanged()
	}
	if p.on != nil {
		p.on.placed--
	}
	p.assumed, p.on = false, nil
}

// unassume reverts assume.
func (c *plans) unassume(uid types.UID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.pods[uid]; p != nil && p.assumed {
		c.freePlace(p)
		c.addPending(p)
		c.change()
	}
}

// release removes expired plans and returns the pods to activate:
//
//   - for each need, as many as it has open places, including pods in back-off;
//   - pods that were kept out of the queue for places that will not exist;
//   - when resources became free, all nominated pods and one pod of each need; if it is scheduled, the next one.
func (c *plans) release(now time.Time) []*corev1.Pod {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expire(now)
	roomChanged := c.probes > 0 && now.Sub(c.probed) >= probePeriod
	if roomChanged {
		c.probes, c.probed = c.probes-1, now
	}
	var out []*corev1.Pod
	for _, n := range c.needs {
		open, coming := c.places(n.needID, now)
		pods := slices.Collect(maps.Values(n.waiting))
		if open > 0 {
			pods = slices.AppendSeq(pods, maps.Values(n.failed))
		}
		for _, p := range pods {
			switch {
			case p.released.IsZero():
			case now.Sub(p.released) >= releaseTimeout: // another plugin keeps it out of the queue
				p.released = time.Time{}
				c.roomChanged()
			default:
				open--
			}
		}
		probe := roomChanged || n.foundRoom
		n.foundRoom = false
		if open > 0 || probe {
			// The oldest pods get the places. With the order of the maps, a simulation could not be repeated.
			slices.SortFunc(pods, func(a, b *pod) int {
				return cmp.Or(a.pod.CreationTimestamp.Compare(b.pod.CreationTimestamp.Time), cmp.Compare(a.pod.UID, b.pod.UID))
			})
		}
		for _, p := range pods {
			switch {
			case !p.released.IsZero():
				continue
			case p.waits == held && !coming:
			case open > 0:
				open--
			case p.waits == failed:
				continue
			case roomChanged && p.pod.Status.NominatedNodeName != "":
			case probe:
				probe = false
			default:
				continue
			}
			p.released = now
			out = append(out, p.pod)
		}
	}
	return out
}

// await postpones the end of a plan until there is a pod for it.
func (c *plans) await(m *machine, now time.Time) {
	for id, p := range m.places {
		m.begun = m.begun || p.placed > 0 || c.needs[needID{profile: id}] != nil || c.needs[needID{profile: id, refused: true}] != nil
	}
	if m.expires.IsZero() {
		return
	}
	if m.waitsUntil.IsZero() {
		m.waitsUntil = now.Add(maxWait)
	}
	m.expires, m.begun = now.Add(c.reservation), m.begun || !now.Before(m.waitsUntil)
}

func (c *plans) expire(now time.Time) {
	ended := false
	for id, m := range c.machines {
		if !m.begun {
			c.await(m, now)
		}
		if m.expires.IsZero() || now.Before(m.expires) {
			continue
		}
		ended = ended || !m.expired
		if m.expired = true; !m.announced {
			delete(c.machines, id)
		}
	}
	if ended {
		c.index()
	}
}
