package plan

import (
	"cmp"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The validation makes the planner give up consolidations that need an exact packing. It is skipped if many pods move, or if the cluster is large: at
// 5,000 nodes, from 11 pods on. A misplaced pod then keeps a node until a later consolidation.

const (
	// maxValidatedPods is the most pods of a consolidation that is validated. With more, some run nearly always fails, although a misplaced pod keeps
	// only one of many machines. Smaller consolidations would cost more, and move pods twice.
	maxValidatedPods = 64
	// maxRuns is how often a validation simulates the evictions, as far as validationEffort allows. The effort is in pairs of a pod and a node.
	maxRuns          = 192
	validationEffort = 50_000
)

// validation checks that a consolidation works with the real scheduler, which gets the evicted pods in any order and reads at most the plans of new
// nodes. It simulates the evictions several times, and places the pods as different schedulers would.
type validation struct {
	plan *model.Placement
	// busy has the nodes of the plan that neither get nor lose pods.
	busy model.NodeSet
	// sim has the pods where they run. Its nodes have the same indexes as those of the plan.
	sim *model.Placement
	// siblings has the other pods of the same workload as the pod that is being placed.
	siblings siblings
	// simulated maps each machine of the plan to its node in sim.
	simulated map[*model.Node]*model.Node
	// replicas has the replicas that move. moved has the node that each has got in the current run.
	replicas []*model.Replica
	moved    map[*model.Replica]*model.Node
	// tolerance is the total price of the machines that may stay because one of their pods gets no node.
	tolerance float64
}

// evictedPod is a pod, with the node that it leaves.
type evictedPod struct {
	*model.Need
	from  *model.Node
	skews []*model.Skew
	// replica is set if the cluster has listed the pod's service.
	replica *model.Replica
}

// leavesWith reports whether a drain may evict two pods together. Nodes are drained one after the other, and pods that ask to be spread are evicted one by one.
func (e evictedPod) leavesWith(other evictedPod) bool {
	return e.from == other.from && !e.SpreadRules.Nodes
}

// destination is a simulated node that may get evicted pods.
type destination struct {
	*model.Node
	empty bool // it had no pods before the evictions, and is not launched for them
	// places are the pods that the scheduler sends here, as the node was launched for them.
	places []model.PodCount
}

func newValidation(plan *model.Placement, busy model.NodeSet) validation {
	sim := model.NewPlacement(plan.Problem)
	placeWhereRunning(sim)
	for _, need := range sim.Needs {
		removeExcessPlaces(sim, need)
	}
	v := validation{
		plan:      plan,
		busy:      busy,
		sim:       sim,
		siblings:  siblings{zones: sets.New[string](), nodes: sets.New[*model.Node]()},
		simulated: make(map[*model.Node]*model.Node, len(sim.Nodes)),
		moved:     map[*model.Replica]*model.Node{},
	}
	for i, node := range sim.Nodes {
		v.simulated[plan.Nodes[i]] = node
	}
	return v
}

// passesValidation returns a guard that validates all moves of the plan.
func (c *consolidation) passesValidation(tolerance float64) model.Guard {
	return func(model.Outcome) bool {
		if c.evictedPods()*len(c.Nodes) > validationEffort {
			return true // succeeds would skip the runs, too. This saves the time to prepare them
		}
		v := newValidation(c.Placement, c.busy)
		v.tolerance = tolerance
		return v.succeeds()
	}
}

// evictedPods counts the pods that run on the machines that this plan has vacated.
func (c *consolidation) evictedPods() (pods int) {
	for _, node := range c.Nodes[:len(c.Machines)] {
		if node.Leaving && !c.busy.Has(node) {
			pods += int(runningPods(node))
		}
	}
	return pods
}

// succeeds reports whether the pods of the leaving nodes get a node in every run, within the tolerance. No pod may get an empty node that is no
// cheaper than its own, and no workload may lose its spread.
func (v validation) succeeds() (ok bool) {
	v.sim.DryRun(func() { ok = v.evictAndRun() })
	return ok
}

func (v validation) evictAndRun() bool {
	spreads := v.spreadsBefore()
	evictions, destinations := v.evict()
	total := 0
	for _, entry := range evictions {
		total += int(entry.Pods)
	}
	effortPerRun := max(1, total*len(v.sim.Nodes))
	if total > maxValidatedPods || effortPerRun > validationEffort {
		return true
	}
	var pods []evictedPod
	var allSkews []*model.Skew
	skews := map[*model.Need][]*model.Skew{}
	for _, entry := range evictions {
		if skews[entry.Need] == nil {
			skews[entry.Need] = v.sim.NewSkews(entry.Need)
			allSkews = append(allSkews, skews[entry.Need]...)
		}
		for range entry.Pods {
			pods = append(pods, evictedPod{Need: entry.Need, from: entry.Node, skews: skews[entry.Need]})
		}
	}
	v.replicas = v.leavingReplicas()
	ok := true
	for run := 0; ok && run < min(maxRuns, validationEffort/effortPerRun); run++ {
		v.plan.Spend(effortPerRun)
		v.sim.DryRun(func() {
			ok = v.run(run, slices.Clone(pods), destinations, allSkews, spreads)
			// The skews are copies, so DryRun does not restore them.
			for _, c := range v.sim.ChangesOfTry() {
				model.UpdateSkews(allSkews, model.PodsOnNode{Node: c.Node, PodCount: model.PodCount{Need: c.Need, Pods: -c.Pods}})
			}
		})
	}
	return ok
}

// leavingReplicas returns the replicas that run on the leaving nodes.
func (v validation) leavingReplicas() (replicas []*model.Replica) {
	for _, node := range v.plan.Nodes[:len(v.plan.Machines)] {
		if node.Leaving && !v.busy.Has(node) {
			replicas = append(replicas, v.plan.ReplicasFrom(node)...)
		}
	}
	return replicas
}

// assignReplicas treats the first matching pod of each replica's node as that replica. Later equal pods are probably of the same services, and may go anywhere.
func (v validation) assignReplicas(pods []evictedPod) {
	for _, replica := range v.replicas {
		from := v.simulated[replica.From]
		matches := func(e evictedPod) bool { return e.from == from && e.Need == replica.Need && e.replica == nil }
		if i := slices.IndexFunc(pods, matches); i >= 0 {
			pods[i].replica = replica
		}
	}
}

// spreadsBefore returns the spread of each need that asks to be spread, and has pods on leaving nodes.
func (v validation) spreadsBefore() map[*model.Need]podspread.Width {
	var counts []model.PodCount
	for i, node := range v.sim.Nodes {
		if v.plan.Nodes[i].Leaving {
			counts = append(counts, node.PodCounts...)
		}
	}
	return v.sim.SpreadsOf(counts)
}

// spreadScore returns the points that a node gets for spreading the need's pods. A place in the plan of a new node outweighs all other scores.
func (v validation) spreadScore(node *model.Node, need *model.Need, planned bool) float64 {
	var gain podspread.Width
	switch {
	case planned:
		return 200
	case need.SpreadRules.Zones && v.sim.StateOf(need).Counts[corev1.LabelTopologyZone][node.ZoneName()] == 0:
		gain = podspread.Width{Zones: 1, Nodes: 1}
	case node.PodsOf(need) == 0:
		gain.Nodes = 1
	}
	if need.SpreadRules.Prefers(gain, podspread.Width{}) {
		return 50 * float64(gain.Zones+gain.Nodes)
	}
	return 0
}

// evict takes the pods off the leaving nodes, and adds the new nodes. It returns the evicted pods, and the nodes that may get them. Nodes without
// planned pods get none, because they are reclaimed first.
func (v validation) evict() (evictions []model.PodsOnNode, destinations []destination) {
	for i, planned := range v.plan.Nodes {
		var places []model.PodCount
		if planned.IsNew() {
			v.sim.AddNode(planned.Pool)
			if !v.plan.IgnoresPlans {
				places = planned.PodCounts
			}
		}
		node := v.sim.Nodes[i]
		switch {
		case v.busy.Has(planned):
		case planned.Leaving:
			model.Assign(v.sim, &node.Leaving, true)
			for _, count := range v.sim.RemoveAllPods(node) {
				evictions = append(evictions, model.PodsOnNode{Node: node, PodCount: count})
			}
		case planned.Pods > 0 && !planned.IsOnlyTrial():
			destinations = append(destinations, destination{Node: node, empty: node.Pods == 0 && !planned.IsNew(), places: places})
		}
	}
	for i, planned := range v.plan.Static {
		if !v.busy.Has(planned) {
			destinations = append(destinations, destination{Node: v.sim.Static[i]})
		}
	}
	return evictions, destinations
}

// run places the pods once, and reports whether the result is acceptable. The runs prefer full nodes, empty nodes and any nodes in turn. The result
// depends only on the arguments.
func (v validation) run(number int, pods []evictedPod, destinations []destination, skews []*model.Skew, spreads map[*model.Need]podspread.Width) bool {
	clear(v.moved)
	random := mathutil.RandomSequence(number)
	utilizationWeight := []float64{10, -10, 0}[number%3]
	orderEvictions(pods, number, &random)
	v.assignReplicas(pods)
	// A pod that a spread constraint holds back is tried again after the others.
	for failed := 0; failed < len(pods); pods = pods[1:] {
		pod := pods[0]
		best := destination{}
		bestScore := math.Inf(-1)
		move := v.moveOf(pods, spreads[pod.Need])
		options := move.Options(pod.Profile.Tolerations)
		for _, to := range destinations {
			own, reserved := to.reservation(pods)
			if reserved && !own {
				continue
			}
			if v.sim.PodsThatFit(to.Node, pod.Need, model.ForRunningPods|model.BetweenPods|model.CheckSpread, pod.skews...) == 0 {
				continue
			}
			if move.Rules.Nodes {
				place := v.siblings.place(to.Node)
				options.Add(place, to.Shape.Taints, move.Rules.Default && to.State() == model.StateStatic)
				if move.Narrows(place) {
					continue
				}
			}
			score := utilizationWeight*to.UtilizationWith(pod.Need) + random.Next()
			score += v.spreadScore(to.Node, pod.Need, own)
			if score > bestScore {
				best = to
				bestScore = score
			}
		}
		switch {
		case best.Node == nil:
			pods = append(pods, pod)
			failed++
		case options.Obstacle() != "":
			return false // the drain would refuse the eviction
		case best.empty && best.Cost >= pod.from.Cost:
			return false // the pod would keep a machine that is no cheaper than its own
		default:
			v.sim.Place(best.Node, pod.Need, 1)
			model.UpdateSkews(skews, model.PodsOnNode{Node: best.Node, PodCount: model.PodCount{Need: pod.Need, Pods: 1}})
			v.moved[pod.replica] = best.Node
			failed = 0
		}
	}
	return len(pods) == 0 || v.tolerates(pods)
}

// orderEvictions sorts the pods for a run: the smallest first, one workload after the other, or at random.
func orderEvictions(pods []evictedPod, run int, random *mathutil.RandomSequence) {
	mathutil.Shuffle(random, pods)
	switch run % 4 {
	case 0: // the worst order for large pods
		slices.SortStableFunc(pods, func(a, b evictedPod) int { return cmp.Compare(a.Size, b.Size) })
	case 1, 2:
		position := map[*model.Need]float64{}
		for _, pod := range pods {
			position[pod.Need] = random.Next()
		}
		slices.SortStableFunc(pods, func(a, b evictedPod) int { return cmp.Compare(position[a.Need], position[b.Need]) })
	}
}

// tolerates reports whether the machines of the pods without a node are cheap enough to stay.
func (v validation) tolerates(placeless []evictedPod) bool {
	var staying []*model.Node
	for _, pod := range placeless {
		staying = model.AppendUnique(staying, pod.from)
	}
	return model.TotalCost(staying)-v.plan.NodePrice*float64(len(staying)) < v.tolerance
}

// siblings are the zones and nodes of the other pods of a need.
type siblings struct {
	zones sets.Set[string]
	nodes sets.Set[*model.Node]
}

func (s siblings) add(node *model.Node) {
	s.zones.Insert(node.ZoneName())
	s.nodes.Insert(node)
}

func (s siblings) place(node *model.Node) podspread.Place {
	return podspread.Place{NewZone: !s.zones.Has(node.ZoneName()), NewNode: !s.nodes.Has(node)}
}

// moveOf describes the eviction of the first of the pods for the check of spreads, and sets siblings. As in a drain, the later pods are still on their nodes.
func (v validation) moveOf(pods []evictedPod, before podspread.Width) podspread.Move {
	if replica := pods[0].replica; replica != nil {
		return v.moveOfReplica(replica)
	}
	need := pods[0].Need
	if !model.MustKeepSpread(need) {
		return podspread.Move{}
	}
	clear(v.siblings.zones)
	clear(v.siblings.nodes)
	for node := range v.sim.PlacesOf(need) {
		v.siblings.add(node)
	}
	for _, later := range pods[1:] {
		if later.Need == need {
			v.siblings.add(later.from)
		}
	}
	return podspread.Move{Rules: need.SpreadRules.Unfiltered(), Before: before,
		Others: podspread.Width{Zones: v.siblings.zones.Len(), Nodes: v.siblings.nodes.Len()}}
}

// moveOfReplica is like moveOf, for a service without a rule.
func (v validation) moveOfReplica(replica *model.Replica) podspread.Move {
	clear(v.siblings.nodes)
	for _, other := range replica.Service {
		if other != replica {
			v.siblings.nodes.Insert(cmp.Or(v.moved[other], v.simulated[other.From]))
		}
	}
	return podspread.Move{Rules: podspread.DefaultRules(), Before: podspread.Width{Nodes: 2}, Others: podspread.Width{Nodes: v.siblings.nodes.Len()}}
}

// reservation reports whether the node has an open place for the first of the pods, and whether it has one for any pod that is evicted together with
// it. The scheduler reserves a place only for a pod that is pending.
func (s destination) reservation(pods []evictedPod) (own, reserved bool) {
	for _, count := range s.places {
		if s.PodsOf(count.Need) < count.Pods {
			own = own || count.Need == pods[0].Need
			reserved = reserved || slices.ContainsFunc(pods, func(other evictedPod) bool { return other.Need == count.Need && other.leavesWith(pods[0]) })
		}
	}
	return own, reserved
}
