package autoscalers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/drover-sh/drover/internal/harness/link"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Replica is a replica of the autoscaler. Its connections, in both directions, use links that can be cut.
type Replica struct {
	Name string
	// Address at which clusters and other replicas reach it.
	Address string
	usage   string
	links   []*link.Link
	spec    process.Spec
	process *process.Process
}

// StartReplica starts another replica.
func (f *Fleet) StartReplica(name string) *Replica {
	f.t.Helper()
	r := &Replica{Name: name}
	viaLink := func(target string) string {
		l, err := link.New(target)
		if err != nil {
			f.t.Fatal(err)
		}
		f.t.Cleanup(l.Close)
		r.links = append(r.links, l)
		return l.Address()
	}
	port, err := process.FreePort()
	if err != nil {
		f.t.Fatal(err)
	}
	usage, err := process.FreePort()
	if err != nil {
		f.t.Fatal(err)
	}
	listen := fmt.Sprintf("127.0.0.1:%d", port)
	r.usage = fmt.Sprintf("127.0.0.1:%d", usage)
	r.Address = viaLink(listen)

	api, err := url.Parse(f.cp.Config().Host)
	if err != nil {
		f.t.Fatal(err)
	}
	kubeconfig, err := clientcmd.LoadFromFile(f.cp.Kubeconfig())
	if err != nil {
		f.t.Fatal(err)
	}
	apiLink := viaLink(api.Host)
	for _, cluster := range kubeconfig.Clusters {
		cluster.Server = "https://" + apiLink
	}
	if err := clientcmd.WriteToFile(*kubeconfig, f.path(name+".kubeconfig")); err != nil {
		f.t.Fatal(err)
	}

	state, err := url.Parse(f.State)
	if err != nil {
		f.t.Fatal(err)
	}
	query := state.Query()
	storage, err := url.Parse(query.Get("endpoint"))
	if err != nil {
		f.t.Fatal(err)
	}
	query.Set("endpoint", "http://"+viaLink(storage.Host))
	state.RawQuery = query.Encode()

	f.write(name+".yaml", fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: %q
healthProbeBindAddress: "0"
metricsBindAddress: "0"
tls: {certFile: %q, keyFile: %q, clientCAFile: %q}
state: %q
sharding: {enabled: true, namespace: %s, kubeconfig: %q, member: %s, address: %q, leaveTimeout: 5s}
provider: {grpc: {address: %q, tls: {insecure: true}}}
policy: {surveyPeriod: 5s}
`, listen, f.path("autoscaler.crt"), f.path("autoscaler.key"), f.path("ca.crt"), state, namespace, f.path(name+".kubeconfig"), name, r.Address,
		viaLink(f.Cloud.address)))
	r.spec = f.command("autoscaler", name, f.path(name+".yaml"))
	r.spec.Env = append(r.spec.Env, usageVariable+"="+r.usage)
	f.startProcess(r)
	f.Replicas = append(f.Replicas, r)
	return r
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

// InjectFault causes a fault of a replica, and repairs it.
func (f *Fleet) InjectFault(r *Replica, fault string) {
	f.t.Helper()
	switch fault {
	case "kill":
		if err := r.process.Kill(); err != nil {
			f.t.Fatal(err)
		}
		f.waitForTakeover(r)
		f.startProcess(r)
	case "restart":
		if err := r.process.Stop(waitTimeout); err != nil {
			f.t.Errorf("stopping %s: %v", r.Name, err)
		}
		f.startProcess(r)
	case "pause":
		f.signal(r, syscall.SIGSTOP)
		f.waitForTakeover(r)
		f.signal(r, syscall.SIGCONT)
	case "partition":
		for _, l := range r.links {
			l.Cut()
		}
		f.waitForTakeover(r)
		for _, l := range r.links {
			l.Heal()
		}
	}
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
	ctx, cancel := context.WithTimeout(f.t.Context(), waitTimeout)
	defer cancel()
	for {
		err := check(ctx)
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			f.t.Fatalf("timeout while waiting until %s: %v", what, errors.Join(err, ctx.Err()))
		case <-time.After(100 * time.Millisecond):
		}
	}
}
