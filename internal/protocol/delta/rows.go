package delta

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol"
)

// compareRows is the order of the rows of a manager, which a delta requires.
func compareRows(a, b *fleetpb.CapacityNeed) int {
	return cmp.Or(cmp.Compare(b.GetPriority(), a.GetPriority()), cmp.Compare(a.GetId(), b.GetId()))
}

// rowsSorted reports whether each row has an ID, and sorts after the previous one.
func rowsSorted(rows []*fleetpb.CapacityNeed) bool {
	for i, row := range rows {
		if row.GetId() == "" || (i > 0 && compareRows(rows[i-1], row) >= 0) {
			return false
		}
	}
	return true
}

// encodeRows gives equal rows the same bytes.
func encodeRows(rows []*fleetpb.CapacityNeed) ([][]byte, error) {
	encoded := make([][]byte, len(rows))
	for i, row := range rows {
		data, err := proto.MarshalOptions{Deterministic: true}.Marshal(row)
		if err != nil {
			return nil, fmt.Errorf("needs[%d]: %w", i, err)
		}
		encoded[i] = data
	}
	return encoded, nil
}

// receivedRow is a row with the sum and the size of its encoded form. It is immutable.
type receivedRow struct {
	message *fleetpb.CapacityNeed
	sum     protocol.Sum
	size    protocol.Size
}

// decodeRows decodes the rows, except those that last has with the same bytes.
func decodeRows(last []*receivedRow, encoded [][]byte) ([]*receivedRow, error) {
	sums := make([]protocol.Sum, len(encoded))
	for i, data := range encoded {
		sums[i] = protocol.SumOf(data)
	}
	rows := make([]*receivedRow, len(encoded))
	displaced := map[protocol.Sum]*receivedRow{}
	for i, row := range last {
		if i < len(sums) && sums[i] == row.sum {
			rows[i] = row
		} else {
			displaced[row.sum] = row
		}
	}
	for i, data := range encoded {
		rows[i] = cmp.Or(rows[i], displaced[sums[i]])
		if rows[i] != nil {
			continue
		}
		message := &fleetpb.CapacityNeed{}
		size, sizeErr := protocol.SizeOf(message.ProtoReflect().Descriptor(), data)
		if err := cmp.Or(sizeErr, proto.Unmarshal(data, message)); err != nil {
			return nil, fmt.Errorf("needs[%d]: %.40q: %w", i, data, err)
		}
		rows[i] = &receivedRow{message: message, sum: sums[i], size: size}
	}
	return rows, nil
}

// rowsAfter returns the rows that follow last, for a change.
func rowsAfter(last []*receivedRow, c *fleetpb.RollUpChange) ([]*receivedRow, error) {
	if c.GetDelta() == nil {
		return decodeRows(last, c.GetNeeds())
	}
	outdated := sets.New(c.GetDelta().GetOutdatedNeeds()...)
	if len(outdated) == 0 && len(c.GetNeeds()) == 0 {
		return last, nil
	}
	rows := make([]*receivedRow, 0, len(last)+len(c.GetNeeds()))
	var dropped []*receivedRow
	for _, row := range last {
		if outdated.Has(row.message.GetId()) {
			dropped = append(dropped, row)
		} else {
			rows = append(rows, row)
		}
	}
	added, err := decodeRows(dropped, c.GetNeeds())
	if err != nil {
		return nil, err
	}
	for i, row := range added {
		if id := row.message.GetId(); !outdated.Has(id) {
			return nil, fmt.Errorf("needs[%d].id: %.40q: must be in delta.outdated_needs", i, id)
		}
	}
	rows = append(rows, added...)
	if len(rows) > protocol.MaxRows {
		return nil, fmt.Errorf("needs: %d entries: must be at most %d", len(rows), protocol.MaxRows)
	}
	slices.SortStableFunc(rows, func(a, b *receivedRow) int { return compareRows(a.message, b.message) })
	return rows, nil
}
