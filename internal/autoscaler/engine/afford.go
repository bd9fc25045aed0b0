package engine

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// While the planner runs, other clusters may use up stock that the plan relies on. The functions in this file select the launches that are
// still possible.

// bundle is a set of launches that must be made together or not at all. All launches for one gang form a bundle, and gangs that share a node
// are in the same bundle. Any other launch is a bundle by itself.
type bundle struct {
	launches []plan.Launch
	priority int32
}

// sourceFunc maps a pool to the source of its stock, which is usually the pool itself. Pools that draw on the same cloud capacity reservation
// have the same source.
type sourceFunc func(pool inventory.Pool) inventory.Pool

// stockFunc returns the number of machines that are left in a source.
type stockFunc func(source inventory.Pool) int32

func poolOfLaunch(l *plan.Launch) inventory.Pool {
	return inventory.Pool{Offering: l.Offering, Domain: l.Domain}
}

func countBySource(launches []plan.Launch, sourceOf sourceFunc) map[inventory.Pool]int32 {
	counts := map[inventory.Pool]int32{}
	for i := range launches {
		counts[sourceOf(poolOfLaunch(&launches[i]))]++
	}
	return counts
}

// canAfford reports whether there is stock for all launches.
func canAfford(launches []plan.Launch, sourceOf sourceFunc, stockLeft stockFunc) bool {
	for source, count := range countBySource(launches, sourceOf) {
		if count > stockLeft(source) {
			return false
		}
	}
	return true
}

// affordableLaunches returns the launches for which there is still stock. It accepts or rejects whole bundles, highest priority first.
//
// The next plan may move a rejected bundle to any other pool, so lower-priority bundles have to leave enough machines for it in every pool.
// Launches for a consolidation are always left out, because they are useful only if the whole plan is carried out.
func affordableLaunches(launches []plan.Launch, needs []podneeds.Need, sourceOf sourceFunc, stockLeft stockFunc) []plan.Launch {
	profiles := make(map[string]podneeds.Profile, len(needs))
	for i := range needs {
		profiles[needs[i].ID] = needs[i].Profile
	}
	var accepted, rejected []bundle
	var rejectedMachines, keptForHigherPriority int32
	setAside := map[inventory.Pool]int32{}
	available := func(pool inventory.Pool) int32 { return stockLeft(pool) - setAside[pool] - keptForHigherPriority }
	bundles := bundlesOf(launches, profiles)
	for i, b := range bundles {
		startsLowerPriority := i > 0 && b.priority < bundles[i-1].priority
		if startsLowerPriority {
			keptForHigherPriority = rejectedMachines
		}
		if slices.ContainsFunc(b.launches, isForConsolidation) {
			continue
		}
		if canAfford(b.launches, sourceOf, available) {
			accepted = append(accepted, b)
		} else {
			rejected = append(rejected, b)
			rejectedMachines += int32(len(b.launches))
		}
		// Set stock aside for a rejected bundle too. If a gang lacks only one machine, the next plan can then still use the gang's other
		// machines.
		for pool, n := range countBySource(b.launches, sourceOf) {
			setAside[pool] += n
		}
	}
	return withoutDependents(accepted, rejected, profiles)
}

func isForConsolidation(l plan.Launch) bool { return holdsMovedPods(l.Assignment) }

// withoutDependents returns the launches of the accepted bundles. It drops a bundle if its pods might be unable to start without the pods of a
// rejected bundle. There are two such cases:
//
//   - The pods have a pod affinity, and are not in a gang. The pods that the affinity selects may be in a rejected bundle.
//   - The pods have a hard spread over zones or racks. If n pods of their need were rejected, n pods of that need are also dropped
//     in each domain, so that the domains stay balanced.
func withoutDependents(accepted, rejected []bundle, profiles map[string]podneeds.Profile) (launches []plan.Launch) {
	type needInDomain struct{ need, domain string }
	rejectedPods := map[string]int32{}
	droppedPods := map[needInDomain]int32{}
	for _, b := range rejected {
		for _, l := range b.launches {
			for id, pods := range l.Assignment.Pods {
				rejectedPods[id] += pods
			}
		}
	}
	dependsOnRejected := func(l plan.Launch) bool {
		for id := range l.Assignment.Pods {
			profile := profiles[id]
			hasAffinity := len(profile.Joins) > 0 && profile.Group == nil
			hasHardSpread := slices.ContainsFunc(profile.Spread, isHardOverDomains)
			wouldSkew := hasHardSpread && droppedPods[needInDomain{need: id, domain: l.Domain}] < rejectedPods[id]
			if hasAffinity || wouldSkew {
				return true
			}
		}
		return false
	}
	for _, b := range accepted {
		if !slices.ContainsFunc(b.launches, dependsOnRejected) {
			launches = append(launches, b.launches...)
			continue
		}
		for _, l := range b.launches {
			for id, pods := range l.Assignment.Pods {
				droppedPods[needInDomain{need: id, domain: l.Domain}] += pods
			}
		}
	}
	return launches
}

// isHardOverDomains reports whether a spread constraint is mandatory, and spreads pods over zones or racks instead of single nodes.
func isHardOverDomains(s podneeds.Spread) bool {
	return s.WhenUnsatisfiable != corev1.ScheduleAnyway && s.TopologyKey != corev1.LabelHostname
}

// bundlesOf groups launches into bundles. A bundle gets the highest priority of its pods. The result is in the order in which the planner
// serves pods: highest priority first, and then largest first.
func bundlesOf(launches []plan.Launch, profiles map[string]podneeds.Profile) []bundle {
	// Each bundle is stored at the index of its first launch. The other entries stay empty, and are deleted below.
	all := make([]bundle, len(launches))
	for i, first := range firstOfBundles(launches, profiles) {
		b := &all[first]
		if first == i {
			b.priority = machine.PriorityNoPods
		}
		b.launches = append(b.launches, launches[i])
		for id := range launches[i].Assignment.Pods {
			b.priority = max(b.priority, profiles[id].Priority)
		}
	}
	all = slices.DeleteFunc(all, func(b bundle) bool { return len(b.launches) == 0 })
	slices.SortStableFunc(all, func(a, b bundle) int {
		return cmp.Or(cmp.Compare(b.priority, a.priority), cmp.Compare(len(b.launches), len(a.launches)))
	})
	return all
}

// firstOfBundles returns, for each launch, the index of the first launch in its bundle. Launches belong to the same bundle if they have pods
// of the same gang. The function groups them with union-find.
func firstOfBundles(launches []plan.Launch, profiles map[string]podneeds.Profile) []int {
	parent := make([]int, len(launches)) // an earlier launch of the same bundle, or the launch itself
	root := func(i int) int {
		for parent[i] != i {
			i = parent[i]
		}
		return i
	}
	lastLaunchOfGang := map[string]int{}
	for i := range launches {
		parent[i] = i
		for id := range launches[i].Assignment.Pods {
			gang := profiles[id].Group
			if gang == nil {
				continue
			}
			if other, known := lastLaunchOfGang[gang.Name]; known {
				a := root(other)
				b := root(i)
				parent[max(a, b)] = min(a, b)
			}
			lastLaunchOfGang[gang.Name] = i
		}
	}
	for i := range parent {
		parent[i] = root(i)
	}
	return parent
}
