// Command commands measures the CPU time and the peak memory of the commands that people type, at a usual size and at ten times that.
// It prints a Markdown table. `make bench-commands` builds and runs it, and docs/benchmarks.md explains the results.
// It needs Linux, talks only to the loopback interface, and ends by itself.
//
// Start reading at parts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/drover-sh/drover/bench/commands/internal/load"
)

const (
	// factor is the ratio of the two sizes.
	factor = 10
	// maxGrowth is how many times the CPU time and the memory of the usual size the large one may take.
	maxGrowth = 12
)

// bench has the settings of a run.
type bench struct {
	// programs and beside are folders. beside may be empty.
	programs, beside string
	// dir gets the inputs and the outputs.
	dir       string
	nodes     int
	seed      uint64
	usualOnly bool
	limit     time.Duration
}

func main() {
	log.SetFlags(log.Ltime)
	if len(os.Args) > 2 && os.Args[1] == launcherArgument {
		launch(os.Args[2:])
		return
	}
	b := &bench{}
	flag.StringVar(&b.programs, "programs", "bin", "folder with kubectl-drover and drover-autoscaler")
	flag.StringVar(&b.beside, "beside", "", "folder with another build of these programs, such as a release")
	flag.StringVar(&b.dir, "keep", "", "folder in which the inputs and outputs are kept; empty: they are deleted")
	flag.IntVar(&b.nodes, "nodes", 200, "nodes of the usual cluster; the other inputs are in proportion")
	flag.Uint64Var(&b.seed, "seed", 1, "seed of the inputs")
	flag.BoolVar(&b.usualOnly, "usual-only", false, "leave out the large size")
	flag.DurationVar(&b.limit, "limit", 15*time.Minute, "time limit of each command")
	names := flag.String("parts", strings.Join(partNames(), ","), "comma-separated list of commands")
	flag.Parse()
	if err := b.run(strings.Split(*names, ",")); err != nil {
		log.Fatal(err)
	}
}

func (b *bench) run(names []string) (err error) {
	if b.nodes < 10 {
		return fmt.Errorf("-nodes: %d: must be at least 10", b.nodes)
	}
	for _, name := range names {
		if !slices.Contains(partNames(), name) {
			return fmt.Errorf("-parts: %q: must be one of %s", name, strings.Join(partNames(), ", "))
		}
	}
	if b.dir == "" {
		if b.dir, err = os.MkdirTemp("", "commands"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	selected := slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return !slices.Contains(names, p.name) })
	results := &table{hasOther: b.beside != ""}
	err = b.measureAll(ctx, selected, 1, results)
	if err == nil && !b.usualOnly {
		err = b.measureAll(ctx, selected, factor, results)
	}
	fmt.Print(results)
	return errors.Join(err, results.checkGrowth())
}

// measureAll measures the parts at a multiple of the usual size. Parts with the same input follow each other, and share it.
func (b *bench) measureAll(ctx context.Context, selected []part, times int, results *table) error {
	for len(selected) > 0 {
		source := selected[0].input
		shared := 1
		for shared < len(selected) && selected[shared].input == source {
			shared++
		}
		if err := b.measureOn(ctx, source, selected[:shared], times, results); err != nil {
			return err
		}
		selected = selected[shared:]
	}
	return nil
}

func (b *bench) measureOn(ctx context.Context, source *source, selected []part, times int, results *table) error {
	dir := filepath.Join(b.dir, fmt.Sprint(times*b.nodes))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	in, err := source.open(b.seed, load.Scale{Nodes: b.nodes, Times: times}, filepath.Join(dir, source.name))
	if err != nil {
		return fmt.Errorf("generating the input %s: %w", source.name, err)
	}
	defer in.close()
	for _, p := range selected {
		r := row{part: p.name, size: in.size}
		args := slices.Concat(p.args, in.args)
		if r.own, err = b.measure(ctx, filepath.Join(b.programs, source.program), args, filepath.Join(dir, p.name+".out")); err != nil {
			return err
		}
		if b.beside != "" {
			if r.other, err = b.measure(ctx, filepath.Join(b.beside, source.program), args, filepath.Join(dir, p.name+".beside.out")); err != nil {
				log.Println(err) // an older build may lack the command, or exceed the time limit
			}
		}
		log.Println(p.name, "with", in.size, "took", seconds(r.own.CPU))
		results.rows = append(results.rows, r)
	}
	return nil
}
