package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// fakeTracer answers like the real one. Its trace is what the function simulate makes of the scenario's last word.
const fakeTracer = `package simulate

import ("bufio"; "encoding/json"; "os"; "strings"; "testing")

func TestServeTraces(t *testing.T) {
	for paths := bufio.NewScanner(os.Stdin); paths.Scan(); {
		data, _ := os.ReadFile(paths.Text())
		words := strings.Fields(string(data))
		line := simulate(words[len(words)-1])
		json.NewEncoder(os.Stdout).Encode(map[string]any{"Lines": []string{line}, "Invalid": line == "invalid", "CPU": 1})
	}
}`

func fakeSimulator(body string) string {
	return "package simulate\n\nfunc simulate(s string) string {\n" + body + "\nreturn s\n}"
}

func writeFiles(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

const source = simulatePackage + "/simulate.go"

// fakeRepository has one commit, whose simulator refuses the word "invalid".
func fakeRepository(t *testing.T) options {
	t.Helper()
	o := options{repository: t.TempDir(), cache: t.TempDir(), commits: []string{"HEAD"}, jobs: 1, only: regexp.MustCompile(""), timeout: time.Hour}
	writeFiles(t, o.repository, map[string]string{
		"go.mod":                            "module fake\n\ngo 1.26",
		".gitignore":                        "/out/",
		source:                              fakeSimulator(""),
		simulatePackage + "/broken_test.go": "only the tracer is compiled",
		"a.yaml":                            "until: 1h # a",
		"b.yaml":                            "until: 1h # b",
	})
	for _, args := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m old"} {
		if _, err := output(command(t.Context(), o.repository, "git", strings.Fields(args)...)); err != nil {
			t.Fatal(err)
		}
	}
	// The commit has neither of these.
	writeFiles(t, o.repository, map[string]string{simulatePackage + "/trace_test.go": fakeTracer, "c.yaml": "until: 1h # c", "newer.yaml": "until: 1h # invalid"})
	return o
}

func TestAWorkTreeIsComparedWithACommit(t *testing.T) {
	o := fakeRepository(t)
	for _, step := range []struct {
		name, body string
		equal      bool
		want       []string
	}{
		{"equal", "", true, []string{"left out newer.yaml", "ratio 1.00\n", "0 of 3 inputs differ, 1 left out\n"}},
		{"changed", `if s == "b" { return "x" }`, false, []string{"DIFFERS b.yaml\n  - b\n  + x\n", "from the cache", "1 of 3 inputs differ"}},
		{"refused", `if s == "c" { return "invalid" }`, false, []string{"DIFFERS c.yaml", "1 of 3 inputs differ"}},
		{"crashed", `if s == "a" { panic("bang") }`, false, []string{"DIFFERS a.yaml", "panic: bang", "1 of 3 inputs differ"}},
	} {
		writeFiles(t, o.repository, map[string]string{source: fakeSimulator(step.body)})
		var out bytes.Buffer
		if equal, err := compare(t.Context(), o, &out); err != nil || equal != step.equal {
			t.Errorf("%s: got equal %v and error %v, want equal %v", step.name, equal, err, step.equal)
		}
		for _, want := range step.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: %q is not in\n%s", step.name, want, &out)
			}
		}
	}
}

func TestEachLoadRunsInItsOwnTracer(t *testing.T) {
	o := fakeRepository(t)
	o.loads = 1
	o.only = regexp.MustCompile("^(a.yaml|kueue/)")
	// The commit has neither package.
	writeFiles(t, o.repository, map[string]string{
		kueueTracer.folder + "/trace_test.go": fakeTracer, kueueTracer.folder + "/site_test.go": fakeSimulator(""),
		dispatcherTracer.folder + "/trace_test.go": fakeTracer, dispatcherTracer.folder + "/helpers_test.go": fakeSimulator(`s = "invalid"`),
	})
	var out bytes.Buffer
	_, err := compare(t.Context(), o, &out)
	if err != nil || !strings.Contains(out.String(), "left out kueue/dispatcher-0000") || !strings.Contains(out.String(), "0 of 4 inputs differ") {
		t.Errorf("got error %v, and\n%s", err, &out)
	}
}

func TestNoInputOfAlsoIsLeftOutSilently(t *testing.T) {
	o := fakeRepository(t)
	o.only = regexp.MustCompile("mine")
	const good = "until: 1h # good"
	for _, test := range []struct {
		name, body string
		files      map[string]string
		want       []string
		wantError  string
	}{
		{name: "both sides refuse it", files: map[string]string{"mine.yaml": good, "mine2.yaml": "until: 1h # invalid"},
			want: []string{"mine2.yaml: in HEAD it is invalid", "0 of 1 inputs differ, 1 left out\n"}, wantError: "both sides refuse"},
		{name: "only the old side refuses it", body: `if s == "invalid" { return "x" }`,
			files: map[string]string{"mine.yaml": good, "mine2.yaml": "until: 1h # invalid"}, want: []string{"0 of 1 inputs differ, 1 left out\n"}},
		{name: "other files", files: map[string]string{"mine.yaml": good, "mine2.yaml": "upto: 1h", "sub/mine3.yml": "kind: Pod", "mine.txt": ""},
			want: []string{"mine2.yaml: it has no `until`", "mine3.yml: it has no `until`", "0 of 1 inputs differ, 2 left out\n"}},
		{name: "no scenario", files: map[string]string{"mine.yaml": "upto: 1h"}, wantError: "mine.yaml: it has no `until`"},
	} {
		o.also = []string{t.TempDir()}
		writeFiles(t, o.also[0], test.files)
		writeFiles(t, o.repository, map[string]string{source: fakeSimulator(test.body)})
		var out bytes.Buffer
		_, err := compare(t.Context(), o, &out)
		if (err != nil) != (test.wantError != "") || !strings.Contains(fmt.Sprint(err), test.wantError) {
			t.Errorf("%s: got error %v, want %q", test.name, err, test.wantError)
		}
		for _, want := range test.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: %q is not in\n%s", test.name, want, &out)
			}
		}
	}
}

func TestScenariosAreFoundByTheirFieldUntil(t *testing.T) {
	for _, test := range []struct {
		name, text string
		want       []string
	}{
		{"a.yaml", "# comment\nseed: 1\nuntil: 1h\n", []string{"a.yaml"}},
		{"a.yaml", "{seed: 1, until: 1h}", []string{"a.yaml"}},
		{"a.json", `{"seed": 1, "until": "1h"}`, []string{"a.json"}},
		{"a.yaml", "kind: Pod\nspec:\n  until: 1h\n", nil},
		{"a.json", `{"reservations": [{"until": "2026-01-01T00:00:00Z"}]}`, nil},
		{"a.go", "until: 1h\n", nil},
		{"a.md", "```yaml\nkind: Pod\n```\nuntil: then\n```yaml\nuntil: 1h\n```\n", []string{"a.md#2"}},
	} {
		var got []string
		for _, in := range scenariosIn(test.name, test.text) {
			got = append(got, in.name)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s with %q: got %v, want %v", test.name, test.text, got, test.want)
		}
	}
}

func TestTheFirstDifferenceIsShown(t *testing.T) {
	long := strings.Repeat("x", 2*lineWidth)
	kept := strings.Repeat("x", lineWidth/3)
	for _, test := range []struct{ before, after, want string }{
		{"a b c", "a x c", "  - b\n  + x\n"},
		{"a c", "a b c", "  + b\n"},
		{"a b", "a", "  - b\n"},
		{"a b c d e", "a", "  - b\n  - c\n  - d\n"},
		{long + "1", long + "2", fmt.Sprintf("  - %[1]s…%[1]s1\n  + %[1]s…%[1]s2\n", kept)},
	} {
		if got := firstDifference(strings.Fields(test.before), strings.Fields(test.after)); got != test.want {
			t.Errorf("%q and %q: got\n%swant\n%s", test.before, test.after, got, test.want)
		}
	}
}
