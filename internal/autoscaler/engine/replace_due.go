package engine

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// updateDueState records in Machine.DueState whether a machine has to be replaced, why, and since when. It also records whether pods block
// the replacement. lacksRoom is true if a DaemonSet pod is pending because the machine has no room for it.
func (r replacer) updateDueState(now time.Time, m *machine.Machine, lacksRoom bool) {
	since := timeutil.Earliest(m.DueState.Get().DueSince, now)
	m.DueState.Clear()
	if !m.Up() || m.Unready(now) { // repair.go handles the Nodes that are not Ready
		return
	}
	why, due := r.dueReason(now, m, lacksRoom)
	if !due {
		return
	}
	if why.Kind == machine.ReplacedExpired {
		expiredAt := m.RequestedAt.Add(r.Policy.ExpireAfter)
		since = timeutil.Earliest(since, expiredAt)
	}
	held := r.demand.HasLocalVolume(m) || r.isBlockedByPods(m, why.Kind)
	*m.DueState.Edit() = machine.DueState{DueFor: why, DueSince: since, Held: held}
}

// dueReason reports whether a machine with a Ready Node has to be replaced, and why. If several reasons apply, the reasons with a deadline
// come first. It also schedules a plan for when the machine expires.
func (r replacer) dueReason(now time.Time, m *machine.Machine, lacksRoom bool) (why machine.ReplacementReason, due bool) {
	isOutdated := m.Outdated != ""
	outdated := machine.ReplacementReason{Kind: machine.ReplacedOutdated, Detail: m.Outdated}
	currentTemplate := r.brakes.changedTemplate(m)
	templateChanged := currentTemplate != ""

	// A termination grace period and a maximum age are deadlines that the user has set. They apply even to a machine that runs a gang.
	if isOutdated && m.Grace.Granted {
		return outdated, true
	}
	if maxAge := r.Policy.ExpireAfter; maxAge > 0 {
		expired := !r.RequeueIfBefore(now, m.RequestedAt.Add(maxAge))
		if expired {
			return machine.ReplacementReason{Kind: machine.ReplacedExpired, Detail: fmt.Sprintf("it is older than %s", maxAge)}, true
		}
	}

	// Without a deadline, an outdated machine or an old template is no reason to disrupt a gang.
	if isOutdated && !r.hasGang(m) {
		return outdated, true
	}
	if templateChanged && !r.hasGang(m) {
		detail := describeTemplateChange(m.Template, currentTemplate)
		return machine.ReplacementReason{Kind: machine.ReplacedTemplate, Detail: detail}, true
	}
	if lacksRoom {
		return machine.ReplacementReason{Kind: machine.ReplacedNoRoom, Detail: "it has no room for the pod of a DaemonSet"}, true
	}
	return machine.ReplacementReason{}, false
}

// hasGang reports whether pods of a gang are planned on a machine.
func (r replacer) hasGang(m *machine.Machine) bool {
	return r.demand.NeedOf(m.Assignment.Pods, rollups.IsGang) != nil
}

// isBlockedByPods reports whether protected pods or running Jobs block the replacement of a machine. It returns false if the machine's pods are
// unknown. A termination grace period ends the wait for these pods, but not the wait for pods that their workload cannot spare.
func (r replacer) isBlockedByPods(m *machine.Machine, kind machine.ReplacementKind) bool {
	_, surveyed := r.demand.PodsOn(m)
	if !surveyed {
		return false
	}
	hasProtectedPods := !r.demand.Allows(m, kind)
	if hasGracePeriod := kind == machine.ReplacedOutdated && m.Grace.Granted; hasGracePeriod {
		return hasProtectedPods && r.demand.Last.Indispensable[m.ID] > 0
	}
	waitsForJobs := m.SparesJobs(kind) && r.demand.Last.Jobs[m.ID] > 0
	return hasProtectedPods || waitsForJobs
}

// hasCurrentPodInfo reports whether the information about a machine's pods is complete and recent enough to start a replacement. Otherwise an
// unknown protected pod could make the cluster refuse the drain, and the user would pay for a useless new machine.
func (r replacer) hasCurrentPodInfo(now time.Time, m *machine.Machine, kind machine.ReplacementKind) bool {
	if _, surveyed := r.demand.PodsOn(m); !surveyed {
		return false
	}
	if kind != machine.ReplacedOutdated {
		return true
	}
	// The provider and the manager learn at different times that a user has protected a node, so both must be up to date.
	// The manager must have sent a roll-up after the machine became outdated.
	if !r.ReportedSince(now, m.OutdatedAt) {
		return false
	}
	// If that roll-up shows protected pods, the provider must have listed the machine again since then.
	hasProtectedPods := !r.demand.Allows(m, kind)
	return m.Grace.Confirmed(now, hasProtectedPods)
}

// describeTemplateChange returns a text for tenants. It names the templates only if both are plain names: a provider may use any text as a
// template, such as the URL of an image with a token.
func describeTemplateChange(old, current string) string {
	if len(validation.IsValidLabelValue(old))+len(validation.IsValidLabelValue(current)) > 0 {
		return "the template of its offering has changed"
	}
	return fmt.Sprintf("it was created from %s, and the offering now has %s", old, current)
}
