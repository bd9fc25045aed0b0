package admission

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/base/times"
	"github.com/drover-sh/drover/kueue/internal/ledger"
	"github.com/drover-sh/drover/kueue/internal/marks"
	"github.com/drover-sh/drover/kueue/internal/room"
	"github.com/drover-sh/drover/kueue/internal/timeline"
	"github.com/drover-sh/drover/kueue/internal/workloads"
)

// inTransit is how long a reclaimed machine may be neither a node nor part of the stock.
const inTransit = 5 * time.Minute

// collectsFrom returns when the workload has waited long enough to collect. Its creation counts, which a back-off does not change.
func (w *Workload) collectsFrom() time.Time {
	return times.Earliest(w.Queued, w.Reserved).Add(w.Config.CollectAfter.Duration)
}

// mayCollect reports whether the workload has several pods, which Kueue admits together, and has waited long enough. A single pod
// collects only to keep a start that it is shown. An elastic job that grows does not collect: it would wait for the nodes of its own pods.
func (w *Workload) mayCollect(now time.Time) bool {
	return !w.hasPods && (w.hasSeveralPods() || w.scheduled) && (w.interrupted || !now.Before(w.collectsFrom()))
}

func (w *Workload) hasSeveralPods() bool {
	sets := w.concerned()
	return len(sets) > 1 || len(sets) == 1 && sets[0].Count > 1
}

// lasts reports whether no gang can wait for the end of a pod: it is restarted for ever, and is not of a workload of the check.
func lasts(pod *corev1.Pod) bool {
	return isService(pod) && !marks.Promised(pod)
}

func isService(pod *corev1.Pod) bool { return pod.Spec.RestartPolicy == corev1.RestartPolicyAlways }

// prospect is what workloads of one shape could get when running pods have ended. It is computed once in a pass.
type prospect struct {
	outlook outlook
	// ready is how many pods would have room on existing and upcoming nodes.
	ready int32
	// closed are the kinds of pods whose nodes such a workload has closed.
	closed map[string]bool
}

// forecast is the world when some pods have ended, with the prospects in it by shape.
type forecast struct {
	world     func() World
	prospects map[string]*prospect
}

func (c *cluster) forecast(ready func() []*fit.Node, now time.Time) *forecast {
	return &forecast{sync.OnceValue(func() World { return c.worldWith(ready(), now) }), map[string]*prospect{}}
}

func (f *forecast) of(check string, w *Workload) *prospect {
	shape := fmt.Sprint(check, w.dispatched)
	for _, unit := range unitsOf(w.concerned()) {
		shape += fmt.Sprint(";", room.KindOf(w.forRoom(unit)), unit[0].Gang(), topologyKey(unit))
		for _, set := range unit {
			shape += fmt.Sprint(",", set.Count, set.slices, set.unusableVolume)
		}
	}
	if f.prospects[shape] == nil {
		a := assess(w, f.world())
		f.prospects[shape] = &prospect{a.outlook, a.ready, map[string]bool{}}
	}
	return f.prospects[shape]
}

// suffices reports whether a workload with the assessment a would fit when running pods have ended.
func (p *prospect) suffices(a *assessment) bool {
	// If the autoscaler declines a launch, the counts show nothing. Only nodes that become free can help then.
	return p.outlook != noCapacity && (!a.declined || p.ready > a.found)
}

// hasFitted reports whether the workload was seen to fit so recently that the machines it lacks may be on their way into the stock.
func (h *history) hasFitted(now time.Time) bool { return now.Sub(h.fitted) < inTransit }

// collects reports whether a workload without capacity keeps its nodes from the rest of the pass: it has waited long enough, and would fit
// when running pods end. It takes all that it can use, so a later one collects none of the same nodes.
func (it *waiter) collects(a *assessment, world World) bool {
	if chanceOf(it, "", a, world) == noChance {
		return false
	}
	if then := world.emptied.of(it.check, &it.w); then.suffices(a) {
		it.history.fitted = world.Now
		it.history.proven = it.history.proven || then.outlook == roomOnNodes
	}
	return true
}

// closeIn closes the nodes and the stock that a workload lacks to the later workloads of a queue; empty: of all queues.
func closeIn(queue, check string, w *Workload, a *assessment, world World) {
	if gangs := slices.DeleteFunc(slices.Clone(a.lacking), func(set *PodSet) bool { return !set.Gang() }); len(gangs) > 0 {
		a.lacking = gangs // if the autoscaler declines, it is because of these
	}
	closure := ledger.Closure{Queue: queue, Priority: w.podPriority, Until: a.lendsUntil}
	lacking := w.forRoom(a.lacking)
	then := world.emptied.of(check, w)
	if kind := fmt.Sprintln(queue, w.podPriority, room.KindOf(lacking)); !then.closed[kind] {
		then.closed[kind] = true
		for _, n := range room.Members(world.emptied.world().taken.For("", lacking).Ready()) {
			closure.Nodes = append(closure.Nodes, n.Name)
		}
	}
	for _, h := range a.hints {
		if (!a.declined || topologyKey(a.lacking) != "") && slices.ContainsFunc(a.lacking, func(set *PodSet) bool {
			pods, _ := h.node().Fits(set.onHint())
			// A summary also has offerings that the gang cannot use.
			return pods > 0 && !h.Template.Summary && meets(&h.Template, &set.Profile)
		}) {
			closure.Hints = append(closure.Hints, h.Name)
		}
	}
	world.taken.Close(closure)
}

// collect takes from the world what a workload collects. A single pod takes only the node on which its start counts.
func (it *waiter) collect(a *assessment, world World) {
	a.lendsUntil = it.lendsUntil()
	a.hold(world, ledger.Waiting)
	if it.w.hasSeveralPods() {
		closeIn("", it.check, &it.w, a, world)
		return
	}
	world.taken.Close(ledger.Closure{Priority: it.w.podPriority, Nodes: it.history.awaited, Until: a.lendsUntil})
	blockQueue(it.check, &it.w, it.history, a, world)
}

// guardStart keeps the nodes and the stock of a gang with a start closed while it tries a launch, or waits for terminating pods. A later
// workload could otherwise begin a launch, which comes first in the next pass, and take the collected nodes.
func (it *waiter) guardStart(a *assessment, world World) {
	tries := a.outlook == launchFirst && a.found < a.wanted
	if it.history.firmSince.IsZero() || !it.w.hasSeveralPods() || !tries && a.reason != reasonPodsTerminating {
		return
	}
	all := &assessment{lacking: it.w.concerned()}
	s := newStock(&it.w, world)
	for _, set := range all.lacking {
		all.hints = append(all.hints, s.matching(set)...)
	}
	closeIn("", it.check, &it.w, all, world)
}

// lendsUntil returns until when other workloads may use what this one collects; zero: not at all.
func (it *waiter) lendsUntil() time.Time {
	if it.w.strictQueue != "" {
		return time.Time{}
	}
	return it.history.start.Free
}

// backfill returns the world in which a workload is served. If only that gives it capacity, it is the one in which the workload borrows
// what earlier ones collect, as its pods are gone before these could start.
func (it *waiter) backfill(world World) World {
	it.history.backfills = false
	if !world.taken.Lends() || it.w.strictQueue != "" || it.otherCheck() != "" {
		return world
	}
	admitted := world.Now.Add(timeline.Admission)
	lent := world
	lent.taken = world.taken.EndingBy(workloads.End(it.object, admitted))
	if lent.taken == world.taken || assessWith(&it.w, world, it.launch.exists).outlook != noCapacity {
		return world
	}
	a := assessWith(&it.w, lent, it.launch.exists)
	if a.outlook == launchFirst {
		ready := cmp.Or(it.history.launched, world.Now).Add(it.launchTime(world))
		lent.taken = world.taken.EndingBy(workloads.End(it.object, admitted.Add(max(ready.Sub(world.Now), 0))))
		a = assessWith(&it.w, lent, it.launch.exists)
	}
	if a.outlook == noCapacity {
		return world
	}
	it.history.backfills = true
	return lent
}
