package nodetemplate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// labelClique names the nodes whose GPUs are connected by NVLink. NVIDIA's software sets it some time after a Node has registered.
const labelClique = "nvidia.com/gpu.clique"

// AssumeCliques gives that label to new GPU nodes, if a group with claims has to share it. The nodes of a pool are assumed to be in one clique: that of its
// newest Node, if one has the label.
func (s *DeviceTemplates) AssumeCliques(now time.Time, in *plan.Cluster) {
	if !slices.ContainsFunc(in.Needs, func(n podneeds.Need) bool { return sharesClique(&n) }) {
		return
	}
	newest := map[inventory.Pool]string{}
	lacking := map[string]bool{} // lacking has the offerings whose newest Node has not got the label
	for _, m := range slices.SortedStableFunc(slices.Values(s.machines.Sorted()), func(a, b *machine.Machine) int { return a.RequestedAt.Compare(b.RequestedAt) }) {
		if clique := m.KnownLabels()[labelClique]; m.Up() && clique != "" {
			newest[m.Pool()] = clique
			lacking[m.Offering] = false
		} else if m.State == machine.Active && now.Sub(m.Since) >= LabelTime {
			lacking[m.Offering] = true
		}
	}
	assumed := map[inventory.Pool]labels.Set{}
	for i := range s.Stock.Offerings {
		o := &s.Stock.Offerings[i]
		if lacking[o.Name] || (o.Allocatable["nvidia.com/gpu"] == 0 && s.of(i) == nil) {
			continue
		}
		byDomain := map[string]map[string]string{}
		maps.Copy(byDomain, in.Labels[o.Name])
		for _, d := range o.Domains {
			if at := (inventory.Pool{Offering: o.Name, Domain: d.Name}); d.Labels[labelClique] == "" && nodelabels.Source(&o.Offering, labelClique)[labelClique] == "" {
				assumed[at] = labels.Set{labelClique: cmp.Or(newest[at], "~"+o.Name+"/"+d.Name)}
				byDomain[d.Name] = labels.Merge(byDomain[d.Name], assumed[at])
			}
		}
		maputil.Put(&in.Labels, o.Name, byDomain)
	}
	for i := range in.Machines {
		next := &in.Machines[i]
		m := s.machines.ByID[next.ID]
		if assumed[m.Pool()] != nil && (m.InFlight() || (next.Labels[labelClique] == "" && s.RequeueIfBefore(now, m.ReadyAt.Add(LabelTime)))) {
			next.Labels = labels.Merge(next.Labels, assumed[m.Pool()])
			if s.demand.NeedOf(m.Assignment.Pods, sharesClique) != nil { // these pods wait for the label
				next.Settled = false
			}
		}
	}
}

func sharesClique(n *podneeds.Need) bool {
	return n.Profile.Devices != nil && n.Profile.Group != nil && n.Profile.Group.TopologyKey == labelClique
}
