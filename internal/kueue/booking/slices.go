package booking

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// A CapacityRequest has one group with one topology key. That is enough for slices alone: each is a group. If slices lie within a larger
// domain, such as racks in a zone, the booking first asks for all pods in one zone. If the nodes that it gets there are not in suitable
// racks, Narrow makes it ask for each slice in one rack of that zone.

// annotationSlices is on the requests of a pod set with slices. Its value is a sliced as JSON.
const annotationSlices = "fleet.lucy.sh/slices"

// sliced is what the spec of a request does not show of its pod set.
type sliced struct {
	// Spec is the spec of the whole set. With it, a booking needs no pod template once its requests are written.
	Spec   fleetv1alpha1.CapacityRequestSpec `json:"spec"`
	Slices []nodefit.Slice                   `json:"slices"`
	// Domains are those that Narrow has chosen for the groups around the request, by the group's name.
	Domains map[string]string `json:"domains,omitempty"`
}

func slicedOf(cr *fleetv1alpha1.CapacityRequest) (s sliced, is bool) {
	text := cr.Annotations[annotationSlices]
	return s, text != "" && json.Unmarshal([]byte(text), &s) == nil && s.Spec.Group != nil
}

// part is consecutive requests of a pod set that have the same spec.
type part struct {
	nodefit.PodSet
	// domains are the domains of the groups around it.
	domains map[string]string
}

// partOf returns the group that the request with a rank is in: its slice, or the largest group around it whose domain is not chosen.
// domains returns the chosen domains by group.
func partOf(set nodefit.PodSet, rank int, domains func() map[string]string) part {
	p := part{PodSet: set}
	for len(p.Slices) > 0 {
		if group := p.Profile.Group; group.TopologyKey != "" {
			domain := domains()[group.Name]
			if domain == "" {
				break
			}
			if p.domains == nil {
				p.domains = map[string]string{}
			}
			p.domains[group.Name] = domain
			p.Profile = p.Profile.WithRequirements(capacity.Requirement{Key: group.TopologyKey, Operator: capacity.OperatorIn, Values: []string{domain}})
		}
		size := int(p.Slices[0].Size)
		p.PodSet = nodefit.SliceAt(p.PodSet, int32(rank/size))
		rank = rank % size
	}
	return p
}

// readDomains returns the domains that the requests record.
func readDomains(requests map[string]*fleetv1alpha1.CapacityRequest) map[string]string {
	domains := map[string]string{}
	seen := map[string]bool{"": true}
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if text := requests[name].Annotations[annotationSlices]; !seen[text] && podOf(requests[name]) == "" {
			seen[text] = true
			s, _ := slicedOf(requests[name])
			maps.Copy(domains, s.Domains)
		}
	}
	return domains
}

// Narrow is for a booking whose pods have no room yet. If a domain has room for all pods of a group, but not for its slices, the booking
// asks for each slice in that domain from now on. Narrow reports whether that has changed the requests; Write then replaces them.
// It takes nothing from the room.
func (b *Booking) Narrow(free *nodefit.Room) (changed bool) {
	for _, set := range b.PodSets {
		for rank := 0; rank < int(set.Count); {
			p := partOf(set, rank, b.domains)
			rank += int(p.Count)
			if len(p.Slices) == 0 {
				continue
			}
			placement := free.Place([]nodefit.PodSet{p.PodSet})
			if !placement.Complete() {
				p.Slices = nil
				placement = free.Place([]nodefit.PodSet{p.PodSet})
				if placement.Domain != "" {
					b.domains()[p.Profile.Group.Name] = placement.Domain
					changed = true
				}
			}
			defer placement.GiveBack() // at the end, so that the next part does not count the same nodes
		}
	}
	return changed
}

// rankOf returns the position of a request in its pod set, with which its name ends.
func rankOf(name string) int {
	rank, _ := strconv.Atoi(name[strings.LastIndex(name, "-")+1:]) // 0 for a name that no booking has made
	return rank
}
