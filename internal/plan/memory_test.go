package plan

import (
	"fmt"
	"maps"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// livedIn is a large cluster that changes at random. Like the autoscaler, it replaces the maps and slices that it changes.
type livedIn struct {
	*rand.Rand
	Cluster
	offerings []capacity.Offering
	// running is the survey, also while the cluster sends none.
	running  map[string]map[string]int32
	surveyed bool
	ruled    bool
	names    int
}

func newLivedIn(seed int64) *livedIn {
	c := &livedIn{Rand: rand.New(rand.NewSource(seed)), running: map[string]map[string]int32{}, surveyed: true, ruled: seed%3 != 0}
	for _, cores := range []int64{4, 16} {
		o := capacity.Offering{Name: fmt.Sprint("cpu-", cores), Cost: 0.05 * float64(cores),
			Allocatable: capacity.Resources{"cpu": 1000 * cores, "memory": cores << 32, "pods": 12}}
		for _, zone := range []string{"a", "b", "c"} {
			o.Domains = append(o.Domains, capacity.Domain{Name: zone, Available: 500, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
		}
		c.offerings = append(c.offerings, o)
	}
	c.Search = &SearchOptions{}
	c.FollowRunningPods = true
	c.IgnoresPlans = seed%5 == 4
	c.Daemons = []podneeds.Daemon{{Resources: capacity.Resources{"cpu": 100}}}
	// Its pod never runs. So each plan tells the zones apart, and breaks ties between machines in the same way.
	c.Needs = []podneeds.Need{{ID: "too large", Count: 1, Pending: 1, Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 99_000},
		Spread: []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway}}}}}
	for len(c.Machines) < minMachinesForMemory+30 {
		for range 20 {
			c.addService()
		}
		c.carryOut(Make(c.offerings, c.input()))
		c.bind(1)
	}
	c.carryOut(Make(c.offerings, c.input()))
	return c
}

func (c *livedIn) name(prefix string) string {
	c.names++
	return fmt.Sprintf("%s%05d", prefix, c.names)
}

func (c *livedIn) addService() {
	n := podneeds.Need{ID: c.name("s"), Count: 2 + c.Int31n(12)}
	n.Pending = n.Count
	n.Profile = podneeds.Profile{Priority: c.Int31n(2), Resources: capacity.Resources{"cpu": 500 + c.Int63n(3000), "memory": c.Int63n(8 << 30)}}
	spread := func(key string, when corev1.UnsatisfiableConstraintAction) {
		n.Profile.Spread = append(n.Profile.Spread, podneeds.Spread{TopologyKey: key, MaxSkew: 1, WhenUnsatisfiable: when})
	}
	shared := fmt.Sprint("set", c.Intn(4))
	switch kind := c.Intn(12); {
	case kind == 0:
		spread(corev1.LabelHostname, corev1.ScheduleAnyway)
	case kind == 1:
		n.Profile.AntiAffinity = []podneeds.AntiAffinity{{TopologyKey: corev1.LabelHostname, Set: shared}}
	case kind == 2:
		n.Profile.Group = &podneeds.Group{Name: shared, MinCount: 2}
	case !c.ruled:
	case kind == 3:
		spread(corev1.LabelTopologyZone, corev1.DoNotSchedule)
	case kind == 4:
		spread(corev1.LabelTopologyZone, corev1.DoNotSchedule)
		spread(corev1.LabelHostname, corev1.DoNotSchedule)
	case kind == 5:
		n.Profile.Avoids = []podneeds.PodTerm{{TopologyKey: corev1.LabelHostname, Set: shared}}
	}
	c.Needs = append(slices.Clip(c.Needs), n)
}

func (c *livedIn) input() *Cluster {
	in := c.Cluster
	in.Machines = slices.Clone(c.Machines)
	in.PodsByNode = nil
	if c.surveyed {
		in.PodsByNode = maps.Clone(c.running)
	}
	return &in
}

func (c *livedIn) carryOut(p Plan) {
	c.Memory = p.Memory
	c.SchedulingBackoffs = append(slices.Clip(c.SchedulingBackoffs), p.SchedulingBackoffs...)
	for i := range c.Machines {
		m := &c.Machines[i]
		m.Assignment = p.Assignments[m.ID]
		m.Trial = p.Trials[m.ID]
		m.Retiring = nil
		if at := slices.IndexFunc(p.Retiring, func(r Retiring) bool { return r.Machine == m.ID }); at >= 0 {
			m.Retiring = &p.Retiring[at]
		}
	}
	for _, l := range p.Launches {
		o := c.offerings[slices.IndexFunc(c.offerings, func(o capacity.Offering) bool { return o.Name == l.Offering })]
		c.Machines = append(c.Machines, Machine{ID: c.name("m"), Offering: o.Name, Domain: l.Domain, State: MachineInFlight, Cost: o.Cost,
			Labels: map[string]string{corev1.LabelTopologyZone: l.Domain}, Allocatable: o.Allocatable, Assignment: l.Assignment, Trial: l.Trial})
	}
}

// count adds pods to a need. machine is empty for pending ones.
func (c *livedIn) count(id, machine string, pods int32) {
	c.Needs = slices.Clone(c.Needs)
	n := &c.Needs[slices.IndexFunc(c.Needs, func(n podneeds.Need) bool { return n.ID == id })]
	n.Count += pods
	if machine == "" {
		n.Pending += pods
		return
	}
	running := maps.Clone(c.running[machine])
	running[id] += pods
	if running[id] == 0 {
		delete(running, id)
	}
	c.running[machine] = running
}

// bind makes a share of the machines Ready, and binds the pending pods that are planned there.
func (c *livedIn) bind(share float64) {
	for i := range c.Machines {
		m := &c.Machines[i]
		if c.Float64() >= share || m.State == MachineReclaiming {
			continue
		}
		if m.State == MachineInFlight {
			m.State = MachineActive
			c.running[m.ID] = map[string]int32{}
		}
		m.Settled = true
		for _, n := range c.Needs {
			if pods := min(n.Pending, m.Assignment.Pods[n.ID]-c.running[m.ID][n.ID]); pods > 0 {
				c.count(n.ID, "", -pods)
				c.count(n.ID, m.ID, pods)
			}
		}
	}
}

// evict makes the pods of a machine pending, or deletes them.
func (c *livedIn) evict(machine string, again bool) {
	for _, id := range mathutil.SortedKeys(c.running[machine]) {
		pods := c.running[machine][id]
		c.count(id, machine, -pods)
		if again {
			c.count(id, "", pods)
		}
	}
}

// hasRoom reports whether a further pod of a need fits beside those that run on a machine.
func (c *livedIn) hasRoom(m *Machine, more podneeds.Need) bool {
	used := capacity.Resources{"pods": 1}.Add(more.Profile.Resources)
	for _, d := range c.Daemons {
		used = used.Add(d.Resources).Add(capacity.Resources{"pods": 1})
	}
	for _, n := range c.Needs {
		for range c.running[m.ID][n.ID] {
			used = used.Add(n.Profile.Resources).Add(capacity.Resources{"pods": 1})
		}
	}
	return !slices.ContainsFunc(mathutil.SortedKeys(used), func(name corev1.ResourceName) bool { return used[name] > m.Allocatable[name] })
}

// addRoom adds a need without pods.
func (c *livedIn) addRoom(headroom int32) {
	c.Needs = append(slices.Clip(c.Needs), podneeds.Need{ID: c.name("r"), Count: 3, Headroom: headroom,
		Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 700}}})
}

// change makes a random change, and returns its name.
func (c *livedIn) change() string {
	at := c.Intn(len(c.Machines))
	m := &c.Machines[at]
	need := c.Needs[1+c.Intn(len(c.Needs)-1)]
	running, registered := c.running[m.ID]
	changes := map[string]func(){
		"nothing": func() {},
		"started pod": func() {
			if m.State == MachineActive && need.Headroom == 0 && c.hasRoom(m, need) {
				c.count(need.ID, m.ID, 1)
			}
		},
		"bound elsewhere": func() {
			for _, n := range c.Needs {
				if n.Pending > 0 && m.State == MachineActive && c.hasRoom(m, n) {
					c.count(n.ID, "", -1)
					c.count(n.ID, m.ID, 1)
				}
			}
		},
		"request":        func() { c.addRoom(0) },
		"headroom":       func() { c.addRoom(3) },
		"pending pods":   func() { c.count(need.ID, "", 1+c.Int31n(5)) },
		"new service":    c.addService,
		"some bindings":  func() { c.bind(0.5) },
		"all bindings":   func() { c.bind(1) },
		"survey":         func() { c.surveyed = c.ruled || !c.surveyed },
		"cordon":         func() { m.Unschedulable = registered && !m.Unschedulable },
		"emptied":        func() { c.evict(m.ID, false) },
		"taint":          func() { m.Taints = []corev1.Taint{{Key: "new", Effect: corev1.TaintEffectNoSchedule}} },
		"smaller node":   func() { m.Allocatable = m.Allocatable.Add(capacity.Resources{"cpu": -1000}) },
		"lost allotment": func() { m.Assignment = Assignment{} },
		"new DaemonSet": func() {
			c.Daemons = append(slices.Clip(c.Daemons), podneeds.Daemon{Resources: capacity.Resources{"cpu": 5}})
		},
		"new price": func() {
			c.offerings = slices.Clone(c.offerings)
			c.offerings[0].Cost *= 1.1
		},
		"drain": func() {
			if registered {
				m.State = MachineReclaiming
			}
		},
		"ended pod": func() {
			if len(running) > 0 {
				c.count(mathutil.SortedKeys(running)[0], m.ID, -1)
			}
		},
		"replaced pod": func() {
			if len(running) > 0 {
				c.count(mathutil.SortedKeys(running)[0], m.ID, -1)
				c.count(mathutil.SortedKeys(running)[0], "", 1)
			}
		},
		"lost machine": func() {
			c.evict(m.ID, true)
			delete(c.running, m.ID)
			c.Machines = slices.Delete(c.Machines, at, at+1)
		},
		"replacement": func() {
			c.Replaced = append(slices.Clip(c.Replaced), Machine{ID: m.ID, Labels: m.Labels})
			c.Machines = slices.Delete(c.Machines, at, at+1)
		},
		"deleted service": func() {
			for machine, pods := range c.running {
				c.count(need.ID, machine, -pods[need.ID])
			}
			c.Needs = slices.DeleteFunc(c.Needs, func(n podneeds.Need) bool { return n.ID == need.ID })
		},
	}
	name := mathutil.SortedKeys(changes)[c.Intn(len(changes))]
	changes[name]()
	return name
}

// A plan that is dropped leaves an older Memory, and a restart leaves none. Set DROVER_SEEDS for more seeds.
func TestAPlanWithMemoryEqualsACompleteOne(t *testing.T) {
	seeds, err := strconv.Atoi(os.Getenv("DROVER_SEEDS"))
	if err != nil {
		seeds = 6
	}
	// Untainted follows the resting needs only in a complete plan.
	same := cmp.Options{cmpopts.IgnoreFields(Retiring{}, "Untainted"), cmpopts.EquateApprox(1e-9, 1e-9), cmpopts.EquateEmpty()}
	plans := 0
	partial := 0
	for seed := range int64(seeds) {
		c := newLivedIn(seed)
		for step := range 40 {
			change := c.change()
			c.Search = &SearchOptions{Skip: step%20 != 19}
			in := c.input()
			got := Make(c.offerings, in)
			if last := in.usableMemory(); last != nil && len(last.Select(in.incrementalInput(in.modelMachines(in.Machines))).Planned()) < len(in.Needs)/2 {
				partial++
			}
			plans++
			in.Memory = Memory{}
			if diff := cmp.Diff(Make(c.offerings, in), got, same); diff != "" {
				t.Fatalf("seed %d, step %d, %s (-complete +with memory):\n%s", seed, step, change, diff)
			}
			if c.Intn(8) > 0 {
				c.carryOut(got)
			}
		}
	}
	if partial < plans/2 {
		t.Errorf("%d of %d plans left out most needs, want at least half", partial, plans)
	}
}

func TestOnlyChangedAndRelatedNeedsArePlanned(t *testing.T) {
	c := newLivedIn(3)
	c.Search = &SearchOptions{Skip: true}
	planned := func() (ids []string) {
		in := c.input()
		for _, n := range in.usableMemory().Select(in.incrementalInput(in.modelMachines(in.Machines))).Planned() {
			ids = append(ids, n.ID)
		}
		return ids
	}
	if got := planned(); !slices.Equal(got, []string{"too large"}) {
		t.Fatalf("without a change, %v are planned, want only the need that is short", got)
	}
	want := []string{"too large"}
	for _, n := range c.Needs {
		if len(n.Profile.AntiAffinity) > 0 && n.Profile.AntiAffinity[0].Set == "set0" {
			want = append(want, n.ID)
		}
	}
	c.count(want[1], "", 1)
	if got := planned(); len(want) < 3 || !slices.Equal(got, want) {
		t.Errorf("%v are planned, want %v, which share a set", got, want)
	}
}

func TestAMachineThatBeginsToRetireTakesACompletePlan(t *testing.T) {
	c := newLivedIn(3)
	c.Search = &SearchOptions{Skip: true}
	stays := c.Machines[slices.IndexFunc(c.Machines, func(m Machine) bool { return m.Retiring == nil })]
	c.evict(stays.ID, false)
	in := c.input()
	if _, valid := makeFor(c.offerings, in, in.usableMemory()); valid {
		t.Error("the plan is valid, although it does not know whether resting spreads need the machine")
	}
	if _, valid := makeFor(c.offerings, in, &incremental.Memory{}); !valid {
		t.Error("the complete plan is not valid")
	}
}
