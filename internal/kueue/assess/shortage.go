package assess

import (
	"fmt"
	"slices"

	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/dra"
)

// This file has the messages for a pod set without capacity. They follow the result of NeedsText.

// roomText says how many pods of the set have room on the cluster's nodes, and then what the stock adds.
func (p *placer) roomText(set *PodSet, stock string) string {
	pods := p.onNodes[set.Name]
	if pods == 0 {
		return "no node has room for a pod, and " + stock
	}
	return fmt.Sprintf("nodes have room for %s, and %s", describe.Count(pods, "pod"), stock)
}

// stockText says that the offerings have machines for only so many pods of the set.
func (s *stock) stockText(set *PodSet, pods int64, offerings []*Offering) string {
	switch {
	case !slices.ContainsFunc(offerings, func(o *Offering) bool { return dra.LargeEnough(o.Node(), &set.OnOffering().Profile) }):
		if lacking := offerings[0].Node().Counted(&set.Profile).Lacking(offerings[0].Node().Free); len(lacking) > 0 {
			return fmt.Sprintf("no offering has nodes that are large enough (%s has %s)", offerings[0].Name, describe.Quantity(lacking[0], offerings[0].Node().Free[lacking[0]]))
		}
		return "no offering has the devices for a pod"
	case pods == 0:
		return "no machine is left to launch" + s.limitText(offerings) + s.othersText(offerings)
	case slices.ContainsFunc(offerings, func(o *Offering) bool { return o.maxCount() > o.Count }):
		return "machines can be launched for at most " + describe.Count(pods, "pod") + s.limitText(offerings) + s.othersText(offerings)
	}
	return "machines can be launched for only " + describe.Count(pods, "pod") + s.limitText(offerings) + s.othersText(offerings)
}

// othersText says which other workloads have the machines of the offerings; empty if none has.
func (s *stock) othersText(offerings []*Offering) string {
	var taken int32
	for _, o := range offerings {
		if s.world.Taken.Blocked(o.Name, "") {
			return " (these nodes are held for a gang that has waited longer)"
		}
		if s.world.Taken.Blocked(o.Name, s.w.StrictQueue) {
			return " (an earlier workload of its StrictFIFO queue waits for these nodes)"
		}
		taken += min(o.Count, s.takenByOthers(o))
	}
	if taken == 0 {
		return ""
	}
	return " (other workloads have reserved " + describe.Count(taken, "machine") + ")"
}

// lateText names a count that shows more machines than the message does; empty if there is none.
func lateText(offerings []*Offering) string {
	for _, o := range offerings {
		if o.atMost != nil {
			return " (AvailableCapacity " + o.Name + " is older than the last launch)"
		}
	}
	return ""
}
