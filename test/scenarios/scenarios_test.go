// Package scenarios has simulations of problems that users reported or might report, with the expected results.
package scenarios

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/simulate"
)

// TestScenarios runs each file and compares the result with its lines of the form
//
//	# expect: FIGURE OPERATOR VALUE
//	# expect: FIGURE OPERATOR VALUE or FIGURE OPERATOR VALUE
//
// FIGURE is a path in the JSON result, such as launches or clusters.east.nodes. With a * at its end, it is the sum of the figures that
// begin so. len(zones) is the number of zones with nodes. VALUE is a number or a figure. An unknown figure is an error, and so is a
// misspelled "# expect: ".
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("*.y*ml")
	if err != nil || len(files) == 0 {
		t.Fatalf("found %v, %v", files, err)
	}
	checkFiles(t, files, expected)
}

// TestKnownFaults runs the files in open. Their lines "# known fault: FIGURE OPERATOR VALUE" are expectations that Drover does not meet. The
// test fails if it meets one.
func TestKnownFaults(t *testing.T) {
	files, err := filepath.Glob("open/*.y*ml")
	if err != nil {
		t.Fatal(err)
	}
	checkFiles(t, files, knownFault)
}

// checkFiles runs scenarios. Each has to have a line with the prefix.
func checkFiles(t *testing.T, files []string, prefix string) {
	t.Parallel()
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".yaml"), func(t *testing.T) {
			t.Parallel()
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			scenario, err := simulate.Parse(data)
			if err != nil {
				t.Fatal(err)
			}
			result, err := simulate.Run(t.Context(), scenario)
			if err != nil {
				t.Fatal(err)
			}
			lines := expectation.FindAllString(string(data), -1)
			for _, line := range lines {
				if err := check(scenario, result, line); err != nil {
					t.Errorf("%s: %v", line, err)
				}
			}
			has := func(prefix string) bool {
				return slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, prefix) })
			}
			if !has(prefix) {
				t.Errorf("each file in this directory needs a line %q", prefix)
			}
			if prefix != knownFault && has(knownFault) {
				t.Error("a file with a known fault belongs in open")
			}
			if t.Failed() {
				var text strings.Builder
				result.Print(&text)
				t.Log(text.String())
			}
		})
	}
}

func TestAMistakeInAnExpectationIsAnError(t *testing.T) {
	scenario := &simulate.Scenario{Offerings: []configv1alpha1.Offering{{Name: "m5.large"}, {Name: "unused"}}}
	scenario.Offerings[0].Domains = []configv1alpha1.OfferingDomain{{Name: "a/rack-1"}, {Name: "b"}}
	figures := simulate.Figures{Nodes: 2, Offerings: map[string]int{"m5.large": 2}, Zones: map[string]int{"b": 2},
		TimeToBound: simulate.Percentiles{Max: "50s"}}
	result := &simulate.Result{Figures: figures, Clusters: map[string]simulate.Figures{"east": figures}}
	for line, want := range map[string]string{ // part of the error; "": no error
		"# expect: pending == 0":                        "",
		"# expect: timeToBound.max <= 50":               "",
		"# expect: offerings.m5.large == 2":             "",
		"# expect: clusters.east.offerings.unused == 0": "",
		"# expect: zones.a == 0":                        "",
		"# expect: offerings.* == nodes":                "",
		"# expect: nodes == 1 or pending == 0":          "",
		"# expect: nodes == 1 or pending == 1":          "got 2 and 0",
		"# expect: nodes == 2 or pendng == 0":           "no figure pendng",
		"# expect: nodes == pending":                    "got 2",
		"# expect: offerings.c5* == 0":                  "no figure offerings.c5*",
		"# expect: nodes >= 3":                          "got 2",
		"# expect: pendng == 0":                         "no figure pendng",
		"# expect: timeToBound.p95 <= 60":               "no figure timeToBound.p95",
		"# expect: timeToBound.p50 <= 60":               "no figure timeToBound.p50", // it has no value
		"# expect: clusters.west.pending == 0":          "no figure clusters.west.pending",
		"# expect: offerings.unsued == 0":               "no figure offerings.unsued",
		"# expect: zones.c == 0":                        "no figure zones.c",
		"# expect: pending = 0":                         "operator",
		"# expect: pending == none":                     `"none"`,
		"# expect: len(zones) == 1":                     "",
		"# known fault: nodes <= 1":                     "",
		"# known fault: nodes <= 2":                     "is mended",
		"# known fault: ndoes <= 1":                     "no figure ndoes",
		"# Known-faults: nodes <= 1":                    "must be",
		"# expcet pending == 0":                         "must be",
		"#expect: pending == 0":                         "must be",
		"  # Expects: pending == 0":                     "must be",
	} {
		if !expectation.MatchString(line) {
			t.Errorf("%q is not checked", line)
		}
		if err := check(scenario, result, line); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got error %v, want %q", line, err, want)
		}
	}
}

// The prefixes of expectations.
const (
	expected   = "# expect: "
	knownFault = "# known fault: "
)

// expectation matches comments that are meant as an expectation, also those with a mistake.
var expectation = regexp.MustCompile(`(?im)^[ \t]*#[ \t]*((expect|known.?fault)\S*:.*|.* [=<>]= .*)`)

// check returns an error if the line is invalid, or if the result is not as it says.
func check(scenario *simulate.Scenario, result *simulate.Result, line string) error {
	isFault := strings.HasPrefix(line, knownFault)
	if !isFault && !strings.HasPrefix(line, expected) {
		return fmt.Errorf("the prefix must be %q or %q", expected, knownFault)
	}
	figures, err := figuresOf(scenario, result)
	if err != nil {
		return err
	}
	_, rule, _ := strings.Cut(line, ": ")
	met, got, err := evaluate(figures, rule)
	switch {
	case err != nil:
		return err
	case isFault && met:
		return fmt.Errorf("got %s, so the fault is mended: change the prefix to %q, and move the file out of open if it has no other fault", got, expected)
	case !isFault && !met:
		return fmt.Errorf("got %s", got)
	}
	return nil
}

// evaluate reports whether one of a rule's comparisons holds, and returns the values of their figures.
func evaluate(figures map[string]float64, rule string) (met bool, values string, err error) {
	var seen []string
	for comparison := range strings.SplitSeq(rule, " or ") {
		fields := strings.Fields(comparison)
		if len(fields) != 3 {
			return false, "", errors.New(`must be "FIGURE OPERATOR VALUE"`)
		}
		got, err := valueOf(figures, fields[0])
		if err != nil {
			return false, "", err
		}
		want, err := strconv.ParseFloat(fields[2], 64)
		if err != nil {
			if want, err = valueOf(figures, fields[2]); err != nil {
				return false, "", fmt.Errorf("%q is no number, and %w", fields[2], err)
			}
		}
		holds, known := map[string]bool{"==": got == want, "<=": got <= want, ">=": got >= want}[fields[1]]
		if !known {
			return false, "", errors.New("the operator must be ==, <= or >=")
		}
		met = met || holds
		seen = append(seen, fmt.Sprint(got))
	}
	return met, strings.Join(seen, " and "), nil
}

func valueOf(figures map[string]float64, name string) (sum float64, err error) {
	err = fmt.Errorf("the result has no figure %s", name)
	prefix, several := strings.CutSuffix(name, "*")
	for path, value := range figures {
		if path == name || (several && strings.HasPrefix(path, prefix)) {
			sum += value
			err = nil
		}
	}
	return sum, err
}

// figuresOf returns the numbers of the JSON result by their paths, and durations in seconds. The result omits offerings and zones
// without nodes: those of the scenario are 0.
func figuresOf(scenario *simulate.Scenario, result *simulate.Result) (map[string]float64, error) {
	figures := map[string]float64{"len(zones)": float64(len(result.Zones))}
	prefixes := []string{""}
	for id := range result.Clusters {
		prefixes = append(prefixes, "clusters."+id+".")
	}
	for _, prefix := range prefixes {
		for _, o := range scenario.Offerings {
			figures[prefix+"offerings."+o.Name] = 0
			for _, d := range o.Domains {
				zone, _, _ := strings.Cut(d.Name, "/")
				figures[prefix+"zones."+zone] = 0
			}
		}
	}
	data, err := json.Marshal(result)
	if err != nil {
		return nil, err
	}
	var tree any
	if err := json.Unmarshal(data, &tree); err != nil {
		return nil, err
	}
	flatten(figures, nil, tree)
	return figures, nil
}

func flatten(figures map[string]float64, path []string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, child := range v {
			flatten(figures, append(slices.Clone(path), key), child)
		}
	case float64:
		figures[strings.Join(path, ".")] = v
	case string:
		if seconds, err := strconv.ParseFloat(strings.TrimSuffix(v, "s"), 64); err == nil {
			flatten(figures, path, seconds)
		}
	}
}
