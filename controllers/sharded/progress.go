package sharded

import (
	"cmp"
	"slices"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
)

// A member reports in its Lease up to which resourceVersion it has handled all events. The next owner of its objects then reconciles
// the newer objects first. To find that version, the member regularly adds a marker to the queue of each controller, and remembers the
// versions of the caches at that moment.

// markerRequest is a request without an object. When it leaves a queue, all requests that were added before it have left the queue too,
// except for delayed requests and requests of a lower priority.
var markerRequest reconcile.Request

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// queueProgress tracks how far one controller has processed its queue. The member's lock guards it.
type queueProgress struct {
	kind  *kind
	queue requestQueue

	// atLastMarker has the versions of the caches at the time when the last marker was added to the queue.
	atLastMarker sharding.Versions
	// atPreviousMarker has the versions of the caches at the marker before the last one.
	atPreviousMarker sharding.Versions
	// handled has the versions of the caches two markers before the last one. Only these versions are reported, because the event
	// handlers for newer versions may still be running.
	handled sharding.Versions

	// lastMarkerDequeued is true if the last marker has left the queue.
	lastMarkerDequeued bool
	// markersDequeued counts the markers that have left the queue.
	markersDequeued int
	// running maps a value of markersDequeued to the number of reconciles that began at that value and are still running.
	running map[int]int
}

// isDoneUpToLastMarker reports whether all requests before the last marker have been reconciled.
func (p *queueProgress) isDoneUpToLastMarker() bool {
	for markersAtStart := range p.running {
		if markersAtStart < p.markersDequeued {
			return false
		}
	}
	return p.lastMarkerDequeued
}

// Handled implements membership.Caches. It adds the next marker to each queue that is done with its last marker, and returns the
// versions up to which all controllers have handled the events.
func (c *caches) Handled(m *sharding.Member) sharding.Versions {
	if len(c.progress) == 0 || m.Served().Empty() {
		return nil
	}
	for _, p := range c.progress {
		// While Virtual Nodes are moving, some events are not queued yet, so a marker would prove nothing.
		if p.isDoneUpToLastMarker() && !m.Moving() {
			c.addMarker(m, p)
		}
	}
	handled := make(sharding.Versions)
	for _, k := range c.kinds {
		if version, ok := c.oldestHandledVersion(k); ok {
			handled[k.resource] = version
		}
	}
	return handled
}

// addMarker adds a marker to the queue of a controller, and remembers the current versions of the caches.
func (c *caches) addMarker(m *sharding.Member, p *queueProgress) {
	p.handled = p.atPreviousMarker
	p.atPreviousMarker = p.atLastMarker
	p.atLastMarker = make(sharding.Versions)
	p.lastMarkerDequeued = false
	for _, k := range c.kinds {
		p.atLastMarker[k.resource] = cmp.Or(m.Seen(k.resource), p.atPreviousMarker[k.resource])
	}
	p.queue.Add(markerRequest)
}

// oldestHandledVersion returns the version up to which every controller has handled the events of a kind. It returns false if the
// version of some controller is not known.
func (c *caches) oldestHandledVersion(k *kind) (sharding.Version, bool) {
	var versions []sharding.Version
	for _, p := range c.progress {
		versions = append(versions, cmp.Or(p.handled[k.resource], k.handledByAll))
	}
	if slices.Contains(versions, "") {
		return "", false
	}
	oldest := slices.MinFunc(versions, func(a, b sharding.Version) int {
		order, _ := membership.Compare(a, b)
		return order
	})
	return oldest, true
}

// resetProgress forgets the progress of all controllers. It is called before the member queues the objects of new Virtual Nodes,
// because the previous owners may not have handled the events of these objects.
func (c *caches) resetProgress() {
	for _, p := range c.progress {
		p.handled = nil
		p.atPreviousMarker = nil
		p.atLastMarker = nil
	}
}

// trackProgress starts to track the progress of the controller that reconciles kind k from queue q.
func (c *caches) trackProgress(p *queueProgress, k *kind, q requestQueue) {
	c.DoWork(func(*sharding.Member) {
		p.kind = k
		p.queue = q
		p.lastMarkerDequeued = true
		p.running = make(map[int]int)
		c.progress = append(c.progress, p)
	})
}

// recordMarkerDequeued records that a controller has taken the marker from its queue.
func (c *caches) recordMarkerDequeued(p *queueProgress) {
	c.DoWork(func(*sharding.Member) {
		p.lastMarkerDequeued = true
		p.markersDequeued++
	})
}
