package engine

import (
	"slices"

	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

// replacer removes machines whose pods have to move to other machines. These removals have the cause Replaced or Interrupted.
//
// A replacement has these steps:
//
//  1. Before a plan, the replacer finds the machines that have to be replaced (replace_due.go).
//  2. It marks them as leaving, within the limits of the disruption budgets (replace_start.go).
//  3. The plan puts their pods on other machines. If it cannot, the replacer postpones the replacement (replace_postpone.go).
//  4. The replacer asks the cluster for a drain (replace_drain.go), or terminates the machine without a drain (replace_forced.go).
type replacer struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *lifecycle.Machines
	reclaims *reclaims
	brakes   *brakes
	daemons  *nodetemplate.PendingDaemons
	renewals renewals
	closing  closing
	repairs  *repairs
}

// needsSurvey reports whether the roll-ups have to list the pods on each machine. That is the case if any machine might need replacing.
func (r replacer) needsSurvey() bool {
	mayBeReplaced := func(m *machine.Machine) bool { return m.Due() || m.Outdated != "" }
	return r.daemons.NeedsSurvey() || slices.ContainsFunc(r.machines.Sorted(), mayBeReplaced)
}

// cancelAll cancels all replacements whose drain has not started.
func (r replacer) cancelAll(why string) {
	for _, m := range r.machines.Sorted() {
		if m.AwaitsReplacement() {
			r.cancel(m, why)
		}
	}
}

// cancel stops the replacement of a machine, and removes its instruction.
func (r replacer) cancel(m *machine.Machine, why string) {
	m.Cancel()
	r.reclaims.remove(func(inst *instruction) bool { return inst.Machine == m.ID })
	r.machines.Remark(m, "it is not replaced now: "+why)
	r.ScheduleSaveAndPublish()
}
