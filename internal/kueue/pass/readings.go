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

// This file keeps what was read from a workload for later passes, until the workload or one of the inputs changes.

// unusedReading is how long a reading is kept that no pass uses, as its workload has ended or was deleted.
const unusedReading = 2 * time.Minute

// readings has at most one reading for each workload.
type readings struct {
	byUID map[types.UID]*reading
	// snapshots counts the snapshots, and swept is when unused readings were last dropped.
	snapshots int
	swept     time.Time
}

// reading has the parts that were read from one version of a workload. They must not be changed.
type reading struct {
	version string
	inputs  []usedInput
	// validIn is the number of the last snapshot that has used it, and usedSinceSweep is cleared by each sweep.
	validIn        int
	usedSinceSweep bool

	course  flavorfallback.Course
	podSets parts[podSetsKey, readPodSets]
	// choices are by ClusterQueue, and promises by check.
	choices  parts[string, readChoices]
	promises parts[string, readPromise]
}

// parts is a map with a few entries.
type parts[K comparable, V any] []part[K, V]

type part[K comparable, V any] struct {
	key   K
	value V
}

func (c *cluster) keepReadingsIn(m *Memory) {
	c.inputs = newInputs(c)
	c.readings = &m.readings
	c.readings.begin(c.Now)
}

// begin starts the next snapshot.
func (all *readings) begin(now time.Time) {
	all.snapshots++
	if now.Sub(all.swept).Abs() < unusedReading {
		return
	}
	all.swept = now
	maps.DeleteFunc(all.byUID, func(_ types.UID, r *reading) bool { return !r.usedSinceSweep })
	for _, r := range all.byUID {
		r.usedSinceSweep = false
	}
}

// readingOf returns what has been read from a workload and still holds.
func (c *cluster) readingOf(wl *kueue.Workload) *reading {
	all := c.readings
	r := all.byUID[wl.UID]
	isOutdated := func(used usedInput) bool { return c.inputs.version(used.input) != used.version }
	if r == nil || r.version != wl.ResourceVersion || (r.validIn != all.snapshots && slices.ContainsFunc(r.inputs, isOutdated)) {
		r = &reading{version: wl.ResourceVersion, course: flavorfallback.Of(wl)}
		if r.isKept() && wl.UID != "" {
			all.byUID[wl.UID] = r
		}
	}
	r.validIn = all.snapshots
	r.usedSinceSweep = true
	return r
}

// isKept is false for a workload that no API server has stored. Nothing would show that it has changed.
func (r *reading) isKept() bool { return r.version != "" }

// readOnce returns one of the parts of a reading, and calls read if it is missing. read may use the workload, the setup, the spec of the
// queue and cluster.inputs. It must not use the time, or anything else of the snapshot.
func readOnce[K comparable, V any](c *cluster, r *reading, known *parts[K, V], key K, queue string, read func() V) *V {
	for i := range *known {
		if p := &(*known)[i]; p.key == key {
			return &p.value
		}
	}
	c.inputs.notedIn = r
	c.inputs.note(inputSetup, "")
	c.inputs.note(inputQueue, queue)
	value := read()
	c.inputs.notedIn = nil
	*known = append(*known, part[K, V]{key: key, value: value})
	return &(*known)[len(*known)-1].value
}

// courseOf is flavorfallback.Of.
func (c *cluster) courseOf(wl *kueue.Workload) flavorfallback.Course {
	return c.readingOf(wl).course.Clone()
}

// readChoices has the choices that a workload is allowed in a queue, and the assigned one, which is empty without an admission.
type readChoices struct {
	allowed  []flavors.Choice
	excluded []flavors.Excluded
	assigned flavors.Choice
}

// choicesIn returns the choices of a workload in a queue.
func (c *cluster) choicesIn(queue string, it *item) *readChoices {
	r := c.readingOf(it.object)
	return readOnce(c, r, &r.choices, queue, queue, func() (out readChoices) {
		q, _ := queueOf(c, queue)
		out.allowed, out.excluded = choicesFor(q, it, &r.course)
		if admission := it.object.Status.Admission; admission != nil {
			out.assigned = flavors.Assigned(admission, q)
		}
		return out
	})
}
