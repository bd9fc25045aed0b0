package assess

import (
	"fmt"
	"slices"
	"sync"

	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Prospect is what workloads of one shape could get when running pods have ended. It is computed once in a pass.
type Prospect struct {
	Outlook Outlook
	// ready is how many pods would have room on existing and upcoming nodes.
	ready int32
	// closed are the kinds of pods whose nodes such a workload has closed.
	closed map[closedKind]bool
}

type closedKind struct {
	queue, pods string
	priority    int32
}

// Forecast is the world when some pods have ended, with the prospects in it by shape.
type Forecast struct {
	world     func() World
	prospects map[string]*Prospect
	// answers spare most workloads the key of their prospect.
	answers Answers
}

// NewForecast returns a forecast, which calls world when it is first needed.
func NewForecast(world func() World) *Forecast {
	return &Forecast{world: sync.OnceValue(world), prospects: map[string]*Prospect{}}
}

// Of returns the prospect of a workload of a check.
func (f *Forecast) Of(check string, w *Workload) *Prospect {
	f.answers.key = f.answers.key[:0]
	f.answers.key.Text(check)
	return remember(&f.answers, w, basis{}, func() *Prospect { return f.prospectOf(check, w) })
}

func (f *Forecast) prospectOf(check string, w *Workload) *Prospect {
	shape := fmt.Sprint(check, w.Dispatched, w.PodsMissing)
	units := UnitsOf(w.Concerned())
	for _, stage := range w.Stages {
		shape += fmt.Sprint("/", len(stage))
		units = append(units, UnitsOf((&Workload{PodSets: stage}).Concerned())...)
	}
	for _, unit := range units {
		shape += fmt.Sprint(";", nodefit.KindOf(w.ForRoom(unit)), unit[0].Gang(), TopologyKey(unit))
		for _, set := range unit {
			shape += fmt.Sprint(",", set.Count, set.Slices, set.UnusableVolume)
		}
	}
	if f.prospects[shape] == nil {
		a := Of(w, f.world())
		f.prospects[shape] = &Prospect{Outlook: a.Outlook, ready: a.Ready, closed: map[closedKind]bool{}}
	}
	return f.prospects[shape]
}

// Suffices reports whether a workload with the assessment a would fit when running pods have ended.
func (p *Prospect) Suffices(a *Result) bool {
	// If the autoscaler declines a launch, the counts show nothing. Only nodes that become free can help then.
	return p.Outlook > NoCapacity && (a.Launch != Declined || p.ready > a.Found)
}

// CloseIn closes the nodes and the stock that a workload lacks to the later workloads of a queue; empty: of all queues.
func CloseIn(queue, check string, w *Workload, a *Result, world World) {
	if gangs := slices.DeleteFunc(slices.Clone(a.Lacking), func(set *PodSet) bool { return !set.Gang() }); len(gangs) > 0 {
		a.Lacking = gangs // if the autoscaler declines, it is because of these
	}
	closure := ledger.Closure{Queue: queue, Priority: w.PodPriority, Until: a.LendsUntil}
	lacking := w.ForRoom(a.Lacking)
	then := world.Emptied.Of(check, w)
	kind := closedKind{queue: queue, priority: w.PodPriority, pods: nodefit.KindOf(lacking)}
	if !then.closed[kind] {
		then.closed[kind] = true
		for _, n := range world.Emptied.world().Taken.For("", lacking).Ready().Members() {
			closure.Nodes = append(closure.Nodes, n.Name)
		}
	}
	for _, h := range a.Hints {
		if (a.Launch != Declined || TopologyKey(a.Lacking) != "") && slices.ContainsFunc(a.Lacking, func(set *PodSet) bool {
			pods, _ := h.Node().Fits(set.OnHint())
			// A summary also has offerings that the gang cannot use.
			return pods > 0 && !h.Template.Summary && meets(&h.Template, &set.Profile)
		}) {
			closure.Hints = append(closure.Hints, h.Name)
		}
	}
	world.Taken.Close(closure)
}
