package plan

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// The first node in a zone makes that zone count for all hard spread constraints. Pods whose volumes are in other zones may then have no place, so
// that their machine is never replaced.

// confinedToItsZones returns a copy of the cluster that may launch only in zones in which it has a machine. It returns nil unless the plan launches
// in another zone during a replacement, and lacks a place for a running pod.
func confinedToItsZones(offerings []capacity.Offering, in *Cluster, plan *Plan) *Cluster {
	if len(in.Replaced) == 0 || len(plan.Launches) == 0 || !displaces(in, plan) {
		return nil
	}
	zones := sets.New[string]()
	for _, machines := range [][]Machine{in.Machines, in.Replaced} {
		for i := range machines {
			zones.Insert(machines[i].Labels[corev1.LabelTopologyZone])
		}
	}
	confined := *in
	confined.Closed = map[string][]string{}
	for i := range offerings {
		o := &offerings[i]
		closed := slices.Clone(in.Closed[o.Name])
		for _, d := range o.Domains {
			if !zones.Has(cmp.Or(d.Labels[corev1.LabelTopologyZone], o.Labels[corev1.LabelTopologyZone])) {
				closed = append(closed, d.Name)
			}
		}
		confined.Closed[o.Name] = closed
	}
	if !slices.ContainsFunc(plan.Launches, func(l Launch) bool { return slices.Contains(confined.Closed[l.Offering], l.Domain) }) {
		return nil
	}
	return &confined
}

func shortByNeed(plan *Plan) map[string]int32 {
	short := map[string]int32{}
	for _, v := range plan.Verdicts {
		if v.Short > 0 {
			short[v.NeedID] = v.Short
		}
	}
	return short
}

// displaces reports whether the plan lacks a place for a pod that runs.
func displaces(in *Cluster, plan *Plan) bool {
	short := shortByNeed(plan)
	return slices.ContainsFunc(in.Needs, func(n podneeds.Need) bool { return short[n.ID] > n.Pending+n.Headroom })
}

// placesMore reports whether a plan has more places than another for some need, and fewer for none.
func placesMore(plan, other *Plan) bool {
	before := shortByNeed(other)
	return !maps.Equal(shortByNeed(plan), before) && !slices.ContainsFunc(plan.Verdicts, func(v Verdict) bool { return v.Short > before[v.NeedID] })
}
