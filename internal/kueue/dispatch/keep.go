package dispatch

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// want records in which workers a waiting job can use each pool. Empty nodes in other workers have to return to the stock for it.
func (p *pass) want(options []*option) {
	usable := map[poolName][]*worker{}
	for _, o := range options {
		for _, from := range o.worker.pools {
			if o.short && maxPodsOn(&from.node, o.sets) > 0 {
				usable[from.poolName] = append(usable[from.poolName], o.worker)
			}
		}
	}
	for name, workers := range usable {
		in := sets.New(workers...)
		if before, known := p.wanted[name]; known {
			in = in.Intersection(before)
		}
		p.wanted[name] = in
	}
}

// keep chooses empty nodes that are not reclaimed while a job waits for more, as it would soon have to launch them again. Later jobs may use
// them. It returns nil if there are none in a pool that could carry the job, or if earlier jobs keep these or need them elsewhere.
func (p *pass) keep(options []*option) *collection {
	best := nearest(p.collections(options, func(o *option) []*pool {
		pools := slices.DeleteFunc(slices.Clone(o.worker.pools), func(from *pool) bool { return from.among(p.kept) || !p.wanted[from.poolName].Has(o.worker) })
		withRoom := o.withRoom(pools)
		return slices.DeleteFunc(pools, func(from *pool) bool { return withRoom[from.poolName] == 0 })
	}))
	if best != nil {
		p.kept = append(p.kept, best.pools...)
	}
	return best
}
