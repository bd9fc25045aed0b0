package convert

import (
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// MachinesFromProto returns the retiring machines of a message, by ID.
func MachinesFromProto(msg *fleetpb.FeedState) map[string]retire.Figures {
	machines := make(map[string]retire.Figures, len(msg.GetRetiring()))
	for _, m := range msg.GetRetiring() {
		machines[m.GetId()] = retire.Figures{SavingPerHour: m.GetSavingPerHour(), EvictionPrice: m.GetEvictionPrice()}
	}
	return machines
}
