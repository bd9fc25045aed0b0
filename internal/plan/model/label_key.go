package model

import (
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// labelKey is a label that a need or a DaemonSet uses. Its values are alike if they meet the same requirements. So a DaemonSet that selects
// some of a thousand instance types divides them into two classes.
type labelKey struct {
	name string
	// topology: all values differ, as they are domains.
	topology     bool
	requirements []capacity.Requirement
	// standIns has the first value that is like a value, and byResults has the first one with certain results of the requirements.
	standIns, byResults map[string]string
}

// labelKeys returns the keys, sorted by name.
func labelKeys(demands []*Demand, daemons []podneeds.Daemon) (list []*labelKey) {
	keys := map[string]*labelKey{}
	key := func(name string) *labelKey {
		if keys[name] == nil {
			keys[name] = &labelKey{name: name, topology: name == HostnameKey, standIns: map[string]string{}, byResults: map[string]string{}}
		}
		return keys[name]
	}
	add := func(sets ...[]capacity.Requirement) {
		for _, set := range sets {
			for _, r := range set {
				if same := r.Operator == capacity.OperatorSame; r.Key != HostnameKey || !same {
					k := key(r.Key)
					k.requirements = append(k.requirements, r)
					k.topology = k.topology || same
				}
			}
		}
	}
	for _, d := range demands {
		add(d.Profile.Requirements, d.Unit.Same)
		add(d.Profile.Alternatives...)
		add(d.Profile.OrderedTerms...)
		add(d.Profile.AllPreferences()...)
		add(d.NodeAffinity...)
		for _, r := range d.Profile.Exclusions {
			add(r.Requirements, []capacity.Requirement{{Key: offeringKey, Operator: capacity.OperatorIn, Values: r.Offerings}})
		}
		for _, name := range d.DomainKeys {
			key(name).topology = true
		}
	}
	for i := range daemons {
		add(daemons[i].NodeAffinity...)
	}
	for _, name := range mathutil.SortedKeys(keys) {
		list = append(list, keys[name])
	}
	return list
}

// standIn returns the same value for all values that are alike.
func (k *labelKey) standIn(value string) string {
	if k.topology {
		return value
	}
	first, known := k.standIns[value]
	if known {
		return first
	}
	results := make([]byte, len(k.requirements))
	labels := map[string]string{k.name: value}
	for i, r := range k.requirements {
		if r.Matches(labels) {
			results[i] = 1
		}
	}
	first, known = k.byResults[string(results)]
	if !known {
		first = value
		k.byResults[string(results)] = value
	}
	k.standIns[value] = first
	return first
}
