package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// Difference is something that changes for some NodePools when Drover takes them over.
type Difference struct {
	// Reason is PodsDelayDrift, LimitDelaysDrift, NodeProtection, ArgoCD or Flux. For the choice of nodes, it is NodeSizes, SpotLaunches,
	// SpotConsolidation, CapacityTypes, OnDemandLaunches, EqualWeights, MinValues or Preferences.
	Reason    string   `json:"reason"`
	NodePools []string `json:"nodePools"`
	Message   string   `json:"message"`
}

// takeover is a NodePool that Drover would take over. Its methods that return a message return "" if the difference does not apply.
type takeover struct {
	// planned may be from a file. current is the NodePool in the cluster, or else planned.
	planned, current *unstructured.Unstructured
	group            *provider.NodeGroup
	nodes            []*corev1.Node
	search           *blockerSearch
	pool             *nodepool.Pool
	// sharesWeight: another NodePool has its weight.
	sharesWeight bool
	// pending are the cluster's pods without a node.
	pending []*corev1.Pod
}

// findDifferences returns the differences from Karpenter that apply to the NodePools. Those with the same message share an entry.
func findDifferences(p *prices, search *blockerSearch) (found []Difference) {
	nodes := map[string][]*corev1.Node{}
	for _, node := range all[*corev1.Node](search.objects) {
		pool := node.Labels[nodepool.LabelNodePool]
		nodes[pool] = append(nodes[pool], node)
	}
	var pending []*corev1.Pod
	for _, pod := range all[*corev1.Pod](search.objects) {
		if pod.Spec.NodeName == "" {
			pending = append(pending, pod)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.nodePools)) {
		add := func(reason, message string) {
			if at := slices.IndexFunc(found, func(d Difference) bool { return d.Message == message }); at >= 0 {
				found[at].NodePools = append(found[at].NodePools, name)
			} else if message != "" {
				found = append(found, Difference{Reason: reason, NodePools: []string{name}, Message: message})
			}
		}
		t := takeover{planned: p.karpenter.Pools[name], group: p.nodePools[name], nodes: nodes[name], search: search,
			pool: p.parsed[name], sharesWeight: sharesWeight(p.parsed[name], p.parsed), pending: pending}
		t.current = cmp.Or(p.karpenter.clusterPools[name], t.planned)
		replaced := t.replacedByKarpenter()
		add("PodsDelayDrift", t.podsDelayDrift(replaced))
		add("LimitDelaysDrift", t.limitDelaysDrift(replaced))
		add("NodeProtection", t.nodeProtection())
		add("ArgoCD", argoCDAdvice(t.current))
		add("Flux", fluxAdvice(t.current))
		for _, d := range choiceDifferences {
			if d.applies(&t) {
				add(d.reason, d.message)
			}
		}
	}
	return found
}

// replacedByKarpenter returns the nodes with pods that Karpenter would replace after drift.
func (t *takeover) replacedByKarpenter() (nodes []*corev1.Node) {
	if slices.ContainsFunc(t.group.Budgets, func(b provider.Budget) bool { return neverAllows(b, capacity.RemovalReplaced) }) {
		return nil
	}
	for _, node := range t.nodes {
		pods := t.search.pods[node.Name]
		if len(pods) > 0 && podneeds.DoNotDrainReason(node) == "" && !slices.ContainsFunc(pods, t.karpenterWaitsFor) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// hasGracePeriod ignores files, as nodes keep the period with which they were launched.
func (t *takeover) hasGracePeriod() bool {
	period, _, _ := unstructured.NestedString(t.current.Object, "spec", "template", "spec", "terminationGracePeriod")
	return period != ""
}

func (t *takeover) karpenterWaitsFor(pod *corev1.Pod) bool {
	if t.hasGracePeriod() {
		return false
	}
	if pod.Annotations[eviction.AnnotationDoNotDisrupt] == "true" || podneeds.ProtectedUntil(pod).After(t.search.rules.now) {
		return true
	}
	return len(apply(pod, t.search.budget)) > 0
}

// droverWaitsFor returns in a few words why a pod keeps a drifted node only under Drover; empty if it does not.
func (t *takeover) droverWaitsFor(pod *corev1.Pod) string {
	terms := eviction.Of(pod)
	switch {
	case len(apply(pod, t.search.rules.admission)) > 0:
		return "kube-system lacks the label " + labelAllowEviction + "=true"
	case t.hasGracePeriod():
		return ""
	case terms.Protection != "":
		return terms.Protection
	case terms.MustComplete(t.search.rules.cluster):
		return "runs to completion"
	case terms.HeldByKueue(t.search.rules.cluster) != "":
		return "Kueue may not run its replacement pod"
	case len(apply(pod, t.search.rules.localVolume)) > 0:
		return "" // with many kinds of local volumes, Karpenter finds no other node either
	case t.search.survey.protects(pod):
		why, _ := t.search.otherReason(pod)
		return why
	}
	return ""
}

func (t *takeover) podsDelayDrift(nodes []*corev1.Node) string {
	pods := map[string][]string{}
	for _, node := range nodes {
		for _, pod := range t.search.pods[node.Name] {
			if why := t.droverWaitsFor(pod); why != "" {
				pods[why] = append(pods[why], podName(pod))
			}
		}
	}
	if len(pods) == 0 {
		return ""
	}
	var parts []string
	for _, why := range slices.Sorted(maps.Keys(pods)) {
		parts = append(parts, fmt.Sprintf("%s (%s)", firstOf(pods[why], 3), why))
	}
	return "After drift, Karpenter evicts these pods, but Drover keeps their nodes: " + strings.Join(parts, "; ") + "."
}

// limitDelaysDrift names the limits that have no room for a copy of one of the nodes.
func (t *takeover) limitDelaysDrift(nodes []*corev1.Node) string {
	used := capacity.Resources{}
	for _, node := range t.nodes {
		used = used.Add(countedInLimits(node))
	}
	needed := capacity.Resources{}
	for name, limit := range t.group.Limits {
		if used[name] > limit {
			return "" // Karpenter launches nothing either
		}
		for _, node := range nodes {
			withCopy := used[name] + countedInLimits(node)[name]
			if withCopy > limit && !wellknown.IsReserved(node.Labels) { // a reserved node can be terminated first
				needed[name] = max(needed[name], withCopy)
			}
		}
	}
	if len(needed) == 0 {
		return ""
	}
	return "Karpenter exceeds spec.limits while it replaces a node, but Drover does not. A drifted node stays unless its pods fit on other " +
		"or smaller nodes. Raise the limits to at least " + resourcesText(needed) + "."
}

func (t *takeover) nodeProtection() string {
	inTemplate, _, _ := unstructured.NestedString(t.planned.Object, "spec", "template", "metadata", "annotations", eviction.AnnotationDoNotDisrupt)
	if inTemplate != "true" && !slices.ContainsFunc(t.nodes, hasUsersDoNotDisrupt) {
		return ""
	}
	return fmt.Sprintf("%s protects a Node only if it is from the template, or was set before the take-over. Afterwards, use %s=true.",
		eviction.AnnotationDoNotDisrupt, podneeds.AnnotationNoScaleDown)
}

func hasUsersDoNotDisrupt(node *corev1.Node) bool {
	_, setByDrover := node.Annotations[fleetv1alpha1.AnnotationTakenOver]
	return node.Annotations[eviction.AnnotationDoNotDisrupt] == "true" && !setByDrover
}

const droversFields = "the limit " + nodepool.LimitTakenOver + " and the annotations that Drover adds"

// argoCDAdvice is empty unless Argo CD manages the NodePool. The label app.kubernetes.io/instance does not show that, as charts set it, too.
func argoCDAdvice(pool metav1.Object) string {
	annotations := pool.GetAnnotations()
	tracked := annotations["argocd.argoproj.io/tracking-id"] != "" || pool.GetLabels()["argocd.argoproj.io/instance"] != ""
	written := slices.ContainsFunc(pool.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool { return strings.HasPrefix(f.Manager, "argocd-") })
	switch {
	case strings.Contains(annotations["argocd.argoproj.io/sync-options"], "Replace=true"):
		return "Remove Argo CD's sync option Replace=true. With it, each sync removes " + droversFields + ", and Karpenter can launch nodes."
	case tracked || written:
		return "Argo CD keeps " + droversFields + ", unless the Application has the sync option Replace=true."
	}
	return ""
}

// fluxAdvice is empty unless Flux manages the NodePool.
func fluxAdvice(pool metav1.Object) string {
	switch labels := pool.GetLabels(); {
	case labels["kustomize.toolkit.fluxcd.io/name"] != "":
		return "Set the label fleet.lucy.sh/managed in git, as Flux undoes kubectl label. Flux keeps " + droversFields + "."
	case labels["helm.toolkit.fluxcd.io/name"] != "":
		return "Flux keeps " + droversFields + ", unless the HelmRelease has upgrade.force."
	}
	return ""
}
