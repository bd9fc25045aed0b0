package fleetclient

import (
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// maxStays bounds the entries of a machine, and with them the size of its Node.
const maxStays = 4

// staysFromProto returns the value of keepreason.Annotation by machine. The entries are only for people, so it shortens them and rejects none.
func staysFromProto(rows []*fleetpb.StayingMachine) map[string]string {
	byMachine := map[string][]keepreason.Stay{}
	for _, row := range rows {
		s := keepreason.Stay{Reason: keepreason.Reason(operator.Truncate(row.GetReason())), Message: operator.Truncate(row.GetMessage())}
		if row.GetUntil().IsValid() {
			s.Until = row.GetUntil().AsTime().Truncate(time.Second)
		}
		if len(byMachine[row.GetId()]) < maxStays {
			byMachine[row.GetId()] = append(byMachine[row.GetId()], s)
		}
	}
	values := make(map[string]string, len(byMachine))
	for id, stays := range byMachine {
		values[id], _ = keepreason.Encode(stays) // only a time can fail, and a valid timestamp does not
	}
	return values
}
