package sharded

import (
	"context"

	"github.com/drover-sh/drover/internal/sharding/membership"
)

// All members have to run a controller in the same role. internal/sharding/membership/roles.go explains how they agree.

// announcedAs returns what the member tells the others about a role. It returns false if the role cannot differ between members.
func (c *managedController) announcedAs(r role) (membership.Role, bool) {
	switch {
	case c.choices != nil && c.choices.keys != nil:
		return "", false
	case r.sharded != nil:
		return membership.Sharded, true
	default:
		return membership.OnLeader, c.inner.NeedLeaderElection()
	}
}

// announce tells the log and the other members about a role. If the controller is to be sharded, it ends the context of its plain reconciles.
func (c *managedController) announce(member *groupCache, r role) {
	switch {
	case r.sharded != nil:
		c.log.Info(isSharded)
		c.endPlainPeriod()
	case c.inner.NeedLeaderElection():
		c.log.Info(runsOnLeader, "reason", r.whyOnLeader)
	default:
		c.log.Info(runsEverywhere, "reason", r.whyOnLeader)
	}
	if announced, canDiffer := c.announcedAs(r); canDiffer {
		member.caches.Announce(c.name, announced)
	}
}

// awaitAgreement waits until no other member runs the controller in another role. It returns false if ctx ends first.
func (c *managedController) awaitAgreement(ctx context.Context, member *groupCache, r role) bool {
	if r.ifOthersHaveIt != nil {
		if !member.caches.IsOpposed(ctx, c.name, membership.OnLeader) {
			go c.shardIfOthersHaveIt(ctx, member, *r.ifOthersHaveIt)
			return true
		}
		r = *r.ifOthersHaveIt
		c.leaveLeaderRole(member, r)
	}
	announced, canDiffer := c.announcedAs(r)
	return !canDiffer || member.caches.AwaitAgreement(ctx, c.name, announced)
}

// shardIfOthersHaveIt gives a running controller its sharded role when another member has the controller, too.
func (c *managedController) shardIfOthersHaveIt(ctx context.Context, member *groupCache, sharded role) {
	if member.caches.AwaitOpposition(ctx, c.name, membership.OnLeader) {
		c.leaveLeaderRole(member, sharded)
	}
}

// leaveLeaderRole lets the other members start the controller, after its last reconcile in the leader's role.
func (c *managedController) leaveLeaderRole(member *groupCache, sharded role) {
	c.log.Info(isSharded)
	c.endPlainPeriod()
	c.assume(sharded)
	member.caches.Replace(c.name, membership.OnLeader, membership.Sharded)
}
