package plan

import (
	"cmp"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity/plan/internal/splitmix"
	"github.com/drover-sh/drover/internal/model/apart"
)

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
	plan *placement
	// stage has the pods where they run. Its hosts have the same indexes as those of the plan.
	stage *placement
	// siblings are those of the pod that is being placed.
	siblings siblings
}

// evicted is a pod, with the host that it leaves.
type evicted struct {
	*demand
	from  *host
	skews []*skew
}

// leavesWith reports whether a drain may evict two pods together. Nodes take turns, and so do pods that ask to be apart.
func (e evicted) leavesWith(other evicted) bool { return e.from == other.from && !e.wish.Nodes }

// seat is a host of the stage that gets pods.
type seat struct {
	*host
	empty bool // before the evictions, and not launched for them
	// places are the pods that the scheduler sends here, as the node was launched for them.
	places []load
}

func newRehearsal(plan *placement) rehearsal {
	stage := newPlacement(plan.problem)
	placeSurveyed(stage)
	for _, d := range stage.demands {
		shrink(stage, d)
	}
	return rehearsal{plan, stage, siblings{sets.New[string](), sets.New[*host]()}}
}

// passesRehearsal guards that a new rehearsal of the plan succeeds.
func passesRehearsal(plan *placement) guard {
	return func(outcome) bool { return newRehearsal(plan).succeeds() }
}

// succeeds reports whether in every run all pods of the leaving hosts get a node, none an empty one that is no cheaper than its own, and no
// spread is narrowed.
func (r rehearsal) succeeds() (ok bool) {
	r.stage.suppose(func() {
		widths := r.widths()
		loads, seats := r.evict()
		count := 0
		for _, l := range loads {
			count += int(l.pods)
		}
		work := max(1, count*len(r.stage.hosts))
		if ok = true; count > maxRehearsed || work > rehearsalEffort {
			return
		}
		var pods []evicted
		var all []*skew
		skews := map[*demand][]*skew{}
		for _, l := range loads {
			if skews[l.demand] == nil {
				skews[l.demand] = r.stage.newSkews(l.demand)
				all = append(all, skews[l.demand]...)
			}
			pods = append(pods, slices.Repeat([]evicted{{l.demand, l.host, skews[l.demand]}}, int(l.pods))...)
		}
		for run := 0; ok && run < min(maxRuns, rehearsalEffort/work); run++ {
			r.plan.spend(work)
			r.stage.suppose(func() {
				ok = r.run(run, slices.Clone(pods), seats, all, widths)
				for _, c := range r.stage.tried() {
					follow(all, hostLoad{c.host, load{c.demand, -c.pods}})
				}
			})
		}
	})
	return ok
}

// widths returns those of the demands that ask to be apart, and have pods on leaving hosts.
func (r rehearsal) widths() map[*demand]apart.Width {
	var loads []load
	for i, h := range r.stage.hosts {
		if r.plan.hosts[i].leaving {
			loads = append(loads, h.loads...)
		}
	}
	return r.stage.widthsOf(loads)
}

// attraction returns the points that a seat gets for a pod. Pods that ask to be apart get none for a plan, as its reservation may have ended
// when their turn comes.
func (r rehearsal) attraction(h *host, d *demand, planned bool) float64 {
	var gain apart.Width
	switch {
	case !d.wish.Nodes && planned:
		return 100
	case d.wish.Zones && r.stage.of(d).counts[corev1.LabelTopologyZone][h.zoneName()] == 0:
		gain = apart.Width{Zones: 1, Nodes: 1}
	case h.podsOf(d) == 0:
		gain.Nodes = 1
	}
	if d.wish.Prefers(gain, apart.Width{}) {
		return 50 * float64(gain.Zones+gain.Nodes)
	}
	return 0
}

// evict takes the pods off the leaving hosts, and adds the new nodes. Hosts without planned pods are no seats, as they are reclaimed first.
func (r rehearsal) evict() (loads []hostLoad, seats []seat) {
	for i, planned := range r.plan.hosts {
		var places []load
		if planned.added() {
			if r.stage.add(planned.pool); !r.plan.ignoresPlans {
				places = planned.loads
			}
		}
		if planned.busy {
			continue
		}
		if h := r.stage.hosts[i]; planned.leaving {
			assign(r.stage, &h.leaving, true)
			for _, l := range r.stage.empty(h) {
				loads = append(loads, hostLoad{h, l})
			}
		} else if planned.pods > 0 && !planned.onTrial() {
			seats = append(seats, seat{h, h.pods == 0 && !planned.added(), places})
		}
	}
	return loads, seats
}

// run places the pods once. The runs take turns in preferring full nodes, empty nodes, and any. The result depends only on the arguments.
func (r rehearsal) run(number int, pods []evicted, seats []seat, skews []*skew, widths map[*demand]apart.Width) bool {
	random := splitmix.Sequence(number)
	fullness := []float64{10, -10, 0}[number%3]
	splitmix.Shuffle(&random, pods)
	switch number % 4 {
	case 0: // the worst order for large pods
		slices.SortStableFunc(pods, func(a, b evicted) int { return cmp.Compare(a.size, b.size) })
	case 1, 2: // one controller after the other
		turn := map[*demand]float64{}
		for _, pod := range pods {
			turn[pod.demand] = random.Next()
		}
		slices.SortStableFunc(pods, func(a, b evicted) int { return cmp.Compare(turn[a.demand], turn[b.demand]) })
	}
	// A pod that a spread constraint holds back is tried again after the others.
	for failed := 0; failed < len(pods); pods = pods[1:] {
		pod, best, most := pods[0], seat{}, math.Inf(-1)
		move := r.moveOf(pods, widths[pod.demand])
		options := move.Options(pod.Profile.Tolerations)
		for _, s := range seats {
			own, reserved := s.open(pods)
			if reserved && !own || r.stage.room(s.host, pod.demand, forRunningPods|betweenPods|checkSpread, pod.skews...) == 0 {
				continue
			}
			if move.Wish.Nodes {
				place := r.siblings.place(s.host)
				options.Add(place, s.shape.taints, false)
				if move.Narrows(place) {
					continue
				}
			}
			score := fullness*s.usedWith(pod.demand) + random.Next()
			score += r.attraction(s.host, pod.demand, own)
			if score > most {
				best, most = s, score
			}
		}
		switch {
		case best.host == nil:
			pods, failed = append(pods, pod), failed+1
		case options.Obstacle() != "", best.empty && best.cost >= pod.from.cost:
			return false
		default:
			r.stage.place(best.host, pod.demand, 1)
			follow(skews, hostLoad{best.host, load{pod.demand, 1}})
			failed = 0
		}
	}
	return len(pods) == 0
}

// siblings are the zones and hosts of the other pods of a demand.
type siblings struct {
	zones sets.Set[string]
	hosts sets.Set[*host]
}

func (s siblings) add(h *host) {
	s.zones.Insert(h.zoneName())
	s.hosts.Insert(h)
}

func (s siblings) place(h *host) apart.Place {
	return apart.Place{NewZone: !s.zones.Has(h.zoneName()), NewNode: !s.hosts.Has(h)}
}

// moveOf returns the move of the first of the pods, and sets the siblings. As in a drain, the later pods are still on their hosts.
func (r rehearsal) moveOf(pods []evicted, before apart.Width) apart.Move {
	d := pods[0].demand
	if !runsSpread(d) {
		return apart.Move{}
	}
	clear(r.siblings.zones)
	clear(r.siblings.hosts)
	for _, h := range r.stage.hosts {
		if h.podsOf(d) > 0 {
			r.siblings.add(h)
		}
	}
	for _, later := range pods[1:] {
		if later.demand == d {
			r.siblings.add(later.from)
		}
	}
	return apart.Move{Wish: d.wish.Unfiltered(), Before: before, Others: apart.Width{Zones: r.siblings.zones.Len(), Nodes: r.siblings.hosts.Len()}}
}

// open reports whether the seat has a free place for the first of the pods, and whether one is reserved for a pod that leaves with it. The
// scheduler reserves a place only for a pod that is pending.
func (s seat) open(pods []evicted) (own, reserved bool) {
	for _, l := range s.places {
		if s.podsOf(l.demand) < l.pods {
			own = own || l.demand == pods[0].demand
			reserved = reserved || slices.ContainsFunc(pods, func(other evicted) bool { return other.demand == l.demand && other.leavesWith(pods[0]) })
		}
	}
	return own, reserved
}
