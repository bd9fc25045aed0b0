package podneeds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const noCPU = "0/9 nodes are available: 1 Insufficient cpu, 8 node(s) didn't satisfy plugin(s) [NodeAffinity]."

// agentFor returns a pod of the DaemonSet agent for the node n<i>.
func agentFor(i int, cpu string) *builders.PodBuilder {
	return builders.Pod("ns", fmt.Sprint("agent-", i)).Daemon("agent").Requests("cpu", cpu).ForNode(fmt.Sprint("n", i))
}

func TestTheRollupNamesMachinesWithoutRoomForADaemonSet(t *testing.T) {
	runs := func(i int, cpu string) *builders.PodBuilder { return agentFor(i, cpu).Node(fmt.Sprint("n", i)) }
	waits := func(i int, cpu string) *builders.PodBuilder { return agentFor(i, cpu).Unschedulable(noCPU) }
	cores := func(n int64) capacity.Resources { return capacity.Resources{"cpu": 1000 * n} }
	const tainted = "0/9 nodes are available: 1 node(s) had untolerated taint(s)."
	type pods = []*builders.PodBuilder
	// There are the machines m0 to m2, and the static node n3.
	for name, tc := range map[string]struct {
		pods pods
		want []Daemon
	}{
		"added to full nodes": {pods{waits(1, "2"), waits(0, "2"), runs(2, "2"), waits(3, "2")},
			[]Daemon{{Expected: true, Pending: &PendingDaemon{Resources: cores(2), Machines: []string{"m0", "m1"}, Running: []string{"m2"}}}}},
		"most of its pods run": {pods{waits(0, "2"), runs(1, "2"), runs(2, "2"), runs(3, "2")},
			[]Daemon{{Resources: cores(2), Pending: &PendingDaemon{Resources: cores(2), Machines: []string{"m0"}}}}},
		"it grows": {pods{waits(0, "2"), runs(1, "2"), runs(2, "1"), runs(3, "1")},
			[]Daemon{{Resources: cores(1), Pending: &PendingDaemon{Resources: cores(2), Machines: []string{"m0"}, Running: []string{"m1"}}}}},
		"only a static node is full": {pods{runs(0, "2"), runs(1, "2"), runs(2, "2"), waits(3, "2")}, []Daemon{{Resources: cores(2)}}},
		"a drain hides the lack of room": {pods{waits(0, "2"), waits(1, "2"), agentFor(0, "2").Unschedulable(tainted)},
			[]Daemon{{Expected: true, Pending: &PendingDaemon{Resources: cores(2), Machines: []string{"m0", "m1"}}}}},
		"the pods are bound later":     {pods{waits(0, "2"), waits(1, "2"), runs(0, "2"), runs(1, "2")}, []Daemon{{Resources: cores(2), Expected: true}}},
		"a quota refuses most pods":    {pods{waits(0, "2")}, nil},
		"preemption helps":             {pods{waits(0, "2").Nominated("n0"), waits(1, "2").Nominated("n1")}, nil},
		"the pods were not tried":      {pods{agentFor(0, "2"), agentFor(1, "2")}, nil},
		"they wait for something else": {pods{agentFor(0, "2").Unschedulable(tainted), agentFor(1, "2").Unschedulable(tainted)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			r := NewRollup()
			ds := builders.DaemonSet("ns", "agent").Requests("cpu", "2").Obj()
			ds.Status.DesiredNumberScheduled = 4
			changes := []func() error{func() error { return r.UpsertDaemonSet(ds) }}
			for _, pod := range tc.pods {
				changes = append(changes, func() error { return r.UpsertPod(pod.Obj()) })
			}
			for i := range 3 {
				changes = append(changes, func() error {
					r.UpsertNode(builders.Node(fmt.Sprint("n", i)).Machine(fmt.Sprint("m", i)).Obj())
					return nil
				})
			}
			for i, change := range changes {
				before := r.Snapshot()
				version := r.Version()
				if err := change(); err != nil {
					t.Fatal(err)
				}
				if !cmp.Equal(before, r.Snapshot()) && r.Version() == version {
					t.Errorf("change %d has changed the roll-up, but not its version", i)
				}
			}
			if diff := cmp.Diff(tc.want, r.Snapshot().Daemons, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("daemons (-want +got):\n%s", diff)
			}
			for key := range r.pods {
				r.DeletePod(key)
			}
			if len(r.daemons.pending) > 0 {
				t.Errorf("deleted pods are still pending: %v", r.daemons.pending)
			}
		})
	}
}

func TestTheEventOfADaemonSetsPodSaysWhetherItsNodeIsReplaced(t *testing.T) {
	machine := builders.Node("n0").Machine("m0").Obj()
	static := builders.Node("n0").Obj()
	for name, tc := range map[string]struct {
		cpu, message string
		node         *corev1.Node
		reason, says string
		silent       bool
	}{
		"no room": {"1", noCPU, machine, ReasonNoRoomForDaemon, "(Insufficient cpu). Drover replaces the node", false},
		"host port": {"1", "0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports.", machine,
			ReasonNoRoomForDaemon, "Drover replaces the node", false},
		"static node":    {"1", noCPU, static, ReasonTiedToNode, "has not launched: free some capacity on the node", false},
		"too large":      {"9", noCPU, machine, ReasonNoOfferingLargeEnough, "it is not replaced", false},
		"another reason": {"1", "0/1 nodes are available: 1 node(s) had untolerated taint(s).", machine, ReasonTiedToNode, "only for lack of free capacity", true},
	} {
		d := Classify(agentFor(0, tc.cpu).Obj(), Facts{Rejections: RejectionsOfMessage(tc.message),
			Templates: []Template{{Name: "cpu-8", Allocatable: capacity.Resources{"cpu": 8000}}},
			Node:      func(string) (*corev1.Node, error) { return tc.node, nil }})
		if d.Request || d.Silent != tc.silent || d.Reason != tc.reason || !strings.Contains(d.Message, tc.says) {
			t.Errorf("%s: %+v, want no request, the reason %s, and %q", name, d, tc.reason, tc.says)
		}
	}
}

func TestADaemonSetThatHasLostItsRoomIsNotToldToPreempt(t *testing.T) {
	const advice = "a priority that preempts"
	for message, want := range map[string]bool{noCPU: true, noCPU + " " + preemption.RoomTakenMessage: false} {
		pod := agentFor(0, "1").Obj()
		pod.Status.Conditions = []corev1.PodCondition{{
			Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: message,
		}}
		d := Classify(pod, Facts{Rejections: RejectionsOfMessage(message),
			Node: func(string) (*corev1.Node, error) { return builders.Node("n0").Obj(), nil }})
		if strings.Contains(d.Message, advice) != want {
			t.Errorf("after %q: got %q, want the advice to preempt: %t", message, d.Message, want)
		}
	}
}
