// Package services generates small services with the rules that charts commonly give them, for comparisons with Karpenter.
package services

import (
	"fmt"
	"math/rand/v2"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/comparison"
)

// Rule is a way to constrain the pods of a service.
type Rule struct {
	Name  string
	apply func(*comparison.Pods)
}

// Constrain gives the rule to a pod of a service. All pods of the service need the label "app" with its name.
func (r Rule) Constrain(pod *corev1.PodSpec, service string) {
	pods := comparison.Pods{Name: service}
	r.apply(&pods)
	pod.Affinity = pods.Affinity
	pod.TopologySpreadConstraints = pods.Spread
}

// The rules that a service can have.
var (
	NoRule       = Rule{Name: "no rule", apply: func(*comparison.Pods) {}}
	PreferLinux  = Rule{Name: "a preference that all nodes meet", apply: preferLinux}
	AntiAffinity = Rule{Name: "anti-affinity by host", apply: func(p *comparison.Pods) {
		p.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{byHost(p)},
		}}
	}}
	SoftAntiAffinity = Rule{Name: "preferred anti-affinity by host", apply: func(p *comparison.Pods) {
		p.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 1, PodAffinityTerm: byHost(p)}},
		}}
	}}
	ZoneSpread        = Rule{Name: "spread by zone", apply: spread(corev1.DoNotSchedule, corev1.LabelTopologyZone)}
	ZoneAndHostSpread = Rule{Name: "spread by zone and host", apply: spread(corev1.DoNotSchedule, corev1.LabelTopologyZone, corev1.LabelHostname)}
	SoftSpread        = Rule{Name: "soft spread by zone and host", apply: spread(corev1.ScheduleAnyway, corev1.LabelTopologyZone, corev1.LabelHostname)}
)

// Rules are all of them.
var Rules = []Rule{NoRule, PreferLinux, AntiAffinity, SoftAntiAffinity, ZoneSpread, ZoneAndHostSpread, SoftSpread}

// Draw returns services with 2 to 12 replicas of 0.1 to 2 cores. They get the rules in turn. Equal seeds give equal sizes.
func Draw(count int, seed uint64, rules ...Rule) []comparison.Pods {
	random := rand.New(rand.NewPCG(seed, seed))
	oneOf := func(values ...int64) int64 { return values[random.IntN(len(values))] }
	all := make([]comparison.Pods, count)
	for i := range all {
		milliCores := oneOf(100, 250, 500, 500, 1000, 1000, 2000)
		all[i] = comparison.Pods{Name: fmt.Sprint("service-", i), Count: int(oneOf(2, 3, 3, 4, 6, 9, 12)), Requests: corev1.ResourceList{
			corev1.ResourceCPU:    *resource.NewMilliQuantity(milliCores, resource.DecimalSI),
			corev1.ResourceMemory: *resource.NewQuantity(milliCores*oneOf(1, 2, 2, 4, 8)<<20, resource.BinarySI),
		}}
		rules[i%len(rules)].apply(&all[i])
	}
	return all
}

func selector(p *comparison.Pods) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": p.Name}}
}

func byHost(p *comparison.Pods) corev1.PodAffinityTerm {
	return corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: selector(p)}
}

func spread(when corev1.UnsatisfiableConstraintAction, keys ...string) func(*comparison.Pods) {
	return func(p *comparison.Pods) {
		for _, key := range keys {
			p.Spread = append(p.Spread, corev1.TopologySpreadConstraint{TopologyKey: key, MaxSkew: 1, WhenUnsatisfiable: when, LabelSelector: selector(p)})
		}
	}
}

func preferLinux(p *comparison.Pods) {
	notWindows := corev1.NodeSelectorRequirement{Key: corev1.LabelOSStable, Operator: corev1.NodeSelectorOpNotIn, Values: []string{"windows"}}
	p.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{
		{Weight: 1, Preference: corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{notWindows}}},
	}}}
}
