package flavors

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// MaxChoices limits the result of Choices. It is the largest number of flavors in a resource group.
const MaxChoices = 64

// Queue is what the choices depend on in a ClusterQueue.
type Queue struct {
	// Groups are the queue's resource groups. A flavor without quota figures counts as large enough.
	Groups  []kueue.ResourceGroup
	Flavors map[string]*kueue.ResourceFlavor
	// Borrows is true if the queue is in a cohort.
	Borrows bool
}

// Choice gives each pod set a flavor in each resource group that it uses.
type Choice struct {
	// Flavors are the chosen flavors, in the queue's order.
	Flavors []string
	// Assignments are what status.admission would have.
	Assignments []kueue.PodSetAssignment

	// others are the flavors of the resource groups that the workload does not seem to use. They stay allowed, as Kueue may charge
	// resources that the pods do not name.
	others []string
}

// Name returns the name of the choice in messages, for example "cpu+gpu-h100".
func (c Choice) Name() string { return strings.Join(c.Flavors, "+") }

// Excluded is a flavor that no choice has.
type Excluded struct{ Flavor, Why string }

// Choices returns the choices for a workload, best first: an earlier resource group weighs more than a later one. Only the flavors in allowed
// are used; nil allows all. The workload needs no admission.
//
// Kueue takes one list of allowed flavors for all pod sets, and gives each pod set the first that it can use. So two pod sets get different
// flavors of a resource group only if one of them cannot use the other's flavor.
func Choices(wl *kueue.Workload, q Queue, allowed []string) (choices []Choice, excluded []Excluded) {
	sets := podSetsOf(wl, q)
	choices = []Choice{{}}
	for _, set := range sets {
		choices[0].Assignments = append(choices[0].Assignments, kueue.PodSetAssignment{
			Name: set.Name, Count: ptr.To(set.count), ResourceUsage: set.usage, Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{},
		})
	}
	var others []string
	for i := range q.Groups {
		g := newGroup(&q.Groups[i], sets)
		if len(g.units) == 0 {
			for _, f := range g.Flavors {
				if Permits(allowed, string(f.Name)) {
					others = append(others, string(f.Name))
				}
			}
			continue
		}
		excluded = append(excluded, g.findUsable(q, allowed)...)
		choices = g.extend(choices, g.combinations(nil, nil))
	}
	for i := range choices {
		choices[i].others = others
	}
	return slices.DeleteFunc(choices, func(c Choice) bool { return len(c.Flavors) == 0 }), excluded
}

// Assigned returns the choice that Kueue has made in an admission.
func Assigned(admission *kueue.Admission, q Queue) Choice {
	c := Choice{Assignments: admission.PodSetAssignments}
	used := map[kueue.ResourceFlavorReference]bool{}
	for _, a := range c.Assignments {
		for _, name := range a.Flavors {
			used[name] = true
		}
	}
	for _, g := range q.Groups {
		for _, f := range g.Flavors {
			if used[f.Name] {
				c.Flavors = append(c.Flavors, string(f.Name))
				delete(used, f.Name)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(used)) { // they were removed from the queue
		c.Flavors = append(c.Flavors, string(name))
	}
	return c
}

// group is a resource group with the pod sets that use it.
type group struct {
	*kueue.ResourceGroup
	units []*unit
}

// unit has pod sets that Kueue gives the same flavor: one pod set, or all with the same podSetGroupName.
type unit struct {
	sets []*podSet
	// usable are the indexes of the flavors that all of the pod sets can use, in order.
	usable []int
}

func newGroup(rg *kueue.ResourceGroup, sets []*podSet) *group {
	g := &group{ResourceGroup: rg}
	for _, set := range sets {
		i := slices.IndexFunc(g.units, func(u *unit) bool { return set.groupName() != "" && set.groupName() == u.sets[0].groupName() })
		if i < 0 {
			i = len(g.units)
			g.units = append(g.units, &unit{})
		}
		g.units[i].sets = append(g.units[i].sets, set)
	}
	g.units = slices.DeleteFunc(g.units, func(u *unit) bool {
		return !slices.ContainsFunc(u.sets, func(set *podSet) bool { return set.uses(rg) })
	})
	return g
}

// findUsable sets the usable flavors of each unit, and returns the flavors that no unit can use.
func (g *group) findUsable(q Queue, allowed []string) (excluded []Excluded) {
	for i := range g.Flavors {
		name := string(g.Flavors[i].Name)
		if !Permits(allowed, name) {
			excluded = append(excluded, Excluded{Flavor: name, Why: "it is not among the workload's allowed flavors"})
			continue
		}
		var objections []string
		for _, u := range g.units {
			if why := u.objection(q, g.ResourceGroup, &g.Flavors[i]); why != "" {
				objections = append(objections, why)
			} else {
				u.usable = append(u.usable, i)
			}
		}
		if len(objections) == len(g.units) {
			excluded = append(excluded, Excluded{Flavor: name, Why: objections[0]})
		}
	}
	return excluded
}

// objection returns why Kueue never gives the flavor to the unit; empty if it may.
func (u *unit) objection(q Queue, rg *kueue.ResourceGroup, quotas *kueue.FlavorQuotas) string {
	flavor := q.Flavors[string(quotas.Name)]
	if flavor == nil {
		return "there is no such ResourceFlavor"
	}
	least := corev1.ResourceList{}
	for _, set := range u.sets {
		if why := set.objection(flavor, rg, q); why != "" {
			return why
		}
		add(least, set.leastUsage())
	}
	for _, quota := range quotas.Resources {
		if most, bounded := q.limit(quota); bounded && most.Cmp(least[quota.Name]) < 0 {
			return fmt.Sprintf("needs %s %s, and the whole quota is %s", ptr.To(least[quota.Name]), quota.Name, &most)
		}
	}
	return ""
}

// combinations appends to found the ways to complete picks, which has the index of a flavor for each of the first units.
func (g *group) combinations(found [][]int, picks []int) [][]int {
	for i, pick := range picks {
		if slices.ContainsFunc(picks, func(other int) bool { return other < pick && slices.Contains(g.units[i].usable, other) }) {
			return found // Kueue would give the unit the other flavor
		}
	}
	if len(picks) == len(g.units) {
		return append(found, slices.Clone(picks))
	}
	for _, pick := range g.units[len(picks)].usable {
		if len(found) < MaxChoices {
			found = g.combinations(found, append(picks, pick))
		}
	}
	return found
}

// extend returns each of the choices with each combination of the group's flavors.
func (g *group) extend(choices []Choice, combinations [][]int) (out []Choice) {
	for _, c := range choices {
		for _, picks := range combinations {
			if len(out) == MaxChoices {
				return out
			}
			out = append(out, g.assign(c, picks))
		}
	}
	return out
}

func (g *group) assign(c Choice, picks []int) Choice {
	c.Flavors = slices.Clone(c.Flavors)
	c.Assignments = slices.Clone(c.Assignments)
	for _, pick := range slices.Compact(slices.Sorted(slices.Values(picks))) {
		c.Flavors = append(c.Flavors, string(g.Flavors[pick].Name))
	}
	for i, u := range g.units {
		for _, set := range u.sets {
			a := &c.Assignments[set.index]
			a.Flavors = maps.Clone(a.Flavors)
			for _, name := range g.CoveredResources {
				if _, used := set.usage[name]; used {
					a.Flavors[name] = g.Flavors[picks[i]].Name
				}
			}
		}
	}
	return c
}
