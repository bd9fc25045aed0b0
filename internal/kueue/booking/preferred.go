package booking

import (
	"strings"

	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// preferredGroup is in the name of a group whose pods only prefer its domain. A CapacityRequest has no preference, so the booking first
// requires the domain, and replaces its requests if the autoscaler finds none.
const preferredGroup = "/Preferred-"

// PreferTogether makes a group in one domain of each pod set that prefers that. Call it after SetTemplates.
func (b OfRequest) PreferTogether() {
	for i := range b.PodSets {
		set := &b.PodSets[i]
		request := ptr.Deref(podsets.Named(b.workload, set.Name), kueue.PodSet{}).TopologyRequest
		if request == nil || request.Preferred == nil || set.Profile.Group.TopologyKey != "" {
			continue
		}
		name := Short(ptr.Deref(request.PodSetGroupName, set.Name), maxStem)
		set.Profile.Group = &podneeds.Group{Name: set.Profile.Group.Name + preferredGroup + name, TopologyKey: *request.Preferred}
	}
	podsets.AllOrNone(b.PodSets)
}

// AskForPreferred reports whether some of the requests require a domain that their pods only prefer.
func AskForPreferred(requests map[string]*fleetv1alpha1.CapacityRequest) bool {
	for _, cr := range requests {
		if g := cr.Spec.Group; g != nil && strings.Contains(g.Name, preferredGroup) {
			return true
		}
	}
	return false
}
