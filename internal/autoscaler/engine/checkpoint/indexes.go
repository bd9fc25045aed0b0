package checkpoint

import (
	"maps"
	"slices"
	"sync"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
)

// Indexes gives each shape and each label of a Node the same index in successive records of a cluster. Otherwise a machine in a new pool
// would change the stored form of the other machines. Its zero value is empty.
type Indexes struct {
	shapes numbering[shapeKey]
	labels numbering[string]
	// labelled is by machine ID. round counts the records.
	labelled map[string]*labelledMachine
	round    int
}

// shapeKey identifies the nth shape of a pool. It does not depend on the shape's content, so that a new price changes no machine.
type shapeKey struct {
	pool inventory.Pool
	nth  int
}

// labelledMachine has the labels of a machine's Node in a round.
type labelledMachine struct {
	labels  map[string]string
	indexes []int
	round   int
}

// manyMachines: a record with fewer machines is stored completely at each save, so its indexes are not worth their memory.
const manyMachines = 100

// SetMachines sets Machines, Shapes and NodeLabels of a new record. Entries of Shapes and NodeLabels that are not in use are empty.
func (x *Indexes) SetMachines(out *Record, machines []*machine.Machine) {
	if len(machines) < manyMachines {
		*x = Indexes{}
		x = &Indexes{}
	}
	x.round++
	out.Machines = newMachines(len(machines))
	shapes := map[inventory.Pool][]int{}
	for i, m := range machines {
		out.Machines[i] = storedMachine(m, x.addShape(out, m, shapes), x.addLabels(m))
	}
	maps.DeleteFunc(x.labelled, func(_ string, m *labelledMachine) bool { return m.round != x.round })
	x.shapes.freeUnused()
	x.labels.freeUnused()
	out.NodeLabels = append(out.NodeLabels, x.labels.keys...)
}

// addShape returns the index of a machine's shape. known has those that were added to the record before.
func (x *Indexes) addShape(out *Record, m *machine.Machine, known map[inventory.Pool][]int) int {
	shape := Shape{
		Offering:    m.Offering,
		Domain:      m.Domain,
		Labels:      m.Labels,
		Allocatable: m.Allocatable,
		Taints:      m.Taints,
		Cost:        m.Cost,
		Template:    m.Template,
	}
	inPool := known[m.Pool()]
	for _, i := range inPool {
		if equal := &out.Shapes[i]; SameShape(equal, &shape) {
			// These maps are never modified. Sharing them saves memory, and the comparison in the next record.
			m.Labels = equal.Labels
			m.Allocatable = equal.Allocatable
			return i
		}
	}
	index := x.shapes.use(shapeKey{pool: m.Pool(), nth: len(inPool)})
	for len(out.Shapes) <= index {
		out.Shapes = append(out.Shapes, Shape{})
	}
	out.Shapes[index] = shape
	known[m.Pool()] = append(inPool, index)
	return index
}

// addLabels returns the indexes of the labels of a machine's Node.
func (x *Indexes) addLabels(m *machine.Machine) []int {
	if len(m.NodeLabels) == 0 {
		return nil
	}
	last := x.labelled[m.ID]
	if last == nil || !maputil.Equal(last.labels, m.NodeLabels) {
		last = &labelledMachine{}
		for _, key := range slices.Sorted(maps.Keys(m.NodeLabels)) {
			last.indexes = append(last.indexes, x.labels.use(key+"="+m.NodeLabels[key]))
		}
		maputil.Put(&x.labelled, m.ID, last)
	}
	last.labels = m.NodeLabels
	last.round = x.round
	for _, i := range last.indexes {
		x.labels.used[i] = true
	}
	return last.indexes
}

// numbering gives a key the same index for as long as each record uses it. The zero value of K is no key.
type numbering[K comparable] struct {
	indexes map[K]int
	// keys and used are by index. used is for the record in progress.
	keys []K
	used []bool
	free []int
}

func (n *numbering[K]) use(key K) int {
	index, known := n.indexes[key]
	if !known {
		index = n.takeFree()
		n.keys[index] = key
		maputil.Put(&n.indexes, key, index)
	}
	n.used[index] = true
	return index
}

func (n *numbering[K]) takeFree() int {
	if len(n.free) == 0 {
		var none K
		n.keys = append(n.keys, none)
		n.used = append(n.used, false)
		return len(n.keys) - 1
	}
	index := n.free[0]
	n.free = n.free[1:]
	return index
}

// freeUnused ends a record. Afterwards the last of keys is one that the record uses.
func (n *numbering[K]) freeUnused() {
	var none K
	n.free = nil
	for i, used := range n.used {
		if !used {
			delete(n.indexes, n.keys[i])
			n.keys[i] = none
			n.free = append(n.free, i)
		}
	}
	size := len(n.used)
	for size > 0 && !n.used[size-1] {
		size--
		n.free = n.free[:len(n.free)-1]
	}
	n.keys = n.keys[:size]
	n.used = n.used[:size]
	clear(n.used)
}

// spareMachines has lists of recycled records. One for 5,000 machines takes 2 MB, which would be most of the garbage of a small change.
var spareMachines sync.Pool

func newMachines(count int) []Machine {
	if count == 0 {
		return nil
	}
	if count >= manyMachines {
		if spare, found := spareMachines.Get().(*[]Machine); found && cap(*spare) >= count {
			return (*spare)[:count]
		}
	}
	return slices.Grow([]Machine(nil), count)[:count]
}

// Recycle lets a later record use the memory of one that is no longer in use.
func Recycle(r *Record) {
	machines := r.Machines
	r.Machines = nil
	if len(machines) >= manyMachines {
		spareMachines.Put(&machines)
	}
}
