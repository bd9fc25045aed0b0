package checkpoint

import (
	"bytes"
	"strconv"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// Summary is the part of a record on which other clusters depend.
type Summary struct {
	Cluster string
	// Machines are the IDs of all machines. Used counts those that use stock.
	Machines []string
	Used     map[inventory.Pool]int32
}

// Summarize reads the beginning of each machine of a large record. It returns nil if the record has to be decoded: if it is small or
// unusual, or has reservations, which expire. Decode may still refuse a record that has a summary.
func Summarize(cluster string, data []byte) *Summary {
	r, lines, ok := splitLines(data)
	if !ok || r.Cluster != cluster || len(r.Reservations) > 0 {
		return nil
	}
	s := &Summary{Cluster: cluster, Machines: make([]string, 0, len(lines)), Used: map[inventory.Pool]int32{}}
	var m Machine
	for _, line := range lines {
		if m.readStart(line) != nil || m.Shape < 0 || m.Shape >= len(r.Shapes) {
			return nil
		}
		s.Machines = append(s.Machines, m.ID)
		if restored := (machine.Machine{State: m.State, Released: m.Released}); restored.UsesStock() {
			shape := &r.Shapes[m.Shape]
			s.Used[inventory.Pool{Offering: shape.Offering, Domain: shape.Domain}]++
		}
	}
	return s
}

// readStart reads the ID and the shape of an Active machine, and all fields of any other.
func (r *Machine) readStart(line []byte) error {
	start, _, active := bytes.Cut(line, []byte(`,"state":"Active",`))
	start, hasID := bytes.CutPrefix(start, []byte(`{"id":"`))
	id, digits, _ := bytes.Cut(start, []byte(`","shape":`))
	shape, err := strconv.Atoi(string(digits))
	*r = Machine{ID: string(id), Shape: shape, State: machine.Active}
	if active && hasID && err == nil && isPlain(r.ID) {
		return nil
	}
	*r = Machine{}
	return unmarshalStrict(line, r)
}
