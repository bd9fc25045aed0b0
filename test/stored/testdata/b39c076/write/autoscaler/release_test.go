package autoscaler

import (
	"context"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

func (p refusing) Launch(ctx context.Context, r provider.Request) error {
	if r.Cluster == "refused" {
		return errRefused
	}
	return p.Interface.Launch(ctx, r)
}

// playRelease adds clusters whose allotments have the marks /full and /round: one of their pods stays pending on any node.
func playRelease(w *world) {
	pending := func(cluster string, cores int64, pods int32, rounds int) {
		o := w.operator(cluster)
		o.silent = true
		o.needs = append(o.needs, cpuNeed(cores, pods))
		for range rounds {
			if w.bind(o); o.needs[0].Pending == 0 {
				o.needs[0].Pending = 1
			}
			w.send(cluster)
			w.advance(10 * time.Second)
		}
	}
	pending("stuck", 12, 1, 30)
	pending("tight", 4, 4, 5)
}
