package sharded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/history"
)

// A Group makes one manager a member of a WatchGroup: NewCache and NewClient go into the manager's
// options, and ControllerManagedBy builds its controllers. With a nil Group, or without
// Options.WatchGroup, the manager is an ordinary one.
type Group struct {
	options Options

	// What NewCache makes.
	caches  *caches
	limiter flowcontrol.RateLimiter
}

// New returns the group of a process. Errors in the options, and a WatchGroup that does not exist, are returned
// by NewCache, and so by ctrl.NewManager.
func New(o Options) *Group { return &Group{options: o.withDefaults()} }

// off reports whether the manager is an ordinary one.
func (g *Group) off() bool { return g == nil || g.options.WatchGroup == "" }

// NewCache is for ctrl.Options. It reads the WatchGroup once. For the group's kinds, only the transforms in opts
// apply, and options that would hide objects are errors.
func (g *Group) NewCache(config *rest.Config, opts cache.Options) (cache.Cache, error) {
	if g.off() {
		return cache.New(config, opts)
	}
	if err := g.options.validate(); err != nil {
		return nil, fmt.Errorf("sharded.Options: %w", err)
	}
	if g.caches != nil {
		return nil, errors.New("a sharded.Group serves one manager only")
	}
	if opts.Scheme == nil {
		return nil, errors.New("sharded cache: Options.Scheme is nil")
	}
	var err error
	if opts.HTTPClient == nil {
		if opts.HTTPClient, err = rest.HTTPClientFor(config); err != nil {
			return nil, err
		}
	}
	if opts.Mapper == nil {
		if opts.Mapper, err = apiutil.NewDynamicRESTMapper(config, opts.HTTPClient); err != nil {
			return nil, err
		}
	}
	m, err := membership.New(g.options.membership(), config, opts.HTTPClient, opts.Mapper, ctrl.Log.WithName("sharded"), false)
	if err != nil {
		return nil, err
	}
	by, err := mappingOf(m.Spec)
	if err != nil {
		return nil, fmt.Errorf("WatchGroup %s: %w", m.Group(), err)
	}
	kinds, err := kindsOf(config, m, by, opts)
	if err != nil {
		return nil, err
	}
	g.limiter = limiterOf(config)
	limited := rest.CopyConfig(config)
	limited.RateLimiter = g.limiter
	clientOptions := client.Options{HTTPClient: opts.HTTPClient, Scheme: opts.Scheme, Mapper: opts.Mapper}
	live, err := client.New(limited, clientOptions)
	if err != nil {
		return nil, fmt.Errorf("client for live reads: %w", err)
	}
	stock, err := cache.New(config, opts)
	if err != nil {
		return nil, err
	}
	g.caches = newCaches(m, by, kinds)
	if labelled, ok := by.(byLabel); ok {
		g.caches.transfers, err = newTransfers(g.caches, labelled.buckets, limited, clientOptions)
		if err != nil {
			return nil, fmt.Errorf("client for transfers: %w", err)
		}
	}
	return &groupCache{Cache: stock, caches: g.caches, scheme: opts.Scheme, resync: g.options.Resync, reader: &reader{
		caches: g.caches, live: live, slots: make(chan struct{}, g.options.MaxLiveReads), refuse: g.options.UnownedReads == RefuseRead,
	}}, nil
}

// limiterOf returns the rate limiter of a configuration. All clients of the configuration share it.
func limiterOf(config *rest.Config) flowcontrol.RateLimiter {
	switch {
	case config.RateLimiter != nil:
		return config.RateLimiter
	case config.QPS < 0:
		return flowcontrol.NewFakeAlwaysRateLimiter()
	default:
		return flowcontrol.NewTokenBucketRateLimiter(cmp.Or(config.QPS, rest.DefaultQPS), cmp.Or(config.Burst, rest.DefaultBurst))
	}
}

// NewClient is for ctrl.Options, together with NewCache. The client's writes fail with ErrFenced or
// ErrNotOwned once the member may not write.
func (g *Group) NewClient(config *rest.Config, opts client.Options) (client.Client, error) {
	if g.off() {
		return client.New(config, opts)
	}
	if g.caches == nil {
		return nil, errors.New("sharded.Group: ctrl.Options has its NewClient without its NewCache")
	}
	limited := rest.CopyConfig(config)
	limited.RateLimiter = g.limiter
	if opts.HTTPClient == nil {
		var err error
		if opts.HTTPClient, err = rest.HTTPClientFor(config); err != nil {
			return nil, err
		}
	}
	reads, err := client.NewWithWatch(limited, opts)
	if err != nil {
		return nil, err
	}
	writer, err := newWriter(config, opts, g.caches.Policy.RequestTimeout)
	if err != nil {
		return nil, err
	}
	return (&guard{caches: g.caches, writer: writer, limiter: g.limiter}).guarded(reads), nil
}

// newWriter returns a client without a rate limiter. Each request has its timeout as a parameter, so that the API server
// also stops at the timeout. Otherwise, with a slow admission webhook, a write could succeed after another member has
// become the owner.
func newWriter(config *rest.Config, opts client.Options, timeout time.Duration) (client.Client, error) {
	unlimited := rest.CopyConfig(config)
	unlimited.RateLimiter = flowcontrol.NewFakeAlwaysRateLimiter()
	bounded := *opts.HTTPClient
	bounded.Timeout = timeout
	opts.HTTPClient = &bounded
	return client.New(unlimited, opts)
}

// Ready is a healthz.Checker. It fails until the member holds its Lease and has served all of its first slice, while it
// has lost the Lease, and while it leaves.
func (g *Group) Ready(*http.Request) error {
	switch {
	case g.off():
		return nil
	case g.caches == nil:
		return errors.New("the manager has not been built")
	default:
		return g.caches.Ready()
	}
}

// LeaveOn returns a context for Manager.Start that ends when ctx has ended and the member has left the group. Until
// then, the manager's controllers continue. Without LeaveOn, the controllers stop first, and their objects are not
// reconciled until other members own them.
func (g *Group) LeaveOn(ctx context.Context) context.Context {
	if g.off() {
		return ctx
	}
	out, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer cancel()
		<-ctx.Done()
		if g.caches == nil {
			return
		}
		select {
		case <-g.caches.Started():
			<-g.caches.Leave() // takes no longer than Options.LeaveTimeout
		default:
		}
	}()
	return out
}

// Owns reports whether this member may work on a key now. It is for work that does not write. In an ordinary manager
// it is always true.
func (g *Group) Owns(key string) bool {
	return g.off() || (g.caches != nil && g.caches.Owns(key))
}

// RecordSnapshots passes the content of the caches to Options.Record, for tests: history.Check compares it with what
// the member owns.
func (g *Group) RecordSnapshots() {
	if g.caches == nil {
		return
	}
	for _, k := range g.caches.kinds {
		rec := history.Record{Kind: history.Snapshot, Resource: k.resource}
		for _, obj := range k.store.indexer.List() {
			o := obj.(client.Object)
			rec.Objects = append(rec.Objects, keyOf(o)+"@"+o.GetResourceVersion())
		}
		g.caches.DoWork(func(*sharding.Member) { g.caches.Record(rec) })
	}
}
