package sharded

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding/introspect"
)

// A role says where a controller runs, and which events it gets. In the zero role, it runs on the leader, and gets all events.
type role struct {
	// sharded is nil if the controller runs on the leader.
	sharded shardedReconciler
	// whyOnLeader is the reason for that.
	whyOnLeader string
	// ifOthersHaveIt replaces this role when another member has the controller, too. It is nil if the role is final.
	ifOthersHaveIt *role
	// needsOnlyOwnObjects has the positions of the sources whose events of other members' objects could enqueue no own object.
	needsOnlyOwnObjects map[int]bool
}

// A shardedReconciler calls the program's reconciler for the requests that this member owns.
type shardedReconciler interface {
	reconcile.Reconciler
	// followQueue lets it use the controller's queue until ctx ends. It does not block.
	followQueue(ctx context.Context, q requestQueue)
}

func onLeader(format string, args ...any) role {
	return role{whyOnLeader: fmt.Sprintf(format, args...)}
}

// roleIn decides the role of the controller in a group. It changes nothing. It fails only if a Builder has asked for what cannot work.
func (c *managedController) roleIn(member *groupCache) (role, error) {
	isOfBuilder := c.choices != nil
	if isOfBuilder && c.choices.keys != nil {
		return c.roleByKeys(member)
	}
	first := c.sources[0]
	if !c.usesManagerCache(first) || !first.EnqueuesObject() {
		return onLeader("it has no For"), nil
	}
	k := member.kindOf(first.Object)
	if k == nil {
		return onLeader("%s", member.whyNotCached(first)), nil
	}
	if isOfBuilder {
		return c.roleOfBuilder(member, k)
	}
	if k.optIn != lbv1alpha1.OptInAll {
		return onLeaderBecauseOfOptIn(k), nil
	}
	for _, s := range c.sources {
		if s.Object == nil {
			return onLeader("its source %T may send events only on the leader: if it does not, use sharded.ControllerManagedBy", s.Source), nil
		}
	}
	sharded := c.roleByObject(newGuardedReconciler(c.reconciler, k, member.reader, nil))
	if c.wasAddedByLeader {
		r := onLeader("the program has added it after the election, and no other member has it yet")
		r.ifOthersHaveIt = &sharded
		return r, nil
	}
	return sharded, nil
}

func onLeaderBecauseOfOptIn(k *kind) role {
	return onLeader("%s has optIn %s, so some objects of its For have no member", k.resource, k.optIn)
}

// roleOfBuilder returns the role of a controller whose author has asked for sharding by kind k. With optIn Annotated, it is sharded: users
// annotate the objects that need a reconcile. With optIn Owned, it runs on the leader, because no member owns an object without an owner.
func (c *managedController) roleOfBuilder(member *groupCache, k *kind) (role, error) {
	switch {
	case k.optIn != lbv1alpha1.OptInOwned:
		return c.roleByObject(newGuardedReconciler(c.reconciler, k, member.reader, c.choices.onLost)), nil
	case c.choices.hasElection && c.inner.NeedLeaderElection():
		return onLeaderBecauseOfOptIn(k), nil
	default:
		return role{}, fmt.Errorf("controller of %s: WatchGroup %s has optIn %q for it, so only a leader could reconcile the objects without an "+
			"owner: turn leader election on, set %q, or set %q if these objects need no reconcile",
			k.resource, member.caches.Group(), k.optIn, lbv1alpha1.OptInAll, lbv1alpha1.OptInAnnotated)
	}
}

func (c *managedController) roleByObject(guarded *guardedReconciler) role {
	k := guarded.kind
	r := role{sharded: guarded, needsOnlyOwnObjects: map[int]bool{0: true}}
	childrenFollowParents := !k.caches.mapping.usesUID()
	for i, s := range c.sources[1:] {
		_, isWatchesOwn := s.Handler.(ownObjectsHandler)
		r.needsOnlyOwnObjects[i+1] = isWatchesOwn || (childrenFollowParents && s.EnqueuesControllerOwner(k.gvk))
	}
	return r
}

// whyNotCached explains why the member does not cache the objects of a For.
func (c *groupCache) whyNotCached(forSource introspect.Source) string {
	gvk := gvkOf(forSource.Object, c.scheme)
	if k := c.caches.byGroupKind[gvk.GroupKind()]; k != nil {
		return fmt.Sprintf("its For has version %s of %s, and the members cache %s", gvk.Version, k.resource, k.gvk.Version)
	}
	return fmt.Sprintf("%s is not in WatchGroup %s", gvk.GroupKind(), c.caches.Group())
}
