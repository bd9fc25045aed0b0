package membership

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

// A change of the group or of the program can move a controller from the leader to all members, or back. During that rollout, the old and
// the new replicas would both reconcile its objects. So each member announces in its Lease where it runs each controller. It starts one only
// after its announcement is stored, and while no other member announces the opposite. Of two members that disagree, the later one waits.

// A Role says where a member runs a controller.
type Role string

// The roles of a controller.
const (
	Sharded  Role = "Sharded"
	OnLeader Role = "Leader"
)

// Announce puts the role of a controller into the member's Lease.
func (e *Member) Announce(controller string, role Role) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.roles[controller] = append(slices.Clip(e.roles[controller]), role)
	wake(e.renewNow)
}

// Replace changes a role that Announce has got.
func (e *Member) Replace(controller string, old, role Role) {
	e.mu.Lock()
	defer e.mu.Unlock()
	roles := slices.Clone(e.roles[controller])
	roles[slices.Index(roles, old)] = role
	e.roles[controller] = roles
	wake(e.renewNow)
}

// AwaitAgreement blocks until the controller may start in the role that Announce has got. It returns false if ctx ends first.
func (e *Member) AwaitAgreement(ctx context.Context, controller string, role Role) bool {
	var reported string
	return e.pollRoles(ctx, controller, role, func(opponent string) bool {
		if opponent != "" && opponent != reported {
			reported = opponent
			e.Log.Info("controller waits for the end of a member that runs it in another role", "controller", controller, "lease", opponent)
		}
		return opponent == ""
	})
}

// IsOpposed waits until the role that Announce has got is stored, and reports whether another member has another one. It returns true if ctx
// ends first.
func (e *Member) IsOpposed(ctx context.Context, controller string, role Role) bool {
	isOpposed := true
	e.pollRoles(ctx, controller, role, func(opponent string) bool {
		isOpposed = opponent != ""
		return true
	})
	return isOpposed
}

// AwaitOpposition blocks until another member announces another role. It returns false if ctx ends first.
func (e *Member) AwaitOpposition(ctx context.Context, controller string, role Role) bool {
	return e.pollRoles(ctx, controller, role, func(opponent string) bool { return opponent != "" })
}

// pollRoles reads the Leases until the member's own has the role, and isDone accepts the opponent. It returns false if ctx ends first.
func (e *Member) pollRoles(ctx context.Context, controller string, role Role, isDone func(opponent string) bool) bool {
	e.waitUntilMayJoin(ctx)
	for delay := time.Duration(0); Sleep(ctx, delay); delay = min(Longer(delay), e.Policy.RetryPeriod) {
		leases, err := e.listLeases(ctx)
		if err != nil {
			e.LogRetry(err, "roles of the other members not read")
			continue
		}
		if isStored, opponent := e.compareRoles(leases, controller, role); isStored && isDone(opponent) {
			return true
		}
	}
	return false
}

// compareRoles reports whether the member's own Lease has the role. opponent is the name of a held Lease with another role, or "".
func (e *Member) compareRoles(leases []coordinationv1.Lease, controller string, role Role) (isStored bool, opponent string) {
	for _, lease := range leases {
		var roles map[string][]Role
		isHeld := ptr.Deref(lease.Spec.HolderIdentity, "") != ""
		if !isHeld || json.Unmarshal([]byte(lease.Annotations[lbv1alpha1.AnnotationRoles]), &roles) != nil {
			continue
		}
		announced, isAnnounced := roles[controller]
		if lease.Name == e.key().Name {
			isStored = slices.Contains(announced, role)
		} else if isAnnounced && !slices.Contains(announced, role) {
			opponent = lease.Name
		}
	}
	return isStored, opponent
}

func (k *leaseKeeper) annotateRoles(lease *coordinationv1.Lease) {
	k.mu.RLock()
	roles := maps.Clone(k.roles)
	k.mu.RUnlock()
	delete(lease.Annotations, lbv1alpha1.AnnotationRoles)
	if len(roles) > 0 {
		text, _ := json.Marshal(roles) // a map of strings has no error
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, lbv1alpha1.AnnotationRoles, string(text))
	}
}
