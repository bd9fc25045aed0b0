package karpenter

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/percluster"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// fleet serves several clusters, each with the provider for a single one. These share only what they know about reservations.
type fleet struct {
	config       *configv1alpha1.KarpenterProvider
	ids          []string
	links        map[string]*link
	reservations *reservations
}

var _ percluster.Offerings = &fleet{}

// newFleet reads no kubeconfig, so that a broken one does not stop the other clusters.
func newFleet(config *configv1alpha1.KarpenterProvider, log logr.Logger) (provider.Interface, error) {
	check := &claims{config: config, clock: clock.RealClock{}, log: log}
	if err := check.readFile(); err != nil {
		return nil, err
	}
	clusters := config.Clusters
	if config.Cluster != "" {
		clusters = append([]configv1alpha1.KarpenterCluster{{ID: config.Cluster, Kubeconfig: config.Kubeconfig}}, clusters...)
	}
	f := &fleet{config: config, links: map[string]*link{}, reservations: newReservations(config.Reservations, len(clusters))}
	for _, c := range clusters {
		l := &link{cluster: c.ID, clock: clock.RealClock{}, log: log.WithValues("cluster", c.ID), failure: errConnecting}
		l.connect = func(ctx context.Context) (*connection, error) {
			k := &claims{config: configOf(*config, c), clock: clock.RealClock{}, log: l.log, fleet: f.reservations, metricsService: c.MetricsService}
			return k.connect(ctx, c.ID != config.Cluster)
		}
		f.ids = append(f.ids, c.ID)
		f.links[c.ID] = l
	}
	return f, nil
}

// configOf returns the configuration of a provider that has only this cluster.
func configOf(config configv1alpha1.KarpenterProvider, c configv1alpha1.KarpenterCluster) *configv1alpha1.KarpenterProvider {
	config.Cluster = c.ID
	config.Kubeconfig = c.Kubeconfig
	config.Clusters = nil
	config.NodePools = cmp.Or(c.NodePools, config.NodePools)
	if c.NodeClass != nil {
		config.NodeClass = *c.NodeClass
	}
	if c.StartupTaints != nil {
		config.StartupTaints = c.StartupTaints
	}
	return &config
}

// of returns the provider of a cluster, if that can be reached.
func (f *fleet) of(cluster string) (provider.Interface, error) {
	l := f.links[cluster]
	if l == nil {
		return nil, fmt.Errorf("cluster %q: %w", cluster, provider.ErrUnknownCluster)
	}
	return l.get()
}

// Run implements provider.Interface.
func (f *fleet) Run(ctx context.Context, sink func(provider.Event)) error {
	var running sync.WaitGroup
	for _, l := range f.links {
		running.Go(func() { l.run(ctx, sink) })
	}
	running.Wait()
	return ctx.Err()
}

// Launch implements provider.Interface.
func (f *fleet) Launch(ctx context.Context, requests ...provider.Request) error {
	if len(requests) == 0 {
		return nil
	}
	p, err := f.of(requests[0].Cluster)
	if err != nil {
		return err
	}
	return p.Launch(ctx, requests...)
}

// Terminate implements provider.Interface.
func (f *fleet) Terminate(ctx context.Context, ref provider.Ref) error {
	p, err := f.of(ref.Cluster)
	if err != nil {
		return err
	}
	f.reservations.giveUp(ref)
	return p.Terminate(ctx, ref)
}

// List implements provider.Interface.
func (f *fleet) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	p, err := f.of(cluster)
	if err != nil {
		return nil, err
	}
	return listWhenOffered(ctx, p, cluster)
}

// Offerings implements provider.Interface. A cluster that is not configured has none.
func (f *fleet) Offerings(context.Context) ([]provider.Offering, error) { return nil, nil }

// Clusters implements percluster.Offerings.
func (f *fleet) Clusters() []string { return f.ids }

// OfferingsOf implements percluster.Offerings.
func (f *fleet) OfferingsOf(ctx context.Context, cluster string) ([]provider.Offering, bool) {
	p, err := f.of(cluster)
	if err != nil {
		return nil, false
	}
	offerings, err := p.Offerings(ctx)
	return offerings, err == nil
}

// Reservation implements percluster.Offerings. The offerings of a file have the same name in all clusters, and each has its own stock.
func (f *fleet) Reservation(offering string) string {
	if f.config.NodePools == nil {
		return ""
	}
	return nodepool.ReservationOf(offering)
}

// RollUpStored implements an optional method that the autoscaler calls.
func (f *fleet) RollUpStored(cluster string) {
	p, _ := f.of(cluster)
	if pools, is := p.(pooledProvider); is {
		pools.RollUpStored(cluster)
	}
}

// Metrics implements an optional method that the autoscaler calls. They have no label for the cluster, so further clusters have them
// only from their managers.
func (f *fleet) Metrics() prometheus.Collector {
	return prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		p, _ := f.of(f.config.Cluster)
		if pools, is := p.(pooledProvider); is {
			pools.Metrics().Collect(out)
		}
	})
}
