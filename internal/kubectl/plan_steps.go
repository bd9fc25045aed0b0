package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// These are the autoscaler's settings at constant demand. TestThePlanOfKubectlIsReached in internal/simulate compares the results.
const (
	savingLasts = 24 * time.Hour
	// Without other budgets, a saving launches nodes for one in stepShare machines at a time, and for at least leastStep.
	stepShare = 10
	leastStep = 3
)

// These bound the time for a large cluster. A budget that needs more than slowestBudget steps for all machines is raised, as it only delays them.
const (
	maxSteps      = 50
	slowestBudget = 20
	// maxReplacements is the number of plans for the drifted nodes of one NodePool.
	maxReplacements = 200
)

// claimedSaving subtracts a margin: the scheduler puts pods elsewhere than planned, which changes the later steps. The margin is a quarter of
// the planned cost, and at most half of the saving that is not from empty nodes. It is chosen from simulations, and is no proven bound.
func claimedSaving(now, planned, empty float64) float64 {
	saving := max(now-planned, 0)
	fromMoves := max(saving-empty, 0)
	return round(saving - min(planned/4, fromMoves/2))
}

// steps repeats the planner's search for savings, as the autoscaler does. It assumes that the pods of each step go to their planned places.
type steps struct {
	*planBuilder
	in      *plan.Cluster
	offered []capacity.Offering
	daemons fit.Cluster
	answers *deviceAnswers
	needs   map[string]podneeds.Need
	// static nodes are no machines, but count in the limits.
	static []*corev1.Node
	// drifted has the machines to replace, by NodePool.
	drifted map[string][]string
	// launches has the new machines, and before the pods that the others run now. Both are by machine.
	launches map[string]plan.Launch
	before   map[string]plan.Assignment
	// verdicts are those of the last plan.
	verdicts []plan.Verdict
}

// run carries out the plan for the pending pods, the replacements, and then savings until there is no further one.
func (s *steps) run(first *plan.Plan) {
	s.carryOut(first)
	for _, pool := range slices.Sorted(maps.Keys(s.drifted)) {
		s.replaceInTurn(s.drifted[pool])
	}
	s.in.Consolidate = true
	for range maxSteps {
		made := s.plan()
		if !s.carryOut(&made) {
			return
		}
	}
	s.noteOnce(fmt.Sprintf("The plan ends after %d rounds of drains. An installation may save more.", maxSteps))
}

// replaceInTurn replaces as many machines at a time as the limits allow. The least used come first, as they need the least room.
func (s *steps) replaceInTurn(ids []string) {
	cpu := map[string]int64{}
	for _, id := range ids {
		cpu[id] = requestsOf(s.before[id], s.needs)[corev1.ResourceCPU]
	}
	slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(cpu[a], cpu[b]) })
	size := len(ids)
	for range maxReplacements {
		if s.replace(ids[:size]) {
			ids = ids[size:]
			size = min(size+1, len(ids))
		} else {
			size /= 2
		}
		if size == 0 {
			return
		}
	}
	s.noteOnce("The limits leave so little spare capacity that the plan ends before all drifted nodes are replaced. An installation may replace more.")
}

// replace removes some machines if all their pods get a place while they still run, and reports whether it did.
func (s *steps) replace(ids []string) bool {
	before := s.in.Machines
	s.in.Machines = nil
	for _, m := range before {
		if slices.Contains(ids, m.ID) {
			s.in.Replaced = append(s.in.Replaced, m)
		} else {
			s.in.Machines = append(s.in.Machines, m)
		}
	}
	made := s.plan()
	s.in.Replaced = nil
	short := s.short()
	if slices.ContainsFunc(made.Verdicts, func(v plan.Verdict) bool { return v.Short > short[v.NeedID] }) {
		s.in.Machines = before
		return false
	}
	s.carryOut(&made)
	return true
}

// costOfRemovedEmpty adds up the prices of the removed nodes from which no pod had to move.
func (s *steps) costOfRemovedEmpty() (cost float64) {
	removed := maps.Clone(s.before)
	for _, m := range s.in.Machines {
		delete(removed, m.ID)
	}
	for _, node := range s.nodes {
		if before, gone := removed[node.Name]; gone && len(before.Pods) == 0 {
			cost += s.priceOf(node)
		}
	}
	return cost
}

func (s *steps) plan() plan.Plan {
	s.in.Search = &plan.SearchOptions{Skip: !s.in.Consolidate, Merge: s.in.Consolidate}
	s.in.Limits = s.limits(s.running())
	s.setBudgets()
	for i := range s.in.Machines {
		s.in.Machines[i].Settled = s.in.Consolidate
		s.in.Machines[i].SavingsHorizon = savingLasts
	}
	return plan.Make(s.offered, s.in)
}

// running returns all nodes, with what the limits count of them.
func (s *steps) running() []*corev1.Node {
	nodes := slices.Clone(s.static)
	for _, m := range slices.Concat(s.in.Machines, s.in.Replaced) {
		node := find[*corev1.Node](s.objects, "", m.ID)
		if node == nil {
			o := offeringNamed(s.offered, m.Offering)
			size := o.Allocatable.Clone()
			maps.Copy(size, o.Capacity)
			node = &corev1.Node{Status: corev1.NodeStatus{Capacity: size.List()}}
			node.Labels = m.Labels
		}
		nodes = append(nodes, node)
	}
	return nodes
}

// setBudgets sets how many machines a step may drain. It ignores budgets with a schedule, which only delay a step.
func (s *steps) setBudgets() {
	members := map[string]int{}
	var others int32
	for i := range s.in.Machines {
		m := &s.in.Machines[i]
		m.Group = m.Labels[nodepool.LabelNodePool]
		if group := s.prices.nodePools[m.Group]; group != nil && len(group.Budgets) > 0 {
			members[m.Group]++
		} else {
			others++
		}
	}
	if others > 0 {
		s.in.Search.MaxReplacements = max(leastStep, (others+stepShare-1)/stepShare)
	}
	s.in.GroupMoves = map[string]int32{}
	for name, machines := range members {
		for _, b := range s.prices.nodePools[name].Budgets {
			size, _ := intstr.GetScaledValueFromIntOrPercent(&b.Nodes, machines, true)
			if size > 0 {
				size = max(size, machines/slowestBudget)
			}
			least, limited := s.in.GroupMoves[name]
			if alwaysApplies(b, capacity.RemovalConsolidated) && (!limited || int32(size) < least) {
				s.in.GroupMoves[name] = int32(size)
			}
		}
	}
}

// carryOut launches and removes the machines of a plan, and reports whether there were any.
func (s *steps) carryOut(made *plan.Plan) (changed bool) {
	var machines []plan.Machine
	for _, m := range s.in.Machines {
		next := made.Assignments[m.ID]
		if len(next.Pods) == 0 && !m.ReclaimRefused {
			changed = true
			continue
		}
		m.Assignment = next
		machines = append(machines, m)
	}
	for _, launch := range made.Launches {
		changed = true
		id := fmt.Sprintf("new/%06d", len(s.launches))
		s.launches[id] = launch
		o := offeringNamed(s.offered, launch.Offering)
		// It stays: pods move only once, and it is unknown whether those that were pending may move at all.
		machines = append(machines, plan.Machine{ID: id, Offering: o.Name, Domain: launch.Domain, State: plan.MachineActive,
			Labels: labelsOf(o, &launch), Taints: o.Taints, Cost: domainOf(o, launch.Domain).Cost, Assignment: launch.Assignment, ReclaimRefused: true})
	}
	s.in.Replicas = replicasAfter(s.in, machines)
	s.in.Machines = machines
	s.in.PodsByNode = map[string]map[string]int32{}
	for _, m := range machines {
		s.in.PodsByNode[m.ID] = m.Assignment.Pods
	}
	s.verdicts = made.Verdicts
	s.bindPlaced()
	return changed
}

// short counts the pods for which the last plan has no node, by need.
func (s *steps) short() map[string]int32 {
	short := map[string]int32{}
	for _, v := range s.verdicts {
		short[v.NeedID] = v.Short
	}
	return short
}

// bindPlaced leaves only those pods pending for which the last plan has no node.
func (s *steps) bindPlaced() {
	short := s.short()
	for i := range s.in.Needs {
		need := &s.in.Needs[i]
		need.Pending = short[need.ID]
		need.Sets = slices.Clone(need.Sets)
		for j := range need.Sets {
			need.Sets[j].Pending = min(need.Sets[j].Pending, need.Pending)
		}
	}
}
