package filters

import (
	"errors"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/capacity/wire"
)

// TestASavingCountsOnlyOnStaticRoomThatTheFiltersAccept runs a replica on a further machine, and lets only the static nodes take pods.
func TestASavingCountsOnlyOnStaticRoomThatTheFiltersAccept(t *testing.T) {
	f := newFilters(t)
	possible := 0
	found := 0
	for _, seed := range seeds(t) {
		c := randomCluster(f, seed)
		accepting := f.accepting(c)
		model := slices.IndexFunc(c.nodes, func(n *corev1.Node) bool { return machineOf(n) != "" && slices.Contains(accepting, n.Name) })
		if model < 0 {
			continue
		}
		isStatic := func(n *corev1.Node) bool { return machineOf(n) == "" }
		hasPlace := slices.ContainsFunc(c.nodes, func(n *corev1.Node) bool { return isStatic(n) && slices.Contains(accepting, n.Name) })
		mayDiffer := slices.ContainsFunc(c.nodes, func(n *corev1.Node) bool { return isStatic(n) && c.mayPlace(more, n) })
		vacated := vacatesMachineLike(t, c, c.nodes[model])
		if vacated && !hasPlace && !mayDiffer {
			t.Errorf("seed %d: the replica is planned on a static node, and the filters say %v\n%s", seed, f.refusals(c), c)
		}
		if hasPlace {
			possible++
		}
		if hasPlace && vacated {
			found++
		}
	}
	t.Logf("the planner finds %d of %d possible moves", found, possible)
	if 2*found < possible {
		t.Error("that is less than half, so the test shows little")
	}
}

// vacatesMachineLike adds a machine with one replica, and reports whether a plan moves that to a static node.
func vacatesMachineLike(t *testing.T, c *cluster, model *corev1.Node) bool {
	t.Helper()
	const name = "source"
	source := model.DeepCopy()
	source.Name = name
	source.Labels[host] = name
	source.Labels[fleetv1alpha1.LabelMachine] = name
	c = c.clone()
	c.nodes = append(c.nodes, source)
	c = c.withReplicaOn(name)
	r, err := rollUpOfRunning(c)
	needs := r.Snapshot()
	room, roomErr := wire.StaticRoomFromProto(wire.StaticRoomToProto(r.StaticRoomForSavings(time.Time{}, needs.Needs)))
	if err := errors.Join(err, roomErr); err != nil {
		t.Fatal(err)
	}
	in := &plan.Cluster{ID: "c", Needs: needs.Needs, Daemons: needs.Daemons, Standing: r.StandingAt(time.Unix(0, 0)), StaticRoom: room, Consolidate: true}
	for _, n := range c.machines() {
		m := asMachine(n)
		delete(in.Standing[m.ID], "") // the pods have no controller
		m.Allotment.Pods = in.Standing[m.ID]
		m.Settled = true
		m.Unschedulable = n != source
		m.ReclaimRefused = n != source
		in.Machines = append(in.Machines, m)
	}
	return plan.Make([]capacity.Offering{}, in).Allotments[name].Leaving
}
