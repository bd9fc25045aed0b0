package plannednodes

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/drover-sh/drover/capacity"
)

// needID identifies a need by its profile. refused: the pods did not fit on the nodes with places for them. As plans have no such needs,
// these pods are treated like pods without a plan. If they follow others, their room stays reserved.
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
	// inGroupCycle: one attempt tries all members, in each domain, and frees their places again unless enough fit. So their places are
	// reserved, but a free one neither restricts nor activates them: that would retry the group without a pause until its last node is ready.
	inGroupCycle bool
	// complete: the group was activated, as all machines with its places are ready.
	complete bool
	// followsOthers: a node may refuse the pods only until other pods have their nodes.
	followsOthers bool

	pods    map[types.UID]*pod // pending
	waiting map[types.UID]*pod // of these, the ones that need a call of release
	failed  map[types.UID]*pod // of these, the ones that kube-scheduler's queue retries
	// foundRoom: one of the pods was scheduled without a place, so another one may fit, too.
	foundRoom bool
	// deferred: since deferredAt the pods are kept off retiring nodes that they would waste. lapsed: that has ended.
	deferred, lapsed bool
	deferredAt       time.Time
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
	// isProbe: it was activated because resources became free.
	isProbe bool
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
			c.dropPod(known)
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
		known.pod = p
		known.requested = false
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
		c.dropPod(p)
	}
}

// dropPod removes a bound or deleted pod. Only now does the member of a PodGroup change the room of others: its attempts are trials.
func (c *plans) dropPod(p *pod) {
	delete(c.pods, p.pod.UID)
	if p.need.inGroupCycle {
		c.roomChanged()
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
	if !n.inGroupCycle {
		c.roomChanged()
	}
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
	p.waits = why
	p.released = time.Time{}
	p.isProbe = false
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
	p.need = c.needs[id]
	if p.need == nil {
		p.need = &need{
			needID: id, priority: corev1helpers.PodPriority(p.pod), requests: capacity.RequestsOf(&p.pod.Spec), followsOthers: followsOthers(p.pod),
			grouped: grouped, pods: map[types.UID]*pod{}, waiting: map[types.UID]*pod{}, failed: map[types.UID]*pod{},
			inGroupCycle: c.groupCycles && p.pod.Spec.SchedulingGroup != nil,
		}
	}
	if !p.assumed {
		c.addPending(p)
	}
}

// followsOthers reports whether the pod has a hard spread constraint, or a required affinity to pods.
func followsOthers(pod *corev1.Pod) bool {
	a := pod.Spec.Affinity
	return (a != nil && a.PodAffinity != nil && len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0) ||
		slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool {
			return c.WhenUnsatisfiable == corev1.DoNotSchedule
		})
}

// setRequested records that the pod has a CapacityRequest with this profile. It can differ from the profile of the pod alone, as it depends
// on volumes, PodGroups, other pods and the scheduler's filters, too.
func (c *plans) setRequested(uid types.UID, profile capacity.Profile) {
	id := needID{profile: profile.ID()}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.pods[uid]; p != nil && (!p.assumed || p.need.inGroupCycle) { // a member may be assumed only on trial
		// What the pod has shown about the nodes of one need says nothing about those of another.
		if id.profile == p.need.profile {
			id.refused = p.need.refused
		} else if p.waits == restricted {
			p.wait(rejected)
		}
		c.setNeed(p, id, profile.Group != nil)
		p.requested = true
	}
}
