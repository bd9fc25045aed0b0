package provisioning

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// waiting returns the observation of a booking of four pods without any capacity. provisioned returns that of one that was
// Provisioned at the epoch.
func waiting(change func(*Observation)) Observation {
	o := Observation{
		Now: epoch.Add(time.Minute), Created: epoch, Terms: Terms{ProvisionTimeout: 15 * time.Minute, BookingTTL: 10 * time.Minute},
		Total: 4, Owned: 4, Acknowledged: 4, Placement: nodefit.Placement{Wanted: 4},
	}
	change(&o)
	return o
}

func provisioned(change func(*Observation)) Observation {
	return waiting(func(o *Observation) {
		o.Conditions = []metav1.Condition{
			{Type: autoscalingv1.Accepted, Status: metav1.ConditionTrue},
			{Type: autoscalingv1.Provisioned, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(epoch)},
		}
		o.Placement = nodefit.Placement{Wanted: 4, Placed: 4, Nodes: []string{"a", "b"}}
		change(o)
	})
}

func TestDecide(t *testing.T) {
	type condition struct{ Kind, Status, Reason, Message string }
	accepted := condition{"Accepted", "True", ReasonAccepted, "capacity for 4 pods is requested"}
	for _, c := range []struct {
		name                         string
		in                           Observation
		conditions                   []condition
		write, release, book, active bool
		again                        time.Duration
	}{
		{
			name: "a new request is accepted and its CapacityRequests are written",
			in: waiting(func(o *Observation) {
				o.Owned = 0
				o.Acknowledged = 0
			}),
			conditions: []condition{accepted, {"Provisioned", "False", ReasonWaiting, "Ready nodes have room for 0 of 4 pods"}},
			write:      true, active: true, again: 14 * time.Minute,
		},
		{
			name: "without quota nothing is requested, and nothing fails",
			in: waiting(func(o *Observation) {
				o.NoQuota = true
				o.Now = epoch.Add(time.Hour)
			}),
			conditions: []condition{{"Provisioned", "False", ReasonNoQuota,
				"the workload has no quota; capacity is requested once it has"}},
			release: true, active: true,
		},
		{
			name:       "nothing is requested for a workload that gets its nodes in another flavor",
			in:         waiting(func(o *Observation) { o.verdict.Withheld = "it moves" }),
			conditions: []condition{{"Provisioned", "False", reasonWithheld, "it moves"}},
			release:    true, active: true,
		},
		{
			name:       "the message has the note of the fallback",
			in:         waiting(func(o *Observation) { o.verdict.Note = "; turn on the gate" }),
			conditions: []condition{accepted, {"Provisioned", "False", ReasonWaiting, "Ready nodes have room for 0 of 4 pods; turn on the gate"}},
			active:     true, again: 14 * time.Minute,
		},
		{
			name:       "the booking of an admitted variant ends, as no pod takes it over",
			in:         provisioned(func(o *Observation) { o.unconsumable = true }),
			conditions: []condition{{"BookingExpired", "True", ReasonConsumed, "the variant is admitted, and its pods count as demand themselves"}},
			active:     true,
		},
		{
			name: "the provision timeout starts again after a wait behind others",
			in: waiting(func(o *Observation) {
				o.verdict.Since = epoch.Add(50 * time.Minute)
				o.Now = epoch.Add(time.Hour)
			}),
			conditions: []condition{accepted, {"Provisioned", "False", ReasonWaiting, "Ready nodes have room for 0 of 4 pods"}},
			active:     true, again: 5 * time.Minute,
		},
		{
			name: "the provision timeout starts with the quota",
			in: waiting(func(o *Observation) {
				o.Quota = epoch.Add(50 * time.Minute)
				o.Now = epoch.Add(time.Hour)
			}),
			conditions: []condition{accepted, {"Provisioned", "False", ReasonWaiting, "Ready nodes have room for 0 of 4 pods"}},
			active:     true, again: 5 * time.Minute,
		},
		{
			name: "a waiting request reports the available capacity",
			in: waiting(func(o *Observation) {
				o.Placement.Placed = 1
				o.Upcoming = 3
			}),
			conditions: []condition{accepted,
				{"Provisioned", "False", ReasonWaiting, "Ready nodes have room for 1 of 4 pods; 3 nodes on the way"}},
			active: true, again: 14 * time.Minute,
		},
		{
			name: "not provisioned before the autoscaler acknowledges it, as it may reclaim the nodes",
			in: waiting(func(o *Observation) {
				o.Acknowledged = 3
				o.Placement = nodefit.Placement{Wanted: 4, Placed: 4, Nodes: []string{"a"}}
			}),
			conditions: []condition{accepted, {"Provisioned", "False", ReasonWaiting,
				"Ready nodes have room for 4 of 4 pods, and the autoscaler has not acknowledged its CapacityRequests yet"}},
			active: true, again: 14 * time.Minute,
		},
		{
			name: "provisioned when there is room for all pods",
			in:   waiting(func(o *Observation) { o.Placement = nodefit.Placement{Wanted: 4, Placed: 4, Nodes: []string{"a", "b"}} }),
			conditions: []condition{accepted,
				{"Provisioned", "True", ReasonProvisioned, "capacity for 4 pods is held on 2 Ready nodes for 10m0s"}},
			book: true, active: true, again: 10 * time.Minute,
		},
		{
			name: "also at the provision timeout",
			in: waiting(func(o *Observation) {
				o.Now = epoch.Add(time.Hour)
				o.Placement = nodefit.Placement{Wanted: 4, Placed: 4, Nodes: []string{"a"}}
			}),
			conditions: []condition{accepted,
				{"Provisioned", "True", ReasonProvisioned, "capacity for 4 pods is held on 1 Ready node for 10m0s"}},
			book: true, active: true, again: 10 * time.Minute,
		},
		{
			name: "fails at the provision timeout; the requests are released later",
			in: waiting(func(o *Observation) {
				o.Now = epoch.Add(15 * time.Minute)
				o.Placement.Placed = 1
			}),
			conditions: []condition{{"Failed", "True", ReasonTimedOut,
				"after 15m0s Ready nodes have room for 1 of 4 pods; the demand is withdrawn"}},
			active: true,
		},
		{
			name:       "an invalid request fails with the reason",
			in:         waiting(func(o *Observation) { o.Invalid = "spec.x: no" }),
			conditions: []condition{{"Failed", "True", ReasonInvalid, "spec.x: no"}}, active: true,
		},
		{
			name: "referenced objects may be created a little later",
			in: waiting(func(o *Observation) {
				o.Owned = 0
				o.Missing = "no template"
				o.Now = epoch.Add(10 * time.Second)
			}),
			active: true, again: 20 * time.Second,
		},
		{
			name: "referenced objects are missing for too long",
			in: waiting(func(o *Observation) {
				o.Owned = 0
				o.Missing = "no template"
			}),
			conditions: []condition{{"Failed", "True", ReasonInvalid, "no template"}}, active: true,
		},
		{
			name:    "a failed request releases what it holds",
			in:      waiting(func(o *Observation) { o.Conditions = []metav1.Condition{{Type: "Failed", Status: "True"}} }),
			release: true,
		},
		{
			name: "a released request needs nothing more",
			in: waiting(func(o *Observation) {
				o.Owned = 0
				o.Conditions = []metav1.Condition{{Type: "Failed", Status: "True"}}
			}),
		},
		{
			name: "a booking holds until it expires", in: provisioned(func(*Observation) {}),
			active: true, again: 9 * time.Minute,
		},
		{
			name: "the room is released when the booking expires",
			in: provisioned(func(o *Observation) {
				o.Now = epoch.Add(10 * time.Minute)
				o.Owned = 3
				o.HandedOver = 1
			}),
			conditions: []condition{{"BookingExpired", "True", ReasonExpired,
				"3 of 4 pods were not created within 10m0s; their room is released"}},
			active: true,
		},
		{
			name: "a booking consumed by all pods ends",
			in: provisioned(func(o *Observation) {
				o.Owned = 0
				o.HandedOver = 3
			}),
			conditions: []condition{{"BookingExpired", "True", ReasonConsumed,
				"all 4 pods were created and count as demand themselves"}},
			active: true,
		},
		{
			name: "a deleted node revokes the booking",
			in: provisioned(func(o *Observation) {
				o.Vanished = []string{"b"}
				o.Placement = nodefit.Placement{Wanted: 4, Placed: 2}
			}),
			conditions: []condition{{"CapacityRevoked", "True", ReasonNodesVanished,
				"1 node deleted (b) before the pods were created; capacity for 2 of 4 pods is left"}},
			active: true,
		},
		{
			name: "a deleted node, but another is on its way",
			in: provisioned(func(o *Observation) {
				o.Vanished = []string{"b"}
				o.Placement = nodefit.Placement{Wanted: 4, Placed: 2}
				o.Upcoming = 1
			}),
			active: true, again: 9 * time.Minute,
		},
		{
			name:   "a deleted node, but the others have enough room",
			in:     provisioned(func(o *Observation) { o.Vanished = []string{"b"} }),
			active: true, again: 9 * time.Minute,
		},
		{
			name: "a deleted node, but some pods run, which a revocation would end",
			in: provisioned(func(o *Observation) {
				o.Owned = 3
				o.HandedOver = 1
				o.Vanished = []string{"b"}
				o.Placement = nodefit.Placement{Wanted: 3, Placed: 1}
			}),
			active: true, again: 9 * time.Minute,
		},
		{
			name:   "room used by other pods does not revoke the booking: the autoscaler replaces it",
			in:     provisioned(func(o *Observation) { o.Placement = nodefit.Placement{Wanted: 4, Placed: 2} }),
			active: true, again: 9 * time.Minute,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := Decide(c.in)
			var conditions []condition
			for _, g := range got.Conditions {
				conditions = append(conditions, condition{g.Type, string(g.Status), g.Reason, g.Message})
			}
			if diff := cmp.Diff(c.conditions, conditions); diff != "" {
				t.Errorf("conditions (-want +got):\n%s", diff)
			}
			got.Conditions = nil
			want := Decision{Write: c.write, Release: c.release, Book: c.book, Active: c.active, Again: c.again}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("decision (-want +got):\n%s", diff)
			}
		})
	}
}
