package autoscaler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// restartWithOmittedSurvey returns an autoscaler that has restarted right after it has stored a roll-up with a survey. The manager is silent.
// By that survey, pods of new needs fill the two machines exactly, and those of one need avoid each other.
func restartWithOmittedSurvey(t *testing.T) (w *world, stored *checkpoint.Record) {
	w = newWorld(t, testPolicy(), small(100))
	w.active("east", 2)
	o := w.operator("east")
	machines := w.cloud.Machines()
	o.standing = map[string]map[string]int32{machines[0].ID: {o.needs[0].ID: 1}, machines[1].ID: {o.needs[0].ID: 1}}
	run := func(millicores int64, rules []podneeds.AntiAffinity, on ...int) {
		p := podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: millicores, corev1.ResourcePods: 1}, AntiAffinity: rules}.Canonical()
		o.needs = append(o.needs, podneeds.Need{ID: p.ID(), Profile: p, Count: int32(len(on))})
		for _, i := range on {
			o.standing[machines[i].ID][p.ID()]++
		}
	}
	run(2700, nil, 0, 1)
	run(1800, nil, 0, 1)
	run(1500, []podneeds.AntiAffinity{{TopologyKey: corev1.LabelHostname, Set: "apart"}}, 0, 1)
	o.booked = true
	o.silent = true
	w.send("east")
	w.decide()
	stored = w.engine().Record("east")
	w.start()
	return w, stored
}

func TestNothingIsPlannedWithAStoredRollUpThatHasLostItsSurvey(t *testing.T) {
	w, stored := restartWithOmittedSurvey(t)
	w.advance(2 * w.policy.SilentAfter)
	if got := w.cloud.Launched(); len(got) != 2 {
		t.Errorf("launched %v, want no machine for pods that run\n%s", got, strings.Join(w.notes, "\n"))
	}
	if diff := cmp.Diff(stored.Machines, w.engine().Record("east").Machines); diff != "" {
		t.Errorf("the machines and their allotments have changed (-stored +got):\n%s", diff)
	}
	if !slices.ContainsFunc(w.notes, func(note string) bool { return strings.Contains(note, "silent: no demand report") }) {
		t.Errorf("the silence of the cluster is not noticed:\n%s", strings.Join(w.notes, "\n"))
	}
}

// A manager without rules between pods sends a survey only while the feed asks for one.
func TestTheFeedAsksForTheOmittedSurvey(t *testing.T) {
	w, _ := restartWithOmittedSurvey(t)
	w.advance(5 * time.Second)
	if !w.feed("east").GetSurvey() {
		t.Error("the feed asks for no survey")
	}
}

func TestTheFirstRollUpEndsTheWaitForTheSurvey(t *testing.T) {
	w, _ := restartWithOmittedSurvey(t)
	var surveyed []int
	w.plan = func(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
		surveyed = append(surveyed, len(clusters[0].PodsByNode))
		return plan.Fleet(offerings, clusters)
	}
	w.start()
	w.advance(time.Minute)
	w.send("east")
	w.advance(time.Second)
	if len(surveyed) == 0 || surveyed[0] != 2 || len(w.cloud.Launched()) != 2 {
		t.Errorf("the plans had surveys of %v machines, and launched %v, want a survey of 2 and no new machine", surveyed, w.cloud.Launched())
	}
}

func TestAStoredRollUpThatHadNoSurveyIsPlannedAtOnce(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.demand("east", cpuNeed(10, 2))
	w.operator("east").silent = true
	w.decide()
	w.start()
	w.advance(5 * time.Second)
	w.want("east", states{machine.Requested: 2})
	w.send("east")
	w.advance(time.Second)
	if got := w.cloud.Launched(); len(got) != 2 {
		t.Errorf("launched %v, want 2 machines once a roll-up has confirmed the demand", got)
	}
}
