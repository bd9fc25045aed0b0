package podneeds

import (
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/digest"
)

// ID returns 16 hex characters that are equal for equal needs, in all processes and versions with the same canonical form.
//
// Group.MinCount is not part of it, as it is not known from a pod. A Same requirement for Group.TopologyKey is not part of
// it either, as only the protocol has it. So a pod, its CapacityRequest and the need that is sent have the same ID.
func (p Profile) ID() string {
	return p.Canonical().id()
}

// Key is a cheaper ID for the keys of caches. Profiles with equal keys have equal IDs, and canonical ones with equal IDs have equal keys.
func (p Profile) Key() string { return p.id() }

// id is ID for a canonical profile.
func (p Profile) id() string {
	e := make(digest.Encoder, 0, 512)
	var topology string
	if p.Group != nil {
		topology = p.Group.TopologyKey
	}
	encodeRequirements(&e, slices.DeleteFunc(slices.Clone(p.Requirements), func(r capacity.Requirement) bool {
		return topology != "" && r.Key == topology && r.Operator == capacity.OperatorSame && len(r.Values) == 0
	}))
	e.Count(len(p.Alternatives))
	for _, set := range p.Alternatives {
		encodeRequirements(&e, set)
	}
	e.Count(len(p.Resources))
	for _, name := range slices.Sorted(maps.Keys(p.Resources)) {
		e.Text(string(name))
		e.Number(p.Resources[name])
	}
	e.Number(int64(p.Priority))
	e.Count(len(p.Spread))
	for _, s := range p.Spread {
		e.Text(s.TopologyKey)
		e.Text(string(s.WhenUnsatisfiable))
		e.Number(int64(s.MaxSkew))
		e.Number(int64(s.MinDomains))
		if s.HonorTaints { // encoded only if set, so that existing IDs stay the same
			e.Count(-1)
		}
		if s.IgnoreAffinity {
			e.Count(-2)
		}
		if s.Set != "" {
			e.Count(-3)
			e.Text(s.Set)
		}
	}
	e.Count(len(p.Tolerations))
	for _, t := range p.Tolerations {
		e.Text(t.Key)
		e.Text(string(t.Operator))
		e.Text(t.Value)
		e.Text(string(t.Effect))
	}
	e.Count(len(p.AntiAffinity))
	for _, a := range p.AntiAffinity {
		e.Text(a.TopologyKey)
		e.Text(a.Set)
	}
	if p.Group != nil {
		e.Text(p.Group.Name)
		e.Text(p.Group.TopologyKey)
	}
	if len(p.Preferences) > 0 { // encoded only if set, so that existing IDs stay the same
		e.Count(-len(p.Preferences)) // negative, so that it differs from the length of a text
		for _, set := range p.Preferences {
			encodeRequirements(&e, set)
		}
	}
	if len(p.Joins)+len(p.Avoids)+len(p.Exclusions) > 0 {
		e.Count(math.MinInt32) // differs from the number of preferences and from the length of a text
		encodeTerms(&e, p.Joins)
		encodeTerms(&e, p.Avoids)
		for _, r := range p.Exclusions {
			e.Texts(r.Offerings)
			encodeRequirements(&e, r.Requirements)
		}
	}
	if p.Devices != nil {
		e.Count(math.MinInt32 + 1)
		p.Devices.encode(&e)
	}
	if len(p.OrderedTerms)+len(p.LighterPreferences) > 0 {
		e.Count(math.MinInt32 + 2)
		e.Count(len(p.OrderedTerms))
		for _, set := range p.OrderedTerms {
			encodeRequirements(&e, set)
		}
		for _, term := range p.LighterPreferences {
			e.Number(int64(term.Weight))
			encodeRequirements(&e, term.Requirements)
		}
	}
	return e.Sum()
}

func encodeRequirements(e *digest.Encoder, reqs []capacity.Requirement) {
	e.Count(len(reqs))
	for _, r := range reqs {
		e.Text(r.Key)
		e.Text(string(r.Operator))
		e.Texts(r.Values)
	}
}

func encodeTerms(e *digest.Encoder, terms []PodTerm) {
	e.Count(len(terms))
	for _, t := range terms {
		e.Text(t.TopologyKey)
		e.Text(t.Set)
	}
}
