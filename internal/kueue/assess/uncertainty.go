package assess

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// whyUncertain returns why the count of an offering does not show that the set gets nodes; empty if it does.
func whyUncertain(s *stock, set *PodSet, o *Offering) string {
	switch {
	case o.Stock == fleetv1alpha1.StockUnknown:
		return "the stock of " + o.Name + " is unknown"
	case o.guessesDevices(set):
		return "the devices of " + o.Name + " are unknown"
	case !s.providesAtOnce(set, o):
		return notAtomicText
	case o.Stock == fleetv1alpha1.StockRounded && s.nodes[o.Name]+s.takenByOthers(o) > o.Count:
		return "the count of " + o.Name + " is rounded"
	}
	if limit := s.varyingLimit(o); limit != "" {
		return "the counts do not show how much they use of a limit (" + limit + ")"
	}
	// The count is the sum over all domains.
	for _, r := range o.Template.Requirements {
		if r.Operator != capacity.OperatorIn || len(r.Values) < 2 {
			continue
		}
		excluded := slices.ContainsFunc(slices.Concat(set.Profile.Sets()...), func(own capacity.Requirement) bool {
			return wellknown.Standard(own.Key) == wellknown.Standard(r.Key) &&
				slices.ContainsFunc(r.Values, func(v string) bool { return !own.Matches(map[string]string{own.Key: v}) })
		})
		if excluded || (set.sharesDomainOf(r.Key) && !onOneNode(set, o)) {
			return fmt.Sprintf("the count of %s is the sum over several values of %s", o.Name, r.Key)
		}
	}
	return ""
}

// whyGangUncertain is like whyUncertain, for a whole gang that takes the given number of nodes from the offerings.
func (p *placer) whyGangUncertain(gang []*PodSet, offerings []*Offering, nodes int32) string {
	key := TopologyKey(gang)
	several := slices.ContainsFunc(offerings, func(o *Offering) bool { return o != offerings[0] })
	switch {
	case slices.ContainsFunc(gang, func(set *PodSet) bool { return p.onNodes[set.Name] > 0 }):
		return "the gang needs Ready nodes and new ones"
	case nodes < 2:
		return ""
	case p.stock.w.Config.AtomicProvisioning != fleetv1alpha1.AtomicWaive && slices.ContainsFunc(offerings, func(o *Offering) bool { return !o.Atomic }):
		return notAtomicText
	case slices.ContainsFunc(gang, (*PodSet).nested):
		return "the gang has to share domains on several levels"
	case key == corev1.LabelHostname || (key != "" && (several || hasSeveral(offerings[0], key))):
		return "the gang needs one value of " + key
	}
	return ""
}

// hasSeveral reports whether nodes of the offering differ in a label.
func hasSeveral(o *Offering, key string) bool {
	return slices.ContainsFunc(o.Template.Requirements, func(r capacity.Requirement) bool { return r.Key == key && len(r.Values) > 1 })
}

// sharesDomainOf reports whether pods of the set have to share the value of a label.
func (p *PodSet) sharesDomainOf(key string) bool {
	return (p.Gang() && p.Profile.Group.TopologyKey == key) || slices.ContainsFunc(p.Slices, func(s nodefit.Slice) bool { return s.Key == key })
}
