package sharding

import (
	"fmt"
	"hash/fnv"
	"math/bits"
	"slices"
	"strings"
)

// A ShardKey is the field whose hash the API server's shard selector compares. The API server supports these two.
type ShardKey string

const (
	// ShardByUID spreads the objects of one resource evenly. An object and its children have different UIDs.
	ShardByUID ShardKey = "UID"
	// ShardByNamespace keeps all objects of a namespace together, including children and their parents.
	ShardByNamespace ShardKey = "Namespace"
)

// path is the name of the field in selectors.
func (k ShardKey) path() string {
	if k == ShardByNamespace {
		return "object.metadata.namespace"
	}
	return "object.metadata.uid"
}

// maxRanges limits the length of a shard selector. 48 ranges are a URL of less than 6 KB, the same limit as for label
// selectors. The server compares each range for every event.
const maxRanges = 48

// hashSpaceEnd is the end of the hash space: 2^64.
const hashSpaceEnd = "0x10000000000000000"

// HashRanges are the Virtual Nodes of a group with selector ShardRange: the API server's hash space, 64-bit FNV-1a,
// divided into V ranges of the same width, in order. They replace label and bucket: neighbours are one range of a
// selector.
type HashRanges struct {
	// V is the group's number of Virtual Nodes, at least 1.
	V int
	// Key is the field that is hashed.
	Key ShardKey
}

// Of returns the Virtual Node of objects with this value of the field Key. With the hash h, it is h*V/2^64, so every
// process and the API server always compute the same.
func (r HashRanges) Of(value string) VirtualNode {
	h := fnv.New64a()
	h.Write([]byte(value))
	return r.ofHash(h.Sum64())
}

func (r HashRanges) ofHash(h uint64) VirtualNode {
	vn, _ := bits.Mul64(h, uint64(r.V))
	return VirtualNode(vn)
}

// start returns the lowest hash of a Virtual Node, in the format of selectors; for V, the end of the hash space.
func (r HashRanges) start(vn VirtualNode) string {
	if int(vn) == r.V {
		return hashSpaceEnd
	}
	hash, rest := bits.Div64(uint64(vn), 0, uint64(r.V))
	if rest > 0 {
		hash++
	}
	return fmt.Sprintf("0x%016x", hash)
}

// Selector returns the shard selector for vns, and all the Virtual Nodes that it selects. These are more than vns if
// vns has too many ranges: then the smallest gaps are selected, too. A caller has to filter in any case, because a
// server without support for shard selectors ignores them.
//
// For no Virtual Nodes, the selector is the smallest possible range, because an empty one would select everything.
func (r HashRanges) Selector(vns Set) (selector string, selected Set) {
	vns = vns.Intersect(Span(0, r.V)) // a slice that was edited by hand may have others
	if vns.Empty() {
		return r.term("0x0000000000000000", "0x0000000000000001"), nil
	}
	selected = closeGaps(vns, maxRanges)
	terms := make([]string, len(selected))
	for i, span := range selected {
		terms[i] = r.term(r.start(span.First), r.start(span.Last+1))
	}
	return strings.Join(terms, " || "), selected
}

func (r HashRanges) term(start, end string) string {
	return "shardRange(" + r.Key.path() + ", '" + start + "', '" + end + "')"
}

// closeGaps returns the smallest superset of s with at most n ranges.
func closeGaps(s Set, n int) Set {
	if len(s) <= n {
		return s
	}
	after := make([]int, len(s)-1) // indexes of ranges, for the gap after each
	for i := range after {
		after[i] = i
	}
	width := func(i int) int { return int(s[i+1].First - s[i].Last) }
	slices.SortStableFunc(after, func(a, b int) int { return width(a) - width(b) })
	closed := make([]bool, len(s))
	for _, i := range after[:len(s)-n] {
		closed[i] = true
	}
	joined := make(Set, 0, n)
	for i, r := range s {
		if i > 0 && closed[i-1] {
			joined[len(joined)-1].Last = r.Last
			continue
		}
		joined = append(joined, r)
	}
	return joined
}
