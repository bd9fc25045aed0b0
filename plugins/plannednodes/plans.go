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

	"github.com/drover-sh/drover/capacity"
)

// plans has the plans of new machines, and the pending pods. It decides on which nodes a pod can be scheduled, and when it is retried. It
// does no I/O, has no clock, and is safe for concurrent use.
//
// A plan has a number of places for each need. A place is open until a pod of the need is assumed on the node. It can be any pod of the need.
//
// machines.go and pods.go apply the events of informers, index.go finds plans, expiry.go ends them, and this file has the other decisions.
type plans struct {
	// reservation is how long a plan is valid after the node became ready.
	reservation time.Duration
	// changed signals that release has to be called.
	changed chan struct{}
	// withDevices adds the devices of a node to its allocatable resources.
	withDevices func(*corev1.Node) *corev1.Node
	// groupCycles: the scheduler tries all pods of a PodGroup of Kubernetes in one cycle.
	groupCycles bool

	mu       sync.RWMutex
	machines map[string]*machine // by id, which is the name of the UpcomingNode
	index    index
	needs    map[needID]*need // of pending pods
	pods     map[types.UID]*pod

	// probes is how many more times to retry pods because resources became free. probed is when such a pod was last activated or tried.
	probes int
	probed time.Time
	// probeTried: the scheduler has tried such a pod since the last call of release.
	probeTried bool
}

const (
	// probePeriod is the shortest time from the end of one retry because resources became free to the next. Without this pause, a slow
	// scheduler would never get to the end of its queue, where Coscheduling puts a gang that has failed.
	probePeriod = time.Second
	// releaseTimeout is after how long another pod is released if an activated one was not tried.
	releaseTimeout = 10 * time.Second
	// patience is how long pods are kept off a retiring node unless a machine is launched for them. It is less than the autoscaler's settle
	// time, after which it would suspect a rule that it does not know.
	patience = 10 * time.Second
)

func newPlans(reservation time.Duration) *plans {
	return &plans{
		reservation: reservation,
		withDevices: func(node *corev1.Node) *corev1.Node { return node },
		changed:     make(chan struct{}, 1),
		machines:    map[string]*machine{},
		index:       newIndex(),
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

// places returns the number of places that pods of the need can take now. coming: there will be more.
func (c *plans) places(need needID, now time.Time) (open int, coming bool) {
	for _, p := range c.index.byNeed[need] {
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

// groupActivations returns 1 when the last machine with a place for the need has become ready, and otherwise 0.
func (c *plans) groupActivations(n *need) int {
	wasComplete := n.complete
	n.complete = len(c.index.byNeed[n.needID]) > 0
	for _, p := range c.index.byNeed[n.needID] {
		n.complete = n.complete && p.machine.ready
	}
	if n.complete && !wasComplete {
		return 1
	}
	return 0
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
	p := c.pods[uid]
	planned = len(c.index.byNode) > 0
	if p == nil {
		return nil, planned
	}
	c.probeTried = c.probeTried || p.isProbe
	if p.waits == restricted {
		c.refuse(p) // it did not fit on the nodes of the last attempt
	}
	p.wait(failed) // until it is assumed
	if p.need.inGroupCycle {
		return nil, planned
	}
	full := false
	own = sets.New[string]()
	for _, place := range c.index.byNeed[p.need.needID] {
		m := place.machine
		if !m.ready || place.open() <= 0 {
			continue
		}
		node, fits := lookUp(m.node, p.need.requests)
		if node == nil || (!m.visible && !takesPods(c.withDevices(node), m.upcoming)) {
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

func (c *plans) refuse(p *pod) {
	c.setNeed(p, needID{profile: p.need.profile, refused: true}, p.need.grouped)
}

// kept returns the pod's requests, and the resources and number of places that are reserved on the node for pending pods of the same or a
// higher priority.
func (c *plans) kept(node string, pod *corev1.Pod) (requests, room capacity.Resources, pods int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	m := c.index.machineOn(node)
	if m == nil {
		return nil, nil, 0
	}
	own := ""
	if p := c.pods[pod.UID]; p != nil {
		own = p.need.profile
		requests = p.need.requests
	} else {
		requests = capacity.RequestsOf(&pod.Spec)
	}
	priority := corev1helpers.PodPriority(pod)
	for id, place := range m.places {
		if place.open() <= 0 || id == own {
			continue
		}
		n, pending := c.awaiting(id)
		if n == nil || n.priority < priority {
			continue
		}
		count := min(place.open(), pending)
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

// awaiting returns a need with the profile, and the number of pods that may still take its places. The need is nil if there are none.
func (c *plans) awaiting(profile string) (n *need, pods int) {
	n = c.needs[needID{profile: profile}]
	if n != nil {
		pods = len(n.pods)
	}
	if refused := c.needs[needID{profile: profile, refused: true}]; refused != nil && refused.followsOthers {
		n = refused
		pods += len(refused.pods)
	}
	return n, pods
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

// postpone reports whether the pod can wait for a better node than a retiring one. If so, release retries it when a node changes, or when it
// has waited for long enough.
func (c *plans) postpone(uid types.UID, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pods[uid]
	if p == nil || p.need.lapsed || p.need.refused {
		return false
	}
	if !p.need.deferred {
		p.need.deferred = true
		p.need.deferredAt = now
	}
	p.wait(rejected)
	return true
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
	if m := c.index.machineOn(node); m != nil {
		place = m.places[p.need.profile]
	}
	if place != nil && place.open() > 0 {
		p.on = place
		place.placed++
	} else if len(p.need.waiting) > 0 && !p.need.inGroupCycle {
		p.need.foundRoom = true
		c.change()
	}
}

func (c *plans) freePlace(p *pod) {
	if p.assumed && !p.need.inGroupCycle {
		c.roomChanged()
	}
	if p.on != nil {
		p.on.placed--
	}
	p.assumed = false
	p.on = nil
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
	if c.probeTried {
		c.probed = now
		c.probeTried = false
	}
	roomChanged := c.probes > 0 && now.Sub(c.probed) >= probePeriod
	if roomChanged {
		c.probes--
		c.probed = now
	}
	var out []*corev1.Pod
	for _, n := range c.needs {
		open, coming := c.places(n.needID, now)
		if n.inGroupCycle {
			open = c.groupActivations(n)
		}
		if n.deferred && !n.lapsed && !coming && now.Sub(n.deferredAt) >= patience {
			n.lapsed = true
			n.foundRoom = true
		}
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
				p.isProbe = roomChanged
			default:
				continue
			}
			p.released = now
			out = append(out, p.pod)
		}
	}
	return out
}
