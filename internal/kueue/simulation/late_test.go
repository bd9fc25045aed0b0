package simulation

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// lateCounts returns a load whose counts arrive a minute late. All machines stay available, no pod preempts, and each needs a whole node.
// So the admitted workloads fit unless a machine was promised twice.
func lateCounts(seed uint64) *load {
	l := randomLoad([]string{ofCheck, ofCheck, ofClass}[seed%3], seed)
	l.unordered = false
	l.lag["AvailableCapacity"] = time.Minute
	l.config.Mode = fleetv1alpha1.CapacityCheckHint
	l.until = 10 * time.Minute
	for at := range l.incidents {
		l.incidents[at] = (*site).restart
	}
	for _, o := range l.offerings {
		o.stock = fleetv1alpha1.StockRounded
		o.racks = []int{max(o.racks[0], 4)}
	}
	for _, j := range l.jobs {
		j.gpus = gpusPerNode
		j.preempts = false
	}
	return l
}

// DROVER_LATE_SEEDS raises the number of loads.
func TestNoMachineIsPromisedTwiceWithCountsAMinuteLate(t *testing.T) {
	seeds, err := strconv.ParseUint(cmp.Or(os.Getenv("DROVER_LATE_SEEDS"), "30"), 10, 32)
	if err != nil {
		t.Fatal("DROVER_LATE_SEEDS:", err)
	}
	var idle uint64
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := play(t, lateCounts(seed), func(s *site) {
				if excess := s.promisedTwice(); excess > 0 {
					s.t.Fatalf("after %s, %d GPUs too many are promised; lags %v\n%s", s.age(), excess, s.load.lag, strings.Join(s.trace.lines, "\n"))
				}
			})
			if !slices.ContainsFunc(s.jobs, func(j *job) bool { return !j.started.IsZero() }) {
				idle++
			}
		})
	}
	// A job that never fits may have the quota of a StrictFIFO queue for the whole run.
	if idle > seeds/100 {
		t.Errorf("no job has started in %d loads", idle)
	}
}

// This is the control for the test above.
func TestLateCountsWithoutPositionsArePromisedTwice(t *testing.T) {
	excess := 0
	for seed := uint64(0); seed < 30 && excess == 0; seed++ {
		l := lateCounts(seed)
		l.unordered = true
		play(t, l, func(s *site) { excess += s.promisedTwice() })
	}
	if excess == 0 {
		t.Error("the loads do not need the positions")
	}
}

// The quota is that of four machines. One of them runs a short job, and is then reclaimed.
func TestTheQuotaWaitsForAReclaimedMachineOnlyWhileItMayReturn(t *testing.T) {
	for name, test := range map[string]struct {
		termination, lag time.Duration
		// left are the machines that the fleet has for the cluster afterwards.
		left  int
		until time.Duration
	}{
		"it returns slowly":       {4 * time.Minute, 0, 4, 7 * time.Minute},
		"its count is late":       {20 * time.Second, time.Minute, 4, 7 * time.Minute},
		"another cluster gets it": {time.Second, 0, 3, 2 * time.Minute},
	} {
		o := &offering{name: "a", racks: []int{4}, boot: 10 * time.Second, termination: test.termination}
		l := &load{offerings: []*offering{o}, quota: 100, until: test.until, lag: map[string]time.Duration{"AvailableCapacity": test.lag}, jobs: []*job{
			{name: "short", queue: ofCheck, pods: 1, gpus: gpusPerNode, run: 10 * time.Second}, {name: "never", queue: ofCheck, arrival: time.Hour},
		}}
		l.queue.Annotations = map[string]string{annotationFollows: "true"}
		var quotas []int
		play(t, l, func(s *site) {
			if s.jobs[0].done && len(s.fleet.machines) == 1 && s.fleet.machines[0].state == terminating && test.left < 4 {
				o.racks[0] = test.left
				s.fleet.machines = nil
			}
			quota := all[*kueue.ClusterQueue](s.server, "")[0].Spec.ResourceGroups[0].Flavors[0].Resources[0].NominalQuota
			quotas = slices.Compact(append(quotas, int(quota.Value())/gpusPerNode))
		})
		if want := slices.Compact([]int{4, test.left}); !slices.Equal(quotas, want) {
			t.Errorf("%s: the quota was for %v machines, want %v", name, quotas, want)
		}
	}
}
