package runner

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
)

// At a start, the engine gets only summaries of large clusters. Each of them is loaded at its first call, and the others one by one.
// So clusters with pending pods come first. Faster decoding alone would leave each pod waiting for all records. The store cannot give the order,
// as pods become pending during the outage. Until a cluster is loaded, it gets no feed, dispatchers cannot use it, and its metrics show no machines.

// loads has the clusters that are not loaded yet.
type loads struct {
	added chan struct{}

	mu sync.Mutex
	// open has those first whose load has begun.
	open []*load
}

type load struct {
	cluster string
	// run works only once. Further calls wait for the first.
	run func()
}

func (l *loads) add(cluster string, run func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = append(l.open, &load{cluster: cluster, run: sync.OnceFunc(run)})
	signal(l.added)
}

// await loads a cluster, unless it is loaded.
func (l *loads) await(cluster string) {
	l.runFirst(func(o *load) bool { return o.cluster == cluster })
}

// runAll loads all clusters. It begins no load while a call waits for another one.
func (l *loads) runAll(ctx context.Context) error {
	for ctx.Err() == nil {
		if l.runFirst(func(*load) bool { return true }) {
			continue
		}
		select {
		case <-ctx.Done():
		case <-l.added:
		}
	}
	return ctx.Err()
}

func (l *loads) runFirst(matches func(*load) bool) (found bool) {
	first := l.begin(matches)
	if first == nil {
		return false
	}
	first.run()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = slices.DeleteFunc(l.open, func(o *load) bool { return o == first })
	return true
}

func (l *loads) begin(matches func(*load) bool) *load {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.open, matches)
	if i < 0 {
		return nil
	}
	first := l.open[i]
	l.open = slices.Insert(slices.Delete(l.open, i, i+1), 0, first)
	return first
}

// readState reads the state of some clusters. A replica that exchanges shares needs all of it. So does a provider whose
// clusters launch by themselves without roll-ups: only their lists show that use of the stock, and a list has to wait for the load.
func (r *Runner) readState(ctx context.Context, own func(cluster string) bool) (engine.Saved, []*checkpoint.Summary, error) {
	var summarize bool
	r.Read(func(_ time.Time, e *engine.Engine) { summarize = e.CanRestoreSummaries() })
	_, fallsBack := r.provider.(rollUpObserver)
	if summarize && !fallsBack && r.Replicas.Member() == "" {
		return r.Store.LoadSummaries(ctx, own)
	}
	saved, err := r.Store.Load(ctx, own)
	return saved, nil, err
}

// loadTimeout bounds how long a store that does not answer for one cluster delays the loads of others.
const loadTimeout = time.Minute

// loadCluster replaces the summary of a cluster by its state. If that fails, the cluster is held like any other with unreadable state.
func (r *Runner) loadCluster(ctx context.Context, s *checkpoint.Summary) {
	cluster := s.Cluster
	var summarized bool
	r.Read(func(_ time.Time, e *engine.Engine) { summarized = e.HasSummary(s) })
	if !summarized {
		return
	}
	isCluster := func(id string) bool { return id == cluster }
	var saved engine.Saved
	err := r.Replicas.Work(ctx, cluster, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, loadTimeout)
		defer cancel()
		saved = r.Store.LoadCluster(ctx, cluster)
		return saved.Corrupt[cluster]
	})
	if err != nil {
		saved = engine.Saved{Own: isCluster, Corrupt: map[string]error{cluster: err}}
	}
	r.With(func(now time.Time, e *engine.Engine) {
		if !e.HasSummary(s) { // the replica has lost the cluster meanwhile
			return
		}
		e.Restore(now, saved)
		if err := e.Refuses(cluster); err != nil {
			r.Hub.end(isCluster, err)
			r.Replicas.LoadAgain()
		}
	})
}
