package simulate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	machinestate "github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

var agreement = property{name: "agreement", generate: randomCluster, judge: judgeAgreement, wastePercent: 2}

// randomClusters is how many clusters TestPlannerAndManagerAgree tries by default.
var randomClusters = 200

// Kinds of findings.
const (
	drainAbandoned = "abandoned" // a drain is refused or withdrawn while the demand is constant
	moveUseless    = "useless"   // a pod is evicted to a node that was empty and is no cheaper
	savingMissed   = "dearer"    // the new nodes cost at least as much as the drained ones
)

// The planner, the manager and the scheduler each decide where pods go. If they disagree, nodes are launched in vain, or pods
// are evicted for nothing.
func TestPlannerAndManagerAgree(t *testing.T) {
	verdicts := agreement.check(t, randomClusters)
	var consolidated, evictions int
	var cost float64
	for _, v := range verdicts {
		consolidated += count(v.figures.Evictions > 0)
		evictions += v.figures.Evictions
		cost += v.figures.CostPerHour
	}
	t.Logf("%d of %d clusters moved pods, with %d evictions; they cost %.2f an hour at the end", consolidated, len(verdicts), evictions, cost)
	if len(verdicts) >= randomClusters && consolidated < len(verdicts)/5 {
		t.Error("too few clusters were consolidated, so the test shows little")
	}
}

// judgeAgreement also checks the safety rules and the waits, so that a disagreement counts as waste only if it harms no pod.
func judgeAgreement(ctx context.Context, scenario *Scenario) (verdict, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m := newMoves(scenario)
	o := newObserver(ctx)
	r := newReferee(ctx)
	l := newLaunchLog()
	result, err := runWith(ctx, scenario, together(m.watch(), o.watch(), r.watch(), l.watch()))
	if err != nil {
		return verdict{}, err
	}
	o.finish()
	_, waits := r.sum(scenario, result)
	findings := slices.Concat(harmIn(result), o.findings, waits, abandoned(result), m.useless, l.inVain(result))
	if result.Evictions > 0 && m.saving <= 0 {
		findings = append(findings, finding{savingMissed, fmt.Sprintf("the new nodes cost %.2f more than those whose pods were evicted", -m.saving)})
	}
	return verdict{findings: findings, figures: result.Figures}, nil
}

// abandoned describes the reclaims that the manager has refused or the autoscaler has withdrawn at constant demand.
func abandoned(result *Result) (findings []finding) {
	active := map[string]bool{}
	for _, d := range result.Timeline {
		id, state, changed := strings.Cut(d.What, ": ")
		at, _ := time.ParseDuration(d.Time)
		if at > constantFrom && active[id] && (!changed || state == string(machinestate.Active)) {
			findings = append(findings, finding{drainAbandoned, fmt.Sprintf("at %s, %s stays: %s", d.Time, id, d.Why)})
		}
		active[id] = active[id] || state == string(machinestate.Active)
	}
	return findings
}

// moves follows evicted pods to the nodes of their replacements.
type moves struct {
	costs map[string]float64 // by offering
	// open has the evictions without a replacement, by workload, those from the cheapest node first.
	open    map[string][]departure
	useless []finding
	// launched are the nodes that were launched for a consolidation. saving is the price of the drained nodes minus theirs.
	hadPods, drained, launched map[*node]bool
	saving                     float64
}

type departure struct {
	from *node
	// used are the nodes that had pods at the time.
	used map[*node]bool
}

func newMoves(scenario *Scenario) *moves {
	m := &moves{costs: map[string]float64{}, open: map[string][]departure{}, hadPods: map[*node]bool{}, drained: map[*node]bool{}, launched: map[*node]bool{}}
	for _, o := range scenario.Offerings {
		m.costs[o.Name] = o.Cost
	}
	return m
}

func (m *moves) watch() watch { return watch{evicted: m.evicted, bound: m.bound} }

func (m *moves) evicted(p *pod) {
	if !m.drained[p.node] {
		m.drained[p.node] = true
		m.saving += m.costs[p.node.offering]
	}
	e := departure{from: p.node, used: map[*node]bool{}}
	for _, n := range p.workload.c.nodes {
		e.used[n] = slices.ContainsFunc(n.pods, func(p *pod) bool { return p.workload != nil })
	}
	open := m.open[p.workload.Name]
	m.open[p.workload.Name] = slices.Insert(open, m.firstDearer(open, p.node), e)
}

// bound matches a pod with an eviction. The pods of a workload are equal, so it may replace any of them.
func (m *moves) bound(p *pod) {
	open := m.open[p.workload.Name]
	// A merge launches nodes that are dearer than each of those that they replace. No pod has asked for them.
	if !m.hadPods[p.node] && !p.requested && len(m.drained)+len(p.workload.c.drains.tainted) > 0 {
		m.launched[p.node] = true
		m.saving -= m.costs[p.node.offering]
	}
	if len(open) == 0 { // the node is needed for this pod, which no eviction has caused
		for _, e := range slices.Concat(slices.Collect(maps.Values(m.open))...) {
			e.used[p.node] = true
		}
	}
	m.hadPods[p.node] = true
	if len(open) == 0 {
		return
	}
	i := 0
	if p.node.machine != "" && !open[0].used[p.node] && !m.launched[p.node] {
		i = m.firstDearer(open, p.node)
		if i == len(open) {
			i--
			m.useless = append(m.useless, finding{moveUseless, fmt.Sprintf("a pod of %s is evicted from %s to %s, which was empty and is no cheaper",
				p.workload.Name, open[i].from.Name, p.node.Name)})
		}
	}
	m.open[p.workload.Name] = slices.Delete(open, i, i+1)
}

// firstDearer returns the number of evictions from nodes that cost at most as much as n.
func (m *moves) firstDearer(open []departure, n *node) (i int) {
	for i < len(open) && m.costs[open[i].from.offering] <= m.costs[n.offering] {
		i++
	}
	return i
}
