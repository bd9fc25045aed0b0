// Command compat fails if the work tree breaks something that users of the commit in hack/released can depend on, unless accepted.yaml
// lists the break under an entry of the changelog. It takes that commit from git on each run, and never changes the work tree outside of
// bin/compat. Start reading at checks. CONTRIBUTING.md says how to let a break pass.
//
// With -metrics-page it compares nothing, and writes the reference of the metrics that it finds in the work tree.
//
// It compares with a commit, because a list of all names in the repository could be regenerated together with the break.
//
// # What passes
//
//   - A type can move behind an alias, but not to another module.
//   - A new CEL rule passes if it only adds alternatives with ||, or if one of them is !has(self.field) for a new field without a default.
//
// # When a package moves or goes
//
// The gate finds the types of files and of JSON output by the paths in json.go. If such a package moves, change its pattern there, and add the
// release's path to movedPackages. The gate fails if the release has no type for a pattern, and it reports each type that the work tree lacks. It
// finds metrics in all packages, and flags in all public programs. A removed package is one line. If a remaining package exposes one of its types,
// the gate still compares that type.
//
// # What it cannot see
//
// It reads the source, so the names, labels and help texts of metrics have to be made of constants. Tests have to cover:
//
//   - Defaults and validation in Go code, a template that ignores a value, and the values that a flag accepts.
//   - A metric that is not registered, the values of labels, and the metrics of libraries.
//   - JSON that is printed from a map, or from a package outside of cmd that outputTypes does not name.
//   - Hidden flags and subcommands, and code with the build tag of another Kubernetes version.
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
	// reviewable: the gate cannot tell whether users notice, so acceptedFile can list the change as harmless.
	reviewable bool
}

func (c change) String() string { return c.name + ": " + c.what }

// check compares one kind of promise.
type check struct {
	title   string
	compare func(released, current *tree) ([]change, error)
	advice  string
}

// line returns a change as the gate prints it.
func (c check) line(found change) string { return c.title + ": " + found.String() }

var checks = []check{
	{"Go", compareGo, "Keep a name that the user docs show, with its type. Extend an interface by an optional one. " +
		"Add no code only to keep an old name."},
	{"protobuf", compareProtobuf, "Keep the name, number and type, and add a new field or method. Released managers have to work during an upgrade."},
	{"CRD", compareCRDs, "Keep the field with its type, default and valid values. Add an optional field or a new version."},
	{"file", compareFiles, "Keep the field with its JSON name and type, and convert it when the file is read."},
	{"chart", compareChart, "Keep the value with its type, default and valid values, in values.yaml and values.schema.json."},
	{"flag", compareFlags, "Keep the program, subcommand or flag with its type and default. A new flag has to be optional."},
	{"JSON output", compareOutput, "Keep printing the field with its name and type. If its package has moved, add that to movedPackages in hack/compat/json.go."},
	{"metric", compareMetrics, "Keep the metric with its type and labels."},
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
	accepted, err := readAccepted(root, commit)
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
		changes = slices.DeleteFunc(changes, func(found change) bool { return accepted.use(c, found) })
		broken += len(changes)
		report(out, c, changes)
	}
	if len(errs) == 0 {
		errs = accepted.unused()
	}
	if broken > 0 {
		errs = append(errs, fmt.Errorf("incompatible changes since the release %.8s: %d. If users gain by one, write its upgrade step in %s, "+
			"and list it under that heading in %s: see CONTRIBUTING.md#the-api-gate", commit, broken, changelogFile, acceptedFile))
	}
	if len(errs) == 0 {
		fmt.Fprintf(out, "compat: no incompatible change since the release %.8s, other than the %d in %s\n", commit, len(accepted), acceptedFile)
	}
	return errors.Join(errs...)
}

func report(out io.Writer, c check, changes []change) {
	if len(changes) == 0 {
		return
	}
	slices.SortFunc(changes, func(a, b change) int { return strings.Compare(a.String(), b.String()) })
	for _, change := range changes {
		fmt.Fprintln(out, c.line(change))
	}
	fmt.Fprintf(out, "  %s\n", c.advice)
	if slices.ContainsFunc(changes, func(c change) bool { return c.reviewable }) {
		fmt.Fprintf(out, "  If a changed rule or default keeps the meaning of all that users wrote, say why in %s, under harmless.\n", acceptedFile)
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
