package convert

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	capacitywire "github.com/drover-sh/drover/internal/protocol/wire"
	"github.com/drover-sh/drover/internal/removal"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// FeedFromProto returns what a message says about drains. problems are the errors of the parts that it leaves out.
func FeedFromProto(msg *fleetpb.FeedState) (feed drain.Feed, problems []error) {
	feed = drain.Feed{Upcoming: map[string]bool{}, Terminating: map[string]bool{}, Closed: slices.Sorted(slices.Values(msg.GetClosed()))}
	for _, m := range msg.GetMachines() {
		feed.Upcoming[m.GetId()] = true
	}
	feed.Starting = startingFromProto(msg)
	feed.Awaited = awaitedFromProto(msg.GetAwaited())
	for _, id := range msg.GetTerminating() {
		feed.Terminating[id] = true
	}
	seen := map[string]bool{}
	for i, r := range msg.GetReclaims() {
		// The id becomes a taint's value.
		if errs := validation.IsValidLabelValue(r.GetId()); r.GetId() == "" || seen[r.GetId()] || len(errs) > 0 {
			errs = slices.Insert(errs, 0, "must be a label value, unique and not empty")
			problems = append(problems, fmt.Errorf("reclaims[%d] (%q): id: %s", i, r.GetId(), strings.Join(errs, "; ")))
			continue
		}
		seen[r.GetId()] = true
		targets, err := capacitywire.StandingFromProto(r.GetTargets())
		if err != nil {
			problems = append(problems, fmt.Errorf("reclaims[%d] (%q): targets: %w", i, r.GetId(), err))
		}
		saving := r.GetSavingPerHour()
		if math.IsNaN(saving) || math.IsInf(saving, 0) { // with NaN, the instruction would differ from itself
			problems = append(problems, fmt.Errorf("reclaims[%d] (%q): saving_per_hour: %v: must be a finite number", i, r.GetId(), saving))
			saving = 0
		}
		stated := removal.Removal{Cause: capacity.RemovalCause(r.GetCause()), Forced: r.GetForced()}
		actual := drain.RemovalOf(stated, r.Below)
		feed.Instructions = append(feed.Instructions, &drain.Instruction{
			ID: r.GetId(), Candidates: slices.Compact(slices.Sorted(slices.Values(r.GetCandidates()))), Count: int(max(r.GetCount(), 0)),
			Removal: actual, Stated: actual == stated, Reason: r.GetReason(), Saving: saving, Below: r.Below, Targets: targets,
			SparesJobs:      r.GetSparesJobs(),
			OnlyEmpty:       r.GetOnlyEmpty(),
			EmptyCount:      int(r.GetEmptyCount()),
			AtDeadline:      r.GetAtDeadline(),
			DespiteFailures: r.GetDespiteFailures(),
		})
	}
	slices.SortFunc(feed.Instructions, func(a, b *drain.Instruction) int { return cmp.Compare(a.ID, b.ID) })
	return feed, problems
}

// startingFromProto gives no room to a machine whose shape is missing or invalid. The reader of the machines reports that error.
func startingFromProto(msg *fleetpb.FeedState) (starting []drain.Starting) {
	shapes := map[int32]drain.Starting{}
	for _, m := range msg.GetMachines() {
		phase := fleetv1alpha1.UpcomingNodePhase(m.GetPhase())
		index := m.GetShape()
		if phase == fleetv1alpha1.UpcomingNodeFailed || index < 0 || int(index) >= len(msg.GetShapes()) {
			continue
		}
		if _, read := shapes[index]; !read {
			shapes[index] = shapeFromProto(msg.GetShapes()[index])
		}
		next := shapes[index]
		next.ID = m.GetId()
		next.Labels = labels.Merge(next.Labels, m.GetLabels())
		next.Launched = phase != fleetv1alpha1.UpcomingNodeProvisioning
		starting = append(starting, next)
	}
	return starting
}

func shapeFromProto(shape *fleetpb.NodeShape) drain.Starting {
	allocatable, errOfResources := capacity.ParseResources(shape.GetResources())
	taints, errOfTaints := capacitywire.TaintsFromProto(shape.GetTaints())
	if errOfResources != nil || errOfTaints != nil {
		return drain.Starting{}
	}
	return drain.Starting{Labels: shape.GetLabels(), Taints: taints, Allocatable: allocatable}
}
