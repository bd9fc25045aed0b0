package admission

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/kueue/internal/assess"
	"github.com/drover-sh/drover/kueue/internal/checks"
	"github.com/drover-sh/drover/kueue/internal/ledger"
	"github.com/drover-sh/drover/kueue/internal/nodefit"
	"github.com/drover-sh/drover/kueue/internal/pass"
)

// This file is kept for compatibility only. The admission check does not run any of it: see Pass.

// Decision is the outcome of the check for one workload.
//
// Deprecated: No Drover program uses it. It is the result of Decide.
type Decision struct {
	State   kueue.CheckState
	Reason  string
	Message string
	// RequeueAfter is how long the workload waits before it is queued again, if State is Retry.
	RequeueAfter time.Duration
	// Nodes is the number of promised nodes, by hint name. It is set if State is Ready in mode Hint.
	Nodes map[string]int32
	// Updates are the changes that the pods need to run on the promised nodes, beyond what their flavors already add.
	Updates []kueue.PodSetUpdate
}

// Decide returns the state of the check for one workload in mode Hint. It assumes that no nodes are being launched for the workload. It looks
// for free room on Ready nodes first, and then at the hints. The state is one of these:
//
//   - Ready, if there is capacity. Decide subtracts the workload's room from world.Room. The caller has to record the promise before it
//     writes the state.
//   - Rejected, only if a pod can never fit on a node of its flavor, or if the configuration rejects the workload's gang.
//   - Pending with ReasonProvisioning, if it is not certain that the nodes can be launched. The caller has to launch them.
//   - Otherwise Pending, so that the workload keeps its quota. After the configured timeout, the state is Retry, which releases the quota.
//
// Deprecated: No Drover program calls it. It is not the admission check. SetupWithManager runs the check, which decides for all
// workloads together, in kueue/internal/pass.
func Decide(w *Workload, world World) Decision {
	d := pass.DecideAlone(w.internal(), world.internal())
	return Decision{State: d.State, Reason: d.Reason, Message: d.Message, RequeueAfter: d.RequeueAfter, Nodes: d.Nodes, Updates: d.Updates}
}

// Backoff returns the delay before a workload is queued again. The delay doubles with each retry, up to the configured maximum.
// It has a random jitter of up to 20%.
//
// Deprecated: No Drover program calls it. The check computes the back-off itself, in kueue/internal/pass.
func Backoff(config fleetv1alpha1.CapacityCheckConfigSpec, retries int32, random func() float64) time.Duration {
	return pass.Backoff(config, retries, random)
}

// Hint is the part of an AvailableCapacity that decisions depend on.
//
// Deprecated: No Drover program uses it. It is an input of Decide. The check uses the Hint of kueue/internal/assess.
type Hint struct {
	Name         string
	Template     capacity.Template
	Count        int32
	Availability fleetv1alpha1.Availability
	Cost         float64
	Atomic       bool
	// Ready is how long a node usually takes to become Ready after it is requested. It is zero if unknown.
	Ready time.Duration
	// Observed is when the autoscaler last confirmed that the hint is current. It is zero if that never happened.
	Observed time.Time
	// Created is when the AvailableCapacity was created.
	Created time.Time
	// Daemons are the DaemonSets that run a pod on each node.
	Daemons []fit.Daemon
	// Labels are the labels of the node template. The template's requirements are not included.
	Labels map[string]string

	// stock says how to interpret the Count field. If it is empty, Count is exact.
	stock fleetv1alpha1.Stock
}

// HintOf converts an AvailableCapacity to a Hint.
//
// Deprecated: No Drover program calls it. The check reads each AvailableCapacity itself, with kueue/internal/assess.
func HintOf(ac *fleetv1alpha1.AvailableCapacity, daemons []fit.Daemon) Hint {
	h := assess.HintOf(ac, daemons)
	return Hint{
		Name: h.Name, Template: h.Template, Count: h.Count, Availability: h.Availability, Cost: h.Cost, Atomic: h.Atomic, Ready: h.Ready,
		Observed: h.Observed, Created: h.Created, Daemons: h.Daemons, Labels: ac.Spec.NodeTemplate.Labels, stock: h.Stock,
	}
}

// Fresh reports whether the autoscaler has recently confirmed that the hint is current.
//
// Deprecated: No Drover program calls it. See Hint.
func (h *Hint) Fresh(now time.Time, staleAfter time.Duration) bool {
	return checks.Fresh(h.Observed, now, staleAfter)
}

func toInternalHints(hints []Hint) (out []assess.Hint) {
	for i := range hints {
		h := &hints[i]
		out = append(out, assess.Hint{
			Name: h.Name, Template: h.Template, Count: h.Count, Availability: h.Availability, Cost: h.Cost, Atomic: h.Atomic, Ready: h.Ready,
			Observed: h.Observed, Created: h.Created, Daemons: h.Daemons, Stock: h.stock,
		})
	}
	return out
}

// PodSet describes what one pod set of a workload needs, including the requirements of its flavors.
//
// Deprecated: No Drover program uses it. It is an input of Decide. The check uses the PodSet of kueue/internal/assess.
type PodSet struct {
	Name  string
	Count int32
	// Profile has the pod's own needs, and the labels and tolerations of its flavors.
	Profile capacity.Profile
	// Flavor is the flavor of the pod set's dominant resource. It is used in messages.
	Flavor string
	// Selected is true if a flavor has node labels. The pods then get tolerations for the taints of the selected nodes, if they need any.
	Selected bool
	// Own holds the resource requests of the pod template itself, without resources that exist only in Kueue's quota. Only these
	// requests can cause the workload to be rejected.
	Own capacity.Resources
	// Extra lists the tolerations that the check may add to the pods.
	Extra []corev1.Toleration
	// Pinned holds the node labels that are already selected by the pod, by its flavors, or by other checks.
	Pinned map[string]string
	// Annotated holds the pod's annotations, including those added by other checks.
	Annotated map[string]string
	// Concerned is true if the check applies to at least one flavor of the pod set. A ClusterQueue can limit a check to certain flavors with
	// onFlavors.
	Concerned bool
}

// Gang reports whether the pods have to run together.
//
// Deprecated: No Drover program calls it. See PodSet.
func (p *PodSet) Gang() bool { return p.Profile.Group != nil }

// Workload is a workload with quota reserved.
//
// Deprecated: No Drover program uses it. It is an input of Decide. The check uses the Workload of kueue/internal/assess.
type Workload struct {
	// Key identifies the workload and the check.
	Key string
	UID types.UID
	// Name is "<namespace>/<name>", for messages.
	Name     string
	Priority int32
	// Queued is the timestamp that orders workloads of equal priority.
	Queued time.Time
	// Reserved is when the quota was reserved.
	Reserved time.Time
	// Retries is the number of times that the check has returned Retry for the workload.
	Retries int32
	// Running is true if the workload was admitted before the check was added.
	Running bool
	PodSets []PodSet
	// Config is the configuration of the check, with its defaults filled in.
	Config fleetv1alpha1.CapacityCheckConfigSpec
}

func (w *Workload) internal() *assess.Workload {
	out := &assess.Workload{
		Key: w.Key, UID: w.UID, Name: w.Name, Priority: w.Priority, Queued: w.Queued, Reserved: w.Reserved, Retries: w.Retries,
		Running: w.Running, Config: w.Config,
	}
	for i := range w.PodSets {
		p := &w.PodSets[i]
		out.PodSets = append(out.PodSets, assess.PodSet{
			Name: p.Name, Count: p.Count, Profile: p.Profile, Flavor: p.Flavor, Selected: p.Selected, Own: p.Own, Extra: p.Extra,
			Pinned: p.Pinned, Annotated: p.Annotated, Concerned: p.Concerned,
		})
	}
	return out
}

// World is the state of the fleet for Decide.
//
// Deprecated: No Drover program uses it. It is an input of Decide. The check uses the World of kueue/internal/assess.
type World struct {
	Hints []Hint
	// Shrunk is when a hint was last deleted. It is zero if no hint was deleted.
	Shrunk time.Time
	// Nodes are the existing nodes. They are used only to avoid rejecting a workload by mistake.
	Nodes []capacity.Template
	// Room is the free room on Ready nodes, minus the room that is promised to other workloads. Nil means that there is no room.
	Room   *nodefit.Room
	Ledger *Ledger
	Now    time.Time
	// Random returns numbers in [0, 1) for jitter.
	Random func() float64
}

// internal converts w to the World of kueue/internal/assess.
func (w World) internal() assess.World {
	var nodes ledger.Nodes
	if w.Room != nil {
		nodes.Ready = nodefit.Members(w.Room)
	}
	promises := w.Ledger
	if promises == nil {
		promises = NewLedger()
	}
	return assess.World{
		Hints: toInternalHints(w.Hints), Shrunk: w.Shrunk, Nodes: w.Nodes, Now: w.Now, Random: w.Random,
		Taken: promises.book.Begin(nodes, w.Now),
	}
}

// Promise is capacity that a check has promised to a workload.
//
// Deprecated: No Drover program uses it. It is an entry of a Ledger.
type Promise struct {
	Key string
	// Nodes is the number of promised nodes, by hint name.
	Nodes map[string]int32
	Since time.Time
	// Admitted is true if Kueue has admitted the workload. The workload's pods then request the nodes themselves.
	Admitted bool
}

// Ledger records the nodes that are promised to workloads, but are not being launched yet. It is not safe for concurrent use.
//
// A promise ends when its workload is evicted, finished or deleted, when the workload's pods have nodes, or when the promise times out.
// The Observe method can end a promise earlier.
//
// Deprecated: No Drover program uses it. It is an input of Decide. The check records its promises in kueue/internal/ledger.
type Ledger struct{ book ledger.Ledger }

// NewLedger returns an empty ledger.
//
// Deprecated: No Drover program calls it. The check has its own ledger, in kueue/internal/ledger.
func NewLedger() *Ledger { return &Ledger{book: *ledger.New()} }

// Promise records p. It replaces any earlier promise with the same key.
//
// Deprecated: No Drover program calls it. See Ledger.
func (l *Ledger) Promise(p Promise) { l.book.Promise(ledger.Promise(p)) }

// Release ends the promise with this key.
//
// Deprecated: No Drover program calls it. See Ledger.
func (l *Ledger) Release(key string) { l.book.Release(key) }

// Follow replaces the ledger's promises with the given ones. The caller passes the promises of all workloads that have passed the check.
// If the Observe method has reduced the node counts of a promise, the reduced counts are kept.
//
// Any other promise ends, unless its key is in waitingKeys. A waiting workload may already have passed the check: the write that set
// the check to Ready can succeed although it returned an error.
//
// Deprecated: No Drover program calls it. See Ledger.
func (l *Ledger) Follow(promises []Promise, waitingKeys map[string]bool) {
	converted := make([]ledger.Promise, len(promises))
	for i, p := range promises {
		converted[i] = ledger.Promise(p)
	}
	l.book.Follow(converted, waitingKeys)
}

// Promised returns how many nodes of the hint are promised, not counting the promise whose key is excludedKey.
//
// Deprecated: No Drover program calls it. See Ledger.
func (l *Ledger) Promised(hint, excludedKey string) int32 { return l.book.Promised(hint, excludedKey) }

// Keys returns the sorted keys of all promises that still include nodes.
//
// Deprecated: No Drover program calls it. See Ledger.
func (l *Ledger) Keys() []string { return l.book.Keys() }

// Totals returns the number of promised nodes, by hint name.
//
// Deprecated: No Drover program calls it. See Ledger.
func (l *Ledger) Totals() map[string]int32 { return l.book.Totals() }

// Observe updates the ledger from the current hints and upcoming nodes, and reports whether a hint was deleted. When a hint's count drops and
// the hint has new upcoming nodes, Observe subtracts those nodes from the promises of admitted workloads, starting with the oldest promise.
//
// Deprecated: No Drover program calls it. See Ledger.
func (l *Ledger) Observe(hints []Hint, upcoming []fleetv1alpha1.UpcomingNode) (hintDeleted bool) {
	return assess.Observe(&l.book, toInternalHints(hints), upcoming)
}

// NodeShape has the labels and the allocatable resources of an existing node.
//
// Deprecated: Use capacity.Template.
type NodeShape = capacity.Template

// Get returns the promise with the key.
//
// Deprecated: Use Keys, Promised or Totals.
func (l *Ledger) Get(key string) (Promise, bool) {
	p, known := l.book.Get(key)
	return Promise(p), known
}

// End removes all nodes from a promise. The promise itself stays in the ledger.
//
// Deprecated: Use Release, or call Follow with a promise that has no nodes.
func (l *Ledger) End(key string) {
	if p, known := l.book.Get(key); known {
		l.Promise(Promise{Key: key, Nodes: map[string]int32{}, Since: p.Since, Admitted: p.Admitted})
	}
}

// Keep ends every promise whose key is not in liveKeys.
//
// Deprecated: Use Follow.
func (l *Ledger) Keep(liveKeys map[string]bool) {
	l.book.Follow(nil, liveKeys)
}

// Admitted records that Kueue has admitted the workload of a promise.
//
// Deprecated: Use Follow, and set Promise.Admitted.
func (l *Ledger) Admitted(key string) {
	if p, known := l.book.Get(key); known {
		p.Admitted = true
		l.book.Promise(p)
	}
}

// PromisedNodes returns the number of promised nodes, by offering.
//
// Deprecated: Use the metric drover_kueue_promised_nodes.
func (p *Pass) PromisedNodes() map[string]int32 {
	p.claims.Lock()
	defer p.claims.Unlock()
	return p.memory.Ledger.Totals()
}
