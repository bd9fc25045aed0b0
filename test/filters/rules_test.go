package filters

import (
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// rule is something that the filters decide by.
type rule struct {
	name string
	// remove changes a clone so that the rule has no effect on the pending pod.
	remove func(*cluster)
}

var rules = []rule{
	{"cpu", unlimited(corev1.ResourceCPU)},
	{"memory", unlimited(corev1.ResourceMemory)},
	{"number of pods", unlimited(corev1.ResourcePods)},
	{"extended resource", func(c *cluster) { delete(c.pending.Spec.Containers[0].Resources.Requests, gpu) }},
	{"node selector", func(c *cluster) { c.pending.Spec.NodeSelector = nil }},
	{"node affinity", withAffinity(func(a *corev1.Affinity, _ *corev1.Pod) { a.NodeAffinity = nil })},
	{"taint", func(c *cluster) {
		for _, n := range c.nodes {
			n.Spec = corev1.NodeSpec{}
		}
	}},
	{"toleration", func(c *cluster) { c.pending.Spec.Tolerations = nil }},
	{"host port", func(c *cluster) { c.pending.Spec.Containers[0].Ports = nil }},
	{"affinity to its own pods by host", withoutTerms(affinityTerms, host, true)},
	{"affinity to its own pods by zone", withoutTerms(affinityTerms, zone, true)},
	{"affinity to other pods by host", withoutTerms(affinityTerms, host, false)},
	{"affinity to other pods by zone", withoutTerms(affinityTerms, zone, false)},
	{"anti-affinity to its own pods by host", withoutTerms(antiAffinityTerms, host, true)},
	{"anti-affinity to its own pods by zone", withoutTerms(antiAffinityTerms, zone, true)},
	{"anti-affinity to other pods by host", withoutTerms(antiAffinityTerms, host, false)},
	{"anti-affinity to other pods by zone", withoutTerms(antiAffinityTerms, zone, false)},
	{"anti-affinity of running pods by host", withoutRunningTerms(host)},
	{"anti-affinity of running pods by zone", withoutRunningTerms(zone)},
	{"spread by host", withoutSpread(host)},
	{"spread by zone", withoutSpread(zone)},
	{"maxSkew above 1", withSpreads(func(s *corev1.TopologySpreadConstraint) { s.MaxSkew = 1 })},
	{"minDomains", withSpreads(func(s *corev1.TopologySpreadConstraint) { s.MinDomains = nil })},
	{"nodeTaintsPolicy", withSpreads(func(s *corev1.TopologySpreadConstraint) { s.NodeTaintsPolicy = nil })},
	{"nodeAffinityPolicy", withSpreads(func(s *corev1.TopologySpreadConstraint) { s.NodeAffinityPolicy = nil })},
	{"matchLabelKeys", withSpreads(func(s *corev1.TopologySpreadConstraint) { s.MatchLabelKeys = nil })},
}

func unlimited(name corev1.ResourceName) func(*cluster) {
	return func(c *cluster) {
		for _, n := range c.nodes {
			n.Status.Allocatable[name] = resource.MustParse("1T")
		}
	}
}

func withAffinity(change func(*corev1.Affinity, *corev1.Pod)) func(*cluster) {
	return func(c *cluster) {
		if a := c.pending.Spec.Affinity; a != nil {
			change(a, c.pending)
		}
	}
}

// affinityTerms and antiAffinityTerms return a pod's required terms, for reading or changing them.
func affinityTerms(p *corev1.Pod) *[]corev1.PodAffinityTerm {
	if a := p.Spec.Affinity; a != nil && a.PodAffinity != nil {
		return &a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	}
	return new([]corev1.PodAffinityTerm)
}

func antiAffinityTerms(p *corev1.Pod) *[]corev1.PodAffinityTerm {
	if a := p.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		return &a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	}
	return new([]corev1.PodAffinityTerm)
}

// withoutTerms removes terms of the pending pod. If they select its own pods, these lose them too, as anti-affinity works both ways.
func withoutTerms(termsOf func(*corev1.Pod) *[]corev1.PodAffinityTerm, key string, own bool) func(*cluster) {
	return func(c *cluster) {
		for _, p := range append(slices.Clone(c.running), c.pending) {
			if terms := termsOf(p); p == c.pending || (own && p.Labels["app"] == c.pending.Labels["app"]) {
				*terms = slices.DeleteFunc(*terms, func(t corev1.PodAffinityTerm) bool {
					return t.TopologyKey == key && podneeds.SelectsItself(&t, p) == own
				})
			}
		}
	}
}

func withoutRunningTerms(key string) func(*cluster) {
	return func(c *cluster) {
		for _, p := range c.running {
			terms := antiAffinityTerms(p)
			*terms = slices.DeleteFunc(*terms, func(t corev1.PodAffinityTerm) bool { return t.TopologyKey == key })
		}
	}
}

func withoutSpread(key string) func(*cluster) {
	return func(c *cluster) {
		spec := &c.pending.Spec
		spec.TopologySpreadConstraints = slices.DeleteFunc(spec.TopologySpreadConstraints, func(s corev1.TopologySpreadConstraint) bool { return s.TopologyKey == key })
	}
}

func withSpreads(change func(*corev1.TopologySpreadConstraint)) func(*cluster) {
	return func(c *cluster) {
		for i := range c.pending.Spec.TopologySpreadConstraints {
			change(&c.pending.Spec.TopologySpreadConstraints[i])
		}
	}
}

// fairNumber is on how many nodes each rule has to decide, and on how many a pod with it has to be accepted and refused.
const fairNumber = 10

// coverage counts how the rules have taken part in the comparisons of a test. Agreement shows nothing about a rule that never decides.
type coverage struct {
	clusters int
	// accepted and refused count the nodes for pods that have the rule. decided counts those whose answer would be different without it.
	accepted, refused, decided map[string]int
}

func newCoverage() *coverage {
	return &coverage{accepted: map[string]int{}, refused: map[string]int{}, decided: map[string]int{}}
}

// add counts the nodes of a cluster on which a test has demanded the same answer as that of the filters.
func (v *coverage) add(f *filters, c *cluster, nodes []string) {
	v.clusters++
	for _, r := range rules {
		if v.covers(r) { // to count takes longer than to compare
			continue
		}
		without := c.clone()
		r.remove(without)
		if reflect.DeepEqual(c, without) {
			continue
		}
		with := f.refusals(c)
		other := f.refusals(without)
		for _, node := range nodes {
			if with[node] == "" {
				v.accepted[r.name]++
			} else {
				v.refused[r.name]++
			}
			if (with[node] == "") != (other[node] == "") {
				v.decided[r.name]++
			}
		}
	}
}

func (v *coverage) covers(r rule) bool {
	return min(v.accepted[r.name], v.refused[r.name], v.decided[r.name]) >= fairNumber
}

// check demands nothing of a run with a few seeds.
func (v *coverage) check(t *testing.T) {
	t.Helper()
	for _, r := range rules {
		if v.clusters >= defaultSeeds && !v.covers(r) {
			t.Errorf("%s: %d nodes were accepted, %d refused, and it decided on %d; want at least %d of each", r.name,
				v.accepted[r.name], v.refused[r.name], v.decided[r.name], fairNumber)
		}
	}
}

// failures reports the first few clusters that fail, each made as small as possible.
type failures struct {
	t *testing.T
	// fault returns what is wrong in a cluster; empty if nothing is.
	fault func(*cluster) string
	seeds []uint64
}

const shownFailures = 3

func (x *failures) check(seed uint64, c *cluster) {
	x.t.Helper()
	if x.fault(c) == "" {
		return
	}
	x.seeds = append(x.seeds, seed)
	if len(x.seeds) <= shownFailures {
		c = shrink(c, func(c *cluster) bool { return x.fault(c) != "" })
		x.t.Errorf("DROVER_SEEDS=%d: %s\n%s", seed, x.fault(c), c)
	}
}

func (x *failures) summarize() {
	x.t.Helper()
	if len(x.seeds) > shownFailures {
		x.t.Errorf("%d clusters fail, first %v", len(x.seeds), x.seeds[:min(len(x.seeds), 30)])
	}
}
