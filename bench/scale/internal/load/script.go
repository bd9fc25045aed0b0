package load

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/subject/files"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Script is a series of roll-ups of one cluster, and the machines that it has at the start. It is immutable.
//
// Its rows, and the survey of machines that do not change, are already encoded: they are the unknown fields of otherwise empty messages.
// So they cost the sender only a copy, and the receiver gets the same messages.
type Script struct {
	Machines []files.Machine
	// Pods is the number of pods at the start.
	Pods int
	// LargeNeed is the ID of the row of the pods that need a new node.
	LargeNeed string

	// steps has the cluster at the start, and after each change.
	steps  []step
	record []byte
}

type step struct {
	change Change
	rollUp *fleetpb.ClusterCapacityNeeds
}

// Script applies changes to the cluster, and returns their script.
func (c *Cluster) Script(changes ...Change) *Script {
	s := &Script{LargeNeed: podneeds.ProfileOfPod(c.large.template).ID(), record: c.record()}
	for _, n := range c.nodes {
		s.Machines = append(s.Machines, files.Machine{Name: n.name, Offering: nodeType.name(), Domain: n.zone})
		s.Pods += n.pods
	}
	shared := sharedParts{rows: map[string]*fleetpb.CapacityNeed{}}
	for _, change := range slices.Concat([]Change{None}, changes) {
		c.apply(change)
		m := c.rollUp()
		shared.replaceRows(m.Needs)
		shared.replaceSurvey(m.Standing)
		s.steps = append(s.steps, step{change: change, rollUp: m})
	}
	return s
}

// sharedParts has the parts of earlier roll-ups, which later ones use again.
type sharedParts struct {
	// rows are by their bytes.
	rows map[string]*fleetpb.CapacityNeed
	// survey is the last one. pods has the pods of each entry, as an encoded entry does not show them.
	survey []*fleetpb.MachinePods
	pods   []map[string]int32
}

func (s *sharedParts) replaceRows(rows []*fleetpb.CapacityNeed) {
	for i, row := range rows {
		data := encode(row)
		if s.rows[string(data)] == nil {
			encoded := &fleetpb.CapacityNeed{Id: row.Id, Priority: row.Priority} // the sender needs their order
			row.Id = ""
			row.Priority = 0
			encoded.ProtoReflect().SetUnknown(encode(row))
			s.rows[string(data)] = encoded
		}
		rows[i] = s.rows[string(data)]
	}
}

// replaceSurvey encodes only the first survey, as the sender has to see later differences. Machines keep their index.
func (s *sharedParts) replaceSurvey(survey []*fleetpb.MachinePods) {
	pods := make([]map[string]int32, len(survey))
	for i, entry := range survey {
		pods[i] = entry.Pods
		switch {
		case s.pods == nil:
			survey[i] = &fleetpb.MachinePods{Machine: entry.Machine}
			entry.Machine = ""
			survey[i].ProtoReflect().SetUnknown(encode(entry))
		case i < len(s.pods) && maps.Equal(entry.Pods, s.pods[i]):
			survey[i] = s.survey[i]
		}
	}
	s.survey = survey
	s.pods = pods
}

func encode(m proto.Message) []byte {
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	must(err)
	return data
}

// anyCluster stands for the cluster's ID in a record.
const anyCluster = "{cluster}"

// Record returns the stored state of a cluster at the start of the script, in version 1. Each release can read that.
func (s *Script) Record(cluster string) []byte {
	return bytes.ReplaceAll(s.record, []byte(anyCluster), []byte(cluster))
}

// record describes machines that have run their pods for a day.
func (c *Cluster) record() []byte {
	type object = map[string]any
	var shapes, machines []object
	allocatable := capacity.Resources{"cpu": nodeType.milliCPU(), "memory": nodeType.mib() << 20, "pods": maxPods}
	for _, zone := range zones {
		shapes = append(shapes, object{"offering": nodeType.name(), "domain": zone, "labels": nodeType.labels(zone), "allocatable": allocatable,
			"cost": nodeType.cost()})
	}
	c.rollup.Snapshot() // the survey counts the rows of the last one
	survey := c.rollup.SurveyAt(time.Time{}).Pods
	since := time.Now().Add(-24 * time.Hour).Truncate(time.Second)
	for _, n := range c.nodes {
		id := files.MachineID(anyCluster, n.name)
		pods := maps.Clone(survey[n.name])
		delete(pods, "") // the pods that must not move are also counted in their rows
		machines = append(machines, object{"id": id, "nodeName": id, "shape": slices.Index(zones, n.zone), "state": "Active", "since": since,
			"requestedAt": since, "launchedAt": since, "allotment": object{"pods": pods}})
	}
	data, err := json.Marshal(object{"version": 1, "cluster": anyCluster, "shapes": shapes, "machines": machines})
	must(err)
	return data
}
