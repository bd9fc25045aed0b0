package plannednodes

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// index finds the machines whose plan is valid. A change costs only what it touches: the caller removes a machine or a part of it before
// it changes that, and adds it again afterwards.
type index struct {
	byIdentity lists[string, *machine]
	byNode     lists[string, *machine]
	byNeed     lists[needID, *place]
}

func newIndex() index {
	return index{byIdentity: lists[string, *machine]{}, byNode: lists[string, *machine]{}, byNeed: lists[needID, *place]{}}
}

// remove removes all parts of a machine.
func (x *index) remove(m *machine) {
	x.removeIdentities(m)
	x.removePlaces(m)
	x.byNode.remove(m.node, m)
}

func (x *index) addIdentities(m *machine) {
	for _, identity := range machineIdentities(m.upcoming) {
		x.byIdentity.add(identity, m)
	}
}

func (x *index) removeIdentities(m *machine) {
	for _, identity := range machineIdentities(m.upcoming) {
		x.byIdentity.remove(identity, m)
	}
}

func (x *index) addPlaces(m *machine) {
	for profile, p := range m.places {
		if p.planned > 0 {
			x.byNeed.add(needID{profile: profile}, p)
		}
	}
}

func (x *index) removePlaces(m *machine) {
	for profile, p := range m.places {
		x.byNeed.remove(needID{profile: profile}, p)
	}
}

// machineOn returns the machine of a Node, or nil. If several claim the Node, the first by name counts.
func (x *index) machineOn(node string) *machine {
	machines := x.byNode[node]
	if len(machines) == 0 {
		return nil
	}
	return slices.MinFunc(machines, func(a, b *machine) int { return cmp.Compare(a.upcoming.Name, b.upcoming.Name) })
}

// A Node belongs to a machine if they have an identity in common. These are the prefixes of identities.
const (
	machineIdentity  = "machine/"
	providerIdentity = "provider/"
	nameIdentity     = "name/"
)

func machineIdentities(un *fleetv1alpha1.UpcomingNode) []string {
	identities := []string{machineIdentity + un.Name}
	if un.Status.ProviderID != "" {
		identities = append(identities, providerIdentity+un.Status.ProviderID)
	}
	if un.Status.NodeRef != nil {
		identities = append(identities, nameIdentity+un.Status.NodeRef.Name)
	}
	return identities
}

func nodeIdentities(node *corev1.Node) []string {
	identities := []string{nameIdentity + node.Name}
	if node.Spec.ProviderID != "" {
		identities = append(identities, providerIdentity+node.Spec.ProviderID)
	}
	for _, label := range []string{fleetv1alpha1.LabelProvisioned, fleetv1alpha1.LabelMachine} {
		if id := node.Labels[label]; id != "" {
			identities = append(identities, machineIdentity+id)
		}
	}
	return identities
}

// lists has a list of values for each key. It has no empty lists.
type lists[K, V comparable] map[K][]V

func (l lists[K, V]) add(key K, value V) { l[key] = append(l[key], value) }

// remove does nothing if the list lacks the value.
func (l lists[K, V]) remove(key K, value V) {
	list := l[key]
	at := slices.Index(list, value)
	switch {
	case at < 0:
	case len(list) == 1:
		delete(l, key)
	default:
		l[key] = slices.Delete(list, at, at+1)
	}
}
