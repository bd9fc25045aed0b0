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
	// withoutExtra is set by the first DropExtraTolerations.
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

// DropExtraTolerations removes the tolerations that the check would add.
func (p *PodSet) DropExtraTolerations() {
	with := p.sealed
	had := len(p.ExtraTolerations) > 0
	p.ExtraTolerations = nil
	if with == nil || !had {
		return
	}
	if with.withoutExtra == nil {
		p.Seal()
		with.withoutExtra = p.sealed
	}
	p.sealed = with.withoutExtra
}

// encodeShape adds all that an assessment reads of a workload, apart from its reservation. It returns false if that is not known.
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

// Cache has the results for each shape of workloads in one pass. The zero value is empty.
type Cache struct {
	entries map[string]cacheEntry
	// key is a buffer.
	key digest.Encoder
}

// cacheEntry is valid for one version of the world.
type cacheEntry struct {
	version worldVersion
	value   any
}

// worldVersion has what differs between the copies of a World in one pass, and what changes in them.
type worldVersion struct {
	taken ledger.Version
	// offerings is the first offering; nil if there is none.
	offerings *Offering
}

// query identifies what is computed for a workload, with the arguments.
type query struct {
	topic string
	// set is the name of a pod set, and about a label or a reason.
	set, about string
	// launched is as in WithLaunch.
	launched bool
}

// cached returns the result of compute. It reuses the result for an earlier workload of the same shape, unless capacity has been taken since.
func cached[T any](world *World, w *Workload, q query, compute func() T) T {
	cache := world.Cache
	if cache == nil || len(world.Taken.ReservationOf(w.Key).Nodes) > 0 {
		return compute()
	}
	cache.key = cache.key[:0]
	cache.key.Texts([]string{q.topic, q.set, q.about})
	encodeFlags(&cache.key, q.launched, world.excludeUnconfirmed)
	ends := world.Taken.BorrowsUntil()
	cache.key.Number(ends.Unix())
	cache.key.Count(ends.Nanosecond())
	version := worldVersion{taken: world.Taken.Version()}
	if len(world.Offerings) > 0 {
		version.offerings = &world.Offerings[0]
	}
	return lookUp(cache, w, version, compute)
}

// lookUp appends the shape of the workload to cache.key, and returns the value for that key. It calls compute if there is no valid entry.
func lookUp[T any](cache *Cache, w *Workload, version worldVersion, compute func() T) T {
	if !w.encodeShape(&cache.key) {
		return compute()
	}
	if known, is := cache.entries[string(cache.key)]; is && known.version == version {
		return known.value.(T)
	}
	key := string(cache.key) // compute may use the cache, too
	value := compute()
	if cache.entries == nil {
		cache.entries = map[string]cacheEntry{}
	}
	cache.entries[key] = cacheEntry{version: version, value: value}
	return value
}

// copyFor returns a shared assessment for one workload, which may then change it.
func (a *Result) copyFor(w *Workload) Result {
	out := *a
	out.Offerings = slices.Clip(a.Offerings)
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
