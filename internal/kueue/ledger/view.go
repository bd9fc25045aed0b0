package ledger

import (
	"maps"
	"math"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// lowest is the priority of pods that preempt none.
const lowest int32 = math.MinInt32

// Victims selects the pods that leave their nodes for a workload, besides those that are terminating. The zero value selects none.
type Victims struct {
	By Preemptor
	// Below is the priority that they do not reach: of their pods for the Scheduler, and of their workloads for Kueue.
	Below int32
	// Queue is the ClusterQueue in which Kueue preempts.
	Queue string
	// Workloads are those that Drover evicts.
	Workloads *sets.Set[types.UID]
}

// Preemptor is who evicts victims.
type Preemptor int

// The values of Victims.By.
const (
	Nobody Preemptor = iota
	Scheduler
	Kueue
	Drover
)

// A View shows the nodes that have room for at least one pod of a workload. After placing pods, call nodefit.Return before using the
// snapshot again. To keep the room, then call Snapshot.Add.
type View struct {
	snapshot *Snapshot
	sets     []nodefit.PodSet
	suits    func(*fit.Node) bool
	key      viewKey
}

// viewKey is equal for views that show the same nodes.
type viewKey struct {
	queue, pods string
	ends        time.Time
}

// For returns the view of a workload. The closures of the queue apply to it, besides those for all.
func (s *Snapshot) For(queue string, sets []nodefit.PodSet) View {
	return View{snapshot: s, sets: sets, suits: nodefit.Suiting(sets), key: viewKey{queue: queue, pods: nodefit.KindOf(sets), ends: s.ends}}
}

// Ready returns the room on Ready nodes.
func (v View) Ready() *nodefit.Room { return v.room(v.snapshot.ready) }

// Certain returns Ready, and the room that admitted workloads leave on their new nodes.
func (v View) Certain() *nodefit.Room { return v.room(v.snapshot.ready, v.snapshot.shared[Promised]) }

// Expected returns Certain, and the room that launches and moving workloads leave on their new nodes.
func (v View) Expected() *nodefit.Room { return v.room(v.snapshot.expected()...) }

// Launched returns Expected, and all nodes that are on their way for waiting workloads.
func (v View) Launched() *nodefit.Room {
	return v.room(append(v.snapshot.expected(), v.snapshot.launched)...)
}

// Upcoming returns Certain, and the nodes that are on their way for pods that exist.
func (v View) Upcoming() *nodefit.Room {
	return v.room(v.snapshot.ready, v.snapshot.shared[Promised], v.snapshot.upcoming)
}

// Vacated returns the room on Ready nodes when the terminating pods and the victims have left. It has no nodes if there is no
// such pod.
func (v View) Vacated(victims Victims) *nodefit.Room {
	s := v.snapshot
	if s.vacate == nil {
		return nodefit.Of(nil)
	}
	if s.vacated[victims] == nil {
		// A search tries many sets of Drover's victims, one after the other.
		maps.DeleteFunc(s.vacated, func(earlier Victims, _ *pool) bool { return earlier.By == Drover })
		p := newPool(s.vacate(victims))
		if victims.By == Scheduler {
			p.priority = victims.Below
		}
		for i := range s.holds {
			s.takeReady(p, &s.holds[i])
		}
		s.vacated[victims] = p
	}
	return v.room(s.vacated[victims])
}

func (s *Snapshot) expected() []*pool {
	return []*pool{s.ready, s.shared[Promised], s.shared[Launching], s.shared[Moving]}
}

// room returns the nodes of the pools that are open and have room. A node may be in it twice, which does not add to its room.
func (v View) room(pools ...*pool) *nodefit.Room {
	var nodes []*fit.Node
	for _, p := range pools {
		c := p.candidates[v.key]
		c.nodes = slices.DeleteFunc(append(c.nodes, v.suitable(p, c.seen)...), func(n *fit.Node) bool {
			return v.closed(n, p.priority) || !v.suits(v.snapshot.seen(n))
		})
		c.seen = len(p.nodes)
		p.candidates[v.key] = c
		for _, n := range c.nodes {
			nodes = append(nodes, v.snapshot.seen(n))
		}
	}
	return nodefit.Of(nodes)
}

// suitable returns the nodes of a pool, from an index on, that may have room for the pods in some view. Views that differ only in their
// queue, their end and their rules about other pods share this first look at the nodes.
func (v View) suitable(p *pool, from int) []*fit.Node {
	if from == len(p.nodes) {
		return nil
	}
	if from > 0 {
		return p.nodes[from:]
	}
	kind, suits := v.withoutRules()
	c := p.suitable[kind]
	for _, n := range p.nodes[c.seen:] {
		if suits(v.snapshot.withoutLoans(n)) {
			c.nodes = append(c.nodes, n)
		}
	}
	c.seen = len(p.nodes)
	p.suitable[kind] = c
	return c.nodes
}

// withoutRules returns viewKey.pods and View.suits for the pods without their rules about other pods. These usually name the pods' own job.
func (v View) withoutRules() (kind string, suits func(*fit.Node) bool) {
	hasRules := func(set nodefit.PodSet) bool {
		return len(set.Profile.AntiAffinity)+len(set.Profile.Spread)+len(set.Profile.Joins)+len(set.Profile.Avoids) > 0
	}
	if !slices.ContainsFunc(v.sets, hasRules) {
		return v.key.pods, v.suits
	}
	plain := slices.Clone(v.sets)
	for i := range plain {
		p := &plain[i].Profile
		p.AntiAffinity = nil
		p.Spread = nil
		p.Joins = nil
		p.Avoids = nil
	}
	return nodefit.KindOf(plain), nodefit.Suiting(plain)
}

func (v View) closed(n *fit.Node, priority int32) bool {
	if hint, ofStock := v.snapshot.hintOf[n]; ofStock {
		return v.snapshot.Closed(hint, v.key.queue)
	}
	return slices.ContainsFunc([]string{"", v.key.queue}, func(queue string) bool {
		c, isClosed := v.snapshot.closedNodes[inQueue{queue: queue, name: n.Name}]
		return isClosed && priority <= c.priority && !v.snapshot.borrows(c.until)
	})
}

// pool is a list of nodes.
type pool struct {
	nodes   []*fit.Node
	members sets.Set[*fit.Node]
	// byName is for Ready nodes. Those of the stock have no names of their own.
	byName map[string]*fit.Node
	// priority is that of the pods that see this room. Holds and closures below it do not apply.
	priority int32
	// candidates spare many equal workloads a look at each full node. No room becomes free within a pass.
	candidates map[viewKey]candidates
	// suitable is by the kind of View.withoutRules.
	suitable map[string]candidates
}

// candidates are those of the first seen nodes of a pool that have had room.
type candidates struct {
	nodes []*fit.Node
	seen  int
}

func newPool(nodes []*fit.Node) *pool {
	p := &pool{
		members: sets.New[*fit.Node](), byName: make(map[string]*fit.Node, len(nodes)), priority: lowest,
		candidates: map[viewKey]candidates{}, suitable: map[string]candidates{},
	}
	for _, n := range nodes {
		p.add(n)
	}
	return p
}

func (p *pool) add(n *fit.Node) {
	if !p.members.Has(n) {
		p.members.Insert(n)
		p.nodes = append(p.nodes, n)
		p.byName[n.Name] = n
	}
}
