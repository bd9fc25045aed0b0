package pass

import (
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
)

// This file caches what was read from a workload for later passes, until the workload or one of the inputs changes.

// cacheTTL is how long an entry is kept that no pass uses, as its workload has ended or was deleted.
const cacheTTL = 2 * time.Minute

// workloadCache has at most one entry for each workload.
type workloadCache struct {
	byUID map[types.UID]*cachedWorkload
	// snapshots counts the snapshots, and swept is when unused entries were last dropped.
	snapshots int
	swept     time.Time
}

// cachedWorkload has the parts that were read from one version of a workload. They must not be changed.
type cachedWorkload struct {
	version string
	inputs  []usedInput
	// validIn is the number of the last snapshot that has used it, and usedSinceSweep is cleared by each sweep.
	validIn        int
	usedSinceSweep bool

	fallbackState flavorfallback.State
	podSets       parts[podSetsKey, readPodSets]
	// choices are by ClusterQueue, and reservations by check.
	choices      parts[string, readChoices]
	reservations parts[string, storedReservation]
}

// parts is a map with a few entries.
type parts[K comparable, V any] []part[K, V]

type part[K comparable, V any] struct {
	key   K
	value V
}

func (c *cluster) useCacheOf(m *Memory) {
	c.inputs = newInputs(c)
	c.workloadCache = &m.workloadCache
	c.workloadCache.begin(c.Now)
}

// begin starts the next snapshot.
func (cache *workloadCache) begin(now time.Time) {
	cache.snapshots++
	if now.Sub(cache.swept).Abs() < cacheTTL {
		return
	}
	cache.swept = now
	maps.DeleteFunc(cache.byUID, func(_ types.UID, cached *cachedWorkload) bool { return !cached.usedSinceSweep })
	for _, cached := range cache.byUID {
		cached.usedSinceSweep = false
	}
}

// cachedWorkloadOf returns the cache entry of a workload. It replaces the entry if that is outdated.
func (c *cluster) cachedWorkloadOf(wl *kueue.Workload) *cachedWorkload {
	cache := c.workloadCache
	cached := cache.byUID[wl.UID]
	isOutdated := func(used usedInput) bool { return c.inputs.version(used.input) != used.version }
	if cached == nil || cached.version != wl.ResourceVersion || (cached.validIn != cache.snapshots && slices.ContainsFunc(cached.inputs, isOutdated)) {
		cached = &cachedWorkload{version: wl.ResourceVersion, fallbackState: flavorfallback.Of(wl)}
		if cached.isCacheable() && wl.UID != "" {
			cache.byUID[wl.UID] = cached
		}
	}
	cached.validIn = cache.snapshots
	cached.usedSinceSweep = true
	return cached
}

// isCacheable is false for a workload that no API server has stored. Nothing would show that it has changed.
func (cached *cachedWorkload) isCacheable() bool { return cached.version != "" }

// readOnce returns one of the parts of a cachedWorkload, and calls read if it is missing. read may use the workload, the setup, the spec of the
// queue and cluster.inputs. It must not use the time, or anything else of the snapshot.
func readOnce[K comparable, V any](c *cluster, cached *cachedWorkload, known *parts[K, V], key K, queue string, read func() V) *V {
	for i := range *known {
		if p := &(*known)[i]; p.key == key {
			return &p.value
		}
	}
	c.inputs.current = cached
	c.inputs.note(inputSetup, "")
	c.inputs.note(inputQueue, queue)
	value := read()
	c.inputs.current = nil
	*known = append(*known, part[K, V]{key: key, value: value})
	return &(*known)[len(*known)-1].value
}

// fallbackStateOf is flavorfallback.Of.
func (c *cluster) fallbackStateOf(wl *kueue.Workload) flavorfallback.State {
	return c.cachedWorkloadOf(wl).fallbackState.Clone()
}

// readChoices has the choices that a workload is allowed in a queue, and the assigned one, which is empty without an admission.
type readChoices struct {
	allowed  []flavors.Choice
	excluded []flavors.Excluded
	assigned flavors.Choice
}

// choicesIn returns the choices of a workload in a queue.
func (c *cluster) choicesIn(queue string, it *item) *readChoices {
	cached := c.cachedWorkloadOf(it.object)
	return readOnce(c, cached, &cached.choices, queue, queue, func() (out readChoices) {
		q, _ := queueOf(c, queue)
		out.allowed, out.excluded = choicesFor(q, it, &cached.fallbackState)
		if admission := it.object.Status.Admission; admission != nil {
			out.assigned = flavors.Assigned(admission, q)
		}
		return out
	})
}
