package engine

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/model/devices"
)

// recordVersion is increased with every change of the stored form of a Record. Record.UnmarshalJSON converts the earlier forms, and
// test/stored has a fixture of each. Version 2 adds the reservations, version 3 the corrections and the labels of Nodes,
// version 4 has fields for the states that were sentences, and version 5 adds closed machines, outages, the guards against a cloned cluster
// and learned devices.
const recordVersion = 5

// guardsVersion is the first version with those guards.
const guardsVersion = 5

// Record is the stored state of a cluster besides its roll-up.
type Record struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"`
	// Shapes are the fields that many machines share.
	Shapes   []shapeRecord   `json:"shapes,omitempty"`
	Machines []machineRecord `json:"machines,omitempty"`
	Reclaims []reclaim       `json:"reclaims,omitempty"`
	Grants   []grant         `json:"grants,omitempty"`
	Setbacks []setback       `json:"setbacks,omitempty"`
	// Former are the replaced sessions.
	Former []string `json:"former,omitempty"`
	// Reservations has the oldest first.
	Reservations []reservationRecord `json:"reservations,omitempty"`
	// Corrections are by offering.
	Corrections map[string]correction `json:"corrections,omitempty"`
	// NodeLabels have the form key=value. Machines refer to them by index.
	NodeLabels []string `json:"nodeLabels,omitempty"`
	// MovedAt is when another cluster took over the ID. It is stored while machines from before that are on their way.
	MovedAt time.Time `json:"movedAt,omitzero"`
	// Devices is what Nodes have shown, by device type. It refers to DeviceTemplates by ID.
	Devices         map[string]learnedDevices `json:"devices,omitempty"`
	DeviceTemplates []*devices.Template       `json:"deviceTemplates,omitempty"`

	// flat is set if the record was read from the flat form.
	flat *flatRecord
}

type shapeRecord struct {
	Offering    string             `json:"offering"`
	Domain      string             `json:"domain"`
	Labels      map[string]string  `json:"labels,omitempty"`
	Allocatable capacity.Resources `json:"allocatable,omitempty"`
	Taints      []corev1.Taint     `json:"taints,omitempty"`
	Cost        float64            `json:"cost,omitempty"`
	Template    string             `json:"template,omitempty"`
}

type machineRecord struct {
	ID          string         `json:"id"`
	Shape       int            `json:"shape"`
	State       MachineState   `json:"state"`
	Since       time.Time      `json:"since"`
	RequestedAt time.Time      `json:"requestedAt,omitzero"`
	LaunchedAt  time.Time      `json:"launchedAt,omitzero"`
	ProviderID  string         `json:"providerID,omitempty"`
	NodeName    string         `json:"nodeName,omitempty"`
	Message     string         `json:"message,omitempty"`
	Allotment   plan.Allotment `json:"allotment,omitzero"`
	Reclaim     string         `json:"reclaim,omitempty"`
	Drained     bool           `json:"drained,omitempty"`
	Released    bool           `json:"released,omitempty"`
	Leaving     bool           `json:"leaving,omitempty"`
	Interrupted bool           `json:"interrupted,omitempty"`
	// Replaced describes Replacement. From typedVersion on, only people read it.
	Replaced    string             `json:"replaced,omitempty"`
	Replacement replacementReason  `json:"replacement,omitzero"`
	Renewed     bool               `json:"renewed,omitempty"`
	Adopted     bool               `json:"adopted,omitempty"`
	Retried     bool               `json:"retried,omitempty"`
	Group       string             `json:"group,omitempty"`
	Learned     capacity.Resources `json:"learned,omitempty"`
	NodeLabels  []int              `json:"nodeLabels,omitempty"`
	Found       bool               `json:"found,omitempty"`
	Closed      bool               `json:"closed,omitempty"`
	TurnSince   time.Time          `json:"turnSince,omitzero"`
	OutageSince time.Time          `json:"outageSince,omitzero"`
}

type reservationRecord struct {
	Dispatcher string           `json:"dispatcher,omitempty"`
	ID         string           `json:"id"`
	Until      time.Time        `json:"until"`
	Machines   []reservedRecord `json:"machines,omitempty"`
}

type reservedRecord struct {
	Offering string `json:"offering"`
	Domain   string `json:"domain"`
	Count    int32  `json:"count"`
}

// reclaim is the stored form of an instruction. Its cause follows from the other fields, and from the machine.
type reclaim struct {
	ID       string          `json:"id"`
	Offering string          `json:"offering"`
	Domain   string          `json:"domain"`
	Want     int32           `json:"want"`
	Excluded map[string]bool `json:"excluded,omitempty"`
	Reason   string          `json:"reason,omitempty"`
	Below    *int32          `json:"below,omitempty"`
	Machine  string          `json:"machine,omitempty"`
}

// below returns the field of that name in the record and in the feed. There, a forced removal is a preemption by the highest priority.
func (r *instruction) below() *int32 {
	switch {
	case r.Forced:
		return new(int32(math.MaxInt32))
	case r.Cause == capacity.RemovalPreempted:
		return new(r.Below)
	}
	return nil
}

// record returns a copy of the state to store, so that it can be written while the engine continues.
func (c *cluster) record() *Record {
	out := &Record{Version: 1, Cluster: c.id, Grants: slices.Clone(c.brakes.grants), Former: c.sessions.former,
		Setbacks: slices.Clone(c.setbacks.all)}
	shapes, labels := map[pool][]int{}, map[[2]string]int{}
	for _, m := range c.machines.sorted() {
		shape := shapeRecord{m.Offering, m.Domain, m.Labels, m.Allocatable, m.Taints, m.Cost, m.Template}
		index := -1
		for _, i := range shapes[m.pool()] {
			if reflect.DeepEqual(out.Shapes[i], shape) {
				index = i
			}
		}
		if index < 0 {
			index = len(out.Shapes)
			out.Shapes = append(out.Shapes, shape)
			shapes[m.pool()] = append(shapes[m.pool()], index)
		}
		out.Machines = append(out.Machines, machineRecord{
			ID: m.ID, Shape: index, State: m.State, Since: m.Since, RequestedAt: m.RequestedAt, LaunchedAt: m.LaunchedAt,
			ProviderID: m.ProviderID, NodeName: m.NodeName, Message: m.Message, Allotment: m.Allotment, Reclaim: m.Reclaim,
			Drained: m.Drained, Released: m.Released, Leaving: m.leaving() && !m.replaced(), Learned: m.Learned,
			Interrupted: m.cause == capacity.RemovalInterrupted, Group: m.Group, NodeLabels: out.addLabels(m.NodeLabels, labels),
			Replaced: m.replacedText(), Replacement: m.Replaced, Renewed: m.Renewed, Adopted: m.adopted(), Retried: m.Retried && m.State == Requested,
			Found: m.Found && m.inFlight(), Closed: m.Closed, TurnSince: m.TurnSince, OutageSince: m.OutageSince,
		})
		if m.inFlight() && !m.RequestedAt.After(c.contact.movedAt) {
			out.MovedAt = c.contact.movedAt
		}
	}
	for _, r := range c.reclaims.all {
		stored := reclaim{r.ID, r.pool.offering, r.pool.domain, r.Want, nil, r.Reason, r.below(), r.Machine}
		if len(r.Excluded) > 0 {
			stored.Excluded = maps.Clone(r.Excluded)
		}
		out.Reclaims = append(out.Reclaims, stored)
	}
	// A record has the lowest version that holds it, so that replicas of an earlier release can read it during a rolling upgrade.
	for _, r := range c.reservations.all {
		out.Version = 2
		stored := reservationRecord{Dispatcher: r.dispatcher, ID: r.id, Until: r.until}
		for _, at := range sortedPools(r.machines) {
			stored.Machines = append(stored.Machines, reservedRecord{at.offering, at.domain, r.machines[at]})
		}
		out.Reservations = append(out.Reservations, stored)
	}
	if corrections := c.machines.corrections.byOffering; len(corrections)+len(out.NodeLabels) > 0 {
		out.Version, out.Corrections = 3, corrections
	}
	if slices.ContainsFunc(out.Machines, func(m machineRecord) bool { return m.Replacement.Kind != "" || m.Adopted || m.Retried }) {
		out.Version = typedVersion
	}
	out.Devices, out.DeviceTemplates = c.devices.record()
	if len(out.Devices) > 0 || !out.MovedAt.IsZero() || slices.ContainsFunc(out.Machines, func(m machineRecord) bool { return m.Found || !m.TurnSince.IsZero() || !m.OutageSince.IsZero() }) {
		out.Version = guardsVersion
	}
	return out
}

// addLabels returns the indexes of the labels in NodeLabels. known has those that were added before.
func (r *Record) addLabels(labels map[string]string, known map[[2]string]int) (indexes []int) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		label := [2]string{key, labels[key]}
		if _, found := known[label]; !found {
			known[label] = len(r.NodeLabels)
			r.NodeLabels = append(r.NodeLabels, key+"="+labels[key])
		}
		indexes = append(indexes, known[label])
	}
	return indexes
}

// labelsAt is the reverse of addLabels.
func (r *Record) labelsAt(indexes []int) (labels map[string]string) {
	for _, i := range indexes {
		key, value, _ := strings.Cut(r.NodeLabels[i], "=")
		put(&labels, key, value)
	}
	return labels
}

// DecodeRecord reads and validates the stored record of a cluster.
func DecodeRecord(cluster string, data []byte) (*Record, error) {
	var r Record
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, err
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
		if kind := m.Replacement.Kind; kind != "" && !slices.Contains(replacementKinds, kind) {
			return nil, fmt.Errorf("machines[%d].replacement.kind: %q: must be one of %v", i, kind, replacementKinds)
		}
		if !slices.Contains(States, m.State) {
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
	return &r, nil
}
