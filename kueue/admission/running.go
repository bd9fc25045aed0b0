package admission

import (
	"strings"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// spareText ends the message of a workload that waits because its pods run.
const spareText = "; the job's other pods run, so it keeps its quota and waits"

// spare returns a decision that stops no pods. Every decision passes through it before it is written.
//
// When an elastic job grows, Kueue finishes its old Workload as soon as the new one has quota. If the new one then loses the quota, by
// Retry, Rejected or deactivation, Kueue deletes all pods of the job. So it stays Pending, whatever the reason and however long.
func spare(w *Workload, d Decision) Decision {
	if !w.hasPods || d.State != kueue.CheckStateRetry && d.State != kueue.CheckStateRejected {
		return d
	}
	why, _, _ := strings.Cut(d.Message, pauseText)
	why, _, _ = strings.Cut(why, releasedText)
	return Decision{State: kueue.CheckStatePending, Reason: d.Reason, Message: why + spareText}
}

// releasedText precedes the timeout in the message of a Retry.
const releasedText = "; released its quota after "
