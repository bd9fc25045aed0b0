package karpenter

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/percluster"
)

// link runs the provider of one cluster of a fleet for as long as the API server answers. After an outage it starts a new one, as a restart
// of the autoscaler would. So nothing is decided with an outdated cache, and no call from before the outage is carried out.
type link struct {
	cluster string
	connect func(context.Context) (*connection, error)
	clock   clock.Clock
	log     logr.Logger

	mu sync.Mutex
	// Either current or failure is nil.
	current provider.Interface
	failure error
}

var errConnecting = errors.New("not connected yet")

// failedProbes is how many probes in a row have to fail. A single one may have met an API server that was shutting down.
const failedProbes = 2

// probePeriod is the pause between two probes, and between two attempts to connect.
const probePeriod = 3 * time.Second

func (l *link) get() (provider.Interface, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current, l.failure
}

func (l *link) set(current provider.Interface, failure error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current = current
	l.failure = failure
}

func (l *link) run(ctx context.Context, sink func(provider.Event)) {
	for ctx.Err() == nil {
		if c, err := l.connect(ctx); err != nil {
			l.lose(ctx, err, sink)
		} else {
			l.serve(ctx, c, sink)
		}
		l.pause(ctx)
	}
}

// serve returns when the cluster is lost, and its provider has stopped.
func (l *link) serve(ctx context.Context, c *connection, sink func(provider.Event)) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	l.set(c.provider, nil)
	running.Go(func() { _ = c.provider.Run(ctx, sink) }) // it ends only with ctx

	var announced bool
	for failures := 0; l.pause(ctx); {
		if err := c.probe(ctx); err != nil {
			failures++
			if failures == failedProbes {
				l.lose(ctx, err, sink)
				return
			}
			continue
		}
		failures = 0
		announced = announced || l.announce(ctx, c, sink)
	}
}

// announce asks the autoscaler to list the machines, if it can do so now.
func (l *link) announce(ctx context.Context, c *connection, sink func(provider.Event)) bool {
	if _, err := listWhenOffered(ctx, c.provider, l.cluster); err != nil {
		return false
	}
	l.log.Info("Serving the cluster")
	sink(l.changed())
	return true
}

func (l *link) lose(ctx context.Context, cause error, sink func(provider.Event)) {
	if ctx.Err() != nil { // a shutdown must not end the cluster's drains
		return
	}
	_, last := l.get()
	l.set(nil, fmt.Errorf("%w: %w", percluster.ErrUnreachable, cause))
	if !errors.Is(last, percluster.ErrUnreachable) {
		l.log.Error(cause, "No node is launched or removed in the cluster until it can be reached")
		sink(l.changed())
	}
}

func (l *link) changed() provider.Event {
	return provider.Event{Type: provider.InventoryChanged, Ref: provider.Ref{Cluster: l.cluster}}
}

// pause reports whether ctx has not ended.
func (l *link) pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-l.clock.After(probePeriod):
		return true
	}
}

// listWhenOffered is List, but fails until the NodePools are read. The cluster would otherwise be planned without their current rules.
func listWhenOffered(ctx context.Context, p provider.Interface, cluster string) ([]provider.Instance, error) {
	if _, err := p.Offerings(ctx); err != nil {
		return nil, err
	}
	return p.List(ctx, cluster)
}
