package podneeds

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// of returns a pod with the label app.
func of(app, name string) *builders.PodBuilder {
	return builders.Pod("ns", name).Label("app", app).Requests("cpu", "1")
}

func selecting(app string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
}

// setOf returns the set of the pods with the label app.
func setOf(app string) string {
	return ProfileOfPod(of(app, "p").PodAntiAffinity(zone, "app", app).Obj()).AntiAffinity[0].Set
}

func spreadOver(key string, selector *metav1.LabelSelector) corev1.TopologySpreadConstraint {
	return corev1.TopologySpreadConstraint{TopologyKey: key, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selector}
}

func TestEqualSelectorsAreTheSameSetInAllKindsOfRules(t *testing.T) {
	named := corev1.PodAffinityTerm{TopologyKey: zone, LabelSelector: selecting("web"), Namespaces: []string{"ns"}}
	for rule, got := range map[string]string{
		"anti-affinity to itself": setOf("web"),
		"spread":                  ProfileOfPod(of("db", "p").SpreadConstraint(spreadOver(zone, selecting("web"))).Obj()).Spread[0].Set,
		"anti-affinity to others": ProfileOfPod(of("db", "p").PodAntiAffinity(host, "app", "web").Obj()).Avoids[0].Set,
		"affinity":                ProfileOfPod(of("db", "p").PodAffinity(host, "app", "web").PodAffinity(zone, "app", "web").Obj()).Joins[1].Set,
		"from another namespace":  ProfileOfPod(builders.Pod("other", "p").PodAffinityTerm(named).Obj()).Joins[0].Set,
	} {
		if got != webSet {
			t.Errorf("%s: set %s, want %s", rule, got, webSet)
		}
	}
}

func TestLabelKeysAreMergedOnce(t *testing.T) {
	set := func(hash string, merged bool) string {
		c := spreadOver(zone, selecting("web"))
		c.MatchLabelKeys = []string{"hash", "absent"}
		if merged {
			c.LabelSelector.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: "hash", Operator: "In", Values: []string{hash}}}
		}
		return ProfileOfPod(of("web", "p").Label("hash", hash).SpreadConstraint(c).Obj()).Spread[0].Set
	}
	if set("1", false) != set("1", true) || set("1", false) == set("2", false) {
		t.Errorf("sets: %s before the merge, %s after it, %s of another revision", set("1", false), set("1", true), set("2", false))
	}
	tenants := corev1.PodAffinityTerm{TopologyKey: host, LabelSelector: selecting("web"), MismatchLabelKeys: []string{"tenant"}}
	if p := ProfileOfPod(of("web", "p").Label("tenant", "a").PodAntiAffinityTerm(tenants).Obj()); len(p.Avoids) != 1 || len(p.AntiAffinity) > 0 {
		t.Errorf("profile %+v, want that it avoids other tenants, and not its own", p)
	}
}

func TestAffinityIsAGroupOnlyIfThePodMatchesAllTerms(t *testing.T) {
	byTeam := corev1.PodAffinityTerm{TopologyKey: zone, LabelSelector: selecting("web"), NamespaceSelector: selecting("any")}
	for rule, c := range map[string]struct {
		pod   *builders.PodBuilder
		group bool
		joins int
	}{
		"all":                          {of("web", "p").PodAffinity(zone, "app", "web"), true, 1},
		"all, in a gang":               {of("web", "p").Label(eviction.LabelPodGroup, "g").PodAffinity(zone, "app", "web"), true, 0},
		"none":                         {of("web", "p").PodAffinity(zone, "app", "db"), false, 1},
		"one of two":                   {of("web", "p").PodAffinity(zone, "app", "web").PodAffinity(rack, "role", "leader"), false, 2},
		"it depends on the namespace":  {of("web", "p").PodAffinityTerm(byTeam), false, 0},
		"none, whatever the namespace": {of("db", "p").PodAffinityTerm(byTeam), false, 1},
	} {
		p := ProfileOfPod(c.pod.Obj())
		if (p.Group != nil) != c.group || len(p.Joins) != c.joins || (c.joins == 2 && p.Joins[0].Set != p.Joins[1].Set) {
			t.Errorf("%s: group %v, joins %v", rule, p.Group, p.Joins)
		}
	}
}

func TestRulesAndExclusionsSurviveARequestAndChangeTheID(t *testing.T) {
	term := []PodTerm{{TopologyKey: zone, Set: "s"}}
	spread := Spread{TopologyKey: zone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}
	named := spread
	ignoring := spread
	named.Set = "s"
	ignoring.IgnoreAffinity = true
	ids := map[string]bool{}
	for _, p := range []Profile{
		{}, {Joins: term}, {Avoids: term}, {Spread: []Spread{spread}}, {Spread: []Spread{named}}, {Spread: []Spread{ignoring}},
		{Exclusions: []Exclusion{{}}}, {Exclusions: []Exclusion{{Offerings: []string{"m", "c"}}}},
		{Exclusions: []Exclusion{{Offerings: []string{"m"}}, {Offerings: []string{"c"}}}},
		{Exclusions: []Exclusion{{Requirements: []capacity.Requirement{{Key: zone, Operator: capacity.OperatorExists}}}}},
	} {
		spec := p.RequestSpec()
		if diff := cmp.Diff(p.Canonical(), ProfileOfRequest(&spec)); diff != "" {
			t.Errorf("profile (-written +read):\n%s", diff)
		}
		if ids[p.ID()] {
			t.Errorf("%+v has the ID of another profile", p)
		}
		ids[p.ID()] = true
	}
}
