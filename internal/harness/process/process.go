package process

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"syscall"
	"time"
)

// Process is a program that was started.
type Process struct {
	Spec

	pid     int
	logFile string
	done    chan struct{}
	err     error // of exec.Cmd.Wait; valid when done is closed
}

// PID is the id of the process and of its process group.
func (p *Process) PID() int { return p.pid }

// LogFile has the output of the process.
func (p *Process) LogFile() string { return p.logFile }

// Done is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Running reports whether the process has not ended.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// WaitReady waits until a GET of url has status 200. It fails if the process or ctx ends before. It does not verify certificates, because url is on
// the loopback interface.
func (p *Process) WaitReady(ctx context.Context, url string) error {
	transport := &http.Transport{
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // a health check of our child process
		DisableKeepAlives: true,
	}
	client := &http.Client{Timeout: 2 * time.Second, Transport: transport}
	return p.poll(ctx, func(ctx context.Context) bool {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return false
		}
		resp, err := client.Do(req)
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
}

// Stop sends SIGTERM to the process group, and SIGKILL after the grace period. It is not an error if the process has ended.
func (p *Process) Stop(grace time.Duration) error {
	if !p.Running() {
		return nil
	}
	if err := p.signal(syscall.SIGTERM); err != nil {
		return err
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-p.done:
		return nil
	case <-timer.C:
		return p.Kill()
	}
}

// Kill sends SIGKILL to the process group and waits until the process has ended.
func (p *Process) Kill() error {
	if err := p.signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	return nil
}

func (p *Process) signal(s syscall.Signal) error {
	if !p.Running() {
		return nil
	}
	if err := syscall.Kill(-p.pid, s); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("signal %v to %s (pid %d): %w", s, p.Name, p.pid, err)
	}
	return nil
}

// exit returns the exit status as an error.
func (p *Process) exit() error {
	if p.err == nil {
		return errors.New("exit status 0")
	}
	return p.err
}

// lastLog returns the last lines of the log, for error messages.
func (p *Process) lastLog() string {
	return fmt.Sprintf("the last lines of its log, %s:\n%s", p.logFile, Tail(p.logFile, 15))
}

// Tail returns the last n lines of a file, indented, or the error.
func Tail(file string, n int) string {
	const window = 16 << 10
	f, err := os.Open(file)
	if err != nil {
		return "    " + err.Error()
	}
	defer f.Close()
	size, err := f.Seek(0, 2)
	if err != nil {
		return "    " + err.Error()
	}
	buf := make([]byte, min(size, window))
	if _, err := f.ReadAt(buf, size-int64(len(buf))); err != nil {
		return "    " + err.Error()
	}
	lines := bytes.Split(bytes.TrimRight(buf, "\n"), []byte("\n"))
	lines = lines[max(0, len(lines)-n):]
	return "    " + string(bytes.Join(lines, []byte("\n    ")))
}
