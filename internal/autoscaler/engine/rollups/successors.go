package rollups

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/removal"
)

// Successors is what a cluster has said about the successors of evicted pods. With the zero value, none is missing.
type Successors struct {
	message *fleetpb.Successors
}

// Awaited returns the workloads that lack a successor. The feed repeats them, so that they survive a restart of the manager.
func (s Successors) Awaited() []*fleetpb.AwaitedWorkload { return s.message.GetAwaited() }

// Equal reports whether the cluster has said the same.
func (s Successors) Equal(other Successors) bool { return proto.Equal(s.message, other.message) }

// AccountsFor reports whether Awaited includes the pods of a machine that is terminated without a drain.
func (s Successors) AccountsFor(machine string) bool {
	_, found := slices.BinarySearch(s.message.GetUndrained(), machine)
	return found
}

// HasPodsToEvict is HasPods, but also counts released pods. These run until their successors are available, and the survey does not show them.
func (d *Demand) HasPodsToEvict(m *machine.Machine) bool {
	_, hasReleasedPods := slices.BinarySearch(d.Successors.message.GetWithReleasedPods(), m.ID)
	return hasReleasedPods || d.HasPods(m)
}

// AwaitsEvictions reports whether a pod is about to leave its node, so that the time for its successor has not begun. A protected pod does
// not count, as it may run for days.
func (s Successors) AwaitsEvictions() bool {
	return slices.ContainsFunc(s.Awaited(), func(w *fleetpb.AwaitedWorkload) bool { return w.GetFailsAt() == nil && !w.GetProtected() })
}

// AwaitedUntil returns the time by which each successor of a pod that has left will be available, or will have failed.
func (s Successors) AwaitedUntil() (until time.Time) {
	for _, workload := range s.Awaited() {
		if failsAt := workload.GetFailsAt(); failsAt != nil {
			until = timeutil.Latest(until, failsAt.AsTime())
		}
	}
	return until
}

// Keeps returns a workload whose successor has failed, and that has a Ready pod on the machine. It is empty if there is none.
func (s Successors) Keeps(machine string) string { return s.message.GetKept()[machine] }

// StopReason is empty unless the successors of several workloads have failed.
func (s Successors) StopReason() string { return s.message.GetStopReason() }

// StopsOneNamespace reports whether there is a StopReason that applies only to the pods of one namespace.
func (s Successors) StopsOneNamespace() bool { return s.message.GetStoppedNamespace() != "" }

// LacksReadyPods reports whether the machine runs no Ready pod of a service to which the StopReason applies.
func (s Successors) LacksReadyPods(machine string) bool {
	_, found := slices.BinarySearch(s.message.GetWithoutReadyPods(), machine)
	return found
}

// FailedBefore reports whether the machine runs a failed successor of an eviction before a time. That is known only with a StopReason.
func (s Successors) FailedBefore(machine string, t time.Time) bool {
	since := s.message.GetFailingSince()[machine]
	return since != nil && since.AsTime().Before(t)
}

// updateSuccessors takes the field of a roll-up. next is nil if the manager does not know the earlier evictions yet.
// The last value then still applies.
func (d *Demand) updateSuccessors(now time.Time, next *fleetpb.Successors) {
	if next == nil {
		return
	}
	last := cmp.Or(d.Successors.message, &fleetpb.Successors{})
	if proto.Equal(last, next) {
		return
	}
	d.Successors = Successors{message: next}
	if !proto.Equal(storedPart(last), storedPart(next)) {
		d.Pending.StoresRollUp = true
		d.SchedulePublish()
	}
	if next.GetStopReason() != last.GetStopReason() {
		d.Note("", "consolidations and node replacements "+stopText(next.GetStopReason()))
	}
	isStopped := next.GetStopReason() != "" || last.GetStopReason() != ""
	sameMachines := maps.Equal(last.GetKept(), next.GetKept()) && slices.Equal(last.GetWithReleasedPods(), next.GetWithReleasedPods())
	if isStopped || !sameMachines {
		d.Wake(now)
	}
}

func stopText(reason string) string {
	if reason == "" {
		return "go on"
	}
	return "are stopped: " + reason
}

func checkSuccessors(in *fleetpb.Successors) error {
	if n := len(in.GetAwaited()); n > removal.MaxAwaited {
		return fmt.Errorf("awaited: %d workloads: must be at most %d", n, removal.MaxAwaited)
	}
	for i, w := range in.GetAwaited() {
		err := cmp.Or(checkText("namespace", w.GetNamespace(), maxText), checkText("kind", w.GetKind(), maxText), checkText("name", w.GetName(), maxText))
		if err != nil {
			return fmt.Errorf("awaited[%d].%w", i, err)
		}
	}
	if n := max(len(in.GetKept()), len(in.GetWithoutReadyPods()), len(in.GetFailingSince()), len(in.GetUndrained())); n > maxListedNodes {
		return fmt.Errorf("kept, without_ready_pods, failing_since, undrained: %d machines: must be at most %d", n, maxListedNodes)
	}
	if n := len(in.GetWithReleasedPods()); n > maxListedNodes {
		return fmt.Errorf("with_released_pods: %d machines: must be at most %d", n, maxListedNodes)
	}
	for machine, workload := range in.GetKept() {
		if err := checkText(fmt.Sprintf("kept[%.63q]", machine), workload, maxText); err != nil {
			return err
		}
	}
	return cmp.Or(checkText("stop_reason", in.GetStopReason(), maxText), checkText("stopped_namespace", in.GetStoppedNamespace(), maxText))
}
