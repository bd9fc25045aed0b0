// Package ledger records which pods take room on each node, including those whose binding is still on its way to the API server's storage.
// It decides whether a further binding fits. It does no I/O, reads no clock, and is not safe for concurrent use.
//
// Start reading at Ledger.Check.
package ledger

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/capacity/preemption"
)

const (
	// CommitTime is how long the API server may take to store an admitted binding. No event says that a binding has failed, so a pod that
	// is not on its node after this time no longer counts.
	CommitTime = 5 * time.Second
	// requestTimeout is how long the API server works on a request at most, with the time in its queues.
	requestTimeout = time.Minute
	// maxCacheLag is how long a claim is kept for the event of its binding.
	maxCacheLag = 5 * time.Minute
)

// Ledger is the state of all nodes.
type Ledger struct {
	// nodes has the sums of the entries, for each node that has one.
	nodes   map[string]*framework.NodeInfo
	entries map[types.UID]entry
	// claims are the entries whose binding was admitted, but that the cache does not show as bound yet.
	claims sets.Set[types.UID]
	holds  map[types.UID]hold
	// lastVictims has the latest victim of a preemption, by node. It can be gone before its preemptor is nominated.
	lastVictims map[string]victim
}

// An entry is a pod that takes room.
type entry struct {
	pod  *corev1.Pod
	node string
	// storedBy is when the API server has the binding at the latest. If a later reading lacks the pod, it takes no room.
	storedBy time.Time
}

// A Binding asks for room.
type Binding struct {
	Pod  *corev1.Pod
	Node *corev1.Node
	// Own is true for the bindings of this scheduler, which has already considered its preemptors.
	Own bool
}

// A Reading has the unfinished pods of a node, from the API server.
type Reading struct {
	// Start is a time before the request was sent.
	Start time.Time
	Pods  []corev1.Pod
}

// New returns an empty ledger.
func New() *Ledger {
	return &Ledger{
		nodes:       map[string]*framework.NodeInfo{},
		entries:     map[types.UID]entry{},
		claims:      sets.New[types.UID](),
		holds:       map[types.UID]hold{},
		lastVictims: map[string]victim{},
	}
}

// Check returns nil if the binding fits. The ledger may still have pods that are gone, so only Confirm can refuse a binding.
func (l *Ledger) Check(b Binding, now time.Time) *Refusal {
	node := l.nodes[b.Node.Name]
	if node == nil {
		node = framework.NewNodeInfo()
	}
	return l.judge(b, node, now)
}

// Confirm is Check with the pods of a reading, and with those entries that the reading may have missed.
func (l *Ledger) Confirm(b Binding, reading Reading) *Refusal {
	node := framework.NewNodeInfo()
	counted := sets.New(b.Pod.UID)
	for i := range reading.Pods {
		if pod := &reading.Pods[i]; !counted.Has(pod.UID) {
			counted.Insert(pod.UID)
			addPod(node, asAllocated(pod))
		}
	}
	for _, pod := range podsOf(l.nodes[b.Node.Name]) {
		if !counted.Has(pod.UID) && l.entries[pod.UID].storedBy.After(reading.Start) {
			addPod(node, pod)
		}
	}
	return l.judge(b, node, reading.Start)
}

func (l *Ledger) judge(b Binding, node *framework.NodeInfo, now time.Time) *Refusal {
	if reasons := kubeletRejections(b, node); len(reasons) > 0 {
		return &Refusal{Node: b.Node.Name, Reasons: reasons}
	}
	preemptors := l.preemptorsAgainst(b, now)
	if len(preemptors) == 0 {
		return nil
	}
	withoutVictims := framework.NewNodeInfo()
	for _, pod := range slices.Concat(podsOf(node), preemptors) {
		if pod.DeletionTimestamp == nil {
			addPod(withoutVictims, pod)
		}
	}
	if reasons := kubeletRejections(b, withoutVictims); len(reasons) > 0 {
		return &Refusal{Node: b.Node.Name, Reasons: reasons, Held: true}
	}
	return nil
}

// Claim records an admitted binding. It replaces an earlier claim of the pod.
func (l *Ledger) Claim(pod *corev1.Pod, node string, now time.Time) {
	if l.isBound(pod.UID) {
		return
	}
	l.set(entry{pod: pod, node: node, storedBy: now.Add(CommitTime)})
	l.claims.Insert(pod.UID)
}

// Sending makes a claim count until Answered. A binding of this scheduler has yet to pass the API server's queues, which may be long.
func (l *Ledger) Sending(uid types.UID, now time.Time) { l.setStoredBy(uid, now.Add(requestTimeout)) }

// Answered records that the request for a claim has ended. Even after an error, the API server may still store the binding.
func (l *Ledger) Answered(uid types.UID, now time.Time) { l.setStoredBy(uid, now.Add(CommitTime)) }

func (l *Ledger) setStoredBy(uid types.UID, at time.Time) {
	if l.claims.Has(uid) {
		e := l.entries[uid]
		e.storedBy = at
		l.entries[uid] = e
	}
}

// SetBound records a new or changed pod that has a node.
func (l *Ledger) SetBound(pod *corev1.Pod, now time.Time) {
	if l.isNewVictim(pod) {
		l.addVictim(pod, now)
	}
	storedBy := now
	if l.isBound(pod.UID) {
		storedBy = l.entries[pod.UID].storedBy
	}
	l.set(entry{pod: pod, node: pod.Spec.NodeName, storedBy: storedBy})
}

func (l *Ledger) isBound(uid types.UID) bool {
	_, known := l.entries[uid]
	return known && !l.claims.Has(uid)
}

func (l *Ledger) set(e entry) {
	l.Delete(e.pod.UID)
	if l.nodes[e.node] == nil {
		l.nodes[e.node] = framework.NewNodeInfo()
	}
	addPod(l.nodes[e.node], e.pod)
	l.entries[e.pod.UID] = e
}

// Delete removes all that the ledger has about a pod.
func (l *Ledger) Delete(uid types.UID) {
	l.Release(uid)
	e, known := l.entries[uid]
	if !known {
		return
	}
	delete(l.entries, uid)
	l.claims.Delete(uid)
	node := l.nodes[e.node]
	_ = node.RemovePod(klog.Logger{}, e.pod) // it fails only if the node lacks the pod
	if len(node.Pods) == 0 {
		delete(l.nodes, e.node)
	}
}

// DropOld frees the memory of old victims, and of claims for which no event will come, such as those of pods that the cache has never seen.
func (l *Ledger) DropOld(now time.Time) {
	maps.DeleteFunc(l.lastVictims, func(_ string, v victim) bool { return now.Sub(v.since) > preemption.MaxWait })
	for uid := range l.claims {
		if now.Sub(l.entries[uid].storedBy) > maxCacheLag {
			l.Delete(uid)
		}
	}
}

// addPod leaves the pod's affinity terms unparsed, as no check reads them.
func addPod(node *framework.NodeInfo, pod *corev1.Pod) { node.AddPodInfo(&framework.PodInfo{Pod: pod}) }

func podsOf(node *framework.NodeInfo) []*corev1.Pod {
	if node == nil {
		return nil
	}
	var pods []*corev1.Pod
	for _, info := range node.GetPods() {
		pods = append(pods, info.GetPod())
	}
	return pods
}
