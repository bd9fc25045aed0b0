package nodelabels

import (
	"maps"
	"slices"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// Keys are the implied labels that pods use.
type Keys []string

// KeysOf returns the keys in the rules of the needs and DaemonSets.
func KeysOf(needs []podneeds.Need, daemons []podneeds.Daemon) (k Keys) {
	for i := range needs {
		p := &needs[i].Profile
		k.addSets(p.Requirements)
		k.addSets(slices.Concat(p.Alternatives, p.AllPreferences(), needs[i].NodeAffinity)...)
		for _, s := range p.Spread {
			k.add(s.TopologyKey)
		}
		for _, a := range p.AntiAffinity {
			k.add(a.TopologyKey)
		}
		for _, t := range slices.Concat(p.Joins, p.Avoids) {
			k.add(t.TopologyKey)
		}
		for key := range needs[i].Barred {
			k.add(key)
		}
		if p.Group != nil {
			k.add(p.Group.TopologyKey)
		}
	}
	for i := range daemons {
		k.addSets(daemons[i].NodeAffinity...)
	}
	return k
}

func (k *Keys) addSets(sets ...[]capacity.Requirement) {
	for _, set := range sets {
		for _, r := range set {
			k.add(r.Key)
		}
	}
}

func (k *Keys) add(key string) {
	if (key == fleetv1alpha1.LabelProvisioned || wellknown.Standard(key) != key) && !slices.Contains(*k, key) {
		*k = append(*k, key)
	}
}

// Node returns the labels of a node with those of the keys. It does not modify the map.
func (k Keys) Node(labels map[string]string) map[string]string {
	if slices.Contains(k, fleetv1alpha1.LabelProvisioned) {
		labels = withDefault(labels, fleetv1alpha1.LabelProvisioned, "true")
	}
	return k.addAliases(labels)
}

// Offering returns the offering with the labels of the keys. It does not modify its maps and domains.
func (k Keys) Offering(o capacity.Offering) capacity.Offering {
	if len(k) == 0 {
		return o
	}
	if _, has := Source(&o, fleetv1alpha1.LabelProvisioned)[fleetv1alpha1.LabelProvisioned]; has {
		o.Labels = k.addAliases(o.Labels)
	} else {
		o.Labels = k.Node(o.Labels)
	}
	copied := false
	for i, d := range o.Domains {
		labels := k.addAliases(d.Labels)
		if len(labels) == len(d.Labels) {
			continue
		}
		if !copied {
			o.Domains = slices.Clone(o.Domains)
			copied = true
		}
		o.Domains[i].Labels = labels
	}
	return o
}

func (k Keys) addAliases(labels map[string]string) map[string]string {
	for _, key := range k {
		if value, has := labels[wellknown.Standard(key)]; has {
			labels = withDefault(labels, key, value)
		}
	}
	return labels
}

func withDefault(labels map[string]string, key, value string) map[string]string {
	if _, has := labels[key]; has {
		return labels
	}
	out := map[string]string{key: value}
	maps.Copy(out, labels)
	return out
}
