package nodes

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

var (
	gateway = flag.String("gateway", "", "the address of this machine in the network of the kind cluster")
	started = time.Now()
)

// Paths are from the root of the repository.
const (
	testdata = "test/nodes/testdata/"
	dir      = "bin/kind/nodes/"
)

// patience bounds each wait.
const patience = 6 * time.Minute

func say(format string, args ...any) {
	fmt.Printf("\n[%s] %s\n", time.Since(started).Round(time.Second), fmt.Sprintf(format, args...))
}

// try runs a command line that has no quotes. Further arguments may have spaces.
func try(line string, more ...string) (string, error) {
	args := append(strings.Fields(line), more...)
	cmd := exec.Command(args[0], args[1:]...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", line, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func read(t *testing.T, line string, more ...string) string {
	t.Helper()
	out, err := try(line, more...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// do prints a command and runs it.
func do(t *testing.T, line string, more ...string) string {
	t.Helper()
	fmt.Println("$", line, strings.Join(more, " "))
	return read(t, line, more...)
}

// show also prints its output.
func show(t *testing.T, line string) {
	t.Helper()
	fmt.Println(do(t, line))
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	poller := polling.Poller{Interval: 2 * time.Second, Timeout: patience}
	poller.UntilTrue(t, what, holds)
}

// await runs kubectl wait.
func await(t *testing.T, condition, objects string) {
	t.Helper()
	read(t, fmt.Sprintf("kubectl wait --timeout=%s --for=%s %s", patience, condition, objects))
}

func engine() string { return os.Getenv("KIND_EXPERIMENTAL_PROVIDER") }

func address() string { return net.JoinHostPort(*gateway, "9444") }

// useCluster makes the root of the repository the working directory, and describes the cluster after a failure.
func useCluster(t *testing.T) {
	t.Helper()
	if *gateway == "" {
		t.Skip("needs a kind cluster: make test-nodes")
	}
	t.Chdir("../..")
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		for _, line := range []string{"kubectl get nodes,upcomingnodes,pods -A -o wide", "kubectl logs -n fleet-system --tail=40 deployment/drover-manager",
			"kubectl logs -n fleet-system --tail=40 -l app.kubernetes.io/name=drover-autoscaler"} {
			t.Log(try(line))
		}
	})
}

// install installs Kueue and Drover, unless an earlier test has.
func install(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(dir + "tls"); err == nil {
		return
	}
	kueue, err := controlplane.ModuleDir(".", "sigs.k8s.io/kueue")
	if err != nil {
		t.Fatal(err)
	}
	read(t, "kubectl taint --overwrite node drover-control-plane node-role.kubernetes.io/control-plane:NoSchedule")
	do(t, "helm install -n kueue-system --create-namespace -f test/integration/testdata/kueue-values.yaml kueue", filepath.Join(kueue, "charts/kueue"))
	do(t, "helm install drover manifests/chart --wait -f "+testdata+"values.yaml --set grpc.address="+address())
	do(t, "bin/drover-certificates provider --host "+*gateway+" --dir "+dir+"tls")
	await(t, "condition=Available", "-n kueue-system deployment/kueue-controller-manager")
}

// provider is a running drover-provider-command.
type provider struct{ *process.Process }

func providerFlags(scripts, offerings, state string) string {
	return fmt.Sprintf("--launch examples/machines/%s/launch --terminate examples/machines/%[1]s/terminate --list examples/machines/%[1]s/list "+
		"--offerings %s --state %s", scripts, testdata+offerings, dir+state)
}

// startProvider starts a provider with the scripts of an example. Further flags replace those for the scripts.
func startProvider(t *testing.T, scripts, offerings string, more ...string) provider {
	t.Helper()
	group, err := process.NewGroup(dir + t.Name())
	if err != nil {
		t.Fatal(err)
	}
	flags := providerFlags(scripts, offerings, t.Name()+"/state") +
		fmt.Sprintf(" --listen %s --tls.certFile %stls/tls.crt --tls.keyFile %[2]stls/tls.key --tls.clientCAFile %[2]stls/ca.crt", address(), dir)
	flags = strings.Join(append([]string{flags}, more...), " ")
	fmt.Println("$ bin/drover-provider-command", flags, "&")
	p, err := group.Start(process.Spec{Name: "provider", Path: "bin/drover-provider-command", Args: strings.Fields(flags)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := group.Stop(time.Minute); err != nil || t.Failed() {
			t.Error(err, process.Tail(p.LogFile(), 30))
		}
	})
	return provider{p}
}

// machines returns the machines in the lines of the log that have this text, in their order.
func (p provider) machines(text string) (ids []string) {
	log, _ := os.ReadFile(p.LogFile()) // Start has created it
	for _, match := range regexp.MustCompile(text+`" machine="([^"]+)"`).FindAllStringSubmatch(string(log), -1) {
		if !slices.Contains(ids, match[1]) {
			ids = append(ids, match[1])
		}
	}
	return ids
}

// launches returns the machines whose launch command has run, also if they were cancelled.
func (p provider) launches() []string { return p.machines("/launch") }

// existing returns those that have not ended.
func (p provider) existing() []string {
	ended := p.machines("(?:Terminated|LaunchFailed)")
	return slices.DeleteFunc(p.launches(), func(id string) bool { return slices.Contains(ended, id) })
}

func (p provider) expectLaunches(t *testing.T, want int) {
	t.Helper()
	if got := p.launches(); len(got) != want {
		t.Errorf("launches %v, want %d", got, want)
	}
}
