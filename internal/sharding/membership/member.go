package membership

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// The permissions of a member, in the WatchGroup's namespace: see manifests/chart/coordinator/member_role.yaml. The
// role has no resourceNames, as Leases and slices are named after the members.
//
// +kubebuilder:rbac:groups=loadbalance.k8s.io,resources=watchgroups,verbs=get
// +kubebuilder:rbac:groups=loadbalance.k8s.io,resources=virtualnodeslices,verbs=get;list;watch
// +kubebuilder:rbac:groups=loadbalance.k8s.io,resources=virtualnodeslices/status,verbs=update
// +kubebuilder:rbac:groups=coordination.k8s.io,resources=leases,verbs=get;list;create;update

// startTimeout bounds the read of the WatchGroup.
const startTimeout = 30 * time.Second

// A Member makes this process a member of a WatchGroup. It reports events to a sharding.Member, and does what its
// Ready returns, together with Caches. One lock guards both. No request is sent while it is held. The methods are
// safe for concurrent use.
type Member struct {
	// Spec is the spec of the WatchGroup when New read it, with defaults.
	Spec lbv1alpha1.WatchGroupSpec
	// Policy has the durations of Spec.Lease.
	Policy sharding.LeasePolicy
	// Log names the group and the member.
	Log logr.Logger

	options  Options
	group    client.ObjectKey
	api      client.Client // of Leases and slices, without a rate limiter
	slices   cache.Cache   // of the member's slice, or of all
	caches   Caches
	metrics  *metrics
	publish  chan struct{} // wakes the writer of the slice's status
	renewNow chan struct{} // wakes the writer of the Lease

	started, leave, left chan struct{} // closed when the member has started, is asked to leave, and has left
	leaveOnce            sync.Once
	// mayJoin is closed when the member may acquire its Lease. If it is nil, the member may do so at once.
	mayJoin <-chan struct{}

	mu      sync.RWMutex
	m       *sharding.Member
	session context.Context // ends with the session
	end     context.CancelCauseFunc
	again   *time.Timer               // calls proceed at Ready.Again
	changed chan struct{}             // closed, and replaced, after every Ready, and when a peer's slice changes
	roles   map[string][]Role         // by the name of a controller, which need not be unique
	peers   map[string]sharding.Slice // by member; nil unless followed
}

// Caches hold the objects of the group's resources. Their methods are called under the member's lock, so they must not
// wait, and must not call methods of Member that lock.
type Caches interface {
	// Proceed handles next, except for the write of the status.
	Proceed(next sharding.Ready)
	// Clear removes all objects: the session has ended, and with it the context of its lists and watches.
	Clear()
	// Handled returns the version of each resource up to which this member has handled all events, and nil if it serves
	// nothing. It is called for each renewal of the Lease.
	Handled(*sharding.Member) sharding.Versions
}

// New reads the WatchGroup that the options name; Run makes the process a member. httpClient and mapper may be nil.
// followPeers is needed for Peers. Errors name the option or the field of the WatchGroup.
func New(o Options, config *rest.Config, httpClient *http.Client, mapper meta.RESTMapper, log logr.Logger, followPeers bool) (*Member, error) {
	o = o.WithDefaults()
	if err := o.Validate(); err != nil {
		return nil, err
	}
	config = rest.CopyConfig(config) // Leases and slices do not wait for a rate limiter
	config.RateLimiter = nil
	config.QPS = -1
	scheme := runtime.NewScheme()
	err := errors.Join(lbv1alpha1.AddToScheme(scheme), coordinationv1.AddToScheme(scheme))
	if httpClient == nil && err == nil {
		httpClient, err = rest.HTTPClientFor(config)
	}
	if mapper == nil && err == nil {
		mapper, err = apiutil.NewDynamicRESTMapper(config, httpClient)
	}
	if err != nil {
		return nil, err
	}
	e := &Member{
		Log: log.WithValues("watchGroup", o.WatchGroup, "member", o.Member), options: o,
		group: client.ObjectKey{Namespace: o.Namespace, Name: o.WatchGroup}, metrics: newMetrics(o.WatchGroup, o.Member),
		renewNow: make(chan struct{}, 1), roles: make(map[string][]Role),
		publish: make(chan struct{}, 1), started: make(chan struct{}), leave: make(chan struct{}), left: make(chan struct{}), changed: make(chan struct{}),
	}
	field := fields.OneTermEqualSelector("metadata.name", e.key().Name)
	if followPeers {
		e.peers = make(map[string]sharding.Slice)
		field = fields.OneTermEqualSelector(lbv1alpha1.FieldWatchGroup, e.group.Name)
	}
	e.api, err = client.New(config, client.Options{HTTPClient: httpClient, Scheme: scheme, Mapper: mapper})
	if err != nil {
		return nil, fmt.Errorf("client of the group: %w", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	group := &lbv1alpha1.WatchGroup{}
	if err := e.api.Get(ctx, e.group, group); err != nil {
		return nil, fmt.Errorf("read WatchGroup %s: %w", e.group, err)
	}
	e.Spec = group.Spec.WithDefaults()
	e.Policy = wire.LeasePolicy(e.Spec)
	if err := e.Policy.Validate("spec.lease."); err != nil {
		return nil, fmt.Errorf("WatchGroup %s: %w", e.group, err)
	}
	e.slices, err = cache.New(config, cache.Options{HTTPClient: httpClient, Mapper: mapper, Scheme: scheme,
		ByObject: map[client.Object]cache.ByObject{
			&lbv1alpha1.VirtualNodeSlice{}: {Namespaces: map[string]cache.Config{e.group.Namespace: {}}, Field: field},
		}})
	if err != nil {
		return nil, fmt.Errorf("cache of slices: %w", err)
	}
	resources := make([]sharding.Resource, 0, len(e.Spec.Resources))
	for _, r := range e.Spec.Resources {
		resources = append(resources, wire.Resource(schema.GroupResource{Group: r.Group, Resource: r.Resource}))
	}
	e.m = sharding.NewMember(o.Member, o.Address, resources, Compare, e.Policy)
	e.session, e.end = context.WithCancelCause(context.Background())
	e.again = time.AfterFunc(time.Hour, func() { e.Do(func(*sharding.Member) {}) })
	return e, nil
}

// Compare compares resourceVersions as apimachinery does.
func Compare(a, b sharding.Version) (int, error) {
	return resourceversion.CompareResourceVersion(string(a), string(b))
}

// NamedWatches is an optional interface of Caches whose watches are not one for each resource of the group, but for example one for each
// resource and namespace.
type NamedWatches interface {
	// WatchNames returns a name for each watch. It replaces the name of the resource in all calls and versions.
	WatchNames() []sharding.Resource
}

// Use sets the caches of a group that has resources. They may implement NamedWatches. It is called before Run.
func (e *Member) Use(c Caches) {
	e.caches = c
	if named, ok := c.(NamedWatches); ok {
		e.m = sharding.NewMember(e.options.Member, e.options.Address, named.WatchNames(), Compare, e.Policy)
	}
}

// JoinAfter makes Run wait for signal before it acquires the Lease. Until then, the coordinator does not know the member. It is called
// before Run.
func (e *Member) JoinAfter(signal <-chan struct{}) { e.mayJoin = signal }

// Name returns the process's name in the group.
func (e *Member) Name() string { return e.options.Member }

// Group returns the namespace and name of the WatchGroup.
func (e *Member) Group() client.ObjectKey { return e.group }

// key is the key of the member's slice and of its Lease.
func (e *Member) key() client.ObjectKey {
	return client.ObjectKey{Namespace: e.group.Namespace, Name: lbv1alpha1.MemberName(e.group.Name, e.options.Member)}
}

// VirtualNodeOf returns the Virtual Node of a key.
func (e *Member) VirtualNodeOf(key string) sharding.VirtualNode {
	return sharding.VirtualNodeOf(key, int(e.Spec.VirtualNodes))
}

// Do calls input under the lock, to report an event to the sharding.Member, and then handles its Ready.
func (e *Member) Do(input func(*sharding.Member)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	input(e.m)
	e.proceed()
}

// DoWork is Do for events of reconciles. It calls Ready only while Virtual Nodes move, as nothing changes
// otherwise.
func (e *Member) DoWork(input func(*sharding.Member)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	moving := e.m.Moving() // before input, which may complete the last cache
	input(e.m)
	if moving || e.m.Moving() {
		e.proceed()
	}
}

// Look calls f with the sharding.Member, which f must not change. changed is closed after the next change.
func (e *Member) Look(f func(*sharding.Member)) (changed <-chan struct{}) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	f(e.m)
	return e.changed
}

// Session returns a context that ends with the session. It must be called under the lock, by functions that
// Do, DoWork and Look call, or by Caches.
func (e *Member) Session() context.Context { return e.session }

// proceed handles the Ready of the sharding.Member.
func (e *Member) proceed() {
	now := Now()
	next := e.m.Ready(now)
	if e.caches != nil {
		e.caches.Proceed(next)
	}
	if !next.Serve.Empty() {
		e.Record(history.Record{Kind: history.Settled, VNs: next.Serve})
		e.metrics.barrier.Observe(next.Waited.Seconds())
	}
	if next.Status {
		wake(e.publish)
	}
	if next.Again > 0 {
		e.again.Reset(next.Again - now)
	}
	e.metrics.observe(e.m)
	e.wakeReaders()
}

func (e *Member) wakeReaders() {
	close(e.changed)
	e.changed = make(chan struct{})
}

func wake(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Record calls Options.Record for something that happens in the present session. It must be called under the lock.
func (e *Member) Record(r history.Record) {
	if e.options.Record != nil {
		r.Member = e.options.Member
		r.Session = e.m.Session()
		e.options.Record(r)
	}
}

// Recording reports whether Record does anything.
func (e *Member) Recording() bool { return e.options.Record != nil }

// startSession ends the session and all that belongs to it, and starts the next one.
func (e *Member) startSession(name string) {
	e.Do(func(m *sharding.Member) {
		e.end(sharding.ErrFenced)
		e.session, e.end = context.WithCancelCause(context.Background())
		if e.caches != nil {
			e.caches.Clear()
		}
		m.StartSession(name)
	})
	e.metrics.sessions.Inc()
}

// Run runs the member until ctx ends. Then the member leaves: Run returns when other members own its Virtual Nodes,
// or after Options.LeaveTimeout. It is called once.
func (e *Member) Run(ctx context.Context) error {
	k := &leaseKeeper{Member: e, place: string(uuid.NewUUID())}
	if pod := e.options.Pod; pod.UID != "" {
		k.place = strings.TrimSuffix(pod.UID+"."+pod.Container, ".")
	}
	k.restart("")
	close(e.started)
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	if err := e.watchSlices(work); err != nil {
		return err
	}
	var background sync.WaitGroup
	background.Go(func() {
		if err := e.slices.Start(work); err != nil {
			e.Log.Error(err, "slice not watched")
		}
	})
	background.Go(func() { e.writeStatus(work) })
	background.Go(func() {
		e.waitUntilMayJoin(work)
		k.run(work)
	})
	select {
	case <-ctx.Done():
	case <-e.leave:
	}
	if e.options.LeaveTimeout > 0 {
		e.relieve()
	}
	close(e.left)
	<-ctx.Done()
	e.startSession("")
	e.again.Stop()
	stop()
	background.Wait()
	if e.options.LeaveTimeout > 0 {
		e.waitQuiet()
		k.release()
	}
	return nil
}

func (e *Member) waitUntilMayJoin(ctx context.Context) {
	if e.mayJoin == nil {
		return
	}
	select {
	case <-e.mayJoin:
	case <-ctx.Done():
	}
}

// IsLeaving reports whether the member has begun to leave.
func (e *Member) IsLeaving() (leaving bool) {
	e.Look(func(m *sharding.Member) { leaving = m.IsLeaving() })
	return leaving
}

// Started returns a channel that is closed once Run has started the first session. The member owns nothing before.
func (e *Member) Started() <-chan struct{} { return e.started }

// Leave makes the member leave before the context of Run ends. left is closed when the member owns nothing, or after
// Options.LeaveTimeout. Run does not return before its context ends.
func (e *Member) Leave() (left <-chan struct{}) {
	e.leaveOnce.Do(func() { close(e.leave) })
	return e.left
}

// relieve asks the coordinator to move all Virtual Nodes to other members, and waits until it has.
func (e *Member) relieve() {
	deadline := time.NewTimer(e.options.LeaveTimeout)
	defer deadline.Stop()
	for e.Do((*sharding.Member).Leave); ; {
		e.mu.Lock()
		done := e.m.Relieved(Now())
		owned := e.m.Owned().Len()
		changed := e.changed
		e.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-deadline.C:
			e.Log.Info("leaving before others have taken over everything", "owned", owned)
			return
		}
	}
}

// waitQuiet waits until no pending request of this process can change an object.
func (e *Member) waitQuiet() {
	for quiet := false; !quiet; Sleep(context.Background(), 10*time.Millisecond) {
		e.Look(func(m *sharding.Member) { quiet = m.Quiet(Now()) })
	}
}

// Ready returns nil if the member holds its Lease, has served all of its first slice, and is not leaving. Otherwise
// the error has the reason.
func (e *Member) Ready() (err error) {
	e.Look(func(m *sharding.Member) { err = m.Check(Now()) })
	return err
}

// Owned returns the Virtual Nodes that the member may work on now, by the epoch of their grant; none while it does
// not hold its Lease. changed is closed after a change of these or of Peers.
func (e *Member) Owned() (shares []sharding.Order, changed <-chan struct{}) {
	changed = e.Look(func(m *sharding.Member) {
		if m.Holds(Now()) {
			shares = m.Shares()
		}
	})
	return shares, changed
}

// Owns reports whether the member may work on a key at this moment. It is for work that does not
// write; other work calls Begin.
func (e *Member) Owns(key string) bool {
	shares, _ := e.Owned()
	for _, share := range shares {
		if share.VNs.Has(e.VirtualNodeOf(key)) {
			return true
		}
	}
	return false
}

// LogRetry logs a failed request that will be sent again: as an error if a user has to fix permissions or an invalid
// object.
func (e *Member) LogRetry(err error, what string, more ...any) {
	if apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || apierrors.IsInvalid(err) {
		e.Log.Error(err, what, more...)
		return
	}
	e.Log.V(1).Info(what, append(more, "error", err.Error())...)
}
