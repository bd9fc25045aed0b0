package nodetemplate

import (
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan/amounts"
)

// This file has the effect of DeviceTaintRules on plans. Nothing is learned from their taints.

// followTaints updates neverUntainted, and forgets the answers for the roll-up before.
func (s *DeviceTemplates) followTaints() {
	last := s.neverUntainted
	s.neverUntainted = nil
	s.ofNewNodes = nil
	reported := s.demand.Last.Devices
	if reported == nil {
		return
	}
	for _, m := range s.machines.Sorted() {
		isNew := last.Has(m.ID) || (m.InFlight() && !m.BeingAdopted())
		untainted := reported.ByMachine[m.ID] != nil && reported.Tainted[m.ID] == nil
		if isNew && !untainted {
			maputil.Put(&s.neverUntainted, m.ID, sets.Empty{})
		}
	}
}

// ofNewNode returns what the rules leave of the answer for a new node of an offering.
func (s *DeviceTemplates) ofNewNode(name string) *fleetpb.DeviceSupply {
	offered := s.offered(name)
	if _, known := s.ofNewNodes[offered]; !known {
		maputil.Put(&s.ofNewNodes, offered, amounts.OfNewNode(offered, s.taintedClaims()))
	}
	return s.ofNewNodes[offered]
}

// taintedClaims returns the IDs of the claims that no new node serves, whichever devices it has.
func (s *DeviceTemplates) taintedClaims() []string {
	return s.demand.Last.Message.GetDevices().GetTaintedClaims()
}
