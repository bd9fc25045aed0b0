package simulate

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	knownFaults  = "testdata/findings/open"
	mendedFaults = "testdata/findings"
)

// mostRecords is how many files of each directory the tests run. The race detector gets fewer.
var mostRecords = math.MaxInt

// TestKnownFaults expects each file to have the findings that it names, and no other harm.
func TestKnownFaults(t *testing.T) {
	t.Parallel()
	checkRecords(t, readRecords(t, knownFaults), record.errorsIfKnown)
}

// TestFormerFindingsStayMended expects each file to have no harm, and none of the findings that it names.
func TestFormerFindingsStayMended(t *testing.T) {
	t.Parallel()
	all := readRecords(t, mendedFaults)
	if len(all) == 0 {
		t.Fatalf("%s has no files", mendedFaults)
	}
	checkRecords(t, all, record.errorsIfMended)
}

func checkRecords(t *testing.T, all records, errorsOf func(record, []finding) []string) {
	for _, r := range all[:min(len(all), mostRecords)] {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			v, err := r.property.judge(t.Context(), r.scenario)
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range errorsOf(r, v.findings) {
				t.Error(text)
			}
		})
	}
}

// record is a scenario file in which a property has or had findings. Comments name them:
//
//	# property: safety
//	# finding: 3-placeless
type record struct {
	name     string
	scenario *Scenario
	property *property
	kinds    []string
}

var recordComment = regexp.MustCompile(`(?m)^#\s*(property|finding)s?:(.*)\n`)

func (r record) errorsIfKnown(findings []finding) (errs []string) {
	if len(r.kinds) == 0 {
		errs = append(errs, `the file has no line "# finding: KIND"`)
	}
	for _, kind := range r.kinds {
		if !hasKind(findings, kind) {
			errs = append(errs, fmt.Sprintf("the known fault %q is mended in this scenario: CONTRIBUTING.md#known-faults says what to do", kind))
		}
	}
	for _, f := range findings {
		if f.severity() == harm && !slices.Contains(r.kinds, f.kind) {
			errs = append(errs, fmt.Sprint("new harm: ", f))
		}
	}
	return errs
}

func (r record) errorsIfMended(findings []finding) (errs []string) {
	for _, f := range findings {
		if f.severity() == harm || slices.Contains(r.kinds, f.kind) {
			errs = append(errs, f.String())
		}
	}
	return errs
}

func parseRecord(name, text string) (record, error) {
	scenario, err := Parse([]byte(text))
	if err != nil {
		return record{}, err
	}
	values := map[string][]string{}
	for _, match := range recordComment.FindAllStringSubmatch(text, -1) {
		values[match[1]] = append(values[match[1]], strings.TrimSpace(match[2]))
	}
	if err := checkKinds(values["finding"]); err != nil {
		return record{}, fmt.Errorf(`"# finding:" %w`, err)
	}
	var names []string
	for _, p := range properties {
		if slices.Equal(values["property"], []string{p.name}) {
			return record{name: name, scenario: scenario, property: p, kinds: values["finding"]}, nil
		}
		names = append(names, p.name)
	}
	return record{}, fmt.Errorf(`"# property:" is %q, and must be one of %v`, strings.Join(values["property"], " "), names)
}

// recordText returns a scenario file with the comments that make it a record.
func recordText(p *property, findings []finding, file string) string {
	lines := sets.New[string]()
	for _, f := range findings {
		if f.severity() != minor {
			lines.Insert("# finding: " + f.kind + "\n")
		}
	}
	return "# property: " + p.name + "\n" + strings.Join(sets.List(lines), "") + recordComment.ReplaceAllString(file, "")
}

type records []record

func readRecords(t *testing.T, dir string) (all records) {
	files := readFiles(t, dir+"/*.y*ml")
	for _, name := range slices.Sorted(maps.Keys(files)) {
		r, err := parseRecord(name, files[name])
		if err != nil {
			t.Errorf("%s in %s: %v", name, dir, err)
			continue
		}
		all = append(all, r)
	}
	return all
}

// kindsIn returns the recorded findings of a scenario. It compares all of it, as a changed generator gives a seed another cluster.
func (all records) kindsIn(p *property, scenario *Scenario) (kinds []string) {
	for _, r := range all {
		if r.property == p && reflect.DeepEqual(r.scenario, scenario) {
			kinds = append(kinds, r.kinds...)
		}
	}
	return kinds
}

func TestAKnownFaultHasItsFindingAndNoOtherHarm(t *testing.T) {
	r := record{kinds: []string{podWaits}}
	for name, test := range map[string]struct {
		findings []finding
		want     string // part of the error
	}{
		"as recorded": {[]finding{{kind: podWaits}}, ""},
		"with waste":  {[]finding{{kind: podWaits}, {kind: moveUseless}}, ""},
		"with harm":   {[]finding{{kind: podWaits}, {kind: "1-killed"}}, "new harm: 1-killed"},
		"mended":      {[]finding{{kind: podSlow}}, `"WAITS" is mended`},
	} {
		got := strings.Join(r.errorsIfKnown(test.findings), "\n")
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestAMendedFaultMayHaveOnlyOtherWaste(t *testing.T) {
	r := record{kinds: []string{moveUseless}}
	for kind, fails := range map[string]bool{moveUseless: true, podWaits: true, drainAbandoned: false} {
		if errs := r.errorsIfMended([]finding{{kind: kind}}); (len(errs) > 0) != fails {
			t.Errorf("%s: got %q, want an error: %t", kind, errs, fails)
		}
	}
}

func TestAKnownFaultAppliesOnlyToItsOwnScenario(t *testing.T) {
	file := guarantee.generate(7)
	r, err := parseRecord("any", recordText(&guarantee, []finding{{kind: podWaits}, {kind: podSlow}}, file))
	if err != nil {
		t.Fatal(err)
	}
	known := records{r}
	if got := known.kindsIn(&guarantee, parse(t, file)); !slices.Equal(got, []string{podWaits}) {
		t.Errorf("its own scenario has %v, want %s", got, podWaits)
	}
	if got := known.kindsIn(&guarantee, parse(t, safety.generate(7))); got != nil {
		t.Errorf("another scenario with that seed has %v", got)
	}
	if got := known.kindsIn(&safety, parse(t, file)); got != nil {
		t.Errorf("another property has %v", got)
	}
}

func TestAMistakeInARecordIsAnError(t *testing.T) {
	for comments, want := range map[string]string{
		"":                     `"# property:" is ""`,
		"# property: savety\n": `"savety"`,
		"# property: safety\n#finding: narowed\r\n":        `"narowed"`,
		"# property: safety\n# finding: narrowed, WAITS\n": `"narrowed, WAITS"`,
	} {
		if _, err := parseRecord("any", comments+safety.generate(0)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got the error %v, want one with %s", comments, err, want)
		}
	}
}
