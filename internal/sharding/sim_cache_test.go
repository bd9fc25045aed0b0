package sharding_test

import (
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
)

// list reads the state at one moment, and returns it in pages. Sometimes the next page fails with 410.
func (p *process) list(l sharding.List) {
	p.rec(history.Record{Kind: history.Listed, Resource: l.Resource, VNs: l.VNs})
	session := p.m.Session()
	if p.w.mutation == noBarrier {
		// The cache counts as complete before the response to the list.
		p.listed(l, nil, p.w.tables[l.Resource].revision)
		return
	}
	failed := func() {
		if session != p.m.Session() {
			return
		}
		p.rec(history.Record{Kind: history.Lost, Resource: l.Resource, VNs: l.VNs})
		p.m.ListFailed(l)
		p.after(p.w.delay(), p.pump)
	}
	p.request(func() func() {
		t := p.w.tables[l.Resource]
		at := len(t.log)
		version := t.revision
		if p.w.mutation == watchCache {
			if back := p.w.rng.IntN(12); back > 0 && at > back {
				at -= back
				version = t.log[at-1].version
			}
		}
		found := contentAt(t, at, l.VNs)
		gone := p.w.chance(0.05)
		return func() {
			if gone {
				failed()
				return
			}
			if session == p.m.Session() {
				p.listed(l, found, version)
			}
		}
	}, failed)
}

func (p *process) listed(l sharding.List, found map[string]item, version int64) {
	vns, err := p.m.Listed(l, versionOf(version))
	p.must(err)
	cache := p.caches[l.Resource]
	for name, it := range cache {
		if _, ok := found[name]; vns.Has(it.vn) && !ok {
			delete(cache, name)
			p.queue[name] = true
		}
	}
	for _, name := range sortedNames(found) {
		if it := found[name]; vns.Has(it.vn) && cache[name] != it {
			cache[name] = it
			p.queue[name] = true
			p.rec(history.Record{Kind: history.Delivered, Resource: l.Resource, Object: name, VN: it.vn,
				Version: versionOf(it.version)})
		}
	}
	if !vns.Empty() {
		p.rec(history.Record{Kind: history.Filled, Resource: l.Resource, VNs: vns})
	}
	p.pump()
}

// contentAt returns the table's objects of vns after the first at entries of its log.
func contentAt(t *table, at int, vns sharding.Set) map[string]item {
	found := make(map[string]item)
	if at == len(t.log) {
		for name, it := range t.items {
			if vns.Has(it.vn) {
				found[name] = it
			}
		}
		return found
	}
	for _, it := range t.log[:at] {
		switch {
		case !vns.Has(it.vn):
		case it.deleted:
			delete(found, it.name)
		default:
			found[it.name] = it
		}
	}
	return found
}

// watch opens a watch, which replaces the running one.
func (p *process) watch(next sharding.Watch) {
	delete(p.watches, next.Resource)
	if next.VNs.Empty() {
		return
	}
	w := &watch{Watch: next}
	for _, it := range p.w.tables[next.Resource].log {
		if c, err := compareVersions(versionOf(it.version), next.From); err == nil && c <= 0 {
			w.at++
		}
	}
	p.watches[next.Resource] = w
	p.notify(next.Resource)
}

// notify wakes the watch of a resource, which may have new events.
func (p *process) notify(res sharding.Resource) {
	w := p.watches[res]
	if !p.up || p.cut || w == nil || w.moving {
		return
	}
	w.moving = true
	p.after(p.w.delay(), func() {
		w.moving = false
		if p.watches[res] == w {
			p.deliver(w)
		}
	})
}

// deliver applies new events of a watch to the cache, and the versions of events and bookmarks.
func (p *process) deliver(w *watch) {
	if p.cut {
		return // the connection hangs; heal wakes it
	}
	if p.w.chance(0.003) {
		p.rec(history.Record{Kind: history.Lost, Resource: w.Resource, VNs: w.VNs})
		delete(p.watches, w.Resource)
		p.m.Lost(w.Watch)
		p.pump()
		return
	}
	t := p.w.tables[w.Resource]
	for ; w.at < len(t.log); w.at++ {
		it := t.log[w.at]
		if !w.VNs.Has(it.vn) {
			continue
		}
		news, err := p.m.Event(w.Watch, it.vn, versionOf(it.version))
		p.must(err)
		if !news {
			continue
		}
		if it.deleted {
			delete(p.caches[w.Resource], it.name)
		} else {
			p.caches[w.Resource][it.name] = it
		}
		p.queue[it.name] = true
		p.rec(history.Record{Kind: history.Delivered, Resource: w.Resource, Object: it.name, VN: it.vn,
			Version: versionOf(it.version)})
	}
	if p.w.chance(0.2) && len(t.log) > 0 { // a bookmark
		_, err := p.m.Event(w.Watch, -1, versionOf(t.log[w.at-1].version))
		p.must(err)
	}
	p.pump()
}
