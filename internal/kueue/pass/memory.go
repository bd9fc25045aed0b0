package pass

import (
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// Memory is what a pass leaves for the next. After a restart, the first pass reads what it needs from the workloads: see historyOf.
type Memory struct {
	Ledger    *ledger.Ledger
	launches  inflight.Launches
	histories map[string]*history  // of the waiting workloads, by key
	admitted  map[string]*admitted // by key
	// hopefulSince has the dormant workloads, each with the time since which it could start; nil: it cannot.
	hopefulSince map[types.UID]*time.Time
	shrunk       time.Time // when a hint was last deleted
	// readings only save work. No decision depends on them.
	readings readings
}

// NewMemory returns the memory of a process that has just started.
func NewMemory() *Memory {
	return &Memory{Ledger: ledger.New(), launches: inflight.Launches{}, readings: readings{byUID: map[types.UID]*reading{}}}
}

// Requested records the outcome of a Request. A pass expects the same as last time. If that was wrong, the rest of the chain must not be
// carried out, and another pass is due.
func (m *Memory) Requested(key string, err error) (expected bool) {
	h := m.histories[key]
	if err == nil && h.refusal.lasts() {
		h.phase = h.phase.After(phase.RefusalEnded) // it has kept nothing, so it has no launch under way
	}
	before := h.refusal.times
	h.refusal = refusal{}
	if err != nil {
		h.refusal = refusal{text: err.Error(), times: before + 1}
	}
	return (err != nil) == (before > 0)
}

// NotRevoked records that a check could not be made Pending again. Its workload keeps its capacity for a moment, so that the next pass can
// serve the others.
func (m *Memory) NotRevoked(key string, now time.Time) {
	m.histories[key].irrevocableUntil = now.Add(settle)
	for waiting := range m.histories {
		m.Ledger.Release(waiting) // no promise of this pass is written
	}
}

// Forget lets the next pass read the phase of a workload from its status.
func (m *Memory) Forget(key string) { delete(m.histories, key) }

// history is what earlier passes have seen of a waiting workload since it got its quota.
type history struct {
	reserved time.Time
	// phase is the result of the last pass, and since is when it began.
	phase phase.Phase
	since time.Time

	// progress is that of its launch, and moved is when that last changed.
	progress *progress
	moved    time.Time
	// launched is since when all machines of its launch are on their way; zero: they are not.
	launched time.Time
	origin   origin
	domains  domains
	refusal  refusal
	// behind is when its ProvisioningRequest was last withheld to wait for capacity.
	behind time.Time
	// irrevocableUntil is set by NotRevoked.
	irrevocableUntil time.Time
	// borrowsUntil is when its pods are gone, if it has got capacity that an earlier workload lends; zero otherwise.
	borrowsUntil time.Time
	// blockedSince is since when only an eviction could help it; zero: something else may. hasVictims: Drover has evicted others for it.
	blockedSince time.Time
	hasVictims   bool
	// topUp is nil until it has begun one.
	topUp *topUp

	fit   collect.Fit
	start collect.Start
	basis collect.Basis
	// lastKnown is when it last had a start.
	lastKnown time.Time
	// firmSince is when it first collected with a known start; zero: never. That is its place in the order for as long as it has quota.
	// awaited are the nodes on which the start counts.
	firmSince time.Time
	awaited   []string
}

// origin is how a launch has got its machines.
type origin int

const (
	// inTurn: a pass has had the stock for it.
	inTurn origin = iota
	// outOfTurn: the autoscaler may have launched for requests that only showed the demand.
	outOfTurn
)

// domains is where the nodes are requested for pods that prefer one topology domain.
type domains int

const (
	oneDomain domains = iota
	anyDomains
)

// refusal is the error with which the workload's requests were not written, in so many passes in a row.
type refusal struct {
	text  string
	times int
}

// lasts reports whether the workload leaves its capacity to others. One error of the API server is no reason for that.
func (r refusal) lasts() bool { return r.times > 1 }
