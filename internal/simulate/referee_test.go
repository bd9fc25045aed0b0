package simulate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/kubernetes/pkg/controller/daemon"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/devices"
)

// referee follows the only cluster of a simulation. It asks kube-scheduler's plugins whether a new node would take a pending pod. It has
// plugins and a cache of its own, so it changes nothing in the simulation, and it uses nothing of Drover's profiles and plans.
type referee struct {
	ctx   context.Context
	c     *cluster
	judge *scheduler
	// templates has a new node of each pool.
	templates []*node
	// cached has the objects in the judge's cache, and seen the counters of the cluster at the last look.
	cachedNodes map[*corev1.Node]bool
	cachedPods  map[*corev1.Pod]bool
	seen        [3]int
	looked      time.Time
	// pending has the pods without a node at the last look.
	pending []*wait
	waits   map[*pod]*wait
	uses    map[*node]*use
	// extraLaunches are launch times that pods may wait beyond the guarantee.
	extraLaunches int
}

// wait is the time of a pod without a node.
type wait struct {
	pod *pod
	// total is all of it, and helpable the part during which a new node would have taken the pod.
	total, helpable time.Duration
	// helper is a new node that would take the pod; nil if there is none. There has been one for the time unbroken.
	helper   *node
	unbroken time.Duration
	// longest is the highest value of unbroken. It was reached at the time end, when lastHelper would have taken the pod.
	longest    time.Duration
	end        time.Time
	lastHelper *node
}

// use is what a launched node has been good for.
type use struct {
	node       *node
	registered time.Time
	hadPod     bool
	// empty: it has had no pod for the time unbroken. longest is the highest value of that, at the time end.
	empty             bool
	unbroken, longest time.Duration
	end               time.Time
}

func newReferee(ctx context.Context) *referee {
	return &referee{ctx: ctx, waits: map[*pod]*wait{}, uses: map[*node]*use{}, looked: epoch}
}

func (r *referee) watch() watch {
	return watch{step: r.step, bound: func(p *pod) {
		r.waitOf(p)
		r.useOf(p.node).hadPod = true
	}}
}

func (r *referee) waitOf(p *pod) *wait {
	if r.waits[p] == nil {
		r.waits[p] = &wait{pod: p}
	}
	return r.waits[p]
}

func (r *referee) useOf(n *node) *use {
	if n.machine == "" {
		return &use{}
	}
	if r.uses[n] == nil {
		r.uses[n] = &use{node: n, registered: n.Status.Conditions[0].LastTransitionTime.Time}
	}
	return r.uses[n]
}

func (r *referee) step(s *simulation) {
	if r.c == nil {
		r.start(s)
	}
	counters := [3]int{r.c.moves, r.c.created, len(r.c.pods)}
	if counters == r.seen {
		return
	}
	r.seen = counters
	r.pass(r.c.now())
	for n, u := range r.uses {
		u.empty = u.empty && r.c.nodes[n.Name] == n
	}
	for _, n := range r.c.nodes {
		r.useOf(n).empty = n.empty()
	}
	r.pending = r.pending[:0]
	for _, p := range r.c.waiting {
		if p.phase == unbound {
			r.pending = append(r.pending, r.waitOf(p))
		}
	}
	if len(r.pending) > 0 {
		r.copyCluster()
		r.findHelpers()
	}
}

// pass adds the time since the last look. The cluster has not changed in it.
func (r *referee) pass(now time.Time) {
	d := now.Sub(r.looked)
	r.looked = now
	for _, w := range r.pending {
		w.total += d
		if w.helper == nil {
			w.unbroken = 0
			continue
		}
		w.helpable += d
		w.unbroken += d
		if w.unbroken > w.longest {
			w.longest = w.unbroken
			w.end = now
			w.lastHelper = w.helper
		}
	}
	for _, u := range r.uses {
		if !u.empty {
			u.unbroken = 0
		} else {
			u.unbroken += d
			if u.unbroken > u.longest {
				u.longest = u.unbroken
				u.end = now
			}
		}
	}
}

func (r *referee) start(s *simulation) {
	r.c = slices.Collect(maps.Values(s.clusters))[0]
	var err error
	r.judge, err = newScheduler(r.ctx, schedulerStock, r.c.objects, nil, s.agenda)
	must(err)
	for _, o := range s.cloud.offerings {
		for _, d := range o.Domains {
			all := s.cloud.behaviours
			behaviour := cmp.Or(all[pool{o.Name, d.Name}], all[pool{o.Name, ""}], all[pool{"", d.Name}], all[pool{}])
			name := fmt.Sprintf("new-%s-%s", o.Name, d.Name)
			pools := s.cloud.devicesOf(o.Name, behaviour)
			r.templates = append(r.templates, &node{behaviour: behaviour, devices: devices.Slices(pools, name), Node: &corev1.Node{
				ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels.Merge(labels.Merge(o.Labels, d.Labels), labels.Set{hostKey: name})},
				Spec:       corev1.NodeSpec{Taints: o.Taints},
				Status:     corev1.NodeStatus{Allocatable: o.Allocatable.List()},
			}})
		}
	}
}

// copyCluster brings the judge's cache up to date. Until the next call, the cache also has assumedPods.
func (r *referee) copyCluster(assumedPods ...*corev1.Pod) {
	nodes := map[*corev1.Node]bool{}
	pods := map[*corev1.Pod]bool{}
	cache := r.judge.cache
	logger := r.judge.logger
	for _, n := range r.c.nodes {
		nodes[n.Node] = true
		for _, p := range n.pods {
			pods[p.Pod] = true
		}
	}
	for _, p := range assumedPods {
		pods[p] = true
	}
	missing(r.cachedPods, pods, func(p *corev1.Pod) { must(cache.RemovePod(logger, p)) })
	missing(r.cachedNodes, nodes, func(n *corev1.Node) { must(cache.RemoveNode(logger, n)) })
	missing(nodes, r.cachedNodes, func(n *corev1.Node) { cache.AddNode(logger, n) })
	missing(pods, r.cachedPods, func(p *corev1.Pod) { must(cache.AddPod(logger, p)) })
	r.cachedNodes = nodes
	r.cachedPods = pods
}

// missing calls do for the members of one set that the other lacks.
func missing[T comparable](of, in map[T]bool, do func(T)) {
	for member := range of {
		if !in[member] {
			do(member)
		}
	}
}

// findHelpers finds a new node for each pending pod. It begins with those that have helped before, as most of them still do.
func (r *referee) findHelpers() {
	var order []*node
	open := map[*revision]*corev1.Pod{} // a StatefulSet has a revision for each pod
	for _, w := range r.pending {
		open[w.pod.revision] = w.pod.Pod
		if w.helper != nil && !slices.Contains(order, w.helper) {
			order = append(order, w.helper)
		}
	}
	helpers := map[*revision]*node{}
	for i, n := range append(order, r.templates...) {
		if len(open) == 0 || (i >= len(order) && slices.Contains(order, n)) {
			continue
		}
		remove := r.add(n)
		for revision, pod := range open {
			if r.takes(n, pod) {
				helpers[revision] = n
				delete(open, revision)
			}
		}
		remove()
	}
	for _, w := range r.pending {
		w.helper = helpers[w.pod.revision]
	}
}

// add adds a new node with the pods of its DaemonSets to the judge's snapshot.
func (r *referee) add(n *node) (remove func()) {
	cache := r.judge.cache
	logger := r.judge.logger
	cache.AddNode(logger, n.Node)
	for _, slice := range n.devices {
		r.c.objects.set(slice)
	}
	var pods []*corev1.Pod
	for _, s := range r.c.daemons.sets {
		if run, _ := daemon.NodeShouldRunDaemonPod(logger, n.Node, s.DaemonSet); run {
			p := ptr.To(*s.revision.template)
			p.UID = "new/" + s.UID
			p.Spec.NodeName = n.Name
			must(cache.AddPod(logger, p))
			pods = append(pods, p)
		}
	}
	must(cache.UpdateSnapshot(logger, r.judge.snapshot))
	return func() {
		for _, p := range pods {
			must(cache.RemovePod(logger, p))
		}
		for _, slice := range n.devices {
			r.c.objects.remove(slice)
		}
		must(cache.RemoveNode(logger, n.Node))
	}
}

// takes reports whether the pod passes all filters on a node of the snapshot.
func (r *referee) takes(n *node, pod *corev1.Pod) bool {
	if rejects := n.behaviour.Rejects; len(rejects) > 0 && labels.SelectorFromSet(rejects).Matches(labels.Set(pod.Labels)) {
		return false
	}
	info, err := r.judge.snapshot.NodeInfos().Get(n.Name)
	must(err)
	state := framework.NewCycleState()
	only, status, _ := r.judge.framework.RunPreFilterPlugins(r.ctx, state, pod)
	return status.IsSuccess() && (only.AllNodes() || only.NodeNames.Has(n.Name)) &&
		r.judge.framework.RunFilterPlugins(r.ctx, state, pod, info).IsSuccess()
}
