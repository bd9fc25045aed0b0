package nodetemplate

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	// maxPendingDaemons bounds the DaemonSets that a pass considers, as each is compared with all machines, needs and pools.
	maxPendingDaemons = 16
	// If there are more, they take turns of daemonTurn. A turn lasts daemonPause from the start of a replacement.
	daemonTurn = time.Minute
)

// PendingDaemons finds the machines that have to be replaced because the pod of a DaemonSet has no room on them. Nothing of it is stored: the
// roll-up names the machines again after a restart.
type PendingDaemons struct {
	*scope.Scope
	demand      *rollups.Demand
	machines    *machine.Index
	corrections *Corrections
	// late has the late labels by key, and rows the rows of the roll-up with them.
	late map[string]*lateLabel
	rows []podneeds.Daemon
	// waits has an entry for each row of the roll-up with pending pods, by the ID of such a pod.
	waits map[string]*daemonWait
	// current has those of the rows whose turn it is.
	current []Daemon
	// underwayUntil outlasts the waits, as no pod is pending between the steps of a rolling update.
	underwayUntil time.Time
}

// NewPendingDaemons returns the state in which no DaemonSet waits.
func NewPendingDaemons(s *scope.Scope, d *rollups.Demand, machines *machine.Index, c *Corrections) *PendingDaemons {
	return &PendingDaemons{Scope: s, demand: d, machines: machines, corrections: c}
}

// daemonWait is what is kept about a DaemonSet while it has pending pods.
type daemonWait struct {
	// began is when the first of them was reported. since has that time for each machine.
	began time.Time
	since map[string]time.Time
	trial daemonTrial
	// hadKeptMachines: one of its pods was pending on a machine whose pods it may not move.
	hadKeptMachines bool
	// turnEnds is the end of its current or last turn.
	turnEnds time.Time
	// lastRoom is the room of the last pass, for roomInput. It takes long to compute for thousands of offerings.
	lastRoom  *daemonRoom
	roomInput roomInput
}

// Daemon is a DaemonSet with pending pods.
type Daemon struct {
	*daemonWait
	// index is that of its row in the roll-up.
	index int
	row   *podneeds.Daemon
	// possible: its pod fits an offering, and machines wait for it or were replaced for it.
	possible bool
	// room is nil if no new node has room for its pod.
	room *daemonRoom
}

// pendingOn reports whether a pod of the DaemonSet has no room on the machine.
func (d Daemon) pendingOn(m *machine.Machine) bool {
	_, isKept := slices.BinarySearch(d.row.Pending.Kept, m.ID)
	return isKept || d.mayReplace(m)
}

// mayReplace reports whether a pod of the DaemonSet has no room on the machine, and the DaemonSet may move the pods that run there.
func (d Daemon) mayReplace(m *machine.Machine) bool {
	_, found := slices.BinarySearch(d.row.Pending.Machines, m.ID)
	return found
}

// hasKeptMachines reports whether some of its pods stay pending, because it may not move the pods of their machines.
func (d Daemon) hasKeptMachines() bool { return len(d.row.Pending.Kept) > 0 }

// countsWithoutReplacement reports whether new nodes get room for its pod, although no machine is replaced for it. That goes on after its
// pods have found room on the kept machines.
func (d Daemon) countsWithoutReplacement() bool {
	return d.hasKeptMachines() || (d.hadKeptMachines && d.usual())
}

// usual reports whether most pods that run are like the pending ones.
func (d Daemon) usual() bool {
	p := d.row.Pending
	return maps.Equal(p.Resources, d.row.Resources) && slices.Equal(p.AntiAffinity, d.row.AntiAffinity)
}

// runsOn reports whether a machine runs a pod like the pending ones.
func (d Daemon) runsOn(m *machine.Machine) bool {
	_, found := slices.BinarySearch(d.row.Pending.Running, m.ID)
	return found || (d.usual() && !d.pendingOn(m))
}

// Update reads the last roll-up.
func (s *PendingDaemons) Update(now time.Time) {
	s.learnLabels(now, s.demand.Last.Daemons)
	s.rows = s.withLateLabels(s.demand.Last.Daemons)
	rows := s.rows
	last := s.waits
	equal := map[string]int{}
	s.waits = map[string]*daemonWait{}
	s.current = nil
	for i, row := range rows {
		pending := row.Pending != nil
		if !pending && (!row.Expected || len(last) == 0) {
			continue
		}
		row.Pending = cmp.Or(row.Pending, &podneeds.PendingDaemon{Resources: row.Resources, AntiAffinity: row.AntiAffinity})
		id := podneeds.Profile{Alternatives: s.demand.Last.Daemons[i].NodeAffinity, Tolerations: row.Tolerations, Resources: row.Pending.Resources,
			AntiAffinity: row.Pending.AntiAffinity}.ID()
		equal[id]++ // DaemonSets may be equal
		id += "+" + strconv.Itoa(equal[id])
		d := Daemon{daemonWait: cmp.Or(last[id], &daemonWait{began: now}), index: i, row: &row}
		d.hadKeptMachines = d.hadKeptMachines || d.hasKeptMachines()
		// A DaemonSet for which machines were replaced or kept is followed until it is certain. Otherwise a consolidation would launch
		// nodes without room for it.
		if !pending && !d.trial.begun() && !d.hadKeptMachines {
			continue
		}
		d.follow(now, row.Pending.Machines)
		d.possible = (len(d.since) > 0 || d.trial.begun()) && fitsAnyOffering(row.Pending, s.Offerings())
		s.waits[id] = d.daemonWait
		s.current = append(s.current, d)
	}
	s.takeTurns(now)
	for i := range s.current {
		d := &s.current[i]
		if d.possible || (d.countsWithoutReplacement() && fitsAnyOffering(d.row.Pending, s.Offerings())) {
			if in := roomInputOf(s.demand.Last, rows, d.index, s.corrections); !reflect.DeepEqual(in, d.roomInput) {
				d.lastRoom = newDaemonRoom(rows, d.index, s.corrections.Expected(s.demand.Last))
				d.roomInput = in
			}
			d.room = d.lastRoom
		}
		d.trial.examine(now, *d, s.machines.Sorted())
	}
}

// takeTurns limits current to the DaemonSets whose turn has not ended, and then to those that have waited longest.
func (s *PendingDaemons) takeTurns(now time.Time) {
	if len(s.current) <= maxPendingDaemons {
		return
	}
	slices.SortStableFunc(s.current, func(a, b Daemon) int {
		return cmp.Or(podneeds.CompareBools(b.possible, a.possible), podneeds.CompareBools(now.Before(b.turnEnds), now.Before(a.turnEnds)),
			a.turnEnds.Compare(b.turnEnds))
	})
	othersWait := s.current[maxPendingDaemons].possible
	s.current = s.current[:maxPendingDaemons]
	for _, d := range s.current {
		if othersWait && !s.RequeueIfBefore(now, d.turnEnds) {
			d.turnEnds = s.RequeueAfter(now, daemonTurn)
		}
	}
	slices.SortFunc(s.current, func(a, b Daemon) int { return a.index - b.index })
}

// follow sets the machines that may be replaced for a pending pod.
func (w *daemonWait) follow(now time.Time, machines []string) {
	last := w.since
	w.since = make(map[string]time.Time, len(machines))
	for _, id := range machines {
		w.since[id] = timeutil.Earliest(last[id], now)
	}
}

// WaitFor reports whether a machine may be replaced for a pending pod for which a new node has room.
func (s *PendingDaemons) WaitFor(m *machine.Machine) bool {
	return slices.ContainsFunc(s.current, func(d Daemon) bool { return d.room != nil && d.mayReplace(m) })
}

// NeedsSurvey reports whether a machine may have to be replaced. That depends on its pods.
func (s *PendingDaemons) NeedsSurvey() bool {
	return slices.ContainsFunc(s.current, func(d Daemon) bool { return d.room != nil && len(d.since) > 0 })
}

// Underway reports whether a replacement for a DaemonSet has begun lately. A consolidation waits then, as it would move pods to machines that
// are replaced next.
func (s *PendingDaemons) Underway(now time.Time) bool { return s.RequeueIfBefore(now, s.underwayUntil) }

// Due returns the machines that should be replaced now, each with the DaemonSet that needs it.
func (s *PendingDaemons) Due(now time.Time) map[*machine.Machine]Daemon {
	due := map[*machine.Machine]Daemon{}
	for _, d := range s.current {
		if d.room == nil || s.RequeueIfBefore(now, d.trial.pausedUntil) {
			continue
		}
		for _, id := range d.row.Pending.Machines {
			// Pods that are terminating may free the room.
			if m := s.machines.ByID[id]; m != nil && !s.RequeueIfBefore(now, d.since[id].Add(s.Policy.SettleTime)) && s.helps(d, m) {
				due[m] = d
			}
		}
	}
	return due
}

// helps reports whether the pods of a machine may move, and whether new nodes have room for each of them and for the DaemonSet.
func (s *PendingDaemons) helps(d Daemon, m *machine.Machine) bool {
	if !s.demand.Unprotected(m) {
		return false
	}
	// A DaemonSet that requests a device would move all pods to nodes with that device.
	has := m.KnownAllocatable()
	for name := range d.row.Pending.Resources {
		if has[name] == 0 {
			return false
		}
	}
	return s.demand.NeedOf(s.demand.Last.Standing[m.ID], func(n *podneeds.Need) bool { return rollups.IsGang(n) || !d.room.takes(n) }) == nil
}

// Prepared reports whether the machines that were launched to replace m have become Ready after a time, and run their DaemonSets.
func (s *PendingDaemons) Prepared(m *machine.Machine, after time.Time) (ready bool) {
	for _, other := range s.machines.Sorted() {
		if other.RequestedAt.Before(m.CausedAt) || (!other.InFlight() && other.State != machine.Active) {
			continue
		}
		if other.InFlight() || slices.ContainsFunc(s.current, func(d Daemon) bool {
			return d.room != nil && d.row.RunsOn(other.Labels, other.Taints) && !d.runsOn(other)
		}) {
			return false
		}
		ready = ready || other.Since.After(after)
	}
	return ready
}

// Started records that a replacement for the DaemonSet begins.
func (s *PendingDaemons) Started(now time.Time, d Daemon) {
	d.trial.next(now)
	d.turnEnds = now.Add(daemonPause)
	// Replacements that are cancelled, as for lack of stock, begin no new trial. So they do not delay consolidations again.
	if d.trial.at.Equal(now) {
		s.underwayUntil = now.Add(daemonPause)
	}
}
