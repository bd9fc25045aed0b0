package ledger

import (
	"cmp"
	"slices"
	"time"
)

// The members of a group are announced together, once it is known for each whether it runs. A machine without a group is a group of one.

func (m *Machine) starting() bool { return m.Phase == Launching || m.Phase == Started }

// startingGroups returns the machines of a cluster that are starting, by group.
func (l *Ledger) startingGroups(cluster string) (groups [][]*Machine) {
	positions := map[string]int{}
	for _, m := range l.Machines() {
		if !m.starting() || m.Request.Cluster != cluster {
			continue
		}
		key := cmp.Or(m.Request.Group, m.Request.ID)
		if _, known := positions[key]; !known {
			positions[key] = len(groups)
			groups = append(groups, nil)
		}
		groups[positions[key]] = append(groups[positions[key]], m)
	}
	return groups
}

// settle follows a list. It announces a group whose members all run, or fails a group with a member that has never started.
func (l *Ledger) settle(now time.Time, group []*Machine) {
	if i := slices.IndexFunc(group, func(m *Machine) bool { return m.neverStarted }); i >= 0 {
		l.fail(now, group, group[i].Failure)
		return
	}
	if slices.ContainsFunc(group, func(m *Machine) bool { return m.NodeName == "" }) {
		return
	}
	for _, m := range group {
		l.enter(now, m, Running)
	}
}

// fail ends the members of a group that have never started. Pods may run on the others, so they are left to the autoscaler, as outdated machines.
// Their events come first: at the event LaunchFailed, the autoscaler terminates the members that it does not know to be launched.
func (l *Ledger) fail(now time.Time, group []*Machine, why string) {
	for _, m := range group {
		if waitsForCommand := m.Phase == Launching && m.due; waitsForCommand {
			m.due = false
			m.neverStarted = true
			m.Failure = why
		}
	}
	if slices.ContainsFunc(group, (*Machine).undecided) {
		return
	}
	for _, m := range group {
		m.Failure = why
		if m.Phase == Started && m.NodeName != "" {
			l.enter(now, m, Running)
		}
	}
	for _, m := range group {
		if m.neverStarted && m.mayRun {
			l.enter(now, m, Ended) // a later list can bring it back
		} else if m.neverStarted {
			l.end(now, m)
		}
	}
}

// undecided reports whether a member of a group still waits for its launch command, or for a list after it.
func (m *Machine) undecided() bool {
	if m.Phase == Launching {
		return !m.neverStarted
	}
	return m.NodeName == "" && m.missingSince.IsZero()
}
