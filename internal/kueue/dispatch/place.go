package dispatch

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// placement is a way to run pods in a worker: on free room, and on new machines.
type placement struct {
	machines machines
	// nodes are the names of the existing nodes that get pods.
	nodes []string
	// pools are those that it could have used equally.
	pools []*pool
	// start is the time until the slowest machine is Ready, and cost the price of all for an hour.
	start   time.Duration
	cost    float64
	unknown bool
	// guessed: only a launch can show whether the machines have the devices, and how many of them the pods need.
	guessed bool
}

// placements returns the ways to place all pods on the nodes and on as few new machines as possible.
func placements(sets []nodefit.PodSet, nodes []fit.Node, pools []*pool, s supply) (out []placement) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n fit.Node) bool { return maxPodsOn(&n, sets) == 0 })
	pools = slices.DeleteFunc(launchedFor(sets, pools), func(p *pool) bool { return s.of(p) <= 0 || maxPodsOn(&p.node, sets) == 0 })
	if enough(sets, nodes, nil) {
		if onRoom := nodefit.New(nodes).Place(sets); onRoom.Complete() {
			return []placement{{nodes: onRoom.Nodes}}
		}
	}
	for _, some := range combinations(sets, shortlist(sets, pools, s.of)) {
		if p, ok := s.place(sets, nodes, some); ok {
			out = append(out, p)
		}
	}
	return out
}

// topologyKeys returns the labels whose values the pods of a set have to share.
func topologyKeys(sets []nodefit.PodSet) (keys []string) {
	for _, s := range sets {
		if g := s.Profile.Group; g != nil && g.TopologyKey != "" {
			keys = append(keys, g.TopologyKey)
		}
	}
	return keys
}

// combinations returns the lists of pools to try: each pool if pods have to share a domain, each offering, and all.
func combinations(sets []nodefit.PodSet, pools []*pool) (out [][]*pool) {
	together := len(topologyKeys(sets)) > 0
	for from, i := 0, 0; i < len(pools); i++ {
		if together {
			out = append(out, pools[i:i+1])
		}
		if last := i+1 == len(pools); last || pools[i+1].offering != pools[i].offering {
			if !together || i > from {
				out = append(out, pools[from:i+1])
			}
			if last && from > 0 {
				out = append(out, pools)
			}
			from = i + 1
		}
	}
	return out
}

// place uses the pools in their order, unless that spends a shared limit on machines that hold too few pods.
func (s supply) place(sets []nodefit.PodSet, nodes []fit.Node, pools []*pool) (placement, bool) {
	p, ok := s.placeInOrder(sets, nodes, pools)
	if ok || len(s.left) == 0 {
		return p, ok
	}
	if byYield := s.byYield(sets, pools); !slices.Equal(byYield, pools) {
		return s.placeInOrder(sets, nodes, byYield)
	}
	return p, false
}

// placeInOrder places the pods within the limits. Only a placement shows how many machines of each pool they need. So each pool may use all
// of a limit at first, and in each further try only what the pools before it have left.
func (s supply) placeInOrder(sets []nodefit.PodSet, nodes []fit.Node, pools []*pool) (placement, bool) {
	most := map[*pool]int32{}
	for _, from := range pools {
		most[from] = s.of(from)
	}
	for {
		p, ok := place(sets, nodes, pools, func(from *pool) int32 { return most[from] })
		if !ok {
			return p, false
		}
		withinLimits := true
		rest := s
		for _, from := range pools {
			used := p.machines[from.poolName]
			most[from] = min(most[from], rest.of(from))
			withinLimits = withinLimits && used <= most[from]
			rest = rest.after(from, min(used, most[from]))
		}
		if withinLimits {
			return p, true
		}
	}
}

// place adds machines of the pools to the nodes, in their order, until the pods fit. Then it leaves out those that got no pod.
func place(sets []nodefit.PodSet, nodes []fit.Node, pools []*pool, stock func(*pool) int32) (p placement, ok bool) {
	if !enough(sets, nodes, func(pod *fit.Pod) (n int64) {
		for _, from := range pools {
			each, _ := from.node.Fits(pod)
			n += int64(each) * int64(stock(from))
		}
		return n
	}) {
		return p, false
	}
	all := slices.Clip(nodes)
	of := map[string]*pool{}
	for _, from := range pools {
		for range min(int(stock(from)), pods(sets), maxNodes) {
			name := fmt.Sprintf("new-%06d", len(all))
			all = append(all, named(from.node, name))
			of[name] = from
		}
	}
	try := func(added int) nodefit.Placement { return nodefit.New(all[:len(nodes)+added]).Place(sets) }
	if !try(len(of)).Complete() {
		return p, false
	}
	p = placement{machines: machines{}, pools: pools}
	fewest := sort.Search(len(of), func(added int) bool { return try(added).Complete() })
	for _, name := range try(fewest).Nodes {
		if from := of[name]; from != nil {
			p.machines[from.poolName]++
			p.start = max(p.start, from.start)
			p.cost += from.cost
			p.unknown = p.unknown || from.unknown
			p.guessed = p.guessed || from.guessed(sets)
		} else {
			p.nodes = append(p.nodes, name)
		}
	}
	return p, true
}

// enough is a quick test that every placement passes: each set would fit by itself. more returns the pods that fit elsewhere.
func enough(sets []nodefit.PodSet, nodes []fit.Node, more func(*fit.Pod) int64) bool {
	for i := range sets {
		n := roomFor(nodes, &sets[i])
		if more != nil {
			n += more(&fit.Pod{Profile: sets[i].Profile})
		}
		if n < int64(sets[i].Count) {
			return false
		}
	}
	return true
}

// roomFor returns how many pods of the set fit on the nodes.
func roomFor(nodes []fit.Node, set *nodefit.PodSet) (n int64) {
	pod := &fit.Pod{Profile: set.Profile}
	for i := range nodes {
		each, _ := nodes[i].Fits(pod)
		n += int64(each)
	}
	return n
}

// maxPodsOn returns the largest number of pods of one set that fit on the node.
func maxPodsOn(n *fit.Node, sets []nodefit.PodSet) (most int32) {
	for i := range sets {
		each, _ := n.Fits(&fit.Pod{Profile: sets[i].Profile})
		most = max(most, each)
	}
	return most
}

func pods(sets []nodefit.PodSet) (n int) {
	for _, s := range sets {
		n += int(s.Count)
	}
	return n
}
