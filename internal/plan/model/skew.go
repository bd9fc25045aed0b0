package model

import (
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Skew is the state of a hard spread constraint of a demand, as the scheduler will see it when all hosts have nodes. It is a copy:
// it does not follow the placement.
type Skew struct {
	*Spread
	owner *Demand
	// Pods counts the pods in each domain. By host name, it has only the nodes that the autoscaler does not own, and Hosts has the others.
	// Hosts ends early if the pods are too few to reach all of its entries, as further hosts would not change the floor.
	Pods  map[string]int32
	Hosts []*Host
	// Floor is the fewest pods in a domain. As for the scheduler, it is 0 if there are fewer domains than LeastDomains.
	Floor        int32
	LeastDomains int
}

// NewSkews returns the states of the demand's spreads, in the order of allSpreads.
func (p *Placement) NewSkews(d *Demand) (skews []*Skew) {
	for _, s := range d.allSpreads() {
		k := &Skew{Spread: s, owner: d, Pods: make(map[string]int32, len(s.Others)), LeastDomains: int(s.MinDomains)}
		maps.Copy(k.Pods, s.Others)
		if s.Key == HostnameKey {
			k.addHosts(p)
		} else {
			k.addDomains(p)
		}
		k.addReplaced(p.Replaced, p.BeforeDrains)
		k.SetFloor()
		skews = append(skews, k)
	}
	return skews
}

// addHosts adds the domains of a constraint by host name.
func (k *Skew) addHosts(p *Placement) {
	enough := len(k.Others) + max(1, k.LeastDomains)
	for d := range k.Demands {
		enough += int(d.Count) + p.CountHosts(d)
	}
	k.Hosts = make([]*Host, 0, min(enough, len(p.Hosts))+1) // one for AddHost
	var last *Class
	counts := false
	for _, h := range p.Hosts {
		if len(k.Hosts) == enough {
			return
		}
		if !h.Added() && len(k.Pods) > 0 {
			delete(k.Pods, h.Machine.ID)
		}
		if h.Shape.Class != last {
			last = h.Shape.Class
			counts = k.counts(h.Shape)
		}
		// A drained node counts until it is gone. By host name that holds pods back only for a moment, and is worth no launch.
		switch {
		case !counts:
		case p.BeforeDrains && k.countsBeforeDrain(h):
			k.addRunning(h.Machine, h.Shape.Labels)
		case h.Reclaiming() && k.on(h) == 0, k.ignores(h):
		default:
			k.Hosts = append(k.Hosts, h)
		}
	}
}

// addDomains adds the domains of a constraint by another key. The hosts of a class are in the same domain.
func (k *Skew) addDomains(p *Placement) {
	shelves := p.index.members()
	pods := make([]int32, len(shelves))
	for d := range k.Demands {
		for _, e := range p.TallyOf(d).places {
			if !k.ignores(e.host) {
				pods[e.shelf] += e.pods
			}
		}
	}
	for _, h := range p.Static { // they are on no shelf
		if n := pods[h.entry.shelf.number]; n > 0 && k.counts(h.Shape) {
			k.Pods[h.Shape.Labels[k.Key]] += n
		}
	}
	countsEmpty := func(h *Host) bool { return !k.ignores(h) && (!h.Reclaiming() || (!k.HonorTaints && !h.Added())) }
	for i, s := range shelves {
		if len(s.hosts) == 0 || !k.counts(s.hosts[0].Shape) {
			continue
		}
		labels := s.hosts[0].Shape.Labels
		if pods[i] > 0 || slices.ContainsFunc(s.hosts, countsEmpty) {
			k.Pods[labels[k.Key]] += pods[i]
		}
		if !p.BeforeDrains {
			continue
		}
		for _, h := range s.hosts {
			if k.countsBeforeDrain(h) {
				k.addRunning(h.Machine, labels)
			}
		}
	}
}

// ignores reports whether the constraint leaves out the host because of the taint that an unschedulable node has.
func (k *Skew) ignores(h *Host) bool { return k.HonorTaints && h.Unschedulable() }

// countsBeforeDrain reports whether the host is being vacated, and counts with the pods that still run there.
func (k *Skew) countsBeforeDrain(h *Host) bool { return h.Vacating() && (!k.HonorTaints || h.Active()) }

// addReplaced adds the domains of replaced machines that have pods of the owner. The scheduler counts them until the last pod has left.
// By host name, a machine counts as the drain sees it at the next eviction, so nodes are launched as the drain advances. If they all existed
// from the start, each pod would need its own.
func (k *Skew) addReplaced(replaced []Machine, beforeDrains bool) {
	for i := range replaced {
		m := &replaced[i]
		switch {
		case k.HonorTaints || m.Running[k.owner.ID] == 0:
		case beforeDrains:
			k.addRunning(m, m.Labels)
		case k.Key == HostnameKey:
			k.Pods[m.ID] = m.Running[k.owner.ID] - 1
		default:
			k.Pods[m.Labels[k.Key]] += 0
		}
	}
}

// addRunning counts a machine with the owner's pods that run there.
func (k *Skew) addRunning(m *Machine, labels map[string]string) {
	domain := labels[k.Key]
	if k.Key == HostnameKey {
		domain = m.ID
	}
	pods := int32(0)
	if k.Self {
		pods = m.Running[k.owner.ID]
	}
	k.Pods[domain] += pods
}

// counts reports whether the constraint counts nodes of the shape. That does not depend on their size.
func (k *Skew) counts(sh *Shape) bool {
	d := k.owner
	selects := func(set []capacity.Requirement) bool { return capacity.MatchesAll(set, sh.Labels) }
	return sh.AcceptsPods(d) || (sh.hasSpreadKeys(d) && (!k.HonorTaints || podneeds.Tolerates(d.Profile.Tolerations, sh.Taints)) &&
		(k.IgnoreAffinity || d.Profile.MatchesLabels(sh.Labels) || slices.ContainsFunc(d.NodeAffinity, selects)))
}

// Domains returns how many domains the constraint counts. By host name, it is exact only below LeastDomains.
func (k *Skew) Domains() int { return len(k.Pods) + len(k.Hosts) }

// AddHost lets a constraint by host name count a further host.
func (k *Skew) AddHost(h *Host) {
	k.Hosts = append(k.Hosts, h)
	k.SetFloor()
}

// Least returns the fewest pods in a domain; math.MaxInt32 if there is no domain.
func (k *Skew) Least() int32 {
	least := int32(math.MaxInt32)
	for _, n := range k.Pods {
		least = min(least, n)
	}
	for _, h := range k.Hosts {
		if least <= 0 {
			break
		}
		least = min(least, k.on(h))
	}
	return least
}

// SetFloor updates the floor, and reports whether it has changed.
func (k *Skew) SetFloor() bool {
	before := k.Floor
	k.Floor = 0
	if k.Domains() >= max(1, k.LeastDomains) {
		k.Floor = k.Least()
	}
	return k.Floor != before
}

// at returns the pods in the domain of the host.
func (k *Skew) at(h *Host) int32 {
	if k.Key == HostnameKey {
		return k.on(h)
	}
	return k.Pods[h.Shape.Labels[k.Key]]
}

// Slack returns how many more pods a domain that has this many may get. It is negative if it has too many.
func (k *Skew) Slack(pods int32) int32 {
	n := mathutil.Saturate(int64(k.Floor) + int64(k.MaxSkew) - int64(pods))
	switch {
	case k.Self:
		return n
	case n >= 0: // the pods do not change the count
		return math.MaxInt32
	}
	return -math.MaxInt32
}

// slackOn returns how many more pods all constraints allow on the host.
func slackOn(h *Host, skews []*Skew) int32 {
	n := int32(math.MaxInt32)
	for _, k := range skews {
		n = min(n, k.Slack(k.at(h)))
	}
	return n
}

// Follow updates the constraints after pods were placed on a host or removed.
func Follow(skews []*Skew, e HostLoad) {
	for _, k := range skews {
		if k.Demands[e.Demand] && k.counts(e.Host.Shape) {
			if k.Key != HostnameKey {
				k.Pods[e.Host.Shape.Labels[k.Key]] += e.Pods
			}
			k.SetFloor()
		}
	}
}

// hasSpreadKeys reports whether the nodes have the topology keys of all hard spread constraints of d. The scheduler ignores other nodes.
func (sh *Shape) hasSpreadKeys(d *Demand) bool {
	return !slices.ContainsFunc(d.Spreads, func(s *Spread) bool { _, labelled := sh.Labels[s.Key]; return !labelled })
}
