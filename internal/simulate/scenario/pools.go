package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// fixedLabels are those that no user chooses for a node pool.
var fixedLabels = sets.New(metav1.ObjectNameField, corev1.LabelHostname, corev1.LabelTopologyZone, corev1.LabelTopologyRegion,
	corev1.LabelOSStable, corev1.LabelWindowsBuild, corev1.LabelArchStable, corev1.LabelInstanceTypeStable,
	labelGPUProduct, labelGKEAccelerator, labelGKEFamily, "node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")

func isFixed(r capacity.Requirement) bool {
	return fixedLabels.Has(wellknown.Standard(r.Key)) || strings.HasPrefix(r.Key, prefixEC2) || strings.HasPrefix(r.Key, "fleet.lucy.sh/")
}

// withPools adds a copy of the offerings for each node pool that the workloads need.
func (c *converter) withPools(plain []configv1alpha1.Offering, workloads []*workload) []configv1alpha1.Offering {
	offerings := slices.Clone(plain)
	for i, pool := range c.pools(workloads) {
		name := fmt.Sprint("pool", i+1)
		c.remarks.add("Missing node pools are assumed to have all instance types, on-demand prices and no taints", fmt.Sprintf("%s (%s)", name, pool))
		for _, o := range plain {
			o.InstanceType = cmp.Or(o.InstanceType, o.Name)
			o.Name += "-" + name
			o.Labels = labels.Merge(o.Labels, pool)
			offerings = append(offerings, o)
		}
	}
	return offerings
}

// pools returns the labels of the node pools that the workloads need.
func (c *converter) pools(workloads []*workload) (pools []labels.Set) {
	var needs [][]capacity.Requirement
	for _, w := range workloads {
		need := poolRequirements(w)
		if need == nil {
			continue
		}
		needs = append(needs, need)
		if podneeds.RequestsOf(&w.Template.Spec)["nvidia.com/gpu"] > 0 {
			c.remarks.add("Warning: in an assumed node pool, pods get the cheapest GPU unless they select a model, as with "+labelGPUProduct, w.owner.String())
		}
	}
	// The pool for a long selector may also serve a short one.
	slices.SortStableFunc(needs, func(a, b []capacity.Requirement) int { return cmp.Compare(len(b), len(a)) })
	for _, need := range needs {
		if !slices.ContainsFunc(pools, func(pool labels.Set) bool { return capacity.MatchesAll(need, pool) }) {
			pools = append(pools, labelsFor(need))
		}
	}
	return pools
}

// poolRequirements returns what a workload requires of a node pool. It returns nil if it needs no pool, or if none would help.
func poolRequirements(w *workload) (first []capacity.Requirement) {
	for _, term := range w.nodeTerms() {
		term = slices.DeleteFunc(term, isFixed)
		if capacity.MatchesAll(term, nil) {
			return nil
		}
		if first == nil && capacity.MatchesAll(term, labelsFor(term)) {
			first = term
		}
	}
	return first
}

// labelsFor returns labels that meet the requirements. It leaves out the keys for which it finds no value.
func labelsFor(term []capacity.Requirement) labels.Set {
	found := labels.Set{}
	for _, r := range term {
		if r.Matches(found) {
			continue
		}
		ofKey := slices.DeleteFunc(slices.Clone(term), func(other capacity.Requirement) bool { return other.Key != r.Key })
		for _, value := range slices.Concat(r.Values, []string{"assumed"}) {
			label := labels.Set{r.Key: value}
			// An invalid label is an error of the pod, and must not become one of each offering.
			if _, err := label.AsValidatedSelector(); err == nil && capacity.MatchesAll(ofKey, label) {
				found[r.Key] = value
				break
			}
		}
	}
	return found
}

// nodeTerms returns the ORed sets of ANDed requirements on a node that is launched for the workload. No node is launched for a DaemonSet.
func (w *workload) nodeTerms() [][]capacity.Requirement {
	if w.Kind == kindDaemonSet {
		return nil
	}
	return termsOf(&w.Template)
}

// daemonLabels returns the labels that DaemonSets select and all Nodes have, such as those of a cloud's network plugin.
func (c *converter) daemonLabels(workloads []*workload) labels.Set {
	shared := labels.Set{}
	nodes := c.Nodes()
	for _, w := range workloads {
		if w.Kind != kindDaemonSet || len(nodes) == 0 {
			continue
		}
		for _, r := range slices.Concat(termsOf(&w.Template)...) {
			value, has := nodes[0].Labels[r.Key]
			differs := func(node *corev1.Node) bool { return node.Labels[r.Key] != value }
			if has && !isFixed(r) && !slices.ContainsFunc(nodes, differs) {
				shared[r.Key] = value
			}
		}
	}
	return shared
}

// topologyKeys returns the labels without which a node gets none of the pods.
func topologyKeys(template *corev1.PodTemplateSpec) (keys []string) {
	if key := template.Annotations[eviction.AnnotationRequiredTopology]; key != "" {
		keys = append(keys, key)
	}
	for _, spread := range template.Spec.TopologySpreadConstraints {
		if spread.WhenUnsatisfiable == corev1.DoNotSchedule {
			keys = append(keys, spread.TopologyKey)
		}
	}
	if a := template.Spec.Affinity; a != nil && a.PodAffinity != nil {
		for _, term := range a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			keys = append(keys, term.TopologyKey)
		}
	}
	return keys
}

func termsOf(template *corev1.PodTemplateSpec) [][]capacity.Requirement {
	pod := &template.Spec
	var common []capacity.Requirement
	for key, value := range pod.NodeSelector {
		common = append(common, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
	}
	for _, key := range topologyKeys(template) {
		common = append(common, capacity.Requirement{Key: key, Operator: capacity.OperatorExists})
	}
	a := pod.Affinity
	if a == nil || a.NodeAffinity == nil || a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return [][]capacity.Requirement{common}
	}
	terms := podneeds.TermsOf(a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
	for i := range terms {
		terms[i] = append(terms[i], common...)
	}
	return terms
}
