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

// Decision is the state that the check has for one workload.
//
// Deprecated: No program of Drover uses it. It is the result of Decide.
type Decision struct {
	State   kueue.CheckState
	Reason  string
	Message string
	// RequeueAfter is how long the workload waits before it is queued again, if State is Retry.
	RequeueAfter time.Duration
	// Nodes maps the name of a hint to the number of its nodes that are promised. It is set if State is Ready in mode Hint.
	Nodes map[string]int32
	// Updates are the changes that the pods need, in addition to their flavors, to run on the promised nodes.
	Updates []kueue.PodSetUpdate
}

// Decide returns the state of the check for one workload in mode Hint, for which no nodes are being launched. It looks for free room on
// Ready nodes first, and then at the hints. The state is one of these:
//
//   - Ready, if there is capacity. Decide subtracts the workload's room from world.Room. The caller has to record the promise before it
//     writes the state.
//   - Rejected, only if a pod can never fit on a node of its flavor, or if the configuration rejects the workload's gang.
//   - Pending with ReasonProvisioning, if it is not certain that the nodes can be launched. The caller has to launch them.
//   - Otherwise Pending, so that the workload keeps its quota. After the configured timeout, the state is Retry, which releases the quota.
//
// Deprecated: No program of Drover calls it. It is not the admission check. SetupWithManager runs the check, which decides for all
// workloads together, in kueue/internal/pass.
func Decide(w *Workload, world World) Decision {
	d := pass.DecideAlone(w.internal(), world.internal())
	return Decision{State: d.State, Reason: d.Reason, Message: d.Message, RequeueAfter: d.RequeueAfter, Nodes: d.Nodes, Updates: d.Updates}
}

// Backoff returns the delay before a workload is queued again. The delay doubles with each retry, up to the configured maximum.
// It has a random jitter of up to 20%.
//
// Deprecated: No program of Drover calls it. The check computes the back-off itself, in kueue/internal/pass.
func Backoff(config fleetv1alpha1.CapacityCheckConfigSpec, retries int32, random func() float64) time.Duration {
	return pass.Backoff(config, retries, random)
}

// Hint is the part of an AvailableCapacity that decisions depend on.
//
// Deprecated: No program of Drover uses it. It is an input of Decide. The check uses the Hint of kueue/internal/assess.
type Hint struct {
	Name         string
	Template     capacity.Template
	Count        int32
	Availability fleetv1alpha1.Availability
	Cost         float64
	Atomic       bool
	// Ready is the usual time from a request until the node is Ready. It is zero if unknown.
	Ready time.Duration
	// Observed is when the autoscaler last confirmed the hint. It is zero if the hint was never confirmed.
	Observed time.Time
	// Created is when the AvailableCapacity was created.
	Created time.Time
	// Daemons are the DaemonSets that run a pod on each node.
	Daemons []fit.Daemon
	// Labels are the labels of the node template. The template's requirements are not included.
	Labels map[string]string

	// stock says what Count means. If stock is empty, Count is exact.
	stock fleetv1alpha1.Stock
}

// HintOf converts an AvailableCapacity to a Hint.
//
// Deprecated: No program of Drover calls it. The check reads each AvailableCapacity itself, with kueue/internal/assess.
func HintOf(ac *fleetv1alpha1.AvailableCapacity, daemons []fit.Daemon) Hint {
	h := assess.HintOf(ac, daemons)
	return Hint{
		Name: h.Name, Template: h.Template, Count: h.Count, Availability: h.Availability, Cost: h.Cost, Atomic: h.Atomic, Ready: h.Ready,
		Observed: h.Observed, Created: h.Created, Daemons: h.Daemons, Labels: ac.Spec.NodeTemplate.Labels, stock: h.Stock,
	}
}

// Fresh reports whether the hint was confirmed recently.
//
// Deprecated: No program of Drover calls it. See Hint.
func (h *Hint) Fresh(now time.Time, staleAfter time.Duration) bool {
	return checks.Fresh(h.Observed, now, staleAfter)
}

func internalHints(hints []Hint) (out []assess.Hint) {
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
// Deprecated: No program of Drover uses it. It is an input of Decide. The check uses the PodSet of kueue/internal/assess.
type PodSet struct {
	Name  string
	Count int32
	// Profile has the pod's own needs, and the labels and tolerations of its flavors.
	Profile capacity.Profile
	// Flavor is the flavor of the pod set's dominant resource. It is used in messages.
	Flavor string
	// Selected is true if a flavor has node labels. The pods then get tolerations for the taints of the selected nodes, if they need any.
	Selected bool
	// Own has the resource requests of the pod template itself, without the resources that exist only in the quota. Only these
	// requests can lead to a rejection.
	Own capacity.Resources
	// Extra are the tolerations that the check may add.
	Extra []corev1.Toleration
	// Pinned are the node labels that the pod, its flavors and other checks already select.
	Pinned map[string]string
	// Annotated are the annotations that the pod has, or gets from other checks.
	Annotated map[string]string
	// Concerned is true if the check applies to some flavor of the pod set. The ClusterQueue can restrict that with onFlavors.
	Concerned bool
}

// Gang reports whether the pods have to run together.
//
// Deprecated: No program of Drover calls it. See PodSet.
func (p *PodSet) Gang() bool { return p.Profile.Group != nil }

// Workload is a workload with quota reserved.
//
// Deprecated: No program of Drover uses it. It is an input of Decide. The check uses the Workload of kueue/internal/assess.
type Workload struct {
	// Key identifies the workload and the check.
	Key string
	UID types.UID
	// Name is "<namespace>/<name>", for messages.
	Name     string
	Priority int32
	// Queued is the time by which workloads of equal priority are sorted.
	Queued time.Time
	// Reserved is when the quota was reserved.
	Reserved time.Time
	// Retries is how often the check has returned Retry for the workload.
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
// Deprecated: No program of Drover uses it. It is an input of Decide. The check uses the World of kueue/internal/assess.
type World struct {
	Hints []Hint
	// Shrunk is when a hint was last deleted. It is zero if no hint was deleted.
	Shrunk time.Time
	// Nodes are the existing nodes. They are used only to avoid a wrong rejection.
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
		Hints: internalHints(w.Hints), Shrunk: w.Shrunk, Nodes: w.Nodes, Now: w.Now, Random: w.Random,
		Taken: promises.book.Begin(nodes, w.Now),
	}
}

// Promise is capacity that a check has promised to a workload.
//
// Deprecated: No program of Drover uses it. It is an entry of a Ledger.
type Promise struct {
	Key string
	// Nodes maps the name of a hint to the number of its nodes that are promised.
	Nodes map[string]int32
	Since time.Time
	// Admitted is true if Kueue has admitted the workload. The workload's pods then request the nodes themselves.
	Admitted bool
}

// Ledger records the promised nodes that are not on their way yet. It is not safe for concurrent use.
//
// A promise ends when its workload is evicted, finished or deleted, when its pods have their nodes, or at its timeout.
// Observe can end a promise earlier.
//
// Deprecated: No program of Drover uses it. It is an input of Decide. The check records its promises in kueue/internal/ledger.
type Ledger struct{ book ledger.Ledger }

// NewLedger returns an empty ledger.
//
// Deprecated: No program of Drover calls it. The check has its own ledger, in kueue/internal/ledger.
func NewLedger() *Ledger { return &Ledger{book: *ledger.New()} }

// Promise records p. It replaces any earlier promise with the same key.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Promise(p Promise) { l.book.Promise(ledger.Promise(p)) }

// Release ends the promise with this key.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Release(key string) { l.book.Release(key) }

// Follow updates the ledger to promises, which has the promises of all workloads that have passed the check. If Observe has reduced the
// nodes of a promise, they stay reduced.
//
// A promise that is not in promises ends, unless its key is in waiting. A waiting workload keeps its promise, because the write of its
// state may have succeeded in spite of an error.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Follow(promises []Promise, waiting map[string]bool) {
	converted := make([]ledger.Promise, len(promises))
	for i, p := range promises {
		converted[i] = ledger.Promise(p)
	}
	l.book.Follow(converted, waiting)
}

// Promised returns how many nodes of the hint are promised. It does not count the promise with the key except.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Promised(hint, except string) int32 { return l.book.Promised(hint, except) }

// Keys returns the sorted keys of the promises that have nodes.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Keys() []string { return l.book.Keys() }

// Totals maps the name of each hint to the number of its nodes that are promised.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Totals() map[string]int32 { return l.book.Totals() }

// Observe updates the ledger from the current hints and upcoming nodes. If a hint has upcoming nodes and its count has decreased, Observe
// reduces the promises of admitted workloads for that hint, the oldest promise first. It reports whether a hint was deleted.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Observe(hints []Hint, upcoming []fleetv1alpha1.UpcomingNode) (gone bool) {
	return assess.Observe(&l.book, internalHints(hints), upcoming)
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
// Deprecated: Use Release, or pass Follow a promise that has no nodes.
func (l *Ledger) End(key string) {
	if p, known := l.book.Get(key); known {
		l.Promise(Promise{Key: key, Nodes: map[string]int32{}, Since: p.Since, Admitted: p.Admitted})
	}
}

// Keep releases every promise whose key is not in live.
//
// Deprecated: Use Follow.
func (l *Ledger) Keep(live map[string]bool) {
	l.book.Follow(nil, live)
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

// PromisedNodes maps each offering to the number of its nodes that are promised.
//
// Deprecated: Use the metric drover_kueue_promised_nodes.
func (p *Pass) PromisedNodes() map[string]int32 {
	p.claims.Lock()
	defer p.claims.Unlock()
	return p.memory.Ledger.Totals()
}
