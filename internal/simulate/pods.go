package simulate

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// phase is a step in the life of a pod. A pod may skip phases, and goes back to starting only if its node is unreachable.
type phase int

const (
	unbound phase = iota
	starting
	ready
	stopping
	gone
)

type pod struct {
	*corev1.Pod
	workload *workload // nil: of a DaemonSet
	revision *revision
	node     *node
	phase    phase
	// created is when the pod was created, and since when it entered its phase.
	created, since time.Time
	// requests is what the pod adds to the lower bound of the price.
	requests capacity.Resources
	// claims has the names of its ResourceClaims.
	claims []string
	// why it has no node, according to the scheduler or Drover's plugin.
	why string
	// hopeless: no new node would help.
	hopeless bool
	// requested: it has a CapacityRequest, which is request.
	requested bool
	request   *fleetv1alpha1.CapacityRequest
	// crashes: it does not become Ready.
	crashes bool
	// chosen is the node on which it waits for a volume, before it is bound.
	chosen *node
	// unreserve tells the scheduler that it will not be bound there.
	unreserve func()
}

// pod returns the pod of that name; nil if there is none.
func (c *cluster) pod(key types.NamespacedName) *pod { return c.pods[key] }

// newPod creates a pod and its claims. Without a name, it gets one that no pod of a StatefulSet can have.
func (c *cluster) newPod(w *workload, r *revision, name string) *pod {
	c.created++
	object := *r.template
	object.UID = types.UID(fmt.Sprintf("%s-p%d", r.template.Name, c.created))
	object.Name = name
	if name == "" {
		object.Name = string(object.UID)
	}
	object.CreationTimestamp = metav1.NewTime(c.now())
	p := &pod{Pod: &object, workload: w, revision: r, created: c.now(), crashes: w != nil && c.faults.hasIn(podsCrash, object.Namespace)}
	c.pods[client.ObjectKeyFromObject(p)] = p
	makeDeviceClaims(c.objects, p)
	makeVolumeClaims(c.objects, p)
	c.budgets.add(p)
	c.record(func(f *figures) { f.waiting++ })
	c.change(p, func(*corev1.Pod) {})
	if w != nil {
		w.pods = append(w.pods, p)
		c.waiting = append(c.waiting, p)
	}
	c.retry = true
	return p
}

// change stores a new version of the pod. It shares its maps and slices with other pods: replace them, and never write to them.
func (c *cluster) change(p *pod, change func(*corev1.Pod)) {
	p.Pod = ptr.To(*p.Pod)
	change(p.Pod)
	c.objects.set(p.Pod)
	whole := c.judge.Devices.WithDevices(p.Pod)
	if err := c.rollup.UpsertPod(whole); err != nil {
		p.why = err.Error()
		p.hopeless = true
	}
	if p.workload == nil || p.phase >= stopping {
		return
	}
	if id := c.rollup.CurrentNeedOf(client.ObjectKeyFromObject(p)); id != "" {
		c.needs.add(id, p.workload.Name)
	}
	if p.requests == nil || len(p.claims) > 0 {
		requests := p.revision.requests
		if whole != p.Pod {
			requests = podneeds.RequestsOf(&whole.Spec)
		}
		c.count(p, requests.Add(capacity.Resources{corev1.ResourcePods: 1}))
	}
}

func (c *cluster) count(p *pod, requests capacity.Resources) {
	more := requests.Sub(p.requests)
	p.requests = requests
	c.record(func(f *figures) { f.request(more) })
}

// enter moves the pod to a later phase, and informs those who count pods.
func (c *cluster) enter(p *pod, next phase) {
	last := p.phase
	p.phase = next
	p.since = c.now()
	c.readyPods += count(next == ready) - count(last == ready)
	if next != ready && last != stopping {
		c.moves++
	}
	if last == unbound {
		c.nominations.withdraw(p)
		c.record(func(f *figures) { f.waiting-- })
	}
	if next >= stopping && p.requests != nil {
		c.count(p, nil)
	}
	if p.workload != nil {
		p.workload.observe(p, last)
		if p.node != nil && last != stopping {
			c.marks.podChanged(p, p.node)
		}
	}
	c.wake()
}

// bind binds the pod to a node, provisions its volumes, and starts it.
func (c *cluster) bind(p *pod, n *node) {
	p.node = n
	n.pods = append(n.pods, p)
	useDeviceClaims(c.objects, p, c.scheduler.allocated)
	c.scheduler.allocated = nil
	c.enter(p, starting)
	readyAtOnce := c.Pods.Start.Duration == 0 && !p.crashes
	c.change(p, func(pod *corev1.Pod) {
		pod.Spec.NodeName = n.Name
		pod.Status.Phase = corev1.PodRunning
		pod.Status.StartTime = ptr.To(metav1.NewTime(c.now()))
		pod.Status.Conditions = c.conditions(readyAtOnce)
	})
	must(c.scheduler.cache.AddPod(c.scheduler.logger, p.Pod))
	provisionVolumes(c.objects, p)
	if until := podneeds.ProtectedUntil(p.Pod); until.After(c.now()) { // the manager would see it with its next periodic roll-up
		c.agenda.after(until.Sub(c.now()), func() { c.moves++; c.wake() })
	}
	if p.workload != nil {
		c.record(func(f *figures) { f.bound = append(f.bound, c.now().Sub(p.created)) })
		if c.watch.bound != nil {
			c.watch.bound(p)
		}
	}
	if readyAtOnce {
		c.enter(p, ready)
		return
	}
	c.agenda.after(c.Pods.Start.Duration, func() { c.finishStart(p) })
}

func (c *cluster) finishStart(p *pod) {
	if p.phase == starting && !p.node.dead() && !p.crashes {
		c.enter(p, ready)
		c.change(p, func(pod *corev1.Pod) { pod.Status.Conditions = c.conditions(true) })
	}
}

// conditions returns the conditions of a pod that has a node.
func (c *cluster) conditions(isReady bool) []corev1.PodCondition {
	status := corev1.ConditionFalse
	if isReady {
		status = corev1.ConditionTrue
	}
	return []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionTrue}, {Type: corev1.PodReady, Status: status,
		LastTransitionTime: metav1.NewTime(c.now())}}
}

// evict evicts a pod like the API server, and returns its error if a PodDisruptionBudget forbids that.
func (c *cluster) evict(p *pod, cause capacity.RemovalCause, dryRun bool) error {
	if p.phase >= stopping {
		return nil
	}
	if err := allowEviction(p); err != nil || dryRun {
		return err
	}
	if c.watch.evicted != nil {
		c.watch.evicted(p)
	}
	c.record(func(f *figures) { f.Evictions++; f.act(c.now()) })
	if p.workload != nil && cause != capacity.RemovalInterrupted && cause != capacity.RemovalPreempted {
		p.workload.disrupt(p)
	}
	c.deletePod(p)
	return nil
}

// deletePod deletes a pod. If it has a node, it keeps its room there until it has stopped.
func (c *cluster) deletePod(p *pod) {
	stop := c.Pods.Stop.Duration
	switch {
	case p.phase >= stopping:
	case p.phase == unbound || (stop == 0 && !p.node.dead()):
		c.removePod(p)
	default:
		c.enter(p, stopping)
		before := p.Pod
		c.change(p, func(pod *corev1.Pod) {
			pod.DeletionTimestamp = ptr.To(metav1.NewTime(c.now().Add(stop)))
			pod.DeletionGracePeriodSeconds = ptr.To(int64(stop / time.Second))
			pod.Status.Conditions = c.conditions(false)
		})
		must(c.scheduler.cache.UpdatePod(c.scheduler.logger, before, p.Pod)) // topology spread does not count it any more
		c.retry = true
		c.agenda.after(stop, func() {
			if !p.node.dead() {
				c.removePod(p)
			}
		})
	}
}

// removePod removes a pod at once, with the claims that were created for it.
func (c *cluster) removePod(p *pod) {
	if p.phase == gone {
		return
	}
	c.endProvisioning(p)
	c.enter(p, gone)
	key := client.ObjectKeyFromObject(p)
	delete(c.pods, key)
	removeVolumeClaims(c.objects, p)
	for _, user := range releaseDeviceClaims(c.objects, p) {
		if other := c.pod(user); other != nil { // the scenario may have named any user
			c.change(other, func(*corev1.Pod) {}) // the devices may count for this pod now
		}
	}
	c.objects.remove(p.Pod)
	c.rollup.DeletePod(key)
	if p.requested {
		c.rollup.DeleteRequest(types.NamespacedName{Namespace: p.Namespace, Name: demand.Name(p.Name, p.UID)})
	}
	if p.node != nil {
		p.node.pods = slices.DeleteFunc(p.node.pods, isGone)
		if p.node.machine == "" {
			c.moves++
		}
		must(c.scheduler.cache.RemovePod(c.scheduler.logger, p.Pod))
		c.retry = true
	}
}

// describeOwner names the workload or DaemonSet of a pending pod.
func (p *pod) describeOwner() string {
	if p.workload == nil {
		return "DaemonSet " + p.Namespace + "/" + p.revision.template.Name
	}
	name := p.Namespace + "/" + p.workload.Name
	if s, ok := p.workload.controller.(*statefulSet); ok && len(s.pods) < p.workload.Replicas {
		return fmt.Sprintf("%s (this StatefulSet waits to create %d more)", name, p.workload.Replicas-len(s.pods))
	}
	return name
}

func isGone(p *pod) bool { return p.phase == gone }

func (c *cluster) probedPods() []TracedPod {
	pods := make([]TracedPod, 0, len(c.pods))
	for _, name := range slices.Sorted(maps.Keys(c.workloads.byName)) {
		for _, p := range c.workloads.byName[name].pods {
			if p.phase < stopping {
				pods = append(pods, TracedPod{Workload: name, Priority: ptr.Deref(p.Spec.Priority, 0), State: c.probedState(p), Since: p.since,
					Delete: func() { c.deletePod(p) }})
			}
		}
	}
	return pods
}

func (c *cluster) probedState(p *pod) PodState {
	closes := func(t corev1.Taint) bool { return t.Effect == corev1.TaintEffectNoSchedule }
	switch {
	case p.node == nil && (c.retry || len(p.Status.Conditions) == 0):
		return Queued
	case p.node == nil:
		return Unschedulable
	case p.node.Spec.Unschedulable || slices.ContainsFunc(p.node.Spec.Taints, closes):
		return Draining
	}
	return Bound
}
