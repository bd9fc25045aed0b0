// Command controlplane builds the control plane for tests and the playground from the modules in programs/go.mod: etcd, kube-apiserver,
// kube-controller-manager, kube-scheduler, kubectl, kwok, and the controllers of Kueue, JobSet and LeaderWorkerSet. `make control-plane` runs
// it. With -own it builds Drover's programs, for `make binaries`. Arguments select programs by name.
//
// It does not build programs that are up to date, or in KUBEBUILDER_ASSETS. It uses only the standard library, so it starts without downloads.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

func main() {
	dir := flag.String("dir", filepath.Join("bin", "control-plane"), "directory of the programs")
	own := flag.Bool("own", false, "build Drover's programs into bin instead")
	node := flag.Bool("node", false, "also build the programs of a kind node, if its image cannot be pulled")
	force := flag.Bool("force", false, "also build programs that are up to date")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "Builds the control plane for tests and the playground, or only the programs that the arguments name. Flags:")
		flag.PrintDefaults()
	}
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	var err error
	if *own {
		err = runOwn(ctx, "bin", flag.Args(), newScreen(os.Stdout))
	} else {
		wanted := slices.Concat(programs, jobPrograms)
		if *node {
			wanted = append(wanted, nodePrograms...)
		}
		err = run(ctx, *dir, wanted, flag.Args(), os.Getenv("KUBEBUILDER_ASSETS"), *force, newScreen(os.Stdout))
	}
	if errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, "interrupted; finished programs are not built again")
		os.Exit(130)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, dir string, all []program, names []string, assets string, force bool, screen *screen) error {
	wanted, err := selectPrograms(all, names)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	unlock, err := lock(ctx, filepath.Join(dir, ".lock"), screen)
	if err != nil {
		return err
	}
	defer unlock()

	if assets != "" {
		wanted = notIn(wanted, assets, screen)
	}
	last := readStamp(filepath.Join(dir, stampFile))
	quick, err := quickSum(ctx)
	if err != nil {
		return err
	}
	if !force && last.Quick == quick && allBuilt(dir, wanted, last) {
		screen.line("control plane: up to date (%s)", dir)
		return nil
	}

	// The go.mod file has changed, or a program is missing. Only programs whose modules have changed are built again.
	stale, sums, err := findStale(ctx, dir, wanted, last, force)
	if err != nil {
		return err
	}
	builder := builder{dir: dir, screen: screen, start: time.Now()}
	for _, p := range stale {
		builder.totalWeight += p.weight
	}
	if len(stale) > 0 {
		screen.line("control plane: building %d of %d programs into %s (about %s with an empty build cache)",
			len(stale), len(wanted), dir, rough(builder.coldEstimate()))
	}
	for i, p := range stale {
		if err := builder.build(ctx, p, i+1, len(stale)); err != nil {
			return err
		}
		last.Programs[p.name] = sums[p.name]
		if err := last.write(filepath.Join(dir, stampFile)); err != nil {
			return err
		}
	}
	if len(names) == 0 { // otherwise the other programs may be stale
		last.Quick = quick
	}
	if err := last.write(filepath.Join(dir, stampFile)); err != nil {
		return err
	}
	screen.line("control plane: ready (%s)", dir)
	return nil
}

// runOwn builds Drover's programs. The go command checks whether they are up to date.
func runOwn(ctx context.Context, dir string, names []string, screen *screen) error {
	wanted, err := selectPrograms(ownPrograms, names)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	flags, err := ownFlags(ctx)
	if err != nil {
		return err
	}
	builder := builder{dir: dir, screen: screen, start: time.Now()}
	for _, p := range wanted {
		builder.totalWeight += p.weight
	}
	for i, p := range wanted {
		p.flags = flags
		if err := builder.build(ctx, p, i+1, len(wanted)); err != nil {
			return err
		}
	}
	return nil
}

// lock allows one build at a time.
func lock(ctx context.Context, path string, screen *screen) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	for waited := false; ; waited = true {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { f.Close() }, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			f.Close()
			return nil, fmt.Errorf("locking %s: %w", path, err)
		}
		if !waited {
			screen.line("control plane: another build is running; waiting for it")
		}
		select {
		case <-ctx.Done():
			f.Close()
			return nil, ctx.Err()
		case <-time.After(time.Second):
		}
	}
}
