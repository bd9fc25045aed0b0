package gangs

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// A gang is settled if it has neither a pending pod nor a booking. Then no node and no other gang affects it. Apply skips its pods until
// one of them, a request or an object of the gang changes, so that running pods add nothing to the time of a roll-up.

// settle keeps what readObjects needs of a gang that was decided, if it is settled.
func (t *Tracker) settle(g *gang) {
	if g.hasPending || slices.ContainsFunc(g.members, isBooked) {
		return
	}
	t.settled[g.key] = gang{key: g.key, members: []*member{g.members[0]}, boundRequests: g.boundRequests}
}

// unsettle is for an object that has changed. Queues matter only to pending pods.
func (t *Tracker) unsettle(key Key) {
	switch key.Kind {
	case kaiTopology:
		clear(t.settled)
	case nativeGroupAlpha:
		key.Kind = nativeGroup
	}
	delete(t.settled, key)
}

// SetRequest takes any request that is new or has changed. A running pod may take over the request of a booking.
func (t *Tracker) SetRequest(request *fleetv1alpha1.CapacityRequest) {
	for _, owner := range request.OwnerReferences {
		if pod := t.pods[types.NamespacedName{Namespace: request.Namespace, Name: owner.Name}]; pod != nil {
			t.unsettle(keyOf(pod))
		} else if owner.Kind != "Pod" { // a booking, which does not name its pods
			t.RequestsChanged(request.Namespace)
		}
	}
}

// RequestsChanged is for a change that may concern any pod of a namespace, such as the deletion of a request.
func (t *Tracker) RequestsChanged(namespace string) {
	if len(t.settled) == 0 {
		return
	}
	if t.changedRequests == nil {
		t.changedRequests = map[string]bool{}
	}
	t.changedRequests[namespace] = true
}

func (t *Tracker) unsettleNamespaces() {
	maps.DeleteFunc(t.settled, func(key Key, _ gang) bool { return t.changedRequests[key.Namespace] })
	t.changedRequests = nil
}
