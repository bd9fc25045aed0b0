package simulate

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/nomination"
)

// nominations is the part of Drover's manager that nominates pods of kube-scheduler for the nodes that were launched for them.
type nominations struct {
	c *cluster
	// planned has the machines with a plan, by ID. That is also the name of their node.
	planned map[string]*plannedMachine
	cleared map[*pod]*nomination.Clearing
	starts  nomination.Starts
	// inherited has the pods that an earlier manager has nominated for a node that exists. They look like nominations of a scheduler.
	inherited sets.Set[*pod]
}

func newNominations(c *cluster) nominations {
	ns := nominations{c: c, planned: map[string]*plannedMachine{}, cleared: map[*pod]*nomination.Clearing{}, inherited: sets.New[*pod]()}
	for _, p := range c.waiting {
		if c.nodes[c.scheduler.nominated.nodes[p.UID]] != nil {
			ns.inherited.Insert(p)
		}
	}
	return ns
}

type plannedMachine struct {
	*fleetv1alpha1.UpcomingNode
	// droppedAt is when the feed has dropped it; zero while the feed has it.
	droppedAt time.Time
}

// step writes the nominations that are due.
func (ns *nominations) step() {
	c := ns.c
	current := &ns.c.scheduler.nominated
	if c.scheduler.planned != nil || !ptr.Deref(c.Nominations, true) {
		return
	}
	maps.DeleteFunc(ns.cleared, func(p *pod, _ *nomination.Clearing) bool { return p.phase != unbound })
	nodes := ns.nodes()
	if ns.starts.Changed(nodes) {
		for _, cleared := range ns.cleared {
			cleared.Reset()
		}
	}
	if len(nodes) == 0 && len(current.nodes) == 0 {
		return
	}
	var pods []*nomination.Pod
	needs := map[string]podneeds.Profile{}
	for _, p := range c.waiting {
		if need, profile := c.rollup.NeedOf(client.ObjectKeyFromObject(p)); need != "" {
			needs[need] = profile
			pods = append(pods, &nomination.Pod{Pod: p.Pod, Need: need, Nominated: current.nodes[p.UID],
				Keep: ns.inherited.Has(p), Cleared: ns.clearingOf(p).Node})
		}
	}
	for _, change := range nomination.Changes(nodes, pods, needs) {
		p := c.pod(client.ObjectKeyFromObject(change.Pod))
		if wait := ns.clearingOf(p).Wait(change.Node, c.now()); wait > 0 {
			c.wakeAfter(wait)
			continue
		}
		ns.withdraw(p)
		if change.Node != "" {
			current.add(p.Pod, change.Node)
		}
	}
}

func (ns *nominations) clearingOf(p *pod) *nomination.Clearing {
	if ns.cleared[p] == nil {
		ns.cleared[p] = &nomination.Clearing{}
	}
	return ns.cleared[p]
}

// nodes returns the nodes of planned machines, with the rest of their plans.
func (ns *nominations) nodes() (nodes []*nomination.Node) {
	c := ns.c
	for id, un := range c.manager.upcoming {
		ns.planned[id] = (&plannedMachine{UpcomingNode: un})
		if un.Status.Phase == fleetv1alpha1.UpcomingNodeFailed || len(un.Spec.Plan) == 0 {
			delete(ns.planned, id)
		}
	}
	for id, m := range ns.planned {
		n := c.nodes[id]
		if c.manager.upcoming[id] == nil {
			if m.droppedAt.IsZero() {
				m.droppedAt = c.now()
			}
			left := nomination.PlanHold - c.now().Sub(m.droppedAt)
			if n == nil || left <= 0 {
				delete(ns.planned, id)
				continue
			}
			if len(c.scheduler.nominated.pods[id]) > 0 {
				c.wakeAfter(left)
			}
		}
		if len(c.waiting) > 0 && (n == nil || !n.Spec.Unschedulable) {
			nodes = append(nodes, ns.rest(m.UpcomingNode, n))
		}
	}
	return nodes
}

// rest subtracts the pods of a machine's node, if it has one, from its plan and its resources.
func (ns *nominations) rest(un *fleetv1alpha1.UpcomingNode, n *node) *nomination.Node {
	allocatable := capacity.ResourcesOf(corev1.ResourceList(un.Spec.Resources))
	rest := &nomination.Node{Name: un.Name, Exists: n != nil, Labels: un.Spec.Labels, Taints: un.Spec.Taints,
		Allocatable: allocatable, Free: allocatable, Plan: un.Spec.Plan}
	if n == nil {
		return rest
	}
	rest.Plan = maps.Clone(rest.Plan)
	rest.TaintsNow = len(n.Spec.Taints)
	for _, p := range n.pods {
		need, profile := ns.c.rollup.NeedOf(client.ObjectKeyFromObject(p))
		if need == "" {
			profile.Resources = podneeds.RequestsOf(&p.Spec)
		} else {
			rest.Plan[need]--
		}
		rest.Free = rest.Free.Sub(profile.Resources)
	}
	return rest
}

// clear clears the nomination of a pod that the scheduler has failed to place, like kube-scheduler.
func (ns *nominations) clear(p *pod) {
	if node := ns.withdraw(p); node != "" {
		ns.clearingOf(p).Record(node, ns.c.now())
		ns.c.wake()
	}
}

// withdraw removes the nomination of a pod, and returns its node. Other pods may use the room then.
func (ns *nominations) withdraw(p *pod) string {
	ns.inherited.Delete(p)
	node := ns.c.scheduler.nominated.remove(p.Pod)
	ns.c.retry = ns.c.retry || ns.c.nodes[node] != nil
	return node
}

// nominated has the nominated pods, like kube-scheduler's queue.
type nominated struct {
	fwk.PodNominator // the filters call only NominatedPodsForNode
	nodes            map[types.UID]string
	pods             map[string][]fwk.PodInfo
}

func (n *nominated) add(pod *corev1.Pod, node string) {
	if n.nodes == nil {
		n.nodes = map[types.UID]string{}
		n.pods = map[string][]fwk.PodInfo{}
	}
	info, err := framework.NewPodInfo(pod)
	must(err) // Parse has checked the selectors
	n.nodes[pod.UID] = node
	n.pods[node] = append(n.pods[node], info)
}

// remove removes a pod, and returns its node; empty if it was not nominated.
func (n *nominated) remove(pod *corev1.Pod) string {
	node, was := n.nodes[pod.UID]
	if !was {
		return ""
	}
	delete(n.nodes, pod.UID)
	n.pods[node] = slices.DeleteFunc(n.pods[node], func(p fwk.PodInfo) bool { return p.GetPod().UID == pod.UID })
	if len(n.pods[node]) == 0 {
		delete(n.pods, node)
	}
	return node
}
