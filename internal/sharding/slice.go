package sharding

import (
	"maps"
	"slices"
)

// An Epoch numbers the changes of a group. It only increases. It replaces the paper's etcd Revision, by which members
// distinguish changes (section 5.5.3).
type Epoch int64

// A Slice has the Virtual Nodes of one member. The member writes Status, and the coordinator all other fields. Every
// write has the resourceVersion that was read as a condition.
type Slice struct {
	// Member is the member's ID, and the slice's name.
	Member string
	// Session is the session that the slice is for. A member ignores slices of other sessions: it does not own the
	// Virtual Nodes that it had before a restart or a missed renewal.
	Session string
	// Claim identifies the coordinator that has written the slice; see Coordinator.
	Claim string
	// Epoch is the epoch of the last change of this slice.
	Epoch Epoch
	// Owned has the Virtual Nodes that the member reconciles.
	Owned Set
	// Grants have the versions that must be in the member's cache before it starts on new parts of Owned.
	Grants []Grant
	// Incoming has the Virtual Nodes that the member will own soon. It lists and watches them, and reports them in
	// Status.Warm when its caches are complete.
	Incoming []Order
	// Draining has the Virtual Nodes that the member should release. It starts no new work there, finishes the
	// running work, and reports them in Status.Released.
	Draining []Order
	// Status is written by the member.
	Status SliceStatus
	// Version is the object's resourceVersion, the condition of the next write. This package does not interpret it.
	Version string
}

// SliceStatus is the member's response. It is ignored if Session is not that of the slice. An entry is ignored unless
// the slice still has an order with the same epoch for its Virtual Nodes.
type SliceStatus struct {
	// Session is the member's session.
	Session string
	// Epoch is the last epoch of the slice that the member has handled.
	Epoch Epoch
	// Settled is the epoch up to which all grants are served: no read waits for them.
	Settled Epoch
	// Warm answers Incoming.
	Warm []Order
	// Released is the response to Draining.
	Released []Release
	// Leaving is set if the member wants to hand off everything before it stops.
	Leaving bool
	// Unfiltered are the resources of which the API server sends objects that were not selected. It is only
	// information for users.
	Unfiltered []Resource
	// Address is where other members reach the member; it may be empty.
	Address string
}

// equal reports whether both are equal.
func (s SliceStatus) equal(o SliceStatus) bool {
	return s.Session == o.Session && s.Epoch == o.Epoch && s.Settled == o.Settled && s.Leaving == o.Leaving && s.Address == o.Address &&
		sameOrders(s.Warm, o.Warm) && slices.Equal(s.Unfiltered, o.Unfiltered) &&
		slices.EqualFunc(s.Released, o.Released, func(a, b Release) bool {
			return a.Epoch == b.Epoch && a.VNs.Equal(b.VNs) && (a.Known == nil) == (b.Known == nil) &&
				(a.Known == nil || maps.Equal(*a.Known, *b.Known))
		})
}

// An Order is an instruction for some Virtual Nodes, identified by its epoch.
type Order struct {
	Epoch Epoch
	VNs   Set
}

// A Grant makes a member the owner of some Virtual Nodes.
type Grant struct {
	Epoch Epoch
	VNs   Set
	// Known has, per resource, the version that must be in the member's cache before it may start: the last one that
	// the previous owner wrote or had to see itself. It is nil if the previous owner has crashed, or if there was
	// none. Then the member makes a consistent list after it has observed this grant.
	Known *Versions
}

// A Release reports that the member has ended all work on some Virtual Nodes, and will start none.
type Release struct {
	// Epoch is that of the order to drain.
	Epoch Epoch
	VNs   Set
	// Known becomes the next owner's Grant.Known. It is nil if the member's caches did not have the writes of its own
	// predecessors yet.
	Known *Versions
}

// sameVirtualNodes reports whether both slices have the same Virtual Nodes in the same fields.
func (s *Slice) sameVirtualNodes(o *Slice) bool {
	return s.Owned.Equal(o.Owned) && sameOrders(s.Incoming, o.Incoming) && sameOrders(s.Draining, o.Draining)
}

// Moving returns the number of incoming and draining Virtual Nodes.
func (s *Slice) Moving() int { return orders(s.Incoming).Len() + orders(s.Draining).Len() }

// orders returns the Virtual Nodes of all orders.
func orders(list []Order) Set {
	var vns Set
	for _, o := range list {
		vns = vns.Union(o.VNs)
	}
	return vns
}

// without removes vns from all orders, and then the empty orders.
func without(list []Order, vns Set) []Order {
	var kept []Order
	for _, o := range list {
		o.VNs = o.VNs.Minus(vns)
		if !o.VNs.Empty() {
			kept = append(kept, o)
		}
	}
	return kept
}

// answered returns the Virtual Nodes of the orders that have a response of the same epoch.
func answered(given, answers []Order) Set {
	var vns Set
	for _, g := range given {
		for _, a := range answers {
			if a.Epoch == g.Epoch {
				vns = vns.Union(g.VNs.Intersect(a.VNs))
			}
		}
	}
	return vns
}

// warm returns the incoming Virtual Nodes that are in the member's cache.
func (s *Slice) warm() Set {
	if s.Status.Session != s.Session {
		return nil
	}
	return answered(s.Incoming, s.Status.Warm)
}

// released returns the draining Virtual Nodes that the member has released.
func (s *Slice) released() Set {
	if s.Status.Session != s.Session {
		return nil
	}
	answers := make([]Order, 0, len(s.Status.Released))
	for _, r := range s.Status.Released {
		answers = append(answers, Order{Epoch: r.Epoch, VNs: r.VNs})
	}
	return answered(s.Draining, answers)
}

// Held returns the Virtual Nodes that the member may still be working on.
func (s *Slice) Held() Set {
	return s.Owned.Union(orders(s.Draining).Minus(s.released()))
}

// clone returns a copy whose fields can be set without changing s. Sets and Versions are never modified, and shared.
func (s *Slice) clone() *Slice {
	c := *s
	c.Grants = append([]Grant(nil), s.Grants...)
	c.Incoming = append([]Order(nil), s.Incoming...)
	c.Draining = append([]Order(nil), s.Draining...)
	c.Status.Warm = append([]Order(nil), s.Status.Warm...)
	c.Status.Released = append([]Release(nil), s.Status.Released...)
	return &c
}
