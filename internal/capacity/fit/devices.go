package fit

import (
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Devices are the free devices that DRA drivers publish for a node. A value never changes.
type Devices interface {
	// Covers returns the part of a pod's requests that Room decides about.
	Covers(p *podneeds.Profile) capacity.Resources
	// Room returns how many more such pods get their devices, but no more than most.
	Room(p *podneeds.Profile, most int32) int32
	// With returns the devices that are free after so many more pods have got theirs. A negative number returns those of earlier calls.
	With(p *podneeds.Profile, pods int32) Devices
}

// Counted returns the requests of a pod that are compared with Free: all but those that the node's Devices cover.
func (n *Node) Counted(p *podneeds.Profile) capacity.Resources {
	if n.Devices == nil {
		return p.Resources
	}
	covered := n.Devices.Covers(p)
	if len(covered) == 0 {
		return p.Resources
	}
	return p.Resources.Sub(covered)
}
