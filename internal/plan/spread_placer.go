package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// spreadPlacer places the pods of a need with hard spread constraints one by one, in an order in which the scheduler can bind them.
type spreadPlacer struct {
	*placer
	need   *model.Need
	within model.NodeFilter
	// byDomain are the constraints that define the cells. byHostname is the constraint by host name; nil if there is none.
	byDomain   []*model.Skew
	byHostname *model.Skew
	cells      []*cell
	byName     map[string]*cell
	// byClass caches the results of the method cell.
	byClass map[*model.Class]*cell
	// cheapestFirst is true if new nodes are launched in the cheapest cells, even if that adds domains.
	cheapestFirst bool
	// maxForNewNodes is how many more pods may be set aside for new nodes.
	maxForNewNodes int32
}

// cell is a group of nodes that are in the same domain for each constraint.
type cell struct {
	model.NodeFilter
	values []string // in the order of spreadPlacer.byDomain
	// nodes have room, and are in the order in which they get pods. Those before the index next can get no pod until the global minimum by host name rises.
	nodes []*model.Node
	next  int
	// queue has the further nodes with room. They are appended to nodes when they are needed.
	queue model.NodeQueue
	// offered is true if the cell has a pool for the pods that is neither occupied nor failing.
	offered bool
	// stock is how many more pods can get a new node here. forNewNodes is how many pods were set aside for such nodes.
	stock, forNewNodes int32
	// cost, rank, tier and crowding describe the best pool of the cell. They decide between cells.
	cost       float64
	rank, tier int
	crowding   int32
}

// hasNext reports whether the cell has a node at the index next. It takes one from the queue if necessary.
func (c *cell) hasNext() bool {
	if c.next == len(c.nodes) && len(c.queue) > 0 {
		c.nodes = append(c.nodes, c.queue.Pop())
	}
	return c.next < len(c.nodes)
}

// newSpreadPlacer returns a spreadPlacer for the nodes within the filter for which use returns true.
func newSpreadPlacer(p *placer, need *model.Need, filter model.NodeFilter, use func(*model.Node) bool) *spreadPlacer {
	sp := &spreadPlacer{placer: p, need: need, within: filter, byDomain: p.NewSkews(need), byName: map[string]*cell{}, byClass: map[*model.Class]*cell{},
		maxForNewNodes: math.MaxInt32}
	if need.HostnameSpread != nil {
		sp.byHostname = sp.byDomain[len(need.DomainSpreads)]
		sp.byDomain = sp.byDomain[:len(need.DomainSpreads)]
	}
	p.Visits -= len(p.Nodes)
	for _, line := range p.NodesWithRoom(need, filter, use) {
		c := sp.cell(line.Head.Shape)
		c.queue = append(c.queue, line)
	}
	return sp
}

func (sp *spreadPlacer) cell(shape *model.Shape) *cell {
	c := sp.byClass[shape.Class]
	if c == nil {
		c = sp.cellByLabels(shape)
		sp.byClass[shape.Class] = c
	}
	return c
}

func (sp *spreadPlacer) cellByLabels(shape *model.Shape) *cell {
	name := make([]byte, 0, 64) // most cells exist, and this allocates nothing for them
	for _, s := range sp.byDomain {
		name = append(append(name, shape.Labels[s.Key]...), 0)
	}
	if c := sp.byName[string(name)]; c != nil {
		return c
	}
	c := &cell{NodeFilter: sp.within, values: make([]string, len(sp.byDomain))}
	for i, s := range sp.byDomain {
		c.values[i] = shape.Labels[s.Key]
		c.NodeFilter = c.With(s.Key, c.values[i])
	}
	sp.byName[string(name)] = c
	sp.cells = append(sp.cells, c)
	return c
}

// addStaticNodes lets the pods use static nodes, before all others. It has to be called before the first pod is placed.
func (sp *spreadPlacer) addStaticNodes(static []*model.Node) {
	for _, node := range static {
		if sp.within.Allows(node.Shape) && node.Shape.AcceptsPods(sp.need) {
			c := sp.cell(node.Shape)
			c.nodes = append(c.nodes, node)
		}
	}
}

// addPools lets the pods use new nodes. The scheduler counts only domains that have a node. But users set a constraint in order to spread their pods,
// so the planner counts all zones and racks with stock, and at least two values of any other label.
func (sp *spreadPlacer) addPools(wanted int32, cheapestFirst bool) {
	sp.cheapestFirst = cheapestFirst
	if why := sp.launchBlocked(sp.need); why != "" {
		sp.reasons[sp.need.Index].why = why
		return
	}
	sp.Visits -= len(sp.Shortlist)
	sp.listOptions(sp.need, wanted, sp.within, sp.perNewNode(wanted))
	// The cells are compared by the cost of the nodes for an even share of the pods.
	share := wanted
	for _, s := range sp.byDomain {
		share = mathutil.CeilDiv(share, max(2, s.MinDomains))
	}
	for _, o := range sp.options {
		c := sp.cell(o.pool.Shape)
		cost := sp.PriceFor(o.cost, o.pool.Shape, model.PodCount{Need: sp.need}) * float64(mathutil.CeilDiv(share, o.podsPerNode))
		rank := sp.need.LaunchRank(o.pool)
		isBetterPool := cmp.Or(cmp.Compare(c.rank, rank), cmp.Compare(c.tier, o.pool.Tier), cmp.Compare(cost, c.cost)) < 0
		if c.stock == 0 || isBetterPool {
			c.rank = rank
			c.tier = o.pool.Tier
			c.cost = cost
			c.crowding = sp.NodesInZone[o.pool.Zone]
		}
		c.stock = mathutil.Saturate(int64(c.stock) + int64(o.podsPerNode)*int64(sp.LaunchableNodes(o.pool)))
		c.offered = c.offered || (o.pool.Occupied == nil && sp.in.failures(o.pool) == 0)
	}
	sp.countOfferedDomains()
}

// countOfferedDomains lets the constraints count the domains that have no node yet, but in which one can be launched.
func (sp *spreadPlacer) countOfferedDomains() {
	for i, s := range sp.byDomain {
		all := maps.Clone(s.Pods)
		for _, c := range sp.cells {
			if c.offered {
				all[c.values[i]] += 0 // adds the domain
			}
		}
		if sp.TopologyKeys[s.Key] {
			s.Pods = all
		}
		s.RequiredDomains = max(s.RequiredDomains, min(2, len(all)))
		s.UpdateGlobalMin()
	}
}

// perNewNode returns how many of the pods the constraint by host name allows on a new node, if the nodes with the fewest pods get no more.
func (sp *spreadPlacer) perNewNode(pods int32) int32 {
	s := sp.byHostname
	if s == nil || !s.MatchesSelf {
		return model.ManyPods
	}
	most := mathutil.Saturate(int64(s.FewestPods()) + int64(s.MaxSkew))
	// With fewer domains than required, the global minimum stays 0. So the pods have to be divided among the lacking nodes.
	if lacking := s.RequiredDomains - s.Domains(); lacking > 0 {
		most = min(most, max(s.MaxSkew, mathutil.CeilDiv(pods, int32(lacking))))
	}
	return min(most, model.ManyPods)
}

// distribute places up to wanted pods on nodes, and returns how many it has placed. If no node may get a pod, it sets the pod aside for a new node.
// The method launch adds these nodes.
func (sp *spreadPlacer) distribute(wanted int32) (placed int32) {
	for left := wanted; left > 0 && sp.Visits > 0; {
		sp.Visits -= len(sp.cells)
		// Nodes that stay come first, then machines that are being reclaimed, then new nodes.
		c, node := sp.nextNode(false)
		if c == nil && sp.updateHostnameMin() {
			continue
		}
		if c == nil {
			c, node = sp.nextNode(true)
		}
		if c == nil && sp.maxForNewNodes > 0 {
			c = sp.nextCellForLaunch()
		}
		if c == nil {
			break
		}
		n := int32(1)
		if len(sp.byDomain) == 0 {
			n = left // only the constraint by host name applies, and roomOn checks it
		}
		if node != nil {
			n = min(n, sp.roomOn(node))
			sp.Place(node, sp.need, n)
			placed += n
		} else {
			n = min(n, c.stock, sp.maxForNewNodes)
			c.stock -= n
			c.forNewNodes += n
			sp.maxForNewNodes -= n
		}
		left -= n
		sp.countPods(c, n)
	}
	return placed
}

// countPods adds pods in a cell to the counts of the constraints by domain.
func (sp *spreadPlacer) countPods(c *cell, pods int32) {
	for i, s := range sp.byDomain {
		domain := c.values[i]
		before, known := s.Pods[domain]
		s.Pods[domain] = before // the domain counts from now on, even if the constraint does not select these pods
		if s.MatchesSelf {
			s.Pods[domain] += pods
		}
		if !known || before == s.GlobalMin {
			s.UpdateGlobalMin()
		}
	}
}

// distributeAsDrained is like distribute, for pods that leave a machine which counts for their spread by host name. The pods are evicted one by one,
// so the machine counts with the pods that are still there. The last pod may wait until the node is gone.
func (sp *spreadPlacer) distributeAsDrained(from *model.Node, pods int32) (placed int32) {
	id := from.Machine.ID
	for placed < pods {
		sp.byHostname.Pods[id] = pods - placed - 1
		if sp.byHostname.Pods[id] == 0 {
			delete(sp.byHostname.Pods, id)
		}
		sp.updateHostnameMin()
		if sp.distribute(1) == 0 {
			break
		}
		placed++
	}
	return placed
}

func (sp *spreadPlacer) roomOn(node *model.Node) int32 {
	if sp.byHostname == nil {
		return sp.PodsThatFit(node, sp.need, model.ForNewPods)
	}
	return sp.PodsThatFit(node, sp.need, model.ForNewPods, sp.byHostname)
}

// updateHostnameMin updates the global minimum of the constraint by host name, and reports whether it has changed.
func (sp *spreadPlacer) updateHostnameMin() bool {
	if sp.byHostname == nil {
		return false
	}
	sp.Visits -= len(sp.byHostname.Nodes)
	if !sp.byHostname.UpdateGlobalMin() {
		return false
	}
	for _, c := range sp.cells {
		c.next = 0
	}
	return true
}

// state returns whether the constraints by domain allow another pod in the cell, how many pods its domains have, and how many of its domains the
// constraints do not count yet.
func (sp *spreadPlacer) state(c *cell) (allowed bool, pods int64, unknown int) {
	for i, s := range sp.byDomain {
		n, known := s.Pods[c.values[i]]
		if s.Slack(n) <= 0 {
			return false, 0, 0
		}
		pods += int64(n)
		if !known {
			unknown++
		}
	}
	return true, pods, unknown
}

// nextNode returns a node in the cell with the fewest pods, or nil if no node may get a pod. Machines come before new nodes. It returns a machine
// that is being reclaimed only if reclaiming is true.
func (sp *spreadPlacer) nextNode(reclaiming bool) (best *cell, node *model.Node) {
	least := int64(math.MaxInt64)
	for _, c := range sp.cells {
		for c.hasNext() && sp.roomOn(c.nodes[c.next]) <= 0 {
			c.next++
		}
		if !c.hasNext() || (c.nodes[c.next].Reclaiming() && !reclaiming) {
			continue
		}
		allowed, pods, _ := sp.state(c)
		if !allowed {
			continue
		}
		if best == nil || cmp.Or(mathutil.TrueFirst(node.IsNew(), c.nodes[c.next].IsNew()), cmp.Compare(pods, least)) < 0 {
			best = c
			node = c.nodes[c.next]
			least = pods
		}
	}
	return best, node
}

// nextCellForLaunch returns the cell in which a new node should get the next pod, or nil if there is none.
func (sp *spreadPlacer) nextCellForLaunch() *cell {
	var best cellState
	for _, c := range sp.cells {
		allowed, pods, newDomains := sp.state(c)
		if !allowed || c.stock == 0 {
			continue
		}
		candidate := cellState{cell: c, pods: pods, newDomains: newDomains}
		if best.cell == nil || sp.compareForLaunch(candidate, best) <= 0 {
			best = candidate
		}
	}
	return best.cell
}

// cellState is a cell with the results of spreadPlacer.state.
type cellState struct {
	*cell
	pods       int64
	newDomains int
}

// compareForLaunch sorts the better cell for a new node first. The rank and the tier decide first, and then the spread and the cost.
func (sp *spreadPlacer) compareForLaunch(a, b cellState) int {
	bySpread := cmp.Or(cmp.Compare(a.newDomains, b.newDomains), cmp.Compare(a.pods, b.pods))
	byCost := mathutil.CompareCosts(a.cost, b.cost)
	order := cmp.Or(bySpread, byCost)
	if sp.cheapestFirst {
		order = cmp.Or(byCost, bySpread)
	}
	return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(b.tier, a.tier), order, cmp.Compare(a.crowding, b.crowding), slices.Compare(a.values, b.values))
}

// launch adds nodes for the pods that distribute has set aside, and places them. Each cell gets one node at a time, because the cells compete for the
// cluster's limits. It reports whether all pods have got a node.
func (sp *spreadPlacer) launch() (complete bool) {
	type turn struct {
		*cell
		launchOption
		left int32
	}
	var turns []*turn
	total := int32(0)
	for _, c := range sp.cells {
		total += c.forNewNodes
		if c.forNewNodes > 0 {
			turns = append(turns, &turn{cell: c, left: c.forNewNodes})
		}
	}
	limit := sp.perNewNode(total)
	for len(turns) > 0 {
		turns = slices.DeleteFunc(turns, func(t *turn) bool {
			if t.nodeCount == 0 || sp.LaunchableNodes(t.pool) == 0 {
				sp.Visits -= len(sp.Shortlist)
				o, ok := sp.choosePool(sp.need, t.left, t.NodeFilter, limit)
				t.launchOption = o
				if !ok {
					return true
				}
			}
			n := min(t.podsPerNode, t.left)
			sp.Place(sp.AddNode(t.pool), sp.need, n)
			t.nodeCount--
			t.left -= n
			total -= n
			return t.left == 0
		})
	}
	return total == 0
}
