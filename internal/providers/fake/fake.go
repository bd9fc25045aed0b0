// Package fake is an in-memory cloud for tests of the autoscaler, the conformance suite and other providers. It changes only
// in Tick, which Provider.Run calls periodically.
//
// Start reading at Cloud.
package fake

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Cloud is the infrastructure. It remains when a provider is restarted.
type Cloud struct {
	Clock clock.Clock
	// Latency of a launch.
	Latency time.Duration
	// Events returns how often an event is delivered; nil: once.
	Events func(provider.Event) int
	// Unknown has the clusters that the provider is not configured for.
	Unknown map[string]bool
	// Fail returns why a launch fails; empty: it succeeds.
	Fail func(provider.Request) string

	mu        sync.Mutex
	offerings []provider.Offering
	machines  map[string]*machine
	launched  []string
	ended     map[string]bool
	sink      func(provider.Event)
	pending   []provider.Event
}

type machine struct {
	provider.Request
	dueAt                         time.Time
	launched, ending, interrupted bool
}

// NewCloud returns an empty cloud with these offerings.
func NewCloud(c clock.Clock, offerings ...provider.Offering) *Cloud {
	return &Cloud{Clock: c, offerings: offerings, machines: map[string]*machine{}, ended: map[string]bool{}}
}

// SetOfferings changes the offerings.
func (c *Cloud) SetOfferings(offerings ...provider.Offering) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offerings = offerings
}

// Launched returns the IDs of all machines that were ever launched, in this order.
func (c *Cloud) Launched() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.launched)
}

// Machines returns the existing machines, sorted by ID.
func (c *Cloud) Machines() []provider.Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []provider.Request
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		if m := c.machines[id]; m.launched {
			out = append(out, m.Request)
		}
	}
	return out
}

// Vanish removes a machine without an event.
func (c *Cloud) Vanish(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.machines, id)
}

// Tick completes launches and terminations that are due, and delivers events.
func (c *Cloud) Tick() {
	c.mu.Lock()
	now := c.Clock.Now()
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		m := c.machines[id]
		switch {
		case m == nil: // its group has failed
		case m.ending:
			c.end(m.Ref)
		case !m.launched && !now.Before(m.dueAt):
			c.complete(m)
		}
	}
	sink := c.sink
	pending := c.pending
	if sink != nil {
		c.pending = nil
	}
	c.mu.Unlock()
	if sink == nil {
		return
	}
	for _, event := range pending {
		times := 1
		if c.Events != nil {
			times = c.Events(event)
		}
		for range times {
			sink(event)
		}
	}
}

func (c *Cloud) end(ref provider.Ref) {
	delete(c.machines, ref.ID)
	c.ended[ref.ID] = true
	c.pending = append(c.pending, provider.Event{Type: provider.Terminated, Ref: ref})
}

// complete finishes the launch of a machine and its group.
func (c *Cloud) complete(m *machine) {
	group := []*machine{m}
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		if other := c.machines[id]; m.Group != "" && other != m && other.Group == m.Group && !other.launched && !other.ending {
			group = append(group, other)
		}
	}
	why := c.refusal(m, int32(len(group)))
	for _, m := range group {
		if why != "" {
			delete(c.machines, m.ID)
			c.pending = append(c.pending, provider.Event{Type: provider.LaunchFailed, Ref: m.Ref, Message: why})
			continue
		}
		m.launched = true
		c.launched = append(c.launched, m.ID)
		c.pending = append(c.pending, launchedEvent(m))
	}
}

// Delete ends a machine without a call of Terminate.
func (c *Cloud) Delete(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end(c.machines[id].Ref)
}

// Interrupt announces that a machine will be ended.
func (c *Cloud) Interrupt(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.machines[id]; m != nil {
		m.interrupted = true
		c.pending = append(c.pending, provider.Event{Type: provider.Interrupted, Ref: m.Ref})
	}
}

func launchedEvent(m *machine) provider.Event {
	return provider.Event{Type: provider.Launched, Ref: m.Ref, ProviderID: "fake://" + m.Cluster + "/" + m.ID,
		NodeName: m.ID}
}

func (c *Cloud) refusal(m *machine, n int32) string {
	if c.Fail != nil {
		if why := c.Fail(m.Request); why != "" {
			return why
		}
	}
	used := int32(0)
	for _, other := range c.machines {
		if other.launched && other.Offering == m.Offering && other.Domain == m.Domain {
			used++
		}
	}
	return provider.Refusal(c.offerings, &m.Request, used, n)
}

// Provider returns a provider for the cloud. Only the last one gets events.
func (c *Cloud) Provider() *Provider { return &Provider{cloud: c} }

// Provider implements provider.Interface.
type Provider struct{ cloud *Cloud }

var _ provider.Interface = &Provider{}

// Connect delivers the events of Tick to sink, for tests without Run.
func (p *Provider) Connect(sink func(provider.Event)) {
	p.cloud.mu.Lock()
	defer p.cloud.mu.Unlock()
	p.cloud.sink = sink
}

// Run implements provider.Interface.
func (p *Provider) Run(ctx context.Context, sink func(provider.Event)) error {
	p.Connect(sink)
	for {
		p.cloud.Tick()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-p.cloud.Clock.After(5 * time.Millisecond):
		}
	}
}

// Launch implements provider.Interface.
func (p *Provider) Launch(_ context.Context, requests ...provider.Request) error {
	c := p.cloud
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, request := range requests {
		if c.Unknown[request.Cluster] {
			return fmt.Errorf("cluster %q: %w", request.Cluster, provider.ErrUnknownCluster)
		}
		switch m := c.machines[request.ID]; {
		case c.ended[request.ID]:
			c.pending = append(c.pending, provider.Event{Type: provider.Terminated, Ref: request.Ref})
		case m == nil:
			c.machines[request.ID] = &machine{Request: request, dueAt: request.RequestedAt.Add(c.Latency)}
		case m.launched:
			c.pending = append(c.pending, launchedEvent(m))
		}
	}
	return nil
}

// Terminate implements provider.Interface.
func (p *Provider) Terminate(_ context.Context, ref provider.Ref) error {
	c := p.cloud
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Unknown[ref.Cluster] {
		return fmt.Errorf("cluster %q: %w", ref.Cluster, provider.ErrUnknownCluster)
	}
	if m := c.machines[ref.ID]; m != nil {
		m.ending = true
	} else {
		c.end(ref)
	}
	return nil
}

// List implements provider.Interface.
func (p *Provider) List(_ context.Context, cluster string) ([]provider.Instance, error) {
	c := p.cloud
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []provider.Instance
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		if m := c.machines[id]; m.Cluster == cluster {
			instance := provider.Instance{Request: m.Request, Launched: m.launched, Interrupted: m.interrupted}
			if m.launched {
				event := launchedEvent(m)
				instance.ProviderID = event.ProviderID
				instance.NodeName = event.NodeName
			}
			out = append(out, instance)
		}
	}
	return out, nil
}

// Offerings implements provider.Interface.
func (p *Provider) Offerings(context.Context) ([]provider.Offering, error) {
	p.cloud.mu.Lock()
	defer p.cloud.mu.Unlock()
	return p.cloud.offerings, nil
}
