package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/bench/scale/internal/subject/files"
)

// cloud is a provider that launches machines at once. Its journal lets it survive a kill. It has no entry for each machine that the
// clusters have from the start, so nearly all memory of the process is the autoscaler's.
type cloud struct {
	offerings []provider.Offering
	initial   []files.Machine
	// started is closed when sink is set.
	started chan struct{}
	sink    func(provider.Event)

	mu      sync.Mutex
	journal *json.Encoder
	// last has the last call for each machine, by cluster and ID.
	last map[string]map[string]files.Call
}

func openCloud(in *files.Server) (*cloud, error) {
	offerings, err := files.Offerings(in.Offerings)
	if err != nil {
		return nil, err
	}
	calls, err := files.ReadJournal(in.Journal)
	if err != nil {
		return nil, err
	}
	journal, err := os.OpenFile(in.Journal, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	c := &cloud{offerings: offerings, initial: in.Machines, started: make(chan struct{}), journal: json.NewEncoder(journal),
		last: map[string]map[string]files.Call{}}
	for _, call := range calls {
		c.remember(call)
	}
	return c, nil
}

func (c *cloud) remember(call files.Call) {
	cluster := call.Request.Cluster
	if c.last[cluster] == nil {
		c.last[cluster] = map[string]files.Call{}
	}
	c.last[cluster][call.Request.ID] = call
}

// record writes a call to the journal, unless it repeats a launch.
func (c *cloud) record(call files.Call) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.last[call.Request.Cluster][call.Request.ID]; known && !call.Terminated {
		return nil
	}
	if err := c.journal.Encode(call); err != nil {
		return fmt.Errorf("writing the journal: %w", err)
	}
	c.remember(call)
	return nil
}

// Run implements provider.Interface.
func (c *cloud) Run(ctx context.Context, sink func(provider.Event)) error {
	c.sink = sink
	close(c.started)
	<-ctx.Done()
	return ctx.Err()
}

// Launch implements provider.Interface.
func (c *cloud) Launch(_ context.Context, requests ...provider.Request) error {
	<-c.started
	for _, r := range requests {
		if err := c.record(files.Call{At: time.Now(), Request: r}); err != nil {
			return err
		}
		c.sink(provider.Event{Type: provider.Launched, Ref: r.Ref, NodeName: r.ID})
	}
	return nil
}

// Terminate implements provider.Interface.
func (c *cloud) Terminate(_ context.Context, ref provider.Ref) error {
	<-c.started
	if err := c.record(files.Call{At: time.Now(), Request: provider.Request{Ref: ref}, Terminated: true}); err != nil {
		return err
	}
	c.sink(provider.Event{Type: provider.Terminated, Ref: ref})
	return nil
}

// List implements provider.Interface.
func (c *cloud) List(_ context.Context, cluster string) ([]provider.Instance, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	calls := c.last[cluster]
	instances := make([]provider.Instance, 0, len(c.initial)+len(calls))
	add := func(r provider.Request) {
		if !calls[r.ID].Terminated {
			instances = append(instances, provider.Instance{Request: r, Launched: true, NodeName: r.ID})
		}
	}
	for _, m := range c.initial {
		add(provider.Request{Ref: provider.Ref{ID: files.MachineID(cluster, m.Name), Cluster: cluster}, Offering: m.Offering, Domain: m.Domain})
	}
	for _, call := range calls {
		add(call.Request)
	}
	return instances, nil
}

// Offerings implements provider.Interface.
func (c *cloud) Offerings(context.Context) ([]provider.Offering, error) { return c.offerings, nil }
