package autoscalers

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
	providergrpc "github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// Cloud is the simulated cloud of all replicas. It records all launches.
type Cloud struct {
	*fake.Cloud
	// Refuses makes it refuse all launch calls.
	Refuses atomic.Bool
	address string
}

// refusingProvider is the provider of a Cloud.
type refusingProvider struct {
	provider.Interface
	cloud *Cloud
}

func (p refusingProvider) Launch(ctx context.Context, requests ...provider.Request) error {
	if p.cloud.Refuses.Load() {
		return errors.New("the cloud refuses all launches")
	}
	return p.Interface.Launch(ctx, requests...)
}

func startCloud(ctx context.Context) (*Cloud, error) {
	// The only instance type has room for one pod.
	cloud := fake.NewCloud(clock.RealClock{}, provider.Offering{InstanceType: "small", Availability: "High", Offering: capacity.Offering{
		Name: "small", Cost: 1, Labels: map[string]string{corev1.LabelInstanceTypeStable: "small"},
		Allocatable: capacity.Resources{corev1.ResourceCPU: 4000, corev1.ResourcePods: 110},
		Domains:     []capacity.Domain{{Name: "a", Labels: map[string]string{corev1.LabelTopologyZone: "a"}, Available: 10_000}}}})
	cloud.Latency = 500 * time.Millisecond
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	server := grpc.NewServer()
	p := cloud.Provider()
	out := &Cloud{Cloud: cloud, address: listener.Addr().String()}
	sink := providergrpc.Register(server, refusingProvider{Interface: p, cloud: out})
	go func() { _ = server.Serve(listener) }()
	go func() {
		_ = p.Run(ctx, sink)
		server.Stop()
	}()
	return out, nil
}
