package bench

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/gangs"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/gangload"
)

// baselineCommit has the admission check that knows nothing of a dispatcher.
const baselineCommit = "81c32737ef63c55aa7428066d1050318c512f870"

// gangSide is a dispatcher, and the check in the workers.
type gangSide struct {
	name string
	// drover: Drover's dispatcher, and the check of this work tree. Otherwise Kueue's dispatcher, and the check of baselineCommit.
	drover bool
	mode   fleetv1alpha1.CapacityCheckMode
	// limits: the jobs have time limits. strict: there is no backfill.
	limits, strict bool
}

var gangSides = []gangSide{
	{name: "drover", drover: true, mode: fleetv1alpha1.CapacityCheckHint},
	{name: "drover-backfill", drover: true, mode: fleetv1alpha1.CapacityCheckHint, limits: true},
	{name: "drover-strict", drover: true, mode: fleetv1alpha1.CapacityCheckHint, limits: true, strict: true},
	{name: "kueue-provision", mode: fleetv1alpha1.CapacityCheckProvision},
	{name: "kueue-hint", mode: fleetv1alpha1.CapacityCheckHint},
}

// BenchmarkGangs sends 200 gangs of mixed sizes to a MultiKueue manager, whose two workers have a scarce stock. It fails unless Drover's
// dispatcher beats Kueue's own: see gangs.Figures.Beats.
//
//	make bench-gangs
//
// The sides run at the same time, each with its own clusters. gangs.yaml has the stock, and internal/gangs the load. The run is faster than
// production, and the results are scaled back; the delays of Kubernetes and Kueue do not shrink. A gang that has not started at the end counts
// with its wait so far. In mode Provision, Kueue's side also admits a gang only when its nodes are Ready.
//
// Environment variables:
//
//   - DROVER_BENCH_GANGS, DROVER_BENCH_GANGS_SEED: the number of gangs and the seed of the load (defaults: 200 and 1);
//   - DROVER_BENCH_GANGS_SIDES: names of gangSides (default: drover,kueue-provision). With kueue-hint, both workers can admit gangs for the
//     same stock, and one of these gangs then waits with pending pods. With drover-backfill and drover-strict, the jobs have time limits;
//   - DROVER_BENCH_GANGS_SPEED: how many times faster than production the run is (default: 5). At 8, the six control planes use up two
//     cores, and the waits measure that. Kueue 0.19 also sends at most 5 requests a second for the Workloads of each worker;
//   - DROVER_BENCH_GANGS_BASELINE: a directory with drover-manager of baselineCommit;
//   - DROVER_BENCH_GANGS_LOGS: an empty directory for logs and configuration files.
func BenchmarkGangs(b *testing.B) {
	ctrllog.SetLogger(logr.Discard())
	load := gangload.Load(size("DROVER_BENCH_GANGS", 200), uint64(size("DROVER_BENCH_GANGS_SEED", 1)))
	dir := cmp.Or(os.Getenv("DROVER_BENCH_GANGS_LOGS"), b.TempDir())
	var runs []*gangRun
	for _, name := range choice("DROVER_BENCH_GANGS_SIDES", "drover,kueue-provision") {
		i := slices.IndexFunc(gangSides, func(s gangSide) bool { return s.name == name })
		if i < 0 {
			b.Fatalf("DROVER_BENCH_GANGS_SIDES: %q: must be drover, drover-backfill, drover-strict, kueue-provision or kueue-hint", name)
		}
		runs = append(runs, startGangRun(b, gangSides[i], filepath.Join(dir, name), size("DROVER_BENCH_GANGS_SPEED", 5)))
	}
	figures := make([]gangs.Figures, len(runs))
	b.ResetTimer()
	inParallel(b, len(runs), func(i int) (err error) {
		figures[i], err = runs[i].play(b.Context(), load)
		return err
	})
	for i, f := range figures {
		name := runs[i].side.name
		b.Logf("%-15s mean wait %.1f min, of the largest gangs %.1f min; %.2f of %.1f node-hours without a pod; %d of %d gangs not started",
			name, f.MeanWait.Minutes(), f.LargestWait.Minutes(), f.Wasted.Hours(), f.NodeTime.Hours(), f.NotStarted, len(load))
		if runs[i].side.limits {
			b.Logf("%-15s %d of %d gangs have started by the first time shown; %.1f idle machine-hours while gangs collect", name, f.Punctual, len(load), f.Idle.Hours())
		}
		b.ReportMetric(f.MeanWait.Minutes(), name+"-wait-min")
		b.ReportMetric(f.LargestWait.Minutes(), name+"-largest-wait-min")
		b.ReportMetric(f.Wasted.Hours(), name+"-wasted-node-h")
	}
	ours := slices.IndexFunc(runs, func(r *gangRun) bool { return r.side.drover })
	for i, other := range figures {
		if ours < 0 || runs[i].side.drover {
			continue
		}
		if err := figures[ours].Beats(other); err != nil {
			b.Errorf("drover beside %s: %v", runs[i].side.name, err)
		}
	}
}

// baselineManager returns the path of drover-manager of baselineCommit. It builds the program once, unless DROVER_BENCH_GANGS_BASELINE names a
// directory that has it.
func baselineManager(b *testing.B) string {
	b.Helper()
	if dir := os.Getenv("DROVER_BENCH_GANGS_BASELINE"); dir != "" {
		return filepath.Join(dir, "drover-manager")
	}
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	path := filepath.Join(root, "bin", "baseline", baselineCommit, "drover-manager")
	if _, err := os.Stat(path); err == nil {
		return path
	}
	fmt.Println("building drover-manager of", baselineCommit, "(once)")
	source := b.TempDir()
	archive := filepath.Join(source, "source.tar")
	for _, args := range [][]string{
		{"git", "-C", root, "archive", "-o", archive, baselineCommit},
		{"tar", "-C", source, "-xf", archive},
		{"go", "-C", source, "build", "-o", path, "./cmd/manager"},
	} {
		if out, err := exec.CommandContext(b.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			b.Fatalf("%s: %v\n%sIn a shallow clone, run `git fetch --unshallow`.", strings.Join(args, " "), err, out)
		}
	}
	return path
}
