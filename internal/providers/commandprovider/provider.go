// Package commandprovider is a provider that launches, terminates and lists machines with the user's commands. It never talks to a cluster, and
// leaves all decisions to package ledger. Start reading at Provider.update.
package commandprovider

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/commandprovider/ledger"
)

// Provider implements provider.Interface.
type Provider struct {
	config    Config
	log       logr.Logger
	catalogue *provider.Catalogue
	clusters  map[string]*cluster

	mu     sync.Mutex
	state  *state
	ledger *ledger.Ledger
	// start and sink are nil unless Run is running.
	start func(ledger.Job)
	sink  func(provider.Event)
}

type cluster struct {
	// relist has a token if a command has ended since the last list began.
	relist chan struct{}
	// listErr is that of the last list. Provider.mu guards it.
	listErr error
}

// New reads the offerings and the state. It waits while another provider uses the state.
func New(ctx context.Context, config Config, log logr.Logger) (*Provider, error) {
	err := config.check()
	if err != nil {
		return nil, err
	}
	p := &Provider{config: config, log: log, clusters: map[string]*cluster{}}
	for _, id := range config.Clusters {
		p.clusters[id] = &cluster{relist: make(chan struct{}, 1), listErr: errors.New("the list command has not run yet")}
	}
	if p.catalogue, err = provider.ReadCatalogue(config.Offerings, clock.RealClock{}, log); err != nil {
		return nil, fmt.Errorf("--offerings: %w", err)
	}
	if err := config.checkOfferings(p.catalogue.Offerings()); err != nil {
		return nil, fmt.Errorf("--offerings %s: %w", config.Offerings, err)
	}
	p.state, err = openState(ctx, config.State, log)
	if err != nil {
		return nil, fmt.Errorf("--state %q: %w", config.State, err)
	}
	stored, err := p.state.load()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("--state: %w", err), p.state.dir.Close())
	}
	p.ledger = ledger.New(stored, config.Clusters, config.ListPeriod)
	return p, nil
}

// update changes the ledger and stores it. Only then it sends events and starts commands. After an error, the next call does that.
func (p *Provider) update(change func(now time.Time)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(time.Now())
	if err := p.state.save(p.ledger.Machines()); err != nil {
		p.log.Error(err, "The state cannot be stored, so no machine is launched or terminated")
		return fmt.Errorf("storing the state: %w", err)
	}
	if p.start == nil {
		return nil
	}
	for _, e := range p.ledger.Events() {
		p.log.Info(string(e.Type), "machine", e.ID, "node", e.NodeName, "message", e.Message)
		p.sink(e)
	}
	for _, job := range p.ledger.Jobs(p.config.Parallel) {
		p.start(job)
	}
	return nil
}

// Run implements provider.Interface. When ctx ends, it starts no more commands, and waits for those that run.
func (p *Provider) Run(ctx context.Context, sink func(provider.Event)) error {
	var running sync.WaitGroup
	_ = p.update(func(time.Time) {
		p.sink = sink
		p.start = func(job ledger.Job) { running.Go(func() { p.work(context.WithoutCancel(ctx), job) }) }
	})
	for id := range p.clusters {
		running.Go(func() { p.follow(ctx, id) })
	}
	p.catalogue.Run(ctx, func() { sink(provider.Event{Type: provider.InventoryChanged}) })
	p.log.Info("Stopping when the running commands have ended")
	err := p.update(func(time.Time) {
		p.start = nil
		p.sink = nil
	})
	running.Wait()
	return errors.Join(err, p.state.dir.Close())
}

func (p *Provider) work(ctx context.Context, job ledger.Job) {
	err := p.runCommands(ctx, job)
	if err != nil {
		p.log.Error(err, "A command has failed", "machine", job.ID)
	}
	_ = p.update(func(now time.Time) { p.ledger.Done(now, job, err) })
	select {
	case p.clusters[job.Cluster].relist <- struct{}{}:
	default:
	}
}

func (p *Provider) runCommands(ctx context.Context, job ledger.Job) error {
	env, stdin, err := valuesOf(job, p.config.LateLabels)
	run := func(program string) error {
		p.log.Info("Running a command", "command", program, "machine", job.ID)
		return call{program: program, env: env, stdin: stdin, timeout: p.config.Timeout}.run(ctx, p.state.dir)
	}
	if err == nil && job.Terminate {
		err = run(p.config.Terminate)
	}
	if err != nil || !job.Launch {
		return err
	}
	err = run(p.config.Launch)
	if exit, is := errors.AsType[*exec.ExitError](err); is && exit.ExitCode() == exitNoStock {
		return fmt.Errorf("%w: %w", ledger.ErrNoStock, err)
	}
	return err
}

// follow lists the machines of a cluster periodically, and after each command.
func (p *Provider) follow(ctx context.Context, id string) {
	c := p.clusters[id]
	for ctx.Err() == nil {
		started := time.Now()
		listed, err := p.runList(ctx, id)
		if err != nil && ctx.Err() == nil {
			p.log.Error(err, "The list command has failed", "cluster", id)
		}
		_ = p.update(func(now time.Time) {
			c.listErr = err
			if ids := p.ledger.Unknown(listed); len(ids) > 0 {
				p.log.Info("The list command shows machines that this provider has not launched. The autoscaler takes over those whose Node "+
					"the cluster has, and leaves the others alone", "cluster", id, "machines", ids)
			}
			if err == nil {
				p.ledger.Compare(now, started, id, listed)
			}
			if ids := p.ledger.Unlisted(id); len(ids) > 0 {
				p.log.Info("The list command does not show these machines yet, although their launch has succeeded", "machines", ids)
			}
		})
		select {
		case <-ctx.Done():
		case <-c.relist:
		case <-time.After(p.config.ListPeriod):
		}
	}
}

func (p *Provider) runList(ctx context.Context, id string) (map[string]provider.Instance, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	output := listOutput{exceeded: cancel}
	list := call{program: p.config.List, env: []string{"DROVER_CLUSTER=" + id}, stdout: &output, timeout: p.config.ListTimeout}
	list.warn = func(text string) { p.log.Info("The list command warns", "cluster", id, "output", text) }
	if err := list.run(ctx, p.state.dir); err != nil {
		return nil, err
	}
	listed, err := parseList(output.text.String(), id, p.catalogue.Offerings())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.config.List, err)
	}
	return listed, nil
}

func (p *Provider) checkCluster(id string) error {
	if p.clusters[id] == nil {
		return fmt.Errorf("%w %q: --cluster has %q", provider.ErrUnknownCluster, id, p.config.Clusters)
	}
	return nil
}

// Launch implements provider.Interface.
func (p *Provider) Launch(_ context.Context, requests ...provider.Request) error {
	for _, r := range requests {
		if err := p.checkCluster(r.Cluster); err != nil {
			return err
		}
	}
	return p.update(func(now time.Time) { p.ledger.Launch(now, requests, p.refusal) })
}

func (p *Provider) refusal(r *provider.Request, used, n int32) string {
	if err := p.config.checkLabels(r.Offering, r.Domain, r.Labels); err != nil {
		return err.Error()
	}
	return provider.Refusal(p.catalogue.Offerings(), r, used, n)
}

// Terminate implements provider.Interface.
func (p *Provider) Terminate(_ context.Context, ref provider.Ref) error {
	if err := p.checkCluster(ref.Cluster); err != nil {
		return err
	}
	return p.update(func(now time.Time) { p.ledger.Terminate(now, ref) })
}

// ForgetCluster implements provider.ClusterForgetter.
func (p *Provider) ForgetCluster(_ context.Context, id string) error {
	p.log.Info("Forgetting the machines of a cluster that has left the fleet", "cluster", id)
	return p.update(func(time.Time) { p.ledger.Forget(id) })
}

// List implements provider.Interface. It runs no command, as that may take longer than a call may.
func (p *Provider) List(_ context.Context, id string) ([]provider.Instance, error) {
	if err := p.checkCluster(id); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.clusters[id].listErr; err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return p.ledger.Instances(id), nil
}

// Offerings implements provider.Interface.
func (p *Provider) Offerings(context.Context) ([]provider.Offering, error) {
	return p.catalogue.Offerings(), nil
}

// OfferingsFileError implements provider.OfferingsFileReader.
func (p *Provider) OfferingsFileError() error { return p.catalogue.OfferingsFileError() }
