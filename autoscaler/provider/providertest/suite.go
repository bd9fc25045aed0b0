// Package providertest is the conformance suite for implementations of provider.Interface:
//
//	func TestConformance(t *testing.T) {
//		providertest.Run(t, func(t *testing.T, faults providertest.Faults) providertest.Subject { … })
//	}
//
// Start reading at Subject.
package providertest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// Faults are faults of the infrastructure during a test.
type Faults struct {
	// Slow: launches take about a second.
	Slow bool
	// LaunchFailure is why launches fail; empty: they succeed.
	LaunchFailure string
}

// Subject is a provider under test.
type Subject struct {
	// New returns a provider for the same infrastructure. The suite calls it again for a restart, after Run of the last one has returned.
	New func(t *testing.T) provider.Interface
	// Cluster for the machines, and an offering with a domain of exactly Stock machines.
	Cluster, Offering, Domain string
	Stock                     int
	// Labels and Allocatable of the offering's nodes.
	Labels      map[string]string
	Allocatable capacity.Resources
	// Existing returns the IDs of the machines that exist according to the infrastructure, not the provider. Machines that
	// are being launched may be missing.
	Existing func(t *testing.T) []string

	// The following functions are optional. Tests that need a missing one are skipped.

	// Delete ends a machine without the provider.
	Delete func(t *testing.T, id string)
	// Interrupt makes the infrastructure announce the end of a machine.
	Interrupt func(t *testing.T, id string)
	// Away makes the infrastructure unreachable until back is called.
	Away func(t *testing.T) (back func())
	// Changes returns a channel with a value for each change of a machine's objects, until the test ends.
	Changes func(t *testing.T, id string) <-chan struct{}
}

// patience is the timeout for expected changes.
const patience = 2 * time.Minute

// Process is a running provider and the events that it sent.
type Process struct {
	provider.Interface
	// Stop ends Run.
	Stop func()

	t *testing.T

	mu     sync.Mutex
	events []provider.Event
}

// Start runs a provider until the test ends.
func Start(t *testing.T, subject provider.Interface) *Process {
	t.Helper()
	p := &Process{Interface: subject, t: t}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = p.Run(ctx, func(e provider.Event) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.events = append(p.events, e)
		})
	}()
	p.Stop = sync.OnceFunc(func() {
		cancel()
		<-done
	})
	t.Cleanup(p.Stop)
	return p
}

// Events returns the events that Next has not returned.
func (p *Process) Events() []provider.Event {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.events)
}

// Next waits for an event, and removes it and the events before it.
func (p *Process) Next(kind provider.EventType, id string) (event provider.Event) {
	p.t.Helper()
	p.eventually(fmt.Sprintf("a %s event of %q", kind, id), func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		i := slices.IndexFunc(p.events, func(e provider.Event) bool { return e.Type == kind && e.ID == id })
		if i >= 0 {
			event = p.events[i]
			p.events = p.events[i+1:]
		}
		return i >= 0
	})
	return event
}

func (p *Process) has(kind provider.EventType, id string) bool {
	return slices.ContainsFunc(p.Events(), func(e provider.Event) bool { return e.Type == kind && e.ID == id })
}

func (p *Process) eventually(what string, holds func() bool) {
	p.t.Helper()
	done := func(context.Context) (bool, error) { return holds(), nil }
	if wait.PollUntilContextTimeout(context.Background(), 20*time.Millisecond, patience, true, done) != nil {
		p.t.Fatalf("not within %s: %s; events: %+v", patience, what, p.Events())
	}
}

func (p *Process) launch(requests ...provider.Request) {
	p.t.Helper()
	if err := p.Launch(p.t.Context(), requests...); err != nil {
		p.t.Fatalf("Launch of %s was not accepted: %v", requests[0].ID, err)
	}
}

func (p *Process) terminate(ref provider.Ref) {
	p.t.Helper()
	if err := p.Terminate(p.t.Context(), ref); err != nil {
		p.t.Fatalf("Terminate of %s was not accepted: %v", ref.ID, err)
	}
}

// listed returns the machine in the list, or nil. ok is false if listing has failed.
func (p *Process) listed(ref provider.Ref) (instance *provider.Instance, ok bool) {
	instances, err := p.List(p.t.Context(), ref.Cluster)
	if err != nil {
		return nil, false
	}
	for i := range instances {
		if instances[i].ID == ref.ID {
			return &instances[i], true
		}
	}
	return nil, true
}

func (p *Process) waitLaunched(r provider.Request) *provider.Instance {
	p.t.Helper()
	var instance *provider.Instance
	p.eventually(r.ID+" is listed as launched", func() bool {
		instance, _ = p.listed(r.Ref)
		return instance != nil && instance.Launched
	})
	return instance
}

func (p *Process) waitGone(ref provider.Ref) {
	p.t.Helper()
	p.eventually(ref.ID+" is no longer listed", func() bool {
		instance, ok := p.listed(ref)
		return ok && instance == nil
	})
}

// requested counts the requests of all tests.
var requested atomic.Int64

func (s Subject) request() provider.Request {
	labels := map[string]string{"conformance": "yes"}
	maps.Copy(labels, s.Labels)
	return provider.Request{
		Ref:      provider.Ref{ID: fmt.Sprintf("conformance-%d-%d", time.Now().UnixNano()%1e9, requested.Add(1)), Cluster: s.Cluster},
		Offering: s.Offering, Domain: s.Domain, Allocatable: s.Allocatable,
		Labels: labels, RequestedAt: time.Now(),
	}
}

func (s Subject) requests(n int) (requests []provider.Request) {
	for range n {
		requests = append(requests, s.request())
	}
	return requests
}

// launched returns a running provider and a machine that it has launched.
func (s Subject) launched(t *testing.T) (*Process, provider.Request) {
	t.Helper()
	p := Start(t, s.New(t))
	r := s.request()
	p.launch(r)
	p.waitLaunched(r)
	p.eventually("it exists", func() bool { return s.count(t, r) == 1 })
	return p, r
}

func (s Subject) count(t *testing.T, requests ...provider.Request) (n int) {
	existing := s.Existing(t)
	for _, r := range requests {
		for _, id := range existing {
			if id == r.ID {
				n++
			}
		}
	}
	return n
}

// cleanUp terminates machines at the end of a test, so that the next test has the full stock.
func (s Subject) cleanUp(p *Process, requests ...provider.Request) {
	p.t.Helper()
	for _, r := range requests {
		p.terminate(r.Ref)
	}
	for _, r := range requests {
		p.waitGone(r.Ref)
	}
	p.eventually("the infrastructure has none of them", func() bool { return s.count(p.t, requests...) == 0 })
}

// Run runs the suite. newSubject is called once per test.
func Run(t *testing.T, newSubject func(t *testing.T, faults Faults) Subject) {
	for _, test := range []struct {
		name   string
		faults Faults
		run    func(t *testing.T, s Subject)
	}{
		{name: "a launched machine is announced and listed", faults: Faults{}, run: launches},
		{name: "a repeated launch makes one machine", faults: Faults{}, run: repeats},
		{name: "a machine can be terminated repeatedly", faults: Faults{}, run: terminates},
		{name: "terminating an unknown machine sends Terminated", faults: Faults{}, run: terminatesUnknown},
		{name: "a terminated machine is not launched again", faults: Faults{}, run: notRelaunched},
		{name: "a machine can be terminated while it is launched", faults: Faults{Slow: true}, run: terminatesEarly},
		{name: "the launch of an unknown offering fails with a reason", faults: Faults{}, run: refuses},
		{name: "a failed launch has a reason and leaves no machine", faults: Faults{LaunchFailure: "quota exceeded"}, run: fails},
		{name: "stock is not oversold", faults: Faults{}, run: sellsOut},
		{name: "a restart finds its machines again", faults: Faults{}, run: restarts},
		{name: "a launch survives a restart", faults: Faults{Slow: true}, run: restartsEarly},
		{name: "a termination survives a restart", faults: Faults{}, run: restartsEnding},
		{name: "calls may be concurrent", faults: Faults{}, run: concurrent},
		{name: "a group is launched completely or not at all", faults: Faults{}, run: groups},
		{name: "a machine that others delete sends Terminated", faults: Faults{}, run: deleted},
		{name: "an interruption is announced", faults: Faults{}, run: interrupted},
		{name: "calls are carried out after an outage of the infrastructure", faults: Faults{}, run: away},
		{name: "restarts at any step lose and leave no machine", faults: Faults{}, run: killed},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, newSubject(t, test.faults)) })
	}
}

func launches(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	r := s.request()
	p.launch(r)
	event := p.Next(provider.Launched, r.ID)
	instance := p.waitLaunched(r)
	if event.Cluster != s.Cluster || event.ProviderID == "" {
		t.Errorf("the event %+v lacks the cluster or the provider's id", event)
	}
	if instance.ProviderID != event.ProviderID {
		t.Errorf("listed with provider id %q, announced with %q", instance.ProviderID, event.ProviderID)
	}
	if instance.Offering != r.Offering || instance.Domain != r.Domain {
		t.Errorf("listed as %s in %s, want %s in %s", instance.Offering, instance.Domain, r.Offering, r.Domain)
	}
	p.eventually("it exists", func() bool { return s.count(t, r) == 1 })
	s.cleanUp(p, r)
}

func repeats(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	r := s.request()
	var calls sync.WaitGroup
	for range 5 {
		calls.Go(func() { _ = p.Launch(t.Context(), r) })
	}
	calls.Wait()
	p.launch(r)
	p.waitLaunched(r)
	p.launch(r)
	p.eventually("it exists once", func() bool { return s.count(t, r) == 1 })
	s.cleanUp(p, r)
}

func terminates(t *testing.T, s Subject) {
	p, r := s.launched(t)
	p.terminate(r.Ref)
	p.terminate(r.Ref)
	p.Next(provider.Terminated, r.ID)
	p.waitGone(r.Ref)
	p.terminate(r.Ref)
	s.cleanUp(p, r)
}

func terminatesUnknown(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	r := s.request()
	p.terminate(r.Ref)
	p.Next(provider.Terminated, r.ID)
	p.waitGone(r.Ref)
}

func notRelaunched(t *testing.T, s Subject) {
	p, r := s.launched(t)
	other := s.request()
	s.cleanUp(p, r)
	p.launch(r)
	// When another machine was launched and terminated, the late launch was processed too.
	p.launch(other)
	p.waitLaunched(other)
	s.cleanUp(p, other)
	p.waitGone(r.Ref)
	if s.count(t, r) != 0 {
		t.Error("a terminated machine came back")
	}
}

func terminatesEarly(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	r := s.request()
	other := s.request()
	p.launch(r)
	p.terminate(r.Ref)
	p.launch(other)
	p.waitLaunched(other)
	p.waitGone(r.Ref)
	p.eventually("nothing is left of it", func() bool { return s.count(t, r) == 0 })
	s.cleanUp(p, other)
}

func refuses(t *testing.T, s Subject) {
	s.Offering = "no-such-offering"
	fails(t, s)
}

func fails(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	r := s.request()
	p.launch(r)
	if event := p.Next(provider.LaunchFailed, r.ID); event.Message == "" {
		t.Error("the event does not say why")
	}
	p.waitGone(r.Ref)
	if s.count(t, r) != 0 {
		t.Error("a machine whose launch failed exists")
	}
}

func sellsOut(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	requests := s.requests(s.Stock + 2)
	for _, r := range requests {
		p.launch(r)
	}
	launched := 0
	failed := 0
	p.eventually("each launch has an end", func() bool {
		launched = 0
		failed = 0
		for _, r := range requests {
			if p.has(provider.Launched, r.ID) {
				launched++
			}
			if p.has(provider.LaunchFailed, r.ID) {
				failed++
			}
		}
		return launched+failed == len(requests)
	})
	if launched != s.Stock || failed != 2 {
		t.Errorf("%d launched and %d failed, want %d and 2", launched, failed, s.Stock)
	}
	s.cleanUp(p, requests...)
}

func restarts(t *testing.T, s Subject) {
	p, r := s.launched(t)
	p.Stop()
	p = Start(t, s.New(t))
	before := p.waitLaunched(r)
	if before.Offering != r.Offering || before.Domain != r.Domain || before.ProviderID == "" {
		t.Errorf("after the restart it is listed as %+v", before)
	}
	p.launch(r)
	p.eventually("it exists once", func() bool { return s.count(t, r) == 1 })
	s.cleanUp(p, r)
}

func restartsEarly(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	r := s.request()
	p.launch(r)
	p.Stop()
	p = Start(t, s.New(t))
	p.launch(r)
	p.waitLaunched(r)
	p.eventually("it exists once", func() bool { return s.count(t, r) == 1 })
	s.cleanUp(p, r)
}

func restartsEnding(t *testing.T, s Subject) {
	p, r := s.launched(t)
	p.terminate(r.Ref)
	p.Stop()
	p = Start(t, s.New(t))
	p.terminate(r.Ref)
	p.Next(provider.Terminated, r.ID)
	s.cleanUp(p, r)
}

func concurrent(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	requests := s.requests(s.Stock)
	var calls sync.WaitGroup
	for _, r := range slices.Concat(requests, requests) {
		calls.Go(func() {
			if err := p.Launch(t.Context(), r); err != nil {
				t.Errorf("Launch of %s was not accepted: %v", r.ID, err)
			}
			_, _ = p.List(t.Context(), r.Cluster)
			_, _ = p.Offerings(t.Context())
		})
	}
	calls.Wait()
	for _, r := range requests {
		p.waitLaunched(r)
	}
	p.eventually("all exist once", func() bool { return s.count(t, requests...) == s.Stock })
	s.cleanUp(p, requests...)
}

func groups(t *testing.T, s Subject) {
	p := Start(t, s.New(t))
	group := func(n int) (requests []provider.Request) {
		for range n {
			requests = append(requests, s.request())
			requests[len(requests)-1].Group = requests[0].ID
		}
		return requests
	}
	tooMany := group(s.Stock + 1)
	p.launch(tooMany...)
	p.eventually("each launch of the group has failed", func() bool {
		return !slices.ContainsFunc(tooMany, func(r provider.Request) bool { return !p.has(provider.LaunchFailed, r.ID) })
	})
	for _, r := range tooMany {
		p.terminate(r.Ref)
		p.waitGone(r.Ref)
	}
	p.eventually("none of the group is left", func() bool { return s.count(t, tooMany...) == 0 })
	all := group(s.Stock)
	p.launch(all...)
	for _, r := range all {
		p.waitLaunched(r)
	}
	s.cleanUp(p, all...)
}

func deleted(t *testing.T, s Subject) {
	if s.Delete == nil {
		t.Skip("left out: the subject has no Delete")
	}
	p, r := s.launched(t)
	s.Delete(t, r.ID)
	p.waitGone(r.Ref)
	p.Next(provider.Terminated, r.ID)
	s.cleanUp(p, r)
}

func interrupted(t *testing.T, s Subject) {
	if s.Interrupt == nil {
		t.Skip("left out: the subject has no Interrupt")
	}
	p, r := s.launched(t)
	s.Interrupt(t, r.ID)
	p.Next(provider.Interrupted, r.ID)
	s.cleanUp(p, r)
}

func away(t *testing.T, s Subject) {
	if s.Away == nil {
		t.Skip("left out: the subject has no Away")
	}
	p, before := s.launched(t)
	r := s.request()
	back := s.Away(t)
	// Repeat a call that was not accepted, like the autoscaler.
	refused := p.Launch(t.Context(), r) != nil
	ending := p.Terminate(t.Context(), before.Ref) != nil
	if instance, ok := p.listed(before.Ref); ok && instance == nil && s.count(t, before) == 1 {
		t.Error("a machine is missing in the list during the outage")
	}
	back()
	if refused {
		p.eventually("the launch is accepted", func() bool { return p.Launch(t.Context(), r) == nil })
	}
	if ending {
		p.eventually("the termination is accepted", func() bool { return p.Terminate(t.Context(), before.Ref) == nil })
	}
	p.waitLaunched(r)
	p.waitGone(before.Ref)
	p.eventually("one machine is left", func() bool { return s.count(t, before, r) == 1 })
	s.cleanUp(p, r)
}

// killed restarts the provider and the infrastructure after one change of a machine, then after two, and so on.
func killed(t *testing.T, s Subject) {
	if s.Away == nil || s.Changes == nil {
		t.Skip("left out: the subject has no Away or no Changes")
	}
	p := Start(t, s.New(t))
	// after restarts them after n changes. It returns false if there were fewer changes.
	after := func(n int, r provider.Request, call func(), done func() bool) bool {
		changes := s.Changes(t, r.ID)
		seen := 0
		call()
		p.eventually(fmt.Sprintf("%d changes of %s, or none are left", n, r.ID), func() bool {
			for ; seen < n; seen++ {
				select {
				case <-changes:
				default:
					return done()
				}
			}
			return true
		})
		p.Stop()
		s.Away(t)()
		p = Start(t, s.New(t))
		return seen == n
	}
	for n, more := 1, true; more; n++ {
		r := s.request()
		launching := after(n, r, func() { p.launch(r) }, func() bool {
			instance, _ := p.listed(r.Ref)
			return instance != nil && instance.Launched && s.count(t, r) == 1
		})
		p.launch(r)
		p.waitLaunched(r)
		p.eventually("it exists once", func() bool { return s.count(t, r) == 1 })
		ending := after(n, r, func() { p.terminate(r.Ref) }, func() bool {
			instance, ok := p.listed(r.Ref)
			return ok && instance == nil
		})
		s.cleanUp(p, r)
		more = launching || ending
	}
}
