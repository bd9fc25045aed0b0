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

// doubt returns why the count of a hint does not show that the set gets nodes; empty if it does.
func doubt(s *stock, set *PodSet, h *Hint) string {
	switch {
	case h.Stock == fleetv1alpha1.StockUnknown:
		return "the stock of " + h.Name + " is unknown"
	case h.guesses(set):
		return "the devices of " + h.Name + " are unknown"
	case !s.together(set, h):
		return notAtomicText
	case h.Stock == fleetv1alpha1.StockRounded && s.nodes[h.Name]+s.promised(h) > h.Count:
		return "the count of " + h.Name + " is rounded"
	}
	if limit := s.varyingLimit(h); limit != "" {
		return "the counts do not show how much they use of a limit (" + limit + ")"
	}
	// The count is the sum over all domains.
	for _, r := range h.Template.Requirements {
		if r.Operator != capacity.OperatorIn || len(r.Values) < 2 {
			continue
		}
		excluded := slices.ContainsFunc(slices.Concat(set.Profile.Sets()...), func(own capacity.Requirement) bool {
			return wellknown.Standard(own.Key) == wellknown.Standard(r.Key) &&
				slices.ContainsFunc(r.Values, func(v string) bool { return !own.Matches(map[string]string{own.Key: v}) })
		})
		if excluded || (set.sharesDomainOf(r.Key) && !onOneNode(set, h)) {
			return fmt.Sprintf("the count of %s is the sum over several values of %s", h.Name, r.Key)
		}
	}
	return ""
}

// gangDoubt is doubt for a gang as a whole, which takes so many nodes of the hints.
func (p *placer) gangDoubt(gang []*PodSet, hints []*Hint, nodes int32) string {
	key := TopologyKey(gang)
	several := slices.ContainsFunc(hints, func(h *Hint) bool { return h != hints[0] })
	switch {
	case slices.ContainsFunc(gang, func(set *PodSet) bool { return p.onNodes[set.Name] > 0 }):
		return "the gang needs Ready nodes and new ones"
	case nodes < 2:
		return ""
	case p.stock.w.Config.AtomicProvisioning != fleetv1alpha1.AtomicWaive && slices.ContainsFunc(hints, func(h *Hint) bool { return !h.Atomic }):
		return notAtomicText
	case slices.ContainsFunc(gang, (*PodSet).nested):
		return "the gang has to share domains on several levels"
	case key == corev1.LabelHostname || (key != "" && (several || hasSeveral(hints[0], key))):
		return "the gang needs one value of " + key
	}
	return ""
}

// hasSeveral reports whether nodes of the hint differ in a label.
func hasSeveral(h *Hint, key string) bool {
	return slices.ContainsFunc(h.Template.Requirements, func(r capacity.Requirement) bool { return r.Key == key && len(r.Values) > 1 })
}

// sharesDomainOf reports whether pods of the set have to share the value of a label.
func (p *PodSet) sharesDomainOf(key string) bool {
	return (p.Gang() && p.Profile.Group.TopologyKey == key) || slices.ContainsFunc(p.Slices, func(s nodefit.Slice) bool { return s.Key == key })
}
