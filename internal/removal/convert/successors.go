package convert

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// SuccessorsToProto returns the field of a roll-up. It returns nil for nil.
func SuccessorsToProto(s *drain.Successors) *fleetpb.Successors {
	if s == nil {
		return nil
	}
	out := &fleetpb.Successors{StopReason: s.StopReason, StoppedNamespace: s.StoppedNamespace, WithoutReadyPods: s.WithoutReadyPods,
		Undrained: s.Undrained, WithReleasedPods: s.WithReleasedPods}
	for _, a := range s.Awaited {
		row := &fleetpb.AwaitedWorkload{Namespace: a.Workload.Namespace, Kind: a.Workload.Kind, Name: a.Workload.Name, Missing: int32(a.Missing),
			Replicas: int32(a.Replicas), Unavailable: int32(a.Unavailable), EvictedAt: timestamppb.New(a.EvictedAt), Isolated: a.Isolated,
			Protected: a.Protected}
		if !a.FailsAt.IsZero() {
			row.FailsAt = timestamppb.New(a.FailsAt)
		}
		out.Awaited = append(out.Awaited, row)
	}
	for machine, workload := range s.Kept {
		maputil.Put(&out.Kept, machine, workload.String())
	}
	for machine, since := range s.FailingSince {
		maputil.Put(&out.FailingSince, machine, timestamppb.New(since))
	}
	return out
}

func awaitedFromProto(rows []*fleetpb.AwaitedWorkload) (awaited []drain.Awaited) {
	for _, row := range rows {
		var failsAt time.Time
		if row.GetFailsAt() != nil {
			failsAt = row.GetFailsAt().AsTime()
		}
		awaited = append(awaited, drain.Awaited{
			Workload:    eviction.Workload{Namespace: row.GetNamespace(), Kind: row.GetKind(), Name: row.GetName()},
			Missing:     int(row.GetMissing()),
			Replicas:    int(row.GetReplicas()),
			Unavailable: int(row.GetUnavailable()),
			EvictedAt:   row.GetEvictedAt().AsTime(),
			FailsAt:     failsAt,
			Isolated:    row.GetIsolated(),
			Protected:   row.GetProtected(),
		})
	}
	return awaited
}
