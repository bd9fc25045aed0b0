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

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal"
)

// pass makes the decisions that depend on the whole cluster: which nodes to cordon, which nodes to return to service, and which drains to
// start. It reads the pods of a node only when a decision needs them.
type pass struct {
	step          *step
	nodeByMachine map[string]*corev1.Node
	// hosts caches the Host of each node, by node name.
	hosts map[string]*Host
	// fitCluster returns View.Fit, and caches the result.
	fitCluster func() fit.Cluster
	cluster    Cluster
	// daemonsWithoutRoom maps a node's name to the DaemonSets whose pods do not fit on that node. The pass reserves no resources for these
	// pods, so other pods may use the node's free resources.
	daemonsWithoutRoom map[string][]types.UID
}

func newPass(s *step) *pass {
	p := &pass{
		step:          s,
		nodeByMachine: map[string]*corev1.Node{},
		hosts:         map[string]*Host{},
		fitCluster:    sync.OnceValue(s.view.Fit),
	}
	nodes := sortedNodes(s.view.Nodes())
	for _, node := range nodes {
		if machine := machineOf(node); machine != "" {
			p.nodeByMachine[machine] = node
		}
	}
	pending := s.view.Pending()
	p.daemonsWithoutRoom = findDaemonsWithoutRoom(pending)
	p.cluster = Cluster{
		Pending: p.describePending(pending),
		Hosts:   func() []*Host { return p.hostsFor(nodes) },
	}
	return p
}

// findDaemonsWithoutRoom maps the name of each node to the DaemonSets whose pending pods do not fit on that node.
func findDaemonsWithoutRoom(pending []*corev1.Pod) map[string][]types.UID {
	daemonSets := map[string][]types.UID{}
	for _, pod := range pending {
		if node := podneeds.NodeWithoutRoom(pod); node != "" {
			daemonSets[node] = append(daemonSets[node], metav1.GetControllerOfNoCopy(pod).UID)
		}
	}
	return daemonSets
}

// describePending returns a Resident for each pending pod whose room must be reserved during drains. It skips pods that wait for a volume,
// because the scheduler has already chosen their nodes.
func (p *pass) describePending(pending []*corev1.Pod) (residents []Resident) {
	s := p.step
	for _, pod := range evictablePods(pending) {
		if !mustLeaveRoomFor(pod, s.now) || s.volumeWaitReason(pod) != "" {
			continue
		}
		resident := ResidentOf(pod, p.fitCluster(), s.now)
		resident.addDetails(pod, s.workloads.cluster)
		resident.Pending = true
		residents = append(residents, resident)
	}
	return residents
}

// describe returns the Resident for a pod. Unlike ResidentOf, it includes details from other objects, such as the pod's volumes.
func (p *pass) describe(pod *corev1.Pod, fitCluster fit.Cluster, now time.Time) Resident {
	resident := p.step.Describe(p.step.workloads.cluster.WithoutKueuePlacement(pod), fitCluster, now)
	resident.addDetails(pod, p.step.workloads.cluster)
	resident.Unmovable = cmp.Or(resident.Unmovable, p.step.volumeWaitReason(pod))
	return resident
}

func (p *pass) hostsFor(nodes []*corev1.Node) []*Host {
	hosts := make([]*Host, len(nodes))
	for i, node := range nodes {
		hosts[i] = p.hostFor(node)
	}
	return hosts
}

// hostFor returns the Host for a node. The Host reflects the decisions that this pass has made so far.
func (p *pass) hostFor(node *corev1.Node) *Host {
	host := p.hosts[node.Name]
	if host == nil {
		host = p.buildHost(node)
		p.hosts[node.Name] = host
	}
	if dr := p.step.drains[node.Name]; dr != nil {
		host.Closed = true
		host.Reclaiming = dr.isReversible()
		host.instruction = dr.instruction
		host.Below = dr.instruction.Below
	}
	return host
}

// buildHost reads the pods of a node and returns a new Host for the node.
func (p *pass) buildHost(node *corev1.Node) *Host {
	s := p.step
	fitCluster := p.fitCluster()
	if withoutRoom := p.daemonsWithoutRoom[node.Name]; withoutRoom != nil {
		fitCluster.Daemons = filter(fitCluster.Daemons, func(d fit.Daemon) bool { return !slices.Contains(withoutRoom, d.UID) })
	}
	pods := append(sortedPods(s.view.PodsOn(node.Name)), s.expectedPodsOn(node.Name)...)
	host := newHost(s.view.WithDevices(node), pods, fitCluster, s.now, p.describe)
	host.IdleVolume = HasIdleVolume(node, pods, s.claims(), s.workloads.cluster)
	for _, instruction := range s.feed.Instructions {
		if plannedPods, isTarget := instruction.Targets[host.Machine]; isTarget {
			host.plannedPods = plannedPods
		}
	}
	return host
}

// run uncordons the nodes that pending pods need, then cordons nodes for the instructions, and then starts the drains that may start.
func (p *pass) run(drains []*nodeDrain) {
	s := p.step
	maps.DeleteFunc(s.backoffUntil, func(_ string, until time.Time) bool { return !s.now.Before(until) })
	if slices.ContainsFunc(drains, (*nodeDrain).isReversible) {
		p.returnToService(Needed(p.cluster))
	}
	for _, instruction := range s.feed.Instructions {
		p.fulfil(instruction)
	}
	p.startDrains(drains)
}

// returnToService cancels the drains of the given hosts, and uncordons their nodes.
func (p *pass) returnToService(kept []Kept) {
	for _, k := range kept {
		p.step.uncordon(p.step.drains[k.Host.Name], k.Reason)
	}
}

// fulfil cordons or uncordons nodes until the instruction has the number of drains that it asks for. Candidates whose nodes are gone count
// towards that number, and are reported to the autoscaler.
func (p *pass) fulfil(instruction *Instruction) {
	candidates := p.classifyCandidates(instruction)
	p.reportMissingNodes(instruction, candidates.withoutNode)
	missing := instruction.Count - candidates.taintedCount - len(candidates.withoutNode)
	if missing > 0 {
		missingWithPods := instruction.Count - instruction.EmptyCount - candidates.taintedWithPods
		p.cordonCandidates(instruction, candidates.eligible, missing, missingWithPods)
	} else {
		excess := -missing
		p.cancelDrains(candidates.reversible, excess)
	}
}

// candidateStates groups the candidates of an instruction by their state.
type candidateStates struct {
	// withoutNode lists the machines that have no node, and are not expected to get one.
	withoutNode []string
	// taintedCount is the number of nodes that already have the reclaim taint for the instruction.
	taintedCount int
	// taintedWithPods is how many of these nodes have pods, or had pods when they were cordoned.
	taintedWithPods int
	// reversible lists the drains of the instruction that can still be cancelled.
	reversible []*nodeDrain
	// eligible lists the nodes that may be chosen for a new drain.
	eligible []*corev1.Node
}

func (p *pass) classifyCandidates(instruction *Instruction) (states candidateStates) {
	for _, machine := range instruction.Candidates {
		node := p.nodeByMachine[machine]
		if node == nil && !p.step.feed.Upcoming[machine] {
			states.withoutNode = append(states.withoutNode, machine)
		}
		if node == nil || node.DeletionTimestamp != nil {
			continue
		}
		dr := p.step.drains[node.Name]
		if dr != nil && dr.cordonInFlight {
			continue // this pass has already decided to cordon or uncordon the node
		}
		if ReclaimOf(node) == instruction.ID {
			states.taintedCount++
			if (dr != nil && dr.hadPods) || p.hasActivePods(node) {
				states.taintedWithPods++
			}
			if dr != nil && dr.isReversible() {
				states.reversible = append(states.reversible, dr)
			}
		} else if p.isEligible(node, instruction) {
			states.eligible = append(states.eligible, node)
		}
	}
	return states
}

// isEligible reports whether the node may be chosen for a new drain of the instruction.
func (p *pass) isEligible(node *corev1.Node, instruction *Instruction) bool {
	s := p.step
	alreadyDraining := s.drains[node.Name] != nil || ReclaimOf(node) != ""
	if alreadyDraining || s.feed.Terminating[machineOf(node)] {
		return false
	}
	_, recentlyRefused := s.backoffUntil[node.Name]
	mustBackOff := recentlyRefused && instruction.Obeys(removal.FailedDrain)
	return !mustBackOff
}

// reportMissingNodes sends a StateKept report for each machine that has no node, unless the machine is being terminated.
//
// The node may have been deleted while the manager had no leader. Without a report, the autoscaler would wait for its drain forever. The
// report does not say that the node is gone, because the node may still exist without its machine label.
func (p *pass) reportMissingNodes(instruction *Instruction, machines []string) {
	for _, machine := range machines {
		if p.step.feed.Terminating[machine] {
			continue
		}
		p.step.out.Reports = append(p.step.out.Reports, Report{
			State:       StateKept,
			Machine:     machine,
			Node:        &corev1.Node{},
			Instruction: instruction,
			Refusal:     "the cluster has no node that is labelled as this machine",
		})
	}
}

// cancelDrains cancels at most count drains, and uncordons their nodes. It prefers the nodes with the most running pods.
func (p *pass) cancelDrains(drains []*nodeDrain, count int) {
	slices.SortStableFunc(drains, func(a, b *nodeDrain) int { return len(b.runningPods()) - len(a.runningPods()) })
	for _, dr := range drains[:min(count, len(drains))] {
		p.step.uncordon(dr, "")
	}
}

// cordonCandidates chooses at most count nodes and cordons them. At most maxWithPods of them have pods. It tells the autoscaler about the
// nodes that turned out not to be drainable.
func (p *pass) cordonCandidates(instruction *Instruction, nodes []*corev1.Node, count, maxWithPods int) {
	s := p.step
	nodes = filter(nodes, func(node *corev1.Node) bool { return !s.waitsForSuccessors(instruction, node) })
	candidates := make([]*Host, len(nodes))
	for i, node := range nodes {
		host := p.hostFor(node)
		host.instruction = instruction
		host.Below = instruction.Below
		host.hasActivePods = p.hasActivePods(node)
		host.keepReason = func() string { return p.keepReason(node, instruction) }
		candidates[i] = host
	}
	chosen, kept := chooseWithin(count, maxWithPods, candidates, p.cluster)
	for _, host := range chosen {
		p.cordon(host, instruction)
	}
	for _, k := range kept {
		node := p.nodeByMachine[k.Host.Machine]
		// When the autoscaler gets this report, it removes the node from the instruction. Back off until then, because a drain that started
		// in the meantime would only be cancelled.
		s.backOffFromNode(node, shortDelay)
		s.report(StateKept, node, instruction, k.Reason)
	}
	if len(chosen) < count {
		s.schedulePassIn(s.config.RetryPeriod.Duration) // by then, the pods of other candidates may fit elsewhere
	}
}

// keepReason returns why a candidate must not be cordoned, even if its pods fit on other nodes. It returns "" if there is no such reason.
func (p *pass) keepReason(node *corev1.Node, instruction *Instruction) string {
	s := p.step
	if instruction.OnlyEmpty && p.hasActivePods(node) {
		return "it was to go as an empty node, and has got pods"
	}
	if reason := s.stopReasonFor(instruction, node); reason != "" {
		return reason
	}
	if reason := s.steerer.keepReason(node.Name); reason != "" && instruction.Obeys(removal.Rollout) {
		return reason
	}
	if reason := s.localVolumeReason(instruction, node); reason != "" {
		return reason
	}
	return s.workloads.keepReasonBeforeCordon(instruction, evictablePods(s.view.PodsOn(node.Name)))
}

// hasActivePods reports whether the node has an evictable pod. Pods that are terminating, or are detached from their ReplicaSet, do not
// count. The roll-up uses the same rule to tell the autoscaler which pods run on a machine.
func (p *pass) hasActivePods(node *corev1.Node) bool {
	return slices.ContainsFunc(p.step.view.PodsOn(node.Name), func(pod *corev1.Pod) bool {
		return Evictable(pod) && !isTerminating(pod) && !Released(pod)
	})
}

// cordon creates the drain for a chosen host, and starts its Cordon action.
func (p *pass) cordon(host *Host, instruction *Instruction) {
	dr := &nodeDrain{
		phase:       phaseCordoned,
		node:        p.nodeByMachine[host.Machine],
		pods:        evictablePods(p.step.view.PodsOn(host.Name)),
		hadPods:     host.hasActivePods,
		instruction: instruction,
	}
	p.step.drains[host.Name] = dr
	action := Action{Verb: Cordon}
	if instruction.Obeys(removal.WholeNode) {
		// The dry run needs only one pod of each namespace, because admission policies see only a pod's name and namespace.
		action.Pods = slices.CompactFunc(dr.runningPods(), func(a, b *corev1.Pod) bool { return a.Namespace == b.Namespace })
	}
	p.step.startAction(dr, action)
}

// startDrains starts the evictions on nodes that were cordoned before this pass.
//
// A drain without the Concurrency brake starts at once. The other drains wait in a queue, so that at most MaxConcurrentDrains run at a
// time. Before a queued drain starts, startDrains checks again that its pods fit elsewhere, together with the pods of the running drains.
func (p *pass) startDrains(drains []*nodeDrain) {
	s := p.step
	var queued []*Host
	runningDrains := 0
	cluster := p.cluster
	cluster.Pending = slices.Clone(cluster.Pending)
	for _, dr := range drains {
		if !dr.isReversible() || len(dr.pods) == 0 {
			continue
		}
		if dr.phase != phaseEvicting && dr.instruction.Obeys(removal.Concurrency) {
			dr.phase = phaseQueued
			if !s.waitsForSuccessors(dr.instruction, dr.node) {
				queued = append(queued, p.hostFor(dr.node))
			}
			continue
		}
		// The drain is already running, or does not have to queue. Keep room for its pods, as if their successors were pending.
		dr.startEvicting(s.now)
		if p.countsAsConcurrent(dr) {
			runningDrains++
		}
		cluster.Pending = append(cluster.Pending, p.successorsToPlace(dr)...)
	}
	chosen, kept := Begin(int(s.config.MaxConcurrentDrains), runningDrains, queued, cluster)
	for _, host := range chosen {
		s.drains[host.Name].startEvicting(s.now)
	}
	p.returnToService(kept)
	if len(chosen)+len(kept) < len(queued) {
		s.schedulePassIn(s.config.RetryPeriod.Duration) // room may become free before a running drain ends
	}
}

// countsAsConcurrent reports whether a running drain counts towards MaxConcurrentDrains. A drain that only waits for terminating pods stops
// counting after DrainDeadline, so that long grace periods do not block other drains.
func (p *pass) countsAsConcurrent(dr *nodeDrain) bool {
	return len(dr.runningPods()) > 0 || p.step.now.Sub(dr.lastProgressAt) < p.step.config.DrainDeadline.Duration
}

// successorsToPlace returns the future successors of a running drain's pods. It skips those that no longer need room reserved on another
// node.
func (p *pass) successorsToPlace(dr *nodeDrain) (successors []Resident) {
	for _, pod := range dr.pods {
		if needsRoomElsewhere(pod, p.step.now) {
			successors = append(successors, p.describe(pod, p.fitCluster(), p.step.now).successor())
		}
	}
	return successors
}
