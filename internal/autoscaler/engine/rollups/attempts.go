package rollups

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// That a machine gets no pod shows nothing until the pods that are planned there have failed on it. The scheduler may be down or slow, or
// its bindings may fail.

// maxStall bounds the wait for such an attempt. The scheduler writes no new message if an attempt has the same result as the last one.
const maxStall = 10 * time.Minute

// positionsOf returns the index of each machine in the list of the attempts.
func positionsOf(in *fleetpb.SchedulingAttempts) (map[string]int32, error) {
	machines := in.GetMachines()
	if len(machines) > maxListedNodes {
		return nil, fmt.Errorf("machines: a list of %d entries: must have at most %d", len(machines), maxListedNodes)
	}
	for id, attempt := range in.GetNeeds() {
		if n := attempt.GetUntried(); n < 0 || int(n) > len(machines) {
			return nil, fmt.Errorf("needs[%.64q].untried: %d: must be from 0 to %d, which is the length of machines", id, n, len(machines))
		}
	}
	if len(machines) == 0 {
		return nil, nil
	}
	positions := make(map[string]int32, len(machines))
	for i, id := range machines {
		positions[id] = int32(i)
	}
	return positions, nil
}

// attemptOn reports whether the pending pods of a need have failed on a machine. If not, expected says whether a working scheduler is
// certain to report another attempt.
func (r *RollUp) attemptOn(machineID, need string) (failed, expected bool) {
	attempts := r.Message.GetAttempts()
	if attempts == nil { // the sender has only counts for the whole cluster
		expected = r.Message.GetNodes().GetUntried() > 0
		return r.Message.GetUntriedNodes() == 0 && !expected, expected
	}
	attempt := attempts.GetNeeds()[need]
	if attempt == nil {
		return false, false
	}
	if position, listed := r.attemptPositions[machineID]; listed && position < attempt.GetUntried() {
		return false, attempt.GetOutdated()
	}
	return true, false
}

// awaitsAttempt reports whether pending pods that should run on a machine have yet to fail there. They have had their places since a time.
func (d *Demand) awaitsAttempt(now time.Time, m *machine.Machine, since time.Time) bool {
	awaits := func(need string) bool {
		if d.pendingSince[need].IsZero() {
			return false
		}
		failed, expected := d.Last.attemptOn(m.ID, need)
		return expected || (!failed && d.RequeueIfBefore(now, since.Add(maxStall)))
	}
	if !d.HasPending() {
		return false
	}
	running, _ := d.PodsOn(m)
	for need, planned := range m.Assignment.Pods {
		if planned > running[need] && awaits(need) {
			return true
		}
	}
	for _, need := range m.Trial {
		if running[need] == 0 && awaits(need) {
			return true
		}
	}
	return false
}

// SameAttempts reports whether two roll-ups say the same about the scheduler's attempts.
func (r *RollUp) SameAttempts(o *RollUp) bool {
	a := r.Message
	b := o.Message
	return proto.Equal(a.GetAttempts(), b.GetAttempts()) && a.GetUntriedNodes() == b.GetUntriedNodes() && a.GetNodes().GetUntried() == b.GetNodes().GetUntried()
}
