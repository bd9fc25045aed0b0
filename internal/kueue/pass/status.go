package pass

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// maxMessage is the limit of Kueue's schema and of an Event's note.
const maxMessage = 1000

// maxConditionMessage is the limit of a condition's message.
const maxConditionMessage = 32768

func shorten(text string, bytes int) string {
	text = text[:min(len(text), bytes)]
	if utf8.ValidString(text) { // much faster
		return text
	}
	return strings.ToValidUTF8(text, "")
}

// checkActions returns the writes for a decision of the check; none if the workload has it already.
func checkActions(c *cluster, it *item, d Decision) (chain []Action) {
	cond, changed := chosenCondition(it, d, c.Now)
	changed = changed && writesCondition(c, it, d)
	if d.State == kueue.CheckStatePending && d.start.text != "" {
		d.Message = messages.WithNote(d.Message, "; "+d.start.text)
	}
	d.Message = shorten(d.Message, maxMessage)
	written := it.checkState.State == d.State && it.checkState.Message == d.Message
	if written && !changed {
		return nil
	}
	wl := it.object
	// If evicting it has failed before, another message would trigger the next pass immediately.
	if d.State != kueue.CheckStateRetry || !differsOnlyInPause(it.checkState.Message, d.Message) {
		wl = withState(it, d, c.Now)
		if changed {
			setConditions(wl, cond, d.start)
		}
		chain = append(chain, SetStatus{Before: it.object, After: wl})
	}
	if d.State == kueue.CheckStateRetry {
		chain = append(chain, SendBack{Workload: wl, Return: d.asReturn(), Retries: it.w.Retries + 1})
	}
	if !written {
		chain = append(chain, Report{Workload: wl, State: d.State, Check: it.check, Reason: d.Reason, Message: d.Message, Waited: c.Now.Sub(it.w.QuotaReservedAt)})
	}
	return postpone(it, d, chain)
}

// withOwnStatus returns a copy of a workload whose conditions and states of checks may be set. A deep copy would be made in vain for most
// messages of a long queue, which no pass has the time to write.
func withOwnStatus(wl *kueue.Workload) *kueue.Workload {
	out := *wl
	out.Status.Conditions = slices.Clone(wl.Status.Conditions)
	out.Status.AdmissionChecks = slices.Clone(wl.Status.AdmissionChecks)
	return &out
}

// withState returns a copy of the workload with the state of its check. Retry does not change the state: see workloads.Store.SendBack.
func withState(it *item, d Decision, now time.Time) *kueue.Workload {
	wl := withOwnStatus(it.object)
	s := workloads.StateOf(wl, it.check)
	if s.State != d.State && d.State != kueue.CheckStateRetry {
		s.State = d.State
		s.LastTransitionTime = metav1.NewTime(now)
	}
	s.Message = d.Message
	s.PodSetUpdates = d.Updates
	s.RequeueAfterSeconds = nil
	return wl
}

// fallbackActions is like checkActions, for a workload on which Drover writes no state of a check: it has no quota, or its check is Kueue's own.
func fallbackActions(it *item, d Decision, now time.Time) (chain []Action) {
	wl := it.object
	cond, changed := chosenCondition(it, d, now)
	hasText := d.options != "" || d.start.text != ""
	if hasText && changed {
		wl = withOwnStatus(wl)
		setConditions(wl, cond, d.start)
		chain = append(chain, SetStatus{Before: it.object, After: wl})
	}
	if d.State == kueue.CheckStateRetry {
		chain = append(chain, SendBack{Workload: wl, Return: d.asReturn(), Retries: workloads.RetriesOf(wl) + 1})
	}
	return postpone(it, d, chain)
}

// asReturn returns how a Retry sends its workload back.
func (d *Decision) asReturn() workloads.Return {
	return workloads.Return{After: d.RequeueAfter, FallbackState: d.fallbackState, Moves: d.Reason == reasonMoving}
}

// differsOnlyInPause reports whether two messages of a Retry differ only in the pause.
func differsOnlyInPause(have, want string) bool {
	have, sent := messages.CutPause(have)
	want, _ = messages.CutPause(want)
	return have == want && sent != ""
}

// writesCondition reports whether the decision is shown as CapacityChosen. Of several checks of a workload, the first that waits writes it.
func writesCondition(c *cluster, it *item, d Decision) bool {
	for _, s := range it.object.Status.AdmissionChecks {
		name := string(s.Name)
		if name == it.check && d.State != kueue.CheckStateReady {
			return true
		}
		if name != it.check && c.check(name) != nil && s.State == kueue.CheckStatePending {
			return false
		}
	}
	return true
}

// chosenCondition returns the condition CapacityChosen for a decision, and whether it has changed. Its time is when its reason was first given since
// the workload got its quota.
func chosenCondition(it *item, d Decision, now time.Time) (cond metav1.Condition, changed bool) {
	have := apimeta.FindStatusCondition(it.object.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	message := cmp.Or(d.options, d.Message)
	if sets := it.w.ConcernedSets(); d.options == "" && len(sets) > 0 && sets[0].Flavor != "" {
		message = messages.FlavorLine(sets[0].Flavor, d.Message)
	}
	if d.State == kueue.CheckStatePending && d.start.text != "" {
		message = withStartLine(message, d.start.text, have)
	}
	cond = metav1.Condition{
		Type: fleetv1alpha1.ConditionCapacityChosen, Status: metav1.ConditionFalse, Reason: d.Reason,
		Message: shorten(message, maxConditionMessage), LastTransitionTime: metav1.NewTime(now),
	}
	if now.Before(it.w.QuotaReservedAt) { // Kueue's clock is ahead
		cond.LastTransitionTime.Time = it.w.QuotaReservedAt
	}
	if d.State == kueue.CheckStateReady {
		cond.Status = metav1.ConditionTrue
	}
	if have == nil || have.Status != cond.Status || have.Reason != cond.Reason || have.LastTransitionTime.Time.Before(it.w.QuotaReservedAt) {
		return cond, true
	}
	cond.LastTransitionTime = have.LastTransitionTime
	return cond, have.Message != cond.Message
}

// withStartLine is messages.WithStart. It makes no copy if a condition has the result already, as for most workloads of a long queue.
func withStartLine(lines, start string, have *metav1.Condition) string {
	if have != nil {
		if haveLines, haveStart, found := messages.CutStart(have.Message); found && haveLines == lines && haveStart == start {
			return have.Message
		}
	}
	return messages.WithStart(lines, start)
}
