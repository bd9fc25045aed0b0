package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/percluster"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/queue"
)

const (
	// callConcurrency bounds concurrent calls of the provider, and clusterConcurrency those for one cluster, so that calls
	// without an answer for one cluster do not delay others.
	callConcurrency, clusterConcurrency = 128, 16
	// callRetryMax bounds the pause before a refused call is repeated.
	callRetryMax = 30 * time.Second
)

// Calls makes the provider calls. Each is an item in a durable queue, and so is the periodic list of a cluster's machines. An item has
// only a key: the engine says what to do for it, and it is repeated until the provider accepts that.
type Calls struct {
	*env
	Dispatcher *queue.Dispatcher
	lists      *queue.Resync
	restore    func(context.Context) error
}

func newCalls(e *env, q *queue.Queue, restore func(context.Context) error) *Calls {
	c := &Calls{env: e, restore: restore}
	c.Dispatcher = &queue.Dispatcher{Queue: q, Reconciler: queue.Func(c.reconcile), Name: cmp.Or(e.Replicas.Member(), "autoscaler"),
		Concurrency: callConcurrency, Group: clusterOf, GroupConcurrency: clusterConcurrency, Timeout: callTimeout, MaxAttempts: -1,
		MaxBackoff: callRetryMax, Log: e.Log.WithName("queue")}
	if e.Replicas.Member() != "" {
		c.Dispatcher.Owns = func(key string) bool { return e.Replicas.Loaded(clusterOf(key)) }
	}
	c.lists = &queue.Resync{Queue: q, Name: cmp.Or(e.Replicas.Member(), "machines"), Keys: c.listKeys, Log: e.Log.WithName("surveys")}
	return c
}

// keyOf returns the key of a call in the queue: cluster/machine to terminate a machine, cluster/offering/domain to launch
// the machines that wait there. The key cluster/ lists the machines of a cluster.
func keyOf(call engine.Call) string {
	r := call.Requests[0]
	if call.Launch {
		return r.Cluster + "/" + r.Offering + "/" + r.Domain
	}
	return r.Cluster + "/" + r.ID
}

func clusterOf(key string) string {
	cluster, _, _ := strings.Cut(key, "/")
	return cluster
}

// enqueue adds provider calls to the queue. If that fails, the call is in the cluster's next Work again.
func (c *Calls) enqueue(ctx context.Context, calls []engine.Call) {
	var adds errgroup.Group
	adds.SetLimit(clusterConcurrency)
	for _, call := range calls {
		adds.Go(func() error {
			if err := c.Dispatcher.Queue.Add(ctx, queue.Item{Key: keyOf(call), Priority: queue.High}); err != nil {
				c.Log.Error(err, "Queuing a provider call", "key", keyOf(call))
				c.Metrics.storeErrors.Inc()
				c.With(func(now time.Time, e *engine.Engine) { e.RetryCall(now, call, err) })
			}
			return nil
		})
	}
	_ = adds.Wait()
}

// reconcile processes a key of the queue. It keeps no state.
func (c *Calls) reconcile(ctx context.Context, request queue.Request) (_ queue.Result, err error) {
	cluster, rest, _ := strings.Cut(request.Key, "/")
	if rest == "" {
		return queue.Result{}, c.List(ctx, cluster)
	}
	c.loads.await(cluster)
	var call engine.Call
	verb := "terminate"
	c.Read(func(_ time.Time, e *engine.Engine) {
		if offering, domain, launch := strings.Cut(rest, "/"); !c.Replicas.Loaded(cluster) {
			err = engine.ErrNotOwned // the next owner finds the key in the queue
		} else if held := e.Refuses(cluster); held != nil {
			err = held // the key is needed once the state can be read
		} else if launch {
			call = e.Launch(cluster, offering, domain)
			verb = "launch"
		} else {
			call = e.Terminate(cluster, rest)
		}
	})
	if len(call.Requests) == 0 {
		return queue.Result{}, err
	}
	err = c.Replicas.Work(ctx, cluster, func(ctx context.Context) error {
		if call.Launch {
			return c.provider.Launch(ctx, call.Requests...)
		}
		return c.provider.Terminate(ctx, call.Requests[0].Ref)
	})
	if !errors.Is(err, engine.ErrNotOwned) {
		c.Metrics.calls.WithLabelValues(verb, outcome(err, "accepted", "refused")).Inc()
		c.With(func(now time.Time, e *engine.Engine) { e.Accepted(now, call, err) })
	}
	return queue.Result{}, err
}

// listPeriodically lists each cluster's machines once in each period, evenly distributed over the period.
func (c *Calls) listPeriodically(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := c.QueueLists(ctx); err != nil && ctx.Err() == nil {
			c.Log.Error(err, "Queuing lists of machines")
		}
		select {
		case <-ctx.Done():
		case <-c.clock.After(c.lists.Tick):
		}
	}
	return ctx.Err()
}

// QueueLists queues the lists that are due soon.
func (c *Calls) QueueLists(ctx context.Context) error {
	c.Read(func(_ time.Time, e *engine.Engine) {
		c.lists.When = sharding.Resync{Period: max(e.Policy().SurveyPeriod.Truncate(time.Second), time.Second), Slice: time.Second}
	})
	c.lists.Tick = max(c.lists.When.Period/10, time.Second)
	return c.lists.Once(ctx)
}

// Clusters returns the IDs of all clusters.
func (c *Calls) Clusters() (ids []string) {
	c.Read(func(_ time.Time, e *engine.Engine) { ids = e.Clusters() })
	return ids
}

func (c *Calls) listKeys(context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, id := range c.Clusters() {
			if !yield(id+"/", nil) {
				return
			}
		}
	}
}

// List compares a cluster's records with the provider's list. If the state of the cluster could not be read, it first tries
// to load it again.
func (c *Calls) List(ctx context.Context, cluster string) error {
	var known, halted, hasProvider bool
	c.Read(func(_ time.Time, e *engine.Engine) {
		known = e.Knows(cluster) && !e.HasOnlySummary(cluster) && !c.starting()
		halted = e.Refuses(cluster) != nil
		hasProvider = e.HasProvider()
	})
	if !known {
		return nil
	}
	if halted {
		if err := c.restore(ctx); err != nil {
			return err
		}
	}
	if !hasProvider {
		return nil
	}
	started := c.clock.Now()
	instances, err := c.provider.List(ctx, cluster)
	c.Metrics.lists.WithLabelValues(outcome(err, "ok", "error")).Inc()
	if errors.Is(err, percluster.ErrUnreachable) {
		c.With(func(now time.Time, e *engine.Engine) { e.MarkUnreachable(now, started, cluster) })
	}
	if errors.Is(err, provider.ErrUnknownCluster) {
		c.With(func(now time.Time, e *engine.Engine) { e.SkipMachineList(now, cluster) })
	}
	if err != nil {
		c.With(func(now time.Time, e *engine.Engine) { e.ListFailed(now, cluster, err) })
		return fmt.Errorf("listing the provider's machines: %w", err)
	}
	c.With(func(now time.Time, e *engine.Engine) {
		if c.Replicas.Loaded(cluster) && e.Knows(cluster) { // it may have moved, or have been forgotten
			e.Survey(now, started, cluster, instances)
		}
	})
	return nil
}
