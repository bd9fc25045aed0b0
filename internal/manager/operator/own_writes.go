package operator

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ownWriteTimeout is how long to wait for a write to appear in the cache. Usually that takes milliseconds. Objects that were created and
// deleted in between never appear.
const ownWriteTimeout = 5 * time.Second

// Write is a write to an object, which the cache may not have yet. The zero value is never awaited.
type Write struct {
	At      time.Time
	Version string    // the resourceVersion after the write
	deleted types.UID // set instead of Version if the object was deleted
}

// Wait returns how long to wait at most for the write to appear in the cache; zero if it has. cached is the object in the cache; nil if
// there is none.
func (w Write) Wait(cached client.Object, now time.Time) time.Duration {
	if w.isIn(cached) {
		return 0
	}
	return max(w.At.Add(ownWriteTimeout).Sub(now), 0)
}

func (w Write) isIn(cached client.Object) bool {
	switch {
	case w.deleted != "":
		return cached == nil || cached.GetUID() != w.deleted
	case cached == nil:
		return false
	}
	c, err := resourceversion.CompareResourceVersion(cached.GetResourceVersion(), w.Version)
	return err != nil || c >= 0
}

// OwnWrites has the last writes of this process that are not in the cache yet, by name. They prevent that a reconcile repeats a write
// because the cache is stale. The zero value is ready to use, also concurrently.
type OwnWrites struct{ writes sync.Map }

// Wrote records a write; obj is the API server's response.
func (o *OwnWrites) Wrote(obj client.Object) {
	o.writes.Store(obj.GetName(), Write{At: time.Now(), Version: obj.GetResourceVersion()})
}

// Deleted records a deletion.
func (o *OwnWrites) Deleted(obj client.Object) {
	o.writes.Store(obj.GetName(), Write{At: time.Now(), deleted: obj.GetUID()})
}

// Wait is Write.Wait for the last write of an object; zero if there was none.
func (o *OwnWrites) Wait(name string, cached client.Object) (left time.Duration) {
	if w, found := o.writes.Load(name); found {
		left = w.(Write).Wait(cached, time.Now())
		if left == 0 {
			o.writes.CompareAndDelete(name, w)
		}
	}
	return left
}
