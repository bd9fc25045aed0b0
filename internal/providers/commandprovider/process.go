package commandprovider

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// call is one run of a user's command.
type call struct {
	program string
	env     []string
	stdin   []byte
	// stdout is nil if only an error needs it.
	stdout  io.Writer
	timeout time.Duration
	// warn gets the last output of a command that has succeeded, if there is any. It may be nil.
	warn func(string)
}

// outputDelay is how long the output of a command may stay open after its end, as a daemon that it has started inherits it.
const outputDelay = time.Second

// run runs the command without a shell. An error has its last output. lock stays open for as long as the command may run.
func (c call) run(ctx context.Context, lock *os.File) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout, fmt.Errorf("it has not ended within %s", c.timeout))
	defer cancel()
	group, dismiss, err := startWatchdog(lock)
	if err != nil {
		return fmt.Errorf("%s: starting its watchdog: %w", c.program, err)
	}
	defer dismiss()

	output := &tail{}
	cmd := exec.CommandContext(ctx, c.program)
	cmd.Env = append(os.Environ(), c.env...)
	cmd.Stdin = bytes.NewReader(c.stdin)
	cmd.Stdout = cmp.Or[io.Writer](c.stdout, output)
	cmd.Stderr = output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: group}
	cmd.Cancel = func() error { return syscall.Kill(-group, syscall.SIGKILL) }
	cmd.WaitDelay = outputDelay
	err = cmd.Run()
	if err == nil || (errors.Is(err, exec.ErrWaitDelay) && c.stdout == nil) { // a list might be incomplete
		if c.warn != nil && len(output.data) > 0 {
			c.warn(output.String())
		}
		return nil
	}
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ENOEXEC) {
		return fmt.Errorf("%w; a script has to begin with #! and its interpreter, and must not have CRLF line ends", err)
	}
	return fmt.Errorf("%s: %w: %s", c.program, cmp.Or(context.Cause(ctx), err), output)
}

// startWatchdog starts a process group that is killed when this process ends, also by SIGKILL. Otherwise a launch could go on beside
// the next provider, which would launch the machine again.
func startWatchdog(lock *os.File) (group int, dismiss func(), err error) {
	cmd := exec.Command("/bin/sh", "-c", "read line; kill -s KILL 0")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.ExtraFiles = []*os.File{lock}
	if _, err := cmd.StdinPipe(); err != nil { // it stays open until Wait
		return 0, nil, err
	}
	if err := cmd.Start(); err != nil {
		return 0, nil, err
	}
	return cmd.Process.Pid, func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}, nil
}

// maxTail leaves room for the rest of an error in the message of an UpcomingNode.
const maxTail = 600

// tail keeps the end of what is written to it.
type tail struct{ data []byte }

// Write implements io.Writer.
func (t *tail) Write(p []byte) (int, error) {
	t.data = append(t.data, p...)
	t.data = t.data[max(0, len(t.data)-maxTail):]
	return len(p), nil
}

// String returns one line of valid UTF-8, which protobuf requires.
func (t *tail) String() string {
	words := strings.Fields(strings.ToValidUTF8(string(t.data), ""))
	return cmp.Or(strings.Join(words, " "), "no output")
}
