// Command scale measures what large clusters, and many of them, cost the autoscaler: in the work tree, and in the last release. It prints
// Markdown tables. `make bench-scale` builds and runs it, and docs/benchmarks.md explains the results. It needs Linux, talks only
// to the loopback interface, and ends by itself.
//
// Start reading at parts. server.go runs an autoscaler, and manager.go plays one cluster for it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// bench has the settings of a run.
type bench struct {
	release, today  side
	nodes, clusters int
	// period is the time between two roll-ups of a cluster.
	period time.Duration
	// periods is the length of a measurement in the parts change and fleet.
	periods int
}

// side is one version of the program in internal/subject.
type side struct {
	name, program string
	// memoryGiB is the resident memory at which it is killed. Go's limit follows from that, as in a pod.
	memoryGiB uint64
}

func (b *bench) sides() []side { return []side{b.release, b.today} }

// part is a measurement. It returns its table also with an error, which says that the work tree has failed a requirement,
// or that a version could not be measured.
type part struct {
	name string
	run  func(*bench, context.Context) (*table, error)
}

// parts are in the order in which they run. The fleet gets the time that the others leave.
var parts = []part{
	{name: "change", run: (*bench).change},
	{name: "size", run: (*bench).size},
	{name: "large", run: (*bench).large},
	{name: "small", run: (*bench).small},
	{name: "fleet", run: (*bench).fleet},
}

func main() {
	b := &bench{release: side{name: "release"}, today: side{name: "today"}}
	flag.StringVar(&b.release.program, "release", "", "internal/subject of the last release")
	flag.StringVar(&b.today.program, "today", "", "internal/subject of the work tree")
	flag.IntVar(&b.nodes, "nodes", 5000, "nodes of a cluster")
	flag.IntVar(&b.clusters, "clusters", 100, "clusters of the fleet")
	flag.Uint64Var(&b.today.memoryGiB, "memory", 12, "GiB of the autoscaler's container")
	flag.DurationVar(&b.period, "period", 10*time.Second, "time between two roll-ups of a cluster")
	flag.IntVar(&b.periods, "periods", measuredPeriods, "length of a measurement in the parts change and fleet")
	names := flag.String("parts", "change,size,large,fleet", "comma-separated list of change, size, large, small and fleet")
	limit := flag.Duration("limit", 14*time.Minute+30*time.Second, "time limit of the whole run")
	flag.Parse()
	b.release.memoryGiB = b.today.memoryGiB
	log.SetFlags(log.Ltime)
	if err := b.run(*names, *limit); err != nil {
		log.Fatal(err)
	}
}

func (b *bench) run(names string, limit time.Duration) error {
	selected, err := selectParts(names)
	if err := errors.Join(err, b.validate()); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var errs []error
	for _, p := range selected {
		if ctx.Err() != nil {
			return errors.Join(append(errs, fmt.Errorf("before part %s: %w", p.name, ctx.Err()))...)
		}
		log.Println("part", p.name)
		result, err := p.run(b, ctx)
		fmt.Println(result)
		if err != nil {
			errs = append(errs, fmt.Errorf("part %s: %w", p.name, err))
		}
	}
	log.Println("done")
	return errors.Join(errs...)
}

func (b *bench) validate() error {
	switch {
	case b.release.program == "" || b.today.program == "":
		return errors.New("-release and -today are required: use make bench-scale")
	case b.nodes < 10:
		return fmt.Errorf("-nodes: %d: must be at least 10", b.nodes)
	case b.clusters < 1:
		return fmt.Errorf("-clusters: %d: must be positive", b.clusters)
	case b.today.memoryGiB == 0:
		return errors.New("-memory: 0: must be positive")
	case b.periods < 2:
		return fmt.Errorf("-periods: %d: must be at least 2", b.periods)
	case b.period < time.Second:
		return fmt.Errorf("-period: %s: must be at least 1s", b.period)
	}
	return nil
}

func selectParts(names string) ([]part, error) {
	wanted := strings.Split(names, ",")
	for _, name := range wanted {
		if !slices.ContainsFunc(parts, func(p part) bool { return p.name == name }) {
			return nil, fmt.Errorf("-parts: %q: must be change, size, large, small or fleet", name)
		}
	}
	return slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return !slices.Contains(wanted, p.name) }), nil
}
