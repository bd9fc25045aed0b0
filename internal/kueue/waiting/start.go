package waiting

import (
	"regexp"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// ConditionExpectedStart is on a workload without quota in a queue with AnnotationBackfill. It is True if the start is firm.
const ConditionExpectedStart = "fleet.lucy.sh/ExpectedStart"

// Start is the expected start that Drover shows for a workload.
type Start struct {
	// At is zero if the start is unknown.
	At time.Time
	// Firm means that only a higher priority or a failure can delay the start beyond At.
	Firm bool
	// Reason is one word, such as TimeLimits, Borrowing or CapacityShort.
	Reason string
	// Text is the sentence for users. It has the time, or says why that is unknown or not firm.
	Text string
}

// StartOf returns the start that a waiting workload is shown, and whether there is one. With quota, that is the start by the admission check.
// Without quota, it is the start by the quota of its cohort.
func StartOf(wl *kueue.Workload) (Start, bool) {
	conditions := wl.Status.Conditions
	if apimeta.IsStatusConditionTrue(conditions, kueue.WorkloadAdmitted) || apimeta.IsStatusConditionTrue(conditions, kueue.WorkloadFinished) {
		return Start{}, false
	}
	if apimeta.IsStatusConditionTrue(conditions, kueue.WorkloadQuotaReserved) {
		return startAtCheck(wl)
	}
	shown := apimeta.FindStatusCondition(conditions, ConditionExpectedStart)
	if shown == nil {
		return Start{}, false
	}
	return parse(shown.Reason, shown.Message), true
}

// FirmStart returns a start that only a higher priority or a failure can delay.
func FirmStart(at time.Time) Start {
	return parse("TimeLimits", "it starts by "+format(at)+" unless a higher priority arrives")
}

// LikelyStart returns a start that is not firm, for the given reason.
func LikelyStart(at time.Time, reason, why string) Start {
	return parse(reason, "it is expected to start at "+format(at)+", which is not firm, as "+why)
}

// UnknownStart returns a start without a time.
func UnknownStart(reason, why string) Start { return parse(reason, "its start is unknown, as "+why) }

func format(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Wording returns the text without the time.
func (s Start) Wording() string { return strings.Replace(s.Text, format(s.At), "", 1) }

// Show writes the start of a workload without quota. The time of the condition is the time of the write.
func Show(wl *kueue.Workload, start Start, now time.Time) {
	shown := metav1.Condition{
		Type: ConditionExpectedStart, Status: metav1.ConditionFalse, Reason: start.Reason, Message: start.Text,
		LastTransitionTime: metav1.NewTime(now),
	}
	if start.Firm {
		shown.Status = metav1.ConditionTrue
	}
	Hide(wl)
	wl.Status.Conditions = append(wl.Status.Conditions, shown)
}

// Hide removes what Show has written.
func Hide(wl *kueue.Workload) {
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, ConditionExpectedStart)
}

func startAtCheck(wl *kueue.Workload) (Start, bool) {
	chosen := apimeta.FindStatusCondition(wl.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	reserved := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
	if chosen == nil || chosen.Status == metav1.ConditionTrue || chosen.LastTransitionTime.Before(&reserved.LastTransitionTime) {
		return Start{}, false
	}
	_, text, found := messages.CutStart(chosen.Message)
	if !found {
		return Start{}, false
	}
	return parse(chosen.Reason, text), true
}

// timePattern finds the time in the texts of timeline.Estimate, and in the texts of ConditionExpectedStart.
var timePattern = regexp.MustCompile(`(?:^it starts by|^it is expected to start at|\(if none does:) (\d{4}-[\d-]+T[\d:]+Z)`)

func parse(reason, text string) Start {
	start := Start{Reason: reason, Text: text}
	match := timePattern.FindStringSubmatch(text)
	if match == nil {
		return start
	}
	at, err := time.Parse(time.RFC3339, match[1])
	if err != nil {
		return start
	}
	start.At = at
	start.Firm = strings.HasPrefix(text, "it starts by ")
	return start
}
