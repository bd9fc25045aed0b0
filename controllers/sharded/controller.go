package sharded

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/drover-sh/drover/internal/sharding/introspect"
	"github.com/drover-sh/drover/internal/sharding/lifetime"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// These messages say where a controller runs.
const (
	isSharded      = "controller is sharded"
	runsOnLeader   = "controller runs on the leader"
	runsEverywhere = "controller runs on all replicas, with all objects"
)

// A managedController runs a controller of controller-runtime in its role: on all members, or on the leader. It puts itself between the
// controller and its reconciler, and between its sources and the cache.
type managedController struct {
	group *Group
	inner *introspect.Controller
	name  string
	log   logr.Logger
	// reconciler is the program's.
	reconciler reconcile.Reconciler
	// choices is nil unless a Builder has made the controller.
	choices *builderChoices
	// wasAddedByLeader is true if the process led when it added the controller. The program may add it only there.
	wasAddedByLeader bool
	// sources are those that the controller has at its start. Later ones get the events of all objects.
	sources []introspect.Source

	// plainPeriod ends when the controller becomes a sharded one.
	plainPeriod    context.Context
	endPlainPeriod context.CancelFunc
	lifetimes      lifetime.Contexts

	// isSharded is closed when the role has become a sharded one.
	isSharded chan struct{}

	// mu guards role. Each reconcile holds it for reading, so that a change of the role waits for the running reconciles.
	mu   sync.RWMutex
	role role
}

func newManagedController(g *Group, c controller.Controller, choices *builderChoices) (*managedController, error) {
	name, _ := introspect.NameOf(c)
	inner, err := introspect.Open(c)
	if err != nil {
		return nil, fmt.Errorf("controller %s: %w", name, err)
	}
	managed := &managedController{group: g, inner: inner, name: name, reconciler: *inner.Reconciler, choices: choices}
	managed.log = g.log().WithValues("controller", name)
	managed.plainPeriod, managed.endPlainPeriod = context.WithCancel(context.Background())
	managed.wasAddedByLeader = isClosed(g.rollout.election())
	managed.isSharded = make(chan struct{})
	*inner.Reconciler = managed
	return managed, nil
}

// NeedLeaderElection implements manager.LeaderElectionRunnable. Start waits for the election itself, if the role needs that.
func (c *managedController) NeedLeaderElection() bool { return false }

// Start implements manager.Runnable.
func (c *managedController) Start(ctx context.Context) error {
	if c.choices == nil && !c.awaitSources(ctx) {
		return nil
	}
	select {
	case <-c.group.rollout.hasMember:
	case <-c.group.rollout.leadsAlone:
	case <-ctx.Done():
		return nil
	}
	for i, s := range c.sources {
		if c.usesManagerCache(s) {
			*s.Cache = sourceCache{managerCache: c.group.cache, controller: c, position: i}
		}
	}
	member, r, err := c.group.register(c)
	if err != nil {
		return err
	}
	if member != nil && !c.awaitAgreement(ctx, member, r) {
		return nil
	}
	if c.currentRole().sharded == nil && c.inner.NeedLeaderElection() {
		select {
		case <-c.group.rollout.election():
		case <-ctx.Done():
			return nil
		}
	}
	// This source produces no events. It exists only to get access to the controller's queue.
	if err := c.inner.Watch(source.Func(c.shareQueue)); err != nil {
		return err
	}
	return c.inner.Start(ctx)
}

// The sources of a controller count as complete when they have not changed for quietLooks looks.
const (
	quietLooks   = 5
	lookInterval = 50 * time.Millisecond
)

// awaitSources waits until the program has given the controller its sources. It returns false if ctx ends first.
//
// The builder of controller-runtime adds a controller to the manager before it adds the sources, and nothing tells when it is done. A running
// manager starts the controller in between.
func (c *managedController) awaitSources(ctx context.Context) bool {
	for quiet := 0; quiet < quietLooks; quiet++ {
		if !membership.Sleep(ctx, lookInterval) {
			return false
		}
		sources := c.inner.Sources()
		if len(sources) == 0 || len(sources) != len(c.sources) {
			quiet = 0
		}
		c.sources = sources
	}
	return true
}

func (c *managedController) usesManagerCache(s introspect.Source) bool {
	if s.Cache == nil {
		return false
	}
	used, isManagerCache := (*s.Cache).(interface{ isOf(*Group) bool })
	return isManagerCache && used.isOf(c.group)
}

// shareQueue gives the controller's queue to its reconciler, as soon as that is a sharded one.
func (c *managedController) shareQueue(ctx context.Context, q requestQueue) error {
	if isClosed(c.isSharded) {
		c.currentRole().sharded.followQueue(ctx, q)
		return nil
	}
	go func() {
		select {
		case <-c.isSharded:
			c.currentRole().sharded.followQueue(ctx, q)
		case <-ctx.Done():
		}
	}()
	return nil
}

// assume makes the controller work in a role. It returns when no reconcile runs in the previous role any more.
func (c *managedController) assume(r role) {
	if r.sharded == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.role = r
	close(c.isSharded)
}

func (c *managedController) currentRole() role {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.role
}

// Reconcile implements reconcile.Reconciler.
func (c *managedController) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.role.sharded != nil {
		return c.role.sharded.Reconcile(ctx, req)
	}
	ctx, done := c.lifetimes.During(ctx, c.plainPeriod)
	defer done()
	return c.reconciler.Reconcile(context.WithValue(ctx, onLeaderKey{}, true), req)
}
