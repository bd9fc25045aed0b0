package admission

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// inTransit is how long a reclaimed machine may be neither a node nor part of the stock.
const inTransit = 5 * time.Minute

// collectsFrom returns when the workload has waited long enough to collect. Its creation counts, which a back-off does not change.
func (w *Workload) collectsFrom() time.Time {
	return sooner(w.Queued, w.Reserved).Add(w.Config.CollectAfter.Duration)
}

// mayCollect reports whether the workload has several pods, which Kueue admits together, and has waited long enough. An elastic job
// that grows does not collect: it would wait for the nodes of its own pods.
func (w *Workload) mayCollect(now time.Time) bool {
	sets := w.concerned()
	return !w.hasPods && (len(sets) > 1 || len(sets) == 1 && sets[0].Count > 1) && !now.Before(w.collectsFrom())
}

// lasts reports whether no gang can wait for the end of a pod: it is restarted for ever, and is not of a workload of the check.
func lasts(pod *corev1.Pod) bool {
	return pod.Spec.RestartPolicy == corev1.RestartPolicyAlways && !promised(pod)
}

// emptied returns the room on existing and upcoming nodes when only the pods that last are left.
func emptied(c *cluster) *room.Room {
	then := *c.Cluster
	then.Pods = slices.DeleteFunc(slices.Clone(c.Pods), func(pod *corev1.Pod) bool { return !lasts(pod) })
	return room.With(then.Room(booking.IsReady), nodesOf(c, c.Upcoming))
}

// prospect is what workloads of one shape could get when running pods have ended. It is computed once in a pass.
type prospect struct {
	outlook outlook
	// ready is how many pods would have room on existing and upcoming nodes.
	ready int32
	// closed are the kinds of pods whose nodes such a workload has closed.
	closed map[string]bool
}

func prospectOf(check string, w *Workload, world World) *prospect {
	shape := fmt.Sprint(check, w.dispatched)
	for _, unit := range unitsOf(w.concerned()) {
		shape += fmt.Sprint(";", room.KindOf(w.forRoom(unit)), unit[0].Gang(), topologyKey(unit))
		for _, set := range unit {
			shape += fmt.Sprint(",", set.Count, set.Selected, set.slices)
		}
	}
	if world.prospects[shape] == nil {
		a := assess(w, World{Hints: world.Hints, Room: world.emptied(), Ledger: NewLedger(), Now: world.Now})
		world.prospects[shape] = &prospect{a.outlook, a.ready, map[string]bool{}}
	}
	return world.prospects[shape]
}

// suffices reports whether a workload with the assessment a would fit when running pods have ended.
func (p *prospect) suffices(a *assessment) bool {
	// If the autoscaler declines a launch, the counts show nothing. Only nodes that become free can help then.
	return p.outlook != noCapacity && (!a.declined || p.ready > a.found)
}

// hasFitted reports whether the workload was seen to fit so recently that the machines it lacks may be on their way into the stock.
func (h *history) hasFitted(now time.Time) bool { return now.Sub(h.fitted) < inTransit }

// collect lets a workload without capacity keep its nodes from the rest of the pass, if it has waited long enough and would fit when running
// pods end. It then changes the reason of the assessment. The workload takes all that it can use, so a later one collects none of the same nodes.
func collect(it *waiter, a *assessment, world World) {
	w := &it.w
	if chanceOf(it, "", a, world) == noChance {
		return
	}
	if h, then := it.history, prospectOf(it.check, w, world); then.suffices(a) {
		h.fitted, h.proven = world.Now, h.proven || then.outlook == roomOnNodes
	}
	a.hold(world)
	closeFor(it.check, w, a, world)
}

// closeFor closes the nodes and the stock that a workload collects, for the rest of the pass.
func closeFor(check string, w *Workload, a *assessment, world World) {
	then := prospectOf(check, w, world)
	if gangs := slices.DeleteFunc(slices.Clone(a.lacking), func(set *PodSet) bool { return !set.Gang() }); len(gangs) > 0 {
		a.lacking = gangs // if the autoscaler declines, it is because of these
	}
	// Whole nodes are closed, or small pods would fill every gap before it is large enough.
	if lacking := w.forRoom(a.lacking); !then.closed[room.KindOf(lacking)] {
		room.Close(world.coming, world.emptied(), lacking)
		then.closed[room.KindOf(lacking)] = true
	}
	for _, h := range a.hints {
		if (!a.declined || topologyKey(a.lacking) != "") && slices.ContainsFunc(a.lacking, func(set *PodSet) bool {
			pods, _ := h.node().Fits(set.onHint())
			// A summary also has offerings that the gang cannot use.
			return pods > 0 && !h.Template.Summary && meets(&h.Template, &set.Profile)
		}) {
			world.collected[h.Name] = true
		}
	}
	a.reason, a.text = reasonCollecting, a.text+"; it collects nodes as they become free"
}
