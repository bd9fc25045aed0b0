package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// dealer places pods with hard spread constraints in an order in which the scheduler can bind them.
type dealer struct {
	*placer
	demand *model.Demand
	within model.Where
	// byDomain are the constraints that define the cells. byHost is nil if there is none by host name.
	byDomain []*model.Skew
	byHost   *model.Skew
	cells    []*cell
	byName   map[string]*cell
	// byClass is a cache of cell.
	byClass map[*model.Class]*cell
	// thrifty: new nodes are launched in the cheapest cells, even if these are further domains.
	thrifty bool
	// promises is how many more pods may be promised to new nodes.
	promises int32
}

// cell is the nodes that are in the same domain for each constraint.
type cell struct {
	model.Where
	values []string // in the order of dealer.byDomain
	// hosts have room, in the order in which they get pods. Those before next can get none until a floor rises.
	hosts []*model.Host
	next  int
	// queue has the further hosts. They are added to hosts when they are needed.
	queue model.Queue
	// offered: it has a pool for the pods that is free, and has not failed.
	offered bool
	// stock is for how many more pods nodes can be launched, and promised for how many they have to be. rank, tier and cost compare cells.
	stock, promised int32
	cost            float64
	rank, tier      int
	crowding        int32
}

// hasNext reports whether the cell has a host with the index next. It takes one from the queue if need be.
func (c *cell) hasNext() bool {
	if c.next == len(c.hosts) && len(c.queue) > 0 {
		c.hosts = append(c.hosts, c.queue.Pop())
	}
	return c.next < len(c.hosts)
}

// newDealer returns a dealer for the hosts within w for which use returns true.
func newDealer(p *placer, d *model.Demand, w model.Where, use func(*model.Host) bool) *dealer {
	k := &dealer{placer: p, demand: d, within: w, byDomain: p.NewSkews(d), byName: map[string]*cell{}, byClass: map[*model.Class]*cell{},
		promises: math.MaxInt32}
	if d.HostSpread != nil {
		k.byHost = k.byDomain[len(d.Spreads)]
		k.byDomain = k.byDomain[:len(d.Spreads)]
	}
	p.Visits -= len(p.Hosts)
	for _, line := range p.Candidates(d, w, use) {
		c := k.cell(line.Head.Shape)
		c.queue = append(c.queue, line)
	}
	return k
}

func (k *dealer) cell(sh *model.Shape) *cell {
	c := k.byClass[sh.Class]
	if c == nil {
		c = k.cellByLabels(sh)
		k.byClass[sh.Class] = c
	}
	return c
}

func (k *dealer) cellByLabels(sh *model.Shape) *cell {
	name := make([]byte, 0, 64) // most cells exist, and this allocates nothing for them
	for _, s := range k.byDomain {
		name = append(append(name, sh.Labels[s.Key]...), 0)
	}
	if c := k.byName[string(name)]; c != nil {
		return c
	}
	c := &cell{Where: k.within, values: make([]string, len(k.byDomain))}
	for i, s := range k.byDomain {
		c.values[i] = sh.Labels[s.Key]
		c.Where = c.With(s.Key, c.values[i])
	}
	k.byName[string(name)] = c
	k.cells = append(k.cells, c)
	return c
}

// offerHosts lets the dealer use static hosts, before the others. It has to be called before the first pod is dealt.
func (k *dealer) offerHosts(static []*model.Host) {
	for _, h := range static {
		if k.within.Allows(h.Shape) && h.Shape.AcceptsPods(k.demand) {
			c := k.cell(h.Shape)
			c.hosts = append(c.hosts, h)
		}
	}
}

// offerPools lets the dealer promise pods to new nodes. The scheduler counts only domains with a node. But a constraint is there to
// spread pods, so all zones and racks with stock count, and at least two values of any other label.
func (k *dealer) offerPools(want int32, thrifty bool) {
	k.thrifty = thrifty
	if why := k.launchBlocked(k.demand); why != "" {
		k.reasons[k.demand.Index].why = why
		return
	}
	k.Visits -= len(k.Pools)
	k.listOptions(k.demand, want, k.within, k.perNewNode(want))
	share := want
	for _, s := range k.byDomain {
		share = mathutil.CeilDiv(share, max(2, s.MinDomains))
	}
	for _, o := range k.options {
		c := k.cell(o.pool.Shape)
		cost := k.PriceFor(o.cost, o.pool.Shape, model.Load{Demand: k.demand}) * float64(mathutil.CeilDiv(share, o.per))
		rank := k.demand.LaunchRank(o.pool)
		if c.stock == 0 || cmp.Or(cmp.Compare(c.rank, rank), cmp.Compare(c.tier, o.pool.Tier), cmp.Compare(cost, c.cost)) < 0 {
			c.rank = rank
			c.tier = o.pool.Tier
			c.cost = cost
			c.crowding = k.InZone[o.pool.Zone]
		}
		c.stock = mathutil.Saturate(int64(c.stock) + int64(o.per)*int64(k.Launchable(o.pool)))
		c.offered = c.offered || (o.pool.Occupied == nil && k.in.failures(o.pool) == 0)
	}
	for i, s := range k.byDomain {
		all := maps.Clone(s.Pods)
		for _, c := range k.cells {
			if c.offered {
				all[c.values[i]] += 0
			}
		}
		if k.Geographic[s.Key] {
			s.Pods = all
		}
		s.LeastDomains = max(s.LeastDomains, min(2, len(all)))
		s.SetFloor()
	}
}

// perNewNode returns how many of these pods a new node may get, if the hosts with fewest pods get no more.
func (k *dealer) perNewNode(pods int32) int32 {
	s := k.byHost
	if s == nil || !s.Self {
		return model.ManyPods
	}
	most := mathutil.Saturate(int64(s.Least()) + int64(s.MaxSkew))
	if lacking := s.LeastDomains - s.Domains(); lacking > 0 {
		most = min(most, max(s.MaxSkew, mathutil.CeilDiv(pods, int32(lacking))))
	}
	return min(most, model.ManyPods)
}

// deal places up to want pods on hosts, and returns how many. It promises a pod to a new node only if no host may get it.
func (k *dealer) deal(want int32) (placed int32) {
	for left := want; left > 0 && k.Visits > 0; {
		k.Visits -= len(k.cells)
		c, h := k.nextHost(false)
		if c == nil && k.raiseHostFloor() {
			continue
		}
		if c == nil {
			c, h = k.nextHost(true)
		}
		if c == nil && k.promises > 0 {
			c = k.nextPromise()
		}
		if c == nil {
			break
		}
		n := int32(1)
		if len(k.byDomain) == 0 {
			n = left
		}
		if h != nil {
			n = min(n, k.roomOn(h))
			k.Place(h, k.demand, n)
			placed += n
		} else {
			n = min(n, c.stock, k.promises)
			c.stock -= n
			c.promised += n
			k.promises -= n
		}
		left -= n
		for i, s := range k.byDomain {
			before, known := s.Pods[c.values[i]]
			s.Pods[c.values[i]] = before
			if s.Self {
				s.Pods[c.values[i]] += n
			}
			if !known || before == s.Floor {
				s.SetFloor()
			}
		}
	}
	return placed
}

// dealAsDrained is deal for the pods of a machine that counts for their spread by host name. They leave one by one, so it counts with those
// that are still there. The last one may wait until the node is gone.
func (k *dealer) dealAsDrained(from *model.Host, pods int32) (placed int32) {
	id := from.Machine.ID
	for placed < pods {
		k.byHost.Pods[id] = pods - placed - 1
		if k.byHost.Pods[id] == 0 {
			delete(k.byHost.Pods, id)
		}
		k.raiseHostFloor()
		if k.deal(1) == 0 {
			break
		}
		placed++
	}
	return placed
}

func (k *dealer) roomOn(h *model.Host) int32 {
	if k.byHost == nil {
		return k.Room(h, k.demand, model.ForNewPods)
	}
	return k.Room(h, k.demand, model.ForNewPods, k.byHost)
}

// raiseHostFloor updates the floor by host name, and reports whether it has changed.
func (k *dealer) raiseHostFloor() bool {
	if k.byHost == nil {
		return false
	}
	k.Visits -= len(k.byHost.Hosts)
	if !k.byHost.SetFloor() {
		return false
	}
	for _, c := range k.cells {
		c.next = 0
	}
	return true
}

// state returns whether the constraints by domain allow another pod in the cell, how many pods its domains have, and how many of them are new.
func (k *dealer) state(c *cell) (allowed bool, pods int64, unknown int) {
	for i, s := range k.byDomain {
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

// nextHost returns a host in the cell with fewest pods; nil if none may get a pod. It returns one that is being reclaimed only if reclaiming is set.
func (k *dealer) nextHost(reclaiming bool) (best *cell, h *model.Host) {
	least := int64(math.MaxInt64)
	for _, c := range k.cells {
		for c.hasNext() && k.roomOn(c.hosts[c.next]) <= 0 {
			c.next++
		}
		if !c.hasNext() || (c.hosts[c.next].Reclaiming() && !reclaiming) {
			continue
		}
		allowed, pods, _ := k.state(c)
		if allowed && (best == nil || cmp.Or(mathutil.TrueFirst(h.Added(), c.hosts[c.next].Added()), cmp.Compare(pods, least)) < 0) {
			best = c
			h = c.hosts[c.next]
			least = pods
		}
	}
	return best, h
}

// nextPromise returns the cell in which a new node gets the next pod; nil if there is none.
func (k *dealer) nextPromise() (best *cell) {
	least := int64(0)
	fewest := 0
	for _, c := range k.cells {
		allowed, pods, unknown := k.state(c)
		if !allowed || c.stock == 0 {
			continue
		}
		if best != nil {
			order := cmp.Or(cmp.Compare(unknown, fewest), cmp.Compare(pods, least), mathutil.CompareCosts(c.cost, best.cost))
			if k.thrifty {
				order = cmp.Or(mathutil.CompareCosts(c.cost, best.cost), order)
			}
			if cmp.Or(cmp.Compare(best.rank, c.rank), cmp.Compare(best.tier, c.tier), order,
				cmp.Compare(c.crowding, best.crowding), slices.Compare(c.values, best.values)) > 0 {
				continue
			}
		}
		best = c
		least = pods
		fewest = unknown
	}
	return best
}

// launch adds nodes for the promised pods, and places them. The cells take turns, as they compete for the cluster's limits. It reports
// whether all pods have got a node.
func (k *dealer) launch() (complete bool) {
	type turn struct {
		*cell
		option
		left int32
	}
	var turns []*turn
	total := int32(0)
	for _, c := range k.cells {
		total += c.promised
		if c.promised > 0 {
			turns = append(turns, &turn{cell: c, left: c.promised})
		}
	}
	limit := k.perNewNode(total)
	for len(turns) > 0 {
		turns = slices.DeleteFunc(turns, func(t *turn) bool {
			if t.nodes == 0 || k.Launchable(t.pool) == 0 {
				k.Visits -= len(k.Pools)
				o, ok := k.choose(k.demand, t.left, t.Where, limit)
				t.option = o
				if !ok {
					return true
				}
			}
			n := min(t.per, t.left)
			k.Place(k.Add(t.pool), k.demand, n)
			t.nodes--
			t.left -= n
			total -= n
			return t.left == 0
		})
	}
	return total == 0
}
