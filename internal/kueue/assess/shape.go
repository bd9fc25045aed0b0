package assess

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/digest"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/ledger"
)

// This file lets workloads of one shape share their assessments. A long queue has few shapes, and most of its workloads take nothing.

// sealed is what has been derived from a pod set.
type sealed struct {
	// shape is equal for sets that differ only in their counts, their annotations and the name of their group; empty: it is not known.
	shape string
	// onNodes is the result of profileOnNodes.
	onNodes podneeds.Profile
	// withoutExtra is set by the first DropExtra.
	withoutExtra *sealed
}

// Seal lets the set, and all copies of it, share assessments with equal sets. After that, only Count, Started, Optional and Concerned may change.
func (p *PodSet) Seal() {
	p.sealed = nil
	p.sealed = &sealed{onNodes: p.profileOnNodes()}
	if p.Spread != nil { // it has the labels of its own pods
		return
	}
	anonymous := *p
	anonymous.Annotated = nil
	anonymous.Count = 0
	if p.Gang() && p.Profile.Group.Name != "" {
		anonymous.Profile.Group = new(*p.Profile.Group)
		anonymous.Profile.Group.Name = "group"
	}
	if text, err := json.Marshal(anonymous); err == nil {
		p.sealed.shape = new(digest.Encoder(text)).Sum()
	}
}

// DropExtra removes the tolerations that the check would add.
func (p *PodSet) DropExtra() {
	with := p.sealed
	had := len(p.Extra) > 0
	p.Extra = nil
	if with == nil || !had {
		return
	}
	if with.withoutExtra == nil {
		p.Seal()
		with.withoutExtra = p.sealed
	}
	p.sealed = with.withoutExtra
}

// encodeShape adds all that an assessment reads of a workload, apart from its promise. It returns false if that is not known.
func (w *Workload) encodeShape(e *digest.Encoder) bool {
	e.Count(len(w.PodSets))
	for i := range w.PodSets {
		set := &w.PodSets[i]
		if set.sealed == nil || set.sealed.shape == "" {
			return false
		}
		e.Text(set.sealed.shape)
		e.Number(int64(set.Count))
		encodeFlags(e, set.Concerned)
		if set.Gang() {
			e.Count(slices.IndexFunc(w.PodSets, func(first PodSet) bool { return first.Gang() && first.Profile.Group.Name == set.Profile.Group.Name }))
		}
	}
	encodeFlags(e, w.Running, w.HasPods, w.Dispatched)
	e.Texts([]string{w.PodsMissing, w.StrictQueue, w.Victims.Queue, string(w.Config.Mode), string(w.Config.AtomicProvisioning), string(w.Config.MinAvailability)})
	for _, n := range []int64{int64(w.PodPriority), int64(w.Victims.By), int64(w.Victims.Below), int64(w.Config.StaleAfter.Duration)} {
		e.Number(n)
	}
	return len(w.Stages) == 0
}

func encodeFlags(e *digest.Encoder, flags ...bool) {
	bits := 0
	for _, flag := range flags {
		bits *= 2
		if flag {
			bits++
		}
	}
	e.Count(bits)
}

// Answers has what was found out about each shape of workloads in one pass. The zero value is empty.
type Answers struct {
	known map[string]answer
	// key is a buffer.
	key digest.Encoder
}

// answer holds for as long as its basis does.
type answer struct {
	basis basis
	value any
}

// basis is what differs between the copies of a World in one pass, and what changes in them.
type basis struct {
	taken ledger.Version
	// hints is the first hint; nil if there is none.
	hints *Hint
}

// question is what is asked about a workload, with the arguments.
type question struct {
	topic string
	// set is the name of a pod set, and about a label or a reason.
	set, about string
	// launched is as in WithLaunch.
	launched bool
}

// ask returns the result of find. It calls find only if no workload of the same shape has been asked about since capacity was last taken.
func ask[T any](world *World, w *Workload, q question, find func() T) T {
	all := world.Answers
	if all == nil || len(world.Taken.PromiseOf(w.Key).Nodes) > 0 {
		return find()
	}
	all.key = all.key[:0]
	all.key.Texts([]string{q.topic, q.set, q.about})
	encodeFlags(&all.key, q.launched, world.wary)
	ends := world.Taken.BorrowsUntil()
	all.key.Number(ends.Unix())
	all.key.Count(ends.Nanosecond())
	now := basis{taken: world.Taken.Version()}
	if len(world.Hints) > 0 {
		now.hints = &world.Hints[0]
	}
	return remember(all, w, now, find)
}

// remember completes Answers.key with the shape of the workload, and returns the answer for that key.
func remember[T any](all *Answers, w *Workload, now basis, find func() T) T {
	if !w.encodeShape(&all.key) {
		return find()
	}
	if known, is := all.known[string(all.key)]; is && known.basis == now {
		return known.value.(T)
	}
	key := string(all.key) // find may ask, too
	value := find()
	if all.known == nil {
		all.known = map[string]answer{}
	}
	all.known[key] = answer{basis: now, value: value}
	return value
}

// copyFor returns a shared assessment as that of a workload, which may then change it.
func (a *Result) copyFor(w *Workload) Result {
	out := *a
	out.Hints = slices.Clip(a.Hints)
	out.Room = slices.Clip(a.Room)
	if len(a.Nodes) > 0 {
		out.Nodes = maps.Clone(a.Nodes)
	}
	out.Updates = slices.Clone(a.Updates)
	for i := range a.Updates {
		a.Updates[i].DeepCopyInto(&out.Updates[i])
	}
	if len(w.Stages) > 0 { // it is not shared, and may lack the sets of any stage
		return out
	}
	out.Lacking = slices.Clone(a.Lacking)
	for i, set := range a.Lacking {
		out.Lacking[i] = w.podSet(set.Name)
	}
	return out
}

func (w *Workload) podSet(name string) *PodSet {
	for i := range w.PodSets {
		if w.PodSets[i].Name == name {
			return &w.PodSets[i]
		}
	}
	return nil
}
