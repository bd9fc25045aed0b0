package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/times"
	"github.com/drover-sh/drover/capacity"
)

// departure is why a machine leaves, and how far it has got. It is zero while the machine stays.
type departure struct {
	cause capacity.RemovalCause
	// causedAt is when the replacement or the interruption began, or the last restart.
	causedAt time.Time
	// Replaced is zero for other causes.
	Replaced replacementReason
	// Renewed: it is terminated before its replacement is launched.
	Renewed bool
	// Reclaim is the ID of the instruction for which it is drained. Drained: the cluster has reported the end of the drain.
	Reclaim string
	Drained bool
	// ranEmpty: its pods had ended before the cluster selected it.
	ranEmpty bool
	// wasEmpty: it had no pods when the cluster selected it.
	wasEmpty bool
	// stoppingSince is when the cluster first reported that all its pods are evicted.
	stoppingSince time.Time
}

// leaving reports whether the machine is removed whatever the demand, so that no pods are planned there.
func (d *departure) leaving() bool {
	return d.cause == capacity.RemovalReplaced || d.cause == capacity.RemovalPreempted || d.cause == capacity.RemovalInterrupted
}

// cancel cancels the drain. Only an interruption remains.
func (d *departure) cancel() {
	if d.cause == capacity.RemovalInterrupted {
		*d = departure{cause: d.cause, causedAt: d.causedAt}
	} else {
		*d = departure{}
	}
}

// replacementKind is why a machine is replaced. The values are stored.
type replacementKind string

const (
	replacedExpired  replacementKind = "Expired"
	replacedTemplate replacementKind = "Template"
	// replacedOutdated: the provider has given the reason.
	replacedOutdated replacementKind = "Outdated"
	// replacedNoRoom: the pod of a DaemonSet is pending on it.
	replacedNoRoom  replacementKind = "NoRoom"
	replacedUnready replacementKind = "Unready"
)

var replacementKinds = []replacementKind{replacedExpired, replacedTemplate, replacedOutdated, replacedNoRoom, replacedUnready}

// replacementReason is a kind with its details for people.
type replacementReason struct {
	Kind   replacementKind `json:"kind"`
	Detail string          `json:"detail,omitempty"`
}

func (d *departure) replaced() bool { return d.Replaced.Kind != "" }

// replacedText describes a replacement; empty if there is none.
func (d *departure) replacedText() string {
	text := d.Replaced.Detail
	if d.Replaced.Kind == replacedOutdated {
		text = "it is outdated: " + text
	}
	if d.Renewed {
		text += "; its prepaid stock is used up, so its pods wait for the new machine"
	}
	return text
}

// dueState is what the last pass has found about a machine that has to be replaced. It is zero for other machines.
type dueState struct {
	dueFor   replacementReason
	dueSince time.Time
	// held: its pods forbid the replacement.
	held bool
}

func (d *dueState) due() bool { return d.dueFor.Kind != "" }

// awaitsReplacement reports whether the machine will be replaced, and its drain has not started.
func (m *machine) awaitsReplacement() bool {
	return m.State == Active && m.cause == capacity.RemovalReplaced
}

// sparesJobs reports whether a replacement waits for the machine's Jobs. It does unless the user has set a deadline.
func (m *machine) sparesJobs(kind replacementKind) bool {
	return kind == replacedTemplate || kind == replacedNoRoom || kind == replacedOutdated && !m.grace.granted
}

// protectionLag is how much later than the roll-up the provider may learn that a user has protected a whole node.
const protectionLag = 5 * time.Second

// grace is what the provider's last list, which was requested at listedAt, says about Instance.HasGracePeriod.
type grace struct {
	granted  bool
	listedAt time.Time
	// dueSince is since when the machine's pods have a place on Ready nodes; zero if they do not.
	dueSince time.Time
	// protectedSince is since when the survey has shown protected pods on a machine that is due; zero if it does not.
	protectedSince time.Time
}

// confirmed reports whether granted is newer than the protection. A node that the user has protected as a whole has no grace period.
func (g *grace) confirmed(now time.Time, protected bool) bool {
	if !protected {
		g.protectedSince = time.Time{}
		return true
	}
	g.protectedSince = times.Earliest(g.protectedSince, now)
	return g.listedAt.Sub(g.protectedSince) >= protectionLag
}

func (g *grace) awaitsList() bool {
	return !g.dueSince.IsZero() || g.listedAt.Before(g.protectedSince.Add(protectionLag)) && g.granted
}

func (m *machine) replacedAsOutdated() bool { return m.Replaced.Kind == replacedOutdated }

// inGracePeriod reports whether the machine was terminated without a drain. Its protected pods may run for days.
func (m *machine) inGracePeriod() bool {
	return m.State == Terminating && m.replacedAsOutdated() && !m.Drained
}
