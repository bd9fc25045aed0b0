package autoscaler

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// edited is a provider whose answers a test changes.
type edited struct {
	provider.Interface
	// instance changes a machine of the list, and reports whether it is listed.
	instance     func(*provider.Instance) bool
	offeringsErr error
}

func (e *edited) List(ctx context.Context, cluster string) (out []provider.Instance, err error) {
	all, err := e.Interface.List(ctx, cluster)
	for _, i := range all {
		if e.instance == nil || e.instance(&i) {
			out = append(out, i)
		}
	}
	return out, err
}

func (e *edited) Offerings(ctx context.Context) ([]provider.Offering, error) {
	if e.offeringsErr != nil {
		return nil, e.offeringsErr
	}
	return e.Interface.Offerings(ctx)
}

// edit restarts the autoscaler with such a provider.
func (w *world) edit() *edited {
	e := &edited{}
	w.wrap = func(p provider.Interface) provider.Interface { e.Interface = p; return e }
	w.start()
	return e
}

func (w *world) inventoryChanged() {
	w.runner.Event(provider.Event{Type: provider.InventoryChanged, Ref: provider.Ref{Cluster: "east"}})
}

func (e *edited) outdate(w *world, ids ...string) {
	e.instance = func(i *provider.Instance) bool {
		if slices.Contains(ids, i.ID) {
			i.Outdated = "its image has changed"
		}
		return true
	}
	w.inventoryChanged()
}

func (w *world) wantLaunches(want int) {
	w.t.Helper()
	if got := len(w.cloud.Launched()); got != want {
		w.t.Fatalf("%d launches, want %d; last notes:\n%s", got, want, strings.Join(w.notes[max(0, len(w.notes)-25):], "\n"))
	}
}

func labelIs(key, value string) []capacity.Requirement {
	return []capacity.Requirement{{Key: key, Operator: capacity.OperatorIn, Values: []string{value}}}
}

// member returns an offering of 8 cores in a node group.
func member(g provider.NodeGroup) provider.Offering {
	o := offering("cpu-8", 8, 1, map[string]int32{"a": 99})
	g.Name = "NodePool general"
	g.Requirements = labelIs("pool", "general")
	o.Labels["pool"] = "general"
	o.NodeGroup = &g
	return o
}

func budget(nodes string, causes ...capacity.RemovalCause) provider.NodeGroup {
	return provider.NodeGroup{Budgets: []provider.Budget{{DisruptionBudget: configv1alpha1.DisruptionBudget{Nodes: intstr.Parse(nodes)}, Causes: causes}}}
}

// filled returns a cluster with full machines, whose policy slows no removal.
func filled(t *testing.T, machines int, offerings ...provider.Offering) (*picky, *edited) {
	p := newPicky(t)
	p.cloud.SetOfferings(offerings...)
	p.o.joins = nil
	p.policy.MaxReplacements = intstr.FromString("100%")
	p.policy.EvictionPrice = new(0.0)
	p.policy.CollapseHold = 0
	e := p.edit()
	p.pods["web"] = int32(8 * machines)
	p.drainsAny = true
	p.run(5 * time.Second)
	p.want("east", states{machine.Active: machines})
	return p, e
}

// leave ends pods, so that the machines have these numbers.
func (p *picky) leave(pods ...int32) {
	p.pods["web"] = 0
	for i, id := range p.existing() {
		p.on[id]["web"] = pods[i]
		p.pods["web"] += pods[i]
	}
}

func TestANodeGroupsLimitsCountTheCapacity(t *testing.T) {
	for text, limits := range map[string]capacity.Resources{"cpu 39": {"cpu": 39_000}, "nodes 3": {capacity.ResourceNodes: 3}} {
		o := member(provider.NodeGroup{Limits: limits})
		o.Capacity = capacity.Resources{"cpu": 10_000}
		p, _ := filled(t, 2, o)
		p.pods["web"] = 80
		p.run(5 * time.Second)
		p.wantLaunches(3)
		if !strings.Contains(p.feed("east").Verdicts[0].Reason, text+" of NodePool general") {
			t.Errorf("the verdict does not name the limit %s: %v", text, p.feed("east").Verdicts)
		}
	}
}

func TestANodeGroupSaysWhichMachinesAreRemovedToSaveCost(t *testing.T) {
	window := budget("0")
	window.Budgets[0].Schedule = "0 10 * * *"
	window.Budgets[0].Duration = &metav1.Duration{Duration: 34 * time.Minute}
	for name, c := range map[string]struct {
		group provider.NodeGroup
		// The numbers of machines after 3.5 and 7 minutes, if one of two is empty, and if both are half empty.
		empty, half [2]int
	}{
		"no rule":                  {provider.NodeGroup{}, [2]int{1, 1}, [2]int{1, 1}},
		"only empty":               {provider.NodeGroup{OnlyEmpty: true}, [2]int{1, 1}, [2]int{2, 2}},
		"never":                    {provider.NodeGroup{NeverConsolidate: true}, [2]int{2, 2}, [2]int{2, 2}},
		"after four minutes":       {provider.NodeGroup{ConsolidateAfter: 4 * time.Minute}, [2]int{2, 1}, [2]int{2, 1}},
		"no budget for empty ones": {budget("0", capacity.RemovalSurplus), [2]int{2, 2}, [2]int{1, 1}},
		"no budget for moves":      {budget("0", capacity.RemovalConsolidated), [2]int{1, 1}, [2]int{2, 2}},
		"no budget until 10:34":    {window, [2]int{2, 1}, [2]int{2, 1}},
		"one percent is a machine": {budget("1%"), [2]int{1, 1}, [2]int{1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			for pods, want := range map[[2]int32][2]int{{8, 0}: c.empty, {3, 3}: c.half} {
				p, _ := filled(t, 2, member(c.group))
				p.leave(pods[:]...)
				for _, machines := range want {
					p.run(210 * time.Second)
					p.want("east", states{machine.Active: machines})
				}
				p.wantLaunches(2)
			}
		})
	}
}

func TestNoMachineIsLaunchedForPodsThatANodeGroupDoesNotMove(t *testing.T) {
	for onlyEmpty, launches := range map[bool]int{false: 2, true: 1} {
		o := member(provider.NodeGroup{OnlyEmpty: onlyEmpty})
		p, _ := filled(t, 1, o)
		p.cloud.SetOfferings(o, offering("cheap", 8, 0.3, map[string]int32{"a": 9}))
		p.run(4 * time.Minute)
		p.wantLaunches(launches)
	}
}

func TestANodeGroupsBudgetLimitsDrainsInAllItsPools(t *testing.T) {
	o := member(budget("25%"))
	o.Domains = offering("", 8, 1, map[string]int32{"a": 5, "b": 5}).Domains
	p, _ := filled(t, 10, o)
	p.o.slow = true
	p.leave(make([]int32, 10)...)
	p.run(time.Minute)
	p.want("east", states{machine.Active: 7, machine.Reclaiming: 3})
}

func TestOutdatedMachinesAreReplacedWithinTheBudget(t *testing.T) {
	p, e := filled(t, 5, member(budget("20%", capacity.RemovalReplaced)))
	before := p.existing()
	p.o.slow = true
	e.outdate(p.world, before[:3]...)
	p.run(10 * time.Second)
	p.want("east", states{machine.Active: 5, machine.Reclaiming: 1})
	p.o.slow = false
	p.run(time.Minute)
	p.wantReplaced(before, 3)
}

func TestAMachineThatIsNoLongerOutdatedStays(t *testing.T) {
	w := newWorld(t, testPolicy(), small(9))
	e := w.edit()
	o := w.operator("east")
	w.active("east", 1)
	id := w.existing()[0]
	need := o.needs[0].ID
	o.refuse = func(string) string { return "its pods fit on no other node" }
	o.standing = map[string]map[string]int32{id: {need: 1, "": 1}}
	w.cloud.Latency = time.Hour
	e.outdate(w, id)
	w.advance(15 * time.Second)
	w.want("east", states{machine.Active: 1}) // its pod is protected
	delete(o.standing[id], "")
	w.advance(15 * time.Second)
	w.start()
	w.advance(15 * time.Second)
	w.want("east", states{machine.Active: 1, machine.Requested: 1})
	e.outdate(w)
	w.advance(15 * time.Second)
	w.wantReplaced([]string{id}, 0)
}

func TestARefusedDrainIsTriedAgainWhenTheReplacementIsReady(t *testing.T) {
	policy := testPolicy()
	policy.KeptBackoff = time.Hour
	w := newWorld(t, policy, small(9))
	e := w.edit()
	o := w.operator("east")
	w.active("east", 1)
	id := w.existing()[0]
	o.refuse = func(string) string { return "its pods fit on no other node" }
	o.standing = map[string]map[string]int32{id: {o.needs[0].ID: 1}}
	w.cloud.Latency = 20 * time.Second
	e.outdate(w, id)
	w.advance(15 * time.Second)
	w.want("east", states{machine.Active: 1, machine.Requested: 1})
	o.refuse = nil
	w.advance(time.Minute)
	w.wantReplaced([]string{id}, 1)
}

func prepaid(size int32) provider.Offering {
	o := member(budget("1"))
	o.Name = "reserved"
	o.Prepaid = true
	o.Cost = 1e-7
	o.Domains[0].Available = size
	return o
}

func TestAFullReservationIsRenewedOneMachineAtATime(t *testing.T) {
	for name, c := range map[string]struct {
		prepaid, returns bool
		old, launches    int
	}{
		"the stock returns":         {true, true, 0, 6},
		"the stock does not return": {true, false, 2, 3},
		"it is not prepaid":         {false, true, 3, 3},
	} {
		t.Run(name, func(t *testing.T) {
			o := prepaid(3)
			o.Prepaid = c.prepaid
			p, e := filled(t, 3, o)
			p.cloud.Latency = 10 * time.Second
			if !c.returns {
				p.cloud.Fail = func(provider.Request) string { return "the reservation is full" }
			}
			before := p.existing()
			p.onTurn = func() {
				for _, r := range p.feed("east").Reclaims {
					if r.Cause != "Renewed" || p.states("east")[machine.Active] < 2 {
						t.Fatalf("the instruction %v with the machines %v", r, p.states("east"))
					}
				}
			}
			e.outdate(p.world, before...)
			p.run(2 * time.Minute)
			p.wantLaunches(c.launches)
			if old := slices.DeleteFunc(p.existing(), func(id string) bool { return !slices.Contains(before, id) }); len(old) != c.old {
				t.Errorf("the old machines %v are left, want %d", old, c.old)
			}
		})
	}
}

func TestPodsMoveIntoAReservationThatHasRoomAgain(t *testing.T) {
	for _, machines := range []int{2, 40} {
		p, _ := filled(t, machines, member(budget("1")), prepaid(0))
		p.cloud.SetOfferings(member(budget("1")), prepaid(1))
		p.run(4 * time.Minute)
		p.want("east", states{machine.Active: machines})
		if p.cloud.Machines()[machines-1].Offering != "reserved" {
			t.Errorf("none of %d machines has moved into the reservation", machines)
		}
	}
}
