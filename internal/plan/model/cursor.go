package model

import "maps"

// The time of a search for consolidations grows with the pods that it tries to move. With only a limit on its effort, it would never reach the last
// machines of a large cluster. So each plan examines one batch of machines, the least used first, and the next plan continues from a cursor. After a
// restart, the search begins again. Above 200,000 pairs of a node and a service, the CPU time grows with the square of the cluster's size.

// shrunkFraction is the fraction of its pods that an examined machine has to lose to be examined again before the search has completed.
const shrunkFraction = 0.2

// Cursor is the position of a search that examines one batch of machines in each plan. The zero value is the beginning. A cursor is never modified.
type Cursor struct {
	// examined has the machines that earlier batches have examined, by ID, with the number of pods that each had then.
	examined map[string]int64
	// Completed is true if the search has reached the last machine, and has begun again.
	Completed bool
}

// Batch is the machines that one plan examines.
type Batch struct {
	// Nodes are the machines, in the order in which they were passed to NextBatch.
	Nodes []SortedNode
	// HasAllMachines is true if the batch leaves out no machine. last is true if it leaves out only machines that earlier batches have examined.
	HasAllMachines, last bool
	// Size is the number of pod counts on its machines. It is 0 if the size of batches is not limited.
	Size   int
	cursor Cursor
}

// NextBatch returns the first machines that the search has not examined yet, until they have maxSize pod counts. Examined machines that have shrunk
// since may take half of the batch. If all machines fit into one batch, or if maxSize is 0, the batch has them all.
func (c Cursor) NextBatch(machines []SortedNode, maxSize int) Batch {
	total := 0
	for _, node := range machines {
		total += len(node.PodCounts)
	}
	if maxSize <= 0 || total <= maxSize {
		return Batch{Nodes: machines, HasAllMachines: true, last: true, Size: min(total, max(maxSize, 0)), cursor: c}
	}
	batch := Batch{last: true, cursor: c}
	left := maxSize
	leftForShrunk := maxSize / 2
	for _, node := range machines {
		podsBefore, examined := c.examined[node.Machine.ID]
		if !examined && left <= 0 {
			batch.last = false
			return batch
		}
		if examined {
			hasShrunk := float64(node.Pods) <= (1-shrunkFraction)*float64(podsBefore)
			if !hasShrunk || len(node.PodCounts) >= min(leftForShrunk, left) {
				continue
			}
			leftForShrunk -= len(node.PodCounts)
		}
		batch.Nodes = append(batch.Nodes, node)
		batch.Size += len(node.PodCounts)
		left -= len(node.PodCounts)
	}
	return batch
}

// Examined reports whether an earlier batch has examined the machine.
func (c Cursor) Examined(node *Node) bool {
	_, examined := c.examined[node.Machine.ID]
	return examined
}

// Members returns the machines of the batch as a set.
func (b Batch) Members() map[*Node]bool {
	taken := make(map[*Node]bool, len(b.Nodes))
	for _, node := range b.Nodes {
		taken[node.Node] = true
	}
	return taken
}

// Advance returns the cursor after the batch. The machines in open will be part of the next batch, too.
func (b Batch) Advance(open map[*Node]bool) Cursor {
	if b.HasAllMachines || (b.last && len(open) == 0) {
		return Cursor{Completed: true}
	}
	next := Cursor{examined: make(map[string]int64, len(b.cursor.examined)+len(b.Nodes)), Completed: b.cursor.Completed && len(open) == 0}
	maps.Copy(next.examined, b.cursor.examined)
	for _, node := range b.Nodes {
		next.examined[node.Machine.ID] = node.Pods
		if open[node.Node] {
			delete(next.examined, node.Machine.ID)
		}
	}
	return next
}
