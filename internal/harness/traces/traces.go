// Package traces lets a test program answer hack/compare. That command compiles this package into each commit that it compares, so it
// imports no other one of the module. Start reading at Serve.
package traces

import (
	"bufio"
	"encoding/json"
	"os"
	"syscall"
	"testing"
	"time"
)

// Trace is all that has happened in a simulation.
type Trace struct {
	Lines []string
	// Invalid is set if the simulator refuses the input.
	Invalid bool
	CPU     time.Duration
}

// Serve prints one JSON object for each path of an input on standard input.
func Serve(t *testing.T, simulate func(input []byte) Trace) {
	if os.Getenv("DROVER_SERVE_TRACES") == "" {
		t.Skip("only hack/compare runs it")
	}
	out := json.NewEncoder(os.Stdout)
	for paths := bufio.NewScanner(os.Stdin); paths.Scan(); {
		data, err := os.ReadFile(paths.Text())
		if err != nil {
			t.Fatal(err)
		}
		if err := out.Encode(simulate(data)); err != nil {
			t.Fatal(err)
		}
	}
}

// ServeLoads is Serve for inputs that have the kind and the seed of a random load.
func ServeLoads(t *testing.T, play func(kind string, seed uint64) []string) {
	Serve(t, func(input []byte) Trace {
		var load struct {
			Kind string
			Seed uint64
		}
		if err := json.Unmarshal(input, &load); err != nil {
			t.Fatal(err)
		}
		start := CPUTime()
		lines := play(load.Kind, load.Seed)
		return Trace{Lines: lines, CPU: CPUTime() - start}
	})
}

// CPUTime returns how much the process has used.
func CPUTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
