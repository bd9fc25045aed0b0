package vnaffinity

import (
	"cmp"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/drover-sh/drover/sharding"
)

// order returns the domains in a Virtual Node's order of preference, by rendezvous hashing. If a domain is added to n others, it becomes
// the first choice of 1/(n+1) of the Virtual Nodes; the others do not move. If a domain is removed, only its Virtual Nodes move.
//
// With sharding.ConsistentHash, all Virtual Nodes of a full domain would move to the same next domain, and fill that, too. Here each has
// its own second choice. Unlike sharding.Balanced, the result does not depend on the previous assignment.
func order(vn sharding.VirtualNode, domains []string) []string {
	type weighted struct {
		domain string
		weight uint64
	}
	list := make([]weighted, len(domains))
	for i, d := range domains {
		list[i] = weighted{domain: d, weight: xxhash.Sum64String(d + "\x00" + vn.LabelValue())}
	}
	slices.SortFunc(list, func(a, b weighted) int {
		return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.domain, b.domain))
	})
	out := make([]string, len(list))
	for i, w := range list {
		out[i] = w.domain
	}
	return out
}

// bound limits the pods of a domain, as in consistent hashing with bounded loads.
type bound struct {
	// factor is the multiple of its fair share that a domain may have; at least 1.
	factor float64
	// least is the smallest capacity of a domain.
	least int
}

// capacity returns how many of total pods a domain may have. Its fair share is part/whole. The result is at least the fair share, rounded
// up, so that never all domains are full. Otherwise it is factor times the fair share, rounded down.
func (b bound) capacity(total int, part, whole int64) int {
	if part <= 0 || whole <= 0 {
		return b.least
	}
	fair := float64(total) * float64(part) / float64(whole)
	const tiny = 1e-9 // tolerance for rounding errors
	return max(int(math.Ceil(fair-tiny)), int(math.Floor(b.factor*fair+tiny)), b.least)
}

// allot returns how many pods of a Virtual Node each domain should have. pods is the number of pods by Virtual Node, pending ones included.
//
// The Virtual Nodes are assigned in a fixed order. All pods of one go to its first choice with enough free capacity; only if there is none,
// they are divided. So the result does not depend on the order in which pods are created, and changes little when a domain is added.
//
// vns are sorted by byRank, and include all Virtual Nodes with pods. choices returns a Virtual Node's domains in order of preference,
// capacity the capacity of a domain.
func allot(
	vn sharding.VirtualNode, vns []sharding.VirtualNode, pods map[sharding.VirtualNode]int,
	choices func(sharding.VirtualNode) []string, capacity func(domain string) int,
) map[string]int {
	room := map[string]int{}
	left := func(domain string) int {
		n, ok := room[domain]
		if !ok {
			n = capacity(domain)
			room[domain] = n
		}
		return n
	}
	got := map[string]int{}
	for _, other := range vns {
		n := pods[other]
		list := choices(other)
		if i := slices.IndexFunc(list, func(d string) bool { return left(d) >= n }); i >= 0 {
			list = list[i:]
		}
		for _, d := range list {
			if n == 0 {
				break
			}
			if part := min(n, left(d)); part > 0 {
				room[d] -= part
				n -= part
				if other == vn {
					got[d] = part
				}
			}
		}
		if other == vn {
			break
		}
	}
	return got
}

// byRank sorts Virtual Nodes for allot, by a hash.
func byRank(vns []sharding.VirtualNode) {
	rank := make(map[sharding.VirtualNode]uint64, len(vns))
	for _, vn := range vns {
		rank[vn] = xxhash.Sum64String(vn.LabelValue())
	}
	slices.SortFunc(vns, func(a, b sharding.VirtualNode) int {
		return cmp.Or(cmp.Compare(rank[a], rank[b]), cmp.Compare(a, b))
	})
}

// full is added to the standing of a domain that has reached its capacity.
const full = 1 << 40

// standings returns the rank of each domain for a pod; 0 is the best. First come the domains where more pods of its Virtual Node are
// planned, then others below their capacity, then full ones.
func standings(choices []string, planned, hasRoom func(domain string) bool) map[string]int64 {
	out := make(map[string]int64, len(choices))
	for i, d := range choices {
		out[d] = int64(i)
		switch {
		case !hasRoom(d):
			out[d] += full
		case !planned(d):
			out[d] += int64(len(choices))
		}
	}
	return out
}

// nearness returns a score for each standing: 100 for the best one that is not full, from 1 to 50 for the others that are not full, and 0
// for full ones.
func nearness(standings []int64) []int64 {
	best := int64(full)
	worst := int64(-1)
	for _, s := range standings {
		if s < full {
			best = min(best, s)
			worst = max(worst, s)
		}
	}
	scores := make([]int64, len(standings))
	for i, s := range standings {
		switch {
		case s >= full:
		case s == best:
			scores[i] = maxScore
		default:
			scores[i] = 1 + (maxScore/2-1)*(worst-s)/(worst-best)
		}
	}
	return scores
}
