package kubectl

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/nodetaints"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// This file gives the planner the cluster as an installation would find it: each pod runs on its present node.

// role is what a present node is to the planner.
type role int

const (
	// roleMachine: the planner may move its pods, unless the node is kept, and may give it others.
	roleMachine role = iota
	// roleStatic: the node stays as it is.
	roleStatic
	// roleDrifted: its NodePool does not allow it, so it gets no pods, and is replaced at any price.
	roleDrifted
)

// present plans from the present nodes.
type present struct {
	*planBuilder
	offered []capacity.Offering
	// roles, and the names of the offerings that nodes would have, are by node.
	roles    map[string]role
	offering map[string]string
}

// planFromPresent replaces Drover, Waiting and Unplaced by what an installation reaches.
func (pb *planBuilder) planFromPresent(offered []capacity.Offering) {
	p := &present{planBuilder: pb, offered: offered, roles: map[string]role{}, offering: map[string]string{}}
	for _, node := range pb.nodes {
		p.offering[node.Name] = p.offeringOf(node)
		p.roles[node.Name] = p.roleOf(node)
	}
	for {
		s := p.start()
		first := s.plan()
		if !p.setAside(&first) {
			s.run(&first)
			p.report(s)
			return
		}
	}
}

// offeringOf returns the offering that is most like a node, or "" if none has its instance type and price.
func (p *present) offeringOf(node *corev1.Node) (name string) {
	fewest := 0
	for i := range p.offered {
		o := &p.offered[i]
		if !p.sells(o, node) {
			continue
		}
		differences := 0
		for key, value := range o.Labels {
			if node.Labels[key] != value {
				differences++
			}
		}
		if name == "" || differences < fewest {
			name = o.Name
			fewest = differences
		}
	}
	return name
}

func (p *present) sells(o *capacity.Offering, node *corev1.Node) bool {
	if instanceTypeOf(o.Labels) != instanceTypeOf(node.Labels) {
		return false
	}
	if p.prices.nodePools == nil {
		t := p.prices.find(node)
		return t != nil && o.Cost == t.Cost
	}
	inPool := p.prices.replacesAll || o.Labels[nodepool.LabelNodePool] == node.Labels[nodepool.LabelNodePool]
	return inPool && o.Labels[nodepool.LabelCapacityType] == capacityTypeOf(node)
}

func (p *present) roleOf(node *corev1.Node) role {
	switch {
	case p.unmanaged[node.Name] != "", p.kept[node.Name] == keptClaims:
		return roleStatic
	case p.kept[node.Name] != "", p.prices.lacksSpotPrice(node):
		return roleMachine
	case p.drifts(node), p.prices.replacesAll && p.offering[node.Name] == "":
		return roleDrifted
	}
	return roleMachine
}

// start returns the cluster before its first plan.
func (p *present) start() *steps {
	p.count(onPresentNodes, func(node string) bool { return p.roles[node] == roleStatic })
	snapshot := p.newSnapshot()
	in, daemons := p.plannerInput(&snapshot)
	in.IgnoresPlans = p.ignoresPlans()
	in.PodsByNode = p.survey.Pods
	in.Replicas = p.survey.Replicas
	in.EvictionWeights = p.survey.EvictionWeights
	s := &steps{planBuilder: p.planBuilder, in: in, offered: p.offered, daemons: daemons, needs: needsByID(snapshot.Needs),
		launches: map[string]plan.Launch{}, before: map[string]plan.Assignment{}, drifted: map[string][]string{}}
	for _, node := range p.nodes {
		if p.roles[node.Name] == roleStatic {
			s.static = append(s.static, node)
			continue
		}
		m := p.machineOf(node, daemons)
		m.Assignment.Pods = in.PodsByNode[node.Name]
		if p.roles[node.Name] == roleDrifted {
			m.Unschedulable = true
			m.ReclaimRefused = true
			pool := node.Labels[nodepool.LabelNodePool]
			s.drifted[pool] = append(s.drifted[pool], m.ID)
		}
		s.before[m.ID] = m.Assignment
		in.Machines = append(in.Machines, m)
	}
	s.answers = p.applyDevices(in, p.offered, p.wholeSupplies(in.Needs))
	return s
}

// ignoresPlans reports whether most pods have another scheduler than Drover's.
func (p *present) ignoresPlans() bool {
	pods := slices.DeleteFunc(all[*corev1.Pod](p.objects), isPerNode)
	total := len(pods)
	others := slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return pod.Spec.SchedulerName == droverScheduler })
	return 2*len(others) > total
}

func (p *present) machineOf(node *corev1.Node, daemons fit.Cluster) plan.Machine {
	lasting := *p.devices.addTo(node)
	lasting.Spec.Taints = nil
	closed := !isOpen(node)
	for _, t := range node.Spec.Taints {
		if !nodetaints.IsTemporary(t) {
			lasting.Spec.Taints = append(lasting.Spec.Taints, t)
		} else if t.Effect != corev1.TaintEffectPreferNoSchedule {
			closed = true
		}
	}
	perNode := slices.DeleteFunc(slices.Clone(p.pods[node.Name]), func(pod *corev1.Pod) bool { return !isPerNode(pod) })
	m := machineWith(&lasting, fit.Cluster{}.Node(&lasting, perNode).Free, daemons)
	for _, key := range []string{gpuName, gpuModel} { // for sameHardware
		if model := p.prices.find(node).Labels[key]; model != "" && m.Labels[key] == "" {
			m.Labels = with(m.Labels, key, model)
		}
	}
	m.Offering = p.offering[node.Name]
	m.Cost = p.priceOf(node)
	m.Unschedulable = closed
	m.ReclaimRefused = p.kept[node.Name] != "" || p.prices.lacksSpotPrice(node)
	return m
}

// setAside makes the nodes static for whose pods the first plan has no place, and reports whether there were any. For example, a pod
// does not tolerate a later taint of its node.
func (p *present) setAside(first *plan.Plan) (found bool) {
	for _, node := range p.nodes {
		for need, pods := range p.podsByNeed(node) {
			if p.roles[node.Name] != roleStatic && first.Assignments[node.Name].Pods[need] < pods {
				p.roles[node.Name] = roleStatic
				found = true
			}
		}
	}
	return found
}

func (p *present) podsByNeed(node *corev1.Node) map[string]int32 {
	pods := map[string]int32{}
	for _, pod := range p.pods[node.Name] {
		if !isPerNode(pod) {
			pods[p.needOf[pod]]++
		}
	}
	return pods
}

func (p *present) report(s *steps) {
	p.Drover = Fleet{Nodes: []NodeGroup{}}
	for _, node := range s.static {
		group := p.groupOf(node)
		group.Kept = cmp.Or(group.Kept, keptUnserved)
		p.Drover.add(group)
	}
	p.littleUsed = sets.New[string]()
	var launches []plan.Launch
	for _, m := range s.in.Machines {
		if launch, launched := s.launches[m.ID]; launched {
			launch.Assignment = m.Assignment
			launches = append(launches, launch)
			continue
		}
		node := find[*corev1.Node](p.objects, "", m.ID)
		group := p.groupOf(node)
		if p.prices.lacksSpotPrice(node) {
			group.Kept = cmp.Or(group.Kept, keptSpot)
		}
		if p.roles[node.Name] == roleDrifted {
			group.Kept = keptUnserved
		}
		group.Kept = cmp.Or(group.Kept, keptNoSaving)
		group.free = group.free.Add(requestsOf(s.before[m.ID], s.needs)).Sub(requestsOf(m.Assignment, s.needs))
		p.Drover.add(group)
		if group.Kept == keptNoSaving && group.isLittleUsed() {
			p.littleUsed.Insert(node.Name)
		}
	}
	p.emptyPerHour = s.costOfRemovedEmpty()
	p.addLaunches(launches, p.offered, s.daemons, s.needs)
	p.noteCounted(s.answers, launches, s.needs)
	p.addVerdicts(s.verdicts, s.answers, s.needs)
}
