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

// lowestPriority is the priority of pods that preempt none.
const lowestPriority int32 = math.MinInt32

// Victims selects the pods that leave their nodes for a workload, besides those that are terminating. The zero value selects none.
type Victims struct {
	By Preemptor
	// Below is the priority that all victims are below. The Scheduler compares it with the priority of pods, and Kueue with the priority of
	// workloads.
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

// A View shows the nodes that have room for at least one pod of a workload. After placing pods, call nodefit.GiveBackAll before using the
// snapshot again. To keep the room, then call Snapshot.Assume.
type View struct {
	snapshot *Snapshot
	sets     []nodefit.PodSet
	suits    func(*fit.Node) bool
	key      viewKey
}

// viewKey is equal for views that show the same nodes.
type viewKey struct {
	queue, pods string
	podsEnd     time.Time
}

// For returns the view of a workload. The blocks for its queue apply to it, and so do the blocks for all queues.
func (s *Snapshot) For(queue string, sets []nodefit.PodSet) View {
	return View{snapshot: s, sets: sets, suits: nodefit.Suiting(sets), key: viewKey{queue: queue, pods: nodefit.KindOf(sets), podsEnd: s.podsEnd}}
}

// Ready returns the room on Ready nodes.
func (v View) Ready() *nodefit.Room { return v.room(v.snapshot.ready) }

// Certain returns Ready, and the room that admitted workloads leave on their new nodes.
func (v View) Certain() *nodefit.Room { return v.room(v.snapshot.ready, v.snapshot.shared[Reserved]) }

// Expected returns Certain, and the room that launches and moving workloads leave on their new nodes.
func (v View) Expected() *nodefit.Room { return v.room(v.snapshot.expected()...) }

// Launched returns Expected, and all nodes that are on their way for waiting workloads.
func (v View) Launched() *nodefit.Room {
	return v.room(append(v.snapshot.expected(), v.snapshot.launched)...)
}

// Upcoming returns Certain, and the nodes that are on their way for pods that exist.
func (v View) Upcoming() *nodefit.Room {
	return v.room(v.snapshot.ready, v.snapshot.shared[Reserved], v.snapshot.upcoming)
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
		maps.DeleteFunc(s.vacated, func(earlier Victims, _ *nodeList) bool { return earlier.By == Drover })
		list := newNodeList(s.vacate(victims))
		if victims.By == Scheduler {
			list.priority = victims.Below
		}
		for i := range s.assumptions {
			s.takeReady(list, &s.assumptions[i])
		}
		s.vacated[victims] = list
	}
	return v.room(s.vacated[victims])
}

func (s *Snapshot) expected() []*nodeList {
	return []*nodeList{s.ready, s.shared[Reserved], s.shared[Launching], s.shared[Moving]}
}

// room returns the nodes of the lists that have room and are not blocked. A node may be in the result twice, which does not add to its room.
func (v View) room(lists ...*nodeList) *nodefit.Room {
	var nodes []*fit.Node
	for _, list := range lists {
		c := list.candidates[v.key]
		c.nodes = append(c.nodes, v.suitable(list, c.checked)...)
		c.nodes = slices.DeleteFunc(c.nodes, func(n *fit.Node) bool {
			return v.isBlocked(n, list.priority) || !v.suits(v.snapshot.withLoans(n))
		})
		c.checked = len(list.nodes)
		list.candidates[v.key] = c
		for _, n := range c.nodes {
			nodes = append(nodes, v.snapshot.withLoans(n))
		}
	}
	return nodefit.Of(nodes)
}

// suitable returns the nodes of a list, from an index on, that may have room for the pods in some view. The result is cached. Views share it if
// they differ only in their queue, in the end of their pods, and in their rules about other pods.
func (v View) suitable(list *nodeList, from int) []*fit.Node {
	if from == len(list.nodes) {
		return nil
	}
	if from > 0 {
		return list.nodes[from:]
	}
	kind, suits := v.withoutRules()
	c := list.suitable[kind]
	for _, n := range list.nodes[c.checked:] {
		if suits(v.snapshot.withoutLoans(n)) {
			c.nodes = append(c.nodes, n)
		}
	}
	c.checked = len(list.nodes)
	list.suitable[kind] = c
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

func (v View) isBlocked(n *fit.Node, priority int32) bool {
	if offering, ofStock := v.snapshot.offeringOf[n]; ofStock {
		return v.snapshot.Blocked(offering, v.key.queue)
	}
	return slices.ContainsFunc([]string{"", v.key.queue}, func(queue string) bool {
		b, isBlocked := v.snapshot.blockedNodes[blockKey{queue: queue, name: n.Name}]
		return isBlocked && priority <= b.priority && !v.snapshot.borrows(b.until)
	})
}

// nodeList is a list of nodes, with caches for the views.
type nodeList struct {
	nodes   []*fit.Node
	members sets.Set[*fit.Node]
	// byName is for Ready nodes. Those of the stock have no names of their own.
	byName map[string]*fit.Node
	// priority is the priority of the pods that use this list. Assumptions and blocks with a lower priority do not apply.
	priority int32
	// candidates caches the nodes with room, so that equal workloads do not check each full node again. No room becomes free within a pass.
	candidates map[viewKey]candidates
	// suitable is by the kind of View.withoutRules.
	suitable map[string]candidates
}

// candidates has the nodes that had room, among the nodes at the start of a list that were checked.
type candidates struct {
	nodes   []*fit.Node
	checked int
}

func newNodeList(nodes []*fit.Node) *nodeList {
	list := &nodeList{
		members: sets.New[*fit.Node](), byName: make(map[string]*fit.Node, len(nodes)), priority: lowestPriority,
		candidates: map[viewKey]candidates{}, suitable: map[string]candidates{},
	}
	for _, n := range nodes {
		list.add(n)
	}
	return list
}

func (list *nodeList) add(n *fit.Node) {
	if !list.members.Has(n) {
		list.members.Insert(n)
		list.nodes = append(list.nodes, n)
		list.byName[n.Name] = n
	}
}
