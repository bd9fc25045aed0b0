package adoption

import (
	"context"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

// replicas are the names that replicas may have.
var replicas = []string{"old", "a", "b", "c"}

// startReplica starts a program of the upstream, and waits until it is ready. env is added to its environment.
func (c *cluster) startReplica(name, program string, env ...string) {
	c.t.Helper()
	health := address(c.port())
	args := c.upstream.setup.arguments(c, name, health)
	args = append(args, "--kubeconfig="+c.kubeconfig(name))
	env = append(env, "DROVER_WATCH_GROUP="+c.upstream.name, "POD_NAME="+name, "POD_NAMESPACE="+c.namespace(), "POD_UID="+name,
		"CONTAINER_NAME=manager")
	p, err := c.group.Start(process.Spec{Name: name, Path: program, Args: args, Env: env})
	if err != nil {
		c.t.Fatal(err)
	}
	c.running[name] = p
	c.upstream.setup.mount(c)
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	if err := p.WaitReady(ctx, "http://"+health+"/readyz"); err != nil {
		c.t.Fatal(err)
	}
}

// kubeconfig writes the kubeconfig of a replica, which has the rights of the upstream's ServiceAccount.
func (c *cluster) kubeconfig(replica string) string {
	c.t.Helper()
	direct, err := c.plane.KubeconfigForServiceAccount(c.t.Context(), c.namespace(), c.upstream.serviceAccount)
	if err != nil {
		c.t.Fatal(err)
	}
	if c.proxy == nil {
		return direct
	}
	config, err := clientcmd.LoadFromFile(direct)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, server := range config.Clusters {
		server.Server = c.proxy.URL
		server.CertificateAuthorityData = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.proxy.Certificate().Raw})
	}
	file := filepath.Join(c.dir, replica+".kubeconfig")
	if err := clientcmd.WriteToFile(*config, file); err != nil {
		c.t.Fatal(err)
	}
	return file
}

// stop stops a replica gracefully; kill does not.
func (c *cluster) stop(name string) { c.end(name, c.running[name].Stop(30*time.Second)) }
func (c *cluster) kill(name string) { c.end(name, c.running[name].Kill()) }

func (c *cluster) end(name string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
	delete(c.running, name)
}

// awaitSharding waits until a replica has logged that the upstream's main controller is sharded. All other checks would also pass if
// that controller ran on the leader.
func (c *cluster) awaitSharding(replica string) {
	c.t.Helper()
	sharded := regexp.MustCompile(`controller is sharded.*"controller": ?"` + c.upstream.controller + `"`)
	c.eventually(replica+" shards its main controller", func(context.Context) error {
		log, err := os.ReadFile(c.group.LogFile(replica))
		if err != nil {
			return err
		}
		return polling.Expect(sharded.Match(log), "the log has no line that matches "+sharded.String())
	})
}
