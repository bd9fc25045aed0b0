package model

import (
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// labelKey is a label that a need or a DaemonSet uses. Two of its values are equivalent if they meet the same requirements. So a DaemonSet that
// selects some of a thousand instance types divides them into only two classes.
type labelKey struct {
	name string
	// topology is true if the values are domains. No two of them are then equivalent.
	topology     bool
	requirements []capacity.Requirement
	// canonical maps each value to the first equivalent one. byResults maps the results of all requirements to the first value with these results.
	canonical, byResults map[string]string
}

// labelKeys returns the keys, sorted by name.
func labelKeys(needs []*Need, daemons []podneeds.Daemon) (list []*labelKey) {
	keys := map[string]*labelKey{}
	key := func(name string) *labelKey {
		if keys[name] == nil {
			keys[name] = &labelKey{name: name, topology: name == HostnameKey, canonical: map[string]string{}, byResults: map[string]string{}}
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
	for _, need := range needs {
		add(need.Profile.Requirements, need.Unit.SameDomain)
		add(need.Profile.Alternatives...)
		add(need.Profile.OrderedTerms...)
		add(need.Profile.AllPreferences()...)
		add(need.NodeAffinity...)
		for _, r := range need.Profile.Exclusions {
			add(r.Requirements, []capacity.Requirement{{Key: offeringKey, Operator: capacity.OperatorIn, Values: r.Offerings}})
		}
		for _, name := range need.DomainKeys {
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

// canonicalValue returns the same value for all equivalent values.
func (k *labelKey) canonicalValue(value string) string {
	if k.topology {
		return value
	}
	first, known := k.canonical[value]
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
	k.canonical[value] = first
	return first
}
