// Command provider is a complete provider to start from. Its machines are entries in a file. Replace these by calls to your
// infrastructure. provider.proto has the rules for a provider, and docs/guides/providers.md has a test.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"net"
	"os"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"
	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	providergrpc "github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/transport"
)

func main() {
	var tls configv1alpha1.ServerTLS
	p := &pool{machines: map[string]*machine{}}
	listen := flag.String("listen", "127.0.0.1:9444", "host:port of the gRPC server")
	flag.StringVar(&p.file, "state", "machines.json", "file with the machines")
	flag.DurationVar(&p.latency, "latency", 0, "how long a launch takes")
	flag.BoolVar(&tls.Insecure, "tls.insecure", false, "plain text, and any caller is accepted; for loopback only")
	flag.StringVar(&tls.CertFile, "tls.certFile", "", "certificate of the server")
	flag.StringVar(&tls.KeyFile, "tls.keyFile", "", "key of the certificate")
	flag.StringVar(&tls.ClientCAFile, "tls.clientCAFile", "", "authority of the autoscaler's certificate")
	flag.Parse()

	credentials, err := transport.ServerCredentials(tls)
	check(err)
	if data, err := os.ReadFile(p.file); !errors.Is(err, fs.ErrNotExist) {
		check(err)
		check(json.Unmarshal(data, &p.machines))
	}
	listener, err := net.Listen("tcp", *listen)
	check(err)
	server := grpc.NewServer(grpc.Creds(credentials))
	sink := providergrpc.Register(server, p)
	healthpb.RegisterHealthServer(server, health.NewServer())
	reflection.Register(server)
	go func() { check(p.Run(context.Background(), sink)) }()
	check(server.Serve(listener))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// offering is the only type of machine. There are eight, in one zone.
var offering = provider.Offering{InstanceType: "small", Offering: capacity.Offering{Name: "small", Cost: 0.1,
	Allocatable: capacity.Resources{corev1.ResourceCPU: 4000, corev1.ResourceMemory: 16 << 30, corev1.ResourcePods: 110},
	Domains:     []capacity.Domain{{Name: "zone-a", Labels: map[string]string{corev1.LabelTopologyZone: "zone-a"}, Available: 8}},
}}

// machine is a requested machine.
type machine struct {
	provider.Request
	// State is the type of the last event of the machine. Empty: it is being launched.
	State provider.EventType
	Since time.Time
	// Message is the reason of a failed launch.
	Message string
	// Announce: the last event must be sent, possibly for a second time.
	Announce bool
}

func (m *machine) exists() bool { return m.State == "" || m.State == provider.Launched }

// pool implements provider.Interface.
type pool struct {
	file    string
	latency time.Duration

	mu sync.Mutex
	// machines by id. Terminated ones are kept for an hour, so that a late request does not launch them again.
	machines map[string]*machine
}

// save replaces the file atomically, so that it is complete even if the process is killed.
func (p *pool) save() error {
	data, err := json.Marshal(p.machines)
	if err == nil {
		err = os.WriteFile(p.file+".new", data, 0o600)
	}
	if err == nil {
		err = os.Rename(p.file+".new", p.file)
	}
	return err
}

// Launch reserves all machines of a group or none. Run completes the launch.
func (p *pool) Launch(_ context.Context, requests ...provider.Request) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	groups := map[string][]provider.Request{}
	for _, r := range requests {
		if known := p.machines[r.ID]; known != nil {
			known.Announce = known.State != ""
		} else {
			groups[cmp.Or(r.Group, r.ID)] = append(groups[cmp.Or(r.Group, r.ID)], r)
		}
	}
	for _, group := range groups {
		state, why := provider.EventType(""), p.refusal(group)
		if why != "" {
			state = provider.LaunchFailed
		}
		for _, r := range group {
			p.machines[r.ID] = &machine{Request: r, State: state, Since: time.Now(), Message: why, Announce: why != ""}
		}
	}
	return p.save()
}

// refusal returns the reason why a group cannot be launched, or "".
func (p *pool) refusal(group []provider.Request) string {
	domain, used := offering.Domains[0], 0
	for _, m := range p.machines {
		if m.exists() {
			used++
		}
	}
	if r := group[0]; r.Offering != offering.Name || r.Domain != domain.Name {
		return fmt.Sprintf("%s is not offered in %s", r.Offering, r.Domain)
	} else if used+len(group) > int(domain.Available) {
		return fmt.Sprintf("%d of %d machines are in use", used, domain.Available)
	}
	return ""
}

// Terminate terminates a machine. It also stores unknown ids, because their launch request may arrive later.
func (p *pool) Terminate(_ context.Context, ref provider.Ref) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.machines[ref.ID] = &machine{Request: provider.Request{Ref: ref}, State: provider.Terminated, Since: time.Now(), Announce: true}
	return p.save()
}

// List returns the machines of a cluster.
func (p *pool) List(_ context.Context, cluster string) (instances []provider.Instance, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.machines {
		if m.Cluster == cluster && m.exists() {
			instances = append(instances, provider.Instance{Request: m.Request, Launched: m.State == provider.Launched,
				ProviderID: "example://" + m.ID, NodeName: m.ID})
		}
	}
	return instances, nil
}

// Offerings returns what can be launched.
func (p *pool) Offerings(context.Context) ([]provider.Offering, error) {
	return []provider.Offering{offering}, nil
}

// Run completes launches. It saves each change before it sends the event.
func (p *pool) Run(ctx context.Context, sink func(provider.Event)) error {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		p.mu.Lock()
		var changed []*machine
		for id, m := range p.machines {
			if m.State == "" && time.Since(m.Since) >= p.latency {
				m.State, m.Announce = provider.Launched, true
			}
			if m.Announce {
				changed = append(changed, m)
			} else if !m.exists() && time.Since(m.Since) > time.Hour {
				delete(p.machines, id)
			}
		}
		if len(changed) > 0 {
			check(p.save())
		}
		for _, m := range changed {
			m.Announce = false
			sink(provider.Event{Type: m.State, Ref: m.Ref, ProviderID: "example://" + m.ID, NodeName: m.ID, Message: m.Message})
		}
		p.mu.Unlock()
	}
	return ctx.Err()
}
