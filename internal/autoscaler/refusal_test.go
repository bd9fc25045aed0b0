package autoscaler

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// picky is a cluster whose scheduler does not use all the room that the plans have. Its pods have one core each.
type picky struct {
	*world
	o *operator
	// pods are the pods that exist, and on those that run, by machine and need.
	pods map[string]int32
	on   map[string]map[string]int32
	// most returns how many pods of a need the scheduler puts on a machine; nil: as many as fit.
	most func(m provider.Request, need string) int32
	// spreads: it prefers the node with fewest pods.
	spreads bool
	// drainsAny: it drains a node with pods although another one is empty.
	drainsAny bool
	evictions int32
	launched  map[string]bool
}

// newPicky returns such a cluster with nodes of 8 cores in two zones. They are Ready after 50 seconds.
func newPicky(t *testing.T) *picky {
	w := newWorld(t, testPolicy(), offering("cpu-8", 8, 1, map[string]int32{"a": 99, "b": 99}))
	launchedAt := map[string]time.Time{}
	w.operator("east").silent = true
	w.operator("east").joins = func(machine string) bool {
		if launchedAt[machine].IsZero() {
			launchedAt[machine] = w.clock.Now()
		}
		return w.clock.Since(launchedAt[machine]) >= 50*time.Second
	}
	return &picky{world: w, o: w.operator("east"), pods: map[string]int32{}, on: map[string]map[string]int32{}, launched: map[string]bool{}}
}

func pickyNeed(name string) podneeds.Need {
	n := cpuNeed(1, 0)
	n.Profile.Priority = int32(len(name))
	n.ID = n.Profile.ID()
	return n
}

func (p *picky) running(need string) (n int32) {
	for _, pods := range p.on {
		n += pods[need]
	}
	return n
}

func (p *picky) load(machine string) (n int32) {
	for _, pods := range p.on[machine] {
		n += pods
	}
	return n
}

// schedule evicts the pods of nodes that are drained, and binds pending pods.
func (p *picky) schedule() {
	var open []provider.Request
	for _, m := range p.cloud.Machines() {
		p.launched[m.ID] = true
		if p.o.nodes[m.ID] && p.o.drain[m.ID] == "" {
			open = append(open, m)
		}
	}
	last := p.on
	p.on = map[string]map[string]int32{}
	for _, m := range open {
		p.on[m.ID] = map[string]int32{}
		maps.Copy(p.on[m.ID], last[m.ID])
		delete(last, m.ID)
	}
	for _, pods := range last {
		for _, n := range pods {
			p.evictions += n
		}
	}
	for _, need := range slices.Sorted(maps.Keys(p.pods)) {
		for p.running(need) < p.pods[need] {
			best := ""
			for _, m := range open {
				fits := p.load(m.ID) < 8 && (p.most == nil || p.on[m.ID][need] < p.most(m, need))
				if fits && (best == "" || (p.spreads && p.load(m.ID) < p.load(best))) {
					best = m.ID
				}
			}
			if best == "" {
				break
			}
			p.on[best][need]++
		}
	}
}

// run lets time pass, with a roll-up each second.
func (p *picky) run(d time.Duration) {
	p.t.Helper()
	p.o.refuse = func(machine string) string { // like the manager, it reclaims empty nodes first
		if !p.drainsAny && p.load(machine) > 0 && slices.ContainsFunc(slices.Collect(maps.Keys(p.on)), func(id string) bool { return p.load(id) == 0 }) {
			return "another node is empty"
		}
		return ""
	}
	for range d / time.Second {
		p.schedule()
		var needs []podneeds.Need
		standing := map[string]map[string]int32{}
		for id := range p.o.nodes {
			standing[id] = map[string]int32{}
		}
		for _, name := range slices.Sorted(maps.Keys(p.pods)) {
			n := pickyNeed(name)
			n.Count = p.pods[name]
			n.Pending = p.pods[name] - p.running(name)
			needs = append(needs, n)
			for id, pods := range p.on {
				if pods[name] > 0 {
					standing[id][n.ID] = pods[name]
				}
			}
		}
		message := p.o.message()
		message.Needs = wire.SnapshotToProto(podneeds.Snapshot{Needs: needs}).Needs
		message.Standing = wire.StandingToProto(standing)
		rollUp, err := rollups.RollUpFromProto(message)
		if err != nil {
			p.t.Fatal(err)
		}
		_ = p.engine().Accept(p.clock.Now(), rollUp)
		p.advance(time.Second)
	}
}

// wantRunning fails unless all pods of the need run.
func (p *picky) wantRunning(need string) {
	p.t.Helper()
	if got := p.running(need); got != p.pods[need] {
		p.t.Fatalf("at %s, %d of %d pods run:\n%v", p.clock.Now().Sub(epoch), got, p.pods[need], p.notes)
	}
}

// learned returns how many scheduling back-offs and marks of full machines are stored.
func (p *picky) learned() (schedulingBackoffs, marks int) {
	record := p.engine().Record("east")
	for _, m := range record.Machines {
		marks += len(m.Assignment.Full)
	}
	return len(record.SchedulingBackoffs), marks
}

// The scheduler has put three pods on each new node when it stalls.
func TestAStallTeachesNothing(t *testing.T) {
	for _, stall := range []time.Duration{time.Minute, 2 * time.Minute, 4 * time.Minute, 8 * time.Minute} {
		for _, spreads := range []bool{false, true} {
			p := newPicky(t)
			p.spreads = spreads
			p.pods["web"] = 32
			p.most = func(provider.Request, string) int32 { return 3 }
			for p.running("web") == 0 {
				p.run(time.Second)
			}
			p.most = func(provider.Request, string) int32 { return 0 }
			p.run(stall)
			if schedulingBackoffs, marks := p.learned(); schedulingBackoffs == 0 || marks == 0 {
				t.Fatalf("%d setbacks and %d marks during a stall of %s: the test shows nothing", schedulingBackoffs, marks, stall)
			}
			p.most = nil
			p.run(5 * time.Second)
			if schedulingBackoffs, marks := p.learned(); schedulingBackoffs+marks > 0 {
				t.Errorf("%d setbacks and %d marks after a stall of %s, spreads %v", schedulingBackoffs, marks, stall, spreads)
			}
			p.run(5 * time.Minute)
			p.wantRunning("web")
			p.want("east", map[machine.State]int{machine.Active: 4})
			before := len(p.launched)
			p.pods["web"] = 64
			p.run(70 * time.Second)
			p.wantRunning("web")
			if len(p.launched) != before+4 {
				t.Errorf("%d launches for 32 more pods after a stall of %s, want 4", len(p.launched)-before, stall)
			}
		}
	}
}

// No pod is bound. Only what the roll-ups say about the scheduler's attempts differs.
func TestATrialNeedsAFailedAttemptOfItsOwnPodsOrTenMinutes(t *testing.T) {
	const (
		atOnce        = 3 * time.Minute
		afterMaxStall = 13 * time.Minute
		never         = time.Duration(0)
	)
	attempt := func(need string, untried, outdated bool) func(*picky, *fleetpb.ClusterCapacityNeeds) {
		return func(p *picky, m *fleetpb.ClusterCapacityNeeds) {
			attempts := podneeds.Attempts{Machines: slices.Sorted(maps.Keys(p.o.nodes))}
			last := podneeds.Attempt{Outdated: outdated}
			if untried {
				last.Untried = int32(len(attempts.Machines))
			}
			attempts.Needs = map[string]podneeds.Attempt{pickyNeed(need).ID: last}
			wire.SetAttempts(m, attempts)
		}
	}
	for name, test := range map[string]struct {
		amend   func(*picky, *fleetpb.ClusterCapacityNeeds)
		trialBy time.Duration
	}{
		"its pods have failed there":             {attempt("web", false, false), atOnce},
		"only other pods have, or bindings fail": {attempt("other", false, false), afterMaxStall},
		"its message is older than the nodes":    {attempt("web", true, false), afterMaxStall},
		"its message counts too few nodes":       {attempt("web", true, true), never},
		"an earlier manager sees no stall":       {func(*picky, *fleetpb.ClusterCapacityNeeds) {}, atOnce},
		"an earlier manager sees a stall":        {func(_ *picky, m *fleetpb.ClusterCapacityNeeds) { m.UntriedNodes = 2 }, afterMaxStall},
		"an earlier manager is sure of a stall": {func(_ *picky, m *fleetpb.ClusterCapacityNeeds) {
			m.Nodes = cmp.Or(m.Nodes, &fleetpb.NodeStates{})
			m.Nodes.Untried = 2
		}, never},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPicky(t)
			p.o.amend = func(m *fleetpb.ClusterCapacityNeeds) { test.amend(p, m) }
			p.pods["web"] = 16
			p.most = func(provider.Request, string) int32 { return 0 }
			for _, until := range []time.Duration{atOnce, 10 * time.Minute, afterMaxStall} {
				p.run(until - p.clock.Since(epoch))
				if want := test.trialBy != never && until >= test.trialBy; (len(p.launched) > 2) != want {
					t.Fatalf("%d launches after %s, want trials: %t", len(p.launched), until, want)
				}
			}
		})
	}
}

// A node with room is cordoned, or a pod that is not counted has the room. Meanwhile other pods come and are bound every second.
func TestAnOldMachineThatGetsNoPodIsNoSchedulingBackoff(t *testing.T) {
	for _, busy := range []bool{false, true} {
		p := newPicky(t)
		p.pods["web"] = 1
		p.run(5 * time.Minute)
		old := maps.Clone(p.launched)
		p.most = func(m provider.Request, need string) int32 {
			if old[m.ID] && need == "web" {
				return 0
			}
			return 8
		}
		p.pods["web"]++
		for second := range 35 {
			if busy { // each pod ends after a second
				for _, pods := range p.on {
					clear(pods)
					pods["web"] = 1
				}
				p.pods["other"] = int32(second % 2)
			}
			p.run(time.Second)
		}
		p.want("east", map[machine.State]int{machine.Active: 1, machine.Launched: 1})
		p.run(time.Minute)
		p.wantRunning("web")
		if len(p.engine().Record("east").SchedulingBackoffs) > 0 {
			t.Errorf("busy %v: setbacks %+v", busy, p.engine().Record("east").SchedulingBackoffs)
		}
	}
}

// The first node is broken. Its pool is avoided for ten minutes, and not for a day.
func TestABrokenNodeDoesNotCloseItsPool(t *testing.T) {
	p := newPicky(t)
	broken := ""
	p.pods["web"] = 1
	p.most = func(m provider.Request, _ string) int32 {
		if broken == "" || broken == m.ID {
			broken = m.ID
			return 0
		}
		return 8
	}
	p.run(3 * time.Minute)
	p.wantRunning("web")
	p.run(10 * time.Minute)
	p.pods["web"] = 32
	p.run(70 * time.Second)
	zones := map[string]int{}
	for _, m := range p.cloud.Machines() {
		zones[m.Domain]++
	}
	if !maps.Equal(zones, map[string]int{"a": 2, "b": 2}) {
		t.Errorf("machines by zone: %v, want two in each", zones)
	}
}

// Nodes really take only five of the pods, whether these come at once or one by one. After a few attempts, no more are evicted.
func TestARealLimitCausesFewConsolidations(t *testing.T) {
	for _, step := range []int32{1, 30} {
		p := newPicky(t)
		p.most = func(provider.Request, string) int32 { return 5 }
		for p.pods["web"] < 30 {
			p.pods["web"] += step
			p.run(40 * time.Second)
		}
		p.run(15 * time.Minute)
		before := p.evictions
		p.run(15 * time.Minute)
		p.wantRunning("web")
		if p.evictions > before {
			t.Errorf("%d pods at a time: %d evictions, and %d more after 15 minutes", step, before, p.evictions-before)
		}
	}
}
