package podneeds

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// ProfileOfPod returns what the pod needs of a node, in canonical form. It reads only the spec and the labels, so the profile is the same
// before and after the pod is bound. Use WithVolumes to add the requirements of its volumes.
//
// Requests are counted like in the scheduler's plugin NodeResourcesFit.
func ProfileOfPod(pod *corev1.Pod) Profile {
	rules := rulesOf(pod)
	return profileOf(pod, &rules)
}

func profileOf(pod *corev1.Pod, rules *podRules) Profile {
	p := Profile{
		Resources:    RequestsOf(&pod.Spec),
		Priority:     corev1helpers.PodPriority(pod),
		Spread:       rules.spread,
		Tolerations:  eviction.OwnTolerations(&pod.Spec),
		AntiAffinity: atMost(maxAntiAffinity, append(hostPortsOf(&pod.Spec), rules.apart...)),
		Group:        groupOf(pod, rules),
		Joins:        rules.joins,
		Avoids:       rules.avoids,
		Devices:      deviceClaimsOf(pod),
	}
	p.setSets(canonicalSets(requirementSetsOf(&pod.Spec)))
	p.setPreferences(&pod.Spec)
	return p.Canonical()
}

// ProfileOf returns the profile of a CapacityRequest, in canonical form, or a *FieldError. A group always belongs to the
// request's own namespace: the namespace is prepended to other names.
func ProfileOf(cr *fleetv1alpha1.CapacityRequest) (Profile, error) {
	p := profileOfRequest(&cr.Spec)
	if g := p.Group; g != nil && g.Name != "" && !strings.HasPrefix(g.Name, cr.Namespace+"/") {
		g.Name = groupName(cr.Namespace, g.Name)
	}
	ours := false
	for label := range cr.Labels {
		ours = ours || strings.HasPrefix(label, fleetv1alpha1.GroupName+"/")
	}
	if !ours {
		p = p.WithDeviceTolerations() // its author may not know of tolerations
	}
	if err := p.Check(); err != nil {
		return Profile{}, err
	}
	return p.Canonical(), nil
}

// WithDeviceTolerations returns the profile with a toleration for each extended resource, unless it has tolerations already.
// Nodes with devices are usually tainted with the resource's name. The API server's admission plugin
// ExtendedResourceToleration does the same for pods.
func (p Profile) WithDeviceTolerations() Profile {
	if len(p.Tolerations) > 0 {
		return p
	}
	for _, name := range slices.Sorted(maps.Keys(p.Resources)) {
		if strings.Contains(string(name), "/") {
			p.Tolerations = append(p.Tolerations, corev1.Toleration{Key: string(name), Operator: corev1.TolerationOpExists})
		}
	}
	return p
}

// ProfileOfRequest returns the profile of a spec, in canonical form. Use it for specs that the caller has written, and ProfileOf for others.
func ProfileOfRequest(spec *fleetv1alpha1.CapacityRequestSpec) Profile {
	return profileOfRequest(spec).Canonical()
}

func profileOfRequest(spec *fleetv1alpha1.CapacityRequestSpec) Profile {
	p := Profile{
		Requirements: requirementsFromAPI(spec.Requirements),
		Resources:    capacity.ResourcesOf(corev1.ResourceList(spec.Resources.Requests)),
		Priority:     spec.Priority,
		Tolerations:  spec.Tolerations,
		AntiAffinity: spec.AntiAffinity,
		Group:        spec.Group.DeepCopy(),
		Joins:        spec.Joins,
		Avoids:       spec.Avoids,
		Devices:      deviceClaimsFromAPI(spec.Devices),
	}
	for _, r := range spec.Exclusions {
		p.Exclusions = append(p.Exclusions, Exclusion{Offerings: r.Offerings, Requirements: requirementsFromAPI(r.Requirements)})
	}
	for _, set := range spec.Alternatives {
		p.Alternatives = append(p.Alternatives, requirementsFromAPI(set.Requirements))
	}
	for _, set := range spec.Preferences {
		p.Preferences = append(p.Preferences, requirementsFromAPI(set.Requirements))
	}
	for _, term := range spec.LighterPreferences {
		p.LighterPreferences = append(p.LighterPreferences, Preference{Weight: term.Weight, Requirements: requirementsFromAPI(term.Requirements)})
	}
	for _, set := range spec.OrderedTerms {
		p.OrderedTerms = append(p.OrderedTerms, requirementsFromAPI(set.Requirements))
	}
	for _, s := range spec.TopologySpread {
		c := Spread{TopologyKey: s.TopologyKey, MaxSkew: s.MaxSkew, WhenUnsatisfiable: s.WhenUnsatisfiable, HonorTaints: s.HonorTaints,
			IgnoreAffinity: s.IgnoreAffinity, Set: s.Set}
		if s.MinDomains != nil {
			c.MinDomains = *s.MinDomains
		}
		p.Spread = append(p.Spread, c)
	}
	if spec.PreemptAfter != nil && len(spec.SlowOfferings) > 0 {
		return p.WithExclusions(Exclusion{Offerings: spec.SlowOfferings})
	}
	return p
}

// reservedSize is the part of a need's size that is kept for what is added to a profile after its exclusions, such as further requirements.
const reservedSize = 8 << 10

// WithExclusions returns the profile with as many of the exclusions as a request can have. The autoscaler may launch the other nodes.
func (p Profile) WithExclusions(exclusions ...Exclusion) Profile {
	for _, r := range exclusions {
		for before := slices.Clip(p.Exclusions); ; r.Offerings = r.Offerings[:len(r.Offerings)*7/8] {
			p.Exclusions = append(before, r)
			if p.Size() <= MaxNeedSize-reservedSize && p.Check() == nil {
				break
			}
			if len(r.Offerings) <= 1 {
				p.Exclusions = before
				return p
			}
		}
	}
	return p
}

func requirementsFromAPI(in []fleetv1alpha1.NodeSelectorRequirement) []capacity.Requirement {
	var out []capacity.Requirement
	for _, r := range in {
		out = append(out, capacity.Requirement(r))
	}
	return out
}

// RequestSpec is the inverse of ProfileOfRequest. It leaves out Same requirements, which only the protocol has.
func (p Profile) RequestSpec() fleetv1alpha1.CapacityRequestSpec {
	p = p.Canonical()
	spec := fleetv1alpha1.CapacityRequestSpec{
		Requirements: requirementsToAPI(p.Requirements),
		Priority:     p.Priority,
		Tolerations:  p.Tolerations,
		AntiAffinity: p.AntiAffinity,
		Group:        p.Group,
		Joins:        p.Joins,
		Avoids:       p.Avoids,
		Devices:      p.Devices.toAPI(),
	}
	for _, r := range p.Exclusions {
		spec.Exclusions = append(spec.Exclusions, fleetv1alpha1.Exclusion{Offerings: r.Offerings, Requirements: requirementsToAPI(r.Requirements)})
	}
	if len(p.Resources) > 0 {
		spec.Resources.Requests = fleetv1alpha1.ResourceList(p.Resources.List())
	}
	for _, set := range p.Alternatives {
		spec.Alternatives = append(spec.Alternatives, fleetv1alpha1.RequirementSet{Requirements: requirementsToAPI(set)})
	}
	for _, set := range p.Preferences {
		spec.Preferences = append(spec.Preferences, fleetv1alpha1.RequirementSet{Requirements: requirementsToAPI(set)})
	}
	for _, term := range p.LighterPreferences {
		lighter := fleetv1alpha1.Preference{Weight: term.Weight, Requirements: requirementsToAPI(term.Requirements)}
		spec.LighterPreferences = append(spec.LighterPreferences, lighter)
	}
	for _, set := range p.OrderedTerms {
		spec.OrderedTerms = append(spec.OrderedTerms, fleetv1alpha1.RequirementSet{Requirements: requirementsToAPI(set)})
	}
	for _, s := range p.Spread {
		t := fleetv1alpha1.TopologySpread{
			TopologyKey: s.TopologyKey, MaxSkew: s.MaxSkew, WhenUnsatisfiable: s.WhenUnsatisfiable, HonorTaints: s.HonorTaints,
			IgnoreAffinity: s.IgnoreAffinity, Set: s.Set,
		}
		if s.MinDomains > 0 {
			t.MinDomains = new(s.MinDomains)
		}
		spec.TopologySpread = append(spec.TopologySpread, t)
	}
	return spec
}

func requirementsToAPI(in []capacity.Requirement) []fleetv1alpha1.NodeSelectorRequirement {
	var out []fleetv1alpha1.NodeSelectorRequirement
	for _, r := range in {
		if r.Operator != capacity.OperatorSame {
			out = append(out, fleetv1alpha1.NodeSelectorRequirement(r))
		}
	}
	return out
}

// Canonical returns an equal profile in canonical form: sorted, without duplicates, redundant entries and zero amounts, and
// with as many alternatives as a request can have. Equal needs have the same canonical form. It does not change p.
func (p Profile) Canonical() Profile {
	// Same applies to the need as a whole and is not part of an alternative.
	var same, plain []capacity.Requirement
	for _, r := range p.Requirements {
		if r.Operator == capacity.OperatorSame {
			same = append(same, canonicalRequirement(r))
		} else {
			plain = append(plain, r)
		}
	}
	c := Profile{Resources: p.Resources.Clone(), Priority: p.Priority, Devices: p.Devices}
	if len(plain) > 0 {
		c.setSets(canonicalSets(append([][]capacity.Requirement{plain}, p.Alternatives...)))
	}
	if len(same) > 0 {
		c.Requirements = canonicalRequirements(append(slices.Clone(c.Requirements), same...))
	}
	if len(p.Preferences) > 0 {
		c.Preferences = canonicalSets(p.Preferences)
	}
	c.LighterPreferences = canonicalPreferences(p.LighterPreferences)
	c.OrderedTerms = canonicalOrder(p.OrderedTerms)
	c.Spread = canonicalSpread(p.Spread)
	c.Tolerations = canonicalTolerations(p.Tolerations)
	c.AntiAffinity = canonicalAntiAffinity(p.AntiAffinity)
	c.Joins = canonicalTerms(p.Joins)
	c.Avoids = canonicalTerms(p.Avoids)
	c.Exclusions = canonicalExclusions(p.Exclusions)
	if g := p.Group; g != nil && (g.Name != "" || g.TopologyKey != "") {
		group := *g
		c.Group = &group
	}
	return c
}

// setSets sets Requirements and Alternatives to ORed sets, up to the limit of a request.
func (p *Profile) setSets(sets [][]capacity.Requirement) {
	p.Requirements = nil
	p.Alternatives = nil
	if len(sets) > 0 {
		p.Requirements = sets[0]
	}
	if len(sets) > 1 {
		p.Alternatives = sets[1:min(len(sets), 1+maxAlternatives)]
	}
}

func canonicalAntiAffinity(in []AntiAffinity) []AntiAffinity {
	out := append([]AntiAffinity(nil), in...) // nil if empty
	slices.SortFunc(out, compareAntiAffinity)
	return slices.Compact(out)
}

func compareAntiAffinity(a, b AntiAffinity) int {
	return cmp.Or(cmp.Compare(a.TopologyKey, b.TopologyKey), cmp.Compare(a.Set, b.Set))
}

func canonicalTerms(in []PodTerm) []PodTerm {
	out := append([]PodTerm(nil), in...) // nil if empty
	slices.SortFunc(out, func(a, b PodTerm) int { return compareAntiAffinity(AntiAffinity(a), AntiAffinity(b)) })
	return slices.Compact(out)
}

func canonicalExclusions(in []Exclusion) (out []Exclusion) {
	for _, r := range in {
		out = append(out, Exclusion{Offerings: sortedUnique(r.Offerings), Requirements: canonicalRequirements(r.Requirements)})
	}
	compare := func(a, b Exclusion) int {
		return cmp.Or(slices.Compare(a.Offerings, b.Offerings), compareRequirementSets(a.Requirements, b.Requirements))
	}
	slices.SortFunc(out, compare)
	return slices.CompactFunc(out, func(a, b Exclusion) bool { return compare(a, b) == 0 })
}

func canonicalSpread(in []Spread) []Spread {
	out := append([]Spread(nil), in...)
	slices.SortFunc(out, func(a, b Spread) int {
		return cmp.Or(
			cmp.Compare(a.TopologyKey, b.TopologyKey),
			cmp.Compare(a.WhenUnsatisfiable, b.WhenUnsatisfiable),
			cmp.Compare(a.MaxSkew, b.MaxSkew),
			cmp.Compare(a.MinDomains, b.MinDomains),
			CompareBools(a.HonorTaints, b.HonorTaints),
			CompareBools(a.IgnoreAffinity, b.IgnoreAffinity),
			cmp.Compare(a.Set, b.Set),
		)
	})
	return slices.Compact(out)
}

// MatchesLabels reports whether a node with these labels meets Requirements or one of the Alternatives.
func (p Profile) MatchesLabels(labels map[string]string) bool {
	return capacity.MatchesAll(p.Requirements, labels) ||
		slices.ContainsFunc(p.Alternatives, func(set []capacity.Requirement) bool { return capacity.MatchesAll(set, labels) })
}

// Sets returns Requirements and Alternatives: a node has to meet one of them.
func (p Profile) Sets() [][]capacity.Requirement {
	return append([][]capacity.Requirement{p.Requirements}, p.Alternatives...)
}

// WithRequirements returns the profile with requirements added to every alternative, in canonical form.
func (p Profile) WithRequirements(reqs ...capacity.Requirement) Profile { return p.WithAnyOf(reqs) }

// WithAnyOf returns the profile for nodes that meet one of the sets in addition, in canonical form. Without sets it changes
// nothing. If there are more combinations than a request can have, only the first are kept.
func (p Profile) WithAnyOf(sets ...[]capacity.Requirement) Profile {
	if len(sets) == 0 {
		return p
	}
	var combined [][]capacity.Requirement
	for _, own := range p.Sets() {
		for _, set := range sets {
			combined = append(combined, slices.Concat(own, set))
		}
	}
	// Combinations that no node can meet are dropped, unless all are like that.
	combined = canonicalSets(combined)
	if slices.ContainsFunc(combined, satisfiable) {
		combined = slices.DeleteFunc(combined, func(set []capacity.Requirement) bool { return !satisfiable(set) })
	}
	p.setSets(combined)
	return p.Canonical()
}

// WithVolumes returns the profile with the requirements of the pod's volumes added, in canonical form.
func (p Profile) WithVolumes(volumes []Volume) Profile {
	for _, v := range volumes {
		if len(v.Requirements) > 0 {
			p = p.WithRequirements(v.Requirements...)
		}
		p = p.WithAnyOf(v.AnyOf...)
	}
	return p
}

// satisfiable reports whether a node can meet a canonical set. It cannot if two In requirements for a label have no value in
// common: canonicalRequirements merges all others.
func satisfiable(set []capacity.Requirement) bool {
	for i := 1; i < len(set); i++ {
		if set[i].Key == set[i-1].Key && set[i].Operator == capacity.OperatorIn && set[i-1].Operator == capacity.OperatorIn {
			return false
		}
	}
	return true
}

// WithMinCount returns the profile with another Group.MinCount. It changes nothing if there is no group.
func (p Profile) WithMinCount(n int32) Profile {
	if p.Group == nil {
		return p
	}
	g := *p.Group
	g.MinCount = n
	p.Group = &g
	return p
}

// WithSame returns the profile as it is sent: with a Same requirement for the group's topology key, if there is one.
func (p Profile) WithSame() Profile {
	if p.Group != nil && p.Group.TopologyKey != "" {
		p.Requirements = canonicalRequirements(
			append(slices.Clone(p.Requirements), capacity.Requirement{Key: p.Group.TopologyKey, Operator: capacity.OperatorSame}))
	}
	return p
}
