package amounts

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// unit is what a supply counts: all claims of one pod, or one device of an extended resource.
type unit struct {
	// name is its key in a supply.
	name string
	// claims is nil for a resource.
	claims *podneeds.DeviceClaims
	// counts are the resources that the unit takes on a node whose supply does not list it.
	counts capacity.Resources
	// shared is true if another pod on the node gets the devices. The unit then takes nothing, but needs a node that can serve the claims.
	shared bool
}

// sharedKey precedes keyOf for a shared unit.
const sharedKey = "shared "

func keyOf(claims *podneeds.DeviceClaims) string {
	return fmt.Sprint(claims.ID, claims.Selective, claims.Counts)
}

// node is a kind of node. Its slices are by unit.
type node struct {
	supply  *fleetpb.DeviceSupply
	amounts []int64
	limits  []limit
	// resources are those that replace its devices.
	resources capacity.Resources
}

type limit struct {
	capacity int64
	uses     []int64
}

func (n *node) with(allocatable capacity.Resources) capacity.Resources {
	out := allocatable.Clone()
	maps.Copy(out, n.resources)
	return out
}

// table has the amounts of all units on all kinds of nodes.
type table struct {
	units []unit
	index map[string]int // by keyOf, or by the name of a resource
	// ofGroup has the claims of the groups that have to share a node, by name.
	ofGroup map[string]*podneeds.DeviceClaims
	// counted are the resources in the counts of all units, sorted.
	counted []corev1.ResourceName
	nodes   []*node
	known   map[nodeKey]*node
	// requests has what one of each unit requests.
	requests []capacity.Resources
}

type nodeKey struct {
	supply *fleetpb.DeviceSupply
	counts string
}

func newTable(needs []podneeds.Need) *table {
	units := map[string]unit{}
	counted := capacity.Resources{}
	ofGroup := map[string]*podneeds.DeviceClaims{}
	for i := range needs {
		p := &needs[i].Profile
		if c := p.Devices; c != nil {
			units[keyOf(c)] = unit{name: c.ID, claims: c, counts: c.Counts}
			if p.Group != nil && p.Group.TopologyKey == corev1.LabelHostname {
				ofGroup[p.Group.Name] = c
				units[sharedKey+keyOf(c)] = unit{name: c.ID, claims: c, counts: c.Counts, shared: true}
			}
		}
		for name := range p.Resources {
			if isExtended(name) {
				counted[name] = 1
			}
			if directly(p, name) > 0 {
				units[string(name)] = unit{name: string(name), counts: capacity.Resources{name: 1}}
			}
		}
	}
	t := &table{index: map[string]int{}, ofGroup: ofGroup, counted: slices.Sorted(maps.Keys(counted)), known: map[nodeKey]*node{}}
	for _, key := range slices.Sorted(maps.Keys(units)) {
		t.index[key] = len(t.units)
		t.units = append(t.units, units[key])
	}
	return t
}

// directly returns how much of an extended resource the containers of a pod request.
func directly(p *podneeds.Profile, name corev1.ResourceName) int64 {
	switch {
	case !isExtended(name):
		return 0
	case p.Devices == nil:
		return p.Resources[name]
	}
	return p.Resources[name] - p.Devices.Counts[name]
}

// needed reports whether there are claims, or devices of a supply. Otherwise the resources are right as they are.
func (t *table) needed() bool {
	hasClaims := func(u unit) bool { return u.claims != nil }
	hasSupply := func(n *node) bool { return len(n.supply.GetAmounts()) > 0 }
	return slices.ContainsFunc(t.units, hasClaims) || slices.ContainsFunc(t.nodes, hasSupply)
}

// nodeFor returns the kind of a node; nil if it has no devices that a need asks for.
func (t *table) nodeFor(supply *fleetpb.DeviceSupply, allocatable capacity.Resources) *node {
	var counts []byte
	for i, name := range t.counted {
		if amount := allocatable[name]; amount > 0 {
			counts = strconv.AppendInt(append(strconv.AppendInt(counts, int64(i), 10), '='), amount, 10)
			counts = append(counts, ' ')
		}
	}
	if len(supply.GetAmounts()) == 0 {
		supply = nil
		if counts == nil {
			return nil
		}
	}
	key := nodeKey{supply: supply, counts: string(counts)}
	if t.known[key] == nil {
		t.known[key] = t.newNode(supply, allocatable)
		t.nodes = append(t.nodes, t.known[key])
	}
	return t.known[key]
}

// ample is more of a unit than a node has room for.
const ample = 1 << 20

// newNode returns a kind of node. The amount of a unit comes from the allocator's answer in the supply. Without an answer, it is computed from the
// node's extended resources, each of which then becomes a limit.
func (t *table) newNode(supply *fleetpb.DeviceSupply, allocatable capacity.Resources) *node {
	n := &node{supply: supply, amounts: make([]int64, len(t.units)), resources: capacity.Resources{}}
	byCounts := map[corev1.ResourceName][]int64{}
	ofPlugin := map[int]bool{}
	for i, u := range t.units {
		amount, answered := supply.GetAmounts()[u.name]
		tainted := slices.Contains(supply.GetTaintedUnits(), u.name)
		if answered && !tainted && u.claims == nil && amount < allocatable[corev1.ResourceName(u.name)] {
			answered = false // a device plugin may provide more
			ofPlugin[i] = true
		}
		requiresAnswer := u.claims != nil && (u.claims.Selective || len(u.counts) == 0)
		if answered || requiresAnswer {
			n.amounts[i] = amount
			continue
		}
		n.amounts[i] = allocatable[corev1.ResourceName(u.name)]
		if u.claims != nil {
			n.amounts[i] = ample
		}
		for name, count := range u.counts {
			n.amounts[i] = min(n.amounts[i], allocatable[name]/count)
			if byCounts[name] == nil {
				byCounts[name] = make([]int64, len(t.units))
			}
			byCounts[name][i] = count
		}
	}
	for i, u := range t.units {
		if u.shared && n.amounts[i] > 0 {
			n.amounts[i] = ample
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byCounts)) {
		n.addLimit(t, allocatable[name], byCounts[name])
	}
	for _, l := range supply.GetLimits() {
		uses := make([]int64, len(t.units))
		for i, u := range t.units {
			if !ofPlugin[i] {
				uses[i] = l.GetUses()[u.name]
			}
		}
		n.addLimit(t, l.GetCapacity(), uses)
	}
	return n
}

// addLimit adds a limit, reduced to the smallest whole numbers. It skips a limit that applies to no claims and to at most one resource.
func (n *node) addLimit(t *table, amount int64, uses []int64) {
	var users int
	var claimed bool
	var divisor int64
	for i := range uses {
		if n.amounts[i] == 0 || uses[i] == 0 || t.units[i].shared {
			uses[i] = 0
			continue
		}
		users++
		claimed = claimed || t.units[i].claims != nil
		divisor = gcd(divisor, uses[i])
	}
	if users < 2 && !claimed {
		return
	}
	for i := range uses {
		uses[i] /= divisor
	}
	n.limits = append(n.limits, limit{capacity: amount / divisor, uses: uses})
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// requestsOf returns the requests of a pod with the added resources in place of its devices.
func (t *table) requestsOf(p *podneeds.Profile) capacity.Resources {
	var shared *podneeds.DeviceClaims
	if p.Group != nil && p.Devices == nil {
		shared = t.ofGroup[p.Group.Name]
	}
	if shared == nil && !hasDevices(p) {
		return p.Resources
	}
	out := capacity.Resources{}
	add := func(key string, n int64) {
		for name, amount := range t.requests[t.index[key]] {
			out[name] = saturate(float64(out[name]) + float64(amount)*float64(n))
		}
	}
	for name, amount := range p.Resources {
		if !isExtended(name) {
			out[name] = amount
		} else if n := directly(p, name); n > 0 {
			add(string(name), n)
		}
	}
	if p.Devices != nil {
		add(keyOf(p.Devices), 1)
	}
	if shared != nil {
		add(sharedKey+keyOf(shared), 1)
	}
	return out
}

// saturate converts an amount, and caps it so that the planner's sums do not overflow.
func saturate(amount float64) int64 { return int64(min(amount, 1<<48)) }
