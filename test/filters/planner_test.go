package filters

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// TestThePlannerAgreesWithTheFilters gives one machine after the other the only free room. The planner has to place as many of the
// pending pods there as the filters admit.
func TestThePlannerAgreesWithTheFilters(t *testing.T) {
	f := newFilters(t)
	covered := newCoverage()
	machines := 0
	exactMachines := 0
	failed := failures{t: t, fault: f.faultOnSingleMachines}
	for _, seed := range seeds(t) {
		c := randomCluster(f, seed)
		failed.check(seed, c)
		var exact []string
		for _, n := range c.machines() {
			if !c.mayPlace(fewer|more, n) {
				exact = append(exact, n.Name)
			}
		}
		covered.add(f, c, exact)
		machines += len(c.machines())
		exactMachines += len(exact)
	}
	failed.summarize()
	covered.check(t)
	t.Logf("no known difference applies to %d of %d machines", exactMachines, machines)
	if covered.clusters >= defaultSeeds && 100*exactMachines < 90*machines {
		t.Error("known differences apply to more than 10% of the machines, so the test shows little")
	}
}

// TestTheFiltersAcceptAWholePlan leaves the choice among all machines to the planner. There has to be an order in which the filters accept
// its places. If pods are left, the filters must have no further machine for them.
func TestTheFiltersAcceptAWholePlan(t *testing.T) {
	f := newFilters(t)
	failed := failures{t: t, fault: f.faultOfWholePlan}
	for _, seed := range seeds(t) {
		failed.check(seed, randomCluster(f, seed))
	}
	failed.summarize()
}

func (f *filters) faultOnSingleMachines(c *cluster) string {
	for _, n := range c.machines() {
		single := c.withRoomOnlyOn(n.Name)
		places, err := placesOf(single)
		if err != nil {
			return err.Error()
		}
		got := places[n.Name]
		want := f.admitted(single, n.Name)
		if got != want && !c.mayPlace(directionOf(got, want), n) {
			return fmt.Sprintf("on %s, the planner places %d pods, and the filters admit %d (%s)", n.Name, got, want, f.refusals(single)[n.Name])
		}
		delete(places, n.Name)
		if len(places) > 0 {
			return fmt.Sprintf("only %s has room, but the planner places %v", n.Name, places)
		}
	}
	return ""
}

func (f *filters) faultOfWholePlan(c *cluster) string {
	places, err := placesOf(c)
	if err != nil {
		return err.Error()
	}
	if slices.ContainsFunc(c.nodes, func(n *corev1.Node) bool { return places[n.Name] > 0 && c.mayPlace(more, n) }) {
		return ""
	}
	after := f.bindInSomeOrder(c, maps.Clone(places))
	if after == nil {
		return fmt.Sprintf("the filters accept the places %v in no order", places)
	}
	if len(after.running) == len(c.running)+int(c.replicas) {
		return ""
	}
	refusals := f.refusals(after)
	for _, n := range c.machines() {
		if refusals[n.Name] == "" && !c.mayPlace(fewer, n) {
			return fmt.Sprintf("the planner places only %v, and the filters accept one more pod on %s", places, n.Name)
		}
	}
	return ""
}

// bindInSomeOrder returns the cluster with replicas on all places, or nil if the filters accept them in no order.
func (f *filters) bindInSomeOrder(c *cluster, places map[string]int32) *cluster {
	if !slices.ContainsFunc(c.nodes, func(n *corev1.Node) bool { return places[n.Name] > 0 }) {
		return c
	}
	for _, node := range f.accepting(c) {
		if places[node] > 0 {
			places[node]--
			if after := f.bindInSomeOrder(c.withReplicaOn(node), places); after != nil {
				return after
			}
			places[node]++
		}
	}
	return nil
}

// machines returns the nodes that the autoscaler owns. It plans no pending pods on others.
func (c *cluster) machines() []*corev1.Node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *corev1.Node) bool { return machineOf(n) == "" })
}

func machineOf(n *corev1.Node) string { return n.Labels[fleetv1alpha1.LabelMachine] }

// withRoomOnlyOn takes the free memory of all other nodes away. They still count for the rules between pods.
func (c *cluster) withRoomOnlyOn(node string) *cluster {
	next := *c
	next.nodes = deepCopies(c.nodes)
	for _, n := range next.nodes {
		if n.Name == node {
			continue
		}
		memory := int64(1)
		for _, p := range c.podsOn(n.Name) {
			memory += podneeds.RequestsOf(&p.Spec)[corev1.ResourceMemory]
		}
		n.Status.Allocatable[corev1.ResourceMemory] = *resource.NewQuantity(memory, resource.BinarySI)
	}
	return &next
}

// placesOf makes a plan without offerings, and returns how many pending pods it has on each node.
func placesOf(c *cluster) (map[string]int32, error) {
	in, need, err := inputOf(c)
	if err != nil {
		return nil, err
	}
	made := plan.Make(nil, in)
	places := map[string]int32{}
	for i := range in.Machines {
		in.Machines[i].Assignment = made.Assignments[in.Machines[i].ID]
	}
	// The next plan checks the places again, with other code than that which has chosen them.
	if next := plan.Make(nil, in); !reflect.DeepEqual(next.Assignments, made.Assignments) {
		return nil, fmt.Errorf("the plan has %v, and the next one %v", made.Assignments, next.Assignments)
	}
	for _, n := range c.machines() {
		planned := made.Assignments[machineOf(n)].Pods
		running := in.PodsByNode[machineOf(n)]
		for _, other := range in.Needs {
			switch more := planned[other.ID] - running[other.ID]; {
			case more < 0, more > 0 && other.ID != need:
				return nil, fmt.Errorf("the planner moves running pods: %s runs %v, and the plan has %v", n.Name, running, planned)
			case more > 0:
				places[n.Name] = more
			}
		}
	}
	return places, nil
}

// rollUpOfRunning returns the roll-up of a cluster without its pending pods.
func rollUpOfRunning(c *cluster) (r *podneeds.Rollup, err error) {
	r = podneeds.NewRollup()
	for _, n := range namespaces {
		r.UpsertNamespace(n)
	}
	for _, n := range c.nodes {
		r.UpsertNode(n)
	}
	for _, set := range c.daemonSets() {
		err = errors.Join(err, r.UpsertDaemonSet(&set))
	}
	for _, p := range c.running {
		err = errors.Join(err, r.UpsertPod(p))
	}
	return r, err
}

// inputOf takes the way of production: requests, roll-up, survey and their messages. It also returns the need of the pending pods.
func inputOf(c *cluster) (in *plan.Cluster, need string, err error) {
	r, err := rollUpOfRunning(c)
	for i := range int(c.replicas) {
		p := c.replica(i)
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable}}
		err = errors.Join(err, r.UpsertPod(p), r.UpsertRequest(demand.RequestFor(p, podneeds.ProfileOfPod(p))))
		need, _ = r.NeedOf(types.NamespacedName{Namespace: p.Namespace, Name: p.Name})
	}
	snapshot, snapshotErr := wire.SnapshotFromProto(wire.SnapshotToProto(r.Snapshot()))
	survey, surveyErr := wire.SurveyFromProto(wire.SurveyToProto(r.SurveyAt(time.Unix(0, 0))))
	in = &plan.Cluster{ID: "c", Needs: snapshot.Needs, Daemons: snapshot.Daemons, PodsByNode: survey.Pods, FollowRunningPods: true}
	for _, n := range c.machines() {
		in.Machines = append(in.Machines, asMachine(n))
	}
	return in, need, errors.Join(err, snapshotErr, surveyErr)
}

// asMachine returns what the engine knows of a node: neither its host name, nor the taint of a cordon.
func asMachine(n *corev1.Node) plan.Machine {
	labels := maps.Clone(n.Labels)
	delete(labels, host)
	delete(labels, fleetv1alpha1.LabelMachine)
	taints := slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeUnschedulable })
	return plan.Machine{ID: machineOf(n), Offering: n.Name, Domain: labels[zone], State: plan.MachineActive, Cost: 1, Labels: labels, Taints: taints,
		Allocatable: capacity.ResourcesOf(n.Status.Allocatable), Unschedulable: n.Spec.Unschedulable}
}
