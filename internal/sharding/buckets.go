package sharding

import "strconv"

// DefaultMaxBuckets limits the length of a selector: "bucket in (…)" with all of 1,024 numbers is less than 6 KB, and
// each of ten members sends a tenth of that.
const DefaultMaxBuckets = 1024

// Buckets divide V Virtual Nodes into groups of Size neighbours (the last may be smaller). With buckets, the selector
// of a watch has the same length, and the same cost per event, for V = 100,000 as for V = 1,000. A selector with
// 100,000 Virtual Nodes would be a URL of 600 KB, which the server evaluates for every event.
//
// Buckets depend only on V, because their number is a label on every object. If an assignment moves whole buckets
// (Balanced.Unit = Size), Cover is exact. Otherwise a member filters what it receives by Set.Has.
type Buckets struct {
	// V is the group's number of Virtual Nodes.
	V int
	// Size is the number of Virtual Nodes in a bucket, at least 1.
	Size int
}

// BucketsFor returns the smallest buckets for v Virtual Nodes of which there are at most max.
func BucketsFor(v, max int) Buckets {
	return Buckets{V: v, Size: (v + max - 1) / max}
}

// Count returns how many buckets there are.
func (b Buckets) Count() int { return (b.V + b.Size - 1) / b.Size }

// Of returns the number of the bucket of vn.
func (b Buckets) Of(vn VirtualNode) int { return int(vn) / b.Size }

// Members returns the Virtual Nodes of bucket n.
func (b Buckets) Members(n int) Set {
	first := n * b.Size
	return Span(VirtualNode(first), min(b.Size, b.V-first))
}

// Cover returns the numbers of the buckets that contain any of vns, ascending, and whether they contain no others.
func (b Buckets) Cover(vns Set) (buckets []int, exact bool) {
	held := 0
	for _, r := range vns {
		for n := b.Of(r.First); n <= b.Of(r.Last); n++ {
			if len(buckets) > 0 && buckets[len(buckets)-1] == n {
				continue
			}
			buckets = append(buckets, n)
			held += b.Members(n).Len()
		}
	}
	return buckets, held == vns.Len()
}

// A Selector is one label-selector requirement: Label in (Values).
type Selector struct {
	Label  string
	Values []string
}

// Selector returns the shortest requirement that selects all objects of vns. If exact is false, it also selects
// others, and the caller filters. With buckets of one Virtual Node it is the paper's "vn in (…)".
func (b Buckets) Selector(vns Set) (s Selector, exact bool) {
	buckets, exact := b.Cover(vns)
	s = Selector{Label: LabelBucket, Values: make([]string, len(buckets))}
	if b.Size == 1 {
		s.Label = LabelVirtualNode
	}
	for i, n := range buckets {
		s.Values[i] = strconv.Itoa(n)
	}
	return s, exact
}
