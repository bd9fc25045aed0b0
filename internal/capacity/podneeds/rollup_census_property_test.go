package podneeds

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podset"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const host = corev1.LabelHostname

// recount works out Sets, Elsewhere, Others and Barred of a world from scratch, pod by pod.
type recount struct {
	*world
	// needOf has the need that counts each pod, and daemonOf the row of each DaemonSet.
	needOf    map[*corev1.Pod]*Need
	daemonOf  map[types.UID]*Daemon
	selectors map[string]podset.Selector
}

func (c recount) fill(needs []*Need) {
	for _, pod := range c.pods {
		for _, s := range rulesOf(pod).selectors {
			if !IsTerminal(pod) {
				c.selectors[s.Set] = s
			}
		}
	}
	var used []string
	for _, ds := range c.daemons {
		for _, s := range daemonRules(ds).selectors {
			c.selectors[s.Set] = s
			used = append(used, s.Set)
		}
	}
	for _, n := range needs {
		used = append(used, n.Profile.ownSets()...)
		for _, t := range slices.Concat(n.Profile.Joins, n.Profile.Avoids) {
			used = append(used, t.Set)
		}
	}
	for _, set := range sortedUnique(used) {
		for _, ds := range c.daemons {
			if d := c.daemonOf[ds.UID]; c.has(set, ds.Spec.Template.Labels) {
				d.Sets = append(d.Sets, set)
			}
		}
		for _, n := range needs {
			if m := c.membership(n, set); m.Pods > 0 || slices.Contains(n.Profile.ownSets(), set) {
				n.Sets = append(n.Sets, m)
			}
		}
	}
	for _, n := range needs {
		c.fillElsewhere(n)
		c.fillOthers(n)
		c.fillBarred(n)
		for _, a := range n.Profile.AntiAffinity { // these pods have no spread
			if a.TopologyKey != host {
				put(&n.Elsewhere, a.TopologyKey, n.Others[PodTerm(a)])
			}
		}
	}
}

func (c recount) has(set string, labels map[string]string) bool {
	s, known := c.selectors[set]
	return known && s.Selects("ns", c.namespace, labels)
}

func (c recount) membership(n *Need, set string) Membership {
	m := Membership{Set: set}
	podless := n.Count
	for pod, need := range c.needOf {
		if need != n {
			continue
		}
		podless--
		if c.has(set, pod.Labels) {
			m.Pods++
			if pod.Spec.NodeName == "" && !ended(pod) {
				m.Pending++
			}
		}
	}
	if set != podset.Nothing && slices.Contains(n.Profile.ownSets(), set) {
		if s, known := c.selectors[set]; !known {
			m.Pods = n.Count
			m.Pending = n.Pending
		} else if s.Covers("ns", c.namespace) {
			m.Pods += podless
		}
	}
	return m
}

// domainOf returns the domain of a pod; false if it counts in none.
func (c recount) domainOf(pod *corev1.Pod, key string) (string, bool) {
	node := c.nodes[pod.Spec.NodeName]
	switch {
	case node == nil || IsTerminal(pod) || (IsManaged(node.Labels) && slices.ContainsFunc(node.Spec.Taints, isReclaiming)):
		return "", false
	case key != host:
		return node.Labels[key], node.Labels[key] != ""
	case IsManaged(node.Labels):
		return node.Labels[fleetv1alpha1.LabelMachine], node.Labels[fleetv1alpha1.LabelMachine] != ""
	}
	return "node/" + node.Name, true
}

func isReclaiming(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming }

func (c recount) daemonOnMachine(pod *corev1.Pod) *Daemon {
	if !IsDaemonPod(pod) || !c.managed(pod) {
		return nil
	}
	return c.daemonOf[metav1.GetControllerOf(pod).UID]
}

func (c recount) located(pod *corev1.Pod, t PodTerm) bool {
	if d := c.daemonOnMachine(pod); d != nil && t.TopologyKey == host {
		return slices.Contains(d.Sets, t.Set)
	}
	n := c.needOf[pod]
	return c.managed(pod) && n != nil && c.membership(n, t.Set).Pods == n.Count
}

func (c recount) fillElsewhere(n *Need) {
	origin := n.Profile
	var origins []Profile
	for pod, need := range c.needOf {
		if need == n && !IsDaemonPod(pod) && !IsMirrorPod(pod) && (pod.Spec.NodeName != "" || c.hasRequest(pod)) {
			origins = append(origins, ProfileOfPod(pod))
		}
	}
	if len(origins) > 0 {
		origin = slices.MinFunc(origins, func(a, b Profile) int { return cmp.Compare(a.ID(), b.ID()) })
	}
	spec := n.Profile.RequestSpec() // without Same
	if own := origin.Sets(); len(origins) > 0 && slices.ContainsFunc(n.Profile.Spread, Spread.hard) &&
		slices.CompareFunc(own, ProfileOfRequest(&spec).Sets(), compareRequirementSets) != 0 {
		n.NodeAffinity = own
	}
	for _, s := range n.Profile.Spread {
		counts := func(node *corev1.Node) bool {
			return (s.IgnoreAffinity || origin.MatchesLabels(node.Labels)) && (!s.HonorTaints || Tolerates(n.Profile.Tolerations, node.Spec.Taints)) &&
				!slices.ContainsFunc(n.Profile.Spread, func(o Spread) bool { return node.Labels[o.TopologyKey] == "" })
		}
		pods := map[string]int32{}
		for _, node := range c.nodes {
			if domain, ok := c.domainOf(builders.Pod("ns", "p").Node(node.Name).Obj(), s.TopologyKey); ok && !IsManaged(node.Labels) && counts(node) {
				pods[domain] = 0
			}
		}
		set := s.Set
		for _, o := range origin.Spread {
			if s.Set == "" && o.TopologyKey == s.TopologyKey {
				set = o.Set
			}
		}
		for _, pod := range c.pods {
			located := c.located(pod, PodTerm{TopologyKey: s.TopologyKey, Set: set})
			if s.Set == "" {
				located = c.managed(pod) && c.needOf[pod] == n
			}
			if domain, ok := c.domainOf(pod, s.TopologyKey); ok && !located && pod.DeletionTimestamp == nil && c.has(set, pod.Labels) &&
				counts(c.nodes[pod.Spec.NodeName]) {
				pods[domain]++
			}
		}
		put(&n.Elsewhere, s.TopologyKey, keepStatic(pods, max(1, int(s.MinDomains))))
	}
}

func (c recount) hasRequest(pod *corev1.Pod) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.requests)), func(cr *fleetv1alpha1.CapacityRequest) bool { return podOwner(cr) == pod.UID })
}

// keepStatic removes all but the n static hosts with the fewest pods.
func keepStatic(pods map[string]int32, n int) map[string]int32 {
	for _, domain := range slices.SortedFunc(maps.Keys(pods), func(a, b string) int { return cmp.Or(cmp.Compare(pods[a], pods[b]), cmp.Compare(a, b)) }) {
		if strings.HasPrefix(domain, "node/") {
			n--
			if n < 0 {
				delete(pods, domain)
			}
		}
	}
	return pods
}

func (c recount) fillOthers(n *Need) {
	for _, t := range slices.Concat(repelling(n.Profile.AntiAffinity, n.Profile.Avoids), n.Profile.Joins) {
		pods := map[string]int32{}
		static := 0
		for _, pod := range c.pods {
			if domain, ok := c.domainOf(pod, t.TopologyKey); ok && c.has(t.Set, pod.Labels) && !c.located(pod, t) {
				pods[domain]++
			}
		}
		if slices.Contains(n.Profile.Joins, t) {
			static = 1
		}
		put(&n.Others, t, keepStatic(pods, static))
	}
}

func (c recount) fillBarred(n *Need) {
	for _, pod := range c.pods {
		rules := rulesOf(pod)
		for _, t := range rules.repels() {
			m := c.membership(n, t.Set)
			own := c.needOf[pod]
			d := c.daemonOnMachine(pod)
			known := c.managed(pod) && own != nil && slices.Contains(repelling(own.Profile.AntiAffinity, own.Profile.Avoids), t)
			if d != nil {
				known = t.TopologyKey == host && slices.Contains(d.Avoids, t)
			}
			all := m.Pods == n.Count || (n.Pending > 0 && m.Pending == n.Pending)
			if domain, ok := c.domainOf(pod, t.TopologyKey); ok && all && !known && !strings.HasPrefix(domain, "node/") {
				put(&n.Barred, t.TopologyKey, sortedUnique(append(n.Barred[t.TopologyKey], domain)))
			}
		}
	}
}

// genRules adds a label, and often a rule between pods.
func genRules(t *rapid.T, b *builders.PodBuilder) {
	apps := rapid.SampledFrom([]string{"web", "db"})
	b.Label("app", apps.Draw(t, "app"))
	term := corev1.PodAffinityTerm{TopologyKey: rapid.SampledFrom([]string{zone, host}).Draw(t, "key"), LabelSelector: &metav1.LabelSelector{}}
	switch op := rapid.SampledFrom([]metav1.LabelSelectorOperator{"", "In", "NotIn"}).Draw(t, "operator"); op {
	case "":
		term.LabelSelector.MatchLabels = map[string]string{"app": apps.Draw(t, "selected")}
	default:
		term.LabelSelector.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: "app", Operator: op, Values: rapid.SliceOfN(apps, 1, 2).Draw(t, "values")}}
	}
	if rapid.Bool().Draw(t, "byNamespace") {
		term.NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"team": "a"}}
	}
	switch rapid.IntRange(0, 4).Draw(t, "rule") {
	case 0:
		b.PodAntiAffinityTerm(term)
	case 1:
		b.PodAffinityTerm(term)
	case 2:
		b.NodeSelector(zone, "a").Spread(rapid.SampledFrom([]string{zone, host}).Filter(func(key string) bool { return key != term.TopologyKey }).
			Draw(t, "second"), 1, corev1.DoNotSchedule)
		fallthrough
	case 3:
		policies := rapid.SampledFrom([]corev1.NodeInclusionPolicy{corev1.NodeInclusionPolicyHonor, corev1.NodeInclusionPolicyIgnore})
		b.SpreadConstraint(corev1.TopologySpreadConstraint{TopologyKey: term.TopologyKey, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule,
			LabelSelector: term.LabelSelector, MinDomains: new(rapid.Int32Range(1, 2).Draw(t, "minDomains")),
			NodeAffinityPolicy: new(policies.Draw(t, "affinityPolicy")), NodeTaintsPolicy: new(policies.Draw(t, "taintsPolicy"))})
	}
}
