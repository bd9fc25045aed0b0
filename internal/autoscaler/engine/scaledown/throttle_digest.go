package scaledown

import (
	"hash/maphash"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
)

// seed differs between processes. Digests are only compared, and never stored.
var seed = maphash.MakeSeed()

// digest is the sum of the hashes of some facts, so their order does not matter.
type digest uint64

func add[T comparable](d *digest, kind string, fact T) {
	type tagged struct {
		kind string
		fact T
	}
	*d += digest(maphash.Comparable(seed, tagged{kind: kind, fact: fact}))
}

// amount is a fact with a number.
type amount[N comparable] struct {
	of, in string
	n      N
}

// digestOf returns a hash of what the result of a search depends on, except the time.
func digestOf(in *plan.Cluster, offerings []capacity.Offering) uint64 {
	var d digest
	for i := range in.Needs {
		n := &in.Needs[i]
		add(&d, "need", amount[[3]int32]{of: n.ID, n: [3]int32{n.Count, n.Pending, n.Headroom}})
	}
	for i := range in.Machines {
		d.addMachine(in, &in.Machines[i])
	}
	for i := range in.StaticRoom {
		d.addResources("static", in.StaticRoom[i].ID, in.StaticRoom[i].Free)
	}
	for i := range in.Daemons {
		d.addResources("daemon", "", in.Daemons[i].Resources)
	}
	for i := range offerings {
		d.addOffering(in, &offerings[i])
	}
	for _, l := range in.Limits {
		add(&d, "limit", amount[float64]{of: l.Text, n: l.Left})
	}
	for _, b := range in.SchedulingBackoffs {
		add(&d, "setback", b)
	}
	for name, price := range map[string]*float64{"eviction": in.Search.EvictionPrice, "node": in.NodeCost} {
		if price != nil {
			add(&d, "policy", amount[float64]{of: name, n: *price})
		}
	}
	return uint64(d)
}

func (d *digest) addMachine(in *plan.Cluster, m *plan.Machine) {
	var running uint64
	for need, n := range in.PodsByNode[m.ID] {
		running += maphash.String(seed, need) * uint64(n)
	}
	for service := range in.Replicas[m.ID] {
		running += service
	}
	add(d, "pods", amount[uint64]{of: m.ID, n: running})
	add(d, "state", amount[[4]bool]{of: m.ID, in: string(m.State), n: [4]bool{m.Settled, m.ReclaimRefused, m.Unschedulable, m.NoMerge}})
	d.addResources("allocatable", m.ID, m.Allocatable)
	for key, value := range m.Labels {
		add(d, "label", [3]string{m.ID, key, value})
	}
	for _, t := range m.Taints {
		add(d, "taint", [4]string{m.ID, t.Key, t.Value, string(t.Effect)})
	}
	add(d, "figures", amount[[3]float64]{of: m.ID, n: [3]float64{m.Cost, float64(m.Assignment.TargetUsage), in.EvictionWeights[m.ID]}})
}

func (d *digest) addResources(kind, of string, resources capacity.Resources) {
	for name, n := range resources {
		add(d, kind, amount[int64]{of: of, in: string(name), n: n})
	}
}

// addOffering adds only whether a pool has stock, as other clusters change the number all the time.
func (d *digest) addOffering(in *plan.Cluster, o *capacity.Offering) {
	d.addResources("size", o.Name, o.Allocatable)
	for _, domain := range o.Domains {
		add(d, "price", amount[[2]float64]{of: o.Name, in: domain.Name, n: [2]float64{o.Cost, domain.Cost}})
		add(d, "stock", amount[bool]{of: o.Name, in: domain.Name, n: domain.Available > 0})
		add(d, "failures", amount[int]{of: o.Name, in: domain.Name, n: in.Failing[o.Name][domain.Name]})
	}
	for _, domain := range in.Closed[o.Name] {
		add(d, "closed", [2]string{o.Name, domain})
	}
	for _, domain := range in.Avoided[o.Name] {
		add(d, "avoided", [2]string{o.Name, domain})
	}
}
