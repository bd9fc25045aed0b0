package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// pair is an input with its old and its new trace.
type pair struct {
	input
	traces [2]trace
}

// runAll runs each input on both sides in turn, so that other load on the machine slows both down alike.
func runAll(ctx context.Context, o options, sides [2]*side, inputs []input, scratch string) ([]pair, error) {
	pairs := make([]pair, len(inputs))
	var taken atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for job := range o.jobs {
		group.Go(func() (err error) {
			var simulators [2]*simulator
			for i, s := range sides {
				simulators[i] = &simulator{side: s, fresh: o.fresh, timeout: o.timeout, file: filepath.Join(scratch, fmt.Sprint("input-", job))}
			}
			defer simulators[0].stop()
			defer simulators[1].stop()
			for {
				n := int(taken.Add(1)) - 1
				if n >= len(inputs) {
					return nil
				}
				pairs[n].input = inputs[n]
				for i, s := range simulators {
					if pairs[n].traces[i], err = s.traceOf(ctx, inputs[n]); err != nil {
						return fmt.Errorf("%s: %w", s.side.name, err)
					}
				}
			}
		})
	}
	return pairs, group.Wait()
}

// simulator is a process that runs one input after the other. To start it takes longer than most inputs do.
type simulator struct {
	side    *side
	fresh   bool
	timeout time.Duration
	// file passes the input to the process.
	file string

	tracer  *tracer
	process *exec.Cmd
	stdin   io.Writer
	stdout  *bufio.Reader
	stderr  strings.Builder
}

func (s *simulator) traceOf(ctx context.Context, in input) (trace, error) {
	if !s.fresh {
		if t, found := s.side.load(in); found {
			return t, nil
		}
	}
	if s.tracer != in.tracer {
		s.stop()
		s.tracer = in.tracer
	}
	if s.process == nil {
		if err := s.start(ctx); err != nil {
			return trace{}, err
		}
	}
	if err := os.WriteFile(s.file, []byte(in.text), 0o600); err != nil {
		return trace{}, err
	}
	t := s.run()
	if err := ctx.Err(); err != nil {
		return trace{}, err
	}
	return t, s.side.save(in, t)
}

func (s *simulator) start(ctx context.Context) error {
	program, err := s.side.programs[s.tracer]()
	if err != nil {
		return err
	}
	process := command(ctx, "", program, "-test.run=^TestServeTraces$")
	// Fixed settings of the runtime make the CPU times of different runs comparable.
	process.Env = append(os.Environ(), "DROVER_SERVE_TRACES=1", "GOMAXPROCS=1", "GOGC=400")
	s.stderr.Reset()
	process.Stderr = &s.stderr
	if s.stdin, err = process.StdinPipe(); err != nil {
		return err
	}
	stdout, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	s.process = process
	s.stdout = bufio.NewReader(stdout)
	return nil
}

// run simulates the file. A crash or a timeout is a result, and ends the process.
func (s *simulator) run() (t trace) {
	process := s.process.Process
	timer := time.AfterFunc(s.timeout, func() { _ = process.Kill() })
	fmt.Fprintln(s.stdin, s.file)
	answer, _ := s.stdout.ReadBytes('\n') // after an error, the answer is no JSON
	if !timer.Stop() {
		s.stop()
		return trace{Lines: []string{fmt.Sprintf("the simulator has no result after %s", s.timeout)}, crashed: true}
	}
	if json.Unmarshal(answer, &t) == nil {
		return t
	}
	// After a panic, the process still has to print the stack.
	timer.Reset(5 * time.Second)
	rest, _ := io.ReadAll(s.stdout)
	timer.Stop()
	s.stop()
	return trace{Lines: strings.Split("the simulator has crashed\n"+s.stderr.String()+string(answer)+string(rest), "\n"), crashed: true}
}

func (s *simulator) stop() {
	if s.process != nil {
		_ = s.process.Process.Kill()
		_ = s.process.Wait()
		s.process = nil
	}
}
