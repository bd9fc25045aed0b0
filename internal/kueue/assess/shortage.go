package assess

import (
	"fmt"
	"slices"

	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/dra"
)

// This file has the messages for a pod set without capacity. They follow the result of Needs.

// roomText says how many pods of the set have room on the cluster's nodes, and then what the stock adds.
func (p *placer) roomText(set *PodSet, stock string) string {
	pods := p.onNodes[set.Name]
	if pods == 0 {
		return "no node has room for a pod, and " + stock
	}
	return fmt.Sprintf("nodes have room for %s, and %s", describe.Count(pods, "pod"), stock)
}

// stockText says that the hints have machines for only so many pods of the set.
func (s *stock) stockText(set *PodSet, pods int64, hints []*Hint) string {
	switch {
	case !slices.ContainsFunc(hints, func(h *Hint) bool { return dra.LargeEnough(h.Node(), &set.OnHint().Profile) }):
		if lacking := hints[0].Node().Counted(&set.Profile).Lacking(hints[0].Node().Free); len(lacking) > 0 {
			return fmt.Sprintf("no offering has nodes that are large enough (%s has %s)", hints[0].Name, describe.Quantity(lacking[0], hints[0].Node().Free[lacking[0]]))
		}
		return "no offering has the devices for a pod"
	case pods == 0:
		return "no machine is left to launch" + s.limitText(hints) + s.othersText(hints)
	case slices.ContainsFunc(hints, func(h *Hint) bool { return h.most() > h.Count }):
		return "machines can be launched for at most " + describe.Count(pods, "pod") + s.limitText(hints) + s.othersText(hints)
	}
	return "machines can be launched for only " + describe.Count(pods, "pod") + s.limitText(hints) + s.othersText(hints)
}

// othersText says which other workloads have the machines of the hints; empty if none has.
func (s *stock) othersText(hints []*Hint) string {
	var promised int32
	for _, h := range hints {
		if s.world.Taken.Closed(h.Name, "") {
			return " (a gang that has waited longer collects these nodes)"
		}
		if s.world.Taken.Closed(h.Name, s.w.StrictQueue) {
			return " (an earlier workload of its StrictFIFO queue waits for these nodes)"
		}
		promised += min(h.Count, s.promised(h))
	}
	if promised == 0 {
		return ""
	}
	return " (other workloads have reserved " + describe.Count(promised, "machine") + ")"
}

// lateText names a count that shows more machines than the message does; empty if there is none.
func lateText(hints []*Hint) string {
	for _, h := range hints {
		if h.atMost != nil {
			return " (AvailableCapacity " + h.Name + " is older than the last launch)"
		}
	}
	return ""
}
