package watchgroup

import (
	"hash/crc32"
	"maps"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/uuid"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/sharding"
)

// A tracker has what the coordinator remembers of a group: when it saw what, on its own monotonic clock, and its claim. If it is lost,
// members are replaced later, and nothing else happens.
type tracker struct {
	mu sync.Mutex // guards leases, renewals, ended and floor, which event handlers use
	// leases measures how long ago each Lease was renewed.
	leases sharding.LeaseWatch
	// renewals has the newest resourceVersion of each member's Lease.
	renewals map[string]string
	// ended has Pods that have been deleted, with their last status.
	ended map[types.UID]*corev1.Pod
	// floor is the resourceVersion that a list of slices has to have reached: it contains all writes and events that this coordinator
	// knows. If it is "", the list has to be current.
	floor string

	// members has those of the last view.
	members map[string]bool
	// since has when each session was first seen, stopped when each member was first seen without one, and idle when its Lease was first
	// seen without a use.
	since   map[string]sharding.Instant
	stopped map[string]sharding.Instant
	idle    map[string]sharding.Instant
	// counted is when the objects without an owner were counted last, zero if they were not.
	counted sharding.Instant
	// statusAfter is the earliest time for the next write of the group's status, zero unless a member is draining.
	statusAfter sharding.Instant

	claim string
	// decided is set when the coordinator has written slices under its claim. lost counts how often another coordinator has replaced the
	// claim after that, and until is how long this one then leaves the slices alone.
	decided bool
	lost    int
	until   sharding.Instant
}

func newTracker() *tracker {
	return &tracker{
		renewals: make(map[string]string),
		since:    make(map[string]sharding.Instant),
		stopped:  make(map[string]sharding.Instant),
		idle:     make(map[string]sharding.Instant),
		ended:    make(map[types.UID]*corev1.Pod),
		claim:    newClaim(),
	}
}

// trackers has the tracker of each group. Reconciles and event handlers use it concurrently.
type trackers struct {
	mu      sync.Mutex
	byGroup map[types.NamespacedName]*tracker
}

// of returns the tracker of a group, and creates it if there is none.
func (ts *trackers) of(key types.NamespacedName) *tracker {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.byGroup[key] == nil {
		if ts.byGroup == nil {
			ts.byGroup = make(map[types.NamespacedName]*tracker)
		}
		ts.byGroup[key] = newTracker()
	}
	return ts.byGroup[key]
}

// known returns the tracker of a group, nil if there is none.
func (ts *trackers) known(key types.NamespacedName) *tracker {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.byGroup[key]
}

func (ts *trackers) forget(key types.NamespacedName) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	delete(ts.byGroup, key)
}

// newClaim returns a name that no coordinator has used before.
func newClaim() string { return string(uuid.NewUUID()) }

const (
	// yieldBase is how long a coordinator leaves the slices alone when another one has replaced its claim for the first time. The time
	// doubles up to yieldMax. Without it, two coordinators would replace each other's claims and neither would assign anything.
	yieldBase = 500 * time.Millisecond
	yieldMax  = 10 * time.Second
)

// yield returns until when the coordinator leaves the slices alone; a time in the past if it does not. foreign: some slices have another
// claim. A coordinator that has just started replaces other claims at once.
func (t *tracker) yield(foreign bool, now sharding.Instant) sharding.Instant {
	switch {
	case !foreign:
		t.decided = true
		return 0
	case t.decided:
		if now-t.until > time.Minute {
			t.lost = 0
		}
		// The claim gives each coordinator a different time.
		share := float64(crc32.ChecksumIEEE([]byte(t.claim))) / (1 << 32)
		t.until = now + time.Duration((0.5+share)*float64(backoff.Doubled(yieldBase, t.lost, yieldMax)))
		t.decided = false
		t.lost = min(t.lost+1, 10)
	}
	return t.until
}

// renameClaim starts a new claim. Slices with the old one still count as this coordinator's.
func (t *tracker) renameClaim() {
	t.claim = newClaim()
	t.decided = false
}

// older reports whether resourceVersion a is older than b. A version that cannot be parsed is not.
func older(a, b string) bool {
	c, err := resourceversion.CompareResourceVersion(a, b)
	return err == nil && c < 0
}

// saw records a Lease that was read at now. It ignores a state that is older than the last one, as from a cache.
func (t *tracker) saw(record sharding.LeaseRecord, now sharding.Instant) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if older(record.Renewal, t.renewals[record.Member]) {
		return
	}
	t.renewals[record.Member] = record.Renewal
	t.leases.Observe(record, now)
}

// outdated reports whether a newer state of the Lease has been seen.
func (t *tracker) outdated(member string, lease *coordinationv1.Lease) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.renewals[member]
	return last != "" && newer(last, lease.ResourceVersion)
}

// slicesFrom returns the resourceVersion that a list of slices has to have reached, "" for the current one.
func (t *tracker) slicesFrom() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.floor
}

// sawSlices records the resourceVersion of a list of slices, or of a write.
func (t *tracker) sawSlices(version string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.floor == "" || older(t.floor, version) {
		t.floor = version
	}
}

// sawSlice records the resourceVersion of a slice from an event. Before the first list it is ignored: other slices may be newer.
func (t *tracker) sawSlice(version string) {
	if t.slicesFrom() != "" {
		t.sawSlices(version)
	}
}

// forgetSlices makes the next list of slices current, because the resourceVersion of the last write is not known.
func (t *tracker) forgetSlices() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.floor = ""
}

// sawEnd records a Pod that has been deleted.
func (t *tracker) sawEnd(pod *corev1.Pod) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended[pod.UID] = pod
}

// session returns who holds the member's Lease at now, "" if it has expired.
func (t *tracker) session(member string, now sharding.Instant) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leases.Session(member, now)
}

func (t *tracker) nextExpiry(now sharding.Instant) (sharding.Instant, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leases.NextExpiry(now)
}

func (t *tracker) endedPods() map[types.UID]*corev1.Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.ended)
}

// first returns when key was first seen: now, if it has not been recorded yet.
func first(seen map[string]sharding.Instant, key string, now sharding.Instant) sharding.Instant {
	if _, ok := seen[key]; !ok {
		seen[key] = now
	}
	return seen[key]
}

// prune forgets members, sessions and Pods that are not in the view any more.
func (t *tracker) prune(v *view) {
	members := make(map[string]bool)
	sessions := make(map[string]bool)
	pods := make(map[types.UID]bool)
	for id, m := range v.members {
		members[id] = true
		sessions[m.state.Session] = true
		if m.lease != nil {
			pods[types.UID(m.lease.Annotations[lbv1alpha1.AnnotationPodUID])] = true
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range t.members {
		if !members[id] {
			t.leases.Forget(id)
			delete(t.renewals, id)
			delete(t.stopped, id)
			delete(t.idle, id)
		}
	}
	t.members = members
	maps.DeleteFunc(t.since, func(session string, _ sharding.Instant) bool { return !sessions[session] })
	maps.DeleteFunc(t.ended, func(uid types.UID, _ *corev1.Pod) bool { return !pods[uid] })
}

// A timer has the next time to reconcile a group.
type timer struct {
	now  sharding.Instant
	next time.Duration // from now; zero: never
}

// at asks for a reconcile at the given time, or at once if it has passed.
func (t *timer) at(moment sharding.Instant) {
	d := max(moment-t.now, time.Millisecond)
	if t.next == 0 || d < t.next {
		t.next = d
	}
}
