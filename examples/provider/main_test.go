package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/wait"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	pb "github.com/drover-sh/drover/api/rpc/provider/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	providergrpc "github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
	"github.com/drover-sh/drover/transport"
)

func (e *example) tls(certificate string) configv1alpha1.ClientTLS {
	return configv1alpha1.ClientTLS{CAFile: e.path("ca.crt"), CertFile: e.path(certificate + ".crt"), KeyFile: e.path(certificate + ".key")}
}

// dial connects with a certificate, and waits until the example responds.
func (e *example) dial(t *testing.T, certificate string) *providergrpc.Provider {
	t.Helper()
	p, err := providergrpc.FromConfig(&configv1alpha1.GRPCProvider{Address: e.address, TLS: e.tls(certificate)}, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	until(t, func() bool {
		_, err := p.List(t.Context(), "east")
		return status.Code(err) != codes.Unavailable
	})
	return p
}

// until does not stop the test after a time-out, so that other goroutines can call it.
func until(t *testing.T, holds func() bool) {
	t.Helper()
	condition := func(context.Context) (bool, error) { return holds(), nil }
	if err := wait.PollUntilContextTimeout(t.Context(), 5*time.Millisecond, time.Minute, true, condition); err != nil {
		t.Error(err)
	}
}

// existing reads the example's file.
func (e *example) existing(t *testing.T) (ids []string) {
	t.Helper()
	data, err := os.ReadFile(e.path("machines.json"))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	var machines map[string]*machine
	if err := json.Unmarshal(data, &machines); len(data) > 0 && err != nil {
		t.Fatal(err)
	}
	for id, m := range machines {
		if m.exists() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// The example is killed for each restart.
func TestConformance(t *testing.T) {
	providertest.Run(t, func(t *testing.T, faults providertest.Faults) providertest.Subject {
		latency := "0s"
		if faults.Slow {
			latency = "1s"
		}
		e := start(t, "-latency", latency)
		if faults.LaunchFailure != "" { // all machines are in use
			var others []provider.Request
			for i := range offering.Domains[0].Available {
				others = append(others, provider.Request{Ref: provider.Ref{ID: fmt.Sprintf("other-%d", i), Cluster: "west"},
					Offering: offering.Name, Domain: offering.Domains[0].Name})
			}
			if err := e.dial(t, "autoscaler").Launch(t.Context(), others...); err != nil {
				t.Fatal(err)
			}
		}
		return providertest.Subject{
			New: func(t *testing.T) provider.Interface {
				e.kill(t)
				e.begin(t)
				return e.dial(t, "autoscaler")
			},
			Cluster: "east", Offering: offering.Name, Domain: offering.Domains[0].Name, Stock: int(offering.Domains[0].Available),
			Allocatable: offering.Allocatable, Existing: e.existing,
			Away: func(t *testing.T) func() {
				e.kill(t)
				return func() { e.begin(t) }
			},
		}
	})
}

// The test launches machines, and terminates some when there are more than four, while the example is killed repeatedly. Like the
// autoscaler, it repeats a call until it succeeds.
func TestNoMachineIsLostWhenKilled(t *testing.T) {
	e := start(t)
	p := e.dial(t, "autoscaler")
	var enough atomic.Bool
	var want []string
	var caller sync.WaitGroup
	caller.Go(func() {
		for i := 0; !enough.Load(); i++ {
			r := provider.Request{Ref: provider.Ref{ID: fmt.Sprintf("m-%05d", i), Cluster: "east"}, Offering: offering.Name, Domain: offering.Domains[0].Name}
			until(t, func() bool { return p.Launch(t.Context(), r) == nil })
			want = append(want, r.ID)
			if len(want) > 4 {
				until(t, func() bool { return p.Terminate(t.Context(), provider.Ref{ID: want[0], Cluster: "east"}) == nil })
				until(t, func() bool { return !slices.Contains(e.existing(t), want[0]) })
				want = want[1:]
			}
		}
	})
	for range 20 {
		e.kill(t)
		e.begin(t)
		e.dial(t, "autoscaler")
	}
	enough.Store(true)
	caller.Wait()
	if got := e.existing(t); !slices.Equal(got, want) {
		t.Errorf("machines %v exist, want %v", got, want)
	}
}

func TestOnlyTheAutoscalerMayCall(t *testing.T) {
	e := start(t)
	if _, err := e.dial(t, "autoscaler").List(t.Context(), "east"); err != nil {
		t.Error(err)
	}
	if _, err := e.dial(t, "cluster").List(t.Context(), "east"); status.Code(err) != codes.PermissionDenied {
		t.Errorf("with a cluster's certificate: got %v, want PERMISSION_DENIED", err)
	}
}

func TestHealthAndReflection(t *testing.T) {
	e := start(t)
	credentials, err := transport.ClientCredentials(e.tls("autoscaler"))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient(e.address, grpc.WithTransportCredentials(credentials))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	health, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{}, grpc.WaitForReady(true))
	if health.GetStatus() != healthpb.HealthCheckResponse_SERVING {
		t.Errorf("health: %v, %v", health, err)
	}
	stream, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(&reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{}}); err != nil {
		t.Fatal(err)
	}
	answer, err := stream.Recv()
	if !strings.Contains(answer.String(), pb.Provider_ServiceDesc.ServiceName) {
		t.Errorf("reflection: %v, %v", answer, err)
	}
}
