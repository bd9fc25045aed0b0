package drain

import (
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// assumeEvictedFor is how long a pod counts as evicted after an attempt to evict it. The view may lag behind, and an eviction that timed out
// may still succeed.
const assumeEvictedFor = time.Minute

// recentEvictions remembers the pods that the Drainer has recently tried to evict, because the view may not show these evictions yet.
type recentEvictions struct {
	// inFlight is the set of pods whose eviction has no result yet.
	inFlight map[types.UID]bool
	// expiresAt is when the record of each pod's last eviction expires. A pod gets an entry when the eviction call returns.
	expiresAt map[types.UID]time.Time
	// failed is true for a pod whose last eviction has returned an error. Such a pod may keep running.
	failed map[types.UID]bool
}

func newRecentEvictions() recentEvictions {
	return recentEvictions{inFlight: map[types.UID]bool{}, expiresAt: map[types.UID]time.Time{}, failed: map[types.UID]bool{}}
}

func (e recentEvictions) recordStart(pods []*corev1.Pod) {
	for _, pod := range pods {
		e.inFlight[pod.UID] = true
	}
}

// recordResult records the result of an attempt to evict the pods. It also removes expired entries.
func (e recentEvictions) recordResult(pods []*corev1.Pod, err error, now time.Time) {
	maps.DeleteFunc(e.expiresAt, func(_ types.UID, expiresAt time.Time) bool { return !now.Before(expiresAt) })
	maps.DeleteFunc(e.failed, func(uid types.UID, _ bool) bool { return e.expiresAt[uid].IsZero() })
	for _, pod := range pods {
		delete(e.inFlight, pod.UID)
		e.failed[pod.UID] = err != nil
		e.expiresAt[pod.UID] = now.Add(assumeEvictedFor)
	}
}

// wasAttempted reports whether an eviction of the pod is in flight, or has recently returned with any result.
func (e recentEvictions) wasAttempted(pod *corev1.Pod, now time.Time) bool {
	return e.inFlight[pod.UID] || now.Before(e.expiresAt[pod.UID])
}

// isEvicted reports whether an eviction of the pod is in flight, or has recently succeeded.
func (e recentEvictions) isEvicted(pod *corev1.Pod, now time.Time) bool {
	recentlySucceeded := now.Before(e.expiresAt[pod.UID]) && !e.failed[pod.UID]
	return e.inFlight[pod.UID] || recentlySucceeded
}
