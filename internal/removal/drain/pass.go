package drain

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// pass makes the decisions that depend on the whole cluster: which nodes are drained, which return to service, and which drains start.
// It reads the pods of a node only when a decision needs them.
type pass struct {
	s         *step
	byMachine map[string]*corev1.Node
	hosts     map[string]*Host // by name; see host
	fit       func() fit.Cluster
	awaited   func() eviction.AwaitedClaims
	cluster   Cluster
	// withoutRoom has, by node, the DaemonSets whose pod has no room there. Other pods may use what is free.
	withoutRoom map[string][]types.UID
}

func newPass(s *step) *pass {
	p := &pass{s: s, byMachine: map[string]*corev1.Node{}, hosts: map[string]*Host{}, fit: sync.OnceValue(s.view.Fit)}
	p.awaited = sync.OnceValue(s.workloads.cluster.AwaitedClaims)
	nodes := sortedNodes(s.view.Nodes())
	for _, node := range nodes {
		if machine := machineOf(node); machine != "" {
			p.byMachine[machine] = node
		}
	}
	p.cluster.Hosts = func() []*Host {
		hosts := make([]*Host, len(nodes))
		for i, node := range nodes {
			hosts[i] = p.host(node)
		}
		return hosts
	}
	unbound := s.view.Pending()
	p.withoutRoom = map[string][]types.UID{}
	for _, pod := range unbound {
		if node := capacity.NodeWithoutRoom(pod); node != "" {
			p.withoutRoom[node] = append(p.withoutRoom[node], metav1.GetControllerOfNoCopy(pod).UID)
		}
	}
	for _, pod := range evictablePods(unbound) {
		if waitsForRoom(pod, s.now) && s.awaitsVolume(pod) == "" {
			pending := ResidentOf(pod, p.fit(), s.now)
			pending.complete(pod, s.workloads.cluster)
			pending.Pending = true
			p.cluster.Pending = append(p.cluster.Pending, pending)
		}
	}
	return p
}

// describe is a describer that also reads other objects.
func (p *pass) describe(pod *corev1.Pod, in fit.Cluster, now time.Time) Resident {
	r := p.s.Describe(pod, in, now)
	r.complete(pod, p.s.workloads.cluster)
	r.Unmovable = cmp.Or(r.Unmovable, p.s.awaitsVolume(pod))
	return r
}

// host returns the Host of a node, with the decisions of this pass so far.
func (p *pass) host(node *corev1.Node) *Host {
	h := p.hosts[node.Name]
	if h == nil {
		in := p.fit()
		if sets := p.withoutRoom[node.Name]; sets != nil {
			in.Daemons = slices.DeleteFunc(slices.Clone(in.Daemons), func(d fit.Daemon) bool { return slices.Contains(sets, d.UID) })
		}
		pods := append(sortedPods(p.s.view.PodsOn(node.Name)), p.s.expectedOn(node.Name)...)
		h = hostOf(p.s.view.WithDevices(node), pods, in, p.s.now, p.describe)
		for _, instruction := range p.s.feed.Instructions {
			if target, planned := instruction.Targets[h.Machine]; planned {
				h.target = target
			}
		}
		p.hosts[node.Name] = h
	}
	if dr := p.s.drains[node.Name]; dr != nil {
		h.Closed = true
		h.Reclaiming = dr.reversible()
		h.instruction = dr.instruction
		h.Below = dr.instruction.Below
	}
	return h
}

func (p *pass) run(drains []*drain) {
	maps.DeleteFunc(p.s.refusedUntil, func(_ string, until time.Time) bool { return !p.s.now.Before(until) })
	if slices.ContainsFunc(drains, (*drain).reversible) {
		p.returnToService(Needed(p.cluster))
	}
	for _, instruction := range p.s.feed.Instructions {
		p.fulfil(instruction)
	}
	p.start(drains)
}

func (p *pass) returnToService(kept []Kept) {
	for _, k := range kept {
		p.s.uncordon(p.s.drains[k.Host.Name], k.Reason)
	}
}

// fulfil cordons or releases nodes until as many are drained for an instruction as it asks for. Candidates whose node is gone count, too.
func (p *pass) fulfil(instruction *Instruction) {
	var free []*corev1.Node
	var releasable []*drain
	missing := instruction.Count
	for _, machine := range instruction.Candidates {
		node := p.byMachine[machine]
		ending := p.s.feed.Terminating[machine]
		if node == nil && !p.s.feed.Upcoming[machine] {
			missing--
			// The node may have been deleted while there was no leader. Without a report, the autoscaler would wait for it forever. It is not
			// reported as gone, as it may exist without its label.
			if !ending {
				p.s.out.Reports = append(p.s.out.Reports, Report{State: StateKept, Machine: machine, Node: &corev1.Node{}, Instruction: instruction,
					Refusal: "the cluster has no node that is labelled as this machine"})
			}
		}
		if node == nil || node.DeletionTimestamp != nil {
			continue
		}
		_, refused := p.s.refusedUntil[node.Name]
		switch dr := p.s.drains[node.Name]; {
		case dr != nil && dr.writing: // this pass has decided on it
		case ReclaimOf(node) == instruction.ID:
			missing--
			if dr != nil && dr.reversible() {
				releasable = append(releasable, dr)
			}
		case dr == nil && ReclaimOf(node) == "" && !ending && (!refused || !instruction.Obeys(removal.FailedDrain)):
			free = append(free, node)
		}
	}
	if missing > 0 {
		p.cordon(instruction, free, missing)
		return
	}
	// The nodes with the most pods are released first.
	slices.SortStableFunc(releasable, func(a, b *drain) int { return len(b.running()) - len(a.running()) })
	for _, dr := range releasable[:min(-missing, len(releasable))] {
		p.s.uncordon(dr, "")
	}
}

// hasGotPods reports whether a node has pods that a survey counts.
func (p *pass) hasGotPods(node *corev1.Node) bool {
	return slices.ContainsFunc(p.s.view.PodsOn(node.Name), func(pod *corev1.Pod) bool { return Evictable(pod) && !terminating(pod) && !Released(pod) })
}

// cordon chooses count of the free candidates.
func (p *pass) cordon(instruction *Instruction, free []*corev1.Node, count int) {
	candidates := make([]*Host, len(free))
	for i, node := range free {
		candidates[i] = p.host(node)
		candidates[i].instruction = instruction
		candidates[i].Below = instruction.Below
		candidates[i].stays = func() string {
			if instruction.OnlyEmpty && p.hasGotPods(node) {
				return "it was to go as an empty node, and has got pods"
			}
			if why := p.s.steerer.needs(node.Name); why != "" && instruction.Obeys(removal.Rollout) {
				return why
			}
			if claim := p.awaited().On(node); claim != "" && instruction.Obeys(removal.Rollout) {
				return "a StatefulSet needs its local volume, of the claim " + claim
			}
			return p.s.workloads.stays(instruction, evictablePods(p.s.view.PodsOn(node.Name)), false)
		}
	}
	chosen, kept := Choose(count, candidates, p.cluster)
	for _, host := range chosen {
		dr := &drain{phase: cordoned, node: p.byMachine[host.Machine], instruction: instruction}
		dr.pods = evictablePods(p.s.view.PodsOn(host.Name))
		p.s.drains[host.Name] = dr
		action := Action{Verb: Cordon}
		if instruction.Obeys(removal.WholeNode) {
			// One pod of each namespace is enough for the dry run, as admission policies see only a pod's name and namespace.
			action.Pods = slices.CompactFunc(dr.running(), func(a, b *corev1.Pod) bool { return a.Namespace == b.Namespace })
		}
		p.s.act(dr, action)
	}
	for _, k := range kept {
		node := p.byMachine[k.Host.Machine]
		p.s.refuse(node, shortPause) // the autoscaler answers the report by taking the node out of its instructions, also if it is being drained
		p.s.report(StateKept, node, instruction, k.Reason)
	}
	if len(chosen) < count {
		p.s.passIn(p.s.config.RetryPeriod.Duration) // then the pods of other candidates may fit elsewhere
	}
}

// start starts the drains of nodes that were cordoned before this pass, of a bounded number at a time. It checks again that their pods
// fit elsewhere, next to those of the running drains.
func (p *pass) start(drains []*drain) {
	var waiting []*Host
	running := 0
	cluster := p.cluster
	cluster.Pending = slices.Clone(cluster.Pending)
	for _, dr := range drains {
		if !dr.reversible() || len(dr.pods) == 0 {
			continue
		}
		if dr.phase != evicting && dr.instruction.Obeys(removal.Concurrency) {
			dr.phase = queued
			waiting = append(waiting, p.host(dr.node))
			continue
		}
		dr.start(p.s.now)
		if len(dr.running()) > 0 || p.s.now.Sub(dr.advancedAt) < p.s.config.DrainDeadline.Duration { // long grace periods must not use up the slots
			running++
		}
		for _, pod := range dr.pods {
			if needsPlace(pod, p.s.now) {
				cluster.Pending = append(cluster.Pending, p.describe(pod, p.fit(), p.s.now).successor())
			}
		}
	}
	chosen, kept := Begin(int(p.s.config.MaxConcurrentDrains), running, waiting, cluster)
	for _, host := range chosen {
		p.s.drains[host.Name].start(p.s.now)
	}
	p.returnToService(kept)
	if len(chosen)+len(kept) < len(waiting) {
		p.s.passIn(p.s.config.RetryPeriod.Duration) // there may be room before a running drain ends
	}
}
