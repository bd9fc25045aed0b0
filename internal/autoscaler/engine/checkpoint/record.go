// Package checkpoint is the stored form of a cluster's state, in all its versions. It never reads or writes the store, and makes no decision.
// Start reading at Record; migrate.go converts the earlier forms. Each change of a stored type needs a new version: see
// test/stored/README.md.
//
// The versions of a Record are:
//
//   - 1 has the machines with their plans, and the reclaims. It has two forms: see migrate.go.
//   - 2 adds the reservations.
//   - 3 adds the corrections from Nodes, and the labels of Nodes.
//   - 4 has fields for the states that were sentences: a machine is being replaced or adopted, or its launch call is repeated.
//   - 5 adds closed machines, outages that hold repairs, learned devices, and the guards against a cloned cluster. The store also gives this
//     version to a large record that it saves as changes to a base.
package checkpoint

import (
	"fmt"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// Version is the version in which each Record is written. It is increased with every change of the stored form. Record.UnmarshalJSON
// converts the earlier forms, and test/stored has a fixture of each. The package comment lists them.
const Version = 5

// guardsVersion is the first version with the guards against a cloned cluster.
const guardsVersion = 5

// Record is the stored state of a cluster besides its roll-up.
type Record struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"`
	// Shapes are the fields that many machines share.
	Shapes             []Shape             `json:"shapes,omitempty"`
	Machines           []Machine           `json:"machines,omitempty"`
	Reclaims           []Reclaim           `json:"reclaims,omitempty"`
	Grants             []Grant             `json:"grants,omitempty"`
	SchedulingBackoffs []SchedulingBackoff `json:"setbacks,omitempty"`
	// Former are the replaced sessions.
	Former []string `json:"former,omitempty"`
	// Reservations has the oldest first.
	Reservations []Reservation `json:"reservations,omitempty"`
	// Corrections are by offering.
	Corrections map[string]Correction `json:"corrections,omitempty"`
	// NodeLabels have the form key=value. Machines refer to them by index.
	NodeLabels []string `json:"nodeLabels,omitempty"`
	// MovedAt is when another cluster took over the ID. It is stored while machines from before that are on their way.
	MovedAt time.Time `json:"movedAt,omitzero"`
	// Devices is what Nodes have shown, by device type. It refers to DeviceTemplates by ID.
	Devices         map[string]DeviceType `json:"devices,omitempty"`
	DeviceTemplates []*devices.Template   `json:"deviceTemplates,omitempty"`

	// flat is set if the record was read from the flat form.
	flat *flatRecord
}

// Decode reads and validates the stored record of a cluster.
func Decode(cluster string, data []byte) (*Record, error) {
	r, decoded := decodeLines(data)
	if !decoded {
		r = &Record{}
		if err := r.UnmarshalJSON(data); err != nil {
			return nil, err
		}
		r.shareNeedIDs()
	}
	if r.Cluster != cluster {
		return nil, fmt.Errorf("cluster: %q: must be %q", r.Cluster, cluster)
	}
	for i, m := range r.Machines {
		if m.Shape < 0 || m.Shape >= len(r.Shapes) {
			return nil, fmt.Errorf("machines[%d].shape: %d: there are %d shapes", i, m.Shape, len(r.Shapes))
		}
		for _, label := range m.NodeLabels {
			if label < 0 || label >= len(r.NodeLabels) {
				return nil, fmt.Errorf("machines[%d].nodeLabels: %d: there are %d labels", i, label, len(r.NodeLabels))
			}
		}
		if kind := m.Replacement.Kind; kind != "" && !slices.Contains(machine.ReplacementKinds, kind) {
			return nil, fmt.Errorf("machines[%d].replacement.kind: %q: must be one of %v", i, kind, machine.ReplacementKinds)
		}
		if !slices.Contains(machine.States, m.State) {
			return nil, fmt.Errorf("machines[%d].state: %q: not a state", i, m.State)
		}
	}
	for i, t := range r.DeviceTemplates {
		if t == nil || t.ID == "" {
			return nil, fmt.Errorf(`deviceTemplates[%d].id: "": must not be empty`, i)
		}
	}
	for i, stored := range r.Reservations {
		for j, m := range stored.Machines {
			if m.Count <= 0 {
				return nil, fmt.Errorf("reservations[%d].machines[%d].count: %d: must be positive", i, j, m.Count)
			}
		}
	}
	return r, nil
}

// shareNeedIDs gives all assignments one string for each need. Otherwise there is one for each machine and need, and after a restart these
// would be half of the objects that the garbage collector has to visit.
func (r *Record) shareNeedIDs() {
	ids := map[string]string{}
	for i := range r.Machines {
		pods := r.Machines[i].Assignment.Pods
		for id, n := range pods {
			shared, known := ids[id]
			if known {
				pods[shared] = n // this replaces the key, too
			} else {
				ids[id] = id
			}
		}
	}
}
