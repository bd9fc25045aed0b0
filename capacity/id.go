package capacity

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"math"
	"slices"
)

// ID returns 16 hex characters that are equal for equal needs, in all processes and versions with the same canonical form.
//
// Group.MinCount is not part of it, as it is not known from a pod. A Same requirement for Group.TopologyKey is not part of
// it either, as only the protocol has it. So a pod, its CapacityRequest and the need that is sent have the same ID.
func (p Profile) ID() string {
	return p.Canonical().id()
}

// id is ID for a canonical profile.
func (p Profile) id() string {
	e := encoder{buf: make([]byte, 0, 512)}
	var topology string
	if p.Group != nil {
		topology = p.Group.TopologyKey
	}
	e.requirements(slices.DeleteFunc(slices.Clone(p.Requirements), func(r Requirement) bool {
		return topology != "" && r.Key == topology && r.Operator == OperatorSame && len(r.Values) == 0
	}))
	e.count(len(p.Alternatives))
	for _, set := range p.Alternatives {
		e.requirements(set)
	}
	e.count(len(p.Resources))
	for _, name := range slices.Sorted(maps.Keys(p.Resources)) {
		e.text(string(name))
		e.number(p.Resources[name])
	}
	e.number(int64(p.Priority))
	e.count(len(p.Spread))
	for _, s := range p.Spread {
		e.text(s.TopologyKey)
		e.text(string(s.WhenUnsatisfiable))
		e.number(int64(s.MaxSkew))
		e.number(int64(s.MinDomains))
		if s.HonorTaints { // encoded only if set, so that existing IDs stay the same
			e.count(-1)
		}
		if s.IgnoreAffinity {
			e.count(-2)
		}
		if s.Set != "" {
			e.count(-3)
			e.text(s.Set)
		}
	}
	e.count(len(p.Tolerations))
	for _, t := range p.Tolerations {
		e.text(t.Key)
		e.text(string(t.Operator))
		e.text(t.Value)
		e.text(string(t.Effect))
	}
	e.count(len(p.AntiAffinity))
	for _, a := range p.AntiAffinity {
		e.text(a.TopologyKey)
		e.text(a.Set)
	}
	if p.Group != nil {
		e.text(p.Group.Name)
		e.text(p.Group.TopologyKey)
	}
	if len(p.Preferences) > 0 { // encoded only if set, so that existing IDs stay the same
		e.count(-len(p.Preferences)) // negative, so that it differs from the length of a text
		for _, set := range p.Preferences {
			e.requirements(set)
		}
	}
	if len(p.Joins)+len(p.Avoids)+len(p.Refusals) > 0 {
		e.count(math.MinInt32) // differs from the number of preferences and from the length of a text
		e.terms(p.Joins)
		e.terms(p.Avoids)
		for _, r := range p.Refusals {
			e.texts(r.Offerings)
			e.requirements(r.Requirements)
		}
	}
	return e.sum()
}

// encoder encodes values unambiguously: each text is preceded by its length.
type encoder struct{ buf []byte }

func (e *encoder) number(n int64) { e.buf = binary.AppendVarint(e.buf, n) }
func (e *encoder) count(n int)    { e.buf = binary.AppendVarint(e.buf, int64(n)) }

func (e *encoder) text(s string) {
	e.count(len(s))
	e.buf = append(e.buf, s...)
}

func (e *encoder) requirements(reqs []Requirement) {
	e.count(len(reqs))
	for _, r := range reqs {
		e.text(r.Key)
		e.text(string(r.Operator))
		e.texts(r.Values)
	}
}

func (e *encoder) texts(list []string) {
	e.count(len(list))
	for _, s := range list {
		e.text(s)
	}
}

func (e *encoder) terms(terms []PodTerm) {
	e.count(len(terms))
	for _, t := range terms {
		e.text(t.TopologyKey)
		e.text(t.Set)
	}
}

// sum returns 16 hex characters.
func (e *encoder) sum() string {
	h := sha256.Sum256(e.buf)
	return hex.EncodeToString(h[:8])
}
