package podneeds

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/digest"
)

// This file selects the static nodes whose free room a roll-up reports. Package fit decides which pods fit there, and
// rollup_static_rules.go describes the pods to it.

const (
	// maxStaticNodes and maxStaticSize bound the result of StaticRoomForSavings. A saving that needs more nodes is made in several steps.
	maxStaticNodes = 64
	maxStaticSize  = 64 << 10
	// maxStaticChecks bounds the nodes that StaticRoomForSavings compares with all needs.
	maxStaticChecks = 4 * maxStaticNodes
)

// StaticNode is the free room on a node that the autoscaler does not own. A saving may move running pods there.
type StaticNode struct {
	// ID is the node's domain by host name, as in Need.Elsewhere.
	ID string
	// Labels has only the keys that needs use.
	Labels map[string]string
	Taints []corev1.Taint
	// Free is what the node's pods leave, including "pods". It has only the resources that needs request.
	Free capacity.Resources
	// Refuses has the IDs of the needs whose pods must not move there, although the other fields allow it. It is sorted.
	Refuses []string
}

// framing is an upper bound of the bytes that the tags and lengths of an entry take in a message.
const framing = 8

// size is an upper bound of the bytes that the node takes in a message.
func (n *StaticNode) size() int {
	const perAmount = 24
	size := 2*framing + len(n.ID)
	for key, value := range n.Labels {
		size += 2*framing + len(key) + len(value)
	}
	for _, t := range n.Taints {
		size += 2*framing + len(t.Key) + len(t.Value) + len(t.Effect)
	}
	for name := range n.Free {
		size += framing + len(name) + perAmount
	}
	for _, id := range n.Refuses {
		size += sizeOfRefusal(id)
	}
	return size
}

func sizeOfRefusal(need string) int { return framing + len(need) }

// StaticRoomForSavings returns static nodes that have room for a pod which runs on a machine, sorted by ID. needs are those of the last Snapshot.
// The result has at most 64 nodes, and takes at most 64 KiB in a message. It leaves out the nodes that are reserved for pods
// which can run only on static nodes. attachLimit returns how many volumes a node can attach.
//
// Version does not follow this room: no pod waits for it, so the next periodic roll-up is early enough.
func (r *Rollup) StaticRoomForSavings(needs []Need, fit StaticFit, attachLimit func(node string) int32) (room []StaticNode) {
	var open []*node
	reserved := r.reservations().nodes
	for _, n := range r.nodes {
		if _, isReserved := reserved[n]; n.static() && n.offersRoom() && !isReserved {
			open = append(open, n)
		}
	}
	// If a pod's request also counts on a static node, a move would not lower the demand.
	if len(open) == 0 || r.countsOnAllNodes {
		return nil
	}
	search := newStaticSearch(r, needs, fit)
	if len(search.running) == 0 {
		return nil
	}
	search.rules = newStaticRules(r, search.running, attachLimit)
	bytesLeft := maxStaticSize
	for _, n := range atMost(maxStaticChecks, search.inTurns(open)) {
		described, usable := search.describe(n, bytesLeft)
		if !usable {
			continue
		}
		bytesLeft -= described.size()
		room = append(room, described)
		if len(room) == maxStaticNodes {
			break
		}
	}
	slices.SortFunc(room, func(a, b StaticNode) int { return cmp.Compare(a.ID, b.ID) })
	return room
}

// labelOfKarpenter is on each node that Karpenter has launched.
const labelOfKarpenter = "karpenter.sh/nodepool"

// offersRoom reports whether a saving may count on a static node. The room is not free if another autoscaler would remove the node. Cluster
// Autoscaler shows that with a PreferNoSchedule taint, which is also how an administrator keeps savings away.
func (n *node) offersRoom() bool {
	return n.ready && !n.cordoned && !n.avoided && n.labels[labelOfKarpenter] == ""
}

// staticSearch is one call of StaticRoomForSavings.
type staticSearch struct {
	fit   StaticFit
	rules *staticRules
	// running are the needs with pods on machines. summaries has an entry for each.
	running   []*Need
	summaries []*PodSummary
	// labelKeys are the keys that any need uses, sorted.
	labelKeys []string
	// requested has the resources of the running needs. meanPod has the mean cpu and memory of their pods, and smallestPod the least.
	requested            sets.Set[corev1.ResourceName]
	meanPod, smallestPod capacity.Resources
}

func newStaticSearch(r *Rollup, needs []Need, fit StaticFit) *staticSearch {
	s := &staticSearch{fit: fit, requested: sets.New(corev1.ResourcePods)}
	keys := sets.New(corev1.LabelTopologyZone)
	for i := range needs {
		n := &needs[i]
		keys.Insert(labelKeysOf(n)...)
		if w := r.rows[n.ID]; w != nil && runningPods(n) > 0 {
			s.running = append(s.running, n)
			s.summaries = append(s.summaries, summaryOfRow(w))
			s.requested.Insert(slices.Collect(maps.Keys(n.Profile.Resources))...)
		}
	}
	s.labelKeys = sets.List(keys)
	s.meanPod = capacity.Resources{corev1.ResourcePods: 1}
	s.smallestPod = capacity.Resources{corev1.ResourcePods: 1}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		s.meanPod[name], s.smallestPod[name] = meanAndLeast(s.running, name)
	}
	return s
}

func runningPods(n *Need) int32 { return n.Count - n.Pending - n.Headroom }

// meanAndLeast returns what the running pods of some needs request of a resource.
func meanAndLeast(needs []*Need, name corev1.ResourceName) (mean, least int64) {
	var sum, pods float64
	least = math.MaxInt64
	for _, n := range needs {
		request := n.Profile.Resources[name]
		sum += float64(request) * float64(runningPods(n))
		pods += float64(runningPods(n))
		least = min(least, request)
	}
	return int64(min(sum/max(pods, 1), math.MaxInt64/2)), least
}

// labelKeysOf returns the keys of the node labels on which the places of a need's pods depend.
func labelKeysOf(n *Need) (keys []string) {
	p := &n.Profile
	for _, set := range slices.Concat(p.Sets(), p.AllPreferences(), n.NodeAffinity) {
		for _, r := range set {
			keys = append(keys, r.Key)
		}
	}
	for _, s := range p.Spread {
		keys = append(keys, s.TopologyKey)
	}
	for _, a := range p.AntiAffinity {
		keys = append(keys, a.TopologyKey)
	}
	for _, t := range slices.Concat(p.Joins, p.Avoids) {
		keys = append(keys, t.TopologyKey)
	}
	return slices.AppendSeq(keys, maps.Keys(n.Barred))
}

// inTurns returns the nodes that may have room, in the order in which they are reported. Each kind of node takes turns with its roomiest
// one, so that thousands of tainted nodes, or those of one zone, do not hide the others.
func (s *staticSearch) inTurns(nodes []*node) []*node {
	type candidate struct {
		*node
		meanPods float64
		turn     int
	}
	var candidates []candidate
	for _, n := range nodes {
		if free := n.free(); s.smallestPod.Fits(free) {
			candidates = append(candidates, candidate{node: n, meanPods: s.meanPodsIn(free)})
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(b.meanPods, a.meanPods), strings.Compare(a.name, b.name))
	})
	turns := map[string]int{}
	for i := range candidates {
		kind := s.kindOf(candidates[i].node)
		candidates[i].turn = turns[kind]
		turns[kind]++
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.turn, b.turn) })
	ordered := make([]*node, len(candidates))
	for i, c := range candidates {
		ordered[i] = c.node
	}
	return ordered
}

// meanPodsIn returns how many pods of the mean size fit into some room.
func (s *staticSearch) meanPodsIn(free capacity.Resources) float64 {
	pods := math.Inf(1)
	for name, request := range s.meanPod {
		if request > 0 {
			pods = min(pods, float64(free[name])/float64(request))
		}
	}
	return pods
}

// kindOf returns the same text for nodes whose labels and taints differ for no need, except in their names.
func (s *staticSearch) kindOf(n *node) string {
	var e digest.Encoder
	for _, key := range s.labelKeys {
		if value, has := n.labels[key]; has && value != n.name && key != corev1.LabelHostname {
			e.Texts([]string{key, value})
		}
	}
	for _, t := range n.taints {
		e.Texts([]string{t.Key, t.Value, string(t.Effect)})
	}
	return string(e)
}

// describe returns the entry of a node, and whether it is usable: a running pod may move there, and the entry takes at most maxSize bytes.
func (s *staticSearch) describe(n *node, maxSize int) (described StaticNode, usable bool) {
	described = StaticNode{ID: staticHost + n.name, Labels: map[string]string{}, Taints: n.taints, Free: capacity.Resources{}}
	for _, key := range s.labelKeys {
		if value, has := n.labels[key]; has {
			described.Labels[key] = value
		} else if key == metav1.ObjectNameField {
			described.Labels[key] = n.name
		}
	}
	for name, amount := range n.free() {
		if amount > 0 && s.requested.Has(name) {
			described.Free[name] = amount
		}
	}
	refuses := s.rules.on(n)
	fits := s.fit(&described, summaryOfResidents(n))
	size := described.size()
	for i, need := range s.running {
		pods := s.summaries[i]
		refused := refuses(need)
		if usable && !refused && !pods.dependsOnResidents() {
			continue // the node is reported anyway, and the planner comes to the right result by itself
		}
		if described.visiblyExcludes(&need.Profile) {
			continue
		}
		if !refused && fits(pods) {
			usable = true
			continue
		}
		described.Refuses = append(described.Refuses, need.ID)
		size += sizeOfRefusal(need.ID)
		if size > maxSize {
			break
		}
	}
	slices.Sort(described.Refuses)
	return described, usable && size <= maxSize
}

// visiblyExcludes reports whether the planner can see from the other fields that a pod does not fit. Refuses leaves such needs out, to stay small.
func (n *StaticNode) visiblyExcludes(p *Profile) bool {
	return !Tolerates(p.Tolerations, n.Taints) || !p.MatchesLabels(n.Labels) || !p.Resources.Fits(n.Free)
}
