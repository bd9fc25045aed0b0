package podneeds

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// Rollup adds up a cluster's demand to a few rows, one for each profile. The caller reports every change to requests, pods, nodes and
// DaemonSets, in any order and any number of times, and the result is always the same as a count from scratch. A change costs O(1), unless
// a node becomes managed or stops being managed, or the first rule names a set or the last one goes: then it costs O(pods of the node or
// set). A Snapshot costs O(profiles), plus the pods in sets that the planner cannot locate. The order matters in one case: if the rules of
// a namespace name more sets than its limit, the later ones are left out.
//
// IsManaged defines which nodes are managed. A request that is owned by a Pod counts while the pod
// exists, has not ended, is not terminating, and has no node or a managed one. A request without such an owner counts until it is deleted.
// A bound pod without a request counts with its own profile while its node is managed. Mirror pods and DaemonSet pods never count.
// A bound pod counts with the zones of its volumes, and with its requests after an in-place resize. A pod whose volume is being
// provisioned counts as bound to the node that the scheduler has chosen. So does a pod that waits for its victims: see CountPreemptorsAt.
// The pod of a StatefulSet that is evicted from a reclaimed node counts until it is gone. A pod that is about to take over a request of
// its booking counts only by that request.
//
// Requests are written at a limited rate, so the autoscaler would see a burst of pods in parts. Therefore, once one pod has
// a request, pods without one count too if they have the same profile, namespace and scheduler, and the scheduler could not
// place one of them. They do not count if a ResourceQuota limits the number of requests, or if they have a local volume.
//
// SetCountsOnAllNodes changes these rules for an autoscaler whose nodes cannot be told from others.
//
// A Rollup is not safe for concurrent use. It keeps references to the labels and selectors of the objects that it is given.
type Rollup struct {
	// countsOnAllNodes is the value of SetCountsOnAllNodes.
	countsOnAllNodes bool

	rows     map[string]*row
	requests map[types.NamespacedName]*request
	pods     map[types.NamespacedName]*pod
	// byUID has the owners of requests. An owner may be known before its pod is.
	byUID map[objectID]*owner
	nodes map[string]*node
	// quotas has, by namespace, the names of the ResourceQuotas that limit the number of requests.
	quotas map[string]sets.Set[string]
	// budgets has the selectors and the counts of the PodDisruptionBudgets.
	budgets  map[types.NamespacedName]*policyv1.PodDisruptionBudget
	headroom map[types.NamespacedName]*headroom
	// headroomPods counts the replicas of headroom by namespace.
	headroomPods counter[string]
	daemons      daemons
	mirrorPods   mirrorPods
	sets         *podSets
	views        views
	attempts     attempts
	evictions    evictions
	bookings     bookings
	running      running
	provisioning provisioning
	preemptions  preemptions
	pinning      pinning
	// features has the pods that need declared features of their node.
	features map[*pod][]string
	// surveyEpoch changes with everything that may affect the survey of any node.
	surveyEpoch uint64
	// podsWithRules is the count of all rows that have a hard rule between pods.
	podsWithRules int32
	version       uint64
}

// objectID identifies a pod or DaemonSet. It includes the namespace, as owner references are valid only within one.
type objectID struct {
	namespace string
	uid       types.UID
}

// row is a profile and its counts. It exists while any object has the profile, even if none counts.
type row struct {
	id      string
	size    int
	profile Profile
	refs    int
	count   int32
	pending int32
	// headroom is the part of count that is not pods.
	headroom int32
	// booked is the part of count that is requests of a booking, which no pod has taken over.
	booked int32
	// early: the last Snapshot did not include the row, as its booking was not written completely.
	early bool
	// minCounts counts by Group.MinCount, which is not part of a profile's ID.
	minCounts counter[int32]
	// volumes counts by the number of own volumes.
	volumes counter[int32]
	// namespaces counts by namespace.
	namespaces counter[string]
	// namespaceList is the result of listNamespaces. It is nil after a change of the counts.
	namespaceList []string
	queues        map[queue]*waiting
	// omitted: the last Snapshot did not include the row.
	omitted bool
	// hasRules: it has a hard rule between pods.
	hasRules bool
	// ownSets is profile.ownSets().
	ownSets []string
	// podless counts by namespace the part of count whose labels are unknown: headroom, and requests without a pod.
	podless counter[string]
	// shares counts its other pods by set.
	shares counter[rowShare]
	// origins counts its pods by the rows of their own profiles, if it has rules.
	origins counter[*row]
}

// counter counts by key. Keys with a count of zero are removed.
type counter[K comparable] map[K]int32

func (t counter[K]) add(key K, n int32) {
	t[key] += n
	if t[key] == 0 {
		delete(t, key)
	}
}

// highest returns the highest key, but at least 0.
func highest(t counter[int32]) (most int32) {
	for key := range t {
		most = max(most, key)
	}
	return most
}

// queue identifies the pods of one namespace and scheduler.
type queue struct{ namespace, scheduler string }

// waiting counts the pods of a row and queue that have no node. Those without a request count as demand if another pod has a
// request, and if the scheduler could not place one of them.
type waiting struct {
	requested     int32 // requests of pods that have not ended
	unschedulable int32 // pods without a node that the scheduler could not place
	unrequested   int32 // pods without a node and without a request
	counted       contribution
}

// listing is where a pod or a request is counted in its row, besides its contribution.
type listing struct {
	row                                   *row
	queue                                 queue
	requested, unschedulable, unrequested bool // see waiting
}

type request struct {
	key      types.NamespacedName
	owner    *owner // nil if no Pod owns it
	row      *row   // nil if the request is invalid
	minCount int32
	// booked: a booking has written it. heldBy names that booking, until a pod takes the request over.
	booked  bool
	heldBy  []bookingID
	counted contribution
	listed  listing
}

type pod struct {
	key                   types.NamespacedName
	owner                 *owner
	ofNode                bool  // a mirror or DaemonSet pod
	row                   *row  // nil if ofNode, or if the profile is invalid
	node                  *node // nil while unbound; but see provisioning and preemptions
	ended                 bool  // terminal, released, or terminating; but see awaitsReplacement
	terminal, terminating bool
	controlled            bool // it has a controller
	wish                  podspread.SpreadRules
	daemonSet             objectID // the DaemonSet that controls it, if any
	terms                 eviction.Pod
	servingIndex          int       // in evictions.serving, if terms.Serves()
	protected             time.Time // see ProtectedUntil
	created, started      int64     // in Unix seconds; started is 0 until the kubelet has accepted the pod
	labels                map[string]string
	scheduler             string
	ephemeralVolumes      int32
	bookings              []bookingID
	// see schedulingState
	waits, unschedulable bool
	counted              contribution
	listed               listing
	daemon               *daemonSize // nil unless it counts for a DaemonSet
	attempt              *podAttempt
	countedAttempt       *rowAttempt
	// takes is what a bound pod takes of its node, if it has neither a row nor a daemon. A mirror pod is such a pod.
	takes *Profile
	// granted are its requests if it may have been resized. runningRow is its last result of running.rowOf.
	granted    capacity.Resources
	runningRow *row
	// awaitedClaims are its claims until it is bound.
	awaitedClaims []string
	// gang is nil for most pods.
	gang *GangMember
	member
}

// owner connects a pod and its requests by UID. Either of them may be known first.
type owner struct {
	id       objectID
	pod      *pod
	requests []*request // sorted by key; only the first counts
}

// contribution is what an object has added to a row, so that exactly that can be subtracted again.
type contribution struct {
	row       *row
	namespace string
	pods      int32
	pending   bool
	headroom  bool
	podless   bool
	booked    bool
	minCount  int32
	volumes   int32
}

// NewRollup returns an empty roll-up.
func NewRollup() *Rollup {
	r := &Rollup{
		evictions:    newEvictions(),
		running:      newRunning(),
		preemptions:  newPreemptions(),
		pinning:      pinning{templates: map[eviction.Workload]*Profile{}},
		provisioning: provisioning{chosen: map[types.NamespacedName]string{}, users: podsBy[types.NamespacedName]{}},
		bookings:     bookings{held: counter[bookingID]{}, pods: map[bookingID]sets.Set[*pod]{}},
		attempts:     newAttempts(),
		mirrorPods:   mirrorPods{sizes: map[*pod]string{}},
		features:     map[*pod][]string{},
		rows:         map[string]*row{},
		requests:     map[types.NamespacedName]*request{},
		pods:         map[types.NamespacedName]*pod{},
		byUID:        map[objectID]*owner{},
		nodes:        map[string]*node{},
		quotas:       map[string]sets.Set[string]{},
		budgets:      map[types.NamespacedName]*policyv1.PodDisruptionBudget{},
		headroom:     map[types.NamespacedName]*headroom{}, headroomPods: counter[string]{},
		daemons: daemons{byName: map[types.NamespacedName]*daemonSet{}, byID: map[objectID]*daemonSet{}, pending: pendingDaemons{}},
	}
	r.sets = newPodSets(r.pods)
	r.views = views{nodes: r.nodes, byID: map[string]*view{}}
	r.daemons.sets = r.sets
	return r
}

// UpsertRequest adds or updates a request. It returns a *FieldError if the request is invalid: neither the request nor its pod counts then.
func (r *Rollup) UpsertRequest(cr *fleetv1alpha1.CapacityRequest) error {
	key := types.NamespacedName{Namespace: cr.Namespace, Name: cr.Name}
	profile, err := ProfileOf(cr)
	uid := podOwner(cr)
	req := r.requests[key]
	if req != nil && req.owner.uid() != uid {
		// It is another object with the same name.
		r.DeleteRequest(key)
		req = nil
	}
	if req == nil {
		req = &request{key: key}
		r.requests[key] = req
		if uid != "" {
			req.owner = r.ownerOf(objectID{namespace: cr.Namespace, uid: uid})
			req.owner.requests = append(req.owner.requests, req)
			slices.SortFunc(req.owner.requests, func(a, b *request) int { return compareNames(a.key, b.key) })
		}
	}
	old := req.row
	req.row = nil
	req.minCount = 0
	if err == nil {
		req.row, err = r.acquire(profile)
	}
	if profile.Group != nil {
		req.minCount = profile.Group.MinCount
	}
	req.booked = cr.Labels[labelBooking] != ""
	for _, p := range r.bookings.hold(req, bookingHolding(cr)) {
		r.recount(p.owner)
	}
	if req.owner != nil {
		r.recount(req.owner)
		if req.owner.pod.withheld() {
			r.version++ // its gang may have waited for this request
		}
	} else {
		r.count(&req.counted, contribution{row: req.row, namespace: cr.Namespace, pods: 1, minCount: req.minCount, podless: true, booked: req.booked})
	}
	r.release(old)
	return err
}

// DeleteRequest removes a request if it is known.
func (r *Rollup) DeleteRequest(key types.NamespacedName) {
	req := r.requests[key]
	if req == nil {
		return
	}
	delete(r.requests, key)
	for _, p := range r.bookings.hold(req, nil) {
		r.recount(p.owner)
	}
	r.count(&req.counted, contribution{})
	r.list(&req.listed, listing{})
	r.release(req.row)
	if o := req.owner; o != nil {
		o.requests = slices.DeleteFunc(o.requests, func(other *request) bool { return other == req })
		r.recount(o)
		r.forget(o)
	}
}

// UpsertPod adds or updates a pod. A pod with the same name and another UID replaces the previous one. It returns a
// *FieldError if the pod's profile is invalid: the pod counts only if it has a request then.
func (r *Rollup) UpsertPod(p *corev1.Pod) error {
	key := types.NamespacedName{Namespace: p.Namespace, Name: p.Name}
	id := objectID{namespace: p.Namespace, uid: uidOf(p)}
	known := r.pods[key]
	if known != nil && known.owner.id != id {
		r.DeletePod(key)
		known = nil
	}
	if known == nil {
		o := r.ownerOf(id)
		if o.pod != nil {
			r.DeletePod(o.pod.key)
			o = r.ownerOf(id)
		}
		known = &pod{key: key, owner: o, labels: p.Labels}
		o.pod = known
		r.pods[key] = known
		r.sets.add(known)
	}
	_, released := p.Annotations[fleetv1alpha1.AnnotationReleased] // its successor counts instead
	known.ended = IsTerminal(p) || released || (p.DeletionTimestamp != nil && !awaitsReplacement(p))
	known.scheduler = p.Spec.SchedulerName
	known.protected = ProtectedUntil(p)
	known.terminal = IsTerminal(p)
	known.terminating = p.DeletionTimestamp != nil
	known.daemonSet = objectID{}
	if IsDaemonPod(p) {
		known.daemonSet = objectID{namespace: p.Namespace, uid: metav1.GetControllerOfNoCopy(p).UID}
	}
	known.controlled = metav1.GetControllerOfNoCopy(p) != nil
	known.ephemeralVolumes = int32(len(eviction.EphemeralClaims(p)))
	rules := rulesOf(p)
	r.sets.update(known, p.Labels, &rules)
	known.waits, known.unschedulable = schedulingState(p)
	last := known.daemon
	known.daemon = r.daemons.add(p)
	r.daemons.remove(last, known.node)
	r.daemons.changePending(r.daemons.pending.upsert(key, p))
	var err error
	var terms eviction.Pod
	old := known.row
	known.row = nil
	known.ofNode = IsDaemonPod(p) || IsMirrorPod(p)
	if !known.ofNode {
		known.row, err = r.acquire(profileOf(eviction.WithoutKueuePlacement(p), &rules))
		terms = eviction.Of(p).WithGang(known.gangMember().Gang != "")
	}
	known.takes = nil
	if known.row == nil && known.daemon == nil && p.Spec.NodeName != "" {
		known.takes = new(takenBy(p))
	}
	r.mirrorPods.set(known, IsMirrorPod(p))
	r.setFeatures(known, FeaturesOf(&p.Spec))
	known.attempt = r.attempts.of(p, known)
	r.running.remove(known)
	known.created = p.CreationTimestamp.Unix()
	known.started = 0
	if p.Status.StartTime != nil {
		known.started = p.Status.StartTime.Unix()
	}
	r.evictions.forgetOutage(known)
	r.evictions.set(known, terms)
	r.evictions.noteOutage(known, p)
	known.wish = podspread.SpreadRules{}
	if known.row != nil {
		known.wish = SpreadRulesOf(p, &known.row.profile, &terms).Unfiltered()
	}
	r.running.add(known, p)
	r.bookings.join(known, bookingsOf(p))
	if isNewVictim := r.preemptions.set(known, p); isNewVictim {
		r.version++ // a pending pod may now wait for it
	}
	r.bind(known, r.provisioning.follow(known, p))
	r.recount(known.owner)
	r.release(old)
	return err
}

// DeletePod removes a pod if it is known.
func (r *Rollup) DeletePod(key types.NamespacedName) {
	p := r.pods[key]
	if p == nil {
		return
	}
	delete(r.pods, key)
	r.daemons.remove(p.daemon, p.node)
	r.daemons.changePending(r.daemons.pending.delete(key))
	r.mirrorPods.set(p, false)
	r.setFeatures(p, nil)
	r.sets.remove(p)
	r.count(&p.counted, contribution{})
	r.list(&p.listed, listing{})
	r.attempts.count(p, nil)
	r.bind(p, "")
	r.provisioning.setClaims(p, nil)
	r.preemptions.remove(p)
	r.running.remove(p)
	r.running.setRow(r, p, nil)
	r.evictions.forgetOutage(p)
	r.evictions.set(p, eviction.Pod{})
	r.bookings.join(p, nil)
	r.release(p.row)
	p.owner.pod = nil
	r.recount(p.owner)
	r.forget(p.owner)
}

// UpsertDaemonSet adds or updates a DaemonSet. It returns a *FieldError if the DaemonSet is invalid: it does not count then.
func (r *Rollup) UpsertDaemonSet(ds *appsv1.DaemonSet) error { return r.daemons.upsert(ds) }

// DeleteDaemonSet removes a DaemonSet if it is known.
func (r *Rollup) DeleteDaemonSet(key types.NamespacedName) { r.daemons.delete(key) }
