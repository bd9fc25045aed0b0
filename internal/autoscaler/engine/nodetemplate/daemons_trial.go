package nodetemplate

import (
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// daemonPause is the first pause after new machines did not run a DaemonSet either. It is doubled up to maxDaemonFailures times.
const (
	daemonPause       = 10 * time.Minute
	maxDaemonFailures = 10
)

// daemonTrial checks that replacements help a DaemonSet. They may not for a cause that the planner does not know, such as a static pod on
// each node.
type daemonTrial struct {
	// at is when the replacements began whose new machines are examined.
	at time.Time
	// helped: one of these machines runs the DaemonSet's pod. pausedUntil is set if some are Ready, and none runs it.
	helped      bool
	pausedUntil time.Time
	// failures counts the earlier trials in a row that did not help.
	failures int
}

func (t *daemonTrial) begun() bool { return !t.at.IsZero() }

// examine updates the result. A pause remains when the new machines are gone.
func (t *daemonTrial) examine(now time.Time, d Daemon, machines []*machine.Machine) {
	var readyAt time.Time
	t.helped = false
	for _, m := range machines {
		switch {
		case !t.begun() && m.Replaced.Kind == machine.ReplacedNoRoom && d.pendingOn(m):
			t.at = now // the replacement began before a restart
		case t.begun() && m.State == machine.Active && !m.RequestedAt.Before(t.at) &&
			d.row.RunsOn(nodelabels.KeysOf(nil, []podneeds.Daemon{*d.row}).Node(m.KnownLabels()), m.Taints):
			t.helped = t.helped || d.runsOn(m)
			if m.Since.After(readyAt) {
				readyAt = m.Since
			}
		}
	}
	if t.helped {
		t.pausedUntil = time.Time{}
	} else if !readyAt.IsZero() {
		t.pausedUntil = readyAt.Add(backoff.Doubled(daemonPause, min(t.failures, maxDaemonFailures), backoff.NoLimit))
	}
}

// next is called when a replacement begins. It begins the next trial, unless this one has no result yet.
func (t *daemonTrial) next(now time.Time) {
	if !t.begun() || t.helped {
		*t = daemonTrial{at: now}
	} else if !t.pausedUntil.IsZero() {
		*t = daemonTrial{at: now, failures: t.failures + 1}
	}
}
