package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// launchWindow is the unit of time of a limit's launchesPerMinute.
const launchWindow = time.Minute

// limits returns the remaining limits for a cluster, from the policy, the cluster's quotas and the node groups.
func limits(now time.Time, s *machines, quotas []capacity.Quota) (out []plan.Limit) {
	for _, l := range s.policy.Limits {
		if l.Cluster != "" && l.Cluster != s.id {
			continue
		}
		var machines, millicores, cost, launches float64
		for _, m := range s.sorted() {
			if l.Offering != "" && l.Offering != m.Offering {
				continue
			}
			if l.LaunchesPerMinute > 0 && s.before(now, m.RequestedAt.Add(launchWindow)) {
				launches++
			}
			if m.usesStock() {
				machines++
				millicores += float64(m.Allocatable[corev1.ResourceCPU])
				cost += m.Cost
			}
		}
		add := func(name string, value, left float64, limit plan.Limit) {
			if value == 0 {
				return
			}
			limit.Text, limit.Offering, limit.Left = fmt.Sprintf("%s %v", name, value), l.Offering, left
			if l.Offering != "" {
				limit.Text += " of offering " + l.Offering
			}
			out = append(out, limit)
		}
		add("machines", float64(l.Machines), float64(l.Machines)-machines, plan.Limit{Unit: plan.UnitMachines})
		add("cores", float64(l.Cores), float64(l.Cores)*1000-millicores, plan.Limit{Unit: plan.UnitResource, Resource: corev1.ResourceCPU})
		add("costPerHour", l.CostPerHour, l.CostPerHour-cost, plan.Limit{Unit: plan.UnitCost})
		add("launchesPerMinute", float64(l.LaunchesPerMinute), float64(l.LaunchesPerMinute)-launches, plan.Limit{Unit: plan.UnitLaunches})
	}
	for _, q := range quotas {
		q.Name = "CapacityQuota " + q.Name
		out = append(out, quotaLimits(s, q, plan.UnitResource)...)
	}
	for _, g := range s.stock.index.groups {
		out = append(out, quotaLimits(s, capacity.Quota{Name: g.Name, Requirements: g.Requirements, Limits: g.Limits}, plan.UnitCapacity)...)
	}
	return out
}

func quotaLimits(s *machines, q capacity.Quota, unit plan.Unit) (out []plan.Limit) {
	used := map[corev1.ResourceName]float64{}
	for _, m := range s.sorted() {
		if len(q.Limits) > 0 && m.usesStock() && capacity.MatchesAll(q.Requirements, m.labels()) {
			for name := range q.Limits {
				used[name] += float64(amountOf(m, s.offering(m.Offering), name, unit))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(q.Limits)) {
		value := cmp.Or(q.Limits.Strings()[string(name)], "0")
		limit := plan.Limit{Text: fmt.Sprintf("%s %s of %s", name, value, q.Name), Requirements: q.Requirements,
			Unit: unit, Resource: name, Left: float64(q.Limits[name]) - float64(q.Used[name]) - used[name]}
		if name == capacity.ResourceNodes {
			limit.Unit = plan.UnitMachines
		}
		out = append(out, limit)
	}
	return out
}

// amountOf returns how much of a limit a machine uses. o is its offering; nil if that is unknown.
func amountOf(m *machine, o *provider.Offering, name corev1.ResourceName, unit plan.Unit) int64 {
	switch amount, reported := m.Learned[name]; {
	case name == capacity.ResourceNodes:
		return 1
	case unit == plan.UnitCapacity && o != nil:
		return capacityOf(o, name)
	case reported:
		return amount
	}
	return m.Allocatable[name]
}
