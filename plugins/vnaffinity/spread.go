package vnaffinity

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/types"
)

// member is a pod of a WatchGroup that is neither terminating nor leaving the group.
type member struct {
	id types.UID
	// workload identifies the pod's Deployment, StatefulSet or DaemonSet. revision is the hash of its pod template. Both are empty if the pod
	// has no such owner.
	workload, revision string
	// weight is the member's weight in its WatchGroup. It is at least 1.
	weight int64
	// owned is the number of Virtual Nodes that the member owns or is about to get. It is 0 for a new member.
	owned int64
}

// isOtherRevisionOf reports whether the two members belong to different revisions of the same workload. A rolling update will then delete
// one of them.
func (m member) isOtherRevisionOf(other member) bool {
	sameWorkload := m.workload != "" && m.workload == other.workload
	return sameWorkload && m.revision != other.revision
}

// sizePerVirtualNode is the size of a member that owns one Virtual Node. Sizes are measured in thousandths of a Virtual Node, because the
// estimate for a new member can be fractional.
const sizePerVirtualNode = 1000

// memberSizes returns the size of each member, and the sum of all sizes. The size is the number of Virtual Nodes that the member owns or
// is about to get, in thousandths.
//
// A new member has no Virtual Nodes yet, so its size is an estimate: the next assignment will give it as many Virtual Nodes per unit of
// weight as the other members have. If no member has any Virtual Nodes, the sizes are proportional to the weights.
func memberSizes(members []member) (sizes map[types.UID]int64, totalSize int64) {
	var totalOwned, weightOfOwners int64
	for _, m := range members {
		if m.owned > 0 {
			totalOwned += m.owned
			weightOfOwners += m.weight
		}
	}
	sizes = make(map[types.UID]int64, len(members))
	for _, m := range members {
		var size int64
		switch {
		case m.owned > 0:
			size = m.owned * sizePerVirtualNode
		case totalOwned > 0:
			size = max(m.weight*sizePerVirtualNode*totalOwned/weightOfOwners, 1)
		default:
			size = m.weight * sizePerVirtualNode
		}
		sizes[m.id] = size
		totalSize += size
	}
	return sizes, totalSize
}

// domainLoad sums up the members in one failure domain.
type domainLoad struct {
	// totalSize is the sum of the sizes of all members in the domain.
	totalSize int64
	// stayingSize is like totalSize, but leaves out other revisions of the workload whose pod is being scheduled. Members of other
	// workloads still count.
	stayingSize int64
	// stayingMembers is the number of members included in stayingSize.
	stayingMembers int
}

// spread describes how the members of a group are distributed over failure domains. It is built to schedule one of these members.
//
// During a rolling update, a workload has pods of two revisions, and one revision will be deleted. So the pods of the revision that is not
// being scheduled only break ties between domains. If both revisions stay, as with a canary, each is spread separately.
type spread struct {
	// self is the member that is being scheduled.
	self     member
	selfSize int64
	// sizes maps each member to its number of Virtual Nodes, in thousandths. It includes pending members.
	sizes map[types.UID]int64
	// totalSize is the sum of all members' sizes.
	totalSize int64
	// loads holds the load of each domain, indexed by topology key and then by domain.
	loads map[string]map[string]domainLoad
}

// newSpread returns a spread in which all domains are still empty. The caller fills them with addMember. The list of members must include
// the one that is being scheduled.
func newSpread(self member, members []member) *spread {
	s := &spread{self: self, loads: map[string]map[string]domainLoad{}}
	s.sizes, s.totalSize = memberSizes(members)
	s.selfSize = s.sizes[self.id]
	return s
}

// addMember adds the member to a domain if delta is 1, and removes it if delta is -1.
func (s *spread) addMember(topologyKey, domain string, m member, delta int) {
	loadByDomain := s.loads[topologyKey]
	if loadByDomain == nil {
		loadByDomain = map[string]domainLoad{}
		s.loads[topologyKey] = loadByDomain
	}
	size, ok := s.sizes[m.id]
	if !ok {
		size = s.selfSize // the member is newer than this spread, so assume that it is as large as the one being scheduled
	}
	load := loadByDomain[domain]
	load.totalSize += int64(delta) * size
	if !s.self.isOtherRevisionOf(m) {
		load.stayingSize += int64(delta) * size
		load.stayingMembers += delta
	}
	loadByDomain[domain] = load
}

// clone returns a copy with its own loads. It shares the sizes, which never change.
func (s *spread) clone() *spread {
	cloned := *s
	cloned.loads = make(map[string]map[string]domainLoad, len(s.loads))
	for topologyKey, loadByDomain := range s.loads {
		cloned.loads[topologyKey] = maps.Clone(loadByDomain)
	}
	return &cloned
}

const (
	// million is the share that stands for the whole group, because shares are measured in millionths.
	million = 1_000_000
	// shareBits is enough bits to hold any share.
	shareBits = 21
)

// share converts a size to a share of the group's Virtual Nodes, in millionths.
func (s *spread) share(size int64) int64 { return size * million / max(s.totalSize, 1) }

// shareLost returns the share of the group's Virtual Nodes, in millionths, that would be lost if the pod ran in the domain and the domain
// failed.
func (s *spread) shareLost(topologyKey, domain string) int64 {
	return s.share(s.loads[topologyKey][domain].stayingSize + s.selfSize)
}

// cost returns the cost of scheduling the pod in the domain. The high bits hold the share of Virtual Nodes that would be lost if the domain
// failed. To break ties, the low bits hold the same share with the members of other revisions included.
func (s *spread) cost(topologyKey, domain string) int64 {
	load := s.loads[topologyKey][domain]
	stayingShare := s.share(load.stayingSize + s.selfSize)
	totalShare := s.share(load.totalSize + s.selfSize)
	return (stayingShare << shareBits) + totalShare
}

// exceedsLimit reports whether adding the pod would give the domain more than maxShare of the group's Virtual Nodes. maxShare is a fraction
// from 0 to 1.
func (s *spread) exceedsLimit(topologyKey, domain string, maxShare float64) bool {
	load := s.loads[topologyKey][domain]
	if load.stayingMembers <= 0 {
		return false // the first member is always allowed, because no other domain would be better
	}
	const epsilon = 1e-9 // tolerates rounding errors
	maxSize := maxShare * float64(s.totalSize) * (1 + epsilon)
	return float64(load.stayingSize+s.selfSize) > maxSize
}

// candidateNode is a node to be scored.
type candidateNode struct {
	// domains lists the node's domain for each topology key. The most important key comes first.
	domains []string
	// costs lists the cost of each of these domains.
	costs []int64
}

// maxScore is the highest score that the scheduling framework allows.
const maxScore = 100

// scoreCandidates returns a score from 0 to 100 for each node.
//
// The first topology key dominates: the nodes in its cheapest domain always score higher than all other nodes. The next key then ranks the
// nodes within each domain in the same way.
func scoreCandidates(nodes []candidateNode) []int64 {
	allIndexes := make([]int, len(nodes))
	for i := range nodes {
		allIndexes[i] = i
	}
	exactScores := make([]float64, len(nodes))
	addPoints(exactScores, nodes, allIndexes, 0, maxScore)
	scores := make([]int64, len(nodes))
	for i, score := range exactScores {
		scores[i] = int64(math.Round(score))
	}
	return scores
}

// addPoints adds up to maxPoints to the scores of the nodes with the given indexes. For every topology key before keyIndex, these nodes are
// all in the same domain.
//
// The key at keyIndex awards three quarters of maxPoints, or all of them if it is the last key. The nodes in the cheapest domains get that
// full amount, and the other nodes get up to half of it. Then addPoints calls itself for each domain, with the remaining points.
func addPoints(scores []float64, nodes []candidateNode, indexes []int, keyIndex int, maxPoints float64) {
	if len(indexes) == 0 {
		return
	}
	keyCount := len(nodes[indexes[0]].costs)
	if keyIndex == keyCount {
		return
	}
	keyPoints := maxPoints
	if keyIndex+1 < keyCount {
		keyPoints = maxPoints * 3 / 4
	}
	costOf := func(i int) int64 { return nodes[i].costs[keyIndex] }
	byCost := func(a, b int) int { return cmp.Compare(costOf(a), costOf(b)) }
	minCost := costOf(slices.MinFunc(indexes, byCost))
	maxCost := costOf(slices.MaxFunc(indexes, byCost))

	indexesByDomain := map[string][]int{}
	for _, i := range indexes {
		if costOf(i) == minCost {
			scores[i] += keyPoints
		} else {
			scores[i] += keyPoints / 2 * float64(maxCost-costOf(i)) / float64(maxCost-minCost)
		}
		domain := nodes[i].domains[keyIndex]
		indexesByDomain[domain] = append(indexesByDomain[domain], i)
	}
	for _, domainIndexes := range indexesByDomain {
		addPoints(scores, nodes, domainIndexes, keyIndex+1, maxPoints-keyPoints)
	}
}
