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
	// admissibleSince has the inadmissible workloads, each with the time since which it could start. The time is nil if it cannot start.
	admissibleSince   map[types.UID]*time.Time
	offeringDeletedAt time.Time // when an offering was last deleted
	// workloadCache only saves work. No decision depends on it.
	workloadCache workloadCache
}

// NewMemory returns the memory of a process that has just started.
func NewMemory() *Memory {
	return &Memory{Ledger: ledger.New(), launches: inflight.Launches{}, workloadCache: workloadCache{byUID: map[types.UID]*cachedWorkload{}}}
}

// Requested records the outcome of a Request. A pass expects the same outcome as in the last pass. If that was wrong, the rest of the chain must
// not be carried out, and another pass is due.
func (m *Memory) Requested(key string, err error) (expected bool) {
	h := m.histories[key]
	if err == nil && h.refusal.isPersistent() {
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
		m.Ledger.Release(waiting) // no reservation of this pass is written
	}
}

// Forget lets the next pass read the phase of a workload from its status.
func (m *Memory) Forget(key string) { delete(m.histories, key) }

// history is what earlier passes have seen of a waiting workload since it got its quota.
type history struct {
	quotaReservedAt time.Time
	// phase is the result of the last pass, and since is when it began.
	phase phase.Phase
	since time.Time

	// progress is the progress of its launch, and progressAt is when that last changed.
	progress   *progress
	progressAt time.Time
	// launchedAt is since when all machines of its launch are on their way; zero: they are not.
	launchedAt time.Time
	origin     origin
	domains    domains
	refusal    refusal
	// withheldAt is when its ProvisioningRequest was last withheld to wait for capacity.
	withheldAt time.Time
	// irrevocableUntil is set by NotRevoked.
	irrevocableUntil time.Time
	// borrowsUntil is when its pods are gone, if it has got capacity that an earlier workload lends; zero otherwise.
	borrowsUntil time.Time
	// blockedSince is since when only an eviction could help it; zero: something else may. hasVictims: Drover has evicted others for it.
	blockedSince time.Time
	hasVictims   bool
	// topUp is nil until it has begun one.
	topUp *topUp

	fit        collect.Fit
	start      collect.Start
	startBasis collect.Basis
	// startKnownAt is when it last had a start.
	startKnownAt time.Time
	// firmSince is when it first collected with a known start; zero: never. That is its place in the order for as long as it has quota.
	// awaitedNodes are the nodes on which it is expected to start.
	firmSince    time.Time
	awaitedNodes []string
}

// origin is how a launch has got its machines.
type origin int

const (
	// grantedByPass: a pass has found the stock for it.
	grantedByPass origin = iota
	// notGranted: the autoscaler may have launched for requests that only showed the demand.
	notGranted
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

// isPersistent reports whether the write has failed repeatedly. The workload then leaves its capacity to others. A single error of the API
// server is no reason for that.
func (r refusal) isPersistent() bool { return r.times > 1 }
