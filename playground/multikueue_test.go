package playground

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/drover-sh/drover/internal/harness/multikueue"
)

// The faults follow the story in the same clusters, as their start takes long.
func TestStoryKueueFleetAndItsFaults(t *testing.T) {
	ctrllog.SetLogger(logr.Discard())
	story := Stories()[slices.Index(StoryNames(), "kueue-fleet")]
	story.Play = func(s *StoryRun) {
		m := startMultiKueue(s)
		for _, part := range []func(*multiKueueRun){(*multiKueueRun).dispatch, restartsBeforeTheStart, workersAreAway} {
			if s.err == nil {
				part(m)
			}
		}
	}
	if err := Play(t.Context(), NewConsole(os.Stdout), []Story{story}, ""); err != nil {
		t.Error(err)
	}
}

// restartsBeforeTheStart kills the dispatcher and the autoscaler while a gang has nothing but its reservation. Afterwards the gang "first"
// runs on all H100 nodes of west, and "second" waits for them.
func restartsBeforeTheStart(m *multiKueueRun) {
	f := m.fleet
	m.try(f.West.StopKueue) // without its webhook, the workload cannot be copied to west
	m.submit("first", 6)
	m.awaitChoice("first", "cluster west, flavor gpu-h100: chosen")
	expectReserved(m, f.West, 6)

	m.try(f.Manager.Drover.Kill)
	m.try(f.Autoscaler.Kill)
	m.try(func() error { return f.Autoscaler.Start(m.ctx) })
	expectReserved(m, f.West, 6)
	m.Step("the autoscaler was killed, and has the reservation without the dispatcher's help")

	m.try(func() error { return f.Manager.Drover.Start(m.ctx) })
	m.submit("second", 6)
	m.awaitChoice("second", "cluster west, flavor gpu-h100: needs 6 pods of set main; Ready nodes have room for 0, and the stock for 0")
	expectReserved(m, f.West, 6)
	m.Step("the dispatcher was killed, and does not give the reserved stock to another gang")

	m.try(func() error { return f.West.StartKueue(m.ctx) })
	m.In(m.manager)
	m.Kubectl("annotate", "workloads.kueue.x-k8s.io", "--all", "example.com/retry=now") // ends MultiKueue's back-off
	m.awaitGang("first", 6, m.west)
	expectReserved(m, f.West, 0)
	m.expectLaunched(22)
}

// workersAreAway stops the API server of east, and Drover's manager in west. Only west comes back.
func workersAreAway(m *multiKueueRun) {
	f := m.fleet
	m.offerings[0].Domains[0].HiddenStock = nil
	m.try(func() error { return f.SetOfferings(m.offerings) })
	m.try(func() error { return f.East.ControlPlane.StopAPIServer(m.ctx) })
	m.try(f.West.Drover.Kill)
	c := m.awaitChoice("second", "cluster east: Kueue cannot reach it", "cluster west: its manager has not reported")
	if m.err == nil && (c.Status != "False" || c.Reason != "WorkersAway") {
		m.err = fmt.Errorf("expected: the status False and the reason WorkersAway; seen: %+v", c)
	}
	m.Step("both workers are away:\n%s", c.Message)

	m.submit("elsewhere", 2) // east would be cheaper
	m.try(func() error { return f.West.Drover.Start(m.ctx) })
	m.awaitGang("elsewhere", 2, m.west)
	m.In(m.manager)
	m.Kubectl("delete", "job", "first")
	m.awaitGang("second", 6, m.west)
}

// expectReserved compares the number of machines that the dispatcher has reserved for a worker, as soon as the autoscaler answers.
func expectReserved(m *multiKueueRun, worker *multikueue.Cluster, want int32) {
	m.try(func() error {
		ctx, cancel := context.WithTimeout(m.ctx, stepTimeout)
		defer cancel()
		got, err := m.fleet.Reserved(ctx, worker)
		if err == nil && got != want {
			err = fmt.Errorf("expected: %d machines reserved for %s; seen: %d", want, worker.ID, got)
		}
		return err
	})
}
