package simulate

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// closureLog is what the observer remembers about the nodes that Drover keeps pods off outside of a drain.
type closureLog struct {
	checkedAt time.Time
	// anyAt is when there last was such a node, and justifiedAt when all of them last were within the rules.
	anyAt, justifiedAt time.Time
	// waited is for how long each pod has waited only because of them. The time in which a machine is starting counts a quarter.
	waited map[*pod]time.Duration
}

// withoutMarks returns the node without Drover's taints and cordon; nil if they keep no pod off it, or if it is being drained.
func withoutMarks(n *node) *corev1.Node {
	bars := func(t corev1.Taint) bool {
		return strings.HasPrefix(t.Key, "fleet.lucy.sh/") && t.Effect != corev1.TaintEffectPreferNoSchedule
	}
	cordoned := n.Spec.Unschedulable && n.Annotations["fleet.lucy.sh/cordoned-by-reclaim"] != ""
	if isDraining(n) || (!cordoned && !slices.ContainsFunc(n.Spec.Taints, bars)) {
		return nil
	}
	open := n.DeepCopy()
	open.Spec.Unschedulable = n.Spec.Unschedulable && !cordoned
	open.Spec.Taints = slices.DeleteFunc(open.Spec.Taints, bars)
	return open
}

func isProtected(p *pod) bool {
	return runs(p) && p.Annotations[eviction.AnnotationDoNotDisrupt] == "true"
}

func isService(p *pod) bool { return runs(p) && p.workload.Kind != kindJob }

func heldOnlyByJobs(n *node) bool {
	return slices.ContainsFunc(n.pods, isProtected) && !slices.ContainsFunc(n.pods, isService)
}

// checkClosures finds nodes that are closed in vain or beyond the budget, and pods that wait beside them.
func (o *observer) checkClosures() {
	log := &o.closures
	now := o.c.now()
	passed := o.since(log.checkedAt)
	if passed < 10*time.Second {
		return
	}
	log.checkedAt = now
	closed := slices.DeleteFunc(o.c.sortedNodes(), func(n *node) bool { return withoutMarks(n) == nil })
	if len(closed) > 0 {
		log.anyAt = now
	}
	if len(closed) == 0 || o.c.faults.has(managerDown) { // docs/safety.md has that limit
		log.justifiedAt = now
		log.waited = nil
		return
	}
	inVain := slices.ContainsFunc(closed, func(n *node) bool {
		return slices.ContainsFunc(n.pods, func(p *pod) bool { return isProtected(p) && isService(p) })
	})
	if !inVain && len(closed) <= (o.machineNodes()+9)/10 {
		log.justifiedAt = now
	} else if o.since(log.justifiedAt) > 2*noticeWithin {
		o.find("6-closed", "%d of %d nodes are closed; one has a protected pod that never ends: %t", len(closed), len(o.c.nodes), inVain)
	}
	if len(o.cloud.machines) > o.machineNodes() {
		passed /= 4
	}
	before := log.waited
	log.waited = map[*pod]time.Duration{}
	for _, p := range o.barredFrom(closed) {
		log.waited[p] = before[p] + passed
		if log.waited[p] > noticeWithin+time.Minute {
			o.find("6-barred", "pod %s has been pending for %s, and a node would take it without Drover's marks", p.Name, o.since(p.created))
		}
	}
}

// barredFrom returns the pending pods that one of the nodes would take without Drover's marks.
func (o *observer) barredFrom(closed []*node) []*pod {
	if len(o.c.waiting) == 0 || o.c.now().Before(o.c.stalledUntil) {
		return nil
	}
	marked := map[*node]*corev1.Node{}
	for _, n := range closed {
		marked[n] = n.Node
		n.Node = withoutMarks(n)
	}
	o.copyCluster()
	for n, object := range marked {
		n.Node = object
	}
	must(o.judge.cache.UpdateSnapshot(o.judge.logger, o.judge.snapshot))
	return slices.DeleteFunc(slices.Clone(o.c.waiting), func(p *pod) bool {
		return p.phase != unbound || !slices.ContainsFunc(closed, func(n *node) bool { return o.takes(n, p.Pod) })
	})
}

// checkLanding finds a Job that lands on a node which should be closed. Another node may have used the budget, or a pod may have needed it open.
func (o *observer) checkLanding(p *pod) {
	const reopenedFor = 11 * time.Minute
	excused := min(o.since(o.troubledAt), o.since(o.stuckAt), o.since(o.closures.anyAt)) < reopenedFor
	if log := o.seen[p.node]; log != nil && !excused && p.workload.Kind == kindJob && o.since(log.freeAt) > reopenedFor {
		o.find("6-landed", "pod %s is bound to %s, which has had to go for %s", p.Name, p.node.Name, o.since(log.freeAt))
	}
}
