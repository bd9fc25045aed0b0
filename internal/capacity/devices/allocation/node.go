package allocation

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/dynamic-resource-allocation/resourceclaim"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Node implements fit.Devices. It reads and computes nothing until a pod with devices is checked.
type Node struct {
	classes *Classes
	start   func() state
	// listed is set for a node that does not exist yet. It has the allocatable resources of its offering.
	listed capacity.Resources
	// ofPlugins are the resources of classes that the Node reports itself. The scheduler leaves a container's request for one to its device plugin.
	ofPlugins []corev1.ResourceName
	// added are the pods of With, in the order in which they get their devices.
	added []added
}

type added struct {
	demand
	pods int32
}

// Claims returns a ResourceClaim, or an error if there is none.
type Claims = func(namespace, name string) (*resourcev1.ResourceClaim, error)

// OfNodes returns a function for fit.Cluster.Devices; nil without classes. Pods with claims then fit only if the allocator gives them devices
// of the node's slices.
func OfNodes(classes *Classes, claims Claims, slicesOf func(node string) []*resourcev1.ResourceSlice) func(*corev1.Node, []*corev1.Pod) fit.Devices {
	if classes == nil {
		return nil
	}
	return func(node *corev1.Node, pods []*corev1.Pod) fit.Devices {
		n := Node{classes: classes, start: sync.OnceValue(func() state { return stateOf(classes, slicesOf(node.Name), pods, claims) })}
		for name := range classes.byResource {
			if devices.ReportsItself(node, name) {
				n.ofPlugins = append(n.ofPlugins, name)
			}
		}
		return n
	}
}

// stateOf returns the state of an existing node.
func stateOf(classes *Classes, published []*resourcev1.ResourceSlice, pods []*corev1.Pod, claims Claims) state {
	s := state{inventory: newInventory(classes.Tainted(published)), classes: classes}
	if len(s.devices) == 0 {
		return s
	}
	taken, complete := heldBy(pods, claims)
	if !complete { // any device may be taken
		taken = nil
		for _, d := range s.devices {
			taken = append(taken, grant{Driver: d.driver, Pool: d.pool, Device: d.Name})
		}
	}
	var texts []string
	for i := range taken {
		text, _ := taken[i].Marshal() // generated code that does not fail
		texts = append(texts, string(text))
	}
	s.taken = taken
	s.takenID = digest(slices.Sorted(slices.Values(texts))...)
	return s
}

// heldBy returns the devices of bound pods, and whether the allocations of all their claims are known.
func heldBy(pods []*corev1.Pod, claims Claims) (taken []grant, complete bool) {
	seen := sets.New[types.NamespacedName]()
	for _, pod := range pods {
		for _, name := range claimNamesOf(pod) {
			key := types.NamespacedName{Namespace: pod.Namespace, Name: name}
			if seen.Has(key) {
				continue
			}
			claim, err := claims(pod.Namespace, name)
			switch {
			case err == nil && claim.Status.Allocation != nil:
				taken = append(taken, claim.Status.Allocation.Devices.Results...)
				seen.Insert(key)
			case pod.DeletionTimestamp == nil && !podneeds.IsTerminal(pod):
				return nil, false
			}
		}
	}
	return taken, true
}

func claimNamesOf(pod *corev1.Pod) (names []string) {
	for i := range pod.Spec.ResourceClaims {
		if name, _, err := resourceclaim.Name(pod, &pod.Spec.ResourceClaims[i]); err == nil && name != nil {
			names = append(names, *name)
		}
	}
	if status := pod.Status.ExtendedResourceClaimStatus; status != nil {
		names = append(names, status.ResourceClaimName)
	}
	return names
}

// OfOffering returns the devices of a new node. packed is its template; nil if that is unknown. If the template has no devices of a claim's
// classes, the claim is judged by the allocatable resources, as devices.Guess does. classes must not be nil.
func OfOffering(classes *Classes, packed []byte, allocatable capacity.Resources) Node {
	return Node{classes: classes, listed: allocatable.Clone(), start: sync.OnceValue(func() state {
		if len(packed) == 0 {
			return state{inventory: newInventory(nil), classes: classes}
		}
		return state{inventory: classes.ofNewNode(unpack(packed)), classes: classes}
	})}
}

// split returns the part of a pod's demand that the allocator decides about, and the counts of devices that can only be guessed.
func (n Node) split(d demand) (asked demand, guessed capacity.Resources) {
	if d.empty() {
		return d, nil
	}
	s := n.start()
	asked = demand{own: d.own, direct: maps.Clone(d.direct)}
	maps.DeleteFunc(asked.direct, func(name corev1.ResourceName, _ int64) bool {
		return slices.Contains(n.ofPlugins, name) || !s.has(n.classes.byResource[name].Name)
	})
	if d.own != nil && n.listed != nil && !s.knows(d.own) && !n.classes.refuses(d.own) {
		asked.own = nil
		guessed = d.own.Counts.Clone()
		maps.DeleteFunc(guessed, func(name corev1.ResourceName, _ int64) bool { return n.listed[name] > 0 })
	}
	return asked, guessed
}

func (n Node) demandOf(p *podneeds.Profile) demand {
	return demand{own: p.Devices, direct: n.classes.directOf(p)}
}

// Covers implements fit.Devices.
func (n Node) Covers(p *podneeds.Profile) capacity.Resources {
	asked, guessed := n.split(n.demandOf(p))
	if len(guessed) == 0 {
		return asked.covered()
	}
	return guessed.Add(asked.covered())
}

// Room implements fit.Devices.
func (n Node) Room(p *podneeds.Profile, most int32) int32 {
	pods, _ := n.Try(p, most)
	return pods
}

// Try is Room with the error of the allocator, if that is why no pod fits.
func (n Node) Try(p *podneeds.Profile, most int32) (int32, error) {
	asked, guessed := n.split(n.demandOf(p))
	if len(guessed) > 0 {
		most = int32(min(int64(most), n.guess(guessed)))
	}
	if asked.empty() || most <= 0 {
		return max(most, 0), nil
	}
	pods, err := n.current().room(asked, most)
	if err != nil {
		return 0, fmt.Errorf("allocating devices: %w", err)
	}
	return pods, nil
}

// current returns the state in which the pods of With have their devices.
func (n Node) current() state {
	s := n.start()
	for _, other := range n.added {
		if asked, _ := n.split(other.demand); other.pods > 0 && !asked.empty() {
			s = s.after(asked, other.pods)
		}
	}
	return s
}

// guess returns how many more pods may get devices that the node does not list. Each pod of With that has such devices takes a place.
func (n Node) guess(counts capacity.Resources) int64 {
	pods := devices.Guess(counts, n.listed, n.classes.hints)
	for _, other := range n.added {
		if _, guessed := n.split(other.demand); other.pods > 0 && len(guessed) > 0 {
			pods -= int64(other.pods)
		}
	}
	return pods
}

// With implements fit.Devices. The devices of the pods that were bound at the start stay taken.
func (n Node) With(p *podneeds.Profile, pods int32) fit.Devices {
	d := n.demandOf(p)
	if d.empty() {
		return n
	}
	id := d.id()
	n.added = slices.Clone(n.added)
	if i := slices.IndexFunc(n.added, func(a added) bool { return a.id() == id }); i < 0 {
		n.added = append(n.added, added{demand: d, pods: pods})
	} else {
		n.added[i].pods += pods
		if n.added[i].pods == 0 {
			n.added = slices.Delete(n.added, i, i+1)
		}
	}
	return n
}
