package filters

import (
	"cmp"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// direction is how the planner's count may differ from that of the filters.
type direction int

const (
	// fewer is safe: at worst the planner launches a node too many.
	fewer direction = 1 << iota
	// more leaves a pod pending, until the planner notices that the scheduler does not use the place.
	more
)

// directionOf returns 0 if the counts are equal.
func directionOf(planned, admitted int32) direction {
	switch {
	case planned < admitted:
		return fewer
	case planned > admitted:
		return more
	}
	return 0
}

// difference is a known case in which the planner and the filters disagree. If it has one direction, the random tests still check the other.
type difference struct {
	name    string
	places  direction
	applies func(c *cluster, n *corev1.Node) bool
	example *cluster
}

var differences = []difference{
	{
		name: "a cordoned machine gets no pod, even if the pod tolerates the cordon", places: fewer,
		applies: func(c *cluster, n *corev1.Node) bool { return n.Spec.Unschedulable && toleratesCordon(c.pending) },
		example: example(pod("web").Toleration(everyTaint), machine("n0")).changed(func(c *cluster) { cordon(c.nodes[0]) }),
	},
	{
		name: "anti-affinity by host that selects some pods of a need avoids all of them", places: fewer,
		applies: func(c *cluster, n *corev1.Node) bool {
			near := append(c.podsOn(n.Name), c.pending)
			return slices.ContainsFunc(near, func(owner *corev1.Pod) bool {
				return slices.ContainsFunc(*antiAffinityTerms(owner), func(t corev1.PodAffinityTerm) bool {
					return t.TopologyKey == host && slices.ContainsFunc(near, func(p *corev1.Pod) bool {
						return (owner == c.pending || p == c.pending) && c.splitsNeedOf(p, selectorOfTerm(owner, t))
					})
				})
			})
		},
		example: example(pod("web").Requests("cpu", "2").PodAntiAffinity(host, "app", "db"), machine("n0"), machine("n1")).
			with(pod("api").Node("n0"), pod("db").Node("n1")),
	},
	{
		name: "anti-affinity to a DaemonSet also applies on a node without the topology key", places: fewer,
		applies: func(c *cluster, n *corev1.Node) bool {
			return slices.ContainsFunc(*antiAffinityTerms(c.pending), func(t corev1.PodAffinityTerm) bool {
				return n.Labels[t.TopologyKey] == "" && c.selectsDaemonOn(n, selectorOfTerm(c.pending, t))
			})
		},
		example: example(pod("web").PodAntiAffinity(zone, "app", "agent"), machine("n0"), machine("n1"), machine("n2")).withDaemon(agent().Obj()),
	},
	{
		name: "pods with affinity to each other stay on one node, even if it also selects a DaemonSet", places: fewer,
		applies: func(c *cluster, n *corev1.Node) bool {
			terms := *affinityTerms(c.pending)
			byHost := slices.ContainsFunc(terms, func(t corev1.PodAffinityTerm) bool { return t.TopologyKey == host })
			return byHost && !slices.ContainsFunc(terms, func(t corev1.PodAffinityTerm) bool {
				selects := selectorOfTerm(c.pending, t)
				return !selects(c.pending) || !c.selectsDaemonOn(n, selects)
			})
		},
		example: example(pod("agent").HostPort(80).PodAffinity(host, "app", "agent"), machine("n0"), machine("n1"), machine("n2")).
			withDaemon(agent().Obj()).changed(func(c *cluster) { c.replicas = 2 }),
	},
	{
		name: "a host port on one address does not conflict with that port on all addresses", places: more,
		applies: func(c *cluster, n *corev1.Node) bool {
			return slices.ContainsFunc(c.podsOn(n.Name), func(p *corev1.Pod) bool {
				own := c.pending.Spec.Containers[0].Ports
				other := p.Spec.Containers[0].Ports
				return len(own) > 0 && len(other) > 0 && own[0].HostPort == other[0].HostPort && own[0].Protocol == other[0].Protocol &&
					hasOneAddress(own[0]) != hasOneAddress(other[0])
			})
		},
		example: example(pod("web").HostPort(80), machine("n0")).with(pod("db").HostPort(80).Node("n0")).
			changed(func(c *cluster) { c.pending.Spec.Containers[0].Ports[0].HostIP = "10.0.0.1" }),
	},
	{
		name: "a spread that selects only some pods of their need does not count the pending ones", places: more,
		applies: func(c *cluster, _ *corev1.Node) bool {
			return slices.ContainsFunc(c.pending.Spec.TopologySpreadConstraints, func(s corev1.TopologySpreadConstraint) bool {
				selects := selectorOfSpread(c.pending, s)
				return selects(c.pending) && c.splitsNeedOf(c.pending, selects)
			})
		},
		example: example(pod("web").SpreadConstraint(spreadOf("web")), machine("n0"), machine("n1")).
			with(pod("web").SpreadConstraint(spreadOf("web")).Node("n0"), pod("api").SpreadConstraint(spreadOf("web")).Node("n1")),
	},
	{
		name: "a spread by host does not count the pods of DaemonSets", places: more | fewer,
		applies: func(c *cluster, _ *corev1.Node) bool {
			return slices.ContainsFunc(c.pending.Spec.TopologySpreadConstraints, func(s corev1.TopologySpreadConstraint) bool {
				return s.TopologyKey == host && slices.ContainsFunc(c.machines(), func(n *corev1.Node) bool { return c.selectsDaemonOn(n, selectorOfSpread(c.pending, s)) })
			})
		},
		example: example(pod("agent").SpreadConstraint(spreadOf("agent")), machine("n0"), machine("n1"), machine("n2")).withDaemon(agent().Obj()).
			changed(func(c *cluster) { c.pending.Spec.TopologySpreadConstraints[0].MinDomains = new(int32(4)) }),
	},
	{
		name: "a spread that honors taints does not count a cordoned machine, even if the pod tolerates the cordon", places: more | fewer,
		applies: func(c *cluster, _ *corev1.Node) bool {
			return toleratesCordon(c.pending) && slices.ContainsFunc(c.machines(), func(n *corev1.Node) bool { return n.Spec.Unschedulable }) &&
				slices.ContainsFunc(c.pending.Spec.TopologySpreadConstraints, func(s corev1.TopologySpreadConstraint) bool { return s.NodeTaintsPolicy != nil })
		},
		example: example(pod("web").Toleration(everyTaint).SpreadConstraint(spreadOf("web")), machine("n0"), machine("n1")).changed(func(c *cluster) {
			cordon(c.nodes[1])
			c.replicas = 2
			c.pending.Spec.TopologySpreadConstraints[0].NodeTaintsPolicy = new(corev1.NodeInclusionPolicyHonor)
		}),
	},
}

// TestKnownDifferencesStillExist fails if the planner has learned a case. Delete the case then, so that the random tests check it.
func TestKnownDifferencesStillExist(t *testing.T) {
	f := newFilters(t)
	all := differences
	defer func() { differences = all }()
	fault := func(c *cluster, known ...difference) string {
		differences = known
		return cmp.Or(f.faultOnSingleMachines(c), f.faultOfWholePlan(c))
	}
	for _, d := range all {
		if fault(d.example) == "" {
			t.Errorf("%s: the planner agrees with the filters in the example", d.name)
		}
		if other := fault(d.example, d); other != "" {
			t.Errorf("%s: that does not explain the example: %s", d.name, other)
		}
	}
}

// mayPlace reports whether a known difference lets the planner place fewer or more pods on a node than the filters admit.
func (c *cluster) mayPlace(places direction, n *corev1.Node) bool {
	return slices.ContainsFunc(differences, func(d difference) bool { return d.places&places != 0 && d.applies(c, n) })
}

type selector func(*corev1.Pod) bool

func selectorOfTerm(owner *corev1.Pod, term corev1.PodAffinityTerm) selector {
	terms, err := fwk.GetAffinityTerms(owner, []corev1.PodAffinityTerm{term})
	return func(p *corev1.Pod) bool {
		i := slices.IndexFunc(namespaces, func(n *corev1.Namespace) bool { return n.Name == p.Namespace })
		return err == nil && terms[0].Matches(p, namespaces[i].Labels)
	}
}

func selectorOfSpread(owner *corev1.Pod, s corev1.TopologySpreadConstraint) selector {
	selects := selectorOfTerm(owner, corev1.PodAffinityTerm{LabelSelector: s.LabelSelector})
	return func(p *corev1.Pod) bool {
		return selects(p) && !slices.ContainsFunc(s.MatchLabelKeys, func(key string) bool { return p.Labels[key] != owner.Labels[key] })
	}
}

// splitsNeedOf reports whether a selector selects some of the pods with the profile of p, but not all.
func (c *cluster) splitsNeedOf(p *corev1.Pod, selects selector) bool {
	return slices.ContainsFunc(append(slices.Clone(c.running), c.pending), func(other *corev1.Pod) bool {
		return selects(other) != selects(p) && podneeds.ProfileOfPod(other).ID() == podneeds.ProfileOfPod(p).ID()
	})
}

func (c *cluster) selectsDaemonOn(n *corev1.Node, selects selector) bool {
	return slices.ContainsFunc(c.podsOn(n.Name), func(p *corev1.Pod) bool { return isDaemon(p) && selects(p) })
}

var everyTaint = corev1.Toleration{Operator: corev1.TolerationOpExists}

func toleratesCordon(p *corev1.Pod) bool { return slices.Contains(p.Spec.Tolerations, everyTaint) }

func cordon(n *corev1.Node) {
	n.Spec.Unschedulable = true
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
}

func hasOneAddress(port corev1.ContainerPort) bool {
	return port.HostIP != "" && port.HostIP != "0.0.0.0"
}

func pod(app string) *builders.PodBuilder {
	return builders.Pod("shop", app).Label("app", app).Requests("cpu", "1", "memory", "1Gi")
}

func agent() *builders.PodBuilder { return pod("agent").Daemon("agent") }

func machine(name string) *builders.NodeBuilder {
	return builders.Node(name).Label(host, name).Machine("m-"+name).Allocatable("cpu", "32", "memory", "64Gi", "pods", "110").Ready()
}

func spreadOf(app string) corev1.TopologySpreadConstraint {
	return corev1.TopologySpreadConstraint{TopologyKey: host, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule,
		LabelSelector: metav1.SetAsLabelSelector(labels.Set{"app": app})}
}

func example(pending *builders.PodBuilder, nodes ...*builders.NodeBuilder) *cluster {
	c := &cluster{pending: pending.Obj(), replicas: 1}
	c.pending.Name += "-new"
	for _, n := range nodes {
		c.nodes = append(c.nodes, n.Obj())
	}
	return c
}

func (c *cluster) with(running ...*builders.PodBuilder) *cluster {
	for _, p := range running {
		c.running = append(c.running, p.Obj())
	}
	return c
}

func (c *cluster) changed(change func(*cluster)) *cluster {
	change(c)
	return c
}
