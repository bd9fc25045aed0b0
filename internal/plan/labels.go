package plan

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/plan/model"
)

// withNodeLabels returns the offerings and the cluster with the labels that nodes have beyond those of their offerings: Cluster.Labels, and
// the implied ones. It modifies neither argument.
func withNodeLabels(offerings []capacity.Offering, c *Cluster) ([]capacity.Offering, *Cluster) {
	keys := nodelabels.KeysOf(c.Needs, c.Daemons)
	if len(keys)+len(c.Labels) == 0 {
		return offerings, c
	}
	offerings = slices.Clone(offerings)
	out := *c
	for i, o := range offerings {
		if reported := c.Labels[o.Name]; len(reported) > 0 && len(o.Domains) > 0 {
			o = nodelabels.Expand(o)
			addReported(&o, reported)
		}
		offerings[i] = keys.Offering(o)
	}
	out.Machines = slices.Clone(c.Machines)
	for i := range out.Machines {
		out.Machines[i].Labels = keys.Node(out.Machines[i].Labels)
	}
	return offerings, &out
}

// addReported adds the labels that the nodes of each domain have reported. A label that all domains share becomes a label of the offering, because
// the keys of a domain's labels count as topology keys.
func addReported(o *capacity.Offering, reported map[string]map[string]string) {
	common := maps.Clone(reported[o.Domains[0].Name])
	for _, d := range o.Domains {
		maps.DeleteFunc(common, func(key, value string) bool {
			own, has := reported[d.Name][key]
			return !has || own != value
		})
	}
	o.Labels = model.MergeLabels([]map[string]string{o.Labels, common})
	o.Domains = slices.Clone(o.Domains)
	for i, d := range o.Domains {
		o.Domains[i].Labels = model.MergeLabels([]map[string]string{d.Labels, reported[d.Name]})
		maps.DeleteFunc(o.Domains[i].Labels, func(key, _ string) bool {
			_, isCommon := common[key]
			return isCommon
		})
	}
}

// withoutUnconfirmed returns the layers of a pool's labels without Cluster.UnconfirmedLabels.
func (c *Cluster) withoutUnconfirmed(layers []map[string]string) []map[string]string {
	if len(c.UnconfirmedLabels) == 0 {
		return layers
	}
	labels := model.MergeLabels(layers)
	for _, key := range c.UnconfirmedLabels {
		delete(labels, key)
	}
	return []map[string]string{labels}
}
