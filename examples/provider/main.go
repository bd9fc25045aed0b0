// Command provider is a complete provider to start from. Its machines are entries in a file. Call your infrastructure in
// pool.work, and in pool.List to find machines that have died.
// provider.proto has the rules for a provider, and docs/providers.md has a test.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"log"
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
	listener, err := transport.Listen(*listen, tls)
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
	// Ending: it has to be terminated. It is listed, and uses stock, until that is done.
	Ending bool
	// busy: a worker has it.
	busy bool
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
		state := provider.EventType("")
		why := p.refusal(group)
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
	var used int32
	for _, m := range p.machines {
		if m.exists() {
			used++
		}
	}
	return provider.Refusal([]provider.Offering{offering}, &group[0], used, int32(len(group)))
}

// Terminate marks a machine for Run. It also stores unknown ids, because their launch request may arrive later.
func (p *pool) Terminate(_ context.Context, ref provider.Ref) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.machines[ref.ID]; m != nil && m.exists() {
		m.Ending = true
		return p.save()
	}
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

// Run starts a worker for each launch and termination. It saves each change before it sends the event.
func (p *pool) Run(ctx context.Context, sink func(provider.Event)) error {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		p.mu.Lock()
		var changed []*machine
		for id, m := range p.machines {
			if !m.busy && (m.State == "" || (m.Ending && m.exists())) {
				m.busy = true
				go p.work(m, m.Ending)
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

// work launches or terminates a machine. It holds no lock meanwhile, as calls have to be answered within five seconds. After a restart it runs
// again, so it has to find the machine by its ID.
func (p *pool) work(m *machine, terminate bool) {
	result := provider.Terminated
	if !terminate {
		// Start a kubelet here, with m.Labels in --node-labels, m.Taints in --register-with-taints, and --provider-id=example://ID.
		time.Sleep(p.latency)
		result = provider.Launched
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m.State = result
	m.Since = time.Now()
	m.Announce = true
	m.busy = false
}
