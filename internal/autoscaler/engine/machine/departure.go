package machine

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// Departure is why a machine leaves, and how far it has got. It is zero while the machine stays.
type Departure struct {
	Cause capacity.RemovalCause
	// CausedAt is when the replacement or the interruption began, or the last restart.
	CausedAt time.Time
	// Replaced is zero for other causes.
	Replaced ReplacementReason
	// Reclaim is the ID of the instruction for which it is drained.
	Reclaim string
	// DelayedAt is when its termination was last held back, or failed to reach the provider; zero if it has reached it since.
	DelayedAt time.Time
	// Renewed: it is terminated before its replacement is launched.
	Renewed bool
	// Drained: the cluster has reported the end of the drain.
	Drained bool
	// Final: the provider has accepted its termination after the drain. Further calls only repeat that.
	Final bool
	// RanEmpty: its pods had ended before the cluster selected it.
	RanEmpty bool
	// WasEmpty: no pods were known to run on it when the cluster selected it.
	WasEmpty bool
	// StoppingSince is when the cluster first reported that all its pods are evicted.
	StoppingSince time.Time
}

// Leaving reports whether the machine is removed whatever the demand, so that no pods are planned there.
func (d *Departure) Leaving() bool {
	return d.Cause == capacity.RemovalReplaced || d.Cause == capacity.RemovalPreempted || d.Cause == capacity.RemovalInterrupted
}

// Cancel cancels the drain. Only an interruption remains.
func (d *Departure) Cancel() {
	if d.Cause == capacity.RemovalInterrupted {
		*d = Departure{Cause: d.Cause, CausedAt: d.CausedAt}
	} else {
		*d = Departure{}
	}
}

// ReplacementKind is why a machine is replaced. The values are stored.
type ReplacementKind string

// Kinds of replacements.
const (
	ReplacedExpired  ReplacementKind = "Expired"
	ReplacedTemplate ReplacementKind = "Template"
	// ReplacedOutdated: the provider has given the reason.
	ReplacedOutdated ReplacementKind = "Outdated"
	// ReplacedNoRoom: the pod of a DaemonSet is pending on it.
	ReplacedNoRoom  ReplacementKind = "NoRoom"
	ReplacedUnready ReplacementKind = "Unready"
)

// ReplacementKinds are all kinds.
var ReplacementKinds = []ReplacementKind{ReplacedExpired, ReplacedTemplate, ReplacedOutdated, ReplacedNoRoom, ReplacedUnready}

// ReplacementReason is a kind with its details for people.
type ReplacementReason struct {
	Kind   ReplacementKind `json:"kind"`
	Detail string          `json:"detail,omitempty"`
}

// IsReplaced reports whether a replacement has begun.
func (d *Departure) IsReplaced() bool { return d.Replaced.Kind != "" }

// ReplacedText describes a replacement; empty if there is none.
func (d *Departure) ReplacedText() string {
	text := d.Replaced.Detail
	if d.Replaced.Kind == ReplacedOutdated {
		text = "it is outdated: " + text
	}
	if d.Renewed {
		text += "; its prepaid stock is used up, so its pods wait for the new machine"
	}
	return text
}

// DueState is what the last pass has found about a machine that has to be replaced. It is zero for other machines.
type DueState struct {
	DueFor   ReplacementReason
	DueSince time.Time
	// Held: its pods or its local volumes forbid the replacement.
	Held bool
}

// Due reports whether the machine has to be replaced.
func (m *Machine) Due() bool { return m.DueState.Get().DueFor.Kind != "" }

// AwaitsReplacement reports whether the machine will be replaced, and its drain has not started.
func (m *Machine) AwaitsReplacement() bool {
	return m.State == Active && m.Cause == capacity.RemovalReplaced
}

// SparesJobs reports whether a replacement waits for the machine's Jobs. It does unless the user has set a deadline.
func (m *Machine) SparesJobs(kind ReplacementKind) bool {
	return kind == ReplacedTemplate || kind == ReplacedNoRoom || (kind == ReplacedOutdated && !m.Grace.Granted)
}

// IsDeadline reports whether the user has set a deadline for this kind of replacement.
func (m *Machine) IsDeadline(kind ReplacementKind) bool {
	return kind == ReplacedExpired || (kind == ReplacedOutdated && m.Grace.Granted)
}

// ProtectionLag is how much later than the roll-up the provider may learn that a user has protected a whole node.
const ProtectionLag = 5 * time.Second

// Grace is what the provider's last list, which was requested at ListedAt, says about Instance.HasGracePeriod.
type Grace struct {
	Granted  bool
	ListedAt time.Time
	// DueSince is since when the machine's pods have a place on Ready nodes; zero if they do not.
	DueSince time.Time
	// protectedSince is since when the survey has shown protected pods on a machine that is due; zero if it does not.
	protectedSince time.Time
}

// Confirmed reports whether granted is newer than the protection. A node that the user has protected as a whole has no grace period.
func (g *Grace) Confirmed(now time.Time, protected bool) bool {
	if !protected {
		g.protectedSince = time.Time{}
		return true
	}
	g.protectedSince = timeutil.Earliest(g.protectedSince, now)
	return g.ListedAt.Sub(g.protectedSince) >= ProtectionLag
}

// AwaitsList reports whether a decision waits for the provider's next list.
func (g *Grace) AwaitsList() bool {
	return !g.DueSince.IsZero() || (g.ListedAt.Before(g.protectedSince.Add(ProtectionLag)) && g.Granted)
}

// ReplacedAsOutdated reports whether it is replaced for a reason that the provider has given.
func (m *Machine) ReplacedAsOutdated() bool { return m.Replaced.Kind == ReplacedOutdated }

// InGracePeriod reports whether the machine was terminated without a drain. Its protected pods may run for days.
func (m *Machine) InGracePeriod() bool {
	return m.State == Terminating && m.ReplacedAsOutdated() && !m.Drained
}
