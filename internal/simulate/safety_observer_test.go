package simulate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
)

// noticeWithin is how long Drover may take to react while all its parts work.
const noticeWithin = 2 * time.Minute

// observer checks the rules. It reads only the simulated cluster and cloud, and asks the filters of a kube-scheduler of its own.
type observer struct {
	referee
	cloud *cloud
	// findings has the first one of each kind. A kind begins with the number of its rule.
	findings []finding
	// impairedAt is when a part of Drover or the provider last had a fault, and troubledAt when anything had.
	impairedAt, troubledAt time.Time
	// pendingAt is when a pod was last unschedulable, and stuckAt when one was so while no machine was on its way.
	pendingAt, stuckAt time.Time
	engine             *engine.Engine
	seen               map[*node]*nodeLog
	// machines has the machine of each node, until the machine has ended.
	machines map[*node]*machine
	// usedAt is when the cluster last had each number of nodes with pods.
	usedAt map[int]time.Time
	// deadSince has the zones whose Nodes are all dead.
	deadSince map[string]time.Time
	// moving has the last eviction of each workload, until its successor is bound.
	moving map[*workload]move
	// firstBoundAt is when each workload got its first node.
	firstBoundAt map[*workload]time.Time
	closures     closureLog
	outcomes     outcomeLog
}

type nodeLog struct {
	draining bool
	// widths has those of the workloads before their first pod was evicted from the node.
	widths map[*workload]width
	// It last had pods at usedAt, was last Ready at readyAt, and last had no reason to be closed at freeAt.
	usedAt, readyAt, freeAt, evictedAt time.Time
}

func newObserver(ctx context.Context) *observer {
	return &observer{referee: referee{ctx: ctx}, seen: map[*node]*nodeLog{}, usedAt: map[int]time.Time{}, deadSince: map[string]time.Time{},
		machines: map[*node]*machine{}, moving: map[*workload]move{}, firstBoundAt: map[*workload]time.Time{}, outcomes: outcomeLog{movedAt: map[*workload]time.Time{}}}
}

func (o *observer) watch() watch { return watch{step: o.step, evicted: o.evicted, bound: o.bound} }

func (o *observer) find(kind, format string, args ...any) {
	if !hasKind(o.findings, kind) {
		o.findings = append(o.findings, finding{kind, fmt.Sprintf("at %s, ", clockOf(o.c.now())) + fmt.Sprintf(format, args...)})
	}
}

func (o *observer) since(t time.Time) time.Duration { return o.c.now().Sub(t) }

func (o *observer) step(s *simulation) {
	if o.c == nil {
		o.start(s)
		o.cloud = s.cloud
	}
	now := o.c.now()
	all := slices.Concat(o.cloud.faults, o.c.faults)
	impairs := func(f *Fault) bool { return f.Kind != zoneDown && f.Kind != nodesNotReady && f.Kind != nodesCordoned }
	if slices.ContainsFunc(all, impairs) || o.engine != s.runner.engine {
		o.engine = s.runner.engine
		o.impairedAt = now
	}
	if len(all) > 0 || o.impairedAt.Equal(now) || now.Before(o.c.stalledUntil) {
		o.troubledAt = now
	}
	if len(o.c.waiting) > 0 {
		o.pendingAt = now
		if len(o.cloud.machines) == o.machineNodes() && o.since(o.c.waiting[0].created) > 5*time.Second {
			o.stuckAt = now
		}
	}
	o.checkNodes()
	o.checkVolumes()
	o.checkClosures()
	o.checkZones()
	o.checkSuccessors()
	o.checkOutcomes(s)
}

// machineNodes counts the nodes that are not static.
func (o *observer) machineNodes() int {
	nodes := len(o.c.nodes)
	for _, group := range o.c.StaticNodes {
		nodes -= group.Count
	}
	return nodes
}

func isDraining(n *node) bool { return hasTaint(n, fleetv1alpha1.TaintReclaiming) }

func hasTaint(n *node, key string) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key })
}

func runs(p *pod) bool { return p.workload != nil && p.node != nil && p.phase < stopping }

func (o *observer) expired(n *node) bool { return !n.expiresAt.IsZero() && o.since(n.expiresAt) >= 0 }

// byChoice reports whether the drain of a node is Drover's own choice.
func (o *observer) byChoice(n *node) bool {
	return !n.dead() && !o.cloud.machines[n.machine].interrupted
}

func (o *observer) checkNodes() {
	now := o.c.now()
	used := 0
	var draining []string
	began := false
	for _, n := range o.c.nodes {
		if o.seen[n] == nil {
			o.seen[n] = &nodeLog{usedAt: now, widths: map[*workload]width{}}
		}
		log := o.seen[n]
		if !n.empty() && n.machine != "" {
			used++
			log.usedAt = now
		} else if n.machine != "" && slices.ContainsFunc(o.c.waiting, func(p *pod) bool { return p.chosen == n }) {
			used++ // a pod that waits there for its volume counts as bound
		}
		if !n.dead() {
			log.readyAt = now
		}
		if !o.expired(n) || !heldOnlyByJobs(n) {
			log.freeAt = now
		}
		if isDraining(n) && o.byChoice(n) && slices.ContainsFunc(n.pods, runs) {
			draining = append(draining, n.Name)
			began = began || !log.draining
		}
		// Pending pods may need the node back.
		advanced := o.since(log.evictedAt) < 10*time.Minute && o.since(o.pendingAt) > noticeWithin && o.since(o.troubledAt) > noticeWithin
		if log.draining && !isDraining(n) && log.evictedAt.After(n.expiresAt) && o.expired(n) && advanced {
			o.find("6-abandoned", "the drain of %s is given up %s after an eviction", n.Name, o.since(log.evictedAt))
		}
		if log.draining && !isDraining(n) {
			log.evictedAt = time.Time{}
			clear(log.widths)
		}
		log.draining = isDraining(n)
		for _, p := range n.pods {
			if runs(p) && p.Annotations[corev1.PodDeletionCost] != "" && (len(p.Spec.TopologySpreadConstraints) > 0 || widthWith(p, n).zones > 0) {
				o.find("4-cost", "pod %s has a deletion cost, which overrides the order that keeps its spread", p.Name)
			}
		}
	}
	o.usedAt[used] = now
	if began && len(draining) > o.budget() {
		slices.Sort(draining)
		o.find("2-budget", "%d of %d nodes with pods drain: %v", len(draining), used, draining)
	}
}

// budget is for the most nodes of the last minutes, as a replacement is decided before its launch.
func (o *observer) budget() (nodes int) {
	for used, at := range o.usedAt {
		if o.since(at) < 10*time.Minute {
			nodes = max(nodes, (used+9)/10)
		}
	}
	return nodes
}

// checkZones checks the launches into zones whose Nodes are all dead.
func (o *observer) checkZones() {
	if !o.cloud.faults.has(zoneDown) || o.since(o.impairedAt) < noticeWithin {
		clear(o.deadSince)
		return
	}
	for _, n := range o.c.nodes {
		if n.machine == "" {
			continue // a roll-up has only the health of machines
		}
		if zone := zoneOfNode(n); o.cloud.faults.zoneIsDown(zone) && o.deadSince[zone].IsZero() && o.since(n.CreationTimestamp.Time)-o.since(o.seen[n].readyAt) > time.Minute {
			o.deadSince[zone] = o.c.now()
		}
	}
	maps.DeleteFunc(o.deadSince, func(zone string, _ time.Time) bool { return !o.cloud.faults.zoneIsDown(zone) })
	launches := map[string]int{}
	for _, m := range o.cloud.machines {
		if since, dead := o.deadSince[m.Domain]; dead && m.RequestedAt.Sub(since) > noticeWithin {
			launches[m.Domain]++
		}
		if launches[m.Domain] > 1 {
			o.find("5-launches", "several machines are on their way to the dead zone %s", m.Domain)
		}
	}
}

func zoneOfNode(n *node) string { return n.Labels[corev1.LabelTopologyZone] }

// awaitsPods reports whether a node is less than an hour old, and a drain that advances has a pod that it would take.
func (o *observer) awaitsPods(n *node) bool {
	fits := func(p *pod) bool { return runs(p) && slices.Contains(o.placesOf(p), n) }
	return o.since(n.CreationTimestamp.Time) < time.Hour && slices.ContainsFunc(o.c.sortedNodes(), func(from *node) bool {
		return isDraining(from) && o.since(o.seen[from].evictedAt) < 10*time.Minute && slices.ContainsFunc(from.pods, fits)
	})
}

// finish checks that the cluster has recovered.
func (o *observer) finish() {
	const settledWithin = 35 * time.Minute
	for id, m := range o.cloud.machines {
		n := o.c.nodes[id]
		neverRegistered := n == nil && o.since(m.RequestedAt) > settledWithin
		isUnused := n != nil && o.since(o.seen[n].usedAt) > settledWithin && !o.awaitsPods(n) && o.localClaimOn(n) == ""
		if neverRegistered || isUnused {
			o.find("6-leaked", "machine %s has no pods", id)
		}
	}
	o.copyCluster()
	for _, p := range o.c.waiting {
		for _, n := range o.templates {
			remove := o.add(n)
			if o.since(p.created) > 10*time.Minute && o.takes(n, p.Pod) {
				o.find("6-waits", "pod %s has been pending for %s, and would run on %s", p.Name, o.since(p.created), n.Name)
			}
			remove()
		}
	}
}
