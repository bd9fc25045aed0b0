package simulate

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/wire"
	"github.com/drover-sh/drover/controllers/rollup"
)

// rollUp returns the cluster's next message; nil if nothing has changed since the last one.
func (c *cluster) rollUp() (*autoscaler.RollUp, error) {
	survey := c.feed.GetSurvey()
	if c.heard && !survey && c.rollup.Version() == c.version {
		return nil, nil
	}
	c.heard, c.version = true, c.rollup.Version()
	c.sent++
	m := wire.SnapshotToProto(c.rollup.Snapshot())
	m.ClusterId, m.Session, m.Sequence = c.ID, "simulation", c.sent
	m.IgnoresPlans = c.Scheduler == schedulerStock && len(c.waiting) > 0
	if survey {
		for _, budget := range list[*policyv1.PodDisruptionBudget](c.objects) {
			c.rollup.UpsertBudget(c.withStatus(budget))
		}
		m.Standing = wire.StandingToProto(c.rollup.Standing())
	}
	return autoscaler.RollUpFromProto(m)
}

// announce informs the scheduler of the machines on their way and their planned pods.
func (c *cluster) announce() {
	if c.scheduler.planned == nil {
		return
	}
	upcoming := map[string]bool{}
	for _, un := range rollup.UpcomingNodesOf(c.feed) {
		upcoming[un.Name] = true
		c.scheduler.planned.SetMachine(un)
	}
	for name := range c.announced {
		if !upcoming[name] {
			c.scheduler.planned.DeleteMachine(name)
		}
	}
	c.announced = upcoming
}

func (c *cluster) observe() (news []autoscaler.Observation) {
	specs := map[string]*fleetv1alpha1.UpcomingNodeSpec{}
	for _, un := range rollup.UpcomingNodesOf(c.feed) {
		specs[un.Name] = &un.Spec
	}
	for _, n := range c.sortedNodes() {
		whole := c.withDevices(n)
		if n.machine == "" || n.reclaim != "" || specs[n.machine] != nil && rollup.UnusableFor(whole, specs[n.machine], c.now()) > 0 {
			continue
		}
		allocatable := capacity.ResourcesOf(whole.Status.Allocatable)
		if state := fmt.Sprint(allocatable); n.reported != state {
			n.reported = state
			news = append(news, autoscaler.Observation{ID: n.machine, State: autoscaler.ObservedReady, NodeName: n.Name,
				Allocatable: allocatable})
		}
	}
	return news
}

func (c *cluster) sortedNodes() []*node {
	nodes := make([]*node, 0, len(c.nodes))
	for _, name := range slices.Sorted(maps.Keys(c.nodes)) {
		nodes = append(nodes, c.nodes[name])
	}
	return nodes
}

// budgetAllows reports whether all PodDisruptionBudgets of the pod allow its eviction.
func (c *cluster) budgetAllows(p *pod) bool {
	for _, budget := range list[*policyv1.PodDisruptionBudget](c.objects) {
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err != nil || !selector.Matches(labels.Set(p.Labels)) {
			continue
		}
		if c.withStatus(budget).Status.DisruptionsAllowed <= 0 {
			return false
		}
	}
	return true
}

// withStatus returns a PodDisruptionBudget with the status that the disruption controller would set.
func (c *cluster) withStatus(budget *policyv1.PodDisruptionBudget) *policyv1.PodDisruptionBudget {
	budget = budget.DeepCopy()
	budget.Status = policyv1.PodDisruptionBudgetStatus{}
	selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	if err != nil {
		return budget
	}
	// An evicted pod counts as expected until its replacement runs.
	expected, healthy := 0, 0
	for _, w := range c.workloads {
		if selector.Matches(labels.Set(w.Template.Labels)) {
			expected += w.Replicas
		}
	}
	for _, p := range c.pods {
		if p.node != nil && p.workload != nil && selector.Matches(labels.Set(p.Labels)) {
			healthy++
		}
	}
	least := 0
	if most := budget.Spec.MaxUnavailable; most != nil {
		n, _ := intstr.GetScaledValueFromIntOrPercent(most, expected, true)
		least = expected - n
	} else if budget.Spec.MinAvailable != nil {
		least, _ = intstr.GetScaledValueFromIntOrPercent(budget.Spec.MinAvailable, expected, true)
	}
	budget.Status.ExpectedPods, budget.Status.CurrentHealthy = int32(expected), int32(healthy)
	budget.Status.DesiredHealthy, budget.Status.DisruptionsAllowed = int32(least), int32(healthy-least)
	return budget
}

// requests returns the total requests of all pods except those of DaemonSets, including their places in "pods".
func (c *cluster) requests() capacity.Resources {
	total := capacity.Resources{}
	for _, p := range c.pods {
		if p.workload != nil {
			total = total.Add(capacity.RequestsOf(&c.judge.Devices.WithDevices(p.Pod).Spec)).Add(capacity.Resources{corev1.ResourcePods: 1})
		}
	}
	return total
}
