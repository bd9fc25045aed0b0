package nodeset

import "slices"

// lowerBound is the least that a set of nodes must have. Checking that is much faster than distributing the pods.
type lowerBound struct {
	nodes int
	pods  int
	// total has the requests of all pods, and inZone those of the pods that can run in only one zone.
	total  []float64
	inZone [][]float64
}

func lowerBoundOf(p *Problem) lowerBound {
	resources := len(p.Groups[0].Request)
	n := lowerBound{nodes: 1, total: make([]float64, resources)}
	for range p.NodesInZone {
		n.inZone = append(n.inZone, make([]float64, resources))
	}
	type nodeCap struct {
		counter int
		most    int32
	}
	capped := map[nodeCap]int32{}
	for i := range p.Groups {
		group := &p.Groups[i]
		n.pods += int(group.Pods)
		addTo(n.total, group.Request, float64(group.Pods))
		if zone, only := p.onlyZone(group); only {
			addTo(n.inZone[zone], group.Request, float64(group.Pods))
		}
		var counted []nodeCap
		for _, c := range group.Caps {
			key := nodeCap{counter: c.Counter, most: c.OnNode}
			limitsOwnPodsPerNode := c.Level == Required && c.InZone == nil && slices.Contains(group.Counters, c.Counter)
			if limitsOwnPodsPerNode && !slices.Contains(counted, key) {
				counted = append(counted, key)
				capped[key] += group.Pods
				n.nodes = max(n.nodes, int((capped[key]-1)/c.OnNode+1))
			}
		}
	}
	return n
}

func (p *Problem) onlyZone(group *PodGroup) (zone int, only bool) {
	for i, accepts := range group.Accepts {
		if !accepts {
			continue
		}
		if only && p.Types[i].Zone != zone {
			return 0, false
		}
		zone = p.Types[i].Zone
		only = true
	}
	return zone, only
}

func addTo(sum []float64, amounts []int64, times float64) {
	for r, amount := range amounts {
		sum[r] += times * float64(amount)
	}
}

// missingRoom sets amounts to how much of each resource a further node in the zone has to add to the nodes. It reports whether anything is missing.
func (s *search) missingRoom(amounts []int64, types []int, zone int) (lacks bool) {
	for r := range amounts {
		total := s.bound.total[r]
		inZone := s.bound.inZone[zone][r]
		for _, t := range types {
			room := float64(max(0, s.Types[t].Room[r]))
			total -= room
			if s.Types[t].Zone == zone {
				inZone -= room
			}
		}
		amounts[r] = int64(max(0, total, inZone))
		lacks = lacks || amounts[r] > 0
	}
	return lacks
}
