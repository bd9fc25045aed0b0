package process

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

//go:embed watchdog.sh
var watchdogScript string

// Group is a set of processes that end together.
type Group struct {
	dir string

	mu        sync.Mutex
	processes []*Process // in the order of their start
	stopped   bool

	watchdog      *exec.Cmd
	watchdogInput *os.File // when it is closed, the watchdog kills the processes
	stopWatchdog  sync.Once
}

// NewGroup creates dir, for the group's pid files and logs, and starts the watchdog.
func NewGroup(dir string) (*Group, error) {
	g := &Group{dir: dir}
	for _, d := range []string{g.pidDir(), g.LogDir()} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return nil, fmt.Errorf("making a directory for processes: %w", err)
		}
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("making the watchdog's pipe: %w", err)
	}
	defer r.Close()
	g.watchdog = exec.Command("/bin/sh", "-c", watchdogScript, "drover-watchdog", g.pidDir())
	g.watchdog.Stdin = r
	g.watchdog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // not stopped by Ctrl-C
	if err := g.watchdog.Start(); err != nil {
		w.Close()
		return nil, fmt.Errorf("starting the watchdog: %w", err)
	}
	g.watchdogInput = w
	return g, nil
}

// LogDir is the directory of the log files.
func (g *Group) LogDir() string { return filepath.Join(g.dir, "logs") }

// LogFile is the output of the process with that name, including its restarts.
func (g *Group) LogFile(name string) string { return filepath.Join(g.LogDir(), name+".log") }

func (g *Group) pidDir() string { return filepath.Join(g.dir, "pids") }

func (g *Group) pidFile(name string) string { return filepath.Join(g.pidDir(), name) }

// Spec describes a program to start.
type Spec struct {
	// Name is unique in the group, and the name of the log file.
	Name string
	Path string
	Args []string
	// Env is added to the environment of this process.
	Env []string
}

// Start starts a program. Process.WaitReady waits until it is ready.
func (g *Group) Start(spec Spec) (*Process, error) {
	log, err := os.OpenFile(g.LogFile(spec.Name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", spec.Name, err)
	}
	defer log.Close()

	cmd := exec.Command(spec.Path, spec.Args...)
	cmd.Env = append(os.Environ(), spec.Env...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stopped {
		return nil, fmt.Errorf("starting %s: its group has been stopped", spec.Name)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting %s: %w", spec.Name, err)
	}
	p := &Process{Spec: spec, pid: cmd.Process.Pid, logFile: g.LogFile(spec.Name), done: make(chan struct{})}
	if err := os.WriteFile(g.pidFile(spec.Name), []byte(strconv.Itoa(p.pid)), 0o644); err != nil {
		_ = p.signal(syscall.SIGKILL)
		_ = cmd.Wait()
		return nil, fmt.Errorf("starting %s: %w", spec.Name, err)
	}
	g.processes = append(g.processes, p)
	go func() {
		err := cmd.Wait()
		g.mu.Lock()
		// The file may be that of a new process with the same name.
		if pid, readErr := readPID(g.pidFile(spec.Name)); readErr == nil && pid == p.pid {
			_ = os.Remove(g.pidFile(spec.Name))
		}
		g.mu.Unlock()
		p.err = err
		close(p.done)
	}()
	return p, nil
}

// Wrap returns the path of a script that writes its pid to the group's directory and then executes the program at path. If another library starts
// the script, the watchdog stops that process, too.
func (g *Group) Wrap(name, path string) (string, error) {
	wrapper := filepath.Join(g.dir, name)
	// envtest runs the program with --help before it starts it.
	script := fmt.Sprintf("#!/bin/sh\n[ \"$1\" = --help ] || echo $$ > %s\nexec %s \"$@\"\n",
		quote(g.pidFile(name)), quote(path))
	if err := os.WriteFile(wrapper, []byte(script), 0o755); err != nil {
		return "", fmt.Errorf("wrapping %s: %w", name, err)
	}
	return wrapper, nil
}

// WrappedPID returns the pid of a wrapped process.
func (g *Group) WrappedPID(name string) (int, error) { return readPID(g.pidFile(name)) }

// Unwrap removes the pid file of a wrapped process that has ended.
func (g *Group) Unwrap(name string) { _ = os.Remove(g.pidFile(name)) }

// StopProcesses stops all processes in the reverse order of their start, each with SIGTERM, and with SIGKILL after the grace period. The watchdog
// still runs, for wrapped processes. No process can be started afterwards.
func (g *Group) StopProcesses(grace time.Duration) error {
	g.mu.Lock()
	processes := g.processes
	g.stopped = true
	g.mu.Unlock()
	var errs []error
	for i := len(processes) - 1; i >= 0; i-- {
		errs = append(errs, processes[i].Stop(grace))
	}
	return errors.Join(errs...)
}

// Stop is StopProcesses, and stops the watchdog. It may be called again.
func (g *Group) Stop(grace time.Duration) error {
	err := g.StopProcesses(grace)
	g.stopWatchdog.Do(func() {
		_, _ = io.WriteString(g.watchdogInput, "done\n")
		_ = g.watchdogInput.Close()
		_ = g.watchdog.Wait()
	})
	return err
}

// End kills the processes of the group with directory dir, whose owner has ended.
func End(dir string) error {
	g := &Group{dir: dir}
	entries, err := os.ReadDir(g.pidDir())
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("ending processes: %w", err)
	}
	var errs []error
	for _, e := range entries {
		pid, err := readPID(g.pidFile(e.Name()))
		if err == nil {
			err = syscall.Kill(-pid, syscall.SIGKILL)
		}
		if err != nil && !errors.Is(err, syscall.ESRCH) {
			errs = append(errs, fmt.Errorf("ending %s: %w", e.Name(), err))
			continue
		}
		_ = os.Remove(g.pidFile(e.Name()))
	}
	return errors.Join(errs...)
}

func readPID(file string) (int, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || pid <= 1 {
		return 0, fmt.Errorf("%s holds %q, not a pid", file, data)
	}
	return pid, nil
}

// quote quotes s for the shell.
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// poll calls check until it returns true, or ctx or the process ends.
func (p *Process) poll(ctx context.Context, check func(context.Context) bool) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		if check(ctx) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w\n%s", p.Name, context.Cause(ctx), p.lastLog())
		case <-p.done:
			return fmt.Errorf("%s ended before it was ready: %w\n%s", p.Name, p.exit(), p.lastLog())
		case <-tick.C:
		}
	}
}
