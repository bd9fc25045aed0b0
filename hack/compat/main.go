// Command compat fails if the work tree breaks something that the commit in hack/released has promised to its users. It takes that commit
// from git on each run, and never changes the work tree outside of bin/compat. Start reading at checks. docs/design/api-gate.md has the rules.
//
// With -metrics-page it compares nothing, and writes the reference of the metrics that it finds in the work tree.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// change is an incompatible change.
type change struct {
	name string // what users know it by
	what string // what happened to it
	// reviewable: the gate cannot tell whether users notice, so an entry in reviewedFile can accept the change.
	reviewable bool
}

func (c change) String() string { return c.name + ": " + c.what }

// check compares one kind of promise.
type check struct {
	title   string
	compare func(released, current *tree) ([]change, error)
	advice  string
}

var checks = []check{
	{"Go", compareGo, "Keep the name with its type: as an alias, a constant or a wrapper in deprecated.go. " +
		"Give a new signature a new name, and extend an interface by an optional one."},
	{"protobuf", compareProtobuf, "Keep the name, number and type, with [deprecated = true], and add a new field or method."},
	{"CRD", compareCRDs, "Keep the field with its type, default and valid values. Add an optional field or a new version."},
	{"file", compareFiles, "Keep the field with its JSON name and type, and convert it when the file is read."},
	{"chart", compareChart, "Keep the value with its type, default and valid values, in values.yaml and values.schema.json."},
	{"flag", compareFlags, "Keep the program, subcommand or flag with its type and default. A new flag has to be optional."},
	{"JSON output", compareOutput, "Keep printing the field with its name and type, and add a new one beside it."},
	{"metric", compareMetrics, "Keep the metric with its type and labels, and add a new one beside it."},
}

func main() {
	root := flag.String("root", "../..", "root of the repository")
	page := flag.String("metrics-page", "", "only write the reference of the metrics to this file of the repository")
	flag.Parse()
	var err error
	if *page != "" {
		err = writeMetricsPage(*root, filepath.Join(*root, *page))
	} else {
		err = run(*root, checks, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

// run compares the work tree in root with its release. A check that cannot run does not stop the others.
func run(root string, checks []check, out io.Writer) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	commit, err := releasedCommit(root)
	if err != nil {
		return err
	}
	reviewed, err := readReviewed(root, commit)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "compat")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := extract(root, commit, dir); err != nil {
		return err
	}
	released := newTree(dir, commit)
	current := newTree(root, "")

	var errs []error
	broken := 0
	for _, c := range checks {
		changes, err := c.compare(released, current)
		if err != nil {
			errs = append(errs, fmt.Errorf("check %q: %w", c.title, err))
		}
		changes = slices.DeleteFunc(changes, reviewed.accepts)
		broken += len(changes)
		report(out, c, changes, commit)
	}
	if len(errs) == 0 {
		errs = reviewed.unused()
	}
	if broken > 0 {
		errs = append(errs, fmt.Errorf("incompatible changes since the release %.7s: %d; see docs/design/api-gate.md", commit, broken))
	}
	if len(errs) == 0 {
		fmt.Fprintf(out, "compat: no incompatible change since the release %.7s\n", commit)
	}
	return errors.Join(errs...)
}

func report(out io.Writer, c check, changes []change, commit string) {
	if len(changes) == 0 {
		return
	}
	slices.SortFunc(changes, func(a, b change) int { return strings.Compare(a.String(), b.String()) })
	for _, change := range changes {
		fmt.Fprintf(out, "%s: %s\n", c.title, change)
	}
	fmt.Fprintf(out, "  %s\n", c.advice)
	if slices.ContainsFunc(changes, func(c change) bool { return c.reviewable }) {
		fmt.Fprintf(out, "  If a changed rule or default keeps the meaning of all that users wrote, say why in %s, under %s.\n", reviewedFile, commit)
	}
}

// both reads the same thing from the two trees.
func both[T any](released, current *tree, read func(*tree) (T, error)) (before, now T, err error) {
	if before, err = read(released); err != nil {
		return before, now, fmt.Errorf("in the release: %w", err)
	}
	now, err = read(current)
	return before, now, err
}
