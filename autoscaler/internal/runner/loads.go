package runner

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/record"
)

// At a start, the engine gets only summaries of large clusters. Each of them is loaded at its first call, and the others one by one.

// SummaryStore is implemented by store.EngineStore.
type SummaryStore interface {
	LoadSummaries(ctx context.Context, own func(cluster string) bool) (engine.Saved, []*record.Summary, error)
	LoadCluster(ctx context.Context, cluster string) engine.Saved
}

// loads has the clusters that are not loaded yet.
type loads struct {
	added chan struct{}

	mu sync.Mutex
	// open has those first whose load has begun.
	open []*load
	// urgent counts the calls for which others wait. answered is closed when that becomes 0.
	urgent   int
	answered chan struct{}
}

type load struct {
	cluster string
	// run works only once. Further calls wait for the first.
	run func()
	// hurried: the cluster has had an urgent call.
	hurried atomic.Bool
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

// takeTurn orders the calls that need a load: others wait until the urgent ones are answered, or have timed out. They wait only for one call
// of each cluster, as its load may hang. Call done after the answer.
func (l *loads) takeTurn(ctx context.Context, cluster string, urgent bool) (done func(), err error) {
	switch open := l.find(cluster); {
	case open == nil:
	case urgent && !open.hurried.Swap(true):
		l.countUrgent(1)
		call, end := context.WithCancel(ctx)
		context.AfterFunc(call, func() { l.countUrgent(-1) })
		return end, nil
	case !open.hurried.Load():
		l.giveWay(ctx)
		err = ctx.Err()
	}
	return func() {}, err
}

// find returns nil if the cluster is loaded.
func (l *loads) find(cluster string) *load {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.open {
		if o.cluster == cluster {
			return o
		}
	}
	return nil
}

func (l *loads) countUrgent(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.urgent == 0 {
		l.answered = make(chan struct{})
	}
	l.urgent += n
	if l.urgent == 0 {
		close(l.answered)
	}
}

func (l *loads) giveWay(ctx context.Context) {
	l.mu.Lock()
	answered := l.answered
	l.mu.Unlock()
	if answered == nil {
		return
	}
	select {
	case <-ctx.Done():
	case <-answered:
	}
}

// runAll loads all clusters. It begins no load while a call waits for another one.
func (l *loads) runAll(ctx context.Context) error {
	for ctx.Err() == nil {
		if l.runFirst(func(*load) bool { return true }) {
			l.giveWay(ctx)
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
func (r *Runner) readState(ctx context.Context, own func(cluster string) bool) (engine.Saved, []*record.Summary, error) {
	var summarize bool
	r.Read(func(_ time.Time, e engine.Control) { summarize = e.TakesSummaries() })
	_, fallsBack := r.provider.(rollUpObserver)
	if summarize && !fallsBack && r.Summaries != nil && r.Replicas.Member() == "" {
		return r.Summaries.LoadSummaries(ctx, own)
	}
	saved, err := r.Store.Load(ctx, own)
	return saved, nil, err
}

// loadTimeout bounds how long a store that does not answer for one cluster delays the loads of others.
const loadTimeout = time.Minute

// loadCluster replaces the summary of a cluster by its state. If that fails, the cluster is held like any other with unreadable state.
func (r *Runner) loadCluster(ctx context.Context, s *record.Summary) {
	cluster := s.Cluster
	var summarized bool
	r.Read(func(_ time.Time, e engine.Control) { summarized = e.HasSummary(s) })
	if !summarized {
		return
	}
	isCluster := func(id string) bool { return id == cluster }
	var saved engine.Saved
	err := r.Replicas.Work(ctx, cluster, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, loadTimeout)
		defer cancel()
		saved = r.Summaries.LoadCluster(ctx, cluster)
		return saved.Corrupt[cluster]
	})
	if err != nil {
		saved = engine.Saved{Own: isCluster, Corrupt: map[string]error{cluster: err}}
	}
	r.With(func(now time.Time, e engine.Control) {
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
