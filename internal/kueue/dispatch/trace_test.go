package dispatch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/gangload"
	"github.com/drover-sh/drover/internal/harness/traces"
)

// TestServeTraces is a simulator of hack/compare. That compiles this file, simulation_test.go and helpers_test.go into each commit.
func TestServeTraces(t *testing.T) {
	traces.ServeLoads(t, func(_ string, seed uint64) []string { return traceOf(t, seed) })
}

// traceOf plays a random load, and returns each release and each change of a decision.
func traceOf(t *testing.T, seed uint64) (lines []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	s := newSimulation(t)
	s.strict = random.IntN(5) == 0
	s.late = random.IntN(3)
	load := gangload.Load(24, seed)
	for i := range load {
		if seed%2 == 0 {
			load[i].Limit = 0
		}
		if seed%8 == 0 && i < 6 {
			load[i].Run += 150 * time.Minute // so that collection periods end
		}
	}
	begin := s.now
	last := map[string]string{}
	s.decided = func(releases []Release, decisions []Decision) {
		for _, r := range releases {
			lines = append(lines, fmt.Sprint(s.now.Sub(begin), " release ", r))
		}
		for _, d := range decisions {
			line := fmt.Sprint([]any{d.Job.ID, d.Reason, d.Cluster, d.Flavors, d.Nodes, d.Start, d.Lines,
				machinesOf(d.Reserve), machinesOf(&fleetpb.Reservation{Machines: d.Keep})})
			if last[d.Job.ID] != line {
				last[d.Job.ID] = line
				lines = append(lines, fmt.Sprint(s.now.Sub(begin), " ", line))
			}
		}
	}
	s.play(load)
	var sum figures
	sum.add(s)
	return append(lines, "total: "+sum.String())
}

func TestALoadHasTheSameTraceInEachRun(t *testing.T) {
	first := traceOf(t, 1)
	if len(first) < 24 || !slices.Equal(first, traceOf(t, 1)) {
		t.Errorf("two runs differ, or lack decisions:\n%s", strings.Join(first, "\n"))
	}
}
