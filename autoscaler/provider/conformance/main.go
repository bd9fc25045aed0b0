// Command conformance runs the conformance suite (package providertest) against the gRPC address of a provider in any
// language. It launches and terminates machines there, and prints the output of go test.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
)

// startTimeout is how long a provider may take to respond after a restart.
const startTimeout = 30 * time.Second

func main() {
	var config configv1alpha1.GRPCProvider
	var s providertest.Subject
	flag.StringVar(&config.Address, "address", "127.0.0.1:9444", "host:port of the provider")
	flag.BoolVar(&config.TLS.Insecure, "tls.insecure", false, "plain text")
	flag.StringVar(&config.TLS.CAFile, "tls.caFile", "", "authority of the provider's certificate; empty: the system's")
	flag.StringVar(&config.TLS.CertFile, "tls.certFile", "", "certificate of the autoscaler")
	flag.StringVar(&config.TLS.KeyFile, "tls.keyFile", "", "key of the certificate")
	flag.StringVar(&config.TLS.ServerName, "tls.serverName", "", "name in the provider's certificate; empty: that of the address")
	flag.StringVar(&s.Cluster, "cluster", "cluster-1", "id of the cluster that gets the machines")
	flag.StringVar(&s.Offering, "offering", "", "offering to launch; empty: any")
	flag.StringVar(&s.Domain, "domain", "", "domain to launch it in; empty: any")
	most := flag.Int("machines", 20, "how many machines may be launched; the suite launches all that the domain has")
	restart := flag.String("restart", "", "shell command that restarts the provider; empty: where the suite restarts it, only the connection is new")
	var node nodeCheck
	flag.StringVar(&node.kubeconfig, "kubeconfig", "", "kubeconfig of the cluster, to check the Node of a machine; empty: no Node is checked")
	flag.DurationVar(&node.timeout, "node-timeout", 10*time.Minute, "how long that Node may take to become Ready")
	testing.Init()
	if err := flag.Set("test.v", "true"); err != nil {
		log.Fatal(err)
	}
	flag.Parse()

	var p provider.Interface // on the newest connection
	s.New = func(t *testing.T) provider.Interface {
		command := exec.Command("sh", "-c", *restart)
		command.Stdout = os.Stdout
		command.Stderr = os.Stderr
		if err := command.Run(); err != nil {
			t.Fatalf("-restart %q: %v", *restart, err)
		}
		p = connect(t, &config, s.Cluster)
		return p
	}
	s.Existing = func(t *testing.T) (ids []string) {
		instances, err := p.List(t.Context(), s.Cluster)
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range instances {
			ids = append(ids, i.ID)
		}
		return ids
	}
	testing.Main(regexp.MatchString, []testing.InternalTest{{Name: "Conformance", F: func(t *testing.T) {
		request := choose(t, &s, *most)
		t.Run("the Node of a machine is as requested", func(t *testing.T) { node.run(t, s, request) })
		providertest.Run(t, func(t *testing.T, faults providertest.Faults) providertest.Subject {
			if faults.LaunchFailure != "" {
				t.Skip("left out: launches cannot be made to fail from here")
			}
			return s
		})
	}}}, nil, nil)
}

// connect waits until the provider lists the machines of the cluster.
func connect(t *testing.T, config *configv1alpha1.GRPCProvider, cluster string) provider.Interface {
	t.Helper()
	p, err := grpc.FromConfig(config, klog.Background())
	if err != nil {
		t.Fatal(err)
	}
	_ = wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, startTimeout, true, func(ctx context.Context) (bool, error) {
		_, err = p.List(ctx, cluster)
		return status.Code(err) != codes.Unavailable, nil
	})
	if err != nil {
		t.Fatalf("-address %s -cluster %s: %v", config.Address, cluster, err)
	}
	return p
}

// choose completes the subject with an offering and a domain of the provider, and returns a request for it without an ID.
func choose(t *testing.T, s *providertest.Subject, most int) provider.Request {
	t.Helper()
	p := providertest.Start(t, s.New(t))
	defer p.Stop()
	p.Next(provider.InventoryChanged, "")
	offerings, err := p.Offerings(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, o := range offerings {
		for _, d := range o.Domains {
			if d.Available >= 2 && int(d.Available) <= most && (s.Offering == "" || s.Offering == o.Name) && (s.Domain == "" || s.Domain == d.Name) {
				s.Offering = o.Name
				s.Domain = d.Name
				s.Stock = int(d.Available)
				s.Allocatable = o.Allocatable
				s.Labels = labels.Merge(o.Labels, d.Labels)
				return provider.Request{Ref: provider.Ref{Cluster: s.Cluster}, Offering: o.Name, Domain: d.Name, Labels: s.Labels, Taints: o.Taints,
					Allocatable: o.Allocatable, Template: o.TemplateFor(s.Cluster)}
			}
			found = append(found, fmt.Sprintf("%d of %s in %s", d.Available, o.Name, d.Name))
		}
	}
	t.Fatalf("-offering %q -domain %q -machines %d: no domain has from 2 to %d machines; offered: %q", s.Offering, s.Domain, most, most, found)
	return provider.Request{}
}
