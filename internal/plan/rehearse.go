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

// The rehearsal makes the planner give up savings that need an exact packing. It is skipped if many pods move, or if the cluster is large: at 5,000
// nodes, from 11 pods on. A misplaced pod then keeps a node until a later consolidation.

const (
	// maxRehearsed is the most pods of a consolidation that is rehearsed. With more, some run nearly always fails, although a
	// misplaced pod keeps only one of many machines. Smaller steps would cost more, and move pods twice.
	maxRehearsed = 64
	// maxRuns is how often a consolidation is rehearsed, as far as rehearsalEffort, in pairs of a pod and a host, allows it.
	maxRuns         = 192
	rehearsalEffort = 50_000
)

// rehearsal checks a consolidation against the scheduler, which gets the evicted pods in any order and does not follow the plan:
// it reads at most the plans of new nodes. The rehearsal places the pods several times, as different schedulers would.
type rehearsal struct {
	plan *model.Placement
	// stage has the pods where they run. Its hosts have the same indexes as those of the plan.
	stage *model.Placement
	// siblings are those of the pod that is being placed.
	siblings siblings
	// onStage has the host of the stage for each machine of the plan.
	onStage map[*model.Host]*model.Host
	// replicas are those that move, and moved has the hosts that they have got in a run.
	replicas []*model.Replica
	moved    map[*model.Replica]*model.Host
	// tolerance is what the machines may cost that stay because one of their pods gets no node.
	tolerance float64
}

// evicted is a pod, with the host that it leaves.
type evicted struct {
	*model.Demand
	from  *model.Host
	skews []*model.Skew
	// replica is set if the survey names the pod's service.
	replica *model.Replica
}

// leavesWith reports whether a drain may evict two pods together. Nodes take turns, and so do pods that ask to be apart.
func (e evicted) leavesWith(other evicted) bool { return e.from == other.from && !e.SpreadRules.Nodes }

// seat is a host of the stage that gets pods.
type seat struct {
	*model.Host
	empty bool // before the evictions, and not launched for them
	// places are the pods that the scheduler sends here, as the node was launched for them.
	places []model.Load
}

func newRehearsal(plan *model.Placement) rehearsal {
	stage := model.NewPlacement(plan.Problem)
	placeSurveyed(stage)
	for _, d := range stage.Demands {
		shrink(stage, d)
	}
	r := rehearsal{plan: plan, stage: stage, siblings: siblings{zones: sets.New[string](), hosts: sets.New[*model.Host]()},
		onStage: make(map[*model.Host]*model.Host, len(stage.Hosts)), moved: map[*model.Replica]*model.Host{}}
	for i, h := range stage.Hosts {
		r.onStage[plan.Hosts[i]] = h
	}
	return r
}

// passesRehearsal guards that a new rehearsal of the plan succeeds.
func passesRehearsal(plan *model.Placement, tolerance float64) model.Guard {
	return func(model.Outcome) bool {
		if leavingPods(plan)*len(plan.Hosts) > rehearsalEffort {
			return true // as in succeeds, but without the time for a stage
		}
		r := newRehearsal(plan)
		r.tolerance = tolerance
		return r.succeeds()
	}
}

// leavingPods counts the pods that run on the machines that this plan has vacated.
func leavingPods(plan *model.Placement) (pods int) {
	for _, h := range plan.Hosts[:len(plan.Machines)] {
		if !h.Leaving || h.Busy {
			continue
		}
		for _, n := range h.Machine.Running {
			pods += int(n)
		}
	}
	return pods
}

// succeeds reports whether in every run the pods of the leaving hosts get a node, within the tolerance. None may get an empty one that is no cheaper
// than its own, and no spread may be narrowed.
func (r rehearsal) succeeds() (ok bool) {
	r.stage.Suppose(func() {
		widths := r.widths()
		loads, seats := r.evict()
		count := 0
		for _, l := range loads {
			count += int(l.Pods)
		}
		work := max(1, count*len(r.stage.Hosts))
		ok = true
		if count > maxRehearsed || work > rehearsalEffort {
			return
		}
		var pods []evicted
		var all []*model.Skew
		skews := map[*model.Demand][]*model.Skew{}
		for _, l := range loads {
			if skews[l.Demand] == nil {
				skews[l.Demand] = r.stage.NewSkews(l.Demand)
				all = append(all, skews[l.Demand]...)
			}
			pods = append(pods, slices.Repeat([]evicted{{Demand: l.Demand, from: l.Host, skews: skews[l.Demand]}}, int(l.Pods))...)
		}
		r.replicas = r.leavingReplicas()
		for run := 0; ok && run < min(maxRuns, rehearsalEffort/work); run++ {
			r.plan.Spend(work)
			r.stage.Suppose(func() {
				ok = r.run(run, slices.Clone(pods), seats, all, widths)
				for _, c := range r.stage.Tried() {
					model.Follow(all, model.HostLoad{Host: c.Host, Load: model.Load{Demand: c.Demand, Pods: -c.Pods}})
				}
			})
		}
	})
	return ok
}

// leavingReplicas returns the replicas that run on the leaving hosts.
func (r rehearsal) leavingReplicas() (replicas []*model.Replica) {
	for _, h := range r.plan.Hosts[:len(r.plan.Machines)] {
		if h.Leaving && !h.Busy {
			replicas = append(replicas, r.plan.ReplicasFrom(h)...)
		}
	}
	return replicas
}

// nameReplicas gives each replica the first of the equal pods of its host. The later ones are probably of the same services, and can then go anywhere.
func (r rehearsal) nameReplicas(pods []evicted) {
	for _, replica := range r.replicas {
		from := r.onStage[replica.From]
		matches := func(e evicted) bool { return e.from == from && e.Demand == replica.Demand && e.replica == nil }
		if i := slices.IndexFunc(pods, matches); i >= 0 {
			pods[i].replica = replica
		}
	}
}

// widths returns those of the demands that ask to be apart, and have pods on leaving hosts.
func (r rehearsal) widths() map[*model.Demand]podspread.Width {
	var loads []model.Load
	for i, h := range r.stage.Hosts {
		if r.plan.Hosts[i].Leaving {
			loads = append(loads, h.Loads...)
		}
	}
	return r.stage.WidthsOf(loads)
}

// attraction returns the points that a seat gets for a pod. A place in the plan of a new node outweighs all other scores.
func (r rehearsal) attraction(h *model.Host, d *model.Demand, planned bool) float64 {
	var gain podspread.Width
	switch {
	case planned:
		return 200
	case d.SpreadRules.Zones && r.stage.TallyOf(d).Counts[corev1.LabelTopologyZone][h.ZoneName()] == 0:
		gain = podspread.Width{Zones: 1, Nodes: 1}
	case h.PodsOf(d) == 0:
		gain.Nodes = 1
	}
	if d.SpreadRules.Prefers(gain, podspread.Width{}) {
		return 50 * float64(gain.Zones+gain.Nodes)
	}
	return 0
}

// evict takes the pods off the leaving hosts, and adds the new nodes. Hosts without planned pods are no seats, as they are reclaimed first.
func (r rehearsal) evict() (loads []model.HostLoad, seats []seat) {
	for i, planned := range r.plan.Hosts {
		var places []model.Load
		if planned.Added() {
			r.stage.Add(planned.Pool)
			if !r.plan.IgnoresPlans {
				places = planned.Loads
			}
		}
		if planned.Busy {
			continue
		}
		if h := r.stage.Hosts[i]; planned.Leaving {
			model.Assign(r.stage, &h.Leaving, true)
			for _, l := range r.stage.Empty(h) {
				loads = append(loads, model.HostLoad{Host: h, Load: l})
			}
		} else if planned.Pods > 0 && !planned.OnTrial() {
			seats = append(seats, seat{Host: h, empty: h.Pods == 0 && !planned.Added(), places: places})
		}
	}
	for i, planned := range r.plan.Static {
		if !planned.Busy {
			seats = append(seats, seat{Host: r.stage.Static[i]})
		}
	}
	return loads, seats
}

// run places the pods once. The runs take turns in preferring full nodes, empty nodes, and any. The result depends only on the arguments.
func (r rehearsal) run(number int, pods []evicted, seats []seat, skews []*model.Skew, widths map[*model.Demand]podspread.Width) bool {
	clear(r.moved)
	random := mathutil.RandomSequence(number)
	fullness := []float64{10, -10, 0}[number%3]
	mathutil.Shuffle(&random, pods)
	switch number % 4 {
	case 0: // the worst order for large pods
		slices.SortStableFunc(pods, func(a, b evicted) int { return cmp.Compare(a.Size, b.Size) })
	case 1, 2: // one controller after the other
		turn := map[*model.Demand]float64{}
		for _, pod := range pods {
			turn[pod.Demand] = random.Next()
		}
		slices.SortStableFunc(pods, func(a, b evicted) int { return cmp.Compare(turn[a.Demand], turn[b.Demand]) })
	}
	r.nameReplicas(pods)
	// A pod that a spread constraint holds back is tried again after the others.
	for failed := 0; failed < len(pods); pods = pods[1:] {
		pod := pods[0]
		best := seat{}
		most := math.Inf(-1)
		move := r.moveOf(pods, widths[pod.Demand])
		options := move.Options(pod.Profile.Tolerations)
		for _, s := range seats {
			own, reserved := s.open(pods)
			if (reserved && !own) || r.stage.Room(s.Host, pod.Demand, model.ForRunningPods|model.BetweenPods|model.CheckSpread, pod.skews...) == 0 {
				continue
			}
			if move.Rules.Nodes {
				place := r.siblings.place(s.Host)
				options.Add(place, s.Shape.Taints, move.Rules.Default && s.State() == model.StateStatic)
				if move.Narrows(place) {
					continue
				}
			}
			score := fullness*s.UsedWith(pod.Demand) + random.Next()
			score += r.attraction(s.Host, pod.Demand, own)
			if score > most {
				best = s
				most = score
			}
		}
		switch {
		case best.Host == nil:
			pods = append(pods, pod)
			failed++
		case options.Obstacle() != "", best.empty && best.Cost >= pod.from.Cost:
			return false
		default:
			r.stage.Place(best.Host, pod.Demand, 1)
			model.Follow(skews, model.HostLoad{Host: best.Host, Load: model.Load{Demand: pod.Demand, Pods: 1}})
			r.moved[pod.replica] = best.Host
			failed = 0
		}
	}
	return len(pods) == 0 || r.tolerates(pods)
}

// tolerates reports whether the machines of some pods may stay.
func (r rehearsal) tolerates(placeless []evicted) bool {
	var staying []*model.Host
	for _, pod := range placeless {
		staying = model.Including(staying, pod.from)
	}
	return model.TotalCost(staying)-r.plan.NodePrice*float64(len(staying)) < r.tolerance
}

// siblings are the zones and hosts of the other pods of a demand.
type siblings struct {
	zones sets.Set[string]
	hosts sets.Set[*model.Host]
}

func (s siblings) add(h *model.Host) {
	s.zones.Insert(h.ZoneName())
	s.hosts.Insert(h)
}

func (s siblings) place(h *model.Host) podspread.Place {
	return podspread.Place{NewZone: !s.zones.Has(h.ZoneName()), NewNode: !s.hosts.Has(h)}
}

// moveOf returns the move of the first of the pods, and sets the siblings. As in a drain, the later pods are still on their hosts.
func (r rehearsal) moveOf(pods []evicted, before podspread.Width) podspread.Move {
	if replica := pods[0].replica; replica != nil {
		return r.moveOfReplica(replica)
	}
	d := pods[0].Demand
	if !model.RunsSpread(d) {
		return podspread.Move{}
	}
	clear(r.siblings.zones)
	clear(r.siblings.hosts)
	for h := range r.stage.PlacesOf(d) {
		r.siblings.add(h)
	}
	for _, later := range pods[1:] {
		if later.Demand == d {
			r.siblings.add(later.from)
		}
	}
	return podspread.Move{Rules: d.SpreadRules.Unfiltered(), Before: before, Others: podspread.Width{Zones: r.siblings.zones.Len(), Nodes: r.siblings.hosts.Len()}}
}

// moveOfReplica is moveOf for a service without a rule.
func (r rehearsal) moveOfReplica(replica *model.Replica) podspread.Move {
	clear(r.siblings.hosts)
	for _, other := range replica.Service {
		if other != replica {
			r.siblings.hosts.Insert(cmp.Or(r.moved[other], r.onStage[other.From]))
		}
	}
	return podspread.Move{Rules: podspread.DefaultRules(), Before: podspread.Width{Nodes: 2}, Others: podspread.Width{Nodes: r.siblings.hosts.Len()}}
}

// open reports whether the seat has a free place for the first of the pods, and whether one is reserved for a pod that leaves with it. The
// scheduler reserves a place only for a pod that is pending.
func (s seat) open(pods []evicted) (own, reserved bool) {
	for _, l := range s.places {
		if s.PodsOf(l.Demand) < l.Pods {
			own = own || l.Demand == pods[0].Demand
			reserved = reserved || slices.ContainsFunc(pods, func(other evicted) bool { return other.Demand == l.Demand && other.leavesWith(pods[0]) })
		}
	}
	return own, reserved
}
