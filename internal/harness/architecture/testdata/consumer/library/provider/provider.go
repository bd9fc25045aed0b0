// Package provider is a user's provider of machines.
package provider

import (
	"context"
	"net"

	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	providergrpc "github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/transport"
)

func Serve(ctx context.Context, listener net.Listener) error {
	credentials, err := transport.ServerCredentials(configv1alpha1.ServerTLS{CertFile: "tls.crt", KeyFile: "tls.key", ClientCAFile: "ca.crt"})
	if err != nil {
		return err
	}
	server := grpc.NewServer(grpc.Creds(credentials))
	var p provider.Interface = &cloud{events: make(chan provider.Event)}
	go p.Run(ctx, providergrpc.Register(server, p))
	return server.Serve(listener)
}

type cloud struct{ events chan provider.Event }

func (c *cloud) Offerings(context.Context) ([]provider.Offering, error) {
	return []provider.Offering{{InstanceType: "small", Offering: capacity.Offering{
		Name: "small", Cost: 0.1, Allocatable: capacity.Resources{corev1.ResourceCPU: 4000},
		Domains: []capacity.Domain{{Name: "zone-a", Labels: map[string]string{corev1.LabelTopologyZone: "zone-a"}, Available: 8}},
	}}}, nil
}

func (c *cloud) Launch(_ context.Context, requests ...provider.Request) error {
	for _, r := range requests {
		if r.Offering != "small" || r.Domain != "zone-a" || r.Group != "" {
			c.events <- provider.Event{Type: provider.LaunchFailed, Ref: r.Ref, Message: "not offered"}
			continue
		}
		c.events <- provider.Event{Type: provider.Launched, Ref: r.Ref, ProviderID: "cloud://" + r.ID, NodeName: r.ID}
	}
	return nil
}

func (c *cloud) Terminate(_ context.Context, ref provider.Ref) error {
	c.events <- provider.Event{Type: provider.Terminated, Ref: ref}
	return nil
}

func (c *cloud) List(_ context.Context, cluster string) ([]provider.Instance, error) {
	return []provider.Instance{{Request: provider.Request{Ref: provider.Ref{ID: "m", Cluster: cluster}}, Launched: true, NodeName: "m"}}, nil
}

func (c *cloud) Run(ctx context.Context, sink func(provider.Event)) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case event := <-c.events:
			sink(event)
		}
	}
}
