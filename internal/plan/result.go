package plan

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/model"
)

// result translates the placement to the Plan. It changes no place.
func (p *planner) result(selection *incremental.Selection, taints []incremental.Taint) Plan {
	plan := p.plan
	plan.Assignments = make(map[string]Assignment, len(p.Machines))
	p.reclaimSurplus(&plan)
	offers := alternatives.ForNewNodes(p.Placement)
	for _, node := range p.Nodes {
		switch {
		case node.Preempts():
			plan.Claims = append(plan.Claims, Occupied{Offering: node.Pool.OfferingName, Domain: node.Pool.Domain, Priority: node.Pool.Occupied.Priority,
				Machines: 1})
		case node.IsNew():
			plan.Launches = append(plan.Launches, p.launchOf(node, offers[node]))
		default:
			plan.Assignments[node.Machine.ID] = p.assignmentOf(node)
			plan.addTrial(node)
		}
	}
	slices.SortStableFunc(plan.Launches, func(a, b Launch) int { return a.at().Compare(b.at()) })
	// Evicted pods may never come to the machine that was launched for them. Only the list of running pods shows that.
	awaited := emptyMachines(p.Placement, func(node *model.Node) bool { return node.TargetUsage > 0 && node.Pods > 0 })
	plan.NeedsPodsByNode = plan.NeedsPodsByNode || len(awaited) > 0
	plan.Memory.static = plannedOnStatic(p.Placement)
	plan.NeedsPodsByNode = plan.NeedsPodsByNode || len(plan.Memory.static) > 0 // the next plan has to know which pods are still to move
	plan.Memory.spreadServices = spreadServices(p.placer)
	plan.Retiring = p.listRetiring(taints)
	plan.Verdicts = verdicts(p.placer, selection.Unchanged())
	plan.Shortfalls = shortfalls(p.in, p.Placement, plan.Verdicts)
	return plan
}

// launchOf returns the launch of a new node. o is nil if there can be no alternatives.
func (p *planner) launchOf(node *model.Node, o *alternatives.LaunchOptions) Launch {
	launch := Launch{Offering: node.Pool.OfferingName, Domain: node.Pool.Domain, Assignment: p.assignmentOf(node), Trial: idsOf(node.TrialFor)}
	if c := node.Pool.Choice; c != nil {
		launch.Labels = maps.Clone(c.Labels)
	}
	if o == nil {
		return launch
	}
	if key := o.UnmetMinValuesKey(); key != "" {
		for _, count := range node.PodCounts {
			p.reasons[count.Need.Index].fewValues = key
		}
	}
	launch.Alternatives = o.Names()
	launch.OtherDomains = o.OtherDomains()
	return launch
}

func (l *Launch) at() model.PoolName {
	return model.PoolName{OfferingName: l.Offering, Domain: l.Domain}
}

// assignmentOf returns what the caller stores with the machine.
func (p *placer) assignmentOf(node *model.Node) Assignment {
	return Assignment{Pods: p.plannedPods(node), Full: idsOf(node.FullFor), TargetUsage: node.TargetUsage, Leaving: node.Leaving && node.Active()}
}

// plannedPods returns the node's pods by need, including those of unchanged needs. To save time and memory, it returns the map of the last
// plan or of the running pods if that map is equal.
func (p *placer) plannedPods(node *model.Node) map[string]int32 {
	if node.Pods == 0 {
		return nil
	}
	if p.in.Memory.last != nil && !node.IsNew() && hasPodCounts(node.Machine.Planned, node.PodCounts) {
		return p.machineOf(node).Assignment.Pods
	}
	if p.in.Search != nil && !node.IsNew() && node.Unchanged.Pods == 0 && hasPodCounts(node.Machine.Running, node.PodCounts) {
		return node.Machine.Running
	}
	pods := make(map[string]int32, len(node.PodCounts))
	if node.Unchanged.Pods > 0 {
		maps.Copy(pods, p.machineOf(node).Assignment.Pods)
		for id := range node.Machine.Planned {
			delete(pods, id)
		}
	}
	for _, count := range node.PodCounts {
		pods[count.Need.ID] = count.Pods
	}
	return pods
}

func hasPodCounts(pods map[string]int32, counts []model.PodCount) bool {
	return len(pods) == len(counts) && !slices.ContainsFunc(counts, func(count model.PodCount) bool { return pods[count.Need.ID] != count.Pods })
}

func (p *Plan) addTrial(node *model.Node) {
	if len(node.TrialFor) == 0 {
		return
	}
	if p.Trials == nil {
		p.Trials = map[string][]string{}
	}
	p.Trials[node.Machine.ID] = idsOf(node.TrialFor)
}

func idsOf(needs []*model.Need) (ids []string) {
	for _, need := range needs {
		ids = append(ids, need.ID)
	}
	slices.Sort(ids)
	return ids
}
