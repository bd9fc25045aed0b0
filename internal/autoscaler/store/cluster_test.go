package store

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

var epoch = time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC)

// cluster makes successive records and roll-ups of the cluster east. Like an engine, it never modifies what it has handed out.
type cluster struct {
	random   *rand.Rand
	machines []*machine.Machine
	indexes  checkpoint.Indexes
	needs    []*fleetpb.CapacityNeed
	cordoned []string
	// pods is the number of pods on a new machine.
	pods    int
	changes int32
}

func newCluster(seed uint64, machines, needs, pods int) *cluster {
	c := &cluster{random: rand.New(rand.NewPCG(seed, 0)), pods: pods}
	for range needs {
		c.addNeed()
	}
	for range machines {
		c.addMachine()
	}
	return c
}

func (c *cluster) addNeed() {
	need := &fleetpb.CapacityNeed{Id: fmt.Sprintf("%016x", c.random.Uint64()), Count: 50,
		Resources: map[string]string{"cpu": fmt.Sprint(1+c.random.IntN(900), "m"), "memory": "1Gi", "pods": "1"},
		Spread:    []*fleetpb.TopologySpread{{TopologyKey: "topology.kubernetes.io/zone", MaxSkew: 1, WhenUnsatisfiable: "DoNotSchedule"}}}
	c.needs = slices.Insert(slices.Clone(c.needs), c.random.IntN(len(c.needs)+1), need)
}

func (c *cluster) addMachine() *machine.Machine {
	m := &machine.Machine{State: machine.Active, Since: epoch, LaunchedAt: epoch, Cost: 1, Message: "\"<a>\",\n"}
	m.ID = fmt.Sprintf("m-%010x", c.random.Uint64()>>24)
	m.Offering = fmt.Sprint("type-", c.random.IntN(24))
	m.Domain = fmt.Sprint(c.random.IntN(3))
	m.Labels = map[string]string{"type": m.Offering, "zone": m.Domain}
	m.Allocatable = capacity.Resources{"cpu": 16000, "pods": 110}
	m.SetNodeLabels(map[string]string{"image": fmt.Sprint(c.random.IntN(4)), "os": "linux"})
	m.Assignment.Pods = map[string]int32{}
	for range c.pods {
		m.Assignment.Pods[c.needs[c.random.IntN(len(c.needs))].GetId()]++
	}
	c.machines = slices.Insert(c.machines, c.random.IntN(len(c.machines)+1), m)
	return m
}

// addPod changes one need and one machine.
func (c *cluster) addPod() {
	c.changes++
	i := c.random.IntN(len(c.needs))
	c.needs = slices.Clone(c.needs)
	c.needs[i] = proto.CloneOf(c.needs[i])
	c.needs[i].Count++
	m := c.machines[c.random.IntN(len(c.machines))]
	m.Assignment.Pods = maps.Clone(m.Assignment.Pods)
	m.Assignment.Pods[c.needs[i].GetId()]++
}

// change makes a change of a random kind. Some make the cluster small or large.
func (c *cluster) change() {
	c.addPod()
	switch i := c.random.IntN(len(c.machines)); c.random.IntN(16) {
	case 0:
		c.machines = c.machines[i : i+1]
		c.needs = c.needs[:1]
	case 1, 2:
		for range 10 {
			c.addMachine()
			c.addNeed()
		}
	case 3:
		c.machines = append(c.machines[:max(i, 1)], c.machines[i+1:]...)
		c.needs = c.needs[min(1, len(c.needs)-1):]
	case 4:
		c.machines[i].Cost++
	case 5:
		c.machines[i].Closed = !c.machines[i].Closed
	case 6:
		c.cordoned = append(slices.Clone(c.cordoned[len(c.cordoned)/4:]), c.machines[i].ID)
	}
}

func (c *cluster) record() *checkpoint.Record {
	r := &checkpoint.Record{Version: checkpoint.Version, Cluster: "east", Grants: []checkpoint.Grant{{At: epoch, Count: c.changes}}}
	c.indexes.SetMachines(r, c.machines)
	return r
}

func (c *cluster) rollUp() *rollups.RollUp {
	return &rollups.RollUp{Cluster: "east", Standing: map[string]map[string]int32{"surveyed": {}}, Message: &fleetpb.ClusterCapacityNeeds{
		ClusterId: "east", Session: "s", Sequence: uint64(c.changes), Needs: c.needs, Nodes: &fleetpb.NodeStates{Cordoned: c.cordoned},
		Standing: []*fleetpb.MachinePods{{Machine: "surveyed"}}}}
}

// recordText and rollUpText encode a state from scratch, so that equal states have equal texts.
func recordText(t testing.TB, r *checkpoint.Record) string {
	t.Helper()
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func rollUpText(t testing.TB, r *rollups.RollUp) string {
	t.Helper()
	text, err := proto.MarshalOptions{Deterministic: true}.Marshal(r.WithoutSurvey())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// wantState loads the store, and compares the result with the cluster.
func (c *cluster) wantState(t *testing.T, s *Store) {
	t.Helper()
	saved, err := s.Load(t.Context(), nil)
	if err != nil || len(saved.Corrupt) > 0 || len(saved.Records) != 1 || len(saved.RollUps) != 1 {
		t.Fatalf("loaded %d records and %d roll-ups: %v, %v", len(saved.Records), len(saved.RollUps), saved.Corrupt, err)
	}
	if got, want := recordText(t, saved.Records[0]), recordText(t, c.record()); got != want {
		t.Errorf("loaded the record\n%.2000s\nwant\n%.2000s", got, want)
	}
	r := saved.RollUps[0]
	if rollUpText(t, r) != rollUpText(t, c.rollUp()) || len(r.Standing) > 0 || !r.SurveyOmitted {
		t.Errorf("loaded the roll-up %.2000v (survey omitted: %t), want the saved one without its survey", r.Message, r.SurveyOmitted)
	}
}
