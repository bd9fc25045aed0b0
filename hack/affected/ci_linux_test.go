package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These tests run the scripts of .ci in a small repository, with this program and with a make that only notes its targets.

func TestMain(m *testing.M) {
	if os.Getenv("AS_PROGRAM") != "" {
		main()
		return
	}
	m.Run()
}

const alwaysRun = "test lint verify"

type pipeline struct{ scratch }

// newPipeline returns a repository on a new machine. It has suite-a, which is in the fixed set, and suite-b.
func newPipeline(t *testing.T) pipeline {
	p := pipeline{newScratch(t)}
	must(t, os.CopyFS(filepath.Join(p.root, ".ci"), os.DirFS("../../.ci")))
	self, err := os.Executable()
	must(t, err)
	p.write(".ci/suites", "suite-a ./a fixed\nsuite-b ./b 10\n")
	p.write(".gitignore", "/fake/")
	p.write("fake/make", "#!/bin/sh\n"+`echo "$1${SINCE:+@$SINCE}$AFFECTED$TESTFLAGS$GOFLAGS" >> fake/targets; [ "$1" != "$FAILS" ]`)
	p.write("fake/go", "#!/bin/sh\n"+`[ "$1" = run ] || exec echo go1; shift 2; AS_PROGRAM=1 exec '`+self+`' "$@"`)
	t.Setenv("PATH", filepath.Join(p.root, "fake")+":"+os.Getenv("PATH"))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("SINCE", "")
	t.Setenv("MINUTES", "")
	p.commit("a/a.go", "package a")
	p.commit("b/b.go", "package b")
	return p
}

func (p pipeline) commit(file, text string) (hash string) {
	p.write(file, text)
	p.mustGit("add .")
	p.mustGit("commit -m change")
	return p.mustGit("rev-parse HEAD")
}

func (p pipeline) shell(command string) (string, error) {
	cmd := exec.CommandContext(p.t.Context(), "bash", "-c", command)
	cmd.Dir = p.root
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// expect runs a command that has to succeed, and compares the checks that it runs beside alwaysRun.
func (p pipeline) expect(command, targets string) {
	p.t.Helper()
	p.write("fake/targets", "")
	out, err := p.shell(command)
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	noted, err := os.ReadFile(filepath.Join(p.root, "fake/targets"))
	must(p.t, err)
	got := slices.Sorted(strings.FieldsSeq(string(noted)))
	got = slices.DeleteFunc(got, func(target string) bool { return target == "programs" })
	want := slices.Sorted(strings.FieldsSeq(alwaysRun + " " + targets))
	if !slices.Equal(got, want) {
		p.t.Fatalf("%s runs %v, want %v\n%s", command, got, want, out)
	}
}

func TestCIFailsForAFaultOfTheProductWhateverTheBaseline(t *testing.T) {
	p := newPipeline(t)
	for target := range strings.FieldsSeq(alwaysRun) {
		p.expect("! SINCE=HEAD AFFECTED=./a TESTFLAGS=-short GOFLAGS=-short FAILS="+target+" .ci/run", "")
	}
}

func TestEachCloneLintsItsOwnFilesUnderOnePath(t *testing.T) {
	cache := t.TempDir()
	var places []string
	for _, name := range []string{"first", "second"} {
		p := newPipeline(t)
		p.commit("name", name)
		p.write("fake/make", "#!/bin/sh\n"+`[ "$1" != lint ] || echo "$(cat name) $PWD $GOLANGCI_LINT_CACHE" > fake/linted`)
		out, err := p.shell("XDG_CACHE_HOME=" + cache + " .ci/run > /dev/null 2>&1 && cat fake/linted")
		place, isOwn := strings.CutPrefix(out, name+" ")
		if err != nil || !isOwn {
			t.Fatalf("the %s clone has linted %q: %v", name, out, err)
		}
		places = append(places, place)
	}
	if places[0] != places[1] {
		t.Errorf("the clones have different paths or caches: %q", places)
	}
}

func TestEachSuiteIsComparedWithItsLastPassOnThisMachine(t *testing.T) {
	p := newPipeline(t)
	p.expect(".ci/run", "suite-a")
	p.expect(".ci/run", "suite-b")
	p.expect(".ci/run", "")
	p.commit("b/b.go", "package b // changed")
	p.commit("README.md", "a later commit")
	p.expect(".ci/run", "suite-b")
	p.commit("go.mod", "module changed")
	p.expect("! FAILS=suite-b .ci/run", "suite-a suite-b")
	p.expect(".ci/run", "suite-b")
}

func TestTheBaselineOfTheRunnerCountsButIsNoPass(t *testing.T) {
	p := newPipeline(t)
	p.expect("SINCE=HEAD~ .ci/run", "suite-b")
	p.expect(".ci/run", "suite-a")
	out, err := p.shell("SINCE=mian .ci/run")
	if err == nil || !strings.Contains(out, `SINCE "mian"`) {
		t.Errorf("an unknown commit gives %v and %q, want an error that names it", err, out)
	}
}

func TestAPassWithUncommittedChangesIsNotRecorded(t *testing.T) {
	p := newPipeline(t)
	p.write("a/mend.go", "package a")
	p.expect(".ci/run", "suite-a")
	p.mustGit("clean --force")
	p.expect(".ci/run", "suite-a")
}

func TestAllRunsEverythingAndAFailureCancelsAPass(t *testing.T) {
	p := newPipeline(t)
	const everything = "suite-a suite-b suite-repeated test-next test-rules"
	p.expect(".ci/run --all", everything)
	p.expect("! FAILS=test-next .ci/run --all", everything)
	p.expect("! FAILS=test-rules .ci/run --all", everything)
	p.expect("! SINCE=HEAD FAILS=suite-b .ci/run --all", everything)
	p.expect("SINCE=HEAD MINUTES=1 .ci/run", "suite-b")
}

func TestAllSuitesRunIfTheSelectionIsInDoubt(t *testing.T) {
	for file, text := range map[string]string{"hack/affected/declared.go": "package main", ".ci/passed": "HEAD", "c/c.go": "no Go"} {
		t.Run(file, func(t *testing.T) {
			p := newPipeline(t)
			p.commit(file, text)
			p.expect("SINCE=HEAD~ .ci/run", "suite-a suite-b")
		})
	}
}

func TestASuiteThatMightNotEndInTimeRunsNextTime(t *testing.T) {
	p := newPipeline(t)
	p.expect("MINUTES=5 .ci/run --all", "suite-a suite-b suite-repeated test-next test-rules")
	p.commit("go.mod", "module changed")
	p.expect("MINUTES=5 .ci/run | grep 'suite-b *POSTPONED'", "suite-a")
	p.expect("SINCE=HEAD .ci/run", "suite-b")
}

func TestAPostponedSuiteGoesFirst(t *testing.T) {
	p := newPipeline(t)
	p.commit(".ci/suites", "suite-a ./a 1\ntest-b ./b 1000\n")
	p.expect("SINCE=HEAD~ .ci/run", "suite-a")
	p.commit("go.mod", "module changed")
	p.expect("MINUTES=2000 .ci/run && tail -n 1 fake/targets | grep suite-a", "test-b suite-a")
}

func TestTheRaceDetectorGetsItsBaseline(t *testing.T) {
	p := newPipeline(t)
	passed := p.commit(".ci/suites", "test-race any 10\n")
	p.expect("SINCE=HEAD .ci/run", "test-race@HEAD")
	p.expect(".ci/run", "test-race")
	p.commit("a/a.go", "package a // changed")
	p.expect(".ci/run", "test-race@"+passed)
}

func TestCheckComparesWithTheLastPassOrTheMergeBase(t *testing.T) {
	p := newPipeline(t)
	expectBase := func(want string) {
		t.Helper()
		got, err := p.shell(".ci/baseline check")
		if err != nil || got != want {
			t.Fatalf("got %q and %v, want %s", got, err, want)
		}
	}
	fork := p.mustGit("rev-parse HEAD")
	p.mustGit("switch --create topic")
	passed := p.commit("a/a.go", "package a // first")
	p.expect("! FAILS=lint .ci/run", "suite-a")
	expectBase(fork)
	p.expect(".ci/run", "")
	p.commit("a/a.go", "package a // second")
	expectBase(passed)
}

func TestCIKnowsEachSuiteOfTheMakefileAndItsPackage(t *testing.T) {
	makefile, err := os.ReadFile("../../Makefile")
	must(t, err)
	table, err := os.ReadFile("../../.ci/suites")
	must(t, err)
	rows := strings.Join(strings.Fields(string(table)), " ") + " "
	rules := regexp.MustCompile(`(?m)^(suite-[\w-]+|test-aws|test-installed|test-nodes):.*\n\t.*?(\./[\w/]+)`).FindAllStringSubmatch(string(makefile), -1)
	rules = slices.DeleteFunc(rules, func(rule []string) bool { return rule[1] == "suite-repeated" })
	for _, rule := range rules {
		if !strings.Contains(rows, rule[1]+" "+rule[2]+" ") {
			t.Errorf(".ci/suites lacks %s with %s", rule[1], rule[2])
		}
	}
	if len(rules) != strings.Count(rows, " ./") {
		t.Errorf(".ci/suites has other rows than the %d suites of the Makefile", len(rules))
	}
	if !strings.Contains(rows, "suite-kueue ./test/integration fixed") {
		t.Error("the tests with the real Kueue are not in the fixed set")
	}
}
