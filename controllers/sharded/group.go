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

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// A Group makes one manager a member of a WatchGroup. Put its NewCache and NewClient into the manager's options, and build the
// controllers with ControllerManagedBy. If the Group is nil, or if Options.WatchGroup is empty, the manager is not sharded.
type Group struct {
	options Options

	// caches and limiter are nil until NewCache has been called.
	caches  *caches
	limiter flowcontrol.RateLimiter
}

// New returns the Group for this process. It does not check the options. If they are invalid, or if the WatchGroup does not exist,
// NewCache returns the error, and therefore ctrl.NewManager does too.
func New(o Options) *Group { return &Group{options: o.withDefaults()} }

// isDisabled reports whether the manager is not sharded.
func (g *Group) isDisabled() bool { return g == nil || g.options.WatchGroup == "" }

// NewCache creates the manager's cache. Set it as NewCache in ctrl.Options. It reads the WatchGroup once.
//
// For the kinds in the WatchGroup, NewCache uses only the namespaces and the transforms from opts. It returns an error if opts has
// selectors for these kinds, or if the WatchGroup has spec.namespaces and opts does not limit the cache to them.
func (g *Group) NewCache(config *rest.Config, opts cache.Options) (cache.Cache, error) {
	if g.isDisabled() {
		return cache.New(config, opts)
	}
	if err := g.options.validate(); err != nil {
		return nil, fmt.Errorf("sharded.Options: %w", err)
	}
	if g.caches != nil {
		return nil, errors.New("a sharded.Group serves one manager only")
	}
	if err := completeCacheOptions(config, &opts); err != nil {
		return nil, err
	}
	member, err := membership.New(g.options.membershipOptions(), config, opts.HTTPClient, opts.Mapper, ctrl.Log.WithName("sharded"), false)
	if err != nil {
		return nil, err
	}
	return g.newGroupCache(config, opts, member)
}

// completeCacheOptions checks that opts has a scheme, and creates the HTTP client and the REST mapper if they are missing.
func completeCacheOptions(config *rest.Config, opts *cache.Options) error {
	if opts.Scheme == nil {
		return errors.New("sharded cache: Options.Scheme is nil")
	}
	var err error
	if opts.HTTPClient == nil {
		if opts.HTTPClient, err = rest.HTTPClientFor(config); err != nil {
			return err
		}
	}
	if opts.Mapper == nil {
		if opts.Mapper, err = apiutil.NewDynamicRESTMapper(config, opts.HTTPClient); err != nil {
			return err
		}
	}
	return nil
}

// newGroupCache creates the cache of a member. It also sets g.limiter and g.caches.
func (g *Group) newGroupCache(config *rest.Config, opts cache.Options, member *membership.Member) (cache.Cache, error) {
	vnMapping, err := newMapping(member.Spec)
	if err != nil {
		return nil, fmt.Errorf("WatchGroup %s: %w", member.Group(), err)
	}
	kinds, err := newKinds(config, member, vnMapping, opts)
	if err != nil {
		return nil, err
	}
	g.limiter = rateLimiterFor(config)
	limitedConfig := rest.CopyConfig(config)
	limitedConfig.RateLimiter = g.limiter
	clientOptions := client.Options{HTTPClient: opts.HTTPClient, Scheme: opts.Scheme, Mapper: opts.Mapper}
	apiReader, err := client.New(limitedConfig, clientOptions)
	if err != nil {
		return nil, fmt.Errorf("client for live reads: %w", err)
	}
	standardCache, err := cache.New(config, opts)
	if err != nil {
		return nil, err
	}
	g.caches = newCaches(member, vnMapping, kinds)
	g.caches.completeReads = g.options.CompleteReads
	if byLabel, ok := vnMapping.(labelMapping); ok {
		g.caches.transfers, err = newTransfers(g.caches, byLabel.buckets, limitedConfig, clientOptions)
		if err != nil {
			return nil, fmt.Errorf("client for transfers: %w", err)
		}
	}
	groupReader := &reader{
		caches:        g.caches,
		apiReader:     apiReader,
		liveReadSlots: make(chan struct{}, g.options.MaxLiveReads),
		refuseUnowned: g.options.UnownedReads == RefuseRead,
	}
	return &groupCache{Cache: standardCache, caches: g.caches, scheme: opts.Scheme, resync: g.options.Resync, reader: groupReader}, nil
}

// rateLimiterFor returns a rate limiter with the settings from config. All rate-limited clients of a Group share this one limiter.
func rateLimiterFor(config *rest.Config) flowcontrol.RateLimiter {
	switch {
	case config.RateLimiter != nil:
		return config.RateLimiter
	case config.QPS < 0:
		return flowcontrol.NewFakeAlwaysRateLimiter()
	default:
		return flowcontrol.NewTokenBucketRateLimiter(cmp.Or(config.QPS, rest.DefaultQPS), cmp.Or(config.Burst, rest.DefaultBurst))
	}
}

// NewClient creates the manager's client. Set it as NewClient in ctrl.Options, and set NewCache too. The client's writes fail with
// ErrFenced or ErrNotOwned once the member may not write.
func (g *Group) NewClient(config *rest.Config, opts client.Options) (client.Client, error) {
	if g.isDisabled() {
		return client.New(config, opts)
	}
	if g.caches == nil {
		return nil, errors.New("sharded.Group: ctrl.Options.NewCache must be Group.NewCache if ctrl.Options.NewClient is Group.NewClient")
	}
	limitedConfig := rest.CopyConfig(config)
	limitedConfig.RateLimiter = g.limiter
	if opts.HTTPClient == nil {
		var err error
		if opts.HTTPClient, err = rest.HTTPClientFor(config); err != nil {
			return nil, err
		}
	}
	readClient, err := client.NewWithWatch(limitedConfig, opts)
	if err != nil {
		return nil, err
	}
	writer, err := newWriter(config, opts, g.caches.Policy.RequestTimeout)
	if err != nil {
		return nil, err
	}
	writeGuard := &guard{caches: g.caches, writer: writer, limiter: g.limiter}
	return writeGuard.wrap(readClient), nil
}

// newWriter returns a client for writes, without a rate limiter. The client sends the timeout as a parameter of each request, so that
// the API server also stops at the timeout. Otherwise, a slow admission webhook could let a write succeed after another member has
// become the owner.
func newWriter(config *rest.Config, opts client.Options, timeout time.Duration) (client.Client, error) {
	unlimitedConfig := rest.CopyConfig(config)
	unlimitedConfig.RateLimiter = flowcontrol.NewFakeAlwaysRateLimiter()
	httpClient := *opts.HTTPClient
	httpClient.Timeout = timeout
	opts.HTTPClient = &httpClient
	return client.New(unlimitedConfig, opts)
}

// Ready is a healthz.Checker. It fails until the member holds its Lease and has started working on all Virtual Nodes in its first
// VirtualNodeSlice. It also fails while the member is without its Lease, or is leaving the group.
//
// Do not use it as the readiness check of Pods that serve the conversion webhook of a kind of the group, unless the webhook's Service has
// publishNotReadyAddresses. After an outage, no member could list its objects before another one is ready.
func (g *Group) Ready(*http.Request) error {
	switch {
	case g.isDisabled():
		return nil
	case g.caches == nil:
		return errors.New("the manager has not been built")
	default:
		return g.caches.Ready()
	}
}

// LeaveOn makes the member leave the group when ctx ends. Pass the returned context to Manager.Start. It ends only after the member has
// left, so the controllers keep running until other members have taken over.
//
// Without LeaveOn, the controllers stop first, and their objects are not reconciled until other members own them.
func (g *Group) LeaveOn(ctx context.Context) context.Context {
	if g.isDisabled() {
		return ctx
	}
	managerCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer cancel()
		<-ctx.Done()
		if g.caches == nil {
			return
		}
		select {
		case <-g.caches.Started():
			<-g.caches.Leave() // takes no longer than Options.LeaveTimeout
		default: // the member has not started, so it has nothing to hand off
		}
	}()
	return managerCtx
}

// Owns reports whether this member may currently work on the given hash key. Use it for work that makes no writes. If the manager is not
// sharded, Owns always returns true.
func (g *Group) Owns(key string) bool {
	if g.isDisabled() {
		return true
	}
	return g.caches != nil && g.caches.Owns(key)
}

// RecordSnapshots passes the content of the caches to Options.Record. It is meant for tests: history.Check compares the snapshots with
// what the member owns.
func (g *Group) RecordSnapshots() {
	if g.caches == nil {
		return
	}
	for resource, lw := range g.caches.listWatches {
		record := history.Record{Kind: history.Snapshot, Resource: resource}
		for _, item := range lw.kind.store.indexer.List() {
			if obj := item.(client.Object); lw.covers(obj.GetNamespace()) {
				record.Objects = append(record.Objects, storeKeyOf(obj)+"@"+obj.GetResourceVersion())
			}
		}
		g.caches.DoWork(func(*sharding.Member) { g.caches.Record(record) })
	}
}
