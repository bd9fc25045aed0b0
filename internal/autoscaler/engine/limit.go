package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	// launchWindow is the period in which launches count against a limit's launchesPerMinute.
	launchWindow      = time.Minute
	millicoresPerCore = 1000
)

// remainingLimits returns how much a cluster may still launch under each of its limits. The limits come from the policy, from the cluster's
// CapacityQuotas, and from node groups.
func remainingLimits(now time.Time, machines *lifecycle.Machines, quotas []podneeds.Quota) (limits []plan.Limit) {
	if machines.Unreachable { // add an exhausted limit, which stops all launches and shows its text in the verdicts
		limits = append(limits, plan.Limit{Text: unreachableReason, Unit: plan.UnitLaunches})
	}
	for _, entry := range policyEntries(machines) {
		limits = append(limits, policyLimits(machines, entry)...)
		limits = append(limits, rateLimit(now, machines, entry)...)
	}
	return slices.Concat(limits, unreadableQuotaLimits(quotas), quotaAndGroupLimits(machines, quotas))
}

// sizeLimits returns how much is left under each limit on a cluster's size. It omits limits on the launch rate, because they only delay
// launches.
func sizeLimits(machines *lifecycle.Machines, quotas []podneeds.Quota) (limits []plan.Limit) {
	for _, entry := range policyEntries(machines) {
		limits = append(limits, policyLimits(machines, entry)...)
	}
	return append(limits, quotaAndGroupLimits(machines, quotas)...)
}

// policyEntries returns the entries of Policy.Limits that apply to a cluster.
func policyEntries(machines *lifecycle.Machines) []configv1alpha1.Limit {
	isForOther := func(entry configv1alpha1.Limit) bool { return entry.Cluster != "" && entry.Cluster != machines.ID }
	return slices.DeleteFunc(slices.Clone(machines.Policy.Limits), isForOther)
}

// quotaAndGroupLimits returns how much is left under a cluster's readable CapacityQuotas, and under the limits of node groups.
func quotaAndGroupLimits(machines *lifecycle.Machines, quotas []podneeds.Quota) (limits []plan.Limit) {
	for _, quota := range quotas {
		if quota.Problem != "" {
			continue
		}
		quota.Name = "CapacityQuota " + quota.Name
		limits = append(limits, quotaLimits(machines, quota, plan.UnitResource)...)
	}
	for _, group := range machines.Stock.Index.Groups {
		quota := podneeds.Quota{Name: group.Name, Requirements: group.Requirements, Limits: group.Limits}
		limits = append(limits, quotaLimits(machines, quota, plan.UnitCapacity)...)
	}
	return limits
}

// unreadableQuotaLimits returns an exhausted limit for each quota whose limits are unknown. It is a limit of launches, so no machine is
// reclaimed to make room under it.
func unreadableQuotaLimits(quotas []podneeds.Quota) (limits []plan.Limit) {
	for _, quota := range quotas {
		if quota.Problem != "" {
			limits = append(limits, plan.Limit{Text: quota.Problem, Requirements: quota.Requirements, Unit: plan.UnitLaunches})
		}
	}
	return limits
}

// policyLimits returns how much is left under one entry of Policy.Limits. The result has one plan.Limit for each size that the entry sets,
// such as Machines or Cores.
func policyLimits(machines *lifecycle.Machines, entry configv1alpha1.Limit) (limits []plan.Limit) {
	var usedMachines, usedMillicores, usedCost float64
	for _, m := range machines.Sorted() {
		if m.UsesStock() {
			count, millicores, cost := policyUsageOf(machines, m, entry.Offering)
			usedMachines += count
			usedMillicores += millicores
			usedCost += cost
		}
	}
	addIfSet := func(field string, value float64, limit plan.Limit) {
		if value != 0 {
			limits = append(limits, ofEntry(entry, field, value, limit))
		}
	}
	maxMachines := float64(entry.Machines)
	maxCores := float64(entry.Cores)
	addIfSet("machines", maxMachines, plan.Limit{Unit: plan.UnitMachines, Left: maxMachines - usedMachines})
	addIfSet("cores", maxCores, plan.Limit{Unit: plan.UnitResource, Resource: corev1.ResourceCPU, Left: maxCores*millicoresPerCore - usedMillicores})
	addIfSet("costPerHour", entry.CostPerHour, plan.Limit{Unit: plan.UnitCost, Left: entry.CostPerHour - usedCost})
	return limits
}

// rateLimit returns how many launches one entry of Policy.Limits leaves; nothing if it does not limit the launch rate. It also schedules a
// plan for when the oldest launch leaves launchWindow.
func rateLimit(now time.Time, machines *lifecycle.Machines, entry configv1alpha1.Limit) []plan.Limit {
	if entry.LaunchesPerMinute == 0 {
		return nil
	}
	maxLaunches := float64(entry.LaunchesPerMinute)
	left := maxLaunches
	for _, m := range machines.Sorted() {
		count, _, _ := policyUsageOf(machines, m, entry.Offering)
		if count > 0 && machines.RequeueIfBefore(now, m.RequestedAt.Add(launchWindow)) {
			left--
		}
	}
	return []plan.Limit{ofEntry(entry, "launchesPerMinute", maxLaunches, plan.Limit{Unit: plan.UnitLaunches, Left: left})}
}

// ofEntry returns the limit with the text and the offering of a field in Policy.Limits.
func ofEntry(entry configv1alpha1.Limit, field string, value float64, limit plan.Limit) plan.Limit {
	limit.Text = fmt.Sprintf("%s %v", field, value)
	limit.Offering = entry.Offering
	if entry.Offering != "" {
		limit.Text += " of offering " + entry.Offering
	}
	return limit
}

// alternative is an offering in a domain.
type alternative struct {
	*provider.Offering
	domain string
}

// alternativesOf returns the pools that the provider may launch instead of a machine's planned pool. It returns nil once the machine
// is launched. Until then, limits assume the worst case among these pools.
func alternativesOf(machines *lifecycle.Machines, m *machine.Machine) (alternatives []alternative) {
	if m.State != machine.Requested || len(m.Alternatives)+len(m.OtherDomains) == 0 {
		return nil
	}
	for _, at := range m.OfferedPools()[1:] {
		if o := machines.Offering(at.Offering); o != nil {
			alternatives = append(alternatives, alternative{Offering: o, domain: at.Domain})
		}
	}
	return alternatives
}

// policyUsageOf returns how much a machine counts against a limit in the policy. The limit applies to limitedOffering, or to all offerings if
// that is "". If the provider may still choose among several offerings for the machine, the highest values among them count.
func policyUsageOf(machines *lifecycle.Machines, m *machine.Machine, limitedOffering string) (count, millicores, cost float64) {
	if limitedOffering == "" || limitedOffering == m.Offering {
		count = 1
		millicores = float64(m.Allocatable[corev1.ResourceCPU])
		cost = m.Cost
	}
	for _, o := range alternativesOf(machines, m) {
		if limitedOffering == "" || limitedOffering == o.Name {
			count = 1
			millicores = max(millicores, float64(o.Allocatable[corev1.ResourceCPU]))
			cost = max(cost, inventory.CostIn(&o.Offering.Offering, o.domain))
		}
	}
	return count, millicores, cost
}

// wouldMatchAs reports whether a machine would meet the requirements if the provider launched it from the alternative a. It uses the
// domain's or the offering's value of a label if that value is fixed, and the machine's value otherwise.
func wouldMatchAs(m *machine.Machine, a alternative, requirements []capacity.Requirement) bool {
	o := &a.Offering.Offering
	for _, r := range requirements {
		nodeLabels := inventory.DomainOf(o, a.domain).Labels
		if _, domainHasLabel := nodeLabels[r.Key]; !domainHasLabel {
			nodeLabels = nodelabels.Source(o, r.Key)
		}
		_, offeringHasLabel := nodeLabels[r.Key]
		isChosenAtLaunch := slices.ContainsFunc(o.Choices, func(choice capacity.Requirement) bool { return choice.Key == r.Key })
		if !offeringHasLabel || isChosenAtLaunch {
			nodeLabels = m.KnownLabels()
		}
		if !r.Matches(nodeLabels) {
			return false
		}
	}
	return true
}

// quotaUsed returns how much of a quota's resource is used by the cluster's machines. If the provider may still choose among several offerings
// for a machine, the largest offering that matches the quota counts.
func quotaUsed(machines *lifecycle.Machines, quota podneeds.Quota, name corev1.ResourceName, unit plan.Unit) (used float64) {
	for _, m := range machines.Sorted() {
		var largest int64
		if m.UsesStock() && capacity.MatchesAll(quota.Requirements, m.KnownLabels()) {
			largest = quotaUsageOf(m.Allocatable, m.Learned, machines.Offering(m.Offering), name, unit)
		}
		for _, o := range alternativesOf(machines, m) {
			amount := quotaUsageOf(o.Allocatable, nil, o.Offering, name, unit)
			if amount > largest && wouldMatchAs(m, o, quota.Requirements) {
				largest = amount
			}
		}
		used += float64(largest)
	}
	return used
}

// quotaLimits returns how much is left of each resource in a quota. It subtracts both Quota.Used and the usage of the autoscaler's own
// machines.
func quotaLimits(machines *lifecycle.Machines, quota podneeds.Quota, unit plan.Unit) (limits []plan.Limit) {
	for _, name := range slices.Sorted(maps.Keys(quota.Limits)) {
		value := cmp.Or(quota.Limits.Strings()[string(name)], "0")
		limit := plan.Limit{
			Text:         fmt.Sprintf("%s %s of %s", name, value, quota.Name),
			Requirements: quota.Requirements,
			Unit:         unit,
			Resource:     name,
			Left:         float64(quota.Limits[name]) - float64(quota.Used[name]) - quotaUsed(machines, quota, name, unit),
		}
		if name == capacity.ResourceNodes {
			limit.Unit = plan.UnitMachines
		}
		limits = append(limits, limit)
	}
	return limits
}

// quotaUsageOf returns how much of a quota's resource one machine uses. reportedByNodes takes precedence over allocatable, which is only what
// the offering promises. o is the machine's offering, or nil if the offering is unknown.
func quotaUsageOf(allocatable, reportedByNodes capacity.Resources, o *provider.Offering, name corev1.ResourceName, unit plan.Unit) int64 {
	if name == capacity.ResourceNodes {
		return 1
	}
	if unit == plan.UnitCapacity && o != nil {
		return inventory.CapacityOf(o, name)
	}
	if amount, reported := reportedByNodes[name]; reported {
		return amount
	}
	return allocatable[name]
}
