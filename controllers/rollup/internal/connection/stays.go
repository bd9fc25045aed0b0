package connection

import (
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/internal/removal/stay"
)

// maxStays bounds the entries of a machine, and with them the size of its Node.
const maxStays = 4

// staysFromProto returns the value of stay.Annotation by machine. The entries are only for people, so it shortens them and rejects none.
func staysFromProto(rows []*fleetpb.StayingMachine) map[string]string {
	byMachine := map[string][]stay.Stay{}
	for _, row := range rows {
		s := stay.Stay{Reason: stay.Reason(control.Truncate(row.GetReason())), Message: control.Truncate(row.GetMessage())}
		if row.GetUntil().IsValid() {
			s.Until = row.GetUntil().AsTime().Truncate(time.Second)
		}
		if len(byMachine[row.GetId()]) < maxStays {
			byMachine[row.GetId()] = append(byMachine[row.GetId()], s)
		}
	}
	values := make(map[string]string, len(byMachine))
	for id, stays := range byMachine {
		values[id], _ = stay.Encode(stays) // only a time can fail, and a valid timestamp does not
	}
	return values
}
