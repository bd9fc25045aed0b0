package simulate

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/drain"
)

const (
	// maxDrains is the manager's default limit of concurrent drains.
	maxDrains = 10
	// pendingFor is how long room on existing nodes is kept for a new pod.
	pendingFor = 2 * time.Minute
)

// reclaim processes the autoscaler's instructions to give back machines. It returns the observations to report.
func (c *cluster) reclaim() (news []autoscaler.Observation) {
	listed := map[string]bool{}
	for _, r := range c.feed.GetReclaims() {
		for _, id := range r.GetCandidates() {
			listed[r.GetId()+"/"+id] = true
		}
	}
	for _, n := range c.sortedNodes() {
		if n.reclaim != "" && !listed[n.reclaim+"/"+n.machine] && !slices.Contains(c.feed.GetTerminating(), n.machine) {
			c.reopen(n)
		}
	}
	keep := func(kept []drain.Kept, instruction func(*node) string) {
		for _, k := range kept {
			n := c.nodes[k.Host.Name]
			news = append(news, autoscaler.Observation{ID: n.machine, State: autoscaler.ObservedKept, ReclaimID: instruction(n),
				Message: k.Reason})
			if n.reclaim != "" {
				c.reopen(n)
			}
		}
	}
	own := func(n *node) string { return n.reclaim }
	keep(drain.Needed(c.view()), own)
	for _, r := range c.feed.GetReclaims() {
		chosen, kept := c.choose(r)
		for _, host := range chosen {
			n := c.nodes[host.Name]
			n.reclaim = r.GetId()
			c.changeNode(n, func(node *corev1.Node) {
				node.Spec.Unschedulable = true
				node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: fleetv1alpha1.TaintReclaiming, Value: n.reclaim,
					Effect: corev1.TaintEffectNoSchedule})
			})
			news = append(news, autoscaler.Observation{ID: n.machine, State: autoscaler.ObservedDraining, ReclaimID: n.reclaim})
		}
		keep(kept, func(*node) string { return r.GetId() })
	}
	var marked []*drain.Host
	running, in := 0, c.fit()
	for _, n := range c.sortedNodes() {
		switch {
		case n.reclaim == "" || len(n.evictable()) == 0:
		case !n.evicting.IsZero():
			running++
		default:
			marked = append(marked, c.host(n, in))
		}
	}
	chosen, kept := drain.Begin(maxDrains, running, marked, c.view())
	for _, host := range chosen {
		c.nodes[host.Name].evicting = c.now()
	}
	keep(kept, own)
	return news
}

// choose selects machines for an instruction, in addition to those that are already drained for it.
func (c *cluster) choose(r *fleetpb.Reclaim) (chosen []*drain.Host, kept []drain.Kept) {
	missing, in := int(r.GetCount()), c.fit()
	var free []*drain.Host
	for _, n := range c.sortedNodes() {
		switch {
		case !slices.Contains(r.GetCandidates(), n.machine):
		case n.reclaim == r.GetId():
			missing--
		case n.reclaim == "" && !c.now().Before(n.refusedUntil):
			host := c.host(n, in)
			host.Below = r.Below
			free = append(free, host)
		}
	}
	return drain.Choose(missing, free, c.view())
}

// view returns the cluster for drain.Choose.
func (c *cluster) view() drain.Cluster {
	in := c.fit()
	view := drain.Cluster{Hosts: func() (hosts []*drain.Host) {
		for _, n := range c.sortedNodes() {
			hosts = append(hosts, c.host(n, in))
		}
		return hosts
	}}
	for _, p := range c.waiting {
		if c.now().Sub(p.created) < pendingFor {
			resident := drain.ResidentOf(c.judge.Devices.WithDevices(p.Pod), in, c.now())
			resident.Pending = true
			view.Pending = append(view.Pending, resident)
		}
	}
	return view
}

// fit returns the cluster's volumes for package fit. It needs no DaemonSets, as their pods exist as soon as their node does.
func (c *cluster) fit() fit.Cluster {
	var volumes []corev1.PersistentVolume
	for _, v := range list[*corev1.PersistentVolume](c.objects) {
		volumes = append(volumes, *v)
	}
	var nodes []storagev1.CSINode
	for _, n := range list[*storagev1.CSINode](c.objects) {
		nodes = append(nodes, *n)
	}
	return fit.Cluster{}.WithVolumes(volumes, nodes)
}

func (c *cluster) host(n *node, in fit.Cluster) *drain.Host {
	pods := make([]*corev1.Pod, len(n.pods))
	for i, p := range n.pods {
		pods[i] = c.judge.Devices.WithDevices(p.Pod)
	}
	h := drain.HostOf(c.withDevices(n), pods, in, c.now())
	h.Reclaiming = n.reclaim != "" && !n.drained
	for _, r := range c.feed.GetReclaims() {
		if r.GetId() == n.reclaim {
			h.Below = r.Below
		}
	}
	return h
}

// reopen makes a node schedulable again.
func (c *cluster) reopen(n *node) {
	n.reclaim, n.evicting, n.drained = "", time.Time{}, false
	c.changeNode(n, func(node *corev1.Node) {
		node.Spec.Unschedulable = false
		node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming })
	})
}

// drain evicts the pods of nodes that are being drained, if the PodDisruptionBudgets allow it for all pods of the node. It
// returns observations of empty nodes, and of those that took too long.
func (c *cluster) drain() (news []autoscaler.Observation) {
	for _, n := range c.sortedNodes() {
		if n.reclaim == "" || n.drained {
			continue
		}
		if !n.evicting.IsZero() && c.now().Sub(n.evicting) > configv1alpha1.DefaultDrainDeadline {
			news = append(news, autoscaler.Observation{ID: n.machine, State: autoscaler.ObservedKept, ReclaimID: n.reclaim,
				Message: "a PodDisruptionBudget holds its pods"})
			n.refusedUntil = c.now().Add(configv1alpha1.DefaultDrainDeadline)
			c.reopen(n)
			continue
		}
		held := func(p *pod) bool { return c.evict(p, "", true) != nil }
		if left := n.evictable(); !n.evicting.IsZero() && !slices.ContainsFunc(left, held) {
			for _, p := range left {
				_ = c.evict(p, c.causeOf(n), false) // the next attempt repeats it
			}
		}
		if len(n.evictable()) == 0 {
			n.drained = true
			news = append(news, autoscaler.Observation{ID: n.machine, State: autoscaler.ObservedDrained, ReclaimID: n.reclaim})
		}
	}
	return news
}

// evictable returns the pods that have to move before the node can be removed.
func (n *node) evictable() []*pod {
	return slices.DeleteFunc(slices.Clone(n.pods), func(p *pod) bool { return p.workload == nil })
}

// draining reports whether a drain is in progress.
func (c *cluster) draining() bool {
	return slices.ContainsFunc(c.sortedNodes(), func(n *node) bool { return n.reclaim != "" && !n.drained })
}

func (c *cluster) causeOf(n *node) capacity.RemovalCause {
	for _, r := range c.feed.GetReclaims() {
		if r.GetId() == n.reclaim {
			return capacity.RemovalCause(r.GetCause())
		}
	}
	return capacity.RemovalSurplus
}
