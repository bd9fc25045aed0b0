package engine

import (
	"slices"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// keepsPods reports whether no saving or replacement may move the pods of a machine, because evicted pods have no successors. The cluster
// would refuse the drain, so a new machine for these pods would be wasted.
func (b *brakes) keepsPods(m *machine.Machine) bool {
	return b.isStopped(m) || b.demand.Successors.Keeps(m.ID) != ""
}

// isStopped reports whether the Failures brake applies to a machine. It does not apply if the drain would evict no Ready pod, or none of
// the only namespace that is stopped.
func (b *brakes) isStopped(m *machine.Machine) bool {
	successors := b.demand.Successors
	if successors.StopReason() == "" || !b.demand.HasPods(m) {
		return false
	}
	return !successors.LacksReadyPods(m.ID) && !b.mayCauseFailures(m)
}

// failuresKeepOpen reports whether the Failures brake keeps a saving from closing a machine. If the whole cluster is stopped, that includes
// machines without Ready pods, as the pods that they turn away may fail on new machines.
func (b *brakes) failuresKeepOpen(m *machine.Machine) bool {
	if b.demand.Successors.StopsOneNamespace() {
		return b.isStopped(m)
	}
	return b.demand.Successors.StopReason() != ""
}

// mayCauseFailures reports whether successors fail on a machine whose template has changed since they started. The new template may be the
// remedy. A machine that was outdated before is different: its replacement would only continue the rotation that has failed.
func (b *brakes) mayCauseFailures(m *machine.Machine) bool {
	changedAt := m.DueState.Get().DueSince
	if !m.Due() || !b.hasOldTemplate(m) || !b.demand.Successors.FailedBefore(m.ID, changedAt) {
		return false
	}
	// After a restart, each old template seems to have just changed. But successors may already fail with the current one.
	return !slices.ContainsFunc(b.machines.Sorted(), func(other *machine.Machine) bool {
		isNewer := other.GroupName() == m.GroupName() && other.RequestedAt.After(m.RequestedAt) && other.RequestedAt.Before(changedAt)
		return isNewer && b.demand.Successors.FailedBefore(other.ID, changedAt) && !b.hasOldTemplate(other)
	})
}

func (b *brakes) hasOldTemplate(m *machine.Machine) bool {
	return m.Outdated != "" || b.changedTemplate(m) != ""
}

// changedTemplate returns the current template of a machine's offering, if the machine was created from another one.
func (b *brakes) changedTemplate(m *machine.Machine) string {
	o := b.Offering(m.Offering)
	if o == nil || m.Template == "" || o.TemplateFor(b.ID) == m.Template {
		return ""
	}
	return o.TemplateFor(b.ID)
}
