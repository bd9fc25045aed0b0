package simulate

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/simulate/page"
)

// ledger keeps the figures of each cluster and of all.
type ledger struct {
	agenda *agenda
	// length is the time that the histories cover.
	length time.Duration
	prices prices
	all    *figures
	each   map[string]*figures
}

// prices has the offerings, and their cost per hour by name.
type prices struct {
	offerings []capacity.Offering
	cost      map[string]float64
}

// figures are the Figures while the simulation runs.
type figures struct {
	Figures
	prices *prices
	bound  []time.Duration
	// quietFrom is the beginning of the second half of the time after the last event.
	quietFrom time.Time
	// requests is the sum of all pods of workloads that are not stopping, including their places in "pods".
	requests capacity.Resources
	// priced: CostPerHour and BoundPerHour are up to date.
	priced bool
	// running counts the Ready pods of workloads, and down the workloads with an outage.
	running, down int
	// waiting counts the pods without a node.
	waiting int
	// pendingOwners counts the pods that are pending at the end, by reason and owner.
	pendingOwners map[string]map[string]int
	history       *page.History
	// settled is the time up to which the figures that grow with time are added up.
	settled time.Time
}

// recorder changes the figures of a cluster and those of all.
type recorder func(func(*figures))

func newLedger(agenda *agenda, quietFrom time.Time) *ledger {
	l := &ledger{agenda: agenda, each: map[string]*figures{}}
	l.all = l.newFigures(quietFrom)
	return l
}

func (l *ledger) newFigures(quietFrom time.Time) *figures {
	return &figures{prices: &l.prices, quietFrom: quietFrom, settled: l.agenda.now, history: page.NewHistory(l.length), Figures: Figures{
		PendingReasons: map[string]int{}, Zones: map[string]int{}, Offerings: map[string]int{},
	}, pendingOwners: map[string]map[string]int{}}
}

// keepHistory keeps the figures over time, from the start of the run. Call it before the first cluster is added.
func (l *ledger) keepHistory(length time.Duration) {
	l.length = length
	l.all.history = page.NewHistory(length)
}

// open adds a cluster.
func (l *ledger) open(cluster string) recorder {
	own := l.newFigures(l.all.quietFrom)
	l.each[cluster] = own
	return func(change func(*figures)) {
		for _, f := range []*figures{own, l.all} {
			f.settle(l.agenda.now)
			change(f)
		}
	}
}

func (l *ledger) setPrices(offerings []provider.Offering) {
	for _, f := range append(slices.Collect(maps.Values(l.each)), l.all) {
		f.settle(l.agenda.now)
		f.priced = false
	}
	l.prices = prices{cost: map[string]float64{}}
	for _, o := range offerings {
		l.prices.offerings = append(l.prices.offerings, o.Offering)
		l.prices.cost[o.Name] = o.Cost
	}
}

func (l *ledger) result(clusters map[string]*cluster, timeline []Decision) *Result {
	r := &Result{Clusters: map[string]Figures{}, Timeline: timeline, history: l.all.history, histories: map[string]*page.History{}}
	for id, c := range clusters {
		c.record(func(f *figures) { f.countIdle(c) })
		r.Clusters[id] = l.each[id].result()
		r.histories[id] = l.each[id].history
	}
	r.Figures = l.all.result()
	r.pendingOwners = l.all.pendingOwners
	r.keptNodes = nodesKeptByClaims(clusters)
	return r
}

// nodesKeptByClaims returns a claim of each of the autoscaler's nodes with a local volume, by the node's name.
func nodesKeptByClaims(clusters map[string]*cluster) map[string]string {
	kept := map[string]string{}
	for _, c := range clusters {
		claims := c.rollup.LocalClaims()
		for name, n := range c.nodes {
			if claim := claims.On(n.Node); claim != "" && n.machine != "" {
				kept[name] = claim
			}
		}
	}
	return kept
}

// settle adds the time since the last change to the figures that grow with time.
func (f *figures) settle(now time.Time) {
	if d := now.Sub(f.settled); d > 0 {
		f.price()
		f.history.Add(f.settled.Sub(epoch), now.Sub(epoch), page.State{Cost: f.CostPerHour, Bound: f.BoundPerHour, Nodes: f.Nodes,
			Waiting: f.waiting, Evictions: f.Evictions, JobEvictions: f.EvictionsOfJobs})
		f.settled = now
		f.CostTotal += f.CostPerHour * d.Hours()
		f.BoundTotal += f.BoundPerHour * d.Hours()
		f.PodDays += float64(f.running) * d.Hours() / 24
		f.OutageSeconds += float64(f.down) * d.Seconds()
	}
}

func (f *figures) price() {
	if f.priced {
		return
	}
	f.priced = true
	f.CostPerHour = 0
	f.BoundPerHour = plan.LowerBound(f.prices.offerings, f.requests)
	for i := range f.prices.offerings {
		f.CostPerHour += f.prices.offerings[i].Cost * float64(f.Offerings[f.prices.offerings[i].Name])
	}
}

func (f *figures) request(more capacity.Resources) {
	f.requests = f.requests.Add(more)
	f.priced = false
}

// countMachine adds n to the nodes of the machine's offering and zone.
func (f *figures) countMachine(m *machine, n int) {
	add := func(counts map[string]int, key string) {
		counts[key] += n
		if counts[key] == 0 {
			delete(counts, key)
		}
	}
	add(f.Offerings, m.Offering)
	add(f.Zones, m.Labels[corev1.LabelTopologyZone])
	f.Nodes += n
	f.PeakNodes = max(f.PeakNodes, f.Nodes)
	f.priced = false
}

// act counts a launch, reclaim or eviction.
func (f *figures) act(now time.Time) {
	if !now.Before(f.quietFrom) {
		f.ActionsInLastHalf++
	}
}

// countIdle adds a cluster's empty nodes, concentrated workloads and pending pods.
func (f *figures) countIdle(c *cluster) {
	for _, n := range c.nodes {
		f.EmptyNodes += count(n.machine != "" && n.empty())
		if n.machine != "" {
			f.OldestNodeSeconds = max(f.OldestNodeSeconds, math.Round(c.now().Sub(n.CreationTimestamp.Time).Seconds()))
		}
	}
	f.ConcentratedWorkloads += c.concentrated()
	verdicts := map[string]string{}
	for _, v := range c.feed.GetVerdicts() {
		if v.GetShort() > 0 {
			verdicts[v.GetNeedId()] = v.GetReason()
		}
	}
	for _, p := range slices.Concat(c.waiting, c.daemons.pending()) {
		why := p.why
		if id, _ := c.rollup.NeedOf(client.ObjectKeyFromObject(p)); !p.hopeless && verdicts[id] != "" {
			why = verdicts[id]
		}
		if gates := p.Spec.SchedulingGates; len(gates) > 0 {
			why = "the pod has the scheduling gate " + gates[0].Name
		}
		if f.pendingOwners[why] == nil {
			f.pendingOwners[why] = map[string]int{}
		}
		f.pendingOwners[why][p.describeOwner()]++
		f.Pending++
		f.PendingDaemonPods += count(p.workload == nil)
		f.PendingReasons[why]++
	}
}

func (f *figures) result() Figures {
	f.price()
	// Without the errors of rounding, so that three nodes for 0.1 cost 0.3.
	for _, sum := range []*float64{&f.CostPerHour, &f.BoundPerHour, &f.CostTotal, &f.BoundTotal, &f.PodDays, &f.LostWork, &f.OutageSeconds} {
		*sum = math.Round(*sum*1e9) / 1e9
	}
	slices.Sort(f.bound)
	at := func(share float64) string {
		if len(f.bound) == 0 {
			return ""
		}
		return fmt.Sprintf("%.0fs", f.bound[int(share*float64(len(f.bound)-1))].Seconds())
	}
	f.TimeToBound = Percentiles{P50: at(0.5), P99: at(0.99), Max: at(1)}
	return f.Figures
}
