package main

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

const roleVariable = "DROVER_TEST_PROVIDER"

// TestMain runs the example if a test has started this binary again.
func TestMain(m *testing.M) {
	if os.Getenv(roleVariable) != "" {
		go exitWithParent()
		main()
	}
	os.Exit(m.Run())
}

// exitWithParent waits for the end of the standard input, so that no process is left if the test crashes.
func exitWithParent() {
	_, _ = io.Copy(io.Discard, os.Stdin)
	os.Exit(1)
}

// example is the program as a separate process.
type example struct {
	dir, address string
	args         []string
	output       io.Writer
	// process is nil while the example does not run.
	process *exec.Cmd
}

func start(t *testing.T, args ...string) *example {
	t.Helper()
	e := &example{dir: t.TempDir(), address: reserveAddress(t), output: t.Output()}
	writeCertificates(t, e.dir)
	e.args = append(args, "-listen", e.address, "-state", e.path("machines.json"),
		"-tls.certFile", e.path("server.crt"), "-tls.keyFile", e.path("server.key"), "-tls.clientCAFile", e.path("ca.crt"))
	t.Cleanup(func() { e.kill(t) })
	e.begin(t)
	return e
}

func (e *example) path(name string) string { return filepath.Join(e.dir, name) }

func (e *example) begin(t *testing.T) {
	t.Helper()
	self, err := os.Executable()
	must(t, err)
	cmd := exec.Command(self, e.args...)
	cmd.Env = append(os.Environ(), roleVariable+"=yes")
	cmd.Stderr = e.output
	_, err = cmd.StdinPipe()
	must(t, err)
	must(t, cmd.Start())
	e.process = cmd
}

func (e *example) kill(t *testing.T) {
	t.Helper()
	if e.process == nil {
		return
	}
	must(t, e.process.Process.Kill())
	_ = e.process.Wait() // it reports the signal
	e.process = nil
}

// reserveAddress returns an address on which the example can listen. An open connection keeps the system from giving its port to
// another test while the example restarts.
func reserveAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	address := listener.Addr().String()
	client, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	server, err := listener.Accept()
	must(t, err)
	t.Cleanup(func() { _ = server.Close() })
	return address
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
