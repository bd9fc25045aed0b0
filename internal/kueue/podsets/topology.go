package podsets

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podsetslice"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Topology is which pods of a pod set have to share a domain. A preferred topology is not part of it.
type Topology struct {
	// Key is the node label of which all pods need the same value; empty: none.
	Key string
	// Group names the pod sets that share this value; empty: the pod set is alone.
	Group  string
	Slices []nodefit.Slice
}

// TopologyOf returns the topology of a request. Without one, it reads the annotations of the pod template: a ProvisioningRequest has only
// these, and so has a Workload if Kueue's gate TopologyAwareScheduling is off.
func TopologyOf(r *kueue.PodSetTopologyRequest, annotations map[string]string) Topology {
	if r == nil {
		return Topology{
			Key: annotations[kueue.PodSetRequiredTopologyAnnotation], Group: annotations[kueue.PodSetGroupName],
			Slices: podsetslice.SlicesOf(annotations),
		}
	}
	var layers []nodefit.Slice
	for _, c := range r.PodsetSliceRequiredTopologyConstraints {
		layers = append(layers, nodefit.Slice{Key: c.Topology, Size: c.Size})
	}
	if r.PodSetSliceRequiredTopology != nil && len(layers) == 0 {
		layers = []nodefit.Slice{{Key: *r.PodSetSliceRequiredTopology, Size: ptr.Deref(r.PodSetSliceSize, 0)}}
	}
	return Topology{Key: ptr.Deref(r.Required, ""), Group: ptr.Deref(r.PodSetGroupName, ""), Slices: podsetslice.Valid(layers)}
}

// Required reports whether any pods have to share a domain.
func (t Topology) Required() bool { return t.Key != "" || len(t.Slices) > 0 }

// Apply gives the pod set its group and slices. The group's name begins with prefix. If several pod sets share the domain, the name of their
// group follows. Otherwise alone follows.
func (t Topology) Apply(set *nodefit.PodSet, prefix, alone string) {
	group := &podneeds.Group{Name: prefix + alone, TopologyKey: t.Key}
	if own := set.Profile.Group; own != nil && t.Key == "" && len(t.Slices) > 0 && own.TopologyKey != t.Slices[0].Key {
		group.TopologyKey = own.TopologyKey // of a required affinity of the pods to each other
	}
	if t.Key != "" && t.Group != "" {
		group.Name = prefix + "group-" + t.Group
	}
	if len(group.Name) > maxGroupName {
		sum := sha256.Sum256([]byte(group.Name))
		group.Name = strings.ToValidUTF8(group.Name[:maxGroupName-11], "") + "-" + hex.EncodeToString(sum[:5])
	}
	set.Profile.Group = group
	set.Slices = t.Slices
}

// maxGroupName leaves room for the numbers of three layers of slices in the 317 characters of a group's name.
const maxGroupName = 317 - 3*len("/slice-99999")

// AllOrNone sets the MinCount of each group to the number of its pods in all sets.
func AllOrNone(sets []nodefit.PodSet) {
	members := map[string]int32{}
	for i := range sets {
		if g := sets[i].Profile.Group; g != nil {
			members[g.Name] += sets[i].Count
		}
	}
	for i := range sets {
		if g := sets[i].Profile.Group; g != nil {
			sets[i].Profile = sets[i].Profile.WithMinCount(members[g.Name])
		}
	}
}
