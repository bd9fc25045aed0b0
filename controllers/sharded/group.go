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
	"github.com/drover-sh/drover/internal/sharding/hide"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// A Group makes one manager a member of a WatchGroup. Call its NewManager. Or put its NewCache and NewClient into the manager's options, and
// build the controllers with ControllerManagedBy. If the Group is nil, or if Options.WatchGroup is empty, the manager is not sharded.
type Group struct {
	options Options
	// isOfNewManager is true if NewManager has made the manager. Then the program may know nothing about sharding.
	isOfNewManager bool
	// newClient makes the clients of the program.
	newClient client.NewClientFunc

	// cache is nil until NewCache has been called, and client until NewClient has.
	cache   *managerCache
	client  *managerClient
	limiter flowcontrol.RateLimiter
	// newMember and newGuard make the parts of a member, with the arguments of NewCache and NewClient.
	newMember func() (*groupCache, error)
	newGuard  func(*caches) (*guard, error)

	rollout *rollout
}

// New returns the Group for this process. It does not check the options. If they are invalid, NewManager and NewCache return the error.
func New(o Options) *Group {
	newClient := func(config *rest.Config, opts client.Options) (client.Client, error) {
		return client.NewWithWatch(config, opts)
	}
	return &Group{options: o.withDefaults(), newClient: newClient, rollout: newRollout()}
}

// isDisabled reports whether the manager is not sharded.
func (g *Group) isDisabled() bool { return g == nil || g.options.WatchGroup == "" }

// member returns the cache of the process's member, or nil if there is none yet.
func (g *Group) member() *groupCache {
	if g.cache == nil {
		return nil
	}
	return g.cache.member.Load()
}

// NewCache creates the manager's cache. Set it as NewCache in ctrl.Options. It reads the WatchGroup, and fails if that does not exist, or if
// it has spec.namespaces and opts does not limit the cache to them.
func (g *Group) NewCache(config *rest.Config, opts cache.Options) (cache.Cache, error) {
	if g.isDisabled() {
		return cache.New(config, opts)
	}
	g.options.Resync = g.options.Resync.withDefaults(opts.SyncPeriod)
	if err := g.options.validate(); err != nil {
		return nil, fmt.Errorf("sharded.Options: %w", err)
	}
	if g.cache != nil {
		return nil, errors.New("a sharded.Group serves one manager only")
	}
	if err := completeCacheOptions(config, &opts); err != nil {
		return nil, err
	}
	g.limiter = rateLimiterFor(config)
	joinsAtOnce, err := g.startRollout(config, opts)
	if err != nil {
		return nil, err
	}
	c := &managerCache{group: g, scheme: opts.Scheme}
	g.newMember = func() (*groupCache, error) { return g.newGroupCache(config, opts) }
	var member *groupCache
	if joinsAtOnce {
		if member, err = g.newMember(); err != nil {
			return nil, err
		}
	}
	standardOptions := opts
	standardOptions.HTTPClient = hidingClient(opts.HTTPClient, member)
	if c.Cache, err = cache.New(config, standardOptions); err != nil {
		return nil, err
	}
	g.cache = c
	if member != nil {
		c.use(member)
		close(g.rollout.hasMember)
	}
	return c, nil
}

// hidingClient returns an HTTP client that does not see the labels. It returns c if the member has no labelled objects. member may be nil.
func hidingClient(c *http.Client, member *groupCache) *http.Client {
	if member != nil && len(member.caches.kinds) == 0 {
		return c
	}
	return hide.HTTPClient(c)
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

// newGroupCache reads the WatchGroup, and creates a member with its caches. The member joins when the rollout allows it.
func (g *Group) newGroupCache(config *rest.Config, opts cache.Options) (*groupCache, error) {
	member, err := membership.New(g.options.membershipOptions(), config, opts.HTTPClient, opts.Mapper, ctrl.Log.WithName("sharded"), false)
	if err != nil {
		return nil, err
	}
	member.JoinAfter(g.rollout.mayJoin)
	vnMapping, err := newMapping(member.Spec)
	if err != nil {
		return nil, fmt.Errorf("WatchGroup %s: %w", member.Group(), err)
	}
	kinds, err := newKinds(config, member, vnMapping, opts)
	if err != nil {
		return nil, err
	}
	limitedConfig := rest.CopyConfig(config)
	limitedConfig.RateLimiter = g.limiter
	clientOptions := client.Options{HTTPClient: opts.HTTPClient, Scheme: opts.Scheme, Mapper: opts.Mapper}
	apiReader, err := client.New(limitedConfig, clientOptions)
	if err != nil {
		return nil, fmt.Errorf("client for live reads: %w", err)
	}
	c := newCaches(member, vnMapping, kinds, g.options.Resync)
	if byLabel, ok := vnMapping.(labelMapping); ok {
		c.transfers, err = newTransfers(c, byLabel.buckets, limitedConfig, clientOptions)
		if err != nil {
			return nil, fmt.Errorf("client for transfers: %w", err)
		}
	}
	groupReader := &reader{caches: c, apiReader: apiReader, liveReadSlots: make(chan struct{}, g.options.MaxLiveReads)}
	return &groupCache{caches: c, scheme: opts.Scheme, reader: groupReader}, nil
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
// ErrFenced or ErrNotOwned once the member may not write. Its results lack the labels of Virtual Nodes.
func (g *Group) NewClient(config *rest.Config, opts client.Options) (client.Client, error) {
	if g.isDisabled() {
		return client.New(config, opts)
	}
	if g.cache == nil {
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
	member := g.member()
	readOptions := opts
	readOptions.HTTPClient = hidingClient(opts.HTTPClient, member)
	readClient, err := g.newClient(limitedConfig, readOptions)
	if err != nil {
		return nil, err
	}
	c := &managerClient{Client: readClient}
	g.newGuard = func(owned *caches) (*guard, error) {
		writer, err := newWriter(g.newClient, config, opts, owned.Policy.RequestTimeout)
		return &guard{caches: owned, writer: writer, limiter: g.limiter, refusesUnowned: !g.isOfNewManager}, err
	}
	g.client = c
	if member == nil {
		return c, nil
	}
	writeGuard, err := g.newGuard(member.caches)
	if err != nil {
		return nil, err
	}
	c.useGuard(writeGuard)
	return c, nil
}

// newWriter returns a client for writes, without a rate limiter. The client sends the timeout as a parameter of each request, so that
// the API server also stops at the timeout. Otherwise, a slow admission webhook could let a write succeed after another member has
// become the owner.
func newWriter(newClient client.NewClientFunc, config *rest.Config, opts client.Options, timeout time.Duration) (client.Client, error) {
	unlimitedConfig := rest.CopyConfig(config)
	unlimitedConfig.RateLimiter = flowcontrol.NewFakeAlwaysRateLimiter()
	httpClient := *opts.HTTPClient
	httpClient.Timeout = timeout
	opts.HTTPClient = &httpClient
	return newClient(unlimitedConfig, opts)
}

// Ready is a healthz.Checker. It fails until the member has started working on all Virtual Nodes in its first VirtualNodeSlice. From then
// on, it fails only while the member leaves the group.
//
// A process is also ready while it waits for the end of an old replica, so that the rollout goes on. And it is ready if the API server
// cannot carry out its lists: they may need a conversion webhook that this process serves.
func (g *Group) Ready(*http.Request) error {
	if g.isDisabled() {
		return nil
	}
	if g.cache == nil {
		return errors.New("the manager has not been built")
	}
	member := g.member()
	if member == nil {
		g.rollout.staysReady.Store(true)
		return nil
	}
	err := member.caches.Ready()
	if err == nil || member.caches.serverHasFailed.Load() {
		g.rollout.staysReady.Store(true)
	}
	if g.rollout.staysReady.Load() && !member.caches.IsLeaving() {
		return nil
	}
	return err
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
		member := g.member()
		if member == nil {
			return
		}
		select {
		case <-member.caches.Started():
			<-member.caches.Leave() // takes no longer than Options.LeaveTimeout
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
	if member := g.member(); member != nil {
		return member.caches.Owns(key)
	}
	return isClosed(g.rollout.leadsAlone)
}

// RecordSnapshots passes the content of the caches to Options.Record. It is meant for tests: history.Check compares the snapshots with
// what the member owns.
func (g *Group) RecordSnapshots() {
	member := g.member()
	if member == nil {
		return
	}
	for resource, lw := range member.caches.listWatches {
		record := history.Record{Kind: history.Snapshot, Resource: resource}
		for _, item := range lw.kind.store.indexer.List() {
			if obj := item.(client.Object); lw.covers(obj.GetNamespace()) {
				record.Objects = append(record.Objects, storeKeyOf(obj)+"@"+obj.GetResourceVersion())
			}
		}
		member.caches.DoWork(func(*sharding.Member) { member.caches.Record(record) })
	}
}
