package podneeds

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// SetCountsOnAllNodes selects the rules for an autoscaler that may not label its nodes, and reports whether that is a change.
//
// Any node may then be the autoscaler's. So the request of a bound pod counts on every node, until the pod is terminal or gone. A pending pod
// counts only once it has a request: without one, it would stop counting when it is bound to the node that was launched for it.
func (r *Rollup) SetCountsOnAllNodes(all bool) (changed bool) {
	if r.countsOnAllNodes == all {
		return false
	}
	r.countsOnAllNodes = all
	for _, o := range r.byUID {
		r.recount(o)
	}
	return true
}

func (r *Rollup) recount(o *owner) {
	p := o.pod
	eligible := p != nil && !p.withheld() && !r.bookings.standFor(p) && !r.running.isStranded(p)
	lives := eligible && p.needsRoom()
	running := r.running.rowOf(r, o)
	defer r.running.setRow(r, p, running)
	minCount := p.gangMember().MinCount
	for i, req := range o.requests {
		var counted contribution
		var listed listing
		if lives && minCount == 0 {
			listed = listing{row: req.row, queue: p.queue(), requested: true}
		}
		if i == 0 && eligible && r.requestCounts(p) {
			counted = contribution{row: cmp.Or(running, req.row), namespace: req.key.Namespace, pods: 1, pending: lives && p.node == nil,
				minCount: cmp.Or(minCount, req.minCount)}
		}
		if p != nil {
			counted.volumes = r.ownVolumes(p)
		}
		r.count(&req.counted, counted)
		r.list(&req.listed, listed)
	}
	if p == nil {
		return
	}
	if p.node != nil {
		p.node.invalidate()
	}
	r.evictions.listings.forget(p.terms.Workload)
	var counted contribution
	var listed listing
	requested := len(o.requests) > 0
	switch {
	case !lives:
	case p.node == nil && !r.countsOnAllNodes && p.waits && minCount == 0 && !r.running.pinned(p):
		listed = listing{row: p.row, queue: p.queue(), unschedulable: p.unschedulable, unrequested: !requested}
	case p.node.managed() && !requested:
		counted = contribution{row: cmp.Or(running, p.row), namespace: p.key.Namespace, pods: 1, minCount: minCount, volumes: r.ownVolumes(p)}
	}
	r.count(&p.counted, counted)
	r.list(&p.listed, listed)
	var pendingIn *row
	if lives && requested && p.node == nil {
		pendingIn = p.countedIn()
	}
	r.attempts.count(p, pendingIn)
	at := p.currentPresence()
	if at != p.presence && r.NeedsSurvey() {
		r.version++
	}
	r.daemons.changePending(at != p.presence && len(r.daemons.pending) > 0)
	r.sets.place(p, at)
}

// requestCounts reports whether the request of a pod counts, given the pod's state and its node.
func (r *Rollup) requestCounts(p *pod) bool {
	switch {
	case p.node == nil:
		return p.needsRoom()
	case r.countsOnAllNodes:
		return !p.terminal
	default:
		return p.node.managed() && p.needsRoom()
	}
}

// ownVolumes counts the claims that only one node can use. Replicas share their other claims, so a node attaches these only once.
func (r *Rollup) ownVolumes(p *pod) int32 {
	return p.ephemeralVolumes + int32(p.terms.ExclusiveClaims(r.evictions.cluster))
}

// needsRoom reports whether the pod has not ended, or stands for the successor that it gets after its node was lost.
func (p *pod) needsRoom() bool { return !p.ended && (p.controlled || !p.node.lost()) }

func (p *pod) queue() queue { return queue{namespace: p.key.Namespace, scheduler: p.scheduler} }

// list replaces an object's listing. A listing without a row is empty.
func (r *Rollup) list(last *listing, next listing) {
	if next.row == nil {
		next = listing{}
	}
	if *last == next {
		return
	}
	before := *last
	*last = next
	before.add(-1)
	next.add(1)
	for _, l := range []listing{before, next} {
		if l.row != nil {
			r.countWaiting(l.row, l.queue)
		}
	}
}

func (l *listing) add(n int32) {
	if l.row == nil {
		return
	}
	w := entryOf(l.row.queues, l.queue, waiting{})
	if l.requested {
		w.requested += n
	}
	if l.unschedulable {
		w.unschedulable += n
	}
	if l.unrequested {
		w.unrequested += n
	}
}

// countWaiting updates the contribution of the pods in a queue that have no request.
func (r *Rollup) countWaiting(w *row, q queue) {
	waiting := w.queues[q]
	if waiting == nil {
		return
	}
	var counted contribution
	if waiting.requested > 0 && waiting.unschedulable > 0 && r.quotas[q.namespace].Len() == 0 {
		counted = contribution{row: w, namespace: q.namespace, pods: waiting.unrequested, pending: true}
	}
	r.count(&waiting.counted, counted)
	if waiting.requested+waiting.unschedulable+waiting.unrequested == 0 {
		delete(w.queues, q)
	}
}

// countsUnrequested reports whether the pods in a queue that have no request are part of the demand. The row has to list a pod of the queue.
func (w *row) countsUnrequested(q queue) bool { return w.queues[q].counted.pods > 0 }

// count replaces an object's contribution. A contribution without a row or pods is empty.
func (r *Rollup) count(last *contribution, next contribution) {
	if next.row == nil || next.pods == 0 {
		next = contribution{}
	}
	if *last == next {
		return
	}
	last.add(-last.pods)
	next.add(next.pods)
	r.podsWithRules += next.withRules() - last.withRules()
	*last = next
	r.version++
}

// withRules returns the number of its pods if they have a hard rule between pods, else 0.
func (c *contribution) withRules() int32 {
	if c.row == nil || !c.row.hasRules {
		return 0
	}
	return c.pods
}

// add adds n pods to the row.
func (c *contribution) add(n int32) {
	if c.row == nil {
		return
	}
	c.row.count += n
	if c.pending {
		c.row.pending += n
	}
	if c.headroom {
		c.row.headroom += n
	}
	if c.booked {
		c.row.booked += n
	}
	if c.podless {
		c.row.podless.add(c.namespace, n)
	}
	c.row.namespaces.add(c.namespace, n)
	c.row.namespaceList = nil
	c.row.minCounts.add(c.minCount, n)
	if c.volumes > 0 {
		c.row.volumes.add(c.volumes, n)
	}
}

// acquire returns the row of a canonical profile and adds a reference, which release removes. It returns a *FieldError if
// the autoscaler would reject the row.
func (r *Rollup) acquire(p Profile) (*row, error) {
	id := p.id()
	w := r.rows[id]
	if w == nil {
		sent := p.WithSame()
		if err := sent.Check(); err != nil {
			return nil, err
		}
		w = &row{id: id, profile: p.WithMinCount(0), size: sent.Size(), minCounts: counter[int32]{}, namespaces: counter[string]{},
			queues: map[queue]*waiting{}, hasRules: p.hasHardRules(), shares: counter[rowShare]{}, origins: counter[*row]{},
			ownSets: p.ownSets(), podless: counter[string]{}, volumes: counter[int32]{}}
		r.rows[id] = w
	}
	w.refs++
	return w, nil
}

func (r *Rollup) release(w *row) {
	if w == nil {
		return
	}
	w.refs--
	if w.refs == 0 {
		delete(r.rows, w.id)
	}
}

// entryOf returns the entry of a key, and creates it if there is none.
func entryOf[K comparable, V any](entries map[K]*V, key K, empty V) *V {
	entry := entries[key]
	if entry == nil {
		entry = new(empty) // not &empty, which would allocate in each call
		entries[key] = entry
	}
	return entry
}

func (r *Rollup) ownerOf(id objectID) *owner { return entryOf(r.byUID, id, owner{id: id}) }

func (r *Rollup) node(name string) *node {
	if n := r.nodes[name]; n != nil {
		return n
	}
	return entryOf(r.nodes, name, node{name: name, pods: map[types.NamespacedName]*pod{}})
}

func (r *Rollup) forget(o *owner) {
	if o.pod == nil && len(o.requests) == 0 {
		delete(r.byUID, o.id)
	}
}

func (r *Rollup) dropNode(n *node) {
	if !n.known && len(n.pods) == 0 {
		delete(r.nodes, n.name)
	}
}

// bind sets the node of a pod; an empty name removes the pod from its node.
func (r *Rollup) bind(p *pod, name string) {
	old := p.node
	if old != nil && old.name == name {
		return
	}
	r.evictions.listings.forget(p.terms.Workload)
	if old != nil {
		p.node = nil
		old.invalidate()
		delete(old.pods, p.key)
		r.daemons.changePending(len(r.daemons.pending) > 0)
		r.dropNode(old)
	}
	if name != "" {
		p.node = r.node(name)
		p.node.pods[p.key] = p
	}
}

// podOwner returns the UID of the Pod that owns the request; empty if none does.
func podOwner(cr *fleetv1alpha1.CapacityRequest) types.UID {
	for i := range cr.OwnerReferences {
		if ref := &cr.OwnerReferences[i]; ref.Kind == "Pod" && ref.APIVersion == corev1.SchemeGroupVersion.String() {
			return ref.UID
		}
	}
	return ""
}

// uidOf returns the UID of a pod or DaemonSet, or its name if it has no UID because it was never created at an API server.
func uidOf(o metav1.Object) types.UID {
	return cmp.Or(o.GetUID(), types.UID(o.GetNamespace()+"/"+o.GetName()))
}

// uid returns the UID of the pod; empty if o is nil.
func (o *owner) uid() types.UID {
	if o == nil {
		return ""
	}
	return o.id.uid
}

// CompareBools sorts false before true.
func CompareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func compareNames(a, b types.NamespacedName) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}
