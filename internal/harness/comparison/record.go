package comparison

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Record collects measurements from watch events of pods and nodes of one cluster. Times are offsets from any fixed moment. It is
// not safe for concurrent use.
type Record struct {
	prices map[string]float64 // by instance type
	pods   map[types.UID]*podRecord
	nodes  map[string]float64          // price by name
	plans  map[string]map[string]int32 // by node: for how many pods of each profile it was launched
	// machines by node.
	machines map[string]string
	// moved has the evicted pods of each owner that have no replacement yet, with the number of their evictions.
	moved map[types.UID][]int

	// Since BeginPhase.
	launched       int
	moves          int
	maxMoves       int
	longestPending time.Duration
}

type podRecord struct {
	owner   types.UID
	created time.Duration
	node    string
	need    string // the id of its profile, if it has a node
	moves   int
	ending  bool
}

// NewRecord returns a Record for a cluster with these instance types.
func NewRecord(market []InstanceType) *Record {
	r := &Record{
		prices: map[string]float64{}, pods: map[types.UID]*podRecord{}, nodes: map[string]float64{},
		plans: map[string]map[string]int32{}, machines: map[string]string{}, moved: map[types.UID][]int{},
	}
	for _, t := range market {
		r.prices[t.Name] = t.Price
	}
	return r
}

// BeginPhase resets the counters of Figures.
func (r *Record) BeginPhase() {
	r.launched = 0
	r.moves = 0
	r.maxMoves = 0
	r.longestPending = 0
	for _, p := range r.pods {
		p.moves = 0
	}
	clear(r.moved)
}

// SeePod records the current state of a pod.
func (r *Record) SeePod(pod *corev1.Pod, now time.Duration) {
	p := r.pods[pod.UID]
	if p == nil {
		p = &podRecord{created: now}
		if owner := metav1.GetControllerOf(pod); owner != nil {
			p.owner = owner.UID
		}
		if waiting := r.moved[p.owner]; len(waiting) > 0 {
			p.moves = waiting[0]
			r.moved[p.owner] = waiting[1:]
			r.maxMoves = max(r.maxMoves, p.moves)
		}
		r.pods[pod.UID] = p
	}
	if p.node == "" && pod.Spec.NodeName != "" {
		p.node = pod.Spec.NodeName
		p.need = podneeds.ProfileOfPod(pod).ID()
		r.longestPending = max(r.longestPending, now-p.created)
	}
	// A ReplicaSet replaces a pod as soon as it is marked for deletion.
	if pod.DeletionTimestamp != nil && !p.ending {
		p.ending = true
		if disrupted(pod) {
			r.moves++
			r.moved[p.owner] = append(r.moved[p.owner], p.moves+1)
		}
	}
}

// LosePod records that a pod was deleted. pod is its last state.
func (r *Record) LosePod(pod *corev1.Pod, now time.Duration) {
	if pod.DeletionTimestamp == nil {
		pod = pod.DeepCopy()
		pod.DeletionTimestamp = &metav1.Time{}
	}
	r.SeePod(pod, now)
	delete(r.pods, pod.UID)
}

// disrupted reports whether the pod was evicted or preempted, or its node was deleted, as opposed to a deletion by its owner.
func disrupted(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue {
			return true
		}
	}
	return false
}

// SeeNode records a node.
func (r *Record) SeeNode(node *corev1.Node) {
	if _, known := r.nodes[node.Name]; !known {
		r.launched++
	}
	r.machines[node.Name] = cmp.Or(node.Labels[fleetv1alpha1.LabelMachine], node.Labels[fleetv1alpha1.LabelProvisioned])
	r.nodes[node.Name] = r.prices[node.Labels[corev1.LabelInstanceTypeStable]]
}

// LoseNode records that a node was deleted.
func (r *Record) LoseNode(name string) { delete(r.nodes, name) }

// SeePlan records for how many pods of each profile a machine was launched. Later calls replace earlier ones.
func (r *Record) SeePlan(machine string, plan map[string]int32) { r.plans[machine] = plan }

// Figures are the current state of a cluster, and the counters since BeginPhase.
type Figures struct {
	// Bound and Pending pods, without terminating ones.
	Bound, Pending int
	// Planned is how many bound pods are on a node that was launched for them. HasPlans is false if there is no such information.
	Planned  int
	HasPlans bool
	Nodes    int
	// Price of all nodes per hour.
	Price float64

	// Launched is the number of new nodes since BeginPhase.
	Launched int
	// Moves is the number of evicted pods, and MaxMoves the largest number of evictions of one pod. Replacements are assigned to
	// evicted pods of the same owner in the order of the evictions.
	Moves, MaxMoves int
	// LongestPending is the longest time for which a pod was pending, among pods that were bound since BeginPhase or are still
	// pending.
	LongestPending time.Duration
}

// Figures returns the figures at a time.
func (r *Record) Figures(now time.Duration) Figures {
	f := Figures{
		Nodes: len(r.nodes), Launched: r.launched, Moves: r.moves, MaxMoves: r.maxMoves, LongestPending: r.longestPending,
		HasPlans: len(r.plans) > 0,
	}
	for _, price := range r.nodes {
		f.Price += price
	}
	type place struct{ node, need string }
	placed := map[place]int32{}
	for _, p := range r.pods {
		switch {
		case p.ending:
		case p.node != "":
			f.Bound++
			at := place{node: p.node, need: p.need}
			placed[at]++
			if placed[at] <= r.plans[r.machines[p.node]][p.need] {
				f.Planned++
			}
		default:
			f.Pending++
			f.LongestPending = max(f.LongestPending, now-p.created)
		}
	}
	return f
}
