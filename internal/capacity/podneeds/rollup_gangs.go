package podneeds

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"
)

// GangMember is what a PodGroup means for a pod, if neither the pod nor its request shows that. The zero value changes nothing.
type GangMember struct {
	// Gang is the name of the gang within its namespace; empty if the pod is in none. Members are not evicted to save money.
	Gang string
	// MinCount and TopologyKey are added to the pod's Group, which keeps its own name and key. With a MinCount of 0, the profile stays as it is.
	MinCount    int32
	TopologyKey string
	// Withheld: the pod and its request do not count while the pod has no node.
	Withheld bool
}

// SetGangMember applies to a known pod until it is deleted, or until the next call.
func (r *Rollup) SetGangMember(key types.NamespacedName, m GangMember) {
	p := r.pods[key]
	if p == nil || p.gangMember() == m {
		return
	}
	p.gang = new(m)
	r.evictions.set(p, p.terms.WithGang(m.Gang != ""))
	r.recount(p.owner)
}

// PodDemand is how a roll-up counts a pod.
type PodDemand struct {
	// Need and Profile are those of the pod's request, or else of the pod. They lack the GangMember.
	Need    string
	Profile Profile
	// Requested: the pod has a valid request.
	Requested bool
	// Booked: a booking has requested capacity for the pod.
	Booked bool
	// Counted: the pod or its request is part of the demand now. It is false for a pod that is CountedWithOthers.
	Counted bool
	// CountedWithOthers: the pod is pending without a request, and is part of the demand because an equal pod has a request. See Rollup.
	CountedWithOthers bool
}

// DemandOf returns the zero value for an unknown or invalid pod.
func (r *Rollup) DemandOf(key types.NamespacedName) PodDemand {
	p := r.pods[key]
	if p == nil || p.baseRow() == nil {
		return PodDemand{}
	}
	return PodDemand{
		Need:              p.baseRow().id,
		Profile:           p.baseRow().profile,
		Requested:         len(p.owner.requests) > 0,
		Booked:            r.bookings.standFor(p) || slices.ContainsFunc(p.owner.requests, func(req *request) bool { return req.booked }),
		Counted:           p.countedIn() != nil,
		CountedWithOthers: p.listed.unrequested && p.listed.row.countsUnrequested(p.listed.queue),
	}
}

// StaticRoom returns the nodes that are neither managed nor cordoned, sorted by name. Allocatable is what their pods leave free.
func (r *Rollup) StaticRoom() []Template {
	var nodes []Template
	for _, n := range r.nodes {
		if !n.static() || n.cordoned {
			continue
		}
		nodes = append(nodes, Template{Name: n.name, Labels: n.labels, Taints: n.taints, Allocatable: n.free().Clone()})
	}
	slices.SortFunc(nodes, func(a, b Template) int { return cmp.Compare(a.Name, b.Name) })
	return nodes
}

// NeedOfRequest returns the ID of a request's row, which includes the GangMember of its pod. It is empty for an unknown or invalid request.
func (r *Rollup) NeedOfRequest(key types.NamespacedName) string {
	req := r.requests[key]
	if req == nil || req.row == nil {
		return ""
	}
	if req.owner != nil && req.owner.pod.hasGangRow() {
		return req.owner.pod.runningRow.id
	}
	return req.row.id
}

// gangMember accepts a nil pod.
func (p *pod) gangMember() GangMember {
	if p == nil || p.gang == nil {
		return GangMember{}
	}
	return *p.gang
}

func (p *pod) withheld() bool { return p.gangMember().Withheld && p.node == nil }

func (p *pod) hasGangRow() bool { return p.gangMember().MinCount > 0 && p.runningRow != nil }

// baseRow returns the row of the pod's request, or its own without a request. It may be nil.
func (p *pod) baseRow() *row {
	if len(p.owner.requests) > 0 {
		return p.owner.requests[0].row
	}
	return p.row
}

// gangRow acquires the row of a pod with its GangMember. It returns nil if that is its baseRow, or invalid.
func (r *Rollup) gangRow(p *pod) *row {
	base := p.baseRow()
	if base == nil {
		return nil
	}
	profile := base.profile
	group := Group{Name: groupName(p.key.Namespace, p.gang.Gang), TopologyKey: p.gang.TopologyKey}
	if own := profile.Group; own != nil {
		group.Name = own.Name
		group.TopologyKey = cmp.Or(own.TopologyKey, group.TopologyKey)
	}
	profile.Group = &group
	w, _ := r.acquire(profile) // beyond the limits of a row, the pod counts without its gang
	if w == base {
		r.release(w)
		return nil
	}
	return w
}
