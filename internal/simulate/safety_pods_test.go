package simulate

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// schedulersChoice is a kind of waste: a pod had a place that kept its spread, and the scheduler chose another.
const schedulersChoice = "narrowed"

// move is an eviction, with the workload as it was before.
type move struct {
	pod                *pod
	at                 time.Time
	width              width
	replicas, rollouts int
}

// width is the number of a workload's zones, if its rules name them, and of its nodes, up to two. It is zero for a Job without rules.
type width struct{ zones, nodes int }

func (w width) below(other width) bool { return w.zones < other.zones || w.nodes < other.nodes }

// widthWith returns the width of a pod's workload if the pod is on a node.
func widthWith(p *pod, on *node) width { return widthAmong(p.workload.pods, p, on) }

func keysOfRules(p *pod) (keys []string) {
	for _, c := range p.Spec.TopologySpreadConstraints {
		keys = append(keys, c.TopologyKey)
	}
	if a := p.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		for _, term := range a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			keys = append(keys, term.TopologyKey)
		}
		for _, term := range a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
			keys = append(keys, term.PodAffinityTerm.TopologyKey)
		}
	}
	return keys
}

func widthAmong(pods []*pod, p *pod, on *node) (w width) {
	keys := keysOfRules(p)
	zones := sets.New(zoneOfNode(on))
	nodes := sets.New(on)
	for _, other := range pods {
		if other != p && runs(other) && !other.node.dead() {
			zones.Insert(zoneOfNode(other.node))
			nodes.Insert(other.node)
		}
	}
	if slices.Contains(keys, corev1.LabelTopologyZone) {
		w.zones = zones.Len()
	}
	if len(keys) > 0 || isReplica(p) {
		w.nodes = min(nodes.Len(), 2)
	}
	return w
}

// isReplica reports whether the pod is a replica that does not ask to run together with other pods.
func isReplica(p *pod) bool {
	return p.workload.Kind != kindJob && p.Spec.RestartPolicy == corev1.RestartPolicyAlways && podneeds.ProfileOfPod(p.Pod).Group == nil
}

// hasRule reports whether the pod has a spread or an anti-affinity. Without one, only a saving has to keep the width of its service.
func hasRule(p *pod) bool { return len(keysOfRules(p)) > 0 }

// isSaving reports whether the node is drained to save money.
func (o *observer) isSaving(n *node) bool {
	return slices.ContainsFunc(o.c.drains.feed.Instructions, func(i *drain.Instruction) bool {
		return i.ID == drain.ReclaimOf(n.Node) && (i.Cause == capacity.RemovalSurplus || i.Cause == capacity.RemovalConsolidated)
	})
}

// placesOf returns the nodes on which the scheduler would accept a pod like p, if p were gone.
func (o *observer) placesOf(p *pod) []*node {
	// The scheduler also counts the pods that wait on a node for their volumes.
	var assumedPods []*corev1.Pod
	for _, other := range o.c.waiting {
		if other != p && other.chosen != nil {
			assumedPods = append(assumedPods, assumed(other))
		}
	}
	o.copyCluster(assumedPods...)
	must(o.judge.cache.RemovePod(o.judge.logger, p.Pod))
	delete(o.cachedPods, p.Pod)
	must(o.judge.cache.UpdateSnapshot(o.judge.logger, o.judge.snapshot))
	successor := *p.Pod
	successor.Spec.NodeName = ""
	return slices.DeleteFunc(o.c.sortedNodes(), func(n *node) bool { return !o.takes(n, &successor) })
}

// placesAfterDrain is placesOf without the pod's node, if it is the last one of its workload there. docs/safety.md has this exception for savings.
func (o *observer) placesAfterDrain(p *pod) []*node {
	if slices.ContainsFunc(p.node.pods, func(other *pod) bool { return other != p && other.workload == p.workload && runs(other) }) {
		return nil
	}
	whole := p.node.Node
	defer func() { p.node.Node = whole }()
	p.node.Node = whole.DeepCopy()
	delete(p.node.Labels, hostKey)
	return o.placesOf(p)
}

func (o *observer) evicted(p *pod) {
	if !o.byChoice(p.node) {
		return
	}
	o.seen[p.node].evictedAt = o.c.now()
	if p.Annotations[fleetv1alpha1.AnnotationReleased] != "" { // its successor exists already
		return
	}
	o.checkLoss(p)
	before := widthWith(p, p.node)
	places := o.placesOf(p)
	first := cmp.Or(o.seen[p.node].widths[p.workload], before)
	o.seen[p.node].widths[p.workload] = first
	before = width{min(before.zones, first.zones), min(before.nodes, first.nodes)}
	if !hasRule(p) && !o.isSaving(p.node) {
		before = width{}
	}
	if len(places) == 0 && !o.expired(p.node) {
		places = o.placesAfterDrain(p)
	}
	if getsSuccessor(p) {
		o.moving[p.workload] = move{p, o.c.now(), before, p.workload.Replicas, p.workload.rollouts}
	}
	if len(places) == 0 {
		o.find("3-placeless", "pod %s is evicted from %s, and fits on no node", p.Name, p.node.Name)
	} else if !slices.ContainsFunc(places, func(n *node) bool { return !widthWith(p, n).below(before) }) {
		o.find("4-evicted", "pod %s is evicted from %s, and no node keeps the width %v", p.Name, p.node.Name, before)
	}
}

// getsSuccessor reports whether the workload lacks a pod without this one. It does not if it has just been scaled down.
func getsSuccessor(p *pod) bool {
	others := 0
	for _, other := range p.workload.pods {
		if other != p && runs(other) && other.OwnerReferences[0].Name == p.OwnerReferences[0].Name {
			others++
		}
	}
	return others < p.workload.Replicas || p.workload.Kind == kindStatefulSet
}

// checkSuccessors finds evicted pods that have lost their place for longer than a launch takes.
func (o *observer) checkSuccessors() {
	for w, m := range o.moving {
		if w.Replicas != m.replicas || w.rollouts != m.rollouts || o.since(o.troubledAt) < noticeWithin {
			delete(o.moving, w)
		} else if slices.ContainsFunc(w.pods, func(p *pod) bool {
			return m.awaits(p) && o.since(p.created) > 10*time.Minute
		}) {
			o.find("3-stranded", "pod %s was evicted from %s %s ago, and its successor is pending", m.pod.Name, m.pod.node.Name, o.since(m.at))
		}
	}
}

func (m move) awaits(p *pod) bool { return m.succeededBy(p) && p.phase == unbound }

func (m move) succeededBy(p *pod) bool {
	return !p.created.Before(m.at) && (p.workload.Kind != kindStatefulSet || p.Name == m.pod.Name)
}

// endsWith reports whether an evicted pod is replaced when p is bound.
func (m move) endsWith(p *pod) bool {
	return m.isTakenOverBy(p) || (m.succeededBy(p) && !slices.ContainsFunc(p.workload.pods, m.awaits))
}

// isTakenOverBy reports whether p is an equal pod of the same ReplicaSet that only the evicted pod has kept out of its zone. The two could
// never run together, so the workload has lost no place, although its newest pod stays pending.
func (m move) isTakenOverBy(p *pod) bool {
	affinity := p.Spec.Affinity
	if p.workload.Kind == kindStatefulSet || p.revision != m.pod.revision || affinity == nil || affinity.PodAntiAffinity == nil {
		return false
	}
	excludesItsKind := func(term corev1.PodAffinityTerm) bool {
		selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
		return err == nil && term.TopologyKey == corev1.LabelTopologyZone && selector.Matches(labels.Set(p.Labels))
	}
	onePerZone := slices.ContainsFunc(affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution, excludesItsKind)
	return onePerZone && zoneOfNode(p.node) == zoneOfNode(m.pod.node)
}

func (o *observer) bound(p *pod) {
	o.outcomes.trials.Delete(p.node.machine)
	w := p.workload
	after := widthWith(p, p.node)
	if o.firstBoundAt[w].IsZero() {
		o.firstBoundAt[w] = o.c.now()
	}
	if m, moving := o.moving[w]; moving && m.endsWith(p) {
		delete(o.moving, w)
		if after.below(m.width) {
			o.find(schedulersChoice, "the successor of %s goes from %s (expired: %t) to %s: width %v instead of %v", m.pod.Name, m.pod.node.Name,
				o.expired(m.pod.node), p.node.Name, after, m.width)
		}
	}
	if o.since(o.impairedAt) < noticeWithin {
		return
	}
	o.checkLanding(p)
	if hasRule(p) && o.since(o.firstBoundAt[w]) > noticeWithin {
		o.checkTaints(p, after)
	}
}

// checkTaints finds a pod that only Drover's taints have kept from widening its workload.
func (o *observer) checkTaints(p *pod, after width) {
	retiring := func(n *node) bool { return hasTaint(n, fleetv1alpha1.TaintRetiring) }
	// Pods of an old ReplicaSet are about to go.
	staying := slices.DeleteFunc(slices.Clone(p.workload.pods), func(other *pod) bool { return other.OwnerReferences[0].Name != p.OwnerReferences[0].Name })
	widens := func(n *node) bool {
		return after.below(widthWith(p, n)) && widthAmong(staying, p, p.node).below(widthAmong(staying, p, n))
	}
	if retiring(p.node) || !slices.ContainsFunc(o.c.sortedNodes(), func(n *node) bool { return retiring(n) && widens(n) }) {
		return
	}
	wider := slices.DeleteFunc(o.placesOf(p), func(n *node) bool { return !widens(n) })
	if len(wider) > 0 && !slices.ContainsFunc(wider, func(n *node) bool { return !retiring(n) }) {
		o.find("4-tainted", "pod %s goes to %s, and the tainted %s would have widened %v", p.Name, p.node.Name, wider[0].Name, after)
	}
}
