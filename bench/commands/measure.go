package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// usage is what a command has used.
type usage struct {
	CPU time.Duration
	// Peak is the resident memory in bytes.
	Peak int64

	output []byte
}

// launcherArgument makes this program run a command, and print its usage. Linux counts the memory of a parent in the peak of its child,
// so the process that holds the generated cluster must not be that parent.
const launcherArgument = "launch"

const (
	// A command that takes less CPU time than shortRun is run shortRuns times, as single times can differ by a half.
	shortRun  = 20 * time.Second
	shortRuns = 5
)

// measure returns the usage of a command, and writes its output to a file.
func (b *bench) measure(ctx context.Context, program string, args []string, outputFile string) (usage, error) {
	return medianOf(func() (usage, error) { return b.measureOnce(ctx, program, args, outputFile) })
}

// medianOf repeats a run if it is short. It returns the median of the CPU times, the median of the peaks, and the last output.
func medianOf(run func() (usage, error)) (usage, error) {
	var times []time.Duration
	var peaks []int64
	for {
		used, err := run()
		if err != nil {
			return usage{}, err
		}
		times = append(times, used.CPU)
		peaks = append(peaks, used.Peak)
		if times[0] >= shortRun || len(times) == shortRuns {
			return usage{CPU: median(times), Peak: median(peaks), output: used.output}, nil
		}
	}
}

func median[T cmp.Ordered](values []T) T {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// measureOnce runs a command with Go's default settings.
func (b *bench) measureOnce(ctx context.Context, program string, args []string, outputFile string) (usage, error) {
	self, err := os.Executable()
	if err != nil {
		return usage{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.limit)
	defer cancel()
	launcher := exec.CommandContext(ctx, self, append([]string{launcherArgument, outputFile, program}, args...)...)
	launcher.Cancel = func() error { return launcher.Process.Signal(syscall.SIGTERM) }
	launcher.Env = append(os.Environ(), "GOGC=", "GOMEMLIMIT=")
	var stderr bytes.Buffer
	launcher.Stderr = &stderr
	report, err := launcher.Output()
	if err != nil {
		return usage{}, fmt.Errorf("running %s %s: %w\n%s", program, strings.Join(args, " "), err, &stderr)
	}
	var used usage
	if err := json.Unmarshal(report, &used); err != nil {
		return usage{}, fmt.Errorf("reading the usage of %s: %w", program, err)
	}
	used.output, err = os.ReadFile(outputFile)
	return used, err
}

// launch takes the file for the output, the program and its arguments.
func launch(args []string) {
	if err := runAndReport(args[0], args[1], args[2:]); err != nil {
		log.Fatal(err)
	}
}

func runAndReport(outputFile, program string, args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	output, err := os.Create(outputFile)
	if err != nil {
		return err
	}
	defer output.Close()
	command := exec.CommandContext(ctx, program, args...)
	command.Stdout = output
	command.Stderr = os.Stderr
	if err := command.Run(); err != nil {
		return err
	}
	state := command.ProcessState
	kibibytes := state.SysUsage().(*syscall.Rusage).Maxrss
	return json.NewEncoder(os.Stdout).Encode(usage{CPU: state.UserTime() + state.SystemTime(), Peak: kibibytes << 10})
}
