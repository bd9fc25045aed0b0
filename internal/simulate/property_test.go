package simulate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// property is a test of random clusters. CONTRIBUTING.md describes the environment variables that all of them take.
type property struct {
	name     string
	generate func(seed uint64) string
	judge    func(context.Context, *Scenario) (verdict, error)
	// wastePercent is the share of clusters that may have waste: well above the usual share over many seeds.
	wastePercent float64
	// vainPercent is a separate share for launches in vain, which faults cause, too. If it is 0, they count as waste.
	vainPercent float64
}

var properties = []*property{&agreement, &guarantee, &deviceGuarantee, &safety, &settling, &succession, &outcomes, &pauses}

// verdict is what a property has found in one cluster.
type verdict struct {
	findings []finding
	figures  Figures
	// newWaste is set if some waste is no known fault.
	newWaste bool
	// Only the guarantee sets these.
	scheduler string
	tally     tally
}

// check judges the first n seeds, unless the environment names other clusters. It returns the verdicts of those that -run has selected.
func (p *property) check(t *testing.T, n int) (verdicts []verdict) {
	if err := checkKinds(kindsToShrink()); err != nil {
		t.Fatalf("DROVER_SHRINK: %v", err)
	}
	if len(kindsToShrink()) > 0 && os.Getenv("DROVER_WRITE") == "" {
		t.Fatal("DROVER_SHRINK needs DROVER_WRITE")
	}
	files := p.clusters(t, n)
	names := slices.Sorted(maps.Keys(files))
	known := readRecords(t, knownFaults)
	judged := make([]*verdict, len(names))
	t.Run("cluster", func(t *testing.T) {
		for i, name := range names {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				judged[i] = new(p.checkCluster(t, name, files[name], known))
			})
		}
	})
	var wasteful, inVain []string
	for i, v := range judged {
		if v == nil {
			continue
		}
		verdicts = append(verdicts, *v)
		others := slices.DeleteFunc(slices.Clone(v.findings), func(f finding) bool { return p.vainPercent > 0 && f.kind == launchInVain })
		if len(others) < len(v.findings) {
			inVain = append(inVain, names[i])
		}
		if hasSeverity(others, waste) {
			wasteful = append(wasteful, names[i])
		}
	}
	if most := mostWasteful(p.vainPercent, len(verdicts)); len(inVain) > most {
		t.Errorf("%d clusters have launches in vain, and %d may: %v", len(inVain), most, inVain)
	}
	most := mostWasteful(p.wastePercent, len(verdicts))
	t.Logf("%d of %d clusters have waste, and %d may: %v", len(wasteful), len(verdicts), most, wasteful)
	if len(wasteful) > most && slices.ContainsFunc(verdicts, func(v verdict) bool { return v.newWaste }) {
		t.Errorf("more than %v%% of the clusters have waste; -v shows it", p.wastePercent)
	}
	return verdicts
}

// mostWasteful returns how many clusters may have waste. In a short run, two can have it by chance.
func mostWasteful(percent float64, clusters int) int {
	if percent == 0 {
		return 0
	}
	return max(2, int(percent*float64(clusters)/100))
}

func (p *property) checkCluster(t *testing.T, name, file string, known records) verdict {
	scenario := parse(t, file)
	knownKinds := known.kindsIn(p, scenario)
	v, err := p.judge(t.Context(), scenario)
	if err != nil {
		t.Fatalf("%v in\n%s", err, file)
	}
	for _, f := range v.findings {
		switch {
		case slices.Contains(knownKinds, f.kind):
			t.Logf("%s: known fault %s", t.Name(), f)
		case f.severity() == harm:
			t.Errorf("%s: %s", t.Name(), f)
		case f.severity() == waste:
			v.newWaste = true
			t.Logf("%s: %s", t.Name(), f)
		case os.Getenv("DROVER_LIST") != "":
			t.Logf("%s: %s", t.Name(), f)
		}
	}
	if dir := os.Getenv("DROVER_WRITE"); dir != "" && len(v.findings) > 0 {
		p.write(t, filepath.Join(dir, p.name+"-"+name), file, v.findings)
	} else if t.Failed() && os.Getenv("DROVER_FILES") == "" {
		t.Logf("DROVER_SEEDS=%s DROVER_WRITE=DIRECTORY writes the scenario file", name)
	}
	return v
}

func kindsToShrink() []string {
	return strings.Fields(strings.ReplaceAll(os.Getenv("DROVER_SHRINK"), ",", " "))
}

// write writes a scenario as a known fault, and a smaller one for each kind in DROVER_SHRINK.
func (p *property) write(t *testing.T, stem, file string, findings []finding) {
	texts := map[string]string{stem: recordText(p, findings, file)}
	for _, kind := range kindsToShrink() {
		if hasKind(findings, kind) {
			small, left := p.shrink(t, file, kind)
			texts[stem+"-"+kind] = recordText(p, left, small)
		}
	}
	if err := os.MkdirAll(filepath.Dir(stem), 0o750); err != nil {
		t.Fatal(err)
	}
	for name, text := range texts {
		if err := os.WriteFile(name+".yaml", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// clusters returns scenario files by their names.
func (p *property) clusters(t *testing.T, n int) map[string]string {
	if pattern := os.Getenv("DROVER_FILES"); pattern != "" {
		files := readFiles(t, pattern)
		if len(files) == 0 {
			t.Fatalf("DROVER_FILES: %q matches no file; a relative path starts in internal/simulate", pattern)
		}
		return files
	}
	if value := os.Getenv("DROVER_CLUSTERS"); value != "" {
		var err error
		if n, err = strconv.Atoi(value); err != nil || n < 1 {
			t.Fatalf("DROVER_CLUSTERS: %q is not a positive number", value)
		}
	}
	seeds := cmp.Or(os.Getenv("DROVER_SEEDS"), fmt.Sprint("0-", n-1))
	from, to, isRange := strings.Cut(seeds, "-")
	if !isRange {
		to = from
	}
	first, firstErr := strconv.ParseUint(from, 10, 63)
	last, lastErr := strconv.ParseUint(to, 10, 63)
	if firstErr != nil || lastErr != nil || last < first {
		t.Fatalf("DROVER_SEEDS: %q is neither a number nor a range like 0-1999", seeds)
	}
	files := map[string]string{}
	for seed := first; seed <= last; seed++ {
		files[fmt.Sprintf("%04d", seed)] = p.generate(seed)
	}
	return files
}

// readFiles returns the text of files by their names without ".yaml".
func readFiles(t *testing.T, pattern string) map[string]string {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatalf("%q: %v", pattern, err)
	}
	files := map[string]string{}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix(filepath.Base(path), ".yaml")
		if _, taken := files[name]; taken {
			t.Fatalf("%q matches several files with the name %s", pattern, name)
		}
		files[name] = string(data)
	}
	return files
}

// TestWriteRandomClusters gives hack/compare its random clusters: the same seeds for each property.
func TestWriteRandomClusters(t *testing.T) {
	dir := os.Getenv("DROVER_WRITE_CLUSTERS")
	if dir == "" {
		t.Skip("only hack/compare runs it")
	}
	for _, p := range properties {
		for seed, file := range p.clusters(t, 1) {
			if err := os.WriteFile(filepath.Join(dir, p.name+"-"+seed+".yaml"), []byte(file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestTheLimitOfWasteIsAShareOfTheClusters(t *testing.T) {
	for _, test := range []struct {
		percent        float64
		clusters, want int
	}{{3, 200, 6}, {3, 700, 21}, {2, 48, 2}, {0, 2000, 0}} {
		if got := mostWasteful(test.percent, test.clusters); got != test.want {
			t.Errorf("%v%% of %d clusters: got %d, want %d", test.percent, test.clusters, got, test.want)
		}
	}
}
