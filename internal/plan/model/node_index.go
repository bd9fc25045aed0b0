package model

import (
	"cmp"
	"slices"
	"sort"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// A plan looks for room once for each need. The index in this file keeps the nodes in the order of FullestFirst, so that each search
// neither sorts them nor examines more of them than it needs.

// nodeIndex has the nodes of a placement. It is brought up to date when it is read.
type nodeIndex struct {
	classes []*classIndex
	byClass map[*Class]*classIndex
	// changed are the nodes whose entries may be out of date.
	changed []*Node
	// relisted is true if one of the changed nodes may have entered or left Placement.Nodes.
	relisted   bool
	registered int
	// zones has the zones of all registered nodes.
	zones sets.Set[string]
}

// classIndex has the nodes of one class, in the order of FullestFirst.
type classIndex struct {
	number int // in nodeIndex.classes
	nodes  []*Node
	// free has Node.Free of all nodes in one array, which is much faster to search.
	free []int64
	// largest has, for each resource, the room of the largest node that has ever used that resource most. It is 0 if there was no such node.
	largest Vector
	// changed is its part of nodeIndex.changed during an update.
	changed []*Node
}

// indexEntry is what the index knows about a node.
type indexEntry struct {
	class *classIndex
	// serial sorts nodes in the order of Placement.Nodes. A node that ReplaceAt adds has the serial of the node that it replaces. id is unique.
	serial, id int
	// utilization is the node's utilization at the last update. The index is sorted by it.
	utilization float64
	// listed is true if the node is in Placement.Nodes, indexed if it is in its classIndex, and changed if it is in nodeIndex.changed.
	listed, indexed, changed bool
}

func newNodeIndex() nodeIndex {
	return nodeIndex{byClass: map[*Class]*classIndex{}, zones: sets.New[string]()}
}

// register gives a node its entry.
func (x *nodeIndex) register(node *Node) {
	class := x.byClass[node.Shape.Class]
	if class == nil {
		class = &classIndex{number: len(x.classes), largest: make(Vector, len(node.Free))}
		x.byClass[node.Shape.Class] = class
		x.classes = append(x.classes, class)
		x.zones.Insert(node.ZoneName())
	}
	node.entry = indexEntry{class: class, serial: x.registered, id: x.registered}
	x.registered++
}

// touch notes that the node's free room has changed.
func (x *nodeIndex) touch(node *Node) {
	if !node.entry.changed {
		node.entry.changed = true
		x.changed = append(x.changed, node)
	}
}

// relist is like touch, for a node that enters or leaves Placement.Nodes.
func (x *nodeIndex) relist(node *Node) {
	x.relisted = true
	x.touch(node)
}

// current updates the indexes of all classes, and returns them.
func (x *nodeIndex) current() []*classIndex {
	for _, node := range x.changed {
		class := node.entry.class
		class.changed = append(class.changed, node)
	}
	for _, node := range x.changed {
		node.entry.class.update()
	}
	x.changed = x.changed[:0]
	x.relisted = false
	return x.classes
}

// members is like current, for a caller that needs neither the order of the nodes nor their room.
func (x *nodeIndex) members() []*classIndex {
	if x.relisted {
		return x.current()
	}
	return x.classes
}

// manyChanges is the number of changed nodes from which sorting a class is faster than moving each of them.
const manyChanges = 500

func (class *classIndex) update() {
	if len(class.changed) >= manyChanges {
		class.sort()
	} else {
		for _, node := range class.changed {
			class.move(node)
		}
	}
	class.changed = class.changed[:0]
}

func (class *classIndex) sort() {
	class.nodes = slices.DeleteFunc(class.nodes, func(node *Node) bool { return node.entry.changed })
	for _, node := range class.changed {
		node.refreshEntry()
		if node.entry.listed {
			class.nodes = append(class.nodes, node)
		}
	}
	slices.SortFunc(class.nodes, compareEntries)
	class.free = class.free[:0]
	for _, node := range class.nodes {
		class.free = append(class.free, node.Free...)
	}
}

func (class *classIndex) move(node *Node) {
	resources := len(node.Free)
	if !node.entry.indexed {
		node.refreshEntry()
		if node.entry.listed {
			i := class.indexOf(node)
			class.nodes = slices.Insert(class.nodes, i, node)
			class.free = slices.Insert(class.free, i*resources, node.Free...)
		}
		return
	}
	from := class.indexOf(node)
	node.refreshEntry()
	if !node.entry.listed {
		class.nodes = slices.Delete(class.nodes, from, from+1)
		class.free = slices.Delete(class.free, from*resources, (from+1)*resources)
		return
	}
	// Most nodes move by a few entries, so only those in between are shifted.
	to := from
	if from > 0 && compareEntries(node, class.nodes[from-1]) < 0 {
		to, _ = slices.BinarySearchFunc(class.nodes[:from], node, compareEntries)
		class.shift(to, from, 1, resources)
	} else if from+1 < len(class.nodes) && compareEntries(node, class.nodes[from+1]) > 0 {
		passed, _ := slices.BinarySearchFunc(class.nodes[from+1:], node, compareEntries)
		to += passed
		class.shift(from+1, to+1, -1, resources)
	}
	class.nodes[to] = node
	copy(class.free[to*resources:], node.Free)
}

func (class *classIndex) indexOf(node *Node) int {
	i, _ := slices.BinarySearchFunc(class.nodes, node, compareEntries)
	return i
}

// shift copies the entries from start to end to the indexes that differ by an offset.
func (class *classIndex) shift(start, end, offset, resources int) {
	copy(class.nodes[start+offset:], class.nodes[start:end])
	copy(class.free[(start+offset)*resources:], class.free[start*resources:end*resources])
}

func (node *Node) refreshEntry() {
	used, r := node.mostUsed()
	if largest := node.entry.class.largest; used > 0 {
		largest[r] = max(largest[r], node.Shape.Room[r])
	}
	node.entry.utilization = used
	node.entry.indexed = node.entry.listed
	node.entry.changed = false
}

// compareEntries is the order of FullestFirst. No two nodes are equal in it.
func compareEntries(a, b *Node) int {
	if order := cmp.Compare(a.readiness(), b.readiness()); order != 0 {
		return order
	}
	if order := cmp.Compare(b.entry.utilization, a.entry.utilization); order != 0 {
		return order
	}
	if a.Shape != b.Shape {
		return cmp.Compare(a.Shape.Key, b.Shape.Key)
	}
	return cmp.Or(InPlanOrder(a, b), cmp.Compare(a.entry.id, b.entry.id))
}

// InPlanOrder sorts nodes of a placement as Placement.Nodes does.
func InPlanOrder(a, b *Node) int { return cmp.Compare(a.entry.serial, b.entry.serial) }

// readiness is lowest for a machine that is up, and highest for a new node.
func (n *NodeSpec) readiness() int {
	switch {
	case n.IsNew():
		return 2
	case n.Machine.State == StateInFlight:
		return 1
	}
	return 0
}

// NodeQueue yields the nodes with room for a need in the order of FullestFirst, except that those being reclaimed come last. It keeps the order of
// the time when it was made. Pods may be placed while it is in use. The next call of NodesWithRoom or NewSkews makes it invalid.
type NodeQueue []*classQueue

// classQueue is the part of a NodeQueue with the nodes of one class. Any selection of a queue's parts is a queue, too.
type classQueue struct {
	// Head is its first node.
	Head   *Node
	class  *classIndex
	need   *Need
	admits func(*Node) bool
	// next is the position in the class's index. last has the nodes before it that come last, because they are being reclaimed.
	next int
	last []*Node
}

// NodesWithRoom returns the nodes within the filter that have room for a new pod of the need, and for which use returns true.
func (p *Placement) NodesWithRoom(need *Need, filter NodeFilter, use func(*Node) bool) (q NodeQueue) {
	var classes []*classIndex
	if filter.Node != nil {
		classes = []*classIndex{{nodes: []*Node{filter.Node}, free: filter.Node.Free}}
	} else {
		classes = p.index.current()
	}
	admits := func(node *Node) bool { return use(node) && p.PodsThatFit(node, need, ForNewPods) > 0 }
	for _, class := range classes {
		if len(class.nodes) == 0 || !class.nodes[0].Shape.AcceptsPods(need) || !filter.Allows(class.nodes[0].Shape) {
			continue
		}
		line := classQueue{class: class, need: need, admits: admits, next: class.countTooFull(need)}
		if line.advance() {
			q = append(q, new(line))
		}
	}
	slices.SortFunc(q, compareQueues)
	return q
}

func compareQueues(a, b *classQueue) int {
	return cmp.Or(mathutil.TrueFirst(b.Head.Reclaiming(), a.Head.Reclaiming()), compareEntries(a.Head, b.Head))
}

// advance sets the next head, and reports whether there is one.
func (q *classQueue) advance() bool {
	for {
		q.next = q.class.nextWith(q.need, q.next)
		if q.next == len(q.class.nodes) {
			break
		}
		q.Head = q.class.nodes[q.next]
		q.next++
		switch {
		case !q.admits(q.Head):
		case q.Head.Reclaiming():
			q.last = append(q.last, q.Head)
		default:
			return true
		}
	}
	if len(q.last) == 0 {
		return false
	}
	q.Head = q.last[0]
	q.last = q.last[1:]
	return true
}

// countTooFull returns how many of the first nodes are too full for a pod of the need, judged by their most used resource. Later nodes may be too full, too.
func (class *classIndex) countTooFull(need *Need) int {
	if class.largest == nil { // NodesWithRoom has made this list for a single node
		return 0
	}
	most := 0.0
	for r, room := range class.largest {
		switch {
		case room == 0:
		case need.Request[r] == 0:
			return 0
		default:
			most = max(most, 1-float64(need.Request[r])/float64(room))
		}
	}
	return sort.Search(len(class.nodes), func(i int) bool {
		return class.nodes[i].readiness() > 0 || class.nodes[i].entry.utilization <= most+mathutil.Tiny
	})
}

// nextWith returns the first index from i on of a node that may have the resources for a pod of the need. It returns the number of nodes if there is none.
func (class *classIndex) nextWith(need *Need, i int) int {
	request := need.Request
	dims := need.RequestedIndexes
	for ; i < len(class.nodes); i++ {
		free := class.free[i*len(request):]
		// A branch for each resource would take most of the time, as the nodes lack different ones.
		var signs int64
		for _, r := range dims {
			signs |= free[r] - request[r]
		}
		if signs >= 0 {
			break
		}
	}
	return i
}

// Pop removes the first node and returns it; nil if there is none.
func (q *NodeQueue) Pop() *Node {
	lines := *q
	if len(lines) == 0 {
		return nil
	}
	first := lines[0]
	rest := lines[1:]
	node := first.Head
	if !first.advance() {
		*q = rest
		return node
	}
	i, _ := slices.BinarySearchFunc(rest, first, compareQueues)
	copy(lines, rest[:i])
	lines[i] = first
	return node
}
