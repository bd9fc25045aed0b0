// Package incremental finds the needs that a plan may leave out. A need is unchanged if all of its pods run where the last plan has them, and nothing
// about it or its machines has changed since. A plan that does not consolidate would only give these pods the same places again.
//
// The same passes make complete plans and partial ones, so there is no second planner for small changes. A partial plan still visits every
// machine, and may break ties differently than a complete plan.
//
// It never chooses a place. Start reading at Memory.Select, then Selection.Remember.
package incremental

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Memory has the parts of a plan's input and result that the next plan compares with its own input. It is never modified. With the zero value, all
// needs count as changed.
type Memory struct {
	environment environment
	// slots numbers the IDs of needs, and needs is indexed by these numbers.
	slots map[string]slot
	needs []needRecord
	// machines and taints are in the order of the input.
	machines []*record
	taints   []Taint
}

// Taint is whether a machine retires, and if so, whether it gets a taint.
type Taint int8

// A machine that retires is Untainted if a spread or a preference needs it.
const (
	NotRetiring Taint = iota
	Tainted
	Untainted
)

type slot = int32

// needRecord describes an unchanged need. It is the zero value for a changed one.
type needRecord struct {
	*podneeds.Need
	footprint *model.Footprint
	hasRules  bool
}

// Machine has the parts of a plan.Machine on which the places of running pods depend.
type Machine struct {
	ID string
	// Stays is true if the machine is Active, and not leaving.
	Stays       bool
	PoolName    model.PoolName
	Labels      map[string]string
	Allocatable capacity.Resources
	Taints      []corev1.Taint
	// Planned, Running and RunningKnown are as in model.Machine.
	Planned, Running map[string]int32
	RunningKnown     bool
}

// record is a machine after a plan.
type record struct {
	Machine
	// podCounts has the planned pods of each need that is planned or runs on the machine.
	podCounts []podCount
}

type podCount struct {
	slot slot
	pods int32
}

// sameNode reports whether two machines differ at most in their pods.
func (m *Machine) sameNode(o *Machine) bool {
	return m.PoolName == o.PoolName && m.RunningKnown == o.RunningKnown && maputil.Equal(m.Labels, o.Labels) && maputil.Equal(m.Allocatable, o.Allocatable) &&
		slices.EqualFunc(m.Taints, o.Taints, sameTaint)
}

func (m *Machine) sharesMaps(o *Machine) bool {
	return maputil.Same(m.Planned, o.Planned) && maputil.Same(m.Running, o.Running)
}

func sameTaint(a, b corev1.Taint) bool {
	return a.Key == b.Key && a.Value == b.Value && a.Effect == b.Effect
}

// environment has the parts of a problem on which the room of all machines and the footprints of all needs depend.
type environment struct {
	resources       []corev1.ResourceName
	daemons         []podneeds.Daemon
	pools           []poolRecord
	tiers           int
	nodePrice       float64
	ignoresExpected bool
}

type poolRecord struct {
	model.PoolName
	price float64
	tier  int
}

func environmentOf(p *model.Problem, daemons []podneeds.Daemon) environment {
	s := environment{resources: p.Space.Names, daemons: daemons, nodePrice: p.NodePrice, ignoresExpected: p.IgnoresExpected,
		tiers: p.Tiers, pools: make([]poolRecord, 0, len(p.AllPools))}
	for _, pool := range p.AllPools {
		if pool.Occupied == nil {
			s.pools = append(s.pools, poolRecord{PoolName: pool.PoolName, price: pool.Price, tier: pool.Tier})
		}
	}
	return s
}

func (s *environment) equal(o *environment) bool {
	return s.nodePrice == o.nodePrice && s.tiers == o.tiers && s.ignoresExpected == o.ignoresExpected && slices.Equal(s.resources, o.resources) &&
		slices.Equal(s.pools, o.pools) && reflect.DeepEqual(s.daemons, o.daemons)
}
