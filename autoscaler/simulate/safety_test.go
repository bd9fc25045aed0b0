package simulate

import (
	"cmp"
	"math"
	"os"
	"path/filepath"
	"testing"
)

// The race detector gets fewer of each.
var faultyClusters, formerFindings = 48, math.MaxInt

// TestDroverDoesNoHarm checks the rules of docs/safety.md in random clusters with random faults. It takes DROVER_SEEDS, DROVER_FILES and
// DROVER_WRITE, as TestNoPodWaitsForEver does. DROVER_LIST also lists the spreads that the scheduler has narrowed by its own choice.
func TestDroverDoesNoHarm(t *testing.T) {
	t.Parallel()
	for name, file := range clustersToJudge(t, faultyClusters, randomFaultyCluster) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			found := checkSafety(t, file)
			if dir := os.Getenv("DROVER_WRITE"); dir != "" && found {
				if err := cmp.Or(os.MkdirAll(dir, 0o750), os.WriteFile(filepath.Join(dir, name+".yaml"), []byte(file), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func TestFormerFindingsStayMended(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/findings/*.yaml")
	if len(files) == 0 {
		t.Fatalf("there are no findings: %v", err)
	}
	for _, file := range files[:min(len(files), formerFindings)] {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if found := checkSafety(t, string(data)); found && !t.Failed() {
				t.Error("a successor has narrowed its spread: DROVER_LIST=1 shows which")
			}
		})
	}
}

func checkSafety(t *testing.T, file string) (found bool) {
	o := newObserver(t.Context())
	result, err := runWith(t.Context(), parse(t, file), watch{step: o.step, evicted: o.evicted, bound: o.bound})
	if err != nil {
		t.Fatal(err)
	}
	o.finish(result)
	for _, f := range o.findings {
		if f.kind != schedulersChoice {
			t.Errorf("%s: %s: %s", t.Name(), f.kind, f.text)
		} else if os.Getenv("DROVER_LIST") != "" {
			t.Logf("%s: %s: %s", t.Name(), f.kind, f.text)
		}
	}
	return len(o.findings) > 0
}
