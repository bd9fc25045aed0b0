package vnaffinity

import (
	"cmp"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/drover-sh/drover/internal/sharding"
)

// domainsByHash returns the domains in the Virtual Node's order of preference. It uses rendezvous hashing, so few Virtual Nodes move when
// the domains change. If there are n domains and one is added, it becomes the first choice of 1/(n+1) of the Virtual Nodes. If a domain is
// removed, only the Virtual Nodes that preferred it move.
//
// The algorithms in package sharding are not suitable here. ConsistentHash would move all Virtual Nodes of a full domain to the same next
// domain, and fill that domain too. Balanced needs the previous assignment.
func domainsByHash(vn sharding.VirtualNode, domains []string) []string {
	type hashedDomain struct {
		name string
		hash uint64
	}
	hashed := make([]hashedDomain, len(domains))
	for i, domain := range domains {
		hashed[i] = hashedDomain{name: domain, hash: xxhash.Sum64String(domain + "\x00" + vn.LabelValue())}
	}
	slices.SortFunc(hashed, func(a, b hashedDomain) int {
		return cmp.Or(cmp.Compare(b.hash, a.hash), cmp.Compare(a.name, b.name))
	})
	sorted := make([]string, len(hashed))
	for i, domain := range hashed {
		sorted[i] = domain.name
	}
	return sorted
}

// loadBound limits the number of pods in a domain, as in the algorithm "consistent hashing with bounded loads".
type loadBound struct {
	// factor is the multiple of its fair share of pods that a domain may hold. It is at least 1.
	factor float64
	// minPodLimit is the number of pods that every domain may hold, regardless of its fair share.
	minPodLimit int
}

// podLimit returns how many pods a domain may hold. Normally that is the domain's fair share of totalPods, multiplied by b.factor and
// rounded down. So that all pods fit somewhere, the limit is never below the fair share rounded up.
func (b loadBound) podLimit(totalPods int, domainWeight, totalWeight int64) int {
	if domainWeight <= 0 || totalWeight <= 0 {
		return b.minPodLimit
	}
	const epsilon = 1e-9 // tolerates rounding errors
	fairShare := float64(totalPods) * float64(domainWeight) / float64(totalWeight)
	roundedFairShare := int(math.Ceil(fairShare - epsilon))
	scaledShare := int(math.Floor(b.factor*fairShare + epsilon))
	return max(roundedFairShare, scaledShare, b.minPodLimit)
}

// allotPods returns how many pods of the target Virtual Node each domain should have.
//
// It simulates filling the domains, one Virtual Node at a time, up to and including the target. All pods of a Virtual Node go to the most
// preferred domain that can hold them all. They are only split if there is no such domain. The result therefore does not depend on the order
// in which pods are created, and changes little when a domain is added.
//
// sortedVNs has to be sorted by sortByHash, and has to include all Virtual Nodes with pods. podCounts includes pending pods.
func allotPods(
	target sharding.VirtualNode, sortedVNs []sharding.VirtualNode, podCounts map[sharding.VirtualNode]int,
	preferredDomains func(sharding.VirtualNode) []string, podLimitOf func(domain string) int,
) map[string]int {
	room := domainRoom{podLimitOf: podLimitOf, freeByDomain: map[string]int{}}
	allotted := map[string]int{}
	for _, vn := range sortedVNs {
		podsLeft := podCounts[vn]
		for _, domain := range room.skipToFirstWithRoom(preferredDomains(vn), podsLeft) {
			if podsLeft == 0 {
				break
			}
			taken := room.take(domain, podsLeft)
			podsLeft -= taken
			if vn == target && taken > 0 {
				allotted[domain] = taken
			}
		}
		if vn == target {
			break
		}
	}
	return allotted
}

// domainRoom tracks how many more pods fit into each domain while allotPods fills the domains.
type domainRoom struct {
	podLimitOf func(domain string) int
	// freeByDomain gets an entry for a domain when the domain is first used.
	freeByDomain map[string]int
}

// free returns how many more pods fit into the domain.
func (r domainRoom) free(domain string) int {
	free, ok := r.freeByDomain[domain]
	if !ok {
		free = r.podLimitOf(domain)
		r.freeByDomain[domain] = free
	}
	return free
}

// take puts up to podCount pods into the domain, and returns how many of them fit.
func (r domainRoom) take(domain string, podCount int) int {
	taken := min(podCount, r.free(domain))
	if taken <= 0 {
		return 0
	}
	r.freeByDomain[domain] -= taken
	return taken
}

// skipToFirstWithRoom returns the list starting at the first domain that has room for all podCount pods. It returns the whole list if no
// domain has that much room.
func (r domainRoom) skipToFirstWithRoom(domains []string, podCount int) []string {
	for i, domain := range domains {
		if r.free(domain) >= podCount {
			return domains[i:]
		}
	}
	return domains
}

// sortByHash sorts Virtual Nodes by a hash of their label value. This gives allotPods a fixed order in which to fill the domains.
func sortByHash(vns []sharding.VirtualNode) {
	hashes := make(map[sharding.VirtualNode]uint64, len(vns))
	for _, vn := range vns {
		hashes[vn] = xxhash.Sum64String(vn.LabelValue())
	}
	slices.SortFunc(vns, func(a, b sharding.VirtualNode) int {
		return cmp.Or(cmp.Compare(hashes[a], hashes[b]), cmp.Compare(a, b))
	})
}

// fullDomainRank is added to the rank of a domain that has reached its pod limit. It is larger than the rank of any other domain.
const fullDomainRank = 1 << 40

// rankDomains returns the rank of each domain for a pod. A lower rank is better.
//
// First come the domains that have fewer pods of this Virtual Node than they should. The other domains with room come next, and full domains
// come last. Within each class, the domains keep the order of preferredDomains.
func rankDomains(preferredDomains []string, lacksAllottedPods, hasRoom func(domain string) bool) map[string]int64 {
	ranks := make(map[string]int64, len(preferredDomains))
	for i, domain := range preferredDomains {
		ranks[domain] = int64(i)
		switch {
		case !hasRoom(domain):
			ranks[domain] += fullDomainRank
		case !lacksAllottedPods(domain):
			ranks[domain] += int64(len(preferredDomains)) // rank it behind every domain that lacks pods
		}
	}
	return ranks
}

// scoresFromRanks converts the ranks of domains to scores. A full domain gets 0. Among the other domains, the best rank gets 100, and the
// remaining ranks get between 1 and 50.
func scoresFromRanks(ranks []int64) []int64 {
	best := int64(fullDomainRank)
	worst := int64(-1)
	for _, rank := range ranks {
		if rank < fullDomainRank {
			best = min(best, rank)
			worst = max(worst, rank)
		}
	}
	const (
		minRunnerUpScore = 1
		maxRunnerUpScore = maxScore / 2
	)
	scores := make([]int64, len(ranks))
	for i, rank := range ranks {
		switch {
		case rank >= fullDomainRank:
			scores[i] = 0
		case rank == best:
			scores[i] = maxScore
		default:
			scores[i] = minRunnerUpScore + (maxRunnerUpScore-minRunnerUpScore)*(worst-rank)/(worst-best)
		}
	}
	return scores
}
