package model

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// The machine in zone a has four cores, and one pod of the need. That in zone b has none.
func TestAdmitsReturnsTheCountOrTheRuleThatRefuses(t *testing.T) {
	port := []podneeds.AntiAffinity{{TopologyKey: HostnameKey, Set: "port"}}
	inZoneB := []capacity.Requirement{{Key: zoneKey, Operator: capacity.OperatorIn, Values: []string{"b"}}}
	spread := func(key string, skew int32) func(*podneeds.Profile) {
		return func(p *podneeds.Profile) { p.Spread = []podneeds.Spread{{TopologyKey: key, MaxSkew: skew}} }
	}
	for name, test := range map[string]struct {
		cluster
		pods    func(*podneeds.Profile)
		prepare func(*Placement, *Node, *Need)
		// running is the count for pods that are bound already.
		want, running int32
		rule          Check
	}{
		"free room":        {want: 3, running: 3},
		"a selector":       {pods: func(p *podneeds.Profile) { p.Requirements = inZoneB }, rule: CheckLabels},
		"a taint":          {cluster: cluster{taints: []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}}, rule: CheckTaints},
		"a missing label":  {pods: spread("rack", 1), rule: CheckTopologyKeys},
		"a large pod":      {pods: func(p *podneeds.Profile) { p.Resources[corev1.ResourceCPU] = 3000 }, rule: CheckResources},
		"an exclusion":     {pods: func(p *podneeds.Profile) { p.Exclusions = []podneeds.Exclusion{{}} }, rule: CheckExclusions, running: 3},
		"anti-affinity":    {pods: func(p *podneeds.Profile) { p.AntiAffinity = port }, rule: CheckAntiAffinity, running: 3},
		"affinity":         {pods: func(p *podneeds.Profile) { p.Joins = []podneeds.PodTerm{{TopologyKey: zoneKey, Set: "db"}} }, rule: CheckAffinity, running: 3},
		"a skew of one":    {pods: spread(zoneKey, 1), rule: CheckSpread, running: 3},
		"a skew of two":    {pods: spread(zoneKey, 2), want: 1, running: 3},
		"a cordon":         {prepare: func(_ *Placement, node *Node, _ *Need) { node.Machine.Unschedulable = true }, rule: CheckCordon},
		"a spared machine": {prepare: func(p *Placement, node *Node, _ *Need) { Assign(p, &node.NoPendingPods, true) }, rule: CheckSetAside, running: 3},
		"an unused place":  {prepare: func(p *Placement, node *Node, need *Need) { Assign(p, &node.FullFor, []*Need{need}) }, rule: CheckBackoffs, running: 3},
		"a DaemonSet's port": {
			cluster: cluster{daemons: []podneeds.Daemon{{AntiAffinity: port}}},
			pods:    func(p *podneeds.Profile) { p.AntiAffinity = port }, rule: CheckPorts, running: 3,
		},
		"a DaemonSet that the pods avoid": {
			cluster: cluster{daemons: []podneeds.Daemon{{Sets: []string{"agent"}}}},
			pods:    func(p *podneeds.Profile) { p.Avoids = []podneeds.PodTerm{{TopologyKey: HostnameKey, Set: "agent"}} }, rule: CheckDaemons, running: 3,
		},
	} {
		t.Run(name, func(t *testing.T) {
			test.needs = []podneeds.Need{need("web", test.pods)}
			p := test.placement()
			node := p.Nodes[0]
			need := p.Needs[0]
			p.Place(node, need, 1)
			if test.prepare != nil {
				test.prepare(p, node, need)
			}
			if pods, rule := p.Admits(node, need, ForNewPods, p.NewSkews(need)...); pods != test.want || rule != test.rule {
				t.Errorf("%d new pods because of the rule %b, want %d and %b", pods, rule, test.want, test.rule)
			}
			if pods := p.PodsThatFit(node, need, ForRunningPods); pods != test.running {
				t.Errorf("%d running pods, want %d", pods, test.running)
			}
		})
	}
}
