package sharded

import (
	"cmp"
	"slices"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
)

// marker is a request without an object. When it leaves a queue, all requests that were added before it have left the
// queue, too, except for those with a delay or a lower priority.
var marker reconcile.Request

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// progress is how far one controller has processed its queue.
type progress struct {
	kind  *kind
	queue requestQueue
	// The versions of the caches at the last three markers, newest first. Only the oldest is reported, because event
	// handlers may still be running.
	sent, passing, handled sharding.Versions
	passed                 bool // the last marker has left the queue
	// running has the number of running reconciles, by the number of markers that had left the queue when they began.
	running map[int]int
	markers int
}

// mayAdvance reports whether all requests before the last marker were reconciled.
func (p *progress) mayAdvance() bool {
	for markers := range p.running {
		if markers < p.markers {
			return false
		}
	}
	return p.passed
}

// Handled implements membership.Caches.
func (c *caches) Handled(m *sharding.Member) sharding.Versions {
	if len(c.progress) == 0 || m.Served().Empty() {
		return nil
	}
	for _, p := range c.progress {
		if !p.mayAdvance() || m.Moving() { // while Virtual Nodes move, not all events are queued
			continue
		}
		p.handled = p.passing
		p.passing = p.sent
		p.sent = make(sharding.Versions)
		p.passed = false
		for _, k := range c.kinds {
			p.sent[k.resource] = cmp.Or(m.Seen(k.resource), p.passing[k.resource])
		}
		p.queue.Add(marker)
	}
	handled := make(sharding.Versions)
	for _, k := range c.kinds {
		var versions []sharding.Version
		for _, p := range c.progress {
			versions = append(versions, cmp.Or(p.handled[k.resource], k.handled))
		}
		if !slices.Contains(versions, "") {
			handled[k.resource] = slices.MinFunc(versions, func(a, b sharding.Version) int {
				n, _ := membership.Compare(a, b)
				return n
			})
		}
	}
	return handled
}

// inherit resets the progress of all controllers before the member queues objects that previous owners may not have
// handled.
func (c *caches) inherit() {
	for _, p := range c.progress {
		p.handled = nil
		p.passing = nil
		p.sent = nil
	}
}

// track starts to track the progress of a controller.
func (c *caches) track(p *progress, k *kind, q requestQueue) {
	c.DoWork(func(*sharding.Member) {
		p.kind = k
		p.queue = q
		p.passed = true
		p.running = make(map[int]int)
		c.progress = append(c.progress, p)
	})
}

// pass reports that the marker was reconciled.
func (c *caches) pass(p *progress) {
	c.DoWork(func(*sharding.Member) {
		p.passed = true
		p.markers++
	})
}
