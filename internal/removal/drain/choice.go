package drain

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// Kept is a node that cannot be drained, with the reason.
type Kept struct {
	Host   *Host
	Reason string
}

// Cluster is the rest of the cluster that a choice depends on.
type Cluster struct {
	// Pending pods get the free resources first.
	Pending []Resident
	// Hosts returns all nodes of the cluster, with the candidates. It is called only if a pod needs a place.
	Hosts func() []*Host
}

// Choose returns up to count of the candidates to be drained: empty ones first, then by the highest priority among their pods, then by the
// number of pods. All pods of a chosen candidate fit on the remaining hosts, next to the pending pods and those of the other chosen
// candidates, unless it has Below. Pods are tried on the targets of an instruction first. kept are the candidates that were examined and
// cannot be drained.
//
// Groups and volumes are simplified so that Choose may keep a node unnecessarily, but does not drain one wrongly. It
// does not change the Hosts.
func Choose(count int, candidates []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	ordered := slices.Clone(candidates)
	slices.SortStableFunc(ordered, func(a, b *Host) int {
		return cmp.Or(
			cmp.Compare(topPriority(a), topPriority(b)),
			cmp.Compare(len(a.Residents), len(b.Residents)),
			cmp.Compare(preemptedWorkSince(b), preemptedWorkSince(a)),
			cmp.Compare(a.Name, b.Name),
		)
	})
	var sim *simulation
	for _, host := range ordered {
		if len(chosen) >= count {
			break
		}
		if host.Unmovable != "" && host.obeys(removal.Protection) {
			kept = append(kept, Kept{Host: host, Reason: host.Unmovable})
			continue
		}
		if host.stays != nil {
			if reason := host.stays(); reason != "" {
				kept = append(kept, Kept{Host: host, Reason: reason})
				continue
			}
		}
		if sim == nil && len(cluster.Pending)+len(host.Residents) > 0 { // a pod needs a place
			sim = newSimulation(cluster.Hosts(), ordered)
			for _, c := range chosen {
				sim.move(c) // it is empty, so this only closes it
			}
			sim.admit(cluster.Pending)
		}
		if sim != nil {
			if reason := sim.move(host); reason != "" {
				kept = append(kept, Kept{Host: host, Reason: reason})
				continue
			}
		}
		chosen = append(chosen, host)
	}
	return chosen, kept
}

// Begin returns the cordoned hosts whose drains start now, so that at most slots are running. Hosts whose pods do not fit elsewhere are kept
// only when no other drain is running: until then they stay cordoned, so that no evicted pod is scheduled there and evicted again.
func Begin(slots, running int, cordoned []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	chosen, kept = Choose(slots-running, cordoned, cluster)
	if running+len(chosen) > 0 {
		return chosen, nil
	}
	return nil, kept
}

// Needed returns the hosts under reclaim that pending pods need, as they fit on no other.
func Needed(cluster Cluster) []Kept {
	if len(cluster.Pending) == 0 {
		return nil
	}
	return newSimulation(cluster.Hosts(), nil).admit(cluster.Pending)
}

func topPriority(h *Host) int32 {
	top := int32(math.MinInt32)
	for _, p := range h.Residents {
		top = max(top, p.Priority)
	}
	return top
}

// preemptedWorkSince returns the Unix time at which the first pod started that a preemption of the host would end. As in kube-scheduler,
// the latest goes first, because it loses the least work.
func preemptedWorkSince(h *Host) int64 {
	first := int64(math.MaxInt64)
	for _, p := range h.Residents {
		if h.Below != nil && p.started != nil {
			first = min(first, p.started.Unix())
		}
	}
	return first
}

// simulatedHost is a host with the pods that a simulation has placed there.
type simulatedHost struct {
	*Host
	node   *fit.Node
	pods   []Resident
	closed bool
	widths widths
}

// simulation places the pods of drained hosts on the others.
type simulation struct {
	order  []*simulatedHost // in which they are tried: the candidates last, the first of them at the end
	byName map[string]*simulatedHost
	// targets are the hosts that get evicted pods in the plan.
	targets []*simulatedHost
	// hostOf has the host of each pod that asks to be apart, by workload and name.
	hostOf map[eviction.Workload]map[string]*simulatedHost
}

func newSimulation(hosts, candidates []*Host) *simulation {
	s := &simulation{byName: make(map[string]*simulatedHost, len(hosts)), hostOf: map[eviction.Workload]map[string]*simulatedHost{}}
	rank := make(map[string]int, len(candidates))
	for i, c := range candidates {
		rank[c.Name] = len(candidates) - i
	}
	nodes := make([]fit.Node, len(hosts))
	for i, h := range hosts {
		nodes[i] = h.Node
	}
	for i, node := range fit.Together(nodes) {
		r := &simulatedHost{Host: hosts[i], node: node, pods: slices.Clone(hosts[i].Residents), closed: hosts[i].Closed, widths: widths{}}
		s.byName[r.Name] = r
		s.order = append(s.order, r)
		for i := range r.pods {
			s.locate(&r.pods[i], r)
		}
		if r.target != nil {
			s.targets = append(s.targets, r)
		}
	}
	slices.SortStableFunc(s.order, func(a, b *simulatedHost) int {
		return cmp.Or(cmp.Compare(rank[a.Name], rank[b.Name]), cmp.Compare(a.Name, b.Name))
	})
	return s
}

// locate records the host of a pod.
func (s *simulation) locate(p *Resident, h *simulatedHost) {
	if !p.wish.Nodes {
		return
	}
	if s.hostOf[p.workload] == nil {
		s.hostOf[p.workload] = map[string]*simulatedHost{}
	}
	s.hostOf[p.workload][p.Name] = h
}

// admit places pending pods, the largest first. If a pod fits only on a host under reclaim, that host is opened and returned. Pods that fit
// nowhere are ignored, as no drain affects them.
func (s *simulation) admit(pending []Resident) (needed []Kept) {
	// If one pod does not fit, others with the same profile do not, either.
	full := map[string]bool{}
	for _, p := range largestFirst(pending) {
		if full[p.ProfileID] {
			continue
		}
		if to, _ := s.place(nil, p); to != nil {
			continue
		}
		i := slices.IndexFunc(s.order, func(r *simulatedHost) bool {
			if !r.Reclaiming || !r.closed || !r.obeys(removal.Room) {
				return false
			}
			r.closed = false
			fits := r.refuses(nil, p) == ""
			r.closed = !fits
			return fits
		})
		if i < 0 {
			full[p.ProfileID] = true
			continue
		}
		s.order[i].put(p)
		clear(full)
		needed = append(needed, Kept{Host: s.order[i].Host, Reason: neededBy(p)})
	}
	return needed
}

func neededBy(p Resident) string {
	return fmt.Sprintf("pod %s is pending and fits on no other node", p.Name)
}

// largestFirst sorts pods by size, as large ones fit on the fewest hosts. Pods that have to join others come last.
func largestFirst(pods []Resident) []Resident {
	return slices.SortedStableFunc(slices.Values(pods), func(a, b Resident) int {
		return cmp.Or(
			capacity.CompareBools(len(a.Joins) > 0, len(b.Joins) > 0),
			cmp.Compare(b.Resources[corev1.ResourceCPU], a.Resources[corev1.ResourceCPU]),
			cmp.Compare(b.Resources[corev1.ResourceMemory], a.Resources[corev1.ResourceMemory]),
			cmp.Compare(a.Name, b.Name),
		)
	})
}

// move places all pods of host elsewhere and closes it. If that fails, it returns the reason and changes nothing.
func (s *simulation) move(host *Host) (reason string) {
	from := s.byName[host.Name]
	if from == nil {
		return "the node does not exist"
	}
	if host.sharedClaim != "" && host.savesCost() { // no successor starts before the last of them has ended
		return "several pods share the devices of the ResourceClaim " + host.sharedClaim
	}
	for _, p := range from.pods {
		if p.Unmovable != "" && host.obeys(removal.Protection) {
			return fmt.Sprintf("pod %s %s", p.Name, p.Unmovable)
		}
		if host.obeys(removal.Room) && !p.Pending && eviction.TiedToNode(p.Group) {
			return fmt.Sprintf("pod %s fits on no other node: its required affinity or topology ties it to the node of its group", p.Name)
		}
		if host.obeys(removal.Priority) && p.Priority >= *host.Below {
			return fmt.Sprintf("pod %s has priority %d", p.Name, p.Priority)
		}
	}
	wasClosed := from.closed
	from.closed = true
	var places []*simulatedHost
	pods := largestFirst(from.pods)
	for _, p := range pods {
		from.node.Release(&p.Pod, 1)
		to, why := s.place(from, p.successor())
		if to == nil && !host.obeys(removal.Room) {
			continue
		}
		if to == nil {
			from.node.Take(&p.Pod, 1)
			for i, r := range slices.Backward(places) {
				r.node.Release(&r.pods[len(r.pods)-1].Pod, 1)
				s.locate(&pods[i], from)
				r.pods = r.pods[:len(r.pods)-1]
				from.node.Take(&pods[i].Pod, 1)
			}
			from.closed = wasClosed
			if p.Pending {
				return neededBy(p)
			}
			return fmt.Sprintf("pod %s fits on no other node: %s", p.Name, why)
		}
		s.locate(&p, to)
		places = append(places, to)
	}
	from.pods = nil
	return ""
}

// place puts p on a host where the autoscaler has planned it, or else on the first where it fits. If there is none, it returns the
// reasons, with the number of hosts.
func (s *simulation) place(from *simulatedHost, p Resident) (to *simulatedHost, why string) {
	spread := newSpreadCheck(s, from, p, wait{forOwn: true, forOthers: true, forLaunches: true})
	for _, r := range s.targets {
		// The plan has considered affinity and spreads, but not the order in which a careful drain moves the pods.
		planned := r.target[p.ProfileID] > 0 && int(r.target[p.ProfileID]) > countProfile(r, p)
		if planned && r.refuses(from, p) == "" && (from == nil || !from.careful() || spread.refuses(r) == "") {
			r.put(p)
			return r, ""
		}
	}
	to, refusals := s.first(from, p, spread)
	if to == nil {
		return nil, countedText(refusals)
	}
	to.put(p)
	return to, ""
}

func countedText(refusals map[string]int) string {
	var reasons []string
	for _, refusal := range slices.Sorted(maps.Keys(refusals)) {
		reasons = append(reasons, fmt.Sprintf("%d %s", refusals[refusal], refusal))
	}
	return cmp.Or(strings.Join(reasons, ", "), "there is none")
}

// first returns the first host that p can move to. If there is none, it counts the hosts by their reason.
func (s *simulation) first(from *simulatedHost, p Resident, spread *spreadCheck) (to *simulatedHost, refusals map[string]int) {
	refusals = map[string]int{}
	for _, r := range s.order {
		if r == from {
			continue
		}
		refusal := cmp.Or(r.refuses(from, p), r.worsens(from, p), spread.refuses(r))
		switch {
		case refusal != "":
			refusals[refusal]++
		case spread.keepsSkews(r): // that leaves the room in other domains to the pods that have to be there
			return r, nil
		case to == nil:
			to = r
		}
	}
	return to, refusals
}

func (r *simulatedHost) put(p Resident) {
	r.node.Take(&p.Pod, 1)
	r.pods = append(r.pods, p)
}

// refuses returns why p does not fit on r; empty if it does. from is the pod's current host; nil if it is pending.
func (r *simulatedHost) refuses(from *simulatedHost, p Resident) string {
	if r.closed {
		return "are closed to pods"
	}
	if _, why := r.node.Fits(&p.Pod); why != "" {
		return why
	}
	if p.withVolumes != nil && !p.withVolumes.MatchesLabels(r.Labels) {
		return "cannot use its volumes"
	}
	if from == nil {
		return r.lacksPartner(p)
	}
	if p.Zonal && p.withVolumes == nil && r.Labels[corev1.LabelTopologyZone] != from.Labels[corev1.LabelTopologyZone] {
		return "are in another zone than its volumes"
	}
	if g := p.Group; g != nil && g.TopologyKey != "" && r.Labels[g.TopologyKey] != from.Labels[g.TopologyKey] {
		return "are in another " + g.TopologyKey + " than its group"
	}
	return ""
}

// lacksPartner returns a reason if the affinity of p keeps it off r.
func (r *simulatedHost) lacksPartner(p Resident) string {
	if r.node.MeetsAffinity(&p.Pod) {
		return ""
	}
	return "are not near a pod that its affinity selects"
}

// worsens returns what gets worse if p moves to r although no plan has it there; empty if nothing does.
func (r *simulatedHost) worsens(from *simulatedHost, p Resident) string {
	if from == nil {
		return ""
	}
	if from.savesCost() && r.Machine != "" && len(r.Residents) == 0 && r.target == nil {
		return "are empty and should go first"
	}
	if len(p.Joins) > 0 {
		return r.lacksPartner(p)
	}
	return ""
}

// savesCost reports whether the host is removed only to save cost, by an autoscaler that names the empty nodes that it wants to fill.
func (h *Host) savesCost() bool {
	i := h.instruction
	return i != nil && i.Stated && (i.Cause == capacity.RemovalSurplus || i.Cause == capacity.RemovalConsolidated)
}

func countProfile(r *simulatedHost, p Resident) (n int) {
	for _, other := range r.pods {
		if other.ProfileID == p.ProfileID {
			n++
		}
	}
	return n
}
