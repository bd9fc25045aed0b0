// Package incremental finds the needs that a plan may leave out. A need rests if all of its pods run where the last plan has them, and nothing
// about it or its machines has changed since. A plan that does not search for savings would only give these pods the same places again.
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

// Memory is the input and the result of a plan, as far as the next one compares with them. It is never modified. Its zero value has no need
// that rests.
type Memory struct {
	setting setting
	// slots numbers the IDs of needs, and needs is indexed by these numbers.
	slots map[string]slot
	needs []need
	// machines and taints are in the order of the input.
	machines []*record
	taints   []Taint
}

// Taint is whether a machine retires, and if so, whether it gets a taint.
type Taint int8

// A spread or a preference needs an Untainted machine, although it retires.
const (
	NotRetiring Taint = iota
	Tainted
	Untainted
)

type slot = int32

// need is a need that rests, or the zero value.
type need struct {
	*podneeds.Need
	footprint *model.Footprint
	ruled     bool
}

// Machine has the parts of a plan.Machine on which the places of running pods depend.
type Machine struct {
	ID string
	// Stays: it is Active, and not leaving.
	Stays       bool
	At          model.PoolName
	Labels      map[string]string
	Allocatable capacity.Resources
	Taints      []corev1.Taint
	// Planned, Running and Surveyed are as in model.Machine.
	Planned, Running map[string]int32
	Surveyed         bool
}

// record is a machine after a plan.
type record struct {
	Machine
	// loads has the planned pods of each need that is planned there or runs there.
	loads []load
}

type load struct {
	slot slot
	pods int32
}

// sameNode reports whether two machines differ at most in their pods.
func (m *Machine) sameNode(o *Machine) bool {
	return m.At == o.At && m.Surveyed == o.Surveyed && maputil.Equal(m.Labels, o.Labels) && maputil.Equal(m.Allocatable, o.Allocatable) &&
		slices.EqualFunc(m.Taints, o.Taints, sameTaint)
}

func (m *Machine) sharesMaps(o *Machine) bool {
	return maputil.Same(m.Planned, o.Planned) && maputil.Same(m.Running, o.Running)
}

func sameTaint(a, b corev1.Taint) bool {
	return a.Key == b.Key && a.Value == b.Value && a.Effect == b.Effect
}

// setting is what the room of all machines and the footprints of all needs depend on.
type setting struct {
	resources       []corev1.ResourceName
	daemons         []podneeds.Daemon
	pools           []pool
	tiers           int
	nodePrice       float64
	ignoresExpected bool
}

type pool struct {
	model.PoolName
	price float64
	tier  int
}

func settingOf(p *model.Problem, daemons []podneeds.Daemon) setting {
	s := setting{resources: p.Space.Names, daemons: daemons, nodePrice: p.NodePrice, ignoresExpected: p.IgnoresExpected,
		tiers: p.Tiers, pools: make([]pool, 0, len(p.AllPools))}
	for _, pl := range p.AllPools {
		if pl.Occupied == nil {
			s.pools = append(s.pools, pool{PoolName: pl.PoolName, price: pl.Price, tier: pl.Tier})
		}
	}
	return s
}

func (s *setting) equal(o *setting) bool {
	return s.nodePrice == o.nodePrice && s.tiers == o.tiers && s.ignoresExpected == o.ignoresExpected && slices.Equal(s.resources, o.resources) &&
		slices.Equal(s.pools, o.pools) && reflect.DeepEqual(s.daemons, o.daemons)
}
