package autoscalers

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/drover-sh/drover/internal/harness/link"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Replica is a replica of the autoscaler. Its connections, in both directions, use links that can be cut.
type Replica struct {
	Name string
	// Address at which clusters and other replicas reach it.
	Address string
	// listen, usage and cloud are addresses, and kubeconfig is a file.
	listen, usage, cloud, kubeconfig string

	links   []*link.Link
	spec    process.Spec
	process *process.Process
}

// StartReplica starts another shard.
func (f *Fleet) StartReplica(name string) *Replica {
	f.t.Helper()
	r := f.newReplica(name, f.cp.Kubeconfig())
	state, err := url.Parse(f.State)
	f.must(err)
	query := state.Query()
	storage, err := url.Parse(query.Get("endpoint"))
	f.must(err)
	query.Set("endpoint", "http://"+f.viaLink(r, storage.Host))
	state.RawQuery = query.Encode()
	f.run(r, fmt.Sprintf("state: %q\nsharding: {enabled: true, namespace: %s, kubeconfig: %q, member: %s, address: %q, leaveTimeout: 5s}",
		state, namespace, r.kubeconfig, name, r.Address))
	return r
}

// newReplica adds a replica that has the rights of a kubeconfig file, and does not start it.
func (f *Fleet) newReplica(name, rights string) *Replica {
	f.t.Helper()
	r := &Replica{Name: name, listen: f.freeAddress(), usage: f.freeAddress(), kubeconfig: f.path(name + ".kubeconfig")}
	r.Address = f.viaLink(r, r.listen)
	r.cloud = f.viaLink(r, f.Cloud.address)
	api, err := url.Parse(f.cp.Config().Host)
	f.must(err)
	kubeconfig, err := clientcmd.LoadFromFile(rights)
	f.must(err)
	apiLink := f.viaLink(r, api.Host)
	for _, cluster := range kubeconfig.Clusters {
		cluster.Server = "https://" + apiLink
	}
	f.must(clientcmd.WriteToFile(*kubeconfig, r.kubeconfig))
	f.Replicas = append(f.Replicas, r)
	return r
}

func (f *Fleet) freeAddress() string {
	f.t.Helper()
	port, err := process.FreePort()
	f.must(err)
	return fmt.Sprintf("127.0.0.1:%d", port)
}

// viaLink returns the address of a new link of the replica to target.
func (f *Fleet) viaLink(r *Replica, target string) string {
	f.t.Helper()
	l, err := link.New(target)
	f.must(err)
	f.t.Cleanup(l.Close)
	r.links = append(r.links, l)
	return l.Address()
}

// run starts the process of a replica, with some more fields in its configuration.
func (f *Fleet) run(r *Replica, fields string) {
	f.t.Helper()
	f.write(r.Name+".yaml", fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: %q
healthProbeBindAddress: "0"
metricsBindAddress: "0"
tls: {certFile: %q, keyFile: %q, clientCAFile: %q}
provider: {grpc: {address: %q, tls: {insecure: true}}}
policy: {surveyPeriod: 5s}
%s
`, r.listen, f.path("autoscaler.crt"), f.path("autoscaler.key"), f.path("ca.crt"), r.cloud, fields))
	r.spec = f.command("autoscaler", r.Name, f.path(r.Name+".yaml"))
	r.spec.Env = append(r.spec.Env, usageVariable+"="+r.usage)
	f.startProcess(r)
}

// command returns the command that runs this test binary in a role: see Main.
func (f *Fleet) command(role, name string, args ...string) process.Spec {
	f.t.Helper()
	own, err := os.Executable()
	if err != nil {
		f.t.Fatal(err)
	}
	return process.Spec{Name: name, Path: own, Args: args, Env: []string{roleVariable + "=" + role, "POD_NAME=", "POD_NAMESPACE=", "POD_UID="}}
}

func (f *Fleet) startProcess(r *Replica) {
	f.t.Helper()
	var err error
	if r.process, err = f.group.Start(r.spec); err != nil {
		f.t.Fatal(err)
	}
}

// Faults are the arguments of InjectFault. Each ends the process, or lasts until its Lease has expired.
var Faults = []string{"kill", "pause", "partition", "restart"}

// InjectFault causes a fault of a shard, and repairs it.
func (f *Fleet) InjectFault(r *Replica, fault string) {
	f.t.Helper()
	f.during(r, fault, func() {
		if fault != "restart" { // it has handed its clusters over before it ended
			f.waitForTakeover(r)
		}
	})
	if fault == "kill" || fault == "restart" {
		f.startProcess(r)
	}
}

// during causes one of Faults, and calls wait. After that, a suspended process continues and cut links work again.
func (f *Fleet) during(r *Replica, fault string, wait func()) {
	f.t.Helper()
	switch fault {
	case "kill":
		f.must(r.process.Kill())
	case "restart":
		f.StopReplica(r)
	case "pause":
		f.signal(r, syscall.SIGSTOP)
		defer f.signal(r, syscall.SIGCONT)
	case "partition":
		for _, l := range r.links {
			l.Cut()
			defer l.Heal()
		}
	}
	wait()
}

func (f *Fleet) signal(r *Replica, s syscall.Signal) {
	if err := syscall.Kill(-r.process.PID(), s); err != nil {
		f.t.Fatal(err)
	}
}

// Usage returns the resources that a replica uses.
func (f *Fleet) Usage(r *Replica) (u Usage) {
	f.t.Helper()
	answer, err := http.Get("http://" + r.usage)
	if err == nil {
		err = json.NewDecoder(answer.Body).Decode(&u)
		_ = answer.Body.Close()
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return u
}

func (f *Fleet) path(name string) string { return filepath.Join(f.dir, name) }

func (f *Fleet) write(name, content string) {
	f.t.Helper()
	if err := os.WriteFile(f.path(name), []byte(content), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// Eventually polls until check returns no error.
func (f *Fleet) Eventually(what string, check func(context.Context) error) {
	f.t.Helper()
	poller := polling.Poller{Interval: 100 * time.Millisecond, Timeout: waitTimeout}
	poller.Until(f.t, what, check)
}
