package plannednodes

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// index looks up the machines that have a valid plan. It is updated incrementally: callers remove the affected entries before they change a
// machine, and add them back afterwards.
type index struct {
	// byIdentity finds machines by their name, provider ID or Node name: see machineIdentities.
	byIdentity multimap[string, *machine]
	// byNode maps the name of a Node to the machines that match it. Normally there is only one.
	byNode multimap[string, *machine]
	// byNeed maps a need to its entries in the plans of all machines.
	byNeed multimap[needID, *needPlaces]
}

func newIndex() index {
	return index{
		byIdentity: multimap[string, *machine]{},
		byNode:     multimap[string, *machine]{},
		byNeed:     multimap[needID, *needPlaces]{},
	}
}

// remove removes all entries of the machine.
func (x *index) remove(m *machine) {
	x.removeIdentities(m)
	x.removePlaces(m)
	x.byNode.remove(m.nodeName, m)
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
	for profile, places := range m.places {
		if places.planned > 0 {
			x.byNeed.add(needID{profile: profile}, places)
		}
	}
}

func (x *index) removePlaces(m *machine) {
	for profile, places := range m.places {
		x.byNeed.remove(needID{profile: profile}, places)
	}
}

// machineOfNode returns the machine of a Node, or nil if it has none. If several machines match the Node, it returns the first by name.
func (x *index) machineOfNode(nodeName string) *machine {
	machines := x.byNode[nodeName]
	if len(machines) == 0 {
		return nil
	}
	return slices.MinFunc(machines, func(a, b *machine) int { return cmp.Compare(a.upcoming.Name, b.upcoming.Name) })
}

// An identity is a string that matches a machine to its Node: a machine name, a provider ID or a Node name, with one of these prefixes. A
// Node belongs to a machine if they have an identity in common.
const (
	machineNamePrefix = "machine/"
	providerIDPrefix  = "provider/"
	nodeNamePrefix    = "name/"
)

// machineIdentities returns the identities of a machine: its name, and its provider ID and Node name if they are known.
func machineIdentities(upcoming *fleetv1alpha1.UpcomingNode) []string {
	identities := []string{machineNamePrefix + upcoming.Name}
	if upcoming.Status.ProviderID != "" {
		identities = append(identities, providerIDPrefix+upcoming.Status.ProviderID)
	}
	if upcoming.Status.NodeRef != nil {
		identities = append(identities, nodeNamePrefix+upcoming.Status.NodeRef.Name)
	}
	return identities
}

// nodeIdentities returns the identities of a Node: its name, its provider ID, and the machine names in its labels.
func nodeIdentities(node *corev1.Node) []string {
	identities := []string{nodeNamePrefix + node.Name}
	if node.Spec.ProviderID != "" {
		identities = append(identities, providerIDPrefix+node.Spec.ProviderID)
	}
	for _, label := range []string{fleetv1alpha1.LabelProvisioned, fleetv1alpha1.LabelMachine} {
		if machineName := node.Labels[label]; machineName != "" {
			identities = append(identities, machineNamePrefix+machineName)
		}
	}
	return identities
}

// multimap maps each key to a list of values. A key is deleted together with its last value.
type multimap[K, V comparable] map[K][]V

func (m multimap[K, V]) add(key K, value V) { m[key] = append(m[key], value) }

// remove removes the value from the key's list. It does nothing if the value is not in the list.
func (m multimap[K, V]) remove(key K, value V) {
	values := m[key]
	i := slices.Index(values, value)
	if i < 0 {
		return
	}
	if len(values) == 1 {
		delete(m, key)
		return
	}
	m[key] = slices.Delete(values, i, i+1)
}
