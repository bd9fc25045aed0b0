package assess

import (
	"fmt"
	"slices"
	"sync"

	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Prediction is what workloads of one shape could get when running pods have ended. It is computed once in a pass.
type Prediction struct {
	Outlook Outlook
	// ready is how many pods would have room on existing and upcoming nodes.
	ready int32
	// blocked has the kinds of pods for which such a workload has blocked nodes already.
	blocked map[blockedKind]bool
}

type blockedKind struct {
	queue, pods string
	priority    int32
}

// Forecast is the world when some pods have ended, with the predictions for it by shape.
type Forecast struct {
	world       func() World
	predictions map[string]*Prediction
	// cache saves most workloads from computing the key of their prediction.
	cache Cache
}

// NewForecast returns a forecast, which calls world when it is first needed.
func NewForecast(world func() World) *Forecast {
	return &Forecast{world: sync.OnceValue(world), predictions: map[string]*Prediction{}}
}

// Of returns the prediction for a workload of a check.
func (f *Forecast) Of(check string, w *Workload) *Prediction {
	f.cache.key = f.cache.key[:0]
	f.cache.key.Text(check)
	return lookUp(&f.cache, w, worldVersion{}, func() *Prediction { return f.predict(check, w) })
}

func (f *Forecast) predict(check string, w *Workload) *Prediction {
	shape := fmt.Sprint(check, w.Dispatched, w.PodsMissing)
	units := UnitsOf(w.ConcernedSets())
	for _, stage := range w.Stages {
		shape += fmt.Sprint("/", len(stage))
		units = append(units, UnitsOf((&Workload{PodSets: stage}).ConcernedSets())...)
	}
	for _, unit := range units {
		shape += fmt.Sprint(";", nodefit.KindOf(w.ForRoom(unit)), unit[0].Gang(), TopologyKey(unit))
		for _, set := range unit {
			shape += fmt.Sprint(",", set.Count, set.Slices, set.UnusableVolume)
		}
	}
	if f.predictions[shape] == nil {
		a := Of(w, f.world())
		f.predictions[shape] = &Prediction{Outlook: a.Outlook, ready: a.Ready, blocked: map[blockedKind]bool{}}
	}
	return f.predictions[shape]
}

// Suffices reports whether a workload with the assessment a would fit when running pods have ended.
func (p *Prediction) Suffices(a *Result) bool {
	// If the autoscaler declines a launch, the counts show nothing. Only nodes that become free can help then.
	return p.Outlook > NoCapacity && (a.Launch != Declined || p.ready > a.Found)
}

// BlockLacking blocks the nodes and the stock that a workload lacks, for the later workloads of a queue. If queue is empty, it blocks them for
// all queues.
func BlockLacking(queue, check string, w *Workload, a *Result, world World) {
	if gangs := slices.DeleteFunc(slices.Clone(a.Lacking), func(set *PodSet) bool { return !set.Gang() }); len(gangs) > 0 {
		a.Lacking = gangs // if the autoscaler declines, it is because of these
	}
	block := ledger.Block{Queue: queue, Priority: w.PodPriority, LendsUntil: a.LendsUntil}
	lacking := w.ForRoom(a.Lacking)
	after := world.AfterJobsEnd.Of(check, w)
	kind := blockedKind{queue: queue, priority: w.PodPriority, pods: nodefit.KindOf(lacking)}
	if !after.blocked[kind] {
		after.blocked[kind] = true
		for _, n := range world.AfterJobsEnd.world().Taken.For("", lacking).Ready().Members() {
			block.Nodes = append(block.Nodes, n.Name)
		}
	}
	blocksStock := a.Launch != Declined || TopologyKey(a.Lacking) != ""
	for _, o := range a.Offerings {
		canUse := func(set *PodSet) bool {
			pods, _ := o.Node().Fits(set.OnOffering())
			// A summary also has offerings that the gang cannot use.
			return pods > 0 && !o.Template.Summary && meets(&o.Template, &set.Profile)
		}
		if blocksStock && slices.ContainsFunc(a.Lacking, canUse) {
			block.Offerings = append(block.Offerings, o.Name)
		}
	}
	world.Taken.Block(block)
}
