package waiting

import (
	"fmt"

	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// AnnotationBackfill is "true" on a ClusterQueue whose workloads are shown a start before they have quota. In a StrictFIFO queue, Drover
// also moves workloads to the front if they delay no earlier start.
const AnnotationBackfill = "fleet.lucy.sh/backfill"

// HasBackfill reports whether the queue has opted in with AnnotationBackfill.
func HasBackfill(queue *kueue.ClusterQueue) bool {
	return queue.Annotations[AnnotationBackfill] == "true"
}

// ValidateBackfill returns an error if the queue's AnnotationBackfill is neither "true" nor "false".
func ValidateBackfill(queue *kueue.ClusterQueue) error {
	value, found := queue.Annotations[AnnotationBackfill]
	if !found || value == "true" || value == "false" {
		return nil
	}
	return fmt.Errorf(`metadata.annotations[%s]: %.100q is neither "true" nor "false"`, AnnotationBackfill, value)
}

// Refusal is why Drover moves no workload in a queue. The zero value is none.
type Refusal struct {
	// Reason is one word, and Text ends a sentence after "as".
	Reason, Text string
	// Unordered is true if Drover does not even know the order of the queue.
	Unordered bool
}

// IsOwnCheck reports whether an AdmissionCheck is Drover's.
type IsOwnCheck func(kueue.AdmissionCheckReference) bool

// IsBackfilled reports whether a queue has opted in, and is not refused. Only then may other parts of Drover leave its order to the backfill.
func IsBackfilled(queue *kueue.ClusterQueue, isOwn IsOwnCheck) bool {
	return HasBackfill(queue) && RefusalOf(queue, isOwn) == Refusal{}
}

// RefusalOf returns what in a queue's spec rules out a backfill.
func RefusalOf(queue *kueue.ClusterQueue, isOwn IsOwnCheck) Refusal {
	spec := &queue.Spec
	if ptr.Deref(spec.AdmissionScope, kueue.AdmissionScope{}).AdmissionMode == kueue.UsageBasedAdmissionFairSharing {
		return Refusal{Reason: "AdmissionFairSharing", Text: "Admission Fair Sharing sorts the ClusterQueue by usage", Unordered: true}
	}
	if spec.ConcurrentAdmissionPolicy != nil {
		return Refusal{Reason: "ConcurrentAdmission", Text: "the ClusterQueue has a concurrent admission policy", Unordered: true}
	}
	for _, rule := range ptr.Deref(spec.AdmissionChecksStrategy, kueue.AdmissionChecksStrategy{}).AdmissionChecks {
		if !isOwn(rule.Name) {
			return Refusal{Reason: ReasonOtherCheck, Text: "workloads may hold quota for any time while they wait for the check " + string(rule.Name)}
		}
	}
	if ptr.Deref(spec.Preemption, kueue.ClusterQueuePreemption{}).WithinClusterQueue == kueue.PreemptionPolicyLowerOrNewerEqualPriority {
		return Refusal{Reason: "PreemptsEqualPriority", Text: "the ClusterQueue's policy LowerOrNewerEqualPriority would let earlier workloads preempt a backfill"}
	}
	return Refusal{}
}

// ReasonOtherCheck is the reason of the Refusal of a queue with a check that is not Drover's.
const ReasonOtherCheck = "OtherCheck"
