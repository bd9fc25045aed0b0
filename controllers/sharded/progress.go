package sharded

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// A member reports in its Lease the resourceVersion up to which it has handled all events. After a handoff, the next owner reconciles
// objects with a newer version first. To find that version, the member regularly adds a marker request to each controller's queue, and
// remembers the resourceVersions of its caches at that moment.

// markerRequest is a request for no object that measures the progress of a queue. When it is dequeued, all earlier requests have been dequeued
// too, except for delayed requests and those with a lower priority. No namespace can have its name.
var markerRequest = reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "progress marker"}}

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// queueProgress tracks how far one controller has processed its queue. The member's lock guards it.
type queueProgress struct {
	kind  *kind
	queue requestQueue

	// versionsAtLastMarker holds the resourceVersion that each cache had when the last marker request was queued.
	versionsAtLastMarker sharding.Versions
	// versionsAtPreviousMarker holds the resourceVersion that each cache had when the second-to-last marker request was queued.
	versionsAtPreviousMarker sharding.Versions
	// handledVersions holds the resourceVersion that each cache had when the third-to-last marker request was queued. The member reports
	// only these versions as handled, because event handlers may still be running for newer ones.
	handledVersions sharding.Versions

	// lastMarkerDequeued is true if the last marker has left the queue.
	lastMarkerDequeued bool
	// markersDequeued counts the markers that have left the queue.
	markersDequeued int
	// runningReconciles counts the running reconciles, grouped by how many markers had been dequeued when each one started. This shows
	// whether a reconcile from before the last marker is still running.
	runningReconciles map[int]int
}

// isDoneUpToLastMarker reports whether all requests that were queued before the last marker request have been reconciled.
func (p *queueProgress) isDoneUpToLastMarker() bool {
	for markersAtStart := range p.runningReconciles {
		if markersAtStart < p.markersDequeued {
			return false
		}
	}
	return p.lastMarkerDequeued
}

// Handled implements membership.Caches. It returns the resourceVersions up to which all controllers have handled all events. It also adds a
// new marker request to each queue that has been processed up to its last one.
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
	for resource, lw := range c.listWatches {
		if version, ok := c.oldestHandledVersion(lw); ok {
			handled[resource] = version
		}
	}
	return handled
}

// addMarker adds a marker to the queue of a controller, and remembers the current versions of the caches.
func (c *caches) addMarker(m *sharding.Member, p *queueProgress) {
	p.handledVersions = p.versionsAtPreviousMarker
	p.versionsAtPreviousMarker = p.versionsAtLastMarker
	p.versionsAtLastMarker = make(sharding.Versions)
	p.lastMarkerDequeued = false
	for resource := range c.listWatches {
		p.versionsAtLastMarker[resource] = cmp.Or(m.Seen(resource), p.versionsAtPreviousMarker[resource])
	}
	p.queue.Add(markerRequest)
}

// oldestHandledVersion returns the resourceVersion up to which every controller has handled the events of a watch. It returns false if that
// version is unknown for at least one controller.
func (c *caches) oldestHandledVersion(lw *listWatch) (sharding.Version, bool) {
	var versions []sharding.Version
	for _, p := range c.progress {
		versions = append(versions, cmp.Or(p.handledVersions[lw.resource], lw.handledByAll))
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
		p.handledVersions = nil
		p.versionsAtPreviousMarker = nil
		p.versionsAtLastMarker = nil
	}
}

// trackProgress starts tracking the work queue q of a controller that reconciles kind k.
func (c *caches) trackProgress(p *queueProgress, k *kind, q requestQueue) {
	c.DoWork(func(*sharding.Member) {
		p.kind = k
		p.queue = q
		p.lastMarkerDequeued = true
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
