package nodetemplate

import (
	"maps"
	"slices"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/maputil"
)

// correct finds the descriptions that the newest machines of their types contradict. Otherwise the planner would replace these machines
// by new ones, to get the devices that the description promises. A correction refuses no claim, as the machines may be broken.
func (s *DeviceTemplates) correct(newest map[string][]observedTemplate) {
	last := s.corrected
	s.corrected = nil
	for _, kind := range slices.Sorted(maps.Keys(newest)) {
		observed := newest[kind]
		m := observed[0].Machine
		described := s.supplies[s.Stock.DeviceHardware().Described[s.Stock.Index.Positions[m.Offering]].GetId()]
		if described == nil || !agree(observed) {
			continue
		}
		shown := withoutRefusals(s.demand.Last.Devices.ByMachine[m.ID])
		amounts := map[string]int64{}
		maps.Copy(amounts, described.GetAmounts())
		maps.Copy(amounts, shown.GetAmounts())
		if maps.Equal(amounts, described.GetAmounts()) {
			continue
		}
		maputil.Put(&s.corrected, kind, &fleetpb.DeviceSupply{Amounts: amounts, Limits: shown.GetLimits(), TaintedNewNode: shown.GetTaintedNewNode()})
		if last[kind] == nil {
			s.Remark(m, "its devices differ from those that its offering describes, so plans count with these")
		}
	}
}
