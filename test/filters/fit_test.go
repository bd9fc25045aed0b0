package filters

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// TestFitAgreesWithTheFilters demands the same answer for each node, also after pods have come and gone.
func TestFitAgreesWithTheFilters(t *testing.T) {
	f := newFilters(t)
	covered := newCoverage()
	failed := failures{t: t, fault: f.faultOfFit}
	for _, seed := range seeds(t) {
		c := randomCluster(f, seed).clone()
		newGenerator(seed, 1).disturb(c)
		var compared []string
		if !needsNamespaceLabels(c) {
			failed.check(seed, c)
			for _, n := range c.nodes {
				compared = append(compared, n.Name)
			}
		}
		covered.add(f, c, compared)
	}
	failed.summarize()
	covered.check(t)
}

// TestFitAgreesInRareCases has cases that few seeds have, or none.
func TestFitAgreesInRareCases(t *testing.T) {
	f := newFilters(t)
	terminating := func(app string) *builders.PodBuilder { return pod(app).Terminating(time.Unix(1, 0)).Node("n0") }
	for name, c := range map[string]*cluster{
		"a terminating pod does not count for a spread": example(pod("web").SpreadConstraint(spreadOf("web")), machine("n0"), machine("n1")).
			with(terminating("web")),
		"a terminating pod counts for anti-affinity with the same selector as a spread": example(
			pod("web").SpreadConstraint(spreadOf("db")).PodAntiAffinity(zone, "app", "db"), machine("n0").Zone("a"), machine("n1").Zone("a")).
			with(terminating("db")),
		"a pod is not the first of its kind if another one's node has only one of the topology keys": example(
			pod("web").PodAffinity(zone, "app", "web").PodAffinity(generation, "app", "web"),
			machine("n0").Zone("a"), machine("n1").Zone("a").Label(generation, "5")).with(pod("web").Node("n0")),
	} {
		if fault := f.faultOfFit(c); fault != "" {
			t.Errorf("%s: %s", name, fault)
		}
	}
}

// disturb lets pods end, and puts some on nodes that no filter has seen, as spec.nodeName does.
func (g generator) disturb(c *cluster) {
	for _, p := range c.running {
		switch {
		case isDaemon(p):
		case g.chance(4):
			p.Status.Phase = corev1.PodSucceeded
		case g.chance(6):
			p.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)}
		case g.chance(6):
			p.Spec.NodeName = pick(g, c.nodes...).Name
		}
	}
}

// needsNamespaceLabels reports whether a term selects namespaces by another label than their name. Package fit leaves that to the scheduler.
func needsNamespaceLabels(c *cluster) bool {
	return slices.ContainsFunc(append(slices.Clone(c.running), c.pending), func(p *corev1.Pod) bool {
		return slices.ContainsFunc(*antiAffinityTerms(p), func(t corev1.PodAffinityTerm) bool {
			return t.NamespaceSelector != nil && t.NamespaceSelector.MatchLabels["team"] != ""
		})
	})
}

// faultOfFit compares the answers at the start, after each replica that gets a node, and after each of the first pods that leave.
func (f *filters) faultOfFit(c *cluster) string {
	m := newFitModel(c)
	if fault := m.compare(f, c); fault != "" {
		return fault
	}
	if fault := m.compareCounts(f, c); fault != "" {
		return fault
	}
	history := "after"
	for i := range int(c.replicas) {
		nodes := f.accepting(c)
		if len(nodes) == 0 {
			break
		}
		node := nodes[i%len(nodes)]
		m.nodes[node].Take(&m.pending, 1)
		c = c.withReplicaOn(node)
		history = history + " Take on " + node
		if fault := m.compare(f, c); fault != "" {
			return history + ": " + fault
		}
	}
	for range c.replicas {
		i := slices.IndexFunc(c.running, func(p *corev1.Pod) bool {
			return !isDaemon(p) && p.Status.Phase != corev1.PodSucceeded && p.DeletionTimestamp == nil
		})
		if i < 0 {
			break
		}
		leaving := c.running[i]
		next := *c
		m.nodes[leaving.Spec.NodeName].Release(new(m.cluster.Pod(leaving)), 1)
		next.running = slices.Delete(slices.Clone(c.running), i, i+1)
		c = &next
		history = history + " Release of " + leaving.Name
		if fault := m.compare(f, c); fault != "" {
			return history + ": " + fault
		}
	}
	return ""
}

// fitModel is a cluster as package fit has read it.
type fitModel struct {
	cluster fit.Cluster
	nodes   map[string]*fit.Node
	pending fit.Pod
}

func newFitModel(c *cluster) *fitModel {
	m := &fitModel{cluster: fit.Cluster{Daemons: fit.DaemonsOf(c.daemonSets(), len(c.nodes))}, nodes: map[string]*fit.Node{}}
	var nodes []fit.Node
	for _, n := range c.nodes {
		nodes = append(nodes, m.cluster.Node(n, c.podsOn(n.Name)))
	}
	for _, n := range fit.Together(nodes) {
		m.nodes[n.Name] = n
	}
	m.pending = m.cluster.Pod(c.pending)
	return m
}

// refusal asks all three checks of package fit, as a drain does.
func (m *fitModel) refusal(n *fit.Node) string {
	if _, why := n.Fits(&m.pending); why != "" {
		return why
	}
	if !n.MeetsAffinity(&m.pending) {
		return "affinity"
	}
	for _, s := range m.pending.Spread {
		if s.WhenUnsatisfiable == corev1.DoNotSchedule && !n.SpreadDomains(&m.pending, s, func(string) bool { return false })[n.Labels[s.TopologyKey]] {
			return "spread by " + s.TopologyKey
		}
	}
	return ""
}

func (m *fitModel) compare(f *filters, c *cluster) string {
	refusals := f.refusals(c)
	for _, n := range c.nodes {
		if got, want := m.refusal(m.nodes[n.Name]), refusals[n.Name]; (got == "") != (want == "") {
			return fmt.Sprintf("on %s, fit refuses with %q, and the filters with %q", n.Name, got, want)
		}
	}
	return ""
}

// compareCounts checks the number that Fits returns. That leaves out spread and affinity.
func (m *fitModel) compareCounts(f *filters, c *cluster) string {
	c = c.clone()
	c.pending.Spec.TopologySpreadConstraints = nil
	*affinityTerms(c.pending) = nil
	for _, n := range c.nodes {
		got, _ := m.nodes[n.Name].Fits(&m.pending)
		if want := f.admitted(c, n.Name); min(got, c.replicas) != want {
			return fmt.Sprintf("on %s, Fits returns %d, and the filters admit %d", n.Name, got, want)
		}
	}
	return ""
}
