package sharded

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding/leaderlock"
)

// Replicas must never reconcile as a plain leader and as members at the same time. Three rules give that order:
//
//   - A replica works as a plain leader only while it leads, and there is no group.
//   - The first member is the leader. It ends its plain reconciles before it joins. An old replica that leads keeps all others out.
//   - Any other replica joins when the group has a member, and a sharded replica leads. It stops if it sees an old replica lead later.
//
// The coordinator labels nothing before the first member has joined. Package leaderlock keeps old replicas from leading after that.

// rollout is the state of a process on its way into the group.
type rollout struct {
	// readGroup returns nil if the WatchGroup does not exist.
	readGroup func(context.Context) (*lbv1alpha1.WatchGroup, error)
	// leadsAlone is closed when the process works as a plain leader. It stays closed after the process has got a member.
	leadsAlone chan struct{}
	// hasMember is closed when the cache, the client and the controllers use a member.
	hasMember chan struct{}
	// mayJoin is closed when that member may join the group.
	mayJoin chan struct{}
	// elected is the manager's channel. It is nil if the Group knows neither the manager nor a controller.
	elected atomic.Pointer[<-chan struct{}]
	// leader is the leaderlock.Holder that the election has seen last. Only NewManager sets it.
	leader atomic.Value
	// oldReplicaLeads gets a signal if the election sees an old replica after the member has joined.
	oldReplicaLeads chan struct{}
	// staysReady is true once the process has been ready.
	staysReady atomic.Bool

	// mu keeps a controller from starting while the process gets its member.
	mu sync.Mutex
	// plainControllers have started without a member.
	plainControllers []*managedController
}

func newRollout() *rollout {
	return &rollout{
		leadsAlone:      make(chan struct{}),
		hasMember:       make(chan struct{}),
		mayJoin:         make(chan struct{}),
		oldReplicaLeads: make(chan struct{}, 1),
	}
}

// HasGroup implements leaderlock.Replica.
func (r *rollout) HasGroup() bool { return isClosed(r.hasMember) }

// SawLeader implements leaderlock.Replica.
func (r *rollout) SawLeader(holder leaderlock.Holder) {
	r.leader.Store(holder)
	if holder != leaderlock.OldReplica || !isClosed(r.mayJoin) {
		return
	}
	select {
	case r.oldReplicaLeads <- struct{}{}:
	default:
	}
}

func (r *rollout) useElection(elected <-chan struct{}) { r.elected.Store(&elected) }

// election returns a channel that is closed when the process leads. It is nil if no election is known.
func (r *rollout) election() <-chan struct{} {
	if elected := r.elected.Load(); elected != nil {
		return *elected
	}
	return nil
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

func (g *Group) log() logr.Logger {
	return ctrl.Log.WithName("sharded").WithValues("namespace", g.namespace(), "watchGroup", g.options.WatchGroup)
}

func (g *Group) namespace() string {
	return g.options.membershipOptions().WithDefaults().Namespace
}

// startRollout sets readGroup, and reports whether the process starts with a member.
func (g *Group) startRollout(config *rest.Config, opts cache.Options) (hasMember bool, err error) {
	scheme := runtime.NewScheme()
	if err := lbv1alpha1.AddToScheme(scheme); err != nil {
		return false, err
	}
	groups, err := client.New(config, client.Options{HTTPClient: opts.HTTPClient, Scheme: scheme, Mapper: opts.Mapper})
	if err != nil {
		return false, err
	}
	key := client.ObjectKey{Namespace: g.namespace(), Name: g.options.WatchGroup}
	g.rollout.readGroup = func(ctx context.Context) (*lbv1alpha1.WatchGroup, error) { return readGroup(ctx, groups, key) }
	if !g.isOfNewManager {
		return true, nil
	}
	group, err := g.rollout.readGroup(context.Background())
	if group == nil {
		return false, err
	}
	state := stateOf(group)
	return state == groupEmpty || state == groupHasMembers, nil
}

// awaitMember runs the process as a plain replica until its group exists. It returns the member, or nil if ctx ends first.
func (g *Group) awaitMember(ctx context.Context) *groupCache {
	if member := g.member(); member != nil {
		return member
	}
	g.log().Info("the WatchGroup does not exist, is being deleted, or is not accepted yet: all controllers run on the leader")
	g.pollGroup(ctx, func(group *lbv1alpha1.WatchGroup, leads bool) (bool, error) {
		state := groupAbsent
		if group != nil {
			state = stateOf(group)
		}
		if state == groupEmpty || state == groupHasMembers {
			err := g.switchToMember(ctx)
			return g.member() != nil, err
		}
		if state == groupAbsent && leads && !isClosed(g.rollout.leadsAlone) {
			close(g.rollout.leadsAlone)
		}
		return false, nil
	})
	return g.member()
}

// switchToMember gives a running process its member. If that fails, nothing has changed.
func (g *Group) switchToMember(ctx context.Context) error {
	g.rollout.mu.Lock()
	defer g.rollout.mu.Unlock()
	member, err := g.newMember()
	if err != nil {
		return err
	}
	writeGuard, err := g.newGuard(member.caches)
	if err != nil {
		return err
	}
	roles := make(map[*managedController]role)
	for _, c := range g.rollout.plainControllers {
		if roles[c], err = c.roleIn(member); err != nil {
			return err
		}
	}
	for c, r := range roles {
		c.announce(member, r)
	}
	for c, r := range roles {
		c.assume(r)
		if r.ifOthersHaveIt != nil {
			go c.shardIfOthersHaveIt(ctx, member, *r.ifOthersHaveIt)
		}
	}
	g.client.useGuard(writeGuard)
	g.cache.moveTo(ctx, member)
	g.rollout.staysReady.Store(true)
	close(g.rollout.hasMember)
	return nil
}

// register gives a starting controller its role. If the process has no member yet, it returns none, and switchToMember does that later.
func (g *Group) register(c *managedController) (*groupCache, role, error) {
	g.rollout.mu.Lock()
	defer g.rollout.mu.Unlock()
	member := g.member()
	if member == nil {
		g.rollout.plainControllers = append(g.rollout.plainControllers, c)
		return nil, role{}, nil
	}
	r, err := c.roleIn(member)
	if err != nil {
		return nil, role{}, err
	}
	c.announce(member, r)
	c.assume(r)
	return member, r, nil
}

// keepApartFromOldReplicas lets the member join in its turn. It returns an error as soon as the process has to stop.
func (g *Group) keepApartFromOldReplicas(ctx context.Context) error {
	if err := g.awaitTurn(ctx); err != nil {
		return err
	}
	select {
	case <-g.rollout.oldReplicaLeads:
		return errors.New("a replica that is not sharded has become the leader: stopping, so that no object is reconciled twice")
	case <-ctx.Done():
		return nil
	}
}

// awaitTurn lets the member join when no old replica can be working. It fails if the group is deleted before that: the process then has to
// start again, as a plain replica.
func (g *Group) awaitTurn(ctx context.Context) (err error) {
	looks := 0
	g.pollGroup(ctx, func(group *lbv1alpha1.WatchGroup, leads bool) (bool, error) {
		if group == nil {
			err = fmt.Errorf("WatchGroup %s was deleted before this process could join it", g.options.WatchGroup)
			return true, nil
		}
		leader := g.rollout.leader.Load()
		followsAMember := group.Status.Members > 0 && (!g.isOfNewManager || leader == leaderlock.ShardedReplica)
		if leads || followsAMember {
			close(g.rollout.mayJoin)
			return true, nil
		}
		// A process that is about to join is ready when it has its objects. At the first look, the election has not begun.
		if group.Status.Members == 0 || leader == leaderlock.OldReplica {
			looks++
		}
		if looks == 2 {
			looks++
			g.rollout.staysReady.Store(true)
			g.log().Info("waiting until the leader has joined the WatchGroup, or until this process leads")
		}
		return false, nil
	})
	return err
}
