package filters

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const (
	gpu = "nvidia.com/gpu"
	// generation is a label for node affinity. It also is a topology key whose domains cross the zones.
	generation = "generation"
	revision   = appsv1.DefaultDeploymentUniqueLabelKey
)

var apps = []string{"web", "api", "db"}

var isDaemon = podneeds.IsDaemonPod

// defaultSeeds is how many clusters each test tries by default.
const defaultSeeds = 1000

// seeds returns those that DROVER_SEEDS names, or else the first ones.
func seeds(t *testing.T) (list []uint64) {
	t.Helper()
	value := cmp.Or(os.Getenv("DROVER_SEEDS"), fmt.Sprint("0-", defaultSeeds-1))
	from, to, _ := strings.Cut(value, "-")
	first, firstErr := strconv.ParseUint(from, 10, 63)
	last, lastErr := strconv.ParseUint(cmp.Or(to, from), 10, 63)
	if firstErr != nil || lastErr != nil || last < first {
		t.Fatalf("DROVER_SEEDS: %q is neither a number nor a range like 0-1999", value)
	}
	for seed := first; seed <= last; seed++ {
		list = append(list, seed)
	}
	return list
}

// generated has the clusters of the default seeds, which all tests share. So the tests must not run in parallel.
var generated = map[uint64]*cluster{}

func randomCluster(f *filters, seed uint64) *cluster {
	c := generated[seed]
	if c == nil {
		c = newGenerator(seed, 0).cluster(f)
	}
	if seed < defaultSeeds {
		generated[seed] = c
	}
	return c
}

// odds are chances in percent.
type odds struct {
	// tight is for small nodes, and the others are for a node or a service that has the rule.
	tight, taint, nodeRule, port, affinity, antiAffinity, spread int
}

// mixes take turns. If all rules were frequent in all clusters, most nodes would be refused for several reasons, and no single rule would decide.
var mixes = []odds{
	{tight: 100, taint: 25, nodeRule: 35, port: 25, affinity: 25, antiAffinity: 25, spread: 30},
	{tight: 10, taint: 10, nodeRule: 10, port: 10, affinity: 60, antiAffinity: 15, spread: 15},
	{tight: 10, taint: 10, nodeRule: 10, port: 30, affinity: 5, antiAffinity: 70, spread: 15},
	{tight: 10, taint: 50, nodeRule: 5, port: 0, affinity: 0, antiAffinity: 5, spread: 70},
	{tight: 10, taint: 5, nodeRule: 60, port: 0, affinity: 0, antiAffinity: 5, spread: 70},
}

type generator struct {
	*rand.Rand
	odds odds
}

func newGenerator(seed, stream uint64) generator {
	return generator{rand.New(rand.NewPCG(seed, stream)), mixes[seed%uint64(len(mixes))]} //nolint:gosec // the clusters have to be reproducible
}

// times returns how often a rule with these odds occurs: mostly once, if at all.
func (g generator) times(percent int) int {
	if !g.chance(percent) {
		return 0
	}
	return pick(g, 1, 1, 2)
}

func (g generator) chance(percent int) bool { return g.IntN(100) < percent }

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

// cluster returns a cluster whose running pods the filters have accepted. Some others have ended since, so a spread may be uneven.
func (g generator) cluster(f *filters) *cluster {
	c := &cluster{}
	for i := range 2 + g.IntN(5) {
		c.nodes = append(c.nodes, g.node(fmt.Sprint("n", i)))
	}
	if g.chance(30) {
		c = c.withDaemon(g.daemonPod())
	}
	var services []func() *corev1.Pod
	for _, app := range apps {
		services = append(services, g.service(app))
	}
	for range g.IntN(6 * len(c.nodes)) {
		c.pending = pick(g, services...)()
		if nodes := f.accepting(c); len(nodes) > 0 {
			c = c.withReplicaOn(pick(g, nodes...))
		}
	}
	ended := pick(g, 0, 20, 40)
	c.running = slices.DeleteFunc(c.running, func(p *corev1.Pod) bool { return !isDaemon(p) && g.chance(ended) })
	for _, n := range c.nodes {
		if g.chance(5) {
			cordon(n)
		}
	}
	c.pending = pick(g, services...)()
	c.replicas = pick[int32](g, 1, 2, 3, 5)
	c.pending.Name += "-new"
	return c
}

func (g generator) node(name string) *corev1.Node {
	b := builders.Node(name).Label(host, name).Ready().Allocatable("cpu", "32", "memory", "64Gi", "pods", "110")
	if g.chance(g.odds.tight) {
		b.Allocatable("cpu", pick(g, "2", "4", "8"), "memory", pick(g, "4Gi", "8Gi", "32Gi"), "pods", pick(g, "2", "4", "110"))
	}
	if g.chance(85) {
		b.Machine("m-" + name)
	}
	if g.chance(92) {
		b.Zone(pick(g, "a", "b", "c"))
	}
	if g.chance(80) {
		b.Label(generation, pick(g, "4", "5", "6"))
	}
	if g.chance(50) {
		b.Allocatable(gpu, pick(g, "1", "4"))
	}
	if g.chance(g.odds.taint) {
		b.Taint("team", pick(g, "x", "y"), pick(g, corev1.TaintEffectNoSchedule, corev1.TaintEffectNoExecute, corev1.TaintEffectPreferNoSchedule))
	}
	return b.Obj()
}

func (g generator) daemonPod() *corev1.Pod {
	b := agent()
	if g.chance(70) {
		b.Toleration(everyTaint)
	}
	if g.chance(50) {
		b.NodeAffinity(g.nodeRequirement())
	}
	if g.chance(30) {
		b.HostPort(80)
	}
	return b.Obj()
}

// service returns a function that returns its pods. These may be of two revisions.
func (g generator) service(app string) func() *corev1.Pod {
	b := builders.Pod(pick(g, "shop", "shop", "shop", "shop", "mail"), app).Owner("ReplicaSet", app).Label("app", app).Label("tier", pick(g, "front", "back"))
	g.addRequests(b)
	g.addNodeRules(b)
	g.addPodRules(b, app)
	template := b.Obj()
	if g.chance(g.odds.port) {
		template.Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 80, HostPort: pick[int32](g, 80, 80, 443),
			Protocol: pick(g, corev1.ProtocolTCP, corev1.ProtocolTCP, corev1.ProtocolUDP), HostIP: pick(g, "", "", "", "0.0.0.0", "10.0.0.1", "10.0.0.2")}}
	}
	revisions := pick(g, []string{"1"}, []string{"1", "2"})
	return func() *corev1.Pod {
		p := template.DeepCopy()
		p.Labels[revision] = pick(g, revisions...)
		return p
	}
}

func (g generator) addRequests(b *builders.PodBuilder) {
	b.Requests("cpu", pick(g, "100m", "500m", "1", "2"), "memory", pick(g, "256Mi", "1Gi", "3Gi"))
	if g.chance(g.odds.tight / 5) {
		b.Requests(gpu, pick(g, "1", "2"))
	}
	switch g.IntN(20) {
	case 0:
		b.InitContainer("cpu", "3")
	case 1:
		b.Sidecar("cpu", "1")
	case 2:
		b.Overhead("memory", "1Gi")
	}
}

func (g generator) addNodeRules(b *builders.PodBuilder) {
	if g.chance(g.odds.nodeRule / 3) {
		b.NodeSelector(generation, pick(g, "4", "5"))
	}
	for range g.times(g.odds.nodeRule) {
		b.NodeAffinity([]corev1.NodeSelectorRequirement{g.nodeRequirement(), g.nodeRequirement()}[:pick(g, 1, 1, 2)]...)
	}
	if g.chance(35) {
		b.Toleration(pick(g,
			everyTaint,
			corev1.Toleration{Key: "team", Operator: corev1.TolerationOpExists},
			corev1.Toleration{Key: "team", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
			corev1.Toleration{Key: "team", Operator: corev1.TolerationOpEqual, Value: "x"}))
	}
}

func (g generator) nodeRequirement() corev1.NodeSelectorRequirement {
	return pick(g,
		builders.NodeExpr(zone, corev1.NodeSelectorOpIn, "a", "b"),
		builders.NodeExpr(zone, corev1.NodeSelectorOpNotIn, pick(g, "a", "c")),
		builders.NodeExpr(generation, pick(g, corev1.NodeSelectorOpExists, corev1.NodeSelectorOpExists, corev1.NodeSelectorOpDoesNotExist)),
		builders.NodeExpr(generation, corev1.NodeSelectorOpGt, "4"),
		builders.NodeExpr(generation, corev1.NodeSelectorOpLt, "6"))
}

func (g generator) addPodRules(b *builders.PodBuilder, app string) {
	for range g.times(g.odds.affinity) {
		b.PodAffinityTerm(g.term(app))
	}
	for range g.times(g.odds.antiAffinity) {
		term := g.term(app)
		if g.chance(5) {
			term.NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"team": "sales"}}
		}
		b.PodAntiAffinityTerm(term)
	}
	for _, key := range []string{zone, host} {
		if g.chance(g.odds.spread) {
			b.SpreadConstraint(g.spread(app, key))
		}
	}
	if g.chance(g.odds.spread / 5) {
		b.SpreadConstraint(g.spread(app, generation))
	}
}

// selector selects the pods of the app, those of another one, or those of several.
func (g generator) selector(app string, percentOwn int) *metav1.LabelSelector {
	switch {
	case g.chance(percentOwn):
		return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
	case g.chance(60):
		return &metav1.LabelSelector{MatchLabels: map[string]string{"app": pick(g, "web", "api", "db", "web", "api", "db", "agent")}}
	}
	return pick(g, &metav1.LabelSelector{MatchLabels: map[string]string{"tier": pick(g, "front", "back")}},
		&metav1.LabelSelector{MatchLabels: map[string]string{revision: "1"}},
		&metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: metav1.LabelSelectorOpNotIn, Values: []string{app}}}},
		&metav1.LabelSelector{})
}

func (g generator) term(app string) corev1.PodAffinityTerm {
	term := corev1.PodAffinityTerm{TopologyKey: pick(g, host, host, host, zone, zone, zone, generation), LabelSelector: g.selector(app, 35)}
	switch g.IntN(12) {
	case 0:
		term.Namespaces = []string{"mail", "shop"}
	case 1:
		term.NamespaceSelector = &metav1.LabelSelector{}
	case 2:
		term.NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: "shop"}}
	}
	return term
}

func (g generator) spread(app, key string) corev1.TopologySpreadConstraint {
	s := corev1.TopologySpreadConstraint{TopologyKey: key, MaxSkew: pick[int32](g, 1, 1, 1, 2, 3), WhenUnsatisfiable: corev1.DoNotSchedule,
		LabelSelector: g.selector(app, 70)}
	if g.chance(8) {
		s.WhenUnsatisfiable = corev1.ScheduleAnyway
	} else if g.chance(30) {
		s.MinDomains = new(pick[int32](g, 2, 3, 4, 6))
	}
	if g.chance(20 + g.odds.taint) {
		s.NodeTaintsPolicy = new(corev1.NodeInclusionPolicyHonor)
	}
	if g.chance(10 + g.odds.nodeRule) {
		s.NodeAffinityPolicy = new(corev1.NodeInclusionPolicyIgnore)
	}
	// The API server refuses a key that the selector has, too.
	if _, selected := s.LabelSelector.MatchLabels[revision]; !selected && g.chance(30) {
		s.MatchLabelKeys = []string{revision}
	}
	return s
}
