package admission

import (
	"cmp"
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

// Decision is the state of the check for one workload.
//
// Deprecated: No program of Drover uses it. It is the result of Decide.
type Decision struct {
	State   kueue.CheckState
	Reason  string
	Message string
	// RequeueAfter is the back-off of a Retry.
	RequeueAfter time.Duration
	// Nodes are the promised nodes by hint, for Ready in mode Hint.
	Nodes map[string]int32
	// Updates are what the pods need in addition to their flavors to run on these nodes.
	Updates []kueue.PodSetUpdate
}

// Decide returns the state of the check for a workload of mode Hint that has no launch. It uses free room on Ready nodes first, then the
// hints. A Ready takes its room from world.Room. The caller has to record the promise before writing the state.
//
// A workload is Rejected only if a pod can never fit on a node of its flavor, or if the configuration rejects its gang. If its nodes
// are not certain, it is Pending with ReasonProvisioning, and the caller has to launch them. Otherwise it waits with its quota (Pending)
// until the configured timeout, and then releases the quota (Retry).
//
// Deprecated: No program of Drover calls it. It is not the admission check. SetupWithManager runs the check, which decides for all
// workloads together, in kueue/internal/pass.
func Decide(w *Workload, world World) Decision {
	d := pass.DecideAlone(w.internal(), world.internal())
	return Decision{State: d.State, Reason: d.Reason, Message: d.Message, RequeueAfter: d.RequeueAfter, Nodes: d.Nodes, Updates: d.Updates}
}

// Backoff returns the pause before a workload is queued again. It is doubled with each retry, up to the configured maximum,
// with a jitter of up to a fifth.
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
	// Ready is the usual time from a request to a Ready node; 0: unknown.
	Ready time.Duration
	// Observed is when the autoscaler last confirmed the hint; zero: never.
	Observed time.Time
	// Created is when the AvailableCapacity was created.
	Created time.Time
	// Daemons are the DaemonSets on each node.
	Daemons []fit.Daemon
	// Labels are the template's labels without its requirements.
	Labels map[string]string

	// stock says what Count means; empty: it is exact.
	stock fleetv1alpha1.Stock
}

// HintOf reads an AvailableCapacity.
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

// PodSet is what a pod set of a workload needs, including its flavors.
//
// Deprecated: No program of Drover uses it. It is an input of Decide. The check uses the PodSet of kueue/internal/assess.
type PodSet struct {
	Name  string
	Count int32
	// Profile has the pod's own needs, and the labels and tolerations of its flavors.
	Profile capacity.Profile
	// Flavor is the flavor for messages: that of the dominant resource.
	Flavor string
	// Selected: a flavor has node labels. The pods then get tolerations for the taints of these nodes, if they need them.
	Selected bool
	// Own are the requests of the template itself, without resources that only the quota has. A rejection depends only on these.
	Own capacity.Resources
	// Extra are the tolerations that the check may add.
	Extra []corev1.Toleration
	// Pinned are the node labels that the pod, its flavors and other checks already select.
	Pinned map[string]string
	// Annotated are the annotations that the pod has, or gets from other checks.
	Annotated map[string]string
	// Concerned is false if the check does not apply to any flavor of the pod set (onFlavors).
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
	// Running: the workload was admitted before the check was added.
	Running bool
	PodSets []PodSet
	Config  fleetv1alpha1.CapacityCheckConfigSpec // with defaults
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
	// Shrunk is when a hint was last deleted; zero: never.
	Shrunk time.Time
	// Nodes are the existing nodes. They are used only to avoid a wrong rejection.
	Nodes []capacity.Template
	// Room is the free room on Ready nodes, without what others hold; nil: none.
	Room   *nodefit.Room
	Ledger *Ledger
	Now    time.Time
	// Random returns numbers in [0, 1) for jitter.
	Random func() float64
}

func (w World) internal() assess.World {
	var nodes ledger.Nodes
	if w.Room != nil {
		nodes.Ready = nodefit.Members(w.Room)
	}
	return assess.World{
		Hints: internalHints(w.Hints), Shrunk: w.Shrunk, Nodes: w.Nodes, Now: w.Now, Random: w.Random,
		Taken: cmp.Or(w.Ledger, NewLedger()).book.Begin(nodes, w.Now),
	}
}

// Promise is capacity that a check has promised to a workload.
//
// Deprecated: No program of Drover uses it. It is an entry of a Ledger.
type Promise struct {
	Key string
	// Nodes is the number of promised nodes by hint.
	Nodes map[string]int32
	Since time.Time
	// Admitted: Kueue has admitted the workload, so its pods request the nodes themselves.
	Admitted bool
}

// Ledger has the promised nodes that are not on their way yet. It is not safe for concurrent use.
//
// A promise ends when its workload is evicted, finished or deleted, when its pods have their nodes, or at its timeout.
// Observe ends it earlier.
//
// Deprecated: No program of Drover uses it. It is an input of Decide. The check records its promises in kueue/internal/ledger.
type Ledger struct{ book ledger.Ledger }

// NewLedger returns an empty ledger.
//
// Deprecated: No program of Drover calls it. The check has its own ledger, in kueue/internal/ledger.
func NewLedger() *Ledger { return &Ledger{book: *ledger.New()} }

// Promise records p, and replaces the last promise with the same key.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Promise(p Promise) { l.book.Promise(ledger.Promise(p)) }

// Release ends the promise under the key.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Release(key string) { l.book.Release(key) }

// Follow replaces the promises by those of the workloads that have passed the check. The number of nodes of a known promise stays reduced.
// All other promises end, except those of waiting workloads: the write of their state may have succeeded in spite of an error.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Follow(promises []Promise, waiting map[string]bool) {
	converted := make([]ledger.Promise, len(promises))
	for i, p := range promises {
		converted[i] = ledger.Promise(p)
	}
	l.book.Follow(converted, waiting)
}

// Promised returns how many nodes of the hint are promised to others than except.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Promised(hint, except string) int32 { return l.book.Promised(hint, except) }

// Keys returns the keys of promises with nodes, sorted.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Keys() []string { return l.book.Keys() }

// Totals returns how many nodes are promised, by hint.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Totals() map[string]int32 { return l.book.Totals() }

// Observe processes the current hints and the nodes on their way. If nodes of a hint are on their way and its count has
// decreased, it reduces the admitted promises on the hint, the oldest first. It reports whether a hint was deleted.
//
// Deprecated: No program of Drover calls it. See Ledger.
func (l *Ledger) Observe(hints []Hint, upcoming []fleetv1alpha1.UpcomingNode) (gone bool) {
	return assess.Observe(&l.book, internalHints(hints), upcoming)
}

// NodeShape has the labels and the allocatable resources of a node that exists.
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

// End takes the nodes from a promise, and keeps the promise.
//
// Deprecated: Use Follow with a promise without nodes, or Release.
func (l *Ledger) End(key string) {
	if p, known := l.book.Get(key); known {
		l.Promise(Promise{Key: key, Nodes: map[string]int32{}, Since: p.Since, Admitted: p.Admitted})
	}
}

// Keep releases all promises except those with the keys.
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

// PromisedNodes returns how many nodes are promised, by offering.
//
// Deprecated: Use the metric drover_kueue_promised_nodes.
func (p *Pass) PromisedNodes() map[string]int32 {
	p.claims.Lock()
	defer p.claims.Unlock()
	return p.memory.Ledger.Totals()
}
