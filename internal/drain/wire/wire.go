// Package wire converts between the messages of the feed and the types of package drain. It does no I/O.
package wire

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	capacitywire "github.com/drover-sh/drover/capacity/wire"
	"github.com/drover-sh/drover/internal/drain"
	"github.com/drover-sh/drover/internal/removal"
)

// FeedFromProto returns what a message says about drains. problems are the errors of the parts that it leaves out.
func FeedFromProto(msg *fleetpb.FeedState) (feed drain.Feed, problems []error) {
	feed = drain.Feed{Upcoming: map[string]bool{}, Terminating: map[string]bool{}, Closed: slices.Sorted(slices.Values(msg.GetClosed()))}
	for _, m := range msg.GetMachines() {
		feed.Upcoming[m.GetId()] = true
		if len(m.GetLabels()) > 0 && m.GetPhase() != string(fleetv1alpha1.UpcomingNodeFailed) {
			feed.UpcomingDomains = append(feed.UpcomingDomains, m.GetLabels())
		}
	}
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
			SparesJobs: r.GetSparesJobs(),
		})
	}
	slices.SortFunc(feed.Instructions, func(a, b *drain.Instruction) int { return cmp.Compare(a.ID, b.ID) })
	return feed, problems
}
