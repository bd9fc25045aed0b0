package plan

import (
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// skew is the state of a hard spread constraint of a demand, as the scheduler will see it when all hosts have nodes. It is a copy:
// it does not follow the placement.
type skew struct {
	*spread
	owner *demand
	// pods counts the pods in each domain. By host name, it has only the nodes that the autoscaler does not own, and hosts has the others.
	pods  map[string]int32
	hosts []*host
	// floor is the fewest pods in a domain. As for the scheduler, it is 0 if there are fewer domains than minDomains.
	floor      int32
	minDomains int
}

// newSkews returns the states of the demand's spreads, in the order of allSpreads.
func (p *placement) newSkews(d *demand) (skews []*skew) {
	for _, s := range d.allSpreads() {
		k := &skew{spread: s, owner: d, pods: make(map[string]int32, len(s.others)), minDomains: int(s.MinDomains)}
		maps.Copy(k.pods, s.others)
		var last *class
		counts := false
		for _, h := range p.hosts {
			if s.key == hostnameKey && !h.added() && len(k.pods) > 0 {
				delete(k.pods, h.machine.id)
			}
			if h.shape.class != last {
				last, counts = h.shape.class, k.counts(h.shape)
			}
			// A drained node counts until it is gone. By host name that holds pods back only for a moment, and is worth no launch.
			switch pods := s.on(h); {
			case !counts || pods == 0 && h.reclaiming() && (s.key == hostnameKey || s.HonorTaints || h.added()):
			case s.HonorTaints && h.unschedulable():
			case s.key == hostnameKey:
				k.hosts = append(k.hosts, h)
			default:
				k.pods[h.shape.labels[s.key]] += pods
			}
		}
		k.addReplaced(p.replaced)
		k.setFloor()
		skews = append(skews, k)
	}
	return skews
}

// addReplaced adds the domains of replaced machines that have pods of the owner. The scheduler counts them until the last pod has left.
// By host name, a machine counts as the drain sees it at the next eviction, so nodes are launched as the drain advances. If they all existed
// from the start, each pod would need its own.
func (k *skew) addReplaced(replaced []machine) {
	for i := range replaced {
		m := &replaced[i]
		switch {
		case k.HonorTaints || m.running[k.owner.ID] == 0:
		case k.key == hostnameKey:
			k.pods[m.id] = m.running[k.owner.ID] - 1
		default:
			k.pods[m.labels[k.key]] += 0
		}
	}
}

// counts reports whether the constraint counts nodes of the shape. That does not depend on their size.
func (k *skew) counts(sh *shape) bool {
	d := k.owner
	selects := func(set []capacity.Requirement) bool { return capacity.MatchesAll(set, sh.labels) }
	return sh.acceptsPods(d) || sh.hasSpreadKeys(d) && (!k.HonorTaints || capacity.Tolerates(d.Profile.Tolerations, sh.taints)) &&
		(k.IgnoreAffinity || d.Profile.MatchesLabels(sh.labels) || slices.ContainsFunc(d.NodeAffinity, selects))
}

func (k *skew) domains() int { return len(k.pods) + len(k.hosts) }

// least returns the fewest pods in a domain; math.MaxInt32 if there is no domain.
func (k *skew) least() int32 {
	least := int32(math.MaxInt32)
	for _, n := range k.pods {
		least = min(least, n)
	}
	for _, h := range k.hosts {
		least = min(least, k.on(h))
	}
	return least
}

// setFloor updates the floor, and reports whether it has changed.
func (k *skew) setFloor() bool {
	before := k.floor
	if k.floor = 0; k.domains() >= max(1, k.minDomains) {
		k.floor = k.least()
	}
	return k.floor != before
}

// at returns the pods in the domain of the host.
func (k *skew) at(h *host) int32 {
	if k.key == hostnameKey {
		return k.on(h)
	}
	return k.pods[h.shape.labels[k.key]]
}

// slack returns how many more pods a domain that has this many may get. It is negative if it has too many.
func (k *skew) slack(pods int32) int32 {
	n := saturate(int64(k.floor) + int64(k.MaxSkew) - int64(pods))
	switch {
	case k.self:
		return n
	case n >= 0: // the pods do not change the count
		return math.MaxInt32
	}
	return -math.MaxInt32
}

// slackOn returns how many more pods all constraints allow on the host.
func slackOn(h *host, skews []*skew) int32 {
	n := int32(math.MaxInt32)
	for _, k := range skews {
		n = min(n, k.slack(k.at(h)))
	}
	return n
}

// follow updates the constraints after pods were placed on a host or removed.
func follow(skews []*skew, e hostLoad) {
	for _, k := range skews {
		if k.demands[e.demand] && k.counts(e.host.shape) {
			if k.key != hostnameKey {
				k.pods[e.host.shape.labels[k.key]] += e.pods
			}
			k.setFloor()
		}
	}
}

// hasSpreadKeys reports whether the nodes have the topology keys of all hard spread constraints of d. The scheduler ignores other nodes.
func (sh *shape) hasSpreadKeys(d *demand) bool {
	return !slices.ContainsFunc(d.spreads, func(s *spread) bool { _, labelled := sh.labels[s.key]; return !labelled })
}
