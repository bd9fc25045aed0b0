// Package runner carries out what an engine decides: it plans, stores, acknowledges, publishes and calls the provider. It decides nothing
// about machines, and knows no transport.
//
// Start reading at Runner.Turn, then inbox.go, plans.go, calls.go, loads.go and roster.go.
package runner

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	"golang.org/x/sync/errgroup"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/autoscaler/percluster"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/tracing"
	"github.com/drover-sh/drover/queue"
)

// callTimeout bounds a call of the provider, and a write to the state store.
const callTimeout = 10 * time.Second

// Runner carries out the Work of an engine, separately for each cluster. Set its fields before it runs.
type Runner struct {
	*Inbox
	*Calls
	*env
	Store  *store.Store
	Tracer trace.Tracer
	// Note receives the notes of the engine; by default they are logged.
	Note func(scope.Note)
	// Start runs the work for one cluster; by default in a goroutine, which running counts.
	Start   func(func())
	running sync.WaitGroup

	shares    *ownership.Exchange
	lanes     lanes
	writes    chan struct{}
	restoring sync.Mutex
	// listing are the clusters with a list in progress that the engine has asked for. The engine's lock guards it.
	listing map[string]bool
	roster  roster
}

// env is what the parts of a runner share.
type env struct {
	Log      logr.Logger
	Metrics  *Metrics
	Replicas *ownership.Table
	provider provider.Interface
	clock    clock.Clock
	// kick wakes the loop.
	kick  chan struct{}
	loads loads

	mu     sync.Mutex
	engine *engine.Engine
	// offered: the provider has returned its offerings at least once. offeringsErr is the error of the last attempt, as text.
	offered      bool
	offeringsErr string
}

// starting reports whether the provider has only answered with errors so far. Until then a plan would lack the rules of node groups, and a
// feed would say that nothing can be launched. The caller holds the lock.
func (e *env) starting() bool { return !e.offered && e.offeringsErr != "" }

// hasOfferings reports whether those of a cluster are known. The caller holds the lock.
func (e *env) hasOfferings(cluster string) bool {
	return !e.starting() && !e.engine.LacksOfferings(cluster)
}

// Read calls f with the locked engine.
func (e *env) Read(f func(now time.Time, e *engine.Engine)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f(e.clock.Now(), e.engine)
}

// With is Read for inputs: it wakes the loop.
func (e *env) With(f func(now time.Time, e *engine.Engine)) {
	e.Read(f)
	signal(e.kick)
}

// signal puts an element into a channel of capacity 1, unless it has one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// New returns a runner that queues its provider calls in calls, and registers its metrics in registry. Without replicas, it owns all clusters.
func New(e *engine.Engine, s *store.Store, calls *queue.Queue, p provider.Interface, replicas ownership.Replicas, c clock.Clock,
	log logr.Logger, registry prometheus.Registerer) *Runner {
	env := &env{Log: log, Replicas: ownership.NewTable(replicas, log), provider: p, clock: c, kick: make(chan struct{}, 1), engine: e}
	env.loads.added = make(chan struct{}, 1)
	if e != nil { // a caller may want only the metrics
		e.LetSearchesYield()
		if each, is := p.(percluster.Offerings); is {
			e.SeparateOfferings(each.Clusters(), each.Reservation)
		}
	}
	r := &Runner{env: env, Inbox: newInbox(env), Store: s, Tracer: noop.Tracer{}, lanes: newLanes(),
		writes: make(chan struct{}, store.Concurrency), listing: map[string]bool{}}
	r.roster.removed = map[string]bool{}
	r.Metrics = newMetrics(registry, env, r.Hub)
	r.Calls = newCalls(env, calls, r.Restore)
	r.Start = r.running.Go
	r.shares = ownership.NewExchange(env.Replicas, c, env.With)
	r.Note = func(n scope.Note) {
		if n.From == n.To {
			log.Info("Decision", "cluster", n.Cluster, "subject", n.Subject, "reason", n.Why)
		} else {
			log.Info("Machine changed state", "cluster", n.Cluster, "machine", n.Subject, "from", n.From, "to", n.To, "reason", n.Why)
		}
	}
	return r
}

// Run works until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	r.Read(func(_ time.Time, e *engine.Engine) {
		e.SpaceSearchSteps(runtime.GOMAXPROCS(0))
		e.QueuePlans(runtime.GOMAXPROCS(0))
	})
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.provider.Run(ctx, r.Event) })
	group.Go(func() error { return r.turns(ctx) })
	group.Go(func() error { return r.loads.runAll(ctx) })
	group.Go(func() error { return r.Dispatcher.Run(ctx) })
	group.Go(func() error { return r.listPeriodically(ctx) })
	group.Go(func() error { return r.updateRosterPeriodically(ctx) })
	group.Go(func() error { return r.Replicas.Follow(ctx, r.clock, r.Restore) })
	if r.Replicas.Member() != "" {
		group.Go(func() error { return r.shares.Run(ctx, r.Store) })
	}
	err := group.Wait()
	r.running.Wait()
	r.Hub.Close()
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func (r *Runner) turns(ctx context.Context) error {
	for {
		var timer <-chan time.Time
		if next := r.Turn(ctx); !next.IsZero() {
			timer = r.clock.After(max(next.Sub(r.clock.Now()), time.Millisecond))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.kick:
		case <-timer:
		}
	}
}

// Event processes a provider's event.
func (r *Runner) Event(event provider.Event) {
	r.Metrics.events.WithLabelValues(string(event.Type)).Inc()
	r.With(func(now time.Time, e *engine.Engine) { e.Event(now, event) })
}

// SetPolicy changes the policy.
func (r *Runner) SetPolicy(p scope.Policy) {
	r.With(func(now time.Time, e *engine.Engine) { e.SetPolicy(now, p) })
}

// SetFileError records why a changed file is ignored. err is nil if the file is valid again.
func (r *Runner) SetFileError(file engine.File, err error) {
	r.With(func(_ time.Time, e *engine.Engine) { e.SetFileError(file, err) })
}

// Restore loads the clusters that the replica has got or whose state could not be read before, and removes those that it has lost.
func (r *Runner) Restore(ctx context.Context) error {
	r.restoring.Lock()
	defer r.restoring.Unlock()
	owned, _ := r.Replicas.Owned()
	var change ownership.Change
	r.Read(func(now time.Time, e *engine.Engine) {
		change = r.Replicas.Release(now, owned, e)
		r.dropCalls(func(id string) bool { return !r.Replicas.Loaded(id) })
	})
	r.Store.FreeMemory(func(cluster string) bool { return !r.Replicas.Loaded(cluster) })
	if change.Empty() {
		return nil
	}
	saved, summaries, err := r.readState(ctx, change.Has)
	if err != nil {
		return err
	}
	for cluster, err := range saved.Corrupt {
		r.Log.Error(err, "Nothing is launched, ended or acknowledged for the cluster until its state can be read", "cluster", cluster)
	}
	r.With(func(now time.Time, e *engine.Engine) {
		e.Restore(now, saved)
		for _, s := range summaries {
			e.RestoreSummary(now, s)
			r.loads.add(s.Cluster, func() { r.loadCluster(ctx, s) })
		}
		r.Replicas.Add(change, saved.Corrupt)
		r.Dispatcher.Wake()
	})
	return nil
}

// Turn starts all work that is due, and returns when to call it again; zero: after the next input.
func (r *Runner) Turn(ctx context.Context) (next time.Time) {
	r.readOfferings(ctx)
	r.readOwnOfferings(ctx)
	r.startLists(ctx)
	var due bool
	r.Read(func(now time.Time, e *engine.Engine) {
		r.cache.drain(e.Seen)
		due = !r.starting() && !e.PassDue().IsZero() && !e.PassDue().After(now)
	})
	if due {
		for _, b := range engine.Batches(r.begin) {
			r.Start(func() { r.planInTurn(b) })
		}
	}
	var notes []scope.Note
	var jobs []job
	r.Read(func(now time.Time, e *engine.Engine) {
		var work []engine.Work
		work, next = e.Ready(now)
		due := e.PassDue()
		if r.starting() {
			due = now.Add(offeringsRetry)
		}
		if next.IsZero() || (!due.IsZero() && due.Before(next)) {
			next = due
		}
		notes = e.Notes()
		jobs = r.jobs(now, work)
	})
	for _, n := range notes {
		if now := r.clock.Now(); n.Took > 0 {
			if n.To == machine.Active {
				r.Metrics.Launches.Observe(n.Took.Seconds())
			}
			tracing.Record(r.Tracer, n.Trace, "Launch machine", now.Add(-n.Took), now, trace.WithAttributes(
				attribute.String("drover.machine", n.Subject), attribute.String("drover.state", string(n.To)), attribute.String("drover.reason", n.Why)))
		}
		r.Note(n)
	}
	for _, j := range jobs {
		r.Start(func() { r.do(ctx, j) })
	}
	return next
}

// offeringsRetry is the pause before a provider that is starting is asked again.
const offeringsRetry = time.Second

func (r *Runner) readOfferings(ctx context.Context) {
	offerings, err := r.provider.Offerings(ctx)
	r.Read(func(now time.Time, e *engine.Engine) {
		if err != nil {
			if r.offeringsErr != err.Error() {
				r.Log.Error(err, "Reading the provider's offerings; the last ones remain valid, and without any nothing is planned")
			}
			r.offeringsErr = err.Error()
			return
		}
		if r.starting() {
			for _, id := range e.Clusters() {
				e.Publish(id)
			}
		}
		r.offered = true
		r.offeringsErr = ""
		e.SetOfferings(now, offerings)
	})
}

func (r *Runner) readOwnOfferings(ctx context.Context) {
	each, is := r.provider.(percluster.Offerings)
	if !is {
		return
	}
	for _, id := range each.Clusters() {
		if offerings, known := each.OfferingsOf(ctx, id); known {
			r.Read(func(now time.Time, e *engine.Engine) { e.SetOfferingsOf(now, id, offerings) })
		}
	}
}

// startLists starts the lists that the engine asks for. If one fails, the next periodic list takes its place.
func (r *Runner) startLists(ctx context.Context) {
	var ids []string
	r.Read(func(_ time.Time, e *engine.Engine) {
		if !r.starting() {
			ids = e.TakeClustersToList(r.listing)
		}
		for _, id := range ids {
			r.listing[id] = true
		}
	})
	for _, id := range ids {
		r.Start(func() {
			ctx, cancel := context.WithTimeout(ctx, callTimeout)
			defer cancel()
			if err := r.List(ctx, id); err != nil {
				r.Log.Error(err, "Listing the machines; after a start, nothing is launched without a list", "cluster", id)
			}
			r.With(func(time.Time, *engine.Engine) { delete(r.listing, id) })
		})
	}
}

// do stores a cluster's state, and then carries out the rest of the job.
func (r *Runner) do(ctx context.Context, j job) {
	err := r.Replicas.Work(ctx, j.Cluster, func(ctx context.Context) error { return r.save(ctx, j.Work) })
	answer(j.waiters, err)
	if err != nil {
		r.Metrics.storeErrors.Inc()
		r.cache.distrust(j.Cluster)
	} else if j.feed != nil {
		r.Hub.Publish(j.feed)
	}
	r.With(func(now time.Time, e *engine.Engine) { e.Done(now, j.Work, err) })
	if err == nil {
		r.enqueue(context.WithoutCancel(ctx), j.Calls) // also at a shutdown, for the next process
	}
}

func (r *Runner) save(ctx context.Context, w engine.Work) (err error) {
	if w.Record == nil && w.RollUp == nil {
		return nil
	}
	r.writes <- struct{}{}
	defer func() { <-r.writes }()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if w.Record != nil {
		err = r.Store.SaveRecord(ctx, w.Record)
		checkpoint.Recycle(w.Record)
	}
	if w.RollUp != nil && err == nil {
		err = r.Store.SaveRollUp(ctx, w.RollUp)
	}
	return err
}
