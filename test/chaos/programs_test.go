package chaos

import (
	"fmt"
	"net/url"
	"os"
	"sync"
	"syscall"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/drover-sh/drover/internal/harness/link"
	"github.com/drover-sh/drover/internal/harness/process"
)

// A program is a replica of the coordinator or the controller. Like kubelet, it restarts the process when it exits, except during
// a fault.
type program struct {
	c    *cluster
	name string
	spec func(life int) process.Spec

	mu      sync.Mutex
	process *process.Process
	down    bool
	lives   int
}

func (p *program) start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.down = false
	p.launch()
}

// launch starts the next process. The caller holds the lock.
func (p *program) launch() {
	p.lives++
	spec := p.spec(p.lives)
	spec.Env = append(spec.Env, "POD_NAME=", "POD_NAMESPACE=", "POD_UID=", "CONTAINER_NAME=") // not in a Pod
	next, err := p.c.group.Start(spec)
	if err != nil {
		p.c.t.Errorf("%v", err) // not Fatal, which must be called from the goroutine of the test
		return
	}
	p.process = next
	go p.keep(next)
}

// keep restarts the process when it exits unexpectedly.
func (p *program) keep(life *process.Process) {
	<-life.Done()
	pause(p.c.t.Context(), time.Second)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.down || p.process != life || p.c.ending.Load() || p.c.t.Context().Err() != nil {
		return
	}
	p.c.note(p.name, "exited")
	p.launch()
}

// markDown prevents a restart, and returns the process.
func (p *program) markDown() *process.Process {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.down = true
	return p.process
}

func (p *program) kill() { _ = p.markDown().Kill() }

func (p *program) stop() { _ = p.markDown().Stop(30 * time.Second) }

func (p *program) signal(s syscall.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = syscall.Kill(-p.process.PID(), s)
}

func (p *program) life() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lives
}

// launch runs a program once.
func (c *cluster) launch(spec process.Spec) *process.Process {
	p, err := c.group.Start(spec)
	if err != nil {
		c.t.Errorf("%v", err)
	}
	return p
}

// newCoordinator starts a coordinator.
func (c *cluster) newCoordinator(i int) *program {
	name := fmt.Sprintf("coordinator-%d", i)
	config := fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: CoordinatorConfiguration
namespace: %s
metricsBindAddress: "0"
healthProbeBindAddress: "0"
webhook: {bindAddress: "127.0.0.1:%d", certFile: %q, keyFile: %q, register: true, caFile: %q, address: %q}
backfill: {qps: 1000, burst: 1000}
leaderElection: {leaseDuration: 4s, renewDeadline: 3s, retryPeriod: 500ms}
`, system, c.admission.ports[i], c.admission.cert(), c.admission.key(), c.admission.caFile(), c.admission.address)
	if err := os.WriteFile(c.path(name+".yaml"), []byte(config), 0o644); err != nil {
		c.t.Fatal(err)
	}
	p := &program{c: c, name: name, spec: func(int) process.Spec {
		return process.Spec{Name: name, Path: c.coordinatorPath,
			Args: []string{"--config", c.path(name + ".yaml"), "--kubeconfig", c.coordinator, "-v", "1"}}
	}}
	p.start()
	return p
}

// A member is a replica of the sample controller, with its own network connection.
type member struct {
	*program
	link  *link.Link
	proxy *slowProxy
}

func (c *cluster) newMember(i int) *member {
	c.t.Helper()
	api, err := url.Parse(c.cp.Config().Host)
	if err != nil {
		c.t.Fatal(err)
	}
	m := &member{proxy: newSlowProxy(c.t, api, c.cp.Config().CAData, c.admission.cert(), c.admission.key(), c.store)}
	m.link = newLink(c.t, m.proxy.address())
	name := fmt.Sprintf("member-%d", i)
	config, err := clientcmd.LoadFromFile(c.controller)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, cluster := range config.Clusters {
		cluster.Server = "https://" + m.link.Address()
		cluster.CertificateAuthorityData = c.admission.ca
	}
	kubeconfig := c.path(name + ".kubeconfig")
	if err := clientcmd.WriteToFile(*config, kubeconfig); err != nil {
		c.t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		c.t.Fatal(err)
	}
	m.program = &program{c: c, name: name, spec: func(life int) process.Spec {
		return process.Spec{Name: name, Path: self, Env: []string{asMember + "=1"}, Args: []string{
			"--kubeconfig", kubeconfig, "--member", name, "--record", m.record(life), "--work", c.work.String(), "--workers", fmt.Sprint(c.workers),
		}}
	}}
	m.start()
	return m
}

func (m *member) record(life int) string {
	return m.c.path(fmt.Sprintf("%s-life-%d.jsonl", m.name, life))
}
