package controlplane

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/drover-sh/drover/internal/harness/process"
)

// EtcdURL is the address of etcd, without TLS.
func (cp *ControlPlane) EtcdURL() string { return cp.env.ControlPlane.Etcd.URL.String() }

// PID returns the process id of "etcd" or "kube-apiserver".
func (cp *ControlPlane) PID(name string) (int, error) { return cp.group.WrappedPID(name) }

const apiServerName = "kube-apiserver"

// StopAPIServer kills kube-apiserver. RestartAPIServer starts it again.
func (cp *ControlPlane) StopAPIServer(ctx context.Context) error {
	cp.restarting.Lock()
	defer cp.restarting.Unlock()
	return cp.stopAPIServer(ctx)
}

func (cp *ControlPlane) stopAPIServer(ctx context.Context) (err error) {
	switch {
	case cp.apiServer != nil:
		err = cp.apiServer.Kill()
	case cp.apiServerArgs == nil:
		cp.apiServerArgs, err = cp.killFirstAPIServer(ctx)
	}
	if err != nil {
		return fmt.Errorf("stopping %s: %w", apiServerName, err)
	}
	return nil
}

// RestartAPIServer kills kube-apiserver, if it runs, starts it again on the same port, and waits until it is ready. The flags, as "--name=value",
// replace those of the same name, also at later restarts.
func (cp *ControlPlane) RestartAPIServer(ctx context.Context, flags ...string) error {
	cp.restarting.Lock()
	defer cp.restarting.Unlock()
	if err := cp.stopAPIServer(ctx); err != nil {
		return err
	}
	cp.apiServerArgs = replaceFlags(cp.apiServerArgs, flags)
	path, err := Binary(apiServerName)
	if err != nil {
		return err
	}
	cp.apiServer, err = cp.group.Start(process.Spec{Name: apiServerName, Path: path, Args: cp.apiServerArgs})
	if err != nil {
		return err
	}
	return cp.apiServer.WaitReady(ctx, strings.TrimSuffix(cp.config.Host, "/")+"/readyz")
}

// replaceFlags adds flags to args, and removes the old values.
func replaceFlags(args, flags []string) []string {
	for _, flag := range flags {
		name, _, _ := strings.Cut(flag, "=")
		args = slices.DeleteFunc(args, func(arg string) bool { return arg == name || strings.HasPrefix(arg, name+"=") })
	}
	return append(args, flags...)
}

// killFirstAPIServer kills the process that envtest has started, and returns its arguments.
func (cp *ControlPlane) killFirstAPIServer(ctx context.Context) ([]string, error) {
	pid, err := cp.group.WrappedPID(apiServerName)
	if err != nil {
		return nil, err
	}
	line, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline"))
	if err != nil {
		return nil, err
	}
	args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")[1:]
	if err := syscall.Kill(-pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return nil, fmt.Errorf("pid %d: %w", pid, err)
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for { // until envtest has called Wait
		if err := syscall.Kill(pid, 0); errors.Is(err, syscall.ESRCH) {
			return args, nil
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("pid %d does not end: %w", pid, context.Cause(ctx))
		case <-tick.C:
		}
	}
}
