package grpc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2/ktesting"
	"k8s.io/utils/clock"

	pb "github.com/drover-sh/drover/api/rpc/provider/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// serve runs a server with a service, and returns a connection to it.
func serve(t *testing.T, register func(grpc.ServiceRegistrar)) *grpc.ClientConn {
	listener := bufconn.Listen(1 << 16)
	server := grpc.NewServer()
	register(server)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient("passthrough:provider", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return listener.Dial() }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func remote(t *testing.T, cloud *fake.Cloud) *Provider {
	return New(serve(t, func(server grpc.ServiceRegistrar) {
		p := cloud.Provider()
		sink := Register(server, p)
		ctx, cancel := context.WithCancel(context.Background())
		t.Cleanup(cancel)
		go func() { _ = p.Run(ctx, sink) }()
	}), ktesting.NewLogger(t, ktesting.DefaultConfig))
}

var small = provider.Offering{InstanceType: "s1", Availability: "Low", Template: "v2", Templates: map[string]string{"west": "v3"}, Offering: capacity.Offering{Name: "small", Cost: 1.5,
	Labels:      map[string]string{corev1.LabelInstanceTypeStable: "s1", corev1.LabelOSStable: "linux", corev1.LabelArchStable: "arm64"},
	Allocatable: capacity.Resources{corev1.ResourceCPU: 3920, corev1.ResourcePods: 110}, Atomic: true, ProvisioningTime: time.Minute,
	Taints:  []corev1.Taint{{Key: "gpu", Value: "yes", Effect: corev1.TaintEffectNoSchedule}},
	Domains: []capacity.Domain{{Name: "a", Labels: map[string]string{corev1.LabelTopologyZone: "a"}, Available: 8}}}}

// The fake provider passes the suite directly and behind gRPC.
func TestConformance(t *testing.T) {
	for name, connect := range map[string]func(*testing.T, *fake.Cloud) provider.Interface{
		"fake": func(_ *testing.T, cloud *fake.Cloud) provider.Interface { return cloud.Provider() },
		"gRPC": func(t *testing.T, cloud *fake.Cloud) provider.Interface { return remote(t, cloud) },
	} {
		t.Run(name, func(t *testing.T) {
			providertest.Run(t, func(_ *testing.T, faults providertest.Faults) providertest.Subject {
				return subject(faults, connect)
			})
		})
	}
}

func subject(faults providertest.Faults, connect func(*testing.T, *fake.Cloud) provider.Interface) providertest.Subject {
	cloud := fake.NewCloud(clock.RealClock{}, small)
	if faults.Slow {
		cloud.Latency = time.Second
	}
	if faults.LaunchFailure != "" {
		cloud.Fail = func(provider.Request) string { return faults.LaunchFailure }
	}
	return providertest.Subject{
		New:     func(t *testing.T) provider.Interface { return connect(t, cloud) },
		Cluster: "east", Offering: "small", Domain: "a", Stock: 8,
		Existing: func(*testing.T) (ids []string) {
			for _, m := range cloud.Machines() {
				ids = append(ids, m.ID)
			}
			return ids
		},
		Delete:    func(_ *testing.T, id string) { cloud.Delete(id) },
		Interrupt: func(_ *testing.T, id string) { cloud.Interrupt(id) },
	}
}

// said is a provider with fixed results that records its calls.
type said struct {
	provider.Interface
	instances []provider.Instance
	offerings []provider.Offering
	err       error
	launched  []provider.Request
	ended     provider.Ref
	send      func(provider.Event)
}

func (s *said) connect(t *testing.T) *providertest.Process {
	return providertest.Start(t, New(serve(t, func(server grpc.ServiceRegistrar) { s.send = Register(server, s) }), ktesting.NewLogger(t, ktesting.DefaultConfig)))
}

func (s *said) Launch(_ context.Context, r ...provider.Request) error {
	s.launched = append(s.launched, r...)
	return s.err
}

func (s *said) Terminate(_ context.Context, ref provider.Ref) error {
	s.ended = ref
	s.send(provider.Event{Type: provider.Terminated, Ref: ref, ProviderID: "p", NodeName: "n", Message: "why"})
	return s.err
}

func (s *said) List(context.Context, string) ([]provider.Instance, error) { return s.instances, s.err }

func (s *said) Offerings(context.Context) ([]provider.Offering, error) { return s.offerings, s.err }

func TestAllFieldsAreConverted(t *testing.T) {
	request := provider.Request{Ref: provider.Ref{ID: "m-1", Cluster: "east"}, Offering: "small", Domain: "a", Labels: small.Labels,
		Allocatable: small.Allocatable, Taints: small.Taints, RequestedAt: time.Unix(1e9, 5).UTC(), Group: "g", Template: "v1"}
	s := &said{offerings: []provider.Offering{small},
		instances: []provider.Instance{{Request: request, Launched: true, ProviderID: "p", NodeName: "n", Interrupted: true}}}
	p := s.connect(t)
	labelled := request
	labelled.Labels = maps.Clone(request.Labels)
	labelled.Labels["fleet.lucy.sh/provisioned"] = request.ID
	if err := p.Launch(t.Context(), request); err != nil || !reflect.DeepEqual(s.launched, []provider.Request{labelled}) {
		t.Errorf("launched %+v, %v, want %+v", s.launched, err, labelled)
	}
	if err := p.Terminate(t.Context(), request.Ref); err != nil || s.ended != request.Ref {
		t.Errorf("ended %+v, %v, want %+v", s.ended, err, request.Ref)
	}
	if got, err := p.List(t.Context(), "east"); err != nil || !reflect.DeepEqual(got, s.instances) {
		t.Errorf("listed %+v, %v, want %+v", got, err, s.instances)
	}

	want := provider.Event{Type: provider.Terminated, Ref: request.Ref, ProviderID: "p", NodeName: "n", Message: "why"}
	if got := p.Next(provider.Terminated, request.ID); got != want {
		t.Errorf("got event %+v, want %+v", got, want)
	}
	if got, err := p.Offerings(t.Context()); err != nil || !reflect.DeepEqual(got, s.offerings) {
		t.Errorf("offered %+v, %v, want %+v", got, err, s.offerings)
	}
}

// Terminate sends its event before it returns, and Run has only started.
func TestTheEventOfTheFirstCallIsNotLost(t *testing.T) {
	for range 20 {
		p := (&said{}).connect(t)
		if err := p.Terminate(t.Context(), provider.Ref{ID: "m"}); err != nil {
			t.Fatal(err)
		}
		p.Next(provider.Terminated, "m")
	}
}

func TestErrors(t *testing.T) {
	for _, test := range []struct {
		err     error
		unknown bool
	}{
		{errors.New("try again"), false},
		{fmt.Errorf("cluster %q: %w", "west", provider.ErrUnknownCluster), true},
	} {
		p := (&said{err: test.err}).connect(t)
		_, listed := p.List(t.Context(), "west")
		for call, err := range map[string]error{"Launch": p.Launch(t.Context(), provider.Request{Ref: provider.Ref{ID: "m"}}),
			"Terminate": p.Terminate(t.Context(), provider.Ref{ID: "m"}), "List": listed} {
			if err == nil || errors.Is(err, provider.ErrUnknownCluster) != test.unknown || !strings.Contains(err.Error(), test.err.Error()) {
				t.Errorf("%s: got %v, want %v", call, err, test.err)
			}
		}
	}
}

func TestInvalidRequestsAreRejected(t *testing.T) {
	s := &said{}
	client := pb.NewProviderClient(serve(t, func(server grpc.ServiceRegistrar) { Register(server, s) }))
	good := &pb.Machine{Id: "good"}
	for _, test := range []struct {
		machine *pb.Machine
		want    string
	}{
		{&pb.Machine{}, `machines[1].id: ""`},
		{&pb.Machine{Id: "A_1"}, `machines[1].id: "A_1"`},
		{&pb.Machine{Id: "m", Taints: []*pb.Taint{{Key: "k", Effect: "Never"}}}, `machines[1].taints[0].effect: "Never"`},
		{&pb.Machine{Id: "m", Allocatable: map[string]string{"cpu": "four"}}, `machines[1].allocatable: resources["cpu"]: "four"`},
	} {
		_, err := client.Launch(t.Context(), &pb.LaunchRequest{Machines: []*pb.Machine{good, test.machine}})
		if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want one with %s", err, test.want)
		}
	}
	if _, err := client.Terminate(t.Context(), &pb.TerminateRequest{}); status.Code(err) != codes.InvalidArgument {
		t.Errorf("Terminate without an id: got %v, want INVALID_ARGUMENT", err)
	}
	if len(s.launched) > 0 || s.ended != (provider.Ref{}) {
		t.Errorf("the provider was asked for %+v and %+v", s.launched, s.ended)
	}
}

func TestInvalidPartsOfAResponseAreIgnored(t *testing.T) {
	offering := func(name string, change func(*pb.Offering)) *pb.Offering {
		o := offeringTo(small)
		o.Name = name
		change(o)
		return o
	}
	offerings, err := offeringsFrom([]*pb.Offering{
		offering("first", func(*pb.Offering) {}),
		offering("second", func(o *pb.Offering) { o.Cost = -1 }),
		offering("third", func(o *pb.Offering) { o.Allocatable = map[string]string{"cpu": "four"} }),
		offering("last", func(*pb.Offering) {}),
	})
	if len(offerings) != 2 || offerings[0].Name != "first" || offerings[1].Name != "last" {
		t.Errorf("got offerings %+v, want the first and the last", offerings)
	}
	wantError(t, err, "offerings[1].cost: Invalid value: -1", `offerings[2].allocatable[cpu]: Invalid value: "four"`)

	machine := func(id, cluster, cpu string) *pb.Instance {
		return &pb.Instance{Machine: &pb.Machine{Id: id, Cluster: cluster, Allocatable: map[string]string{"cpu": cpu}}}
	}
	instances, err := instancesFrom("east", []*pb.Instance{machine("a", "east", "1"), machine("i_1", "east", "1"), machine("b", "west", "1"),
		machine("c", "east", "-1"), machine("d", "east", "1")})
	var ids []string
	for _, i := range instances {
		ids = append(ids, i.ID)
	}
	// Without c, the autoscaler would treat the machine as lost.
	if !reflect.DeepEqual(ids, []string{"a", "c", "d"}) {
		t.Errorf("listed %v, want a, c and d", ids)
	}
	wantError(t, err, `instances[1].machine.id: "i_1"`, `instances[2].machine.cluster: "west"`, `instances[3].machine.allocatable: resources["cpu"]: "-1"`)

	for _, test := range []struct {
		event *pb.Event
		want  string
	}{{&pb.Event{Type: "Exploded", Id: "m"}, `type: "Exploded"`}, {&pb.Event{Type: "Launched"}, `id: ""`}} {
		_, err := eventFrom(test.event)
		wantError(t, err, test.want)
	}
}

func wantError(t *testing.T, err error, want ...string) {
	t.Helper()
	for _, w := range want {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("got error %v, want one with %s", err, w)
		}
	}
}

func TestALaunchIsSplitBetweenGroups(t *testing.T) {
	var requests []provider.Request
	for i := range 30 {
		requests = append(requests, provider.Request{Ref: provider.Ref{ID: fmt.Sprint("m", i)}, Group: []string{"", "a", "b"}[i%3]})
	}
	calls := split(requests, 30)
	in := map[string]int{}
	seen := map[string]bool{}
	for i, call := range calls {
		for _, m := range call.GetMachines() {
			if other, known := in[m.GetGroup()]; known && other != i && m.GetGroup() != "" {
				t.Errorf("group %s is in the calls %d and %d", m.GetGroup(), other, i)
			}
			in[m.GetGroup()] = i
			seen[m.GetId()] = true
		}
	}
	if len(seen) != len(requests) || len(calls) < 5 {
		t.Errorf("%d machines in %d calls, want %d in at least 5", len(seen), len(calls), len(requests))
	}
}

// misled is a server that does not send the first event.
type misled struct{ pb.UnimplementedProviderServer }

func (misled) Watch(_ *pb.WatchRequest, stream grpc.ServerStreamingServer[pb.Event]) error {
	return stream.Send(&pb.Event{Type: "Launched", Id: "m"})
}

func TestTheFirstEventHasToBeInventoryChanged(t *testing.T) {
	p := New(serve(t, func(server grpc.ServiceRegistrar) { pb.RegisterProviderServer(server, misled{}) }), ktesting.NewLogger(t, ktesting.DefaultConfig))
	err := p.watch(t.Context(), func(e provider.Event) { t.Errorf("got %+v", e) })
	wantError(t, err, `type: "Launched": the first event must be InventoryChanged`)
}

// A lost stream is reopened. A slow one is closed instead of losing events, and the next one starts with InventoryChanged.
func TestASlowStreamIsClosed(t *testing.T) {
	var send func(provider.Event)
	p := New(serve(t, func(server grpc.ServiceRegistrar) { send = Register(server, &said{}) }), ktesting.NewLogger(t, ktesting.DefaultConfig))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var opened atomic.Int32
	_ = p.Run(ctx, func(e provider.Event) {
		if e.Type != provider.InventoryChanged {
			return
		}
		if opened.Add(1) == 4 {
			cancel()
		}
		for range 3 * maxBehind {
			send(provider.Event{Type: provider.Named, Ref: provider.Ref{ID: "m"}, Message: strings.Repeat("x", 100)})
		}
	})
	if opened.Load() < 4 {
		t.Errorf("the stream was opened %d times", opened.Load())
	}
}
