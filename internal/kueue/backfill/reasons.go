package backfill

import (
	"fmt"

	"github.com/drover-sh/drover/internal/kueue/quotaplan"
)

// reason is why a start is not firm or unknown, or why a workload is not moved. The zero value is none.
type reason struct {
	// name is the reason of the condition or the Event, and text ends a sentence after "as".
	name, text string
}

func (r reason) exists() bool { return r.name != "" }

// The order of these queues is unknown, so they get no starts and no moves.
var (
	queueInactive = reason{name: "QueueInactive", text: "the ClusterQueue is stopped or not active"}
	cohortCycle   = reason{name: "QueueInactive", text: "the cohorts of the ClusterQueue form a cycle"}
)

// movesFail is why a queue gets no moves for a while. waiting.RefusalOf has the lasting reasons.
var movesFail = reason{name: "MovesNotAdmitted",
	text: fmt.Sprintf("%d moved workloads in a row were not admitted, so Drover moves none in the ClusterQueue for an hour", maxFailures)}

// These starts are not firm, for reasons that the plan does not know.
var (
	launchesFirst = reason{name: "LaunchesFirst", text: "the check launches nodes before each admission"}
	waitsAtCheck  = reason{name: "CapacityShort", text: "workloads that have quota also wait for capacity"}
	sharedStock   = reason{name: "SharedStock", text: "the quota follows a stock that queues outside the cohort also use"}
	mayReturn     = reason{name: "EarlierWorkloadHeld", text: "an earlier workload backs off, is gated or is set aside, and may return to its place"}
	hasTopology   = reason{name: "Topology", text: "free quota does not prove that a topology has room"}
	sizeUnknown   = reason{name: "SizeUnknown", text: "Kueue may charge more quota than the pods request"}
)

// These starts are unknown.
var (
	neverFits  = reason{name: "NeverFits", text: "it needs more than the ClusterQueue can ever have, or can use none of its flavors"}
	aboveStock = reason{name: "AboveStock", text: "it needs more than the stock to which the quota is lowered"}
	outOfRange = reason{name: "NeverFits", text: "its pods are outside a LimitRange of the namespace"}
	refused    = reason{name: "Refused", text: "Kueue refuses it for another reason than quota; see its condition QuotaReserved"}
	noDomain   = reason{name: "Refused", text: "Kueue has found no room in its topology even while no workload used the flavors"}
	aboveShare = reason{name: "AboveShare", text: "it or an earlier workload needs more than the queue's present share of the stock"}
	stalled    = reason{name: "NotAdmitted", text: "Kueue does not admit the first workload of the queue, although its quota is free"}
)

// uncertainties are the reasons that the plan finds.
var uncertainties = map[quotaplan.Uncertainty]reason{
	quotaplan.NoTimeLimit: {name: "NoTimeLimit", text: "it waits for a workload that has no time limit, is slow to stop, or waits for a check"},
	quotaplan.BestEffort:  {name: "BestEffortFIFO", text: "later workloads may overtake it in a BestEffortFIFO queue"},
	quotaplan.Borrows:     {name: "Borrowing", text: "it has to borrow quota, or earlier workloads may do so"},
	quotaplan.Lent:        {name: "QuotaLent", text: "other queues may borrow the quota, and not all have reclaimWithinCohort Any"},
	quotaplan.Flavors:     {name: "FlavorChoice", text: "it depends on the flavors that Kueue gives to pod sets"},
	quotaplan.Preemption:  {name: "Preemption", text: "a higher priority may preempt workloads, which then come first"},
}

// These workloads are not moved.
var (
	noTimeLimit   = reason{name: "NoTimeLimit", text: "it has no time limit"}
	elastic       = reason{name: "Elastic", text: "it is an elastic job"}
	remoteCopy    = reason{name: "MultiKueueCopy", text: "it is a copy of MultiKueue"}
	wasEvicted    = reason{name: "Evicted", text: "it has backed off, or was evicted for a failure"}
	lowerPriority = reason{name: "LowerPriority", text: "a higher priority waits"}
	uncovered     = reason{name: "UncoveredResource", text: "it requests a resource that the ClusterQueue has no quota for"}
	moveFailed    = reason{name: "MoveNotAdmitted", text: "Kueue did not admit it at the front"}
)
