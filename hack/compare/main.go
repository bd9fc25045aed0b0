// Command compare runs the same scenarios in the simulators of two commits, and shows where the results differ. hack/compare.sh starts it.
//
// A result is a trace: each decision, binding and eviction, each change of a feed with its verdicts, and the figures at the end.
// For a load of Kueue, it has each write of the check, the class and the quota controller, or each decision of the dispatcher.
//
// Start reading at compare.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"syscall"
	"time"
)

const usage = `Usage: hack/compare.sh [OPTIONS] OLD [NEW]

Compares the simulator's results of the commit OLD with those of the commit NEW, or of the work tree. The inputs are the scenarios in the
work tree, random clusters, and random loads for Kueue (-only ^kueue/). The exit status is 1 if a result differs, and 2 if the
comparison has failed or both sides refuse an input of -also.

`

// quickLimit is the CPU time above which -quick leaves an input out.
const quickLimit = 200 * time.Millisecond

type options struct {
	repository, cache string
	// commits are the old one and, unless the work tree is the new side, the new one.
	commits             []string
	also                []string
	random, loads, jobs int
	only                *regexp.Regexp
	quick, fresh        bool
	timeout             time.Duration
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	equal, err := compare(ctx, parseOptions(), os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(2)
	}
	if !equal {
		os.Exit(1)
	}
}

func parseOptions() options {
	o := options{only: regexp.MustCompile("")}
	userCache, err := os.UserCacheDir()
	if err != nil {
		userCache = os.TempDir()
	}
	flag.StringVar(&o.repository, "repository", ".", "root of the work tree")
	flag.StringVar(&o.cache, "cache", filepath.Join(userCache, "drover", "compare"), "`directory` for the results of commits; you may delete it")
	flag.Func("also", "a further scenario, or a directory with some, at `path`; may be repeated", func(path string) error {
		o.also = append(o.also, path)
		return nil
	})
	flag.Func("only", "compare only the inputs whose names match the `regexp`", func(pattern string) (err error) {
		o.only, err = regexp.Compile(pattern)
		return err
	})
	flag.IntVar(&o.random, "random", 75, "number of seeds for each kind of random cluster")
	flag.IntVar(&o.loads, "loads", 25, "number of seeds for each kind of random load for Kueue")
	flag.IntVar(&o.jobs, "jobs", runtime.GOMAXPROCS(0), "number of simulations at a time")
	flag.BoolVar(&o.quick, "quick", false, fmt.Sprintf("leave out the inputs that took OLD more than %s of CPU time", quickLimit))
	flag.BoolVar(&o.fresh, "fresh", false, "run both sides in turn instead of using the cache, for a fair ratio of CPU times")
	flag.DurationVar(&o.timeout, "timeout", 10*time.Minute, "limit for one simulation")
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	// Options may also follow the commits.
	for flag.Parse(); flag.NArg() > 0; {
		o.commits = append(o.commits, flag.Arg(0))
		_ = flag.CommandLine.Parse(flag.Args()[1:]) // it exits on an error
	}
	if len(o.commits) < 1 || len(o.commits) > 2 || o.random < 0 || o.loads < 0 || o.jobs < 1 {
		flag.Usage()
		os.Exit(2)
	}
	return o
}

func compare(ctx context.Context, o options, out io.Writer) (equal bool, err error) {
	scratch, err := os.MkdirTemp("", "drover-compare-")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	sides := [2]*side{}
	for i := range sides {
		commit := workTree
		if i < len(o.commits) {
			commit = o.commits[i]
		}
		if sides[i], err = newSide(ctx, o, commit, filepath.Join(scratch, fmt.Sprint(i))); err != nil {
			return false, err
		}
	}
	inputs, skipped, err := findInputs(ctx, o)
	if err != nil {
		return false, err
	}
	inputs = slices.DeleteFunc(inputs, func(in input) bool { return !o.only.MatchString(in.name) })
	skipped = slices.DeleteFunc(skipped, func(name string) bool { return !o.only.MatchString(name) })
	for _, name := range skipped {
		fmt.Fprintf(out, "left out %s: %s\n", name, noUntil)
	}
	found := len(inputs)
	if o.quick {
		inputs = slices.DeleteFunc(inputs, sides[0].isKnownAsSlow)
		fmt.Fprintf(out, "-quick leaves out %d of %d inputs\n", found-len(inputs), found)
	}
	if len(inputs) == 0 {
		return false, errors.New("no input is left to compare")
	}
	pairs, err := runAll(ctx, o, sides, inputs, scratch)
	if err != nil {
		return false, err
	}
	r := report{out: out, options: o, names: [2]string{sides[0].name, sides[1].name}, dir: filepath.Join(o.repository, "out", "compare", "differences")}
	r.notRun = len(skipped) + found - len(inputs)
	return r.write(pairs)
}
