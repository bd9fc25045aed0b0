package autoscaler

import (
	"testing"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

func prepaidStock(stock int32) provider.Offering {
	o := offering("prepaid", 4, 1, byZone{"a": stock})
	o.Prepaid = true
	return o
}

// leaveIdle lets a cluster use machines for a while, and then waits until no hold keeps them.
func (w *world) leaveIdle(cluster string, machines int32) {
	w.t.Helper()
	w.operator(cluster).surveys = true
	w.demand(cluster, nodes(0, machines, false))
	w.advance(2 * time.Minute)
	w.demand(cluster)
	w.advance(15 * time.Minute)
}

func TestIdleMachinesStayAsLongAsTheirOfferingSays(t *testing.T) {
	for name, test := range map[string]struct {
		prepaid, inGroup  bool
		keep              *time.Duration
		limit             *configv1alpha1.Limit
		atFirst, atTheEnd int
	}{
		"billed":                         {},
		"billed, with a time":            {keep: new(time.Hour), atFirst: 2},
		"prepaid":                        {prepaid: true, atFirst: 2, atTheEnd: 2},
		"prepaid, with a time":           {prepaid: true, keep: new(time.Hour), atFirst: 2},
		"prepaid, with no time":          {prepaid: true, keep: new(time.Duration(0))},
		"prepaid, in a node group":       {prepaid: true, inGroup: true},
		"prepaid, with a limit for all":  {prepaid: true, limit: &configv1alpha1.Limit{Machines: 9}},
		"prepaid, with a limit of costs": {prepaid: true, limit: &configv1alpha1.Limit{CostPerHour: 9}, atFirst: 2, atTheEnd: 2},
	} {
		t.Run(name, func(t *testing.T) {
			o := prepaidStock(4)
			o.Prepaid = test.prepaid
			o.KeepIdleFor = test.keep
			if test.inGroup {
				o.NodeGroup = &provider.NodeGroup{Name: "NodePool reserved"}
			}
			policy := testPolicy()
			if test.limit != nil {
				policy.Limits = append(policy.Limits, *test.limit)
			}
			w := newWorld(t, policy, o, offering("dear", 4, 3, byZone{"a": 9}))
			w.leaveIdle("east", 2)
			w.wantOf(o.Name, test.atFirst)
			if stays := w.feed("east").Staying; len(stays) != test.atFirst || (len(stays) > 0 && stays[0].Reason != string(keepreason.Idle)) {
				t.Errorf("the feed gives the reasons %v", stays)
			}
			w.advance(time.Hour)
			w.wantOf(o.Name, test.atTheEnd)
		})
	}
}

func TestAnotherClusterGetsIdleMachinesBeforeBilledOnes(t *testing.T) {
	for name, test := range map[string]struct{ otherReplica, preemption, booked bool }{
		"of the same replica": {}, "of another replica": {otherReplica: true}, "with preemption": {preemption: true}, "for a booking": {booked: true},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.Preemption = test.preemption
			w := newWorld(t, policy, prepaidStock(4), cpu4(byZone{"a": 9}))
			other := w
			if test.otherReplica {
				other = w.second()
			}
			other.demand("west")
			w.leaveIdle("east", 4)
			w.want("east", states{machine.Active: 4})
			for _, row := range other.feed("west").Offerings {
				if row.Name == "prepaid" && row.AvailableCount != 4 {
					t.Errorf("the feed of west has %d prepaid machines, want the 4 idle ones", row.AvailableCount)
				}
			}
			other.operator("west").booked = test.booked
			other.demand("west", nodes(0, 3, false))
			w.advance(3 * time.Minute)
			other.want("west", states{machine.Active: 3})
			w.want("east", states{machine.Active: 1})
			w.wantLaunches(7)
			w.wantOf("prepaid", 4)
		})
	}
}

func TestPodsGetBilledMachinesIfAnIdleOneIsNotGivenUp(t *testing.T) {
	w := newWorld(t, testPolicy(), prepaidStock(1), cpu4(byZone{"a": 9}))
	w.leaveIdle("east", 1)
	w.operator("east").mute = true
	w.demand("west", nodes(0, 1, false))
	w.advance(7 * time.Minute)
	w.want("west", states{machine.Active: 1})
}

func TestAnIdleMachineOfAnotherClusterSparesARenewal(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = time.Hour
	w := newWorld(t, policy, prepaidStock(2))
	w.operator("west").surveys = true
	w.demand("west", nodes(0, 1, false))
	w.advance(40 * time.Minute)
	w.leaveIdle("east", 1)
	w.onTurn = func() {
		if w.states("west")[machine.Active] == 0 {
			t.Fatalf("west has no machine in service: %q", w.notes)
		}
	}
	w.advance(35 * time.Minute)
	w.wantLaunches(3)
}

func TestIdleMachinesDoNotCountForTheGuaranteeOfTheirCluster(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	policy.Shares = []configv1alpha1.Share{{Cluster: "east", Guaranteed: 2}, {Cluster: "west", Guaranteed: 4}}
	w := newWorld(t, policy, prepaidStock(4))
	w.leaveIdle("east", 4)
	w.demand("east", nodes(0, 2, false))
	w.advance(time.Minute)
	w.demand("west", nodes(0, 4, false))
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 2})
	w.want("west", states{machine.Active: 2})
	w.wantLaunches(6)
}

func TestAWantedMachineDoesNotWaitForTheDelayOfRemovals(t *testing.T) {
	policy := testPolicy()
	policy.ConsolidationDelay = 10 * time.Minute
	w := newWorld(t, policy, prepaidStock(1), cpu4(byZone{"a": 9}))
	w.leaveIdle("east", 1)
	w.demand("west", nodes(0, 1, false))
	w.advance(3 * time.Minute)
	w.want("west", states{machine.Active: 1})
	w.wantOf("cpu4", 0)
}

func TestIdleMachinesStayForAGangOfTheirOwnCluster(t *testing.T) {
	w := newWorld(t, testPolicy(), prepaidStock(4))
	w.operator("east").surveys = true
	w.demand("east", nodes(1, 4, false))
	w.advance(2 * time.Minute)
	for jobs := int32(3); jobs > 0; jobs-- {
		w.demand("east", nodes(1, jobs, false), nodes(0, 4, true))
		w.advance(10 * time.Minute)
	}
	w.demand("east", nodes(0, 4, true))
	w.advance(2 * time.Minute)
	w.want("east", states{machine.Active: 4})
	w.wantLaunches(4)
}
